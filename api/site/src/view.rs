//! The JSON form of what the cluster remembers.
//!
//! An object is read as it was written, with `kind`, `revision`, `created_at`, `updated_at`,
//! `available` and `problems` added, and with secrets taken out.

mod certificate;
mod claims;
mod disk_plan;
mod disk_words;
mod hardware;
mod health;
mod ipv6;
mod jobs;
mod lifecycle;
mod nodes;
mod placed;
mod reasons;
mod status_flag;
mod storage;
mod unerased;

pub use claims::{pool_usage, pooled};
pub use disk_plan::{lost, overwritten, planned, spared};
pub use hardware::{discovered, inventory, inventory_with_notes, power};
pub use health::{firmware, health};
pub use ipv6::{addresses6, dhcp6_answers};
pub use jobs::{check_fetch, job, job_machine, shown_phase, skipped_machine};
pub use lifecycle::{boot_failure, lifecycle, lifecycle_field, reported_reason};
pub use nodes::{node_status, nodes, rooms};
pub use placed::{placed, placement};
pub use reasons::{detail_of_act, lapse, why_of_job};
pub use status_flag::{FLAG_SOURCES, status_flag};
pub use storage::storage;
pub use unerased::{coming_release_failure, missing_erase, release_failure};

use std::sync::Arc;

use muster_raft::Cluster;
use muster_render::param_schemas::{Declared, Schemas};
use muster_render::template::{Compiled, Sources, options_with_token, reads_storage_plan};
use muster_storage::access::Permissions;
use muster_storage::event::{StateChange, Subject};
use muster_storage::model::TimelineStep;
use muster_storage::model::{
    Alert, AlertKind, Artifact, DiskChoice, Fact, Install, Lease, Lock, Member, NodeId, Object,
    ObjectKind, Sha256, StoredRecord,
};
use muster_storage::{Revision, State, Timestamp};
use muster_types::events::Event;
use muster_types::machines::{self, BootStep};
use muster_types::objects::{InContent, OfMachine, OfUser, Stored, Usable};
use muster_types::values::{OpenFields, to_json};
use muster_types::{cluster, leases};
use serde::Serialize;
use serde_json::{Map, Value, json};
use uuid::Uuid;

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
    let public = object.clone().into_public(|name| state.is_secure(name));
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
    schemas: Schemas,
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
pub fn object(state: &State, checks: &Checks, record: &StoredRecord<Object>) -> Value {
    let (object, kind) = (&record.object, record.object.kind());
    let mut shown = with_record(public_fields(state, &state.as_booted(object)), record);
    let problems = problems(state, checks, object);
    let (available, problems) = (Some(problems.is_empty()), Some(problems));
    add(
        &mut shown,
        &Usable {
            available,
            problems,
        },
    );
    let owned_by = state
        .content_with(kind, &object.key())
        .map(|it| it.name.to_string());
    add(&mut shown, &InContent { owned_by });
    match object {
        Object::Machine(machine) => {
            let install = state.install(machine.uuid).map(|it| install(state, it));
            let locked = state.lock(machine.uuid).map(|it| lock(state, it));
            let claim = state.pooled(machine.uuid).map(|it| pooled(state, it));
            add(
                &mut shown,
                &OfMachine {
                    install,
                    locked,
                    claim,
                },
            );
        }
        Object::User(user) => add(&mut shown, &of_user(state, user)),
        Object::Certificate(it) => certificate::describe(state, it, &mut shown),
        _ => {}
    }
    shown
}

/// What the cluster adds to a user.
pub fn of_user(state: &State, user: &muster_storage::model::User) -> OfUser {
    let service_account = Some(user.is_service_account());
    if user.identity.is_none() {
        return OfUser {
            service_account,
            effective_roles: None,
            roles_from: None,
        };
    }
    let mut given = Vec::from_iter(
        user.roles
            .iter()
            .flatten()
            .map(|role| (role, "the user".to_owned())),
    );
    given.extend(
        state
            .roles_by_group(user)
            .map(|(group, role)| (role, format!("group {group}"))),
    );
    given.sort();
    let mut roles = Vec::from_iter(given.iter().map(|(role, _)| (*role).clone()));
    roles.dedup();
    let from = given
        .iter()
        .map(|(role, from)| format!("{role} from {from}"));
    OfUser {
        service_account,
        effective_roles: Some(roles),
        roles_from: Some(from.collect()),
    }
}

/// Adds a group of fields to the JSON form of an object.
pub fn add(shown: &mut Value, group: &impl Serialize) {
    if let (Value::Object(fields), Value::Object(more)) = (shown, to_json(group)) {
        fields.extend(more);
    }
}

/// An order to install a machine.
pub fn install(state: &State, install: &Install) -> machines::Install {
    let served = install.served.as_ref();
    let ended = install.ended.as_ref();
    let known = state
        .inventory(install.machine)
        .filter(|_| install.is_active())
        .zip(state.machine_with_uuid(install.machine));
    let erases = match known
        .map(|(it, machine)| state.disk_choice(machine, &install.bootenv, &it.sighting))
    {
        Some(DiskChoice::Erases(disks)) => disks.iter().map(ToString::to_string).collect(),
        _ => Vec::new(),
    };
    machines::Install {
        machine: machine_name(state, install.machine),
        uuid: install.machine.to_string(),
        order: install.order.0,
        bootenv: install.bootenv.clone(),
        title: state
            .medium_of_install(install)
            .filter(|_| install.is_active())
            .and_then(|medium| Some(medium.title()?.to_owned())),
        phase: install.phase.into(),
        attempt: install.attempt,
        attempts: install.attempts,
        started: install.started,
        ordered_at: install.ordered_at.into(),
        ordered_by: install.ordered_by.0.clone(),
        served_at: served.map(|served| served.at.into()),
        served_by: served.map(|served| node_name(state, served.node)),
        ended_at: ended.map(|ended| ended.at.into()),
        why: ended.map(|ended| reasons::text_or_lapse(&ended.why, install.lapse.as_deref())),
        erases,
        chosen_disks: None,
        suspended: install.is_suspended().then_some(true),
        warnings: Vec::new(),
    }
}

/// An install as a dry run shows it. Lists and events do not work out the disks of machines without an inventory.
pub fn planned_install(
    permissions: &Permissions,
    state: &State,
    planned: &Install,
) -> machines::Install {
    let mut shown = install(state, planned);
    if planned.is_active() && shown.erases.is_empty() {
        let machine = state.machine_with_uuid(planned.machine);
        let readable = machine.filter(|it| reads_storage_plan(permissions, state, it));
        shown.chosen_disks = readable.map(|it| disk_words::chosen(state, it, &planned.bootenv));
    }
    shown
}

/// What keeps a machine as it is.
pub fn lock(state: &State, lock: &Lock) -> machines::Lock {
    machines::Lock {
        machine: machine_name(state, lock.machine),
        uuid: lock.machine.to_string(),
        reason: lock.reason.clone(),
        at: lock.at.into(),
        by: lock.by.0.clone(),
    }
}

/// A fact of how a machine boots: a word for it, and what belongs to it.
pub fn fact(state: &State, fact: &Fact) -> BootStep {
    let mut shown = BootStep {
        fact: fact.step.label().into(),
        at: fact.at.into(),
        until: fact.until.map(Into::into),
        times: fact.times,
        node: fact.node.map(|node| node_name(state, node)),
        ..BootStep::default()
    };
    match fact.step.clone() {
        TimelineStep::Offered { address } | TimelineStep::Bound { address } => {
            shown.address = Some(address.to_string())
        }
        TimelineStep::Offered6 { address }
        | TimelineStep::Bound6 { address }
        | TimelineStep::OsBound6 { address }
        | TimelineStep::Used6 { address } => shown.address6 = Some(address.to_string()),
        TimelineStep::ProxyOffered => shown.proxy = Some(true),
        TimelineStep::ExternallyBound { address } => {
            shown.address = Some(address.to_string());
            shown.proxy = Some(true);
        }
        TimelineStep::Loader { name } => shown.name = Some(name),
        TimelineStep::Script {
            boots,
            revision,
            attempt,
            why,
        } => {
            shown.why = why;
            (shown.boots, shown.revision, shown.attempt) = (Some(boots), Some(revision.0), attempt)
        }
        TimelineStep::Kernel { path }
        | TimelineStep::Initrd { path }
        | TimelineStep::File { path } => shown.path = Some(path),
        TimelineStep::Download(download) => {
            shown.download = Some(muster_types::machines::Download {
                peer: download.peer.map(|peer| peer.to_string()),
                received: download.received,
                size: download.size,
                bytes_per_sec: download.bytes_per_sec,
            });
            shown.path = Some(download.path);
        }
        TimelineStep::Install { phase, why, lapse } => {
            shown.phase = Some(phase.into());
            shown.why = reasons::text_or_lapse(&why, lapse.as_deref());
        }
        TimelineStep::Reported | TimelineStep::Stalled => {}
    }
    shown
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

fn with_record(mut fields: Map<String, Value>, record: &StoredRecord<Object>) -> Value {
    fields.insert("kind".to_owned(), record.object.kind().singular().into());
    let mut shown = fields.into();
    add(&mut shown, &Stored::from(record));
    shown
}

/// Why an object cannot be used now.
pub fn problems(state: &State, checks: &Checks, object: &Object) -> Vec<String> {
    let templates = &checks.templates;
    let mut problems = state.problems(object);
    let unfit = checks.schemas.unfit(object).into_iter();
    let unfit = unfit.chain(options_with_token(object));
    problems.extend(unfit.map(|(field, why)| format!("{field}: {why}")));
    let bootenv = match object {
        Object::Template(template) => {
            problems.extend(templates.problem(&template.name).map(ToString::to_string));
            None
        }
        Object::Bootenv(bootenv) => Some(bootenv),
        Object::Machine(machine) => state.bootenv(state.bootenv_of(machine)),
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
pub fn lease(state: &State, record: &StoredRecord<Lease>) -> leases::Lease {
    let mut shown = stored_lease(record);
    shown.binding.machine = record.object.machine.map(|uuid| machine_name(state, uuid));
    shown.binding.node = node_name(state, record.object.node);
    shown
}

/// The record of a lease as a change has left it.
pub fn as_changed(lease: &Lease, revision: Revision, at: Timestamp) -> StoredRecord<Lease> {
    StoredRecord {
        revision,
        created_at: lease.bound_at,
        updated_at: at,
        object: lease.clone(),
    }
}

/// The field `machine` or `node` of a lease.
pub fn lease_owner(state: &State, lease: &Lease, field: &str) -> Option<Value> {
    match field {
        "machine" => Some(lease.machine.map(|uuid| machine_name(state, uuid)).into()),
        "node" => Some(node_name(state, lease.node).into()),
        _ => None,
    }
}

/// A lease without its machine and its node: what follows from its record alone.
pub fn stored_lease(record: &StoredRecord<Lease>) -> leases::Lease {
    let lease = &record.object;
    let binding = leases::Binding {
        address: lease.address.to_string(),
        subnet: lease.subnet.to_string(),
        mac: lease.mac.map(|mac| mac.to_string()),
        client_id: lease.client_id.as_ref().map(ToString::to_string),
        hostname: lease.hostname.as_deref().map(str::to_owned),
        state: lease.state.into(),
        bound_at: lease.bound_at.into(),
        promised_until: lease.promised_until.into(),
        expires_at: lease.expires_at.into(),
        held_until: lease.held_until.into(),
        free: lease.free,
        rule: lease.rule.to_string(),
        ..Default::default()
    };
    leases::Lease {
        kind: "lease".to_owned(),
        binding,
        stored: record.into(),
        kept: None,
    }
}

/// The fields of an object that follow from its record alone. The state accepts no secure param in plain text, so
/// the declarations are not needed.
pub fn stored_object(record: &StoredRecord<Object>) -> Value {
    with_record(
        record.object.clone().into_public(|_| false).fields(),
        record,
    )
}

/// A node as the replicated record has it.
pub fn member(record: &StoredRecord<Member>) -> cluster::NodeAnswer {
    cluster::NodeAnswer {
        kind: "node".to_owned(),
        member: member_fields(&record.object),
        stored: record.into(),
        ..Default::default()
    }
}

fn member_fields(member: &Member) -> cluster::MemberAnswer {
    cluster::MemberAnswer {
        identity: cluster::NodeIdentity {
            id: member.id.0,
            name: member.name.clone(),
            address: member.address.to_string(),
            version: member.version.clone(),
            room: member.room.clone(),
            witness: member.witness.then_some(true),
        },
        peer_port: member.peer_port,
        api_port: member.api_port,
        boot_port: member.boot_port,
        min_schema: member.min_schema,
        max_schema: member.max_schema,
        identifiers: member.identifiers.iter().map(ToString::to_string).collect(),
    }
}

/// What a write has changed, as it was after the write.
pub fn subject(state: &State, subject: &Subject, revision: Revision, at: Timestamp) -> Value {
    match subject {
        Subject::Object(object) => version_fields(state, object, revision),
        Subject::Lease(it) => to_json(&lease(state, &as_changed(it, revision, at))),
        Subject::Member(member) => to_json(&member_fields(member)),
        Subject::Alert(it) => alert(state, it),
        Subject::Schema(number) => json!({"schema": number}),
        Subject::Install(it) => to_json(&install(state, it)),
        Subject::Lifecycle(changed) => lifecycle(state, changed),
        Subject::Lock(it) => to_json(&lock(state, it)),
        Subject::Pooled(it) => to_json(&pooled(state, it)),
        Subject::Power(it) => to_json(&power(state, it)),
        Subject::Job(it) => {
            json!({"id": it.job, "name": it.name, "phase": it.phase, "why": why_of_job(it)})
        }
        Subject::Run(it) => {
            json!({"job": it.job, "machine": machine_name(state, it.machine), "uuid": it.machine, "step": it.step, "phase": it.phase})
        }
        Subject::Discovered(mac) => json!({"mac": mac}),
        Subject::Hardware(machine) => {
            json!({"machine": machine_name(state, *machine), "uuid": machine})
        }
        Subject::Step(step) => {
            let mut shown = to_json(&fact(state, &step.fact));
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
pub fn change(state: &State, change: &StateChange) -> Event {
    Event {
        action: change.action.into(),
        revision: change.revision.0,
        at: Some(change.at.into()),
        actor: Some(change.actor.0.clone()),
        kind: Some(change.subject.kind().to_owned()),
        key: Some(change.subject.key()),
        object: Some(OpenFields(subject(
            state,
            &change.subject,
            change.revision,
            change.at,
        ))),
    }
}

fn alert(state: &State, alert: &Alert) -> Value {
    let node = node_name(state, alert.node);
    match &alert.trouble {
        AlertKind::ForeignServer {
            subnet,
            server,
            client,
        } => json!({"node": node, "subnet": subnet, "server": server, "client": client}),
        AlertKind::AddressInUse {
            subnet,
            address,
            by,
        } => json!({"node": node, "subnet": subnet, "address": address, "by": by}),
        AlertKind::AddressDeclined {
            subnet,
            address,
            client,
        } => {
            json!({"node": node, "subnet6": subnet, "address6": address, "client": client})
        }
        AlertKind::Minority { since, until } => {
            json!({"node": node, "since": time(*since), "until": time(*until)})
        }
        AlertKind::InstallFailed {
            machine,
            bootenv,
            attempts,
            why,
        } => {
            let name = machine_name(state, *machine);
            json!({"node": node, "machine": name, "uuid": machine, "bootenv": bootenv,
                "attempts": attempts, "why": why})
        }
        AlertKind::BootStalled {
            machine,
            bootenv,
            since,
        } => {
            let name = machine_name(state, *machine);
            json!({"node": node, "machine": name, "uuid": machine, "bootenv": bootenv,
                "since": time(*since)})
        }
        AlertKind::HardwareFault { machine, report } => {
            json!({"node": node, "machine": machine_name(state, *machine), "uuid": machine, "status": report.level, "faults": report.faults})
        }
        AlertKind::PowerFailed {
            machine,
            action,
            why,
        } => {
            json!({"node": node, "machine": machine_name(state, *machine), "uuid": machine, "action": action, "why": why})
        }
        AlertKind::JobPaused {
            job,
            machine,
            why,
            lapsed,
        } => {
            let why = lapsed
                .as_deref()
                .map_or_else(|| why.clone(), reasons::lapsed_step);
            json!({"node": node, "job": job, "machine": machine_name(state, *machine), "uuid": machine, "why": why})
        }
        AlertKind::ClaimExpiring {
            machine,
            holder,
            pool,
            user,
            at,
        } => {
            json!({"node": node, "machine": machine_name(state, *machine), "uuid": machine,
                "holder": holder, "pool": pool, "user": user, "expires_at": time(*at)})
        }
        AlertKind::ReleaseFailed {
            machine,
            pool,
            why,
            unerased,
        } => {
            let why = release_failure(why, unerased.as_deref());
            json!({"node": node, "machine": machine_name(state, *machine), "uuid": machine, "pool": pool, "why": why})
        }
        AlertKind::WrongHost { machine, why } => {
            json!({"node": node, "machine": machine_name(state, *machine), "uuid": machine, "why": why})
        }
        AlertKind::NodeCopied {
            member,
            address,
            copy,
        } => json!({"node": node, "member": member, "address": address, "copy": copy}),
        AlertKind::ArtifactDamaged { sha256, problem } => {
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
