//! Holds a write to its review: with `unchanged_since`, it is refused if an object that it is about has changed since.

use std::collections::BTreeSet;
use std::sync::Arc;

use muster_storage::access::Permissions;
use muster_storage::command::{ClaimCommand, JobCommand, LifecycleCommand, PowerCommand};
use muster_storage::model::{BmcChange, ObjectKind, Workflow};
use muster_storage::state::GLOBAL;
use muster_storage::{Command, Revision, State};
use muster_types::{Code, Problem};
use parking_lot::Mutex;
use uuid::Uuid;

use super::rejected::without_hidden;

/// The revision after which nobody else may have changed the objects of a request.
#[derive(Clone, Debug)]
pub struct UnchangedSince {
    since: Revision,
    /// The writes of the request itself. An apply may change a machine, and then rename it.
    own: Arc<Mutex<BTreeSet<Revision>>>,
}

impl UnchangedSince {
    pub fn new(since: Revision) -> Self {
        Self {
            since,
            own: Arc::default(),
        }
    }

    /// Notes a write of the request, so that its later writes do not take it for somebody else's.
    pub fn wrote(&self, revision: Revision) {
        self.own.lock().insert(revision);
    }

    /// Refuses a command about an object that somebody else has changed.
    ///
    /// Returns the revision of the object that the command replaces or deletes. With that as its condition, the cluster
    /// also refuses it after a write that this node has not applied yet.
    pub fn check(
        &self,
        permissions: &Permissions,
        state: &State,
        command: &Command,
    ) -> Result<Option<Revision>, Problem> {
        let mut subjects = Subjects {
            state,
            keys: BTreeSet::new(),
            records: Vec::new(),
        };
        subjects.add(command);
        let is_newer = |at: Revision| at > self.since && !self.own.lock().contains(&at);
        let refusal = |subject: &str| {
            let changed = format!("{subject} has changed in the meantime");
            let detail = without_hidden(permissions, state, &changed);
            let advice = "; make the dry run again, and send a newer `unchanged_since`";
            Problem::new(Code::PlanChanged, detail).advising(advice)
        };
        if let Some((subject, _)) = subjects.records.iter().find(|(_, at)| is_newer(*at)) {
            return Err(refusal(subject));
        }
        let mut read = None;
        for (kind, key) in subjects.keys {
            read = state.object(kind, &key).map(|record| record.revision);
            if read.is_some_and(is_newer) {
                return Err(refusal(&format!("{} `{key}`", kind.singular())));
            }
        }
        Ok(read.filter(|_| matches!(command, Command::Put { .. } | Command::Delete { .. })))
    }
}

/// The objects that a command is about.
struct Subjects<'a> {
    state: &'a State,
    keys: BTreeSet<(ObjectKind, String)>,
    /// What is no object, with the revision that has made it.
    records: Vec<(&'static str, Revision)>,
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
                self.with_params([machine]);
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
        match command {
            PowerCommand::Change {
                machine,
                change: BmcChange::Bios(_) | BmcChange::Raid(_),
                ..
            } => self.with_params([machine]),
            PowerCommand::Change {
                machine,
                change: BmcChange::Firmware(update),
                ..
            } => {
                self.machines([machine]);
                self.object(ObjectKind::Artifact, &update.artifact);
            }
            PowerCommand::Order { machine, .. }
            | PowerCommand::Change { machine, .. }
            | PowerCommand::Cancel { machine }
            | PowerCommand::ConfirmFlashEnded { machine } => self.machines([machine]),
            _ => {}
        }
    }

    fn add_job(&mut self, command: &JobCommand) {
        match command {
            JobCommand::Order(order) => {
                self.with_params(&order.machines);
                self.object(ObjectKind::Task, &order.name);
                self.workflow(&order.name);
            }
            JobCommand::Steer { machines, .. } => self.machines(machines),
            JobCommand::Invite { machine, .. } | JobCommand::Dismiss { machine } => {
                self.machines([machine]);
                self.agents(*machine);
            }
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
            ClaimCommand::Claim(order) => {
                self.object(ObjectKind::MachinePool, &order.pool);
                if let Some(bootenv) = &order.bootenv {
                    self.object(ObjectKind::Bootenv, bootenv);
                }
            }
            ClaimCommand::Extend { holder, pool, .. } => {
                self.object(ObjectKind::MachinePool, pool);
                self.claim(holder, pool);
            }
            ClaimCommand::Transfer { holder, user, .. } => {
                self.object(ObjectKind::User, user);
                let state = self.state;
                for pooled in state.held_by(holder) {
                    self.claim(holder, &pooled.pool);
                }
            }
            ClaimCommand::Rebuild(order) => {
                self.with_params(&order.machines);
                self.object(ObjectKind::Bootenv, &order.bootenv);
                self.claim(&order.holder, &order.pool);
            }
            _ => {}
        }
    }

    /// The id of a claim is the revision at which it got its present user.
    fn claim(&mut self, holder: &str, pool: &str) {
        if let Some(claim) = self.state.claim(holder, pool) {
            let revision = claim.inputs_changed.unwrap_or(claim.id).max(claim.id);
            self.records.push(("the claim", revision));
        }
    }

    fn agents(&mut self, machine: Uuid) {
        if let Some(agents) = self.state.agents_of(machine) {
            for credential in [agents.os, agents.memory].into_iter().flatten() {
                self.records.push(("the agent", credential.revision));
            }
        }
    }

    fn object(&mut self, kind: ObjectKind, key: &str) {
        self.keys.insert((kind, key.to_owned()));
    }

    /// A workflow, with the tasks and workflows that its steps name.
    fn workflow(&mut self, name: &str) {
        if !self.keys.insert((ObjectKind::Workflow, name.to_owned())) {
            return;
        }
        let state = self.state;
        let Some(workflow) = state.get::<Workflow>(name) else {
            return;
        };
        for step in workflow.all_steps() {
            if let Some(task) = &step.task {
                self.object(ObjectKind::Task, task);
            }
            if let Some(inner) = &step.workflow {
                self.workflow(inner);
            }
        }
    }

    /// Machines, with the profiles that give them params.
    fn with_params<'u>(&mut self, uuids: impl IntoIterator<Item = &'u Uuid>) {
        let state = self.state;
        let machines = uuids.into_iter();
        for machine in machines.filter_map(|uuid| state.machine_with_uuid(*uuid)) {
            self.object(ObjectKind::Machine, &machine.name);
            for profile in &machine.profiles {
                self.object(ObjectKind::Profile, profile);
            }
        }
        self.object(ObjectKind::Profile, GLOBAL);
    }

    fn machines<'u>(&mut self, uuids: impl IntoIterator<Item = &'u Uuid>) {
        let state = self.state;
        let machines = uuids.into_iter();
        for machine in machines.filter_map(|uuid| state.machine_with_uuid(*uuid)) {
            self.object(ObjectKind::Machine, &machine.name);
        }
    }
}
