//! Holds a write to its review: with `unchanged_since`, it is refused if an object that it is about has changed since.

use muster_storage::command::{ClaimCommand, JobCommand, LifecycleCommand, PowerCommand};
use muster_storage::model::ObjectKind;
use muster_storage::{Command, Revision, State};
use muster_types::{Code, Problem};
use uuid::Uuid;

/// Refuses a command about an object that has changed after this revision.
///
/// Returns the revision of the object that the command replaces or deletes. With that as its condition, the cluster
/// also refuses it after a write that this node has not applied yet.
pub fn check(
    state: &State,
    command: &Command,
    since: Revision,
) -> Result<Option<Revision>, Problem> {
    let mut subjects = Subjects {
        state,
        keys: Vec::new(),
    };
    subjects.add(command);
    let mut read = None;
    for (kind, key) in subjects.keys {
        read = state.object(kind, &key).map(|record| record.revision);
        if read.is_some_and(|revision| revision > since) {
            let detail = format!(
                "{} `{key}` has changed since revision {since}, so nothing was done; look at it again",
                kind.singular()
            );
            return Err(Problem::new(Code::PlanChanged, detail));
        }
    }
    Ok(read.filter(|_| matches!(command, Command::Put { .. } | Command::Delete { .. })))
}

/// The objects that a command is about.
struct Subjects<'a> {
    state: &'a State,
    keys: Vec<(ObjectKind, String)>,
}

impl Subjects<'_> {
    fn add(&mut self, command: &Command) {
        match command {
            Command::Many(parts) => parts.iter().for_each(|part| self.add(part)),
            Command::Put { object, .. } | Command::Apply { object, .. } => {
                self.object(object.kind(), &object.key());
            }
            Command::Delete { kind, key } | Command::Prune { kind, key, .. } => {
                self.object(*kind, key);
            }
            Command::OrderInstall {
                machine, bootenv, ..
            } => {
                self.machines([machine]);
                self.object(ObjectKind::Bootenv, bootenv);
            }
            Command::CancelInstall { machine }
            | Command::LockMachine { machine, .. }
            | Command::UnlockMachine { machine }
            | Command::LabelMachine { machine, .. } => self.machines([machine]),
            Command::RenameMachine(rename) => self.machines([&rename.machine]),
            Command::AddToken(token) => self.object(ObjectKind::User, &token.user),
            Command::RevokeTokens { user } => self.object(ObjectKind::User, user),
            Command::Power(command) => self.add_power(command),
            Command::Job(command) => self.add_job(command),
            Command::Claim(command) => self.add_claim(command),
            Command::Lifecycle(command) => {
                if let LifecycleCommand::Maintenance { machine, .. }
                | LifecycleCommand::Retirement { machine, .. } = &**command
                {
                    self.machines([machine]);
                }
            }
            _ => {}
        }
    }

    fn add_power(&mut self, command: &PowerCommand) {
        if let PowerCommand::Order { machine, .. }
        | PowerCommand::Change { machine, .. }
        | PowerCommand::Cancel { machine }
        | PowerCommand::ConfirmFlashEnded { machine } = command
        {
            self.machines([machine]);
        }
    }

    fn add_job(&mut self, command: &JobCommand) {
        match command {
            JobCommand::Order(order) => {
                self.machines(&order.machines);
                self.object(ObjectKind::Task, &order.name);
                self.object(ObjectKind::Workflow, &order.name);
            }
            JobCommand::Steer { machines, .. } => self.machines(machines),
            _ => {}
        }
    }

    fn add_claim(&mut self, command: &ClaimCommand) {
        match command {
            ClaimCommand::Offer { pool, machines } => {
                self.object(ObjectKind::MachinePool, pool);
                self.machines(machines);
            }
            ClaimCommand::Withdraw { machines } | ClaimCommand::Release { machines, .. } => {
                self.machines(machines);
            }
            ClaimCommand::Claim(order) => self.object(ObjectKind::MachinePool, &order.pool),
            ClaimCommand::Extend { pool, .. } => self.object(ObjectKind::MachinePool, pool),
            ClaimCommand::Transfer { user, .. } => self.object(ObjectKind::User, user),
            ClaimCommand::Rebuild(order) => self.machines(&order.machines),
            _ => {}
        }
    }

    fn object(&mut self, kind: ObjectKind, key: &str) {
        self.keys.push((kind, key.to_owned()));
    }

    fn machines<'u>(&mut self, uuids: impl IntoIterator<Item = &'u Uuid>) {
        let state = self.state;
        let machines = uuids.into_iter();
        for machine in machines.filter_map(|uuid| state.machine_with_uuid(*uuid)) {
            self.object(ObjectKind::Machine, &machine.name);
        }
    }
}
