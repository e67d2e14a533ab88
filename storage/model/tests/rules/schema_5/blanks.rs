//! What nodes and agents read from the state before they propose. A log has a blank in its place.

use muster_model::{DeletedMachine, ObjectKind, State};
use serde_json::{Value, json};
use uuid::Uuid;

use super::HOUR;

/// The job of the machine; else the oldest open job; else the newest one.
pub const JOB: &str = "<job>";
/// The step of the machine in that job.
pub const STEP: &str = "<step>";
/// The start of that step, or null.
pub const START: &str = "<start>";
/// The same, or a start that never was.
pub const SCRIPT: &str = "<script>";
/// The machine that does that step for it, or null.
pub const DELEGATE: &str = "<delegate>";
/// The id of the first claim.
pub const CLAIM: &str = "<claim>";
/// The last power order of the machine.
pub const POWER_ORDER: &str = "<power order>";
/// The power action after which it is cleaned up.
pub const CLEANUP: &str = "<cleanup>";
/// The turn at its BMC, or null.
pub const TURN: &str = "<turn>";
/// The present attempt of its install.
pub const ATTEMPT: &str = "<attempt>";
/// The revision of the machine.
pub const REVISION: &str = "<revision>";
/// The revision at which a machine was deleted last.
pub const DELETION: &str = "<deletion>";
/// What is kept of that machine, encrypted with key 2.
pub const RESEALED: &str = "<resealed>";
/// The id of the first node. A restore gives it a new one.
pub const NODE: &str = "<node>";
/// The id of a removed node that may still run.
pub const REMOVED_NODE: &str = "<removed node>";
/// The time of the cluster.
pub const NOW: &str = "<now>";
pub const AN_HOUR_AGO: &str = "<an hour ago>";
pub const IN_AN_HOUR: &str = "<in an hour>";

/// Fills in all blanks. Each is about the nearest field `machine` around it.
pub fn fill(state: &State, machine: Uuid, value: &mut Value) {
    let named = value.get("machine").and_then(Value::as_str);
    let machine = named.and_then(|it| it.parse().ok()).unwrap_or(machine);
    match value {
        Value::Object(fields) => fields.values_mut().for_each(|it| fill(state, machine, it)),
        Value::Array(items) => items.iter_mut().for_each(|it| fill(state, machine, it)),
        Value::String(text) if text.starts_with('<') => {
            if let Some(filled) = read(state, machine, text) {
                *value = filled;
            }
        }
        _ => {}
    }
}

fn read(state: &State, machine: Uuid, blank: &str) -> Option<Value> {
    let job = job_of(state, machine);
    let run = state.run_of(job, machine);
    let start = run.and_then(|it| it.start).map(|it| it.id);
    let (power, install) = (state.power(machine), state.install(machine));
    let power_order = power.and_then(|it| it.order.as_ref());
    Some(match blank {
        JOB => json!(job),
        STEP => json!(run.map_or(0, |it| it.step)),
        START => json!(start),
        SCRIPT => json!(start.unwrap_or_default()),
        DELEGATE => json!(run.and_then(|run| run.delegate)),
        CLAIM => json!(state.claims().next().map_or(0, |claim| claim.id.0)),
        POWER_ORDER => json!(power_order.map_or(0, |it| it.order.0)),
        CLEANUP => json!(
            power
                .and_then(|it| it.cleanup.as_ref())
                .map_or(0, |it| it.order.0)
        ),
        TURN => json!(power.and_then(|it| it.turn).map(|it| it.id)),
        ATTEMPT => json!({"order": install.map_or(0, |it| it.order.0),
            "number": install.map_or(0, |it| it.attempt)}),
        REVISION => {
            let name = &state.machine_with_uuid(machine)?.name;
            json!(state.object(ObjectKind::Machine, name)?.revision)
        }
        DELETION => json!(last_deleted(state)?.revision),
        RESEALED => {
            let kept = json!(last_deleted(state)?).to_string();
            serde_json::from_str(&kept.replace(r#""key":1"#, r#""key":2"#)).unwrap()
        }
        NODE => json!(state.members().next()?.id),
        REMOVED_NODE => json!(state.unconfirmed_nodes().first()?.id),
        NOW => json!(state.time()),
        AN_HOUR_AGO => json!(state.time().0 - HOUR * 1000),
        IN_AN_HOUR => json!(state.time().plus_secs(HOUR)),
        _ => return None,
    })
}

fn last_deleted(state: &State) -> Option<&DeletedMachine> {
    state.deleted_machines().max_by_key(|it| it.revision)
}

fn job_of(state: &State, machine: Uuid) -> u64 {
    if let Some(run) = state.open_run(machine) {
        return run.job;
    }
    let open = state.all_jobs().find(|(_, status)| status.phase.is_open());
    let found = open.or_else(|| state.all_jobs().next_back());
    found.map_or(0, |(job, _)| job.id)
}
