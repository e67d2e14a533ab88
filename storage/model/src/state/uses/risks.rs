//! Which machines in use a command would harm. Warnings, refusals and the audit log all ask here.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use uuid::Uuid;

use super::{MachineUse, purpose_marks};
use crate::command::{
    ClaimCommand, JobCommand, JobOrder, PowerCommand, Proposal, PutMode, Rejection, Steering,
};
use crate::journal::Act;
use crate::state::table::{Context, State};
use crate::state::{JobPlan, schema_9};
use crate::{
    Actor, Command, Feature, LOCAL, Machine, Object, ObjectKind, PoolPhase, Pooled, PowerAction,
    Run, StepWork, Task,
};

/// What a command does to a machine, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// An install or a task overwrites its disks.
    Erase,
    /// It is taken from its holder, and its pool erases it.
    Release,
    /// A job goes on that erases it.
    ContinueErase,
    /// Its claim expires sooner than before.
    Expire,
    /// Its claim goes to another user, with what is on its disks.
    Transfer,
    /// The site forgets it.
    Delete,
    /// It is put into a pool.
    Offer,
    /// One of its MACs is taken away, so another machine can get it, and be installed in its place.
    RemoveMac,
    /// It no longer boots its disk.
    BootOther,
    /// It boots its disk again.
    BootDisk,
    /// It is shut down, or restarted for BIOS settings or firmware.
    Shutdown,
    /// A job or a write gives it a purpose.
    AddPurpose,
    /// It loses the mark of its purpose.
    RemovePurpose,
    /// The declaration of its purpose is removed.
    UndeclarePurpose,
    /// It gets another name, while its purpose knows it by the old one, as Kubernetes does.
    Rename,
}

/// A machine in use, and what a command would do to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Risk {
    /// The UUID of the machine.
    pub machine: Uuid,
    /// Its name.
    pub name: String,
    /// What the command does.
    pub harm: Harm,
    /// The uses that this harms.
    pub uses: Vec<MachineUse>,
    /// Whether a request must name the machine to do this. Its holder must only after a restore.
    pub is_protected: bool,
    labels: BTreeMap<String, String>,
}

/// The commands that harm no machine. There is no wildcard, so the author of a new command has to decide.
macro_rules! harmless {
    () => {
        Command::Found(_)
            | Command::Refound(_)
            | Command::LeaveSet { .. }
            | Command::ForgetSet { .. }
            | Command::Expect { .. }
            | Command::ExpectLock { .. }
            | Command::Bind(_)
            | Command::Release { .. }
            | Command::Decline { .. }
            | Command::Quarantine { .. }
            | Command::Expire
            | Command::Reclaim { .. }
            | Command::CorrectTime { .. }
            | Command::EndLease { .. }
            | Command::AddMember { .. }
            | Command::UpdateMember(_)
            | Command::ConfirmNodeOff { .. }
            | Command::UnblockAddresses { .. }
            | Command::RemoveMember { .. }
            | Command::RaiseSchema { .. }
            | Command::AddJoinToken(_)
            | Command::RevokeJoinTokens
            | Command::AddToken(_)
            | Command::RevokeTokens { .. }
            | Command::AddKey(_)
            | Command::Keys(_)
            | Command::DropKeys { .. }
            | Command::Alert(_)
            | Command::Report { .. }
            | Command::OpenAttempt { .. }
            | Command::CancelInstall { .. }
            | Command::LockMachine { .. }
            | Command::UnlockMachine { .. }
            | Command::LabelMachine { .. }
            | Command::Lifecycle(_)
            | Command::Saw { .. }
            | Command::BootStalled { .. }
            | Command::SawArch { .. }
            | Command::SawExternalLease { .. }
            | Command::RevokeToken { .. }
            | Command::TokensUsed(_)
            | Command::SignOn { .. }
            | Command::EndSessions { .. }
            | Command::SetProviderKeys(_)
            | Command::Note(_)
            | Command::SealJournal(_)
            | Command::TrimJournal
            | Command::Delivered(_)
            | Command::SetTimeBack { .. }
            | Command::ImportLeases { .. }
    };
}

impl State {
    /// The machines in use that a command of this actor would harm. All parts of it are compared with the present state.
    pub fn risks(&self, command: &Command, by: &Actor) -> Vec<Risk> {
        let of_uuid =
            |uuid: Uuid, harm| self.risk(self.machine_with_uuid(uuid)?, harm, by, |_| true);
        match command {
            Command::Many(commands) => commands
                .iter()
                .flat_map(|part| self.risks(part, by))
                .collect(),
            Command::RenameMachine(rename) => {
                of_uuid(rename.machine, Harm::Rename).into_iter().collect()
            }
            Command::OrderInstall { machine, .. } => Vec::from_iter(of_uuid(*machine, Harm::Erase)),
            Command::Put {
                object: Object::Machine(new),
                mode,
            } => self.risks_of_change(new, *mode, by),
            Command::Apply {
                object: Object::Machine(new),
                ..
            } => self.risks_of_change(new, PutMode::Apply, by),
            Command::Delete {
                kind: ObjectKind::Machine,
                key,
            } => {
                let machine = self.get::<Machine>(key);
                Vec::from_iter(machine.and_then(|machine| of_uuid(machine.uuid, Harm::Delete)))
            }
            Command::Put { object, .. } | Command::Apply { object, .. } => {
                let marks = purpose_marks(object);
                self.risks_of_undeclaring(object.kind(), &object.key(), &marks, by)
            }
            Command::Delete { kind, key } => self.risks_of_undeclaring(*kind, key, &[], by),
            Command::Claim(command) => {
                let (machines, harm) = self.handed_on(command);
                machines
                    .into_iter()
                    .filter_map(|uuid| of_uuid(uuid, harm))
                    .collect()
            }
            Command::Power(power) => Vec::from_iter(match command.machine_losing_volumes() {
                Some(uuid) => of_uuid(uuid, Harm::Erase),
                None => shut_down_by(power).and_then(|uuid| of_uuid(uuid, Harm::Shutdown)),
            }),
            Command::Job(command) => match &**command {
                JobCommand::Order(order) => self.risks_of_order(order, by),
                JobCommand::Steer { job, how, machines } => {
                    self.risks_of_steering(*job, *how, machines, by)
                }
                JobCommand::Delete { .. }
                | JobCommand::Start { .. }
                | JobCommand::Appeared { .. }
                | JobCommand::Report(_)
                | JobCommand::Tidy
                | JobCommand::Invite { .. }
                | JobCommand::Enroll { .. }
                | JobCommand::Bind { .. }
                | JobCommand::Dismiss { .. }
                | JobCommand::Reseal(_) => Vec::new(),
            },
            // A prune keeps what is in use, and a discovery rule acts only on machines that the site has never known.
            Command::Prune { .. } | Command::Discovery(_) => Vec::new(),
            harmless!() => Vec::new(),
        }
    }

    /// The risk for those uses of a machine that this harms and that `counts` accepts.
    fn risk(
        &self,
        machine: &Machine,
        harm: Harm,
        by: &Actor,
        counts: impl Fn(&MachineUse) -> bool,
    ) -> Option<Risk> {
        let pooled = self.pooled(machine.uuid);
        let is_holder =
            pooled.is_some_and(|pooled| pooled.is_held() && pooled.user.as_ref() == Some(by));
        let is_unconfirmed = pooled.is_some_and(|pooled| pooled.needs_confirmation);
        let release_job = pooled.and_then(|pooled| pooled.job);
        let mut uses = self.uses_of(machine);
        uses.retain(|used| counts(used) && harm.affects(used, is_holder, release_job));
        // An offer frees no machine that is not erased.
        let is_harmless =
            |used: &MachineUse| harm == Harm::Offer && matches!(used, MachineUse::Unerased { .. });
        (!uses.is_empty()).then(|| Risk {
            machine: machine.uuid,
            name: machine.name.clone(),
            harm,
            is_protected: (!is_holder || is_unconfirmed) && !uses.iter().all(is_harmless),
            uses,
            labels: machine.labels.clone(),
        })
    }

    fn risks_of_change(&self, new: &Machine, mode: PutMode, by: &Actor) -> Vec<Risk> {
        let Some(known) = self.get::<Machine>(&new.name) else {
            return Vec::new();
        };
        let boot = match new.bootenv == LOCAL && !self.is_diskless(self.bootenv_of(known)) {
            true => Harm::BootDisk,
            false => Harm::BootOther,
        };
        let boot = self.switches_bootenv(new, mode).then_some(boot);
        let boot = boot.and_then(|harm| self.risk(known, harm, by, |_| true));
        let is_removed = |used: &MachineUse| !self.purposes_of(new).any(|staying| staying == *used);
        let loses_mac = known.macs.iter().any(|mac| !new.macs.contains(mac));
        let mac = loses_mac.then(|| self.risk(known, Harm::RemoveMac, by, |_| true));
        boot.into_iter()
            .chain(mac.flatten())
            .chain(self.risk_of_new_purpose(known, new, by))
            .chain(self.risk(known, Harm::RemovePurpose, by, is_removed))
            .collect()
    }

    /// An old file may mark a machine with the purpose that it had for a former holder. The mark erases nothing, so the
    /// write is not refused.
    fn risk_of_new_purpose(&self, known: &Machine, new: &Machine, by: &Actor) -> Option<Risk> {
        if !self.gains_purpose(known, new) {
            return None;
        }
        let risk = self.risk(known, Harm::AddPurpose, by, |_| true)?;
        Some(Risk {
            is_protected: false,
            ..risk
        })
    }

    /// The risks if a param or content declares only the purposes with the `staying` marks from now on.
    fn risks_of_undeclaring(
        &self,
        kind: ObjectKind,
        key: &str,
        staying: &[&str],
        by: &Actor,
    ) -> Vec<Risk> {
        let known = self.object(kind, key);
        let mut lost = known.map_or(Vec::new(), |known| purpose_marks(&known.object));
        lost.retain(|mark| !staying.contains(mark));
        if lost.is_empty() {
            return Vec::new();
        }
        let is_lost = |used: &MachineUse| used.is_marked_by(&lost);
        self.all::<Machine>()
            .filter_map(|machine| self.risk(machine, Harm::UndeclarePurpose, by, is_lost))
            .collect()
    }

    /// The machines that a command about claims hands on or has erased.
    fn handed_on(&self, command: &ClaimCommand) -> (Vec<Uuid>, Harm) {
        match command {
            ClaimCommand::Offer { pool, machines } => {
                let new = machines
                    .iter()
                    .filter(|uuid| !self.is_offered_in(pool, **uuid));
                (new.copied().collect(), Harm::Offer)
            }
            ClaimCommand::Release {
                machines,
                holder,
                claim,
            } => {
                let meant = self
                    .meant_by_release(machines, holder.as_deref(), *claim)
                    .into_iter();
                let due = meant
                    .filter(|pooled| matches!(pooled.phase, PoolPhase::Held | PoolPhase::Failed));
                (due.map(|pooled| pooled.machine).collect(), Harm::Release)
            }
            ClaimCommand::Extend {
                holder,
                pool,
                ttl_secs,
                ..
            } => {
                let old = self.claim(holder, pool).and_then(|claim| claim.expiry);
                let new = ttl_secs.map(|secs| self.time().plus_secs(secs));
                let is_sooner = new.is_some_and(|new| old.is_none_or(|old| new < old.at));
                let held = self
                    .held_by(holder)
                    .filter(|pooled| is_sooner && pooled.pool == *pool);
                (held.map(|pooled| pooled.machine).collect(), Harm::Expire)
            }
            ClaimCommand::Rebuild(order) if self.is_diskless(&order.bootenv) => {
                (order.machines.clone(), Harm::BootOther)
            }
            ClaimCommand::Rebuild(order) => (order.machines.clone(), Harm::Erase),
            ClaimCommand::Transfer { holder, user, .. } => {
                // A transfer to the same user confirms a claim, or changes its keys.
                let is_handed_on = |pooled: &&Pooled| {
                    pooled
                        .user
                        .as_ref()
                        .is_none_or(|present| present.0 != *user)
                        || !self.supports(Feature::DiskGrants)
                };
                let held = self.held_by(holder).filter(is_handed_on);
                (held.map(|pooled| pooled.machine).collect(), Harm::Transfer)
            }
            // A claim gets only machines that have no use but their pool. It expires only after a warning, and only
            // while they have no other use.
            ClaimCommand::Claim(_)
            | ClaimCommand::Expire { .. }
            | ClaimCommand::Seal { .. }
            | ClaimCommand::Finish { .. }
            | ClaimCommand::Withdraw { .. }
            | ClaimCommand::Reseal { .. } => (Vec::new(), Harm::Offer),
        }
    }

    fn risks_of_order(&self, order: &JobOrder, by: &Actor) -> Vec<Risk> {
        let machines = order
            .machines
            .iter()
            .filter_map(|uuid| self.machine_with_uuid(*uuid));
        let in_use = machines.filter(|machine| !self.uses_of(machine).is_empty());
        let order = JobOrder {
            machines: in_use.map(|machine| machine.uuid).collect(),
            ..order.clone()
        };
        if order.machines.is_empty() {
            return Vec::new();
        }
        let plan = self.plan(&order, by, self.time());
        plan.runs
            .iter()
            .filter_map(|run| self.risk_of_run(&plan, run, by))
            .collect()
    }

    /// The worst that the steps of one machine do to its uses.
    fn risk_of_run(&self, plan: &JobPlan, run: &Run, by: &Actor) -> Option<Risk> {
        let (job, machine) = (&plan.job, self.machine_with_uuid(run.machine)?);
        let own_os = match self.bootenv_of(machine) {
            bootenv if self.is_diskless(bootenv) => bootenv,
            _ => LOCAL,
        };
        let mut steps_by_harm = BTreeMap::<Harm, Vec<usize>>::new();
        for (number, step) in job.steps_of(run) {
            let harm = match &step.work {
                _ if job.destroys(number) => Harm::Erase,
                StepWork::Boot(bootenv) if bootenv != own_os => Harm::BootOther,
                StepWork::Bios
                | StepWork::Firmware(_)
                | StepWork::Raid
                | StepWork::Power(PowerAction::Shutdown) => Harm::Shutdown,
                _ if job
                    .task(number)
                    .is_some_and(|task| self.adds_purpose(task, machine)) =>
                {
                    Harm::AddPurpose
                }
                _ => continue,
            };
            steps_by_harm.entry(harm).or_default().push(number);
        }
        steps_by_harm.into_iter().find_map(|(harm, steps)| {
            let is_foreign = |used: &MachineUse| {
                steps
                    .iter()
                    .any(|step| !self.looks_after(plan, *step, used))
            };
            self.risk(machine, harm, by, is_foreign)
        })
    }

    /// Whether a task may mark a machine with a purpose that it does not have yet.
    fn adds_purpose(&self, task: &Task, machine: &Machine) -> bool {
        let is_new = |name: &String| {
            let mut present = self.purposes_of(machine);
            !present.any(|used| matches!(used, MachineUse::Purpose { param, .. } if param == *name))
        };
        let mut marks = task
            .kept()
            .filter(|name| self.purpose_of_param(name).is_some());
        task.profile.is_none() && marks.any(is_new)
    }

    /// Whether a step belongs to one of the workflows that a purpose names as its own.
    fn looks_after(&self, plan: &JobPlan, step: usize, used: &MachineUse) -> bool {
        let MachineUse::Purpose { param, .. } = used else {
            return false;
        };
        let own = self
            .purpose_of_param(param)
            .map_or(&[][..], |purpose| &purpose.workflows);
        let mut workflows = plan.workflow_steps.iter();
        workflows.any(|(name, steps)| steps.contains(&step) && own.contains(name))
    }

    /// A machine may have got a purpose since the order of its job, or a new holder since a backup.
    fn risks_of_steering(
        &self,
        job: u64,
        how: Steering,
        machines: &[Uuid],
        by: &Actor,
    ) -> Vec<Risk> {
        let Some((job, _)) = self.job(job) else {
            return Vec::new();
        };
        let is_pool_job = self.is_pool_job(job.id);
        let erases = |run: &Run| match how {
            Steering::Pause => false,
            Steering::Cancel => self.erases_on_cancel(job, run),
            _ => is_pool_job || self.may_still_erase(run),
        };
        let named = BTreeSet::from_iter(machines);
        let meant = self.runs(job.id).filter(|run| {
            run.phase.is_open() && (named.is_empty() || named.contains(&run.machine))
        });
        let own = self.purposes_served_by(job);
        let risk = |run: &Run| {
            let machine = self.machine_with_uuid(run.machine)?;
            self.risk(machine, Harm::ContinueErase, by, |used| {
                !used.is_marked_by(&own)
            })
        };
        meant
            .filter(|run| erases(run))
            .filter_map(|run| risk(run))
            .collect()
    }

    /// Refuses a proposal that harms a machine in use without naming it.
    pub(in crate::state) fn check_protection(
        is_on: bool,
        proposal: &Proposal,
        risks: &[Risk],
    ) -> Result<(), Rejection> {
        let overridden = BTreeSet::from_iter(&proposal.overridden);
        let mut protected = risks.iter().filter(|risk| is_on && risk.is_protected);
        match protected.find(|risk| !overridden.contains(&risk.machine)) {
            Some(risk) => Err(Rejection::Protected {
                machine: risk.name.clone(),
            }),
            None => Ok(()),
        }
    }

    /// Writes into the audit log which machines were in use.
    pub(in crate::state) fn audit_risks(
        &mut self,
        context: Context<'_>,
        is_protecting: bool,
        risks: Vec<Risk>,
    ) {
        for risk in risks {
            let mut detail = format!(
                "it was {}; the request {}",
                MachineUse::list(&risk.uses),
                risk.harm.effect()
            );
            if is_protecting && risk.is_protected {
                detail.push_str(match self.supports(Feature::DiskGrants) {
                    true => ", and has overridden that protection",
                    false => schema_9::OVERRIDDEN,
                });
            }
            let act = Act {
                detail,
                labels: risk.labels,
                ..context.act("in_use", "machine", &risk.name)
            };
            self.append_act(context, act);
        }
    }
}

/// The machine whose OS a command may shut down.
fn shut_down_by(command: &PowerCommand) -> Option<Uuid> {
    let (machine, action) = match command {
        PowerCommand::Order {
            machine, action, ..
        } => (*machine, *action),
        PowerCommand::Change {
            machine, change, ..
        } => (*machine, change.action()),
        _ => return None,
    };
    matches!(
        action,
        PowerAction::Shutdown | PowerAction::Bios | PowerAction::Firmware | PowerAction::Raid
    )
    .then_some(machine)
}

impl Harm {
    /// Whether it harms this use. `release_job` is the job of the machine's release, if it has one.
    fn affects(self, used: &MachineUse, is_holder: bool, release_job: Option<u64>) -> bool {
        use MachineUse::{Claim, Job, Pool, Purpose, Restored, Reused, Unerased};
        match (self, used) {
            (Self::Erase | Self::Delete | Self::BootOther, _) => true,
            (
                Self::Release | Self::AddPurpose | Self::Shutdown | Self::Expire | Self::Transfer,
                Claim { .. },
            ) => !is_holder,
            (Self::Release | Self::Offer, Job { id, .. }) => release_job != Some(*id),
            (Self::Release | Self::Offer | Self::RemovePurpose | Self::Rename, Purpose { .. })
            | (Self::ContinueErase | Self::UndeclarePurpose | Self::RemoveMac, Purpose { .. })
            | (Self::RemoveMac, Claim { .. } | Unerased { .. })
            | (Self::Release | Self::Offer | Self::ContinueErase, Restored(_))
            | (Self::Offer | Self::BootDisk | Self::AddPurpose, Unerased { .. })
            | (Self::Transfer, Purpose { .. } | Restored(_))
            | (Self::BootDisk, Job { .. })
            | (Self::Release | Self::ContinueErase, Reused)
            | (Self::Shutdown, Purpose { .. } | Job { .. } | Restored(_))
            | (Self::AddPurpose, Pool(_)) => true,
            _ => false,
        }
    }

    /// Completes the sentence "The request …".
    pub fn effect(self) -> &'static str {
        match self {
            Self::Erase => "overwrites its disk",
            Self::Release => "releases it, and its pool erases it",
            Self::ContinueErase => "continues a job that erases it",
            Self::Expire => "makes its claim expire sooner, and its pool then erases it",
            Self::Transfer => "transfers its claim, with the data on its disks",
            Self::Delete => "deletes it",
            Self::Shutdown => "can shut down its OS",
            Self::Rename => "renames it, but its OS keeps the old host name",
            Self::Offer => "offers it in a pool",
            Self::RemoveMac => "takes a MAC away from it",
            Self::BootOther => "makes it boot another OS",
            Self::BootDisk => "makes it boot its disk",
            Self::AddPurpose => "gives it a purpose",
            Self::RemovePurpose => "removes that mark",
            Self::UndeclarePurpose => "removes the declaration of that purpose",
        }
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            name, harm, uses, ..
        } = self;
        write!(
            f,
            "machine `{name}` is {}; this request {}",
            MachineUse::list(uses),
            harm.effect()
        )?;
        for used in uses {
            match (harm, used) {
                (Harm::Erase, MachineUse::Pool(_)) => {
                    f.write_str(". An install takes it out of the pool")?;
                }
                (Harm::Erase | Harm::AddPurpose, MachineUse::Unerased { .. }) => {
                    f.write_str(". Its release can still erase it afterwards")?;
                }
                (Harm::Offer, MachineUse::Unerased { .. }) => {
                    write!(
                        f,
                        ". No claim gets it before `muster machines release {name}` has succeeded"
                    )?;
                }
                _ => {}
            }
        }
        Ok(())
    }
}
