//! The secrets that a machine in a pool does not get, and how a text that needs one is told so.

use std::collections::{BTreeMap, BTreeSet};

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Job, ObjectKind, Output, OutputValue, Run};
use muster_storage::state::{Kept, Owner, ParamValue};
use uuid::Uuid;

use super::context::PARAMS;
use super::others::permissions_of;
use super::tags::fields_of;
use super::{Problem, RenderJob};

/// Follows the name of a param or an output.
pub(super) const NOT_SHARED: &str = "is a secret, and the pool of the machine does not share it; add its name to the \
                                     pool's `shared_secrets` if holders may read it";

/// Stands for the owner of a value that is neither of the receiver nor of its claim.
const ANOTHER: Owner<'static> = Owner {
    kind: ObjectKind::Profile,
    key: "",
};

/// The sentence for one param.
pub(super) fn not_shared(param: &str) -> String {
    format!("param `{param}` {NOT_SHARED}")
}

/// The names of those params of a step's machine that its script does not get.
pub(super) fn params_of_script(
    state: &State,
    (job, run): (&Job, &Run),
    params: &BTreeMap<&str, ParamValue<'_>>,
) -> BTreeSet<String> {
    let Some(receiver) = state.receiver_of_script(job, run) else {
        return BTreeSet::new();
    };
    if has_same_user(state, receiver, run.machine) {
        let mut withheld = state.withheld_secrets(run.machine, params);
        if !withheld.is_empty()
            && state.is_job_of_holder(job, state.machine_with_uuid(receiver))
            && let Some(holder) = permissions_of(state, job)
        {
            let is_own = |found: &ParamValue<'_>| is_holders_own(&holder, run, found.from);
            withheld.retain(|name| !params.get(name.as_str()).is_some_and(is_own));
        }
        return withheld;
    }
    let values = params.iter().map(|(name, found)| (*name, found.value));
    of_others(state, receiver, values)
}

/// Whether a holder can read these secrets anyway, or keeps them in the profile of the task, as for its own cluster.
fn is_holders_own(holder: &Permissions, run: &Run, from: Owner<'_>) -> bool {
    let owner = AccessTarget::named(from.kind, from.key);
    let is_of_task = from.kind == ObjectKind::Profile && run.profile(run.step) == Some(from.key);
    holder.may(Verb::Secrets, &owner)
        || is_of_task && holder.may(Verb::Write, &owner.field("params"))
}

/// Whether the script of a step does not get this output. A secret that another machine has left is not the holder's.
pub(super) fn is_output_withheld(state: &State, (job, run): (&Job, &Run), output: &Output) -> bool {
    let OutputValue::Sealed(sealed) = &output.value else {
        return false;
    };
    state.receiver_of_script(job, run).is_some_and(|receiver| {
        let value = [(output.name.as_str(), Kept::Sealed(sealed))];
        !has_same_user(state, receiver, output.machine)
            && !state.is_job_of_holder(job, state.machine_with_uuid(receiver))
            && !of_others(state, receiver, value.into_iter()).is_empty()
    })
}

/// Whether they are one machine, or one user has claimed both.
fn has_same_user(state: &State, one: Uuid, other: Uuid) -> bool {
    let user = |machine: Uuid| state.claim_of(machine).map(|claim| &claim.user);
    one == other || user(one).is_some() && user(one) == user(other)
}

fn of_others<'a>(
    state: &State,
    receiver: Uuid,
    values: impl Iterator<Item = (&'a str, Kept<'a>)>,
) -> BTreeSet<String> {
    let from = ANOTHER;
    let values = values.map(|(name, value)| (name, ParamValue { value, from }));
    state.withheld_secrets(receiver, &BTreeMap::from_iter(values))
}

/// Adds the reason if a hook, which is a template that a param names, reads a withheld param. Its failure has no place.
pub(super) fn explain_hook(job: &RenderJob, mut problem: Problem) -> Problem {
    let params = job.seen.variables[PARAMS].as_object().into_iter().flatten();
    let lacking = params
        .filter_map(|(_, value)| job.sources.text(value.as_str()?))
        .flat_map(|text| fields_of(PARAMS, text))
        .find(|name| job.seen.withheld.contains(*name));
    if let Some(name) = lacking.filter(|_| !problem.quotes_nothing) {
        problem.message = format!("{}; {}", problem.message, not_shared(name));
    }
    problem
}
