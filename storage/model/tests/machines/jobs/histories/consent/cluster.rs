//! The steps of the cluster as a whole: a restore and the decisions after it, an upgrade, and long waits.

use muster_model::command::{JobCommand, PowerCommand, Steering};
use muster_model::state::PendingAction;
use muster_model::{Command, schema};
use serde_json::json;
use uuid::Uuid;

use super::History;
use crate::machines::jobs::claims::release_by_name;
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::histories::generator::{Generator, install_order};
use crate::machines::{DAY, put};
use crate::site::member;

impl History {
    pub fn back_up(&mut self, _: Uuid) -> bool {
        self.backup = Some((self.world.state.clone(), self.ledger.site.clone()));
        true
    }

    /// The backup may be from before the upgrade.
    pub fn restore(&mut self, _: Uuid) -> bool {
        let (state, site) = self.backup.take().unwrap();
        self.restore_from(state);
        self.ledger.restore(site);
        for machine in self.machines() {
            self.ledger.record_mut(machine).is_doubted = self.is_pooled(machine);
        }
        true
    }

    pub fn resume(&mut self, _: Uuid) -> bool {
        self.commit(PowerCommand::Resume)
    }

    /// The work that waits for a person after a restore. The passwords of users are no subject here.
    pub fn pending_work(&self) -> Vec<PendingAction> {
        let mut actions = self.world.state.pending_after_restore();
        actions.retain(|action| !matches!(action, PendingAction::User(_)));
        actions
    }

    /// An entry of that list, with its first machine. A rule has none, and gets `other`.
    fn some_pending_work(&mut self, other: Uuid) -> (PendingAction, Uuid) {
        let action = self.chance.of(&self.pending_work());
        let name = match &action {
            PendingAction::Install { machine, .. } | PendingAction::Release { machine, .. } => {
                Some(machine)
            }
            PendingAction::Claim { machines, .. }
            | PendingAction::Offer { machines, .. }
            | PendingAction::Job { machines, .. } => machines.first(),
            PendingAction::Rule(_) | PendingAction::User(_) => None,
        };
        let machine = name.map_or(other, |name| self.world.uuid(name));
        (action, machine)
    }

    /// A decision is the usual request for an install, a claim or a job.
    pub fn confirm_pending(&mut self, other: Uuid) -> bool {
        let (action, machine) = self.some_pending_work(other);
        match action {
            PendingAction::Install { bootenv, .. } => self
                .order(OPERATOR, install_order(machine, &bootenv))
                .is_some(),
            PendingAction::Release { job: None, .. } => {
                self.send_release(OPERATOR, release_by_name(machine))
            }
            PendingAction::Release { .. } | PendingAction::Job { .. } => {
                self.steer_job(OPERATOR, machine, Steering::Retry);
                self.steer_job(OPERATOR, machine, Steering::Resume)
            }
            PendingAction::Claim { .. } => {
                self.transfer_to(machine, self.ledger.record(machine).owner())
            }
            PendingAction::Offer { .. } => self.offer(machine),
            PendingAction::Rule(_) => self.resume(machine),
            PendingAction::User(_) => false,
        }
    }

    pub fn cancel_pending(&mut self, other: Uuid) -> bool {
        let (action, machine) = self.some_pending_work(other);
        match action {
            PendingAction::Install { .. } => self.commit(Command::CancelInstall { machine }),
            PendingAction::Job { .. } => self.steer_job(OPERATOR, machine, Steering::Cancel),
            PendingAction::Release { .. } | PendingAction::Offer { .. } => {
                self.steer_job(OPERATOR, machine, Steering::Cancel);
                self.withdraw(machine)
            }
            PendingAction::Claim { .. } => self.send_release(OPERATOR, release_by_name(machine)),
            PendingAction::Rule(name) => self.commit(put("rule", json!({"name": name}))),
            PendingAction::User(_) => false,
        }
    }

    pub fn finalize(&mut self, _: Uuid) -> bool {
        // A restored cluster has another node, which is upgraded already.
        let to = schema::CURRENT;
        self.commit(Command::UpdateMember(Box::new(member(1, to))));
        self.must(Command::RaiseSchema { to });
        self.ledger.finalize();
        true
    }

    /// Grants expire, steps time out, and somebody deletes the oldest job.
    pub fn wait_a_week(&mut self, machine: Uuid) -> bool {
        let has_work = self.boots_installer(machine) || self.is_in_job(machine);
        self.world.pass(8 * DAY);
        self.must(JobCommand::Tidy);
        let oldest = self.world.state.all_jobs().next().map(|(job, _)| job.id);
        if let Some(job) = oldest {
            self.commit(JobCommand::Delete { job });
        }
        has_work
    }

    pub fn end_grace(&mut self, machine: Uuid) -> bool {
        self.world.pass(31 * DAY);
        self.must(Command::Expire);
        self.ledger.end_grace();
        !self.has_deleted_secrets(machine)
    }
}
