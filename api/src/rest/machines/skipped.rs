//! Tells a client that acts on machines one by one which of them its selector must skip.

use axum::Json;
use axum::extract::State;
use muster_site::query::Condition;
use muster_site::{view, visible};
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::Machine;
use muster_types::Problem;
use muster_types::fields::STATUS;
use muster_types::lifecycle::{self as api, PlannedMachine, SkippedQuery};
use muster_types::resource::Resource;
use muster_types::values::Page;

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::Params;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_SKIPPED_MACHINES, skipped);
}

async fn skipped(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<SkippedQuery>,
) -> Result<Json<Page<PlannedMachine>>, Problem> {
    let condition = Condition::selector(Resource::MACHINES, asked.r#where.as_deref(), None)?;
    Ok(Json(app.cluster.read(|state| {
        let skipped = state.all_listed::<Machine>().filter_map(|machine| {
            let out = condition.skips(state, machine.uuid)?;
            may_know(&access.permissions, machine)
                .then(|| view::spared(state, machine.uuid, out.why()))
        });
        Page::whole(skipped.collect(), state.revision())
    })))
}

/// Whoever may boot a machine or run jobs on it must skip it, even without the permission to read its status.
fn may_know(permissions: &Permissions, machine: &Machine) -> bool {
    let target = AccessTarget::machine(machine);
    let may_act = permissions.may(Verb::Write, &target.field("bootenv"))
        || permissions.may(Verb::Run, &target);
    permissions.sees(&target) && (may_act || visible::field(permissions, &target, STATUS))
}
