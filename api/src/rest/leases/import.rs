//! Takes over the leases of another DHCP server. Leases that the cluster has already cost no write.

use axum::Json;
use axum::extract::State;
use muster_storage::Command;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::command::OldLease;
use muster_storage::state::{Adoption, Move};
use muster_types::Problem;
use muster_types::leases::{ImportedLease, LeaseImport, OldLeases};

use crate::SharedApp;
use crate::rest::request::body::Document;
use crate::rest::write::{AuthenticatedCaller, write};

pub(super) async fn take_over(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<OldLeases>,
) -> Result<Json<LeaseImport>, Problem> {
    // Even a dry run tells which addresses are taken.
    caller
        .permissions()
        .require(Verb::Write, &AccessTarget::all(Scope::Leases))?;
    let OldLeases { leases } = body.read()?;
    Problem::if_too_many("leases", leases.len(), OldLease::AT_ONCE_MAX)?;
    let foresee = || {
        let now = app.cluster.now();
        app.cluster.read(|state| state.foresee_import(&leases, now))
    };
    let mut results = foresee();
    if caller.dry_run.is_none() && results.iter().any(|(adoption, _)| adoption.writes()) {
        let of_clients = leases
            .iter()
            .zip(&results)
            .filter(|(_, it)| it.0 != Adoption::NoClient);
        let command = Command::ImportLeases {
            node: app.cluster.node_id(),
            leases: of_clients.map(|it| it.0.clone()).collect(),
        };
        write(&app, caller, None, command).await?;
        // A client may have been faster than the write.
        for (before, after) in results.iter_mut().zip(foresee()) {
            if matches!(after.0, Adoption::Taken | Adoption::NoSubnet) {
                *before = after;
            }
        }
    }
    let items = leases
        .iter()
        .zip(results)
        .map(|(lease, (adoption, moves))| ImportedLease {
            address: lease.address.to_string(),
            result: adoption.into(),
            moves: moves.map(explain),
        });
    Ok(Json(LeaseImport {
        items: items.collect(),
    }))
}

fn explain(why: Move) -> String {
    match why {
        Move::SiteAddress => "a node, a router or the service has the address",
        Move::Reserved => "another address is reserved for the client",
        Move::ReservedForAnother => {
            "the address is reserved, but not for this MAC or client identifier"
        }
        Move::NoPool => "no pool gives out the address",
        Move::LaterLease => "the client has a later lease in this network",
    }
    .to_owned()
}
