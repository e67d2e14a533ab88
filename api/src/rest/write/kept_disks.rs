//! Warns when a write makes a pending install erase disks that a storage layout has kept. The request of the install
//! could not say that, and an installer does not recognise an adopted disk.
//!
//! The installs are compared before and after the write, because their disks follow from objects of several kinds.

mod plan;

use std::collections::BTreeSet;

use muster_site::visible;
use muster_storage::access::{Rights, Target};
use muster_storage::model::{Machine, ObjectKind};
use muster_storage::state::GLOBAL;
use muster_storage::{Command, State, listing};
use muster_types::fields;
use uuid::Uuid;

use super::Caller;
use crate::App;
use plan::KeptDiskPlan;

/// How many machines an answer names. It leaves room for the other warnings of the write.
const NAMED_MAX: usize = 10;

/// How many installs are planned under one lock of the state.
const PLANNED_AT_ONCE: usize = 100;

const HIDDEN_MACHINES: &str = "a pending install of a machine whose disks you may not read may now erase data that a \
                               storage layout has kept; ask an administrator to check it";

/// The pending installs that a command can affect: their machines, and their plans before it.
pub struct PendingInstalls(Vec<(Uuid, KeptDiskPlan)>);

impl PendingInstalls {
    pub async fn before(app: &App, caller: &Caller, command: &Command) -> Self {
        let mut changed = ChangedObjects::default();
        changed.add(command);
        let mut installs = Vec::new();
        if changed.is_empty() {
            return Self(installs);
        }
        let machines = caller.read_written(app, |state| changed.pending_installs(state));
        // The first try has already caused its losses, and the client may not have got that answer.
        let is_repeated = caller.repeats(app);
        let plan = |state: &State, uuid: Uuid| match is_repeated {
            true => Some((uuid, KeptDiskPlan::default())),
            false => Some((
                uuid,
                KeptDiskPlan::of(state, state.machine_with_uuid(uuid)?)?,
            )),
        };
        for piece in machines.chunks(PLANNED_AT_ONCE) {
            installs.extend(caller.read_written(app, |state| {
                Vec::from_iter(piece.iter().filter_map(|uuid| plan(state, *uuid)))
            }));
            tokio::task::coop::consume_budget().await;
        }
        Self(installs)
    }

    /// The warnings after the command was applied.
    pub async fn warnings(&self, app: &App, caller: &Caller, rights: &Rights) -> Vec<String> {
        let mut texts = Vec::new();
        for piece in self.0.chunks(PLANNED_AT_ONCE) {
            texts.extend(caller.read_written(app, |state| new_losses(rights, state, piece)));
            tokio::task::coop::consume_budget().await;
        }
        let has_hidden = texts.contains(&None);
        let named = texts.into_iter().flatten();
        let mut warnings =
            listing::shortened(named, NAMED_MAX, " pending installs that erase kept disks");
        warnings.extend(has_hidden.then(|| HIDDEN_MACHINES.to_owned()));
        warnings
    }
}

/// A text for each of these installs whose loss is new. None in its place if the user may not read the disks.
fn new_losses(
    rights: &Rights,
    state: &State,
    installs: &[(Uuid, KeptDiskPlan)],
) -> Vec<Option<String>> {
    let new_loss = |(uuid, before): &(Uuid, KeptDiskPlan)| {
        let machine = state.machine_with_uuid(*uuid)?;
        let warning = before.new_loss(state, machine)?;
        let is_readable = visible::field(rights, &Target::machine(machine), fields::DISKS);
        Some(is_readable.then(|| format!("machine `{}`: {warning}", machine.name)))
    };
    installs.iter().filter_map(new_loss).collect()
}

/// The objects that a command writes or deletes, as far as the disks of installs depend on them.
#[derive(Default)]
struct ChangedObjects {
    machines: BTreeSet<String>,
    profiles: BTreeSet<String>,
    /// Whether there is one on which any machine can depend.
    has_site_wide: bool,
}

impl ChangedObjects {
    fn add(&mut self, command: &Command) {
        let (kind, key) = match command {
            Command::Many(parts) => return parts.iter().for_each(|part| self.add(part)),
            Command::Put { object, .. } | Command::Apply { object, .. } => {
                (object.kind(), object.key())
            }
            Command::Delete { kind, key } | Command::Prune { kind, key, .. } => {
                (*kind, key.clone())
            }
            _ => return,
        };
        match kind {
            ObjectKind::Machine => {
                self.machines.insert(key);
            }
            ObjectKind::Profile if key != GLOBAL => {
                self.profiles.insert(key);
            }
            ObjectKind::Profile
            | ObjectKind::Param
            | ObjectKind::Bootenv
            | ObjectKind::Medium
            | ObjectKind::Content => self.has_site_wide = true,
            _ => {}
        }
    }

    fn is_empty(&self) -> bool {
        self.machines.is_empty() && self.profiles.is_empty() && !self.has_site_wide
    }

    /// The machines that depend on these objects, and have a pending install.
    fn pending_installs(&self, state: &State) -> Vec<Uuid> {
        let is_affected = |machine: &&Machine| {
            let mut profiles = machine.profiles.iter();
            self.has_site_wide
                || self.machines.contains(&machine.name)
                || profiles.any(|name| self.profiles.contains(name))
        };
        // A bulk change has a write for each machine, so that must not read all the others.
        let affected: Vec<&Machine> = if self.profiles.is_empty() && !self.has_site_wide {
            let names = self.machines.iter();
            names.filter_map(|name| state.machine(name)).collect()
        } else {
            state.all::<Machine>().filter(is_affected).collect()
        };
        let uuids = affected.into_iter().map(|machine| machine.uuid);
        uuids
            .filter(|uuid| state.active_install(*uuid).is_some())
            .collect()
    }
}
