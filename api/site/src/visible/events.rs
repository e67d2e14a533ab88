//! Who may read an event or an act: whoever may read the thing that it is about.

use muster_storage::access::{AccessTarget, JOBS, Permissions, Scope, Verb};
use muster_storage::event::Subject;
use muster_storage::journal::{Act, JournalEntry};
use muster_storage::model::{AlertKind, Object, ObjectKind};
use muster_storage::{Revision, State, StateChange, Timestamp};
use muster_types::events::Event;
use muster_types::fields::{
    CLAIM, HARDWARE, HEALTH, INSTALL, LOCKED, MAINTENANCE, POWER, RETIRED, TIMELINE,
};
use serde_json::Value;
use uuid::Uuid;

use super::{all, field, hides_machine, leases_of, machine, object, readable_fields, site};

/// Begins the key of a read of secrets if they are those of a profile. No machine has such a name.
pub const OF_PROFILE: &str = "profiles/";
use crate::view;

/// An event, as far as it may be read. None if it is hidden.
pub fn change(permissions: &Permissions, state: &State, change: &StateChange) -> Option<Event> {
    let written = (change.revision, change.at);
    // Building the JSON form costs much more than this.
    event(permissions, state, &change.subject, written, Value::Null)?;
    let mut shown = view::change(state, change);
    let object = &mut shown.object.as_mut()?.0;
    *object = event(permissions, state, &change.subject, written, object.take())?;
    match &change.subject {
        Subject::Object(stored) => super::hide_secrets(Some(stored), object),
        _ => super::hide_secrets(None, object),
    }
    Some(shown)
}

/// As [`subject`], for something that was written at this revision and time. This decides for event streams, for
/// webhooks and for the audit log.
fn event(
    permissions: &Permissions,
    state: &State,
    about: &Subject,
    (revision, at): (Revision, Timestamp),
    shown: Value,
) -> Option<Value> {
    if is_own_claim(permissions, state, about, at) {
        return Some(shown);
    }
    let machine = present_machine(state, about);
    if machine.is_some_and(|uuid| is_before_claim(permissions, state, uuid, revision)) {
        return None;
    }
    subject(permissions, state, about, shown)
}

/// Whether an event is about a claim of the reader. It stays readable after the release, or no holder would hear of that.
fn is_own_claim(permissions: &Permissions, state: &State, about: &Subject, at: Timestamp) -> bool {
    let (user, pool) = match about {
        Subject::Pooled(pooled) => (pooled.user.as_ref().map(|user| &user.0), &pooled.pool),
        Subject::Alert(alert) => match &alert.trouble {
            AlertKind::ClaimExpiring { user, pool, .. } => (Some(user), pool),
            _ => return false,
        },
        _ => return false,
    };
    let reader = user.filter(|user| *user == permissions.user());
    let account = reader.and_then(|user| state.object(ObjectKind::User, user));
    // A deleted user may have had the same name.
    account.is_some_and(|account| account.created_at <= at)
        && permissions.may(
            Verb::Claim,
            &AccessTarget::named(Scope::POOLS, pool.as_str()),
        )
}

/// Whether a revision is older than the claim by which a machine is read.
pub fn is_before_claim(
    permissions: &Permissions,
    state: &State,
    machine: Uuid,
    revision: Revision,
) -> bool {
    held_without_rule(permissions, state, machine).is_some_and(|claimed| revision < claimed)
}

/// The revision at which a machine was claimed, if that claim lets more of it be read. Its holder may read it as it
/// is, but not what former holders have done with it.
fn held_without_rule(permissions: &Permissions, state: &State, uuid: Uuid) -> Option<Revision> {
    let pooled = state.pooled(uuid).filter(|it| it.is_held())?;
    let target = machine(state, uuid);
    let needs_claim = |part: &AccessTarget<'_>| {
        permissions.may(Verb::Read, part) && !permissions.may_by_rule(Verb::Read, part)
    };
    (needs_claim(&target) || needs_claim(&target.any_field())).then_some(pooled.revision)
}

/// As [`machine_of`]. Permissions go by names, so a deleted machine counts as the one that has its name now.
fn present_machine(state: &State, subject: &Subject) -> Option<Uuid> {
    match subject {
        Subject::Object(Object::Machine(then)) => {
            let now = state.machine_with_uuid(then.uuid);
            now.or_else(|| state.machine(&then.name)).map(|it| it.uuid)
        }
        other => machine_of(other),
    }
}

/// The JSON form of what an event is about, as far as it may be read. None if it is hidden.
pub fn subject(
    permissions: &Permissions,
    state: &State,
    subject: &Subject,
    mut shown: Value,
) -> Option<Value> {
    let part = |uuid, name| field(permissions, &machine(state, uuid), name);
    let is_visible = match subject {
        Subject::Object(it) => return version(permissions, state, it, shown),
        Subject::Lease(it) => {
            if let Some(name) = shown
                .get_mut("machine")
                .filter(|_| hides_machine(permissions, state, it))
            {
                *name = Value::Null;
            }
            leases_of(permissions, state, it.mac)
        }
        Subject::Member(_) | Subject::Schema(_) => all(permissions, Scope::Cluster),
        Subject::Install(it) => part(it.machine, INSTALL),
        Subject::Lifecycle(changed) => {
            part(changed.machine, MAINTENANCE) && part(changed.machine, RETIRED)
        }
        Subject::Lock(it) => part(it.machine, LOCKED),
        Subject::Pooled(it) => part(it.machine, CLAIM),
        Subject::Power(it) => part(it.machine, POWER),
        Subject::Hardware(machine) => part(*machine, HARDWARE),
        Subject::Job(it) => permissions.sees_job(state, it.job),
        Subject::Run(it) => part(it.machine, JOBS),
        Subject::Discovered(_) => all(permissions, Scope::MACHINES),
        Subject::Report(it) => part(it.machine, "report"),
        Subject::Step(step) => {
            if let Some(why) = shown.get_mut("why")
                && super::hides_reason(permissions, &step.fact.step)
            {
                *why = super::HIDDEN_REASON.into();
            }
            part(step.machine, TIMELINE)
        }
        Subject::Alert(alert) => match &alert.trouble {
            AlertKind::InstallFailed { machine, .. } => part(*machine, INSTALL),
            AlertKind::HardwareFault { machine, .. } => part(*machine, HEALTH),
            AlertKind::PowerFailed { machine, .. } => part(*machine, POWER),
            AlertKind::JobPaused { machine, .. } | AlertKind::WrongHost { machine, .. } => {
                part(*machine, JOBS)
            }
            AlertKind::ClaimExpiring { machine, .. } | AlertKind::ReleaseFailed { machine, .. } => {
                part(*machine, CLAIM)
            }
            AlertKind::BootStalled { machine, .. } => part(*machine, TIMELINE),
            // They name clients.
            AlertKind::ForeignServer { .. } | AlertKind::AddressInUse { .. } => {
                all(permissions, ObjectKind::Subnet) && all(permissions, Scope::Leases)
            }
            AlertKind::AddressDeclined { .. } => {
                all(permissions, ObjectKind::Subnet6) && all(permissions, Scope::Leases)
            }
            AlertKind::Minority { .. } | AlertKind::NodeCopied { .. } => {
                all(permissions, Scope::Cluster)
            }
            AlertKind::ArtifactDamaged { .. } => all(permissions, ObjectKind::Artifact),
        },
    };
    is_visible.then_some(shown)
}

/// An object as it once was. A machine that has left a selector takes its past with it.
fn version(permissions: &Permissions, state: &State, then: &Object, shown: Value) -> Option<Value> {
    let shown = object(permissions, state, then, shown)?;
    if let Object::Machine(then) = then
        && let Some(now) = state.machine_with_uuid(then.uuid)
    {
        return readable_fields(permissions, &AccessTarget::machine(now), shown);
    }
    Some(shown)
}

/// Whether an act may be seen: if its event may, and if its machine could be read with the name and the labels that it
/// had then. Only these are left of a machine that was deleted.
pub fn act(permissions: &Permissions, state: &State, entry: &JournalEntry, act: &Act) -> bool {
    let claimed = || {
        let machine = state.machine(&act.key).filter(|_| is_of_machine(act))?;
        held_without_rule(permissions, state, machine.uuid)
    };
    let Some(about) = act.subject.as_deref() else {
        return claimed().is_none_or(|since| since < entry.revision)
            && as_recorded(permissions, act);
    };
    let written = (entry.revision, entry.at);
    let is_deleted = |uuid| state.machine_with_uuid(uuid).is_none();
    if is_own_claim(permissions, state, about, entry.at) {
        true
    } else if part_of_machine(act).is_some() && machine_of(about).is_some_and(is_deleted) {
        claimed().is_none() && as_recorded(permissions, act)
    } else {
        event(permissions, state, about, written, Value::Null).is_some()
            && as_recorded(permissions, act)
    }
}

/// Whether the key of an act can be the name of a machine.
fn is_of_machine(act: &Act) -> bool {
    matches!(act.kind.as_str(), "secret" | "console") || scopes_of(&act.kind) == [Scope::MACHINES]
}

/// The field of a machine that an act is about.
fn part_of_machine(act: &Act) -> Option<&'static str> {
    match (act.kind.as_str(), &act.subject) {
        ("install", _) => Some(INSTALL),
        ("power", _) => Some(POWER),
        ("run" | "agent", _) | ("job", None) => Some(JOBS),
        ("lifecycle", _) => Some(MAINTENANCE),
        ("lock", _) => Some(LOCKED),
        ("claim", _) => Some(CLAIM),
        _ => None,
    }
}

/// Whether the thing with the key and the labels of an act may be read. True if only its subject can decide that.
fn as_recorded(permissions: &Permissions, act: &Act) -> bool {
    let target = |scope| match act.key.as_str() {
        "" => AccessTarget::all(scope),
        key => AccessTarget::named(scope, key).labelled(Some(&act.labels)),
    };
    if let Some(part) = part_of_machine(act) {
        return field(permissions, &target(Scope::MACHINES), part);
    }
    match (act.kind.as_str(), &act.subject) {
        (_, Some(_)) => true,
        ("secret" | "console", None) => {
            let owner = match act.key.strip_prefix(OF_PROFILE) {
                Some(name) => AccessTarget::named(ObjectKind::Profile, name),
                None => target(Scope::MACHINES),
            };
            all(permissions, Scope::Audit) && permissions.sees(&owner)
        }
        ("token", None) => field(permissions, &target(Scope::USERS), "tokens"),
        ("key" | "join_token", None) => all(permissions, Scope::Cluster),
        ("set", None) => site(permissions),
        (kind, None) => permissions.sees(&target(Scope::named(kind).unwrap_or(Scope::Audit))),
    }
}

/// What events of a kind can be about.
pub fn scopes_of(kind: &str) -> Vec<Scope> {
    match kind {
        "install" | "lock" | "report" | "step" | "power" | "discovered" | "hardware" | "job"
        | "run" | "agent" | "claim" | "lifecycle" => {
            vec![Scope::MACHINES]
        }
        "alert" => vec![
            Scope::MACHINES,
            Scope::Cluster,
            ObjectKind::Subnet.into(),
            ObjectKind::Subnet6.into(),
            ObjectKind::Artifact.into(),
        ],
        kind => vec![Scope::named(kind).unwrap_or(Scope::Cluster)],
    }
}

/// The machine that an object is, or belongs to.
pub fn machine_of_object(object: &Object) -> Option<Uuid> {
    match object {
        Object::Machine(machine) => Some(machine.uuid),
        Object::Reservation(reservation) => reservation.machine,
        _ => None,
    }
}

/// The machine that an event is about.
pub fn machine_of(subject: &Subject) -> Option<Uuid> {
    match subject {
        Subject::Object(object) => machine_of_object(object),
        Subject::Lease(it) => it.machine,
        Subject::Report(it) => Some(it.machine),
        Subject::Install(it) => Some(it.machine),
        Subject::Lifecycle(changed) => Some(changed.machine),
        Subject::Lock(it) => Some(it.machine),
        Subject::Pooled(it) => Some(it.machine),
        Subject::Step(it) => Some(it.machine),
        Subject::Power(it) => Some(it.machine),
        Subject::Run(it) => Some(it.machine),
        Subject::Hardware(machine) => Some(*machine),
        Subject::Alert(alert) => alert.trouble.machine(),
        Subject::Member(_) | Subject::Schema(_) | Subject::Discovered(_) | Subject::Job(_) => None,
    }
}
