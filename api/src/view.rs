//! The JSON form of what the cluster remembers.
//!
//! An object is read as it was written, with `kind`, `revision`, `created_at`, `updated_at`,
//! `available` and `problems` added, and with secrets taken out.

mod nodes;
mod placed;

pub use nodes::{node_status, nodes};
pub use placed::{placed, placement};

use std::sync::Arc;

use muster_raft::Cluster;
use muster_render::template::{Compiled, Sources};
use muster_storage::event::{Change, Subject};
use muster_storage::model::{
    Alert, Artifact, Fact, Install, Lease, Lock, Member, NodeId, Object, ObjectKind, Record,
    Sha256, Trouble,
};
use muster_storage::{Revision, State, Timestamp};
use muster_types::fields::{INSTALL, LOCKED, OWNED_BY};
use serde_json::{Map, Value, json};
use uuid::Uuid;

use crate::param_schemas::{Declared, Schemas};

/// Adds what else is wrong with an object.
pub fn add_problems(object: &mut Value, problems: Vec<String>) {
    if problems.is_empty() {
        return;
    }
    object["available"] = false.into();
    if let Some(known) = object.get_mut("problems").and_then(Value::as_array_mut) {
        known.extend(problems.into_iter().map(Value::from));
    }
}

/// An object's fields without its secrets.
pub fn public_fields(state: &State, object: &Object) -> Map<String, Value> {
    let public = object.clone().without_secrets(|name| state.is_secure(name));
    let mut map = public.fields();
    match object {
        Object::User(_) => {
            map.remove("password_hash");
        }
        Object::Reservation(reservation) => {
            let machine = reservation
                .machine
                .and_then(|uuid| state.machine_with_uuid(uuid));
            if let Some(machine) = machine {
                map.insert("machine".to_owned(), machine.name.clone().into());
            }
        }
        _ => {}
    }
    map
}

/// As [`public_fields`], for the version of an object that a revision wrote.
pub fn version_fields(state: &State, object: &Object, written: Revision) -> Value {
    public_fields(
        state,
        &state.version_without_secrets(object.clone(), written),
    )
    .into()
}

/// What tells which objects work.
pub struct Checks {
    templates: Arc<Compiled>,
    schemas: Arc<Schemas>,
}

impl Checks {
    /// Those of a state, as far as objects of this kind need them.
    pub fn of(cluster: &Cluster, kind: ObjectKind) -> Self {
        let (sources, declared) = cluster.read(|state| match kind {
            ObjectKind::Template | ObjectKind::Bootenv => (Sources::of(state), Declared::default()),
            ObjectKind::Machine => (Sources::of(state), Declared::of(state)),
            ObjectKind::Profile => (Sources::default(), Declared::of(state)),
            _ => Default::default(),
        });
        Self {
            templates: sources.compiled(),
            schemas: declared.schemas(),
        }
    }
}

/// An object as it was written by a revision, and is no more.
pub fn written(state: &State, object: &Object, revision: Revision) -> Value {
    let mut map = public_fields(state, object);
    // One that the cluster chose is not in what was sent.
    if matches!(object, Object::Machine(machine) if machine.uuid.is_nil()) {
        map.remove("uuid");
    }
    map.insert("kind".to_owned(), object.kind().singular().into());
    map.insert("revision".to_owned(), revision.0.into());
    Value::Object(map)
}

/// An object with all that the cluster adds. `checks` are those of about the same state.
pub fn object(state: &State, checks: &Checks, record: &Record<Object>) -> Value {
    let mut map = public_fields(state, &record.object);
    let problems = problems(state, checks, &record.object);
    map.insert("kind".to_owned(), record.object.kind().singular().into());
    add_record(&mut map, record);
    map.insert("available".to_owned(), problems.is_empty().into());
    map.insert("problems".to_owned(), problems.into());
    if let Some(content) = state.content_with(record.object.kind(), &record.object.key()) {
        map.insert(OWNED_BY.to_owned(), content.name.as_str().into());
    }
    if let Object::Machine(machine) = &record.object {
        let install = state.install(machine.uuid).map(|it| install(state, it));
        let lock = state.lock(machine.uuid).map(|it| lock(state, it));
        let added = [(INSTALL, install), (LOCKED, lock)];
        let added = added
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)));
        map.extend(added.map(|(name, value)| (name.to_owned(), value)));
    }
    if let Object::User(user) = &record.object {
        map.insert("robot".to_owned(), user.is_robot().into());
    }
    let mut shown = Value::Object(map);
    if let Object::Certificate(certificate) = &record.object {
        crate::certificates::describe(state, certificate, &mut shown);
    }
    shown
}

/// An order to install a machine.
pub fn install(state: &State, install: &Install) -> Value {
    let served = install.served.as_ref();
    let ended = install.ended.as_ref();
    json!({
        "machine": machine_name(state, install.machine),
        "uuid": install.machine,
        "order": install.order.0,
        "bootenv": install.bootenv,
        "phase": install.phase,
        "attempt": install.attempt,
        "attempts": install.attempts,
        "started": install.started,
        "ordered_at": time(install.ordered_at),
        "ordered_by": install.ordered_by.0,
        "served_at": served.map(|served| time(served.at)),
        "served_by": served.map(|served| node_name(state, served.node)),
        "ended_at": ended.map(|ended| time(ended.at)),
        "why": ended.map(|ended| ended.why.clone()),
    })
}

/// What keeps a machine as it is.
pub fn lock(state: &State, lock: &Lock) -> Value {
    json!({
        "machine": machine_name(state, lock.machine),
        "uuid": lock.machine,
        "reason": lock.reason,
        "at": time(lock.at),
        "by": lock.by.0,
    })
}

/// A fact of how a machine boots: a word for it, and what belongs to it.
pub fn fact(state: &State, fact: &Fact) -> Value {
    let mut map = match serde_json::to_value(&fact.step) {
        Ok(Value::Object(step)) => step.into_iter().fold(Map::new(), |mut map, (word, more)| {
            map.insert("fact".to_owned(), word.into());
            map.extend(more.as_object().cloned().unwrap_or_default());
            map
        }),
        Ok(word) => Map::from_iter([("fact".to_owned(), word)]),
        Err(_) => Map::new(),
    };
    map.insert("at".to_owned(), time(fact.at));
    map.insert("times".to_owned(), fact.times.into());
    map.insert("until".to_owned(), fact.until.map(time).into());
    let node = fact.node.map(|node| node_name(state, node));
    map.insert("node".to_owned(), node.into());
    Value::Object(map)
}

/// A machine's name, or its number when it is gone.
fn machine_name(state: &State, machine: Uuid) -> String {
    let found = state.machine_with_uuid(machine);
    found.map_or_else(|| machine.to_string(), |machine| machine.name.clone())
}

/// A node's name, or its number when it is gone.
fn node_name(state: &State, node: NodeId) -> String {
    let found = state.member(node);
    found.map_or_else(|| node.to_string(), |member| member.name.clone())
}

fn add_record<T>(map: &mut Map<String, Value>, record: &Record<T>) {
    map.insert("revision".to_owned(), record.revision.0.into());
    map.insert("created_at".to_owned(), time(record.created_at));
    map.insert("updated_at".to_owned(), time(record.updated_at));
}

/// Why an object cannot be used now.
pub fn problems(state: &State, checks: &Checks, object: &Object) -> Vec<String> {
    let templates = &checks.templates;
    let mut problems = state.problems(object);
    let unfit = checks.schemas.unfit(object).into_iter();
    problems.extend(unfit.map(|(field, why)| format!("{field}: {why}")));
    let bootenv = match object {
        Object::Template(template) => {
            problems.extend(templates.problem(&template.name).map(ToString::to_string));
            None
        }
        Object::Bootenv(bootenv) => Some(bootenv),
        Object::Machine(machine) => state.bootenv(&machine.bootenv),
        _ => None,
    };
    if let Some(bootenv) = bootenv {
        let bad = bootenv
            .templates()
            .filter_map(|name| templates.problem(name));
        problems.extend(bad.map(ToString::to_string));
    }
    problems
}

/// A lease, with the names of its node and machine.
pub fn lease(state: &State, record: &Record<Lease>) -> Value {
    let mut map = stored_lease(record);
    for name in ["machine", "node"] {
        map.insert(
            name.to_owned(),
            lease_owner(state, &record.object, name).into(),
        );
    }
    Value::Object(map)
}

/// The field `machine` or `node` of a lease.
pub fn lease_owner(state: &State, lease: &Lease, field: &str) -> Option<Value> {
    match field {
        "machine" => Some(lease.machine.map(|uuid| machine_name(state, uuid)).into()),
        "node" => Some(node_name(state, lease.node).into()),
        _ => None,
    }
}

/// The fields of a lease that follow from its record alone.
pub fn stored_lease(record: &Record<Lease>) -> Map<String, Value> {
    let lease = &record.object;
    let mut map = Map::new();
    let mut add = |name: &str, value: Value| map.insert(name.to_owned(), value);
    add("kind", "lease".into());
    add("address", lease.address.to_string().into());
    add("subnet", lease.subnet.clone().into());
    add("mac", lease.mac.map(|mac| mac.to_string()).into());
    add(
        "client_id",
        lease.client_id.as_ref().map(ToString::to_string).into(),
    );
    add("hostname", lease.hostname.clone().into());
    add("state", lease.state.to_string().into());
    add("bound_at", time(lease.bound_at));
    add("promised_until", time(lease.promised_until));
    add("expires_at", time(lease.expires_at));
    add("held_until", time(lease.held_until));
    add("free", lease.free.into());
    add("rule", lease.rule.to_string().into());
    add_record(&mut map, record);
    map
}

/// The fields of an object that follow from its record alone. The state accepts no secure param in plain text, so
/// it is enough to hide what is encrypted.
pub fn stored_object(record: &Record<Object>) -> Value {
    let mut map = record.object.clone().without_secrets(|_| false).fields();
    map.insert("kind".to_owned(), record.object.kind().singular().into());
    add_record(&mut map, record);
    Value::Object(map)
}

/// A node as the replicated record has it.
pub fn member(record: &Record<Member>) -> Map<String, Value> {
    let member = &record.object;
    let mut map = member_fields(member);
    map.insert("kind".to_owned(), "node".into());
    add_record(&mut map, record);
    map
}

fn member_fields(member: &Member) -> Map<String, Value> {
    match json!({
        "id": member.id.0,
        "name": member.name,
        "address": member.address,
        "peer_port": member.peer_port,
        "api_port": member.api_port,
        "boot_port": member.boot_port,
        "version": member.version,
        "min_schema": member.min_schema,
        "max_schema": member.max_schema,
        "identifiers": member.identifiers,
    }) {
        Value::Object(map) => map,
        _ => Map::new(),
    }
}

/// What a write has changed, as it was after the write.
pub fn subject(state: &State, subject: &Subject, revision: Revision, at: Timestamp) -> Value {
    match subject {
        Subject::Object(object) => version_fields(state, object, revision),
        Subject::Lease(it) => lease(
            state,
            &Record {
                revision,
                created_at: it.bound_at,
                updated_at: at,
                object: it.clone(),
            },
        ),
        Subject::Member(member) => Value::Object(member_fields(member)),
        Subject::Alert(it) => alert(state, it),
        Subject::Schema(number) => json!({"schema": number}),
        Subject::Install(it) => install(state, it),
        Subject::Lock(it) => lock(state, it),
        Subject::Step(step) => {
            let mut shown = fact(state, &step.fact);
            shown["machine"] = machine_name(state, step.machine).into();
            shown["uuid"] = json!(step.machine);
            shown
        }
        Subject::Report(report) => {
            let machine = state
                .machine_with_uuid(report.machine)
                .map(|m| m.name.clone());
            json!({"machine": machine, "uuid": report.machine, "at": time(report.at), "body": report.body})
        }
    }
}

/// A change as an event.
pub fn change(state: &State, change: &Change) -> Value {
    json!({
        "revision": change.revision.0,
        "at": time(change.at),
        "actor": change.actor.0,
        "action": change.action,
        "kind": change.subject.kind(),
        "key": change.subject.key(),
        "object": subject(state, &change.subject, change.revision, change.at),
    })
}

fn alert(state: &State, alert: &Alert) -> Value {
    let node = node_name(state, alert.node);
    match &alert.trouble {
        Trouble::ForeignServer {
            subnet,
            server,
            client,
        } => json!({"node": node, "subnet": subnet, "server": server, "client": client}),
        Trouble::AddressInUse {
            subnet,
            address,
            by,
        } => json!({"node": node, "subnet": subnet, "address": address, "by": by}),
        Trouble::Minority { since, until } => {
            json!({"node": node, "since": time(*since), "until": time(*until)})
        }
        Trouble::InstallFailed {
            machine,
            bootenv,
            attempts,
            why,
        } => {
            let name = machine_name(state, *machine);
            json!({"node": node, "machine": name, "uuid": machine, "bootenv": bootenv,
                "attempts": attempts, "why": why})
        }
        Trouble::BootStalled {
            machine,
            bootenv,
            since,
        } => {
            let name = machine_name(state, *machine);
            json!({"node": node, "machine": name, "uuid": machine, "bootenv": bootenv,
                "since": time(*since)})
        }
        Trouble::ArtifactDamaged { sha256, problem } => {
            json!({"node": node, "sha256": sha256, "paths": paths(state, *sha256), "problem": problem})
        }
    }
}

/// Paths of the artifacts that have these bytes now.
fn paths(state: &State, sha256: Sha256) -> Vec<&str> {
    let artifacts = state.all::<Artifact>();
    let named = artifacts.filter(|artifact| artifact.sha256 == sha256);
    named.map(|artifact| artifact.path.as_str()).collect()
}

/// RFC 3339, UTC.
pub fn time(time: Timestamp) -> Value {
    time.to_string().into()
}
