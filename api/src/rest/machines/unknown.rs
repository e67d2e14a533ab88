//! The MACs that have recently asked to boot, and belong to no machine.

use axum::Json;
use axum::extract::State;
use muster_site::unknown_machines;
use muster_types::Problem;
use muster_types::machines::{self as api, UnknownMachine};
use muster_types::values::Page;

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_UNKNOWN_MACHINES, list);
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
) -> Result<Json<Page<UnknownMachine>>, Problem> {
    super::discovered::require_reader(&access.permissions)?;
    let sightings = unknown_machines::gather(&app.cluster).await;
    // The search for typos takes many lookups, so writes go on between the items.
    let items = sightings
        .iter()
        .map(|sighting| app.cluster.read(|state| sighting.shown(state)));
    let revision = app.cluster.read(muster_storage::State::revision);
    Ok(Json(Page::whole(items.collect(), revision)))
}
