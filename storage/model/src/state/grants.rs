//! A machine loses only the disks that a committed grant lists (invariant 19).
//!
//! Here a command is compared with the consent of its sender. `losses` says what is lost with some disks, `lapse` when a
//! stored grant no longer holds, `choice` which disks an install takes, and `serials` gives those to its installer.
//! `offers` and `releases` keep the data of one user from the next, and `claims` has the plans of claims and releases.

mod choice;
mod claims;
mod lapse;
mod losses;
mod offers;
mod releases;
mod serials;

pub(super) use choice::disk_selectors;
pub use losses::{DiskLoss, KnownData, LossKind};

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::DISCOVERY;
use super::objects::mac_swaps::written_machine;
use super::table::{Context, State};
use crate::command::{
    ClaimCommand, ClaimOrder, JobCommand, JobOrder, PowerCommand, Proposal, Rejection,
};
use crate::journal::Act;
use crate::{
    Actor, BmcChange, Bootenv, Command, DiskConsent, DiskGrant, GrantedDisks, INSTALL_DISK, Job,
    Machine, MachinePool, PoolPhase, RaidChange, Revision, Run, Sha256, StepWork,
};

/// How many characters the digest of a plan has. A request for 256 machines has as many digests in its URL.
const DIGEST_CHARS: usize = 12;

/// The disks that one install, erase, offer, claim or release takes, and what is lost with them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DiskTaking {
    /// The name of the machine.
    pub machine: String,
    /// The disks.
    pub disks: GrantedDisks,
    /// Whether they may have the OS of the machine, or get another one.
    pub takes_os: bool,
    /// What is lost.
    pub losses: Vec<DiskLoss>,
    /// In a claim or a release: the digest of all else that a review of it rests on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terms: Option<Sha256>,
}

/// All that a command does to disks.
#[derive(Clone, Debug, Default)]
pub struct DiskPlan {
    /// A machine is in it once for each step of a job that takes disks.
    pub takings: Vec<DiskTaking>,
}

impl DiskPlan {
    /// The digest of a plan without machines. No answer has a line for it, so senders know it.
    pub const EMPTY_DIGEST: &str = "none";

    /// What a sender names to get this plan or none.
    pub fn digest(&self) -> String {
        if self.takings.is_empty() {
            return Self::EMPTY_DIGEST.to_owned();
        }
        let digest = digest_of(&json!(self.takings));
        digest.to_string().chars().take(DIGEST_CHARS).collect()
    }

    /// The losses that a sender has not accepted, each with the machine for which it is requested.
    pub fn refused<'a>(
        &'a self,
        consent: &'a DiskConsent,
    ) -> impl Iterator<Item = (&'a DiskTaking, &'a DiskLoss)> {
        let all = self.takings.iter();
        all.flat_map(|taking| taking.losses.iter().map(move |loss| (taking, loss)))
            .filter(|(_, loss)| !loss.is_accepted(consent.reinstall, &consent.give_up))
    }

    /// Refuses a plan that its sender has not agreed to.
    pub fn check(&self, consent: &DiskConsent) -> Result<(), Rejection> {
        if !consent.reviewed.is_empty() && !consent.reviewed.contains(&self.digest()) {
            return Err(Rejection::PlanChanged);
        }
        match self.refused(consent).next() {
            Some((taking, _)) => Err(Rejection::DataLoss {
                machine: taking.machine.clone(),
            }),
            None => Ok(()),
        }
    }
}

impl State {
    /// What a command of this actor would do to disks. All parts of it are compared with the present state.
    ///
    /// Discovery rules are not in it: each says by itself what it erases, and passes over a machine that would lose more.
    pub fn disk_plan(&self, command: &Command, by: &Actor) -> DiskPlan {
        let parts = parts_of(command);
        let written = parts.iter().filter_map(written_machine);
        let written = BTreeMap::from_iter(written.map(|machine| (machine.uuid, machine)));
        let requests = parts.iter().filter_map(DiskRequest::of);
        let takings = requests.flat_map(|request| self.takings(request, &written, by));
        DiskPlan {
            takings: takings.collect(),
        }
    }

    /// The plan that a proposal is checked against. That of a claim or a release has no losses, so only a review needs it.
    pub(super) fn plan_to_check(&self, proposal: &Proposal, by: &Actor) -> DiskPlan {
        let is_reviewed = !proposal.consent.reviewed.is_empty();
        match DiskRequest::of(&proposal.command) {
            Some(DiskRequest::Claim(_) | DiskRequest::Release(..)) if !is_reviewed => {
                DiskPlan::default()
            }
            _ => self.disk_plan(&proposal.command, by),
        }
    }

    /// `written` has the machines that the same command writes.
    fn takings(
        &self,
        request: DiskRequest<'_>,
        written: &BTreeMap<Uuid, &Machine>,
        by: &Actor,
    ) -> Vec<DiskTaking> {
        match request {
            DiskRequest::Install(uuid, bootenv) => {
                let machine = written
                    .get(&uuid)
                    .copied()
                    .or_else(|| self.machine_with_uuid(uuid));
                Vec::from_iter(
                    machine.and_then(|machine| self.install_taking(machine, bootenv, by)),
                )
            }
            DiskRequest::Job(order) => self.job_takings(order, by),
            DiskRequest::Offer(pool, machines) => machines
                .iter()
                .filter_map(|uuid| self.offer_taking(pool, self.machine_with_uuid(*uuid)?, by))
                .collect(),
            DiskRequest::Rebuild(machines, bootenv) => machines
                .iter()
                .filter_map(|uuid| self.install_taking(self.machine_with_uuid(*uuid)?, bootenv, by))
                .map(DiskTaking::of_reinstall)
                .collect(),
            DiskRequest::Claim(order) => self.claim_takings(order, by),
            DiskRequest::Release(machines, holder, claim) => {
                self.release_takings(machines, holder, claim, by)
            }
            DiskRequest::Raid(uuid, change) => {
                Vec::from_iter(self.machine_with_uuid(uuid).map(|machine| {
                    let disks = self.disks_open_to(machine, change);
                    self.taking(machine, disks, None, by).of_reinstall()
                }))
            }
        }
    }

    /// What an install takes with the params that the machine has now. None if the bootenv installs nothing.
    pub fn install_taking(
        &self,
        machine: &Machine,
        bootenv: &str,
        by: &Actor,
    ) -> Option<DiskTaking> {
        let bootenv = self.installing_bootenv(bootenv)?;
        let param = |name: &str| self.plain_param(Some(machine), name);
        Some(self.install_taking_with(machine, bootenv, param, by))
    }

    pub(super) fn installing_bootenv(&self, name: &str) -> Option<&Bootenv> {
        self.bootenv(name).filter(|known| known.installs)
    }

    pub(super) fn install_taking_with<'a>(
        &'a self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
        by: &Actor,
    ) -> DiskTaking {
        let choice = self.choice_of_disks(machine, bootenv, param);
        let disks = match self.certain_install_disks(machine, bootenv, param) {
            Some(disks) => {
                GrantedDisks::Serials(disks.erased().map(|disk| disk.serial.clone()).collect())
            }
            None => GrantedDisks::ChosenByInstaller(choice),
        };
        let mut taking = self.taking(machine, disks, Some(choice), by);
        // No record has the disks that this layout is the first to keep.
        if self.layout_keeps_disks(param)
            && !self.follows_layout(machine, bootenv)
            && taking.losses.iter().all(|loss| loss.kind != LossKind::Kept)
        {
            let loss = DiskLoss::new(machine, None, LossKind::Kept);
            taking.losses.push(loss);
        }
        taking
    }

    /// `choice` is that of an install.
    pub(super) fn taking(
        &self,
        machine: &Machine,
        disks: GrantedDisks,
        choice: Option<Sha256>,
        by: &Actor,
    ) -> DiskTaking {
        DiskTaking {
            machine: machine.name.clone(),
            takes_os: true,
            losses: self.losses(machine, &disks, choice, by),
            disks,
            terms: None,
        }
    }

    /// The digest of all that decides which disks an installer erases and keeps. The sizes of volumes are not in it.
    pub(super) fn choice_of_disks<'a>(
        &self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Sha256 {
        let plan = self.valid_plan(param);
        let choice = match plan.filter(|_| self.follows_layout(machine, bootenv)) {
            Some(plan) => Value::from_iter(
                plan.groups
                    .iter()
                    .map(|group| json!([group.keep, group.takes_remaining, group.selectors])),
            ),
            None => json!({"disk": param(INSTALL_DISK), "hook": param(self.layout_hook_param())}),
        };
        digest_of(&choice)
    }

    fn job_takings(&self, order: &JobOrder, by: &Actor) -> Vec<DiskTaking> {
        // Most jobs destroy nothing, and their machines need not be planned for this.
        let machines = |job: &Job| match (0..job.steps.len()).any(|step| job.destroys(step)) {
            true => self.members_of(order),
            false => Vec::new(),
        };
        let plan = self.plan_for(order, (by, self.time()), machines);
        let takings = plan.runs.iter();
        let takings = takings.flat_map(|run| self.takings_of_run(&plan.job, run).into_values());
        takings.collect()
    }

    /// What the steps of a machine take, by their numbers.
    fn takings_of_run(&self, job: &Job, run: &Run) -> BTreeMap<usize, DiskTaking> {
        let Some(machine) = self.machine_with_uuid(run.machine) else {
            return BTreeMap::new();
        };
        let (mut takings, mut are_disks_changed) = (BTreeMap::new(), false);
        for (number, step) in job.steps_of(run).filter(|(number, _)| *number >= run.step) {
            let taking = match &step.work {
                StepWork::Install(_) if are_disks_changed => {
                    Some(self.taking(machine, GrantedDisks::ChosenAtStep, None, &job.ordered_by))
                }
                _ => self.step_taking(job, run, number),
            };
            let taking = taking.filter(|_| !self.is_ruled_out(job, run, number));
            takings.extend(taking.map(|taking| (number, taking)));
            are_disks_changed |= self.changes_choice_of_disks(job, number);
        }
        takings
    }

    /// What a step takes if it begins now.
    fn step_taking(&self, job: &Job, run: &Run, step: usize) -> Option<DiskTaking> {
        let (machine, by) = (self.machine_with_uuid(run.machine)?, &job.ordered_by);
        if let StepWork::Install(bootenv) = job.work(step)? {
            return self.install_taking(machine, bootenv, by);
        }
        let disks = GrantedDisks::Serials(run.disks.iter().cloned().collect());
        job.task(step)?.may_erase_disks().then(|| DiskTaking {
            takes_os: self.erases_os(job, run, step),
            ..self.taking(machine, disks, None, by)
        })
    }

    fn changes_choice_of_disks(&self, job: &Job, step: usize) -> bool {
        let is_disk_param = |name: &String| self.disk_params().any(|param| param == name);
        match job.work(step) {
            Some(StepWork::Raid) => true,
            Some(StepWork::Boot(bootenv)) => bootenv == DISCOVERY,
            _ => job
                .task(step)
                .is_some_and(|task| task.kept().any(is_disk_param)),
        }
    }

    /// The grants of the steps that a machine has left. Only a release may erase kept disks that nobody has given up.
    pub(super) fn grants_of_run(
        &self,
        job: &Job,
        run: &Run,
        grant: impl Fn(&Machine, DiskTaking) -> DiskGrant,
    ) -> BTreeMap<usize, DiskGrant> {
        let is_release = self.pooled(run.machine).is_some_and(|pooled| {
            matches!(pooled.phase, PoolPhase::Releasing | PoolPhase::Failed)
                && job.ordered_by == MachinePool::actor(&pooled.pool)
        });
        let of_step = |(step, taking): (usize, DiskTaking)| {
            let losses = taking.losses.iter();
            let kept = losses.filter(|loss| is_release && loss.kind == LossKind::Kept);
            let kept = Vec::from_iter(kept.map(|loss| loss.key().to_owned()));
            let mut granted = grant(self.machine_with_uuid(run.machine)?, taking);
            granted.only_clears = self.only_clears(job, run, step);
            granted.given_up.extend(kept);
            Some((step, granted))
        };
        let takings = self.takings_of_run(job, run).into_iter();
        takings.filter_map(of_step).collect()
    }

    /// The grant for a taking. Known data is in it, because claims, rebuilds and rules need no consent to erase that.
    /// Other losses are only if they were given up.
    pub(super) fn grant(
        &self,
        machine: &Machine,
        taking: DiskTaking,
        consent: &DiskConsent,
    ) -> DiskGrant {
        let losses = taking.losses.iter();
        let given_up =
            losses.filter(|loss| loss.needs_giving_up() && consent.give_up.contains(loss.key()));
        DiskGrant {
            reinstall: consent.reinstall || taking.losses.iter().any(DiskLoss::is_data),
            given_up: given_up.map(|loss| loss.key().to_owned()).collect(),
            purposes: self.purpose_digests(machine),
            only_clears: false,
            disks: taking.disks,
        }
    }

    /// Writes into the audit log which disks were given up.
    pub(super) fn audit_given_up(&mut self, context: Context<'_>, plan: &DiskPlan) {
        let mut by_machine = BTreeMap::<&str, BTreeSet<&str>>::new();
        let losses = plan.takings.iter().flat_map(|taking| &taking.losses);
        for loss in losses.filter(|loss| loss.needs_giving_up()) {
            let keys = by_machine.entry(&loss.machine).or_default();
            keys.insert(loss.key());
        }
        for (name, keys) in by_machine {
            let machine = self.get::<Machine>(name);
            let act = Act {
                detail: Vec::from_iter(keys).join(", "),
                labels: machine
                    .map(|known| known.labels.clone())
                    .unwrap_or_default(),
                ..context.act("gave_up", "machine", name)
            };
            self.append_act(context, act);
        }
    }
}

impl Command {
    /// Whether [`State::disk_plan`] can find anything in it.
    pub fn may_take_disks(&self) -> bool {
        parts_of(self)
            .iter()
            .any(|part| DiskRequest::of(part).is_some())
    }

    /// The machine whose RAID volumes it may delete. It does not look into the parts of [`Command::Many`].
    pub fn machine_losing_volumes(&self) -> Option<Uuid> {
        match DiskRequest::of(self)? {
            DiskRequest::Raid(machine, _) => Some(machine),
            _ => None,
        }
    }
}

fn digest_of(value: &Value) -> Sha256 {
    Sha256::of(value.to_string().as_bytes())
}

fn parts_of(command: &Command) -> &[Command] {
    match command {
        Command::Many(parts) => parts,
        single => std::slice::from_ref(single),
    }
}

/// A command that can take disks.
#[derive(Clone, Copy)]
enum DiskRequest<'a> {
    /// Of this machine, with this bootenv.
    Install(Uuid, &'a str),
    Job(&'a JobOrder),
    /// In this pool, of these machines.
    Offer(&'a str, &'a [Uuid]),
    /// Of these machines, with this bootenv.
    Rebuild(&'a [Uuid], &'a str),
    Claim(&'a ClaimOrder),
    /// Of these machines, of this holder, and of the claim with this id.
    Release(&'a [Uuid], Option<&'a str>, Option<Revision>),
    /// A change that may delete volumes of this machine.
    Raid(Uuid, &'a RaidChange),
}

impl<'a> DiskRequest<'a> {
    fn of(command: &'a Command) -> Option<Self> {
        match command {
            Command::OrderInstall {
                machine, bootenv, ..
            } => Some(Self::Install(*machine, bootenv)),
            Command::Job(command) => match &**command {
                JobCommand::Order(order) => Some(Self::Job(order)),
                _ => None,
            },
            Command::Claim(command) => match &**command {
                ClaimCommand::Offer { pool, machines } => Some(Self::Offer(pool, machines)),
                ClaimCommand::Rebuild(order) => {
                    Some(Self::Rebuild(&order.machines, &order.bootenv))
                }
                ClaimCommand::Claim(order) => Some(Self::Claim(order)),
                ClaimCommand::Release {
                    machines,
                    holder,
                    claim,
                } => Some(Self::Release(machines, holder.as_deref(), *claim)),
                _ => None,
            },
            Command::Power(command) => match &**command {
                PowerCommand::Change {
                    machine,
                    change: BmcChange::Raid(raid),
                    ..
                } if raid.may_erase => Some(Self::Raid(*machine, raid)),
                _ => None,
            },
            _ => None,
        }
    }
}

impl DiskTaking {
    /// Whether it only names a machine of a claim or a release. Any other without serials cannot tell its disks.
    pub fn erases_nothing(&self) -> bool {
        self.terms.is_some() && self.disks == GrantedDisks::Serials(BTreeSet::new())
    }

    /// The same for a request that says by itself that it erases, such as a rebuild.
    fn of_reinstall(mut self) -> Self {
        self.losses.retain(|loss| !loss.is_data());
        self
    }
}
