//! Compares the answers of another DHCP server with those that this node would give.

use axum::Json;
use axum::extract::State;
use muster_input::secrets::hidden_text;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::model::ObjectKind::{Machine, Param, Profile, Reservation, Settings, Subnet};
use muster_types::Problem;
use muster_types::dhcp::{Comparison, Exchanges};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::request::body::Document;

pub(super) async fn with_old_server(
    State(app): State<SharedApp>,
    access: Access,
    body: Document<Exchanges>,
) -> Result<Json<Comparison>, Problem> {
    // An answer shows parts of all these, for any client.
    for scope in [
        Scope::Leases,
        Subnet.into(),
        Reservation.into(),
        Machine.into(),
        Settings.into(),
    ] {
        access
            .permissions
            .require(Verb::Read, &AccessTarget::all(scope))?;
    }
    let Exchanges { exchanges } = body.read()?;
    Problem::if_too_many("exchanges", exchanges.len(), Exchanges::MAX)?;
    let mut items = app.node.compare(&exchanges).await;
    // An option can come from each of these, because it may be a template.
    let reads_credentials = [Subnet, Reservation, Machine, Settings, Profile, Param]
        .into_iter()
        .all(|kind| {
            access
                .permissions
                .may(Verb::Secrets, &AccessTarget::all(kind))
        });
    if !reads_credentials {
        for difference in items.iter_mut().flat_map(|it| &mut it.differences) {
            difference.new = difference.new.as_deref().map(hidden_text);
        }
    }
    Ok(Json(Comparison { items }))
}
