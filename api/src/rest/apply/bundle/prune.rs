//! Finds what to delete of the objects that a set had and its files no longer have.
//!
//! Each deletion is tried on a copy of the state. An object that cannot be deleted stays, and so does what it needs.

use std::collections::{BTreeMap, BTreeSet};

use muster_input::{Draft, PASSWORD, required};
use muster_site::prepare::{Digests, became};
use muster_site::query::{Condition, Item, Order, Scan};
use muster_site::visible;
use muster_storage::access::Permissions;
use muster_storage::command::LifecycleCommand;
use muster_storage::model::{
    Applied, LeaseState, Listed as _, Machine, Object, ObjectKind, SetName, Subnet, Subnet6, Task,
};
use muster_storage::state::DryRunState;
use muster_storage::{Command, Rejection, State};
use muster_types::apply::{AppliedObject, Became};
use muster_types::resource::Resource;
use muster_types::values::to_json;
use muster_types::writes::ObjectKey;
use muster_types::{Code, Problem};
use serde_json::Map;

use super::super::merged::merged;
use super::super::sets::members;
use super::{Prepared, steps};
use crate::App;
use crate::rest::write::{Caller, permit, rejected};

type PruneKey = (ObjectKind, String);

/// An object that the apply leaves as it is.
pub fn kept(kind: ObjectKind, key: String, reason: String) -> AppliedObject {
    AppliedObject {
        reason: Some(reason),
        ..became(kind, key, Became::Kept)
    }
}

/// Refuses more deletions than the request allows.
pub fn check_count(deleted: &[PruneKey], allowed: usize) -> Result<(), Problem> {
    let count = deleted.len();
    if count <= allowed {
        return Ok(());
    }
    let detail = format!(
        "this would delete {count} objects, so nothing was done; to allow it, send max_deletions={count}"
    );
    let named = deleted.iter().map(|(kind, key)| {
        to_json(&ObjectKey {
            kind: kind.singular().to_owned(),
            key: key.clone(),
        })
    });
    Err(Problem::new(Code::TooManyDeletions, detail).with("deletions", Vec::from_iter(named)))
}

pub struct Pruning<'a> {
    app: &'a App,
    caller: &'a Caller,
    set: &'a SetName,
    prepared: &'a mut Prepared,
    copy: DryRunState,
}

impl<'a> Pruning<'a> {
    /// Adds the deletions to a bundle.
    pub async fn plan(
        app: &'a App,
        caller: &'a Caller,
        set: &'a SetName,
        prepared: &'a mut Prepared,
    ) -> Result<(), Problem> {
        let present: BTreeSet<PruneKey> = prepared
            .objects
            .iter()
            .map(|it| (it.kind(), it.key()))
            .collect();
        let permissions = caller.permissions();
        let (mut shared, own) = app
            .cluster
            .read(|state| dropped(permissions, state, set, &present));
        if shared.is_empty() && own.is_empty() {
            return Ok(());
        }
        let deletions = own
            .iter()
            .cloned()
            .map(|(kind, key)| Command::Delete { kind, key });
        let leavings = shared
            .iter()
            .cloned()
            .map(|((kind, key), _)| Command::LeaveSet {
                kind,
                key,
                set: set.clone(),
            });
        permit::command(
            app,
            permissions,
            &Command::Many(deletions.chain(leavings).collect()),
        )?;
        let mut in_use = in_use(app, &own, prepared).await?;
        if !visible::site(permissions) {
            // The reasons tell of leases.
            in_use
                .values_mut()
                .for_each(|reason| "it is in use".clone_into(reason));
        }
        let copy = app.cluster.read(State::dry_run);
        let mut pruning = Self {
            app,
            caller,
            set,
            prepared,
            copy,
        };
        let writes = std::mem::take(&mut pruning.prepared.writes);
        let first = pruning.prepared.first.clone();
        pruning.try_out(&first).map_err(|it| pruning.problem(it))?;

        let objects = pruning.prepared.objects.iter();
        let named = objects
            .flat_map(Object::references)
            .filter(|it| it.kind == ObjectKind::Machine);
        let named =
            named.filter_map(|it| Some(pruning.copy.state().machine(&it.key)?.name.clone()));
        let named: BTreeSet<String> = named.collect();
        let mut later = Vec::new();
        // Each object comes before those that it refers to.
        for (kind, key) in own.into_iter().rev() {
            // These go before the writes, because a new object may take over their MAC or their network.
            let goes_first = match kind {
                ObjectKind::Machine => !named.contains(&key),
                kind => matches!(
                    kind,
                    ObjectKind::Reservation | ObjectKind::Subnet | ObjectKind::Subnet6
                ),
            };
            if let Some(reason) = in_use.remove(&(kind, key.clone())) {
                pruning.keep_in_use(kind, key, reason);
            } else if !goes_first || pruning.delete(kind, &key).is_err() {
                later.push((kind, key));
            }
        }
        pruning.write(writes).map_err(|it| pruning.problem(it))?;
        let digests = Digests::new(&app.cluster);
        while let Some(((kind, key), reason)) = shared.pop() {
            let became = match pruning.leave(kind, &key, &digests) {
                Ok(became) if became.result == Became::Unchanged => kept(kind, key, reason),
                Ok(became) => AppliedObject {
                    reason: Some(reason),
                    ..became
                },
                Err(problem) => kept(kind, key, format!("{reason}; {problem}")),
            };
            pruning.prepared.items.push(became);
        }
        for (kind, key) in later {
            if let Err(rejection) = pruning.delete(kind, &key) {
                let reason = match rejection {
                    Rejection::InUse { by, .. } => format!(
                        "it is used by {}",
                        rejected::without_hidden(permissions, pruning.copy.state(), &by)
                    ),
                    Rejection::Stale { .. } => return Err(rejection.into()),
                    other => pruning.problem(other).detail,
                };
                pruning.prepared.items.push(kept(kind, key, reason));
            }
        }
        Ok(())
    }

    fn problem(&self, rejection: Rejection) -> Problem {
        rejected::problem(self.caller.permissions(), self.copy.state(), rejection)
    }

    /// Keeps an object that is in use. A machine is marked once, so that no claim gets it.
    fn keep_in_use(&mut self, kind: ObjectKind, key: String, reason: String) {
        let state = self.copy.state();
        if kind == ObjectKind::Machine
            && state
                .applied(kind, &key, self.set)
                .is_some_and(|applied| !applied.is_pruned)
        {
            let (name, set) = (key.clone(), self.set.clone());
            self.prepared
                .writes
                .push(LifecycleCommand::KeepPruned { name, set }.into());
        }
        self.prepared.items.push(kept(kind, key, reason));
    }

    fn delete(&mut self, kind: ObjectKind, key: &str) -> Result<(), Rejection> {
        let key = key.to_owned();
        self.write(vec![Command::Prune {
            kind,
            key: key.clone(),
            set: self.set.clone(),
        }])?;
        self.prepared.deleted.push((kind, key.clone()));
        self.prepared.items.push(became(kind, key, Became::Deleted));
        Ok(())
    }

    /// Takes the fields of this set out of an object that stays.
    fn leave(
        &mut self,
        kind: ObjectKind,
        key: &str,
        digests: &Digests,
    ) -> Result<AppliedObject, Problem> {
        let permissions = self.caller.permissions();
        let empty = Draft::of_fields(kind, Map::new())?.with_key(key)?;
        let merged = self
            .app
            .cluster
            .read(|state| merged(permissions, state, self.set, vec![empty]).pop());
        let (applying, draft) =
            merged.ok_or_else(|| Problem::not_found(kind.singular(), key))??;
        let object = self
            .copy
            .state()
            .merged(&draft.parse()?, permissions.user());
        let step = applying.step(object.clone(), digests);
        let leave = Command::LeaveSet {
            kind,
            key: key.to_owned(),
            set: self.set.clone(),
        };
        self.write(step.write.into_iter().chain([leave]).collect())
            .map_err(|it| self.problem(it))?;
        self.prepared.objects.push(object);
        Ok(step.became)
    }

    /// Adds commands to the bundle, if the copy accepts them.
    fn write(&mut self, commands: Vec<Command>) -> Result<(), Rejection> {
        self.try_out(&commands)?;
        self.prepared.writes.extend(commands);
        Ok(())
    }

    fn try_out(&mut self, commands: &[Command]) -> Result<(), Rejection> {
        steps::try_out(self.app, self.caller, &mut self.copy, commands)
    }
}

/// The objects of a set that are not `present`: those that it shares with others, with the reason, and its own.
/// Hidden ones stay in the set.
pub fn dropped(
    permissions: &Permissions,
    state: &State,
    set: &SetName,
    present: &BTreeSet<PruneKey>,
) -> (Vec<(PruneKey, String)>, BTreeSet<PruneKey>) {
    let (mut shared, mut own) = (Vec::new(), BTreeSet::new());
    for applied in members(permissions, state, set) {
        let key = (applied.kind, applied.key.clone());
        if !present.contains(&key) {
            match why_shared(state, applied) {
                Some(reason) => shared.push((key, reason)),
                None => drop(own.insert(key)),
            }
        }
    }
    (shared, own)
}

fn why_shared(state: &State, applied: &Applied) -> Option<String> {
    let kind = applied.kind;
    if let Some(other) = state
        .sets_of(kind, &applied.key)
        .find(|it| it.set != applied.set)
    {
        return Some(format!("set `{}` has it too", other.set));
    }
    // Files that lack a required field cannot have created the object. Nobody keeps passwords in them, though.
    let mut needed = required(kind)
        .iter()
        .filter(|it| *it != kind.key_field() && *it != PASSWORD);
    let is_part = kind == ObjectKind::Settings || needed.any(|it| !applied.fields.contains_key(it));
    is_part.then(|| "the set only had some of its fields".to_owned())
}

/// Those of these objects that are in use, with the reason: machines, their reservations, their subnets unless
/// a new subnet takes over, and [`others_in_use`]. A skipped machine keeps its reservations and subnets too.
async fn in_use(
    app: &App,
    objects: &BTreeSet<PruneKey>,
    prepared: &Prepared,
) -> Result<BTreeMap<PruneKey, String>, Problem> {
    let written = &prepared.objects;
    let new_subnets: Vec<&Subnet> = written.iter().filter_map(Subnet::of).collect();
    let mut by_id = BTreeMap::new();
    let (mut found, mut nics) = (BTreeMap::new(), BTreeMap::new());
    app.cluster.read(|state| {
        for it @ (kind, key) in objects
            .iter()
            .filter(|(kind, _)| *kind == ObjectKind::Machine)
        {
            match state
                .why_in_use(*kind, key)
                .or_else(|| why_addressed6(state, key))
            {
                Some(reason) => drop(found.insert(it.clone(), reason)),
                None => nics.extend(
                    state
                        .get::<Machine>(key)
                        .iter()
                        .flat_map(|it| &it.macs)
                        .map(|mac| (*mac, it)),
                ),
            }
        }
    });
    // The state has no index from a machine to the leases that are stored under its client id.
    // A machine is in use even if its lease is hidden.
    let all = Permissions::of_root();
    let mut leases = Scan::new(
        &all,
        &app.cluster,
        Resource::Leases,
        Condition::default(),
        Order::default(),
        None,
    );
    while let Some(items) = leases.next().await?.filter(|_| !nics.is_empty()) {
        for (_, item) in items {
            if let Item::Lease(record) = item
                && record.object.state == LeaseState::Bound
                && let Some(machine) = record.object.mac.and_then(|mac| nics.get(&mac))
            {
                by_id.insert(&machine.1, record.object.address);
                found.insert(
                    (*machine).clone(),
                    format!("it holds a lease for {}", record.object.address),
                );
            }
        }
    }
    let mut needed = BTreeMap::new();
    app.cluster.read(|state| {
        for machine in found
            .keys()
            .map(|(_, name)| name)
            .chain(prepared.skipped.reasons.keys())
            .filter_map(|name| state.get::<Machine>(name))
        {
            let reason = format!("machine `{}` stays and needs it", machine.name);
            let reserved = state
                .kept_for(machine)
                .map(|it| (ObjectKind::Reservation, it.to_string()));
            let leased = state.bound_leases(machine).map(|lease| lease.address);
            let addresses = leased
                .chain(by_id.get(&machine.name).copied())
                .chain(state.kept_for(machine));
            let subnets =
                addresses.filter(|it| !new_subnets.iter().any(|new| new.cidr.contains(it)));
            let subnets = subnets.filter_map(|it| {
                Some((
                    ObjectKind::Subnet,
                    state.subnet_with(&[it], it)?.name.clone(),
                ))
            });
            needed.extend(reserved.chain(subnets).map(|key| (key, reason.clone())));
        }
    });
    needed.extend(
        app.cluster
            .read(|state| needed_subnets6(state, objects, written)),
    );
    found.extend(needed);
    found.extend(app.cluster.read(|state| others_in_use(state, objects)));
    Ok(found)
}

/// Renewals by DHCPv6 are not recorded, so a machine that has taken an address may still run.
fn why_addressed6(state: &State, name: &str) -> Option<String> {
    let address = *state
        .taken_addresses6(state.get::<Machine>(name)?)
        .first()?;
    Some(format!(
        "it may still use the address {address}; to delete it anyway, run `muster machines delete {name}`"
    ))
}

/// Those of these objects that are IPv6 subnets in which a machine has an address, unless a written subnet takes over the
/// prefix. An old export may lack these subnets, and its prune must not cut their machines off.
fn needed_subnets6(
    state: &State,
    objects: &BTreeSet<PruneKey>,
    written: &[Object],
) -> BTreeMap<PruneKey, String> {
    let mut needed = BTreeMap::new();
    if objects.iter().all(|(kind, _)| *kind != ObjectKind::Subnet6) {
        return needed;
    }
    let new_subnets = written.iter().filter_map(Subnet6::of);
    let taken_over: BTreeSet<_> = new_subnets.map(|subnet| subnet.cidr).collect();
    for machine in state.all::<Machine>() {
        let addresses = state.taken_addresses6(machine).into_iter();
        let subnets = addresses.filter_map(|address| state.subnet6_with(address));
        for subnet in subnets.filter(|subnet| !taken_over.contains(&subnet.cidr)) {
            let key = (ObjectKind::Subnet6, subnet.name.clone());
            needed.entry(key).or_insert_with(|| {
                format!(
                    "machine `{}` has an address in it; to delete it anyway, run `muster subnets6 delete {}`",
                    machine.name, subnet.name
                )
            });
        }
    }
    needed
}

/// The declarations of purposes that machines have, the profiles with values that only jobs have stored, and the tasks
/// that store them. Without these tasks, the next prune could not tell such values from others.
fn others_in_use(state: &State, objects: &BTreeSet<PruneKey>) -> BTreeMap<PruneKey, String> {
    let mut found = BTreeMap::new();
    for (kind, name) in objects
        .iter()
        .filter(|(kind, _)| *kind != ObjectKind::Machine)
    {
        let (Some(reason), Some(record)) =
            (state.why_in_use(*kind, name), state.object(*kind, name))
        else {
            continue;
        };
        found.insert((*kind, name.clone()), reason);
        let stored = state.stored_by_jobs(&record.object);
        let storing = state.all::<Task>().filter(|task| {
            task.profile.is_some() && task.kept().any(|param| stored.contains(&param))
        });
        for task in storing {
            let reason = format!("profile `{name}` stays with values of this task");
            found.insert((ObjectKind::Task, task.name.clone()), reason);
        }
    }
    found
}
