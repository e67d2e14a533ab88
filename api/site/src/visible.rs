//! Takes out of an answer what its reader may not read. A thing of which no field may be read is not there at all.
//!
//! A field that may be read is shown as it is, even if it names a hidden profile or bootenv. Names that the cluster
//! adds, such as that of the machine of a lease, are taken out.

mod claims;
mod events;
mod interfaces;
mod names;

pub use claims::{claim, pooled};
pub use events::{
    OF_PROFILE, act, change, is_before_claim, machine_of, machine_of_object, scopes_of, subject,
};
pub use interfaces::{address_conflict, interfaces, network_omission, network_warnings};
pub use names::machine_names;

use muster_input::secrets;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::journal::LeasePeriod;
use muster_storage::model::{
    Fact, HIDDEN, InstallPhase, Lease, Mac, Object, ObjectKind, StoredRecord, TimelineStep,
};
use muster_types::fields::{
    ADDRESSES6, BOOTENV_BY_JOB, CONFIGURED_BOOTENV, DISK, DISKLESS, DISKS, HARDWARE, HOST_KEYS,
    INSTALL, NAMES, OWNED_BY, STATUS, STATUS_FLAG,
};
use muster_types::leases;
use muster_types::machines::BootStep;
use serde_json::Value;
use uuid::Uuid;

use crate::view;

/// Stands for a reason that may name what the reader may not read.
pub const HIDDEN_REASON: &str =
    "the reason is in something that you may not read; ask an administrator";

/// Whether everything of a kind may be read.
pub fn all(permissions: &Permissions, scope: impl Into<Scope>) -> bool {
    permissions.may(Verb::Read, &AccessTarget::all(scope))
}

/// Whether everything may be read that decides what a machine boots.
pub fn booted(permissions: &Permissions) -> bool {
    reads_causes(permissions, ObjectKind::Machine)
}

/// A step of a boot of the machine with this UUID, as far as it may be read.
pub fn step(permissions: &Permissions, state: &State, uuid: Uuid, fact: &Fact) -> BootStep {
    let mut shown = view::fact(state, fact);
    if hides_reason(permissions, &fact.step) {
        HIDDEN_REASON.clone_into(&mut shown.why);
    }
    if let TimelineStep::Install {
        phase: InstallPhase::Failed,
        ..
    } = fact.step
        && field(permissions, &machine(state, uuid), "report")
        && let Some(reason) = view::reported_reason(state, uuid, fact.at)
    {
        shown.why = reason;
    }
    shown
}

/// The reason for which a machine waits can name any template, param or medium.
fn hides_reason(permissions: &Permissions, step: &TimelineStep) -> bool {
    matches!(step, TimelineStep::Script { why, .. } if !why.is_empty()) && !booted(permissions)
}

/// Whether everything about the site may be read, so that no message about it can name something hidden.
pub fn site(permissions: &Permissions) -> bool {
    use ObjectKind::{Content, Machine, Reservation, Settings};
    booted(permissions)
        && all(permissions, Scope::Leases)
        && [Settings, Content, Machine, Reservation]
            .iter()
            .all(|kind| all(permissions, *kind))
}

/// Whether a field may be read. Who sees a thing may read what identifies it and its version.
pub fn field(permissions: &Permissions, target: &AccessTarget<'_>, name: &str) -> bool {
    let may = |name| permissions.may(Verb::Read, &target.field(name));
    match (target.scope, name) {
        (Scope::Objects(kind), _) if name == kind.key_field() => permissions.sees(target),
        (_, "kind" | "revision" | "created_at" | "updated_at" | OWNED_BY)
        | (Scope::MACHINES, "uuid") => permissions.sees(target),
        (Scope::MACHINES, "phase" | STATUS | DISK | DISKLESS | HOST_KEYS) => {
            may(name) || may(INSTALL)
        }
        (Scope::MACHINES, DISKS) => may(HARDWARE) && field(permissions, target, DISK),
        (Scope::MACHINES, STATUS_FLAG) => view::FLAG_SOURCES.into_iter().any(may),
        (Scope::MACHINES, ADDRESSES6 | NAMES) => may("address"),
        (Scope::MACHINES, BOOTENV_BY_JOB | CONFIGURED_BOOTENV) => may("bootenv"),
        (Scope::MACHINES, muster_types::liveness::AGENT) => may(muster_storage::access::JOBS),
        _ => may(name),
    }
}

/// The JSON form of an object, as far as it may be read. None if the object is hidden.
pub fn object(
    permissions: &Permissions,
    state: &State,
    object: &Object,
    mut shown: Value,
) -> Option<Value> {
    let target = AccessTarget::object(state, object);
    match (
        permissions.may(Verb::Secrets, &target),
        reads_url(permissions, &target),
    ) {
        (true, true) => {}
        (true, false) => hide_url_paths(object, &mut shown),
        (false, true) => hide_credentials(object, &mut shown),
        (false, false) => hide_secrets(Some(object), &mut shown),
    }
    let mut shown = readable_fields(permissions, &target, shown)?;
    if let Some(Value::Array(problems)) = shown.get_mut("problems")
        && !problems.is_empty()
        && !(permissions.may(Verb::Read, &target) && reads_causes(permissions, object.kind()))
    {
        *problems = vec![HIDDEN_REASON.into()];
    }
    if let Object::Reservation(reservation) = object
        && let Some((uuid, name)) = reservation.machine.zip(shown.get_mut("machine"))
        && !permissions.sees(&machine(state, uuid))
    {
        // This is what is stored, so the reservation can be written back.
        *name = uuid.to_string().into();
    }
    Some(shown)
}

/// Hides the credentials in the JSON form of an object, as for a reader without the permission `secrets`.
pub fn hide_credentials(object: &Object, shown: &mut Value) {
    if let Value::Object(fields) = shown {
        secrets::hide(object.kind(), fields);
    }
}

/// Whether the whole URLs of a webhook or a driver may be read. True for all other kinds.
pub fn reads_url(permissions: &Permissions, target: &AccessTarget<'_>) -> bool {
    let Scope::Objects(kind) = target.scope else {
        return true;
    };
    secrets::called_urls(kind)
        .iter()
        .all(|field| permissions.may(Verb::Write, &target.field(*field)))
}

/// Leaves of the URLs of a webhook or a driver only their hosts. For many receivers the rest is the password.
pub fn hide_url_paths(object: &Object, shown: &mut Value) {
    for field in secrets::called_urls(object.kind()) {
        if let Some(url) = shown.get_mut(field) {
            *url = url_without_path(url.as_str().unwrap_or_default()).into();
        }
    }
}

/// A URL as [`hide_url_paths`] shows it.
pub fn url_without_path(text: &str) -> String {
    match reqwest::Url::parse(text) {
        Ok(url) if url.path() == "/" && url.query().is_none() && url.password().is_none() => {
            text.to_owned()
        }
        Ok(url) => format!("{}/{HIDDEN}", url.origin().ascii_serialization()),
        Err(_) => HIDDEN.to_owned(),
    }
}

fn readable_fields(
    permissions: &Permissions,
    target: &AccessTarget<'_>,
    mut shown: Value,
) -> Option<Value> {
    if permissions.may(Verb::Read, target) {
        return Some(shown);
    }
    if !permissions.sees(target) {
        return None;
    }
    if let Value::Object(fields) = &mut shown {
        fields.retain(|name, value| {
            field(permissions, target, name)
                || value.as_object_mut().is_some_and(|map| {
                    map.retain(|key, _| field(permissions, target, &format!("{name}.{key}")));
                    !map.is_empty()
                })
        });
    }
    Some(shown)
}

/// Whether everything may be read that the problems of such an object can name or quote.
fn reads_causes(permissions: &Permissions, kind: ObjectKind) -> bool {
    kind.causes().iter().all(|kind| all(permissions, *kind))
}

/// A lease, without its machine if that is hidden. None if the lease is hidden.
pub fn lease(
    permissions: &Permissions,
    state: &State,
    record: &StoredRecord<Lease>,
) -> Option<leases::Lease> {
    leases_of(permissions, state, record.object.mac).then(|| {
        let mut shown = view::lease(state, record);
        shown
            .binding
            .machine
            .take_if(|_| hides_machine(permissions, state, &record.object));
        shown
    })
}

fn hides_machine(permissions: &Permissions, state: &State, lease: &Lease) -> bool {
    lease
        .machine
        .is_some_and(|uuid| !permissions.sees(&machine(state, uuid)))
}

/// As [`lease`], for a lease that has ended.
pub fn tenure(
    permissions: &Permissions,
    state: &State,
    mut tenure: LeasePeriod,
) -> Option<LeasePeriod> {
    tenure.machine.take_if(|name| {
        let labels = state.machine(name).map(|it| &it.labels);
        !permissions.sees(&AccessTarget::named(Scope::MACHINES, name.as_str()).labelled(labels))
    });
    leases_of(permissions, state, tenure.mac).then_some(tenure)
}

/// Whether the leases of a client may be read.
pub fn leases_of(permissions: &Permissions, state: &State, mac: Option<Mac>) -> bool {
    let machine = mac.and_then(|mac| state.machine_with_mac(mac));
    permissions.sees(&AccessTarget::all(Scope::Leases).labelled(machine.map(|it| &it.labels)))
}

/// A machine as a target. One that was deleted could have been any.
fn machine(state: &State, uuid: Uuid) -> AccessTarget<'_> {
    state
        .machine_with_uuid(uuid)
        .map_or_else(|| AccessTarget::all(Scope::MACHINES), AccessTarget::machine)
}

/// Hides the secrets in what an event or an audit entry shows. These are copied to other systems.
pub fn hide_secrets(object: Option<&Object>, shown: &mut Value) {
    match (object, shown) {
        (Some(object), shown) if !secrets::called_urls(object.kind()).is_empty() => {
            hide_url_paths(object, shown);
            secrets::hide_inside("", shown);
        }
        (Some(object), shown) => hide_credentials(object, shown),
        (None, shown) => secrets::hide_inside("", shown),
    }
}
