//! The machines whose pending installs a write can change or request.

use std::collections::BTreeSet;

use muster_storage::command::{ClaimCommand, ClaimOrder, JobCommand, RebuildOrder};
use muster_storage::model::{Machine, ObjectKind};
use muster_storage::state::GLOBAL;
use muster_storage::{Command, State};
use uuid::Uuid;

/// What a write touches, as far as the disks of installs depend on it.
#[derive(Default)]
pub struct InstallScope {
    machines: BTreeSet<String>,
    profiles: BTreeSet<String>,
    /// Whether it changes an object on which any machine can depend.
    has_site_wide: bool,
    /// The machines for which it requests an install or a job.
    requested: Vec<Uuid>,
    /// The holder and the pool of the claim that it makes or rebuilds.
    claim: Option<(String, String)>,
}

impl InstallScope {
    pub fn add_command(&mut self, command: &Command) {
        match command {
            Command::Many(parts) => parts.iter().for_each(|part| self.add_command(part)),
            Command::Put { object, .. } | Command::Apply { object, .. } => {
                self.add_object(object.kind(), object.key());
            }
            Command::Delete { kind, key } | Command::Prune { kind, key, .. } => {
                self.add_object(*kind, key.clone());
            }
            Command::OrderInstall { machine, .. } => self.requested.push(*machine),
            Command::Job(command) => {
                if let JobCommand::Order(order) = &**command {
                    self.requested.extend(&order.machines);
                }
            }
            Command::Claim(command) => {
                if let ClaimCommand::Claim(ClaimOrder { holder, pool, .. })
                | ClaimCommand::Rebuild(RebuildOrder { holder, pool, .. }) = &**command
                {
                    self.claim = Some((holder.clone(), pool.clone()));
                }
            }
            _ => {}
        }
    }

    pub fn add_object(&mut self, kind: ObjectKind, key: String) {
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

    pub fn is_empty(&self) -> bool {
        self.machines.is_empty()
            && self.profiles.is_empty()
            && !self.has_site_wide
            && !self.may_request_installs()
    }

    pub fn may_request_installs(&self) -> bool {
        !self.requested.is_empty() || self.has_claim()
    }

    pub fn has_claim(&self) -> bool {
        self.claim.is_some()
    }

    /// The machines that can get a new install. A claim has chosen its machines only when it is applied.
    pub fn requested_machines(&self, state: &State) -> Vec<Uuid> {
        let claims = self.claim.iter();
        let claimed = claims.flat_map(|(holder, pool)| state.machines_of_claim(holder, pool));
        let claimed = claimed.map(|machine| machine.uuid);
        self.requested.iter().copied().chain(claimed).collect()
    }

    /// The machines that depend on the changed objects.
    pub fn dependent_machines(&self, state: &State) -> Vec<Uuid> {
        // A bulk change has a write for each machine, so that must not read all the others.
        if self.profiles.is_empty() && !self.has_site_wide {
            let named = self.machines.iter().filter_map(|name| state.machine(name));
            return named.map(|machine| machine.uuid).collect();
        }
        let depends = |machine: &&Machine| {
            let mut profiles = machine.profiles.iter();
            self.has_site_wide
                || self.machines.contains(&machine.name)
                || profiles.any(|name| self.profiles.contains(name))
        };
        let dependent = state.all::<Machine>().filter(depends);
        dependent.map(|machine| machine.uuid).collect()
    }
}
