//! Takes machines back from their holders. Each gets a job of its own, so one that fails holds up no other. Only the
//! success of that job makes the machine free.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::command::{JobCommand, JobOrder, Rejection, Steering};
use crate::event::{ChangeAction, Subject};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::state::{JobPlan, PAUSED};
use crate::{
    Actor, Alert, AlertKind, Feature, InstallPhase, Job, LOCAL, Machine, MachineClaim, MachinePool,
    NodeId, Object, PoolPhase, Pooled, Revision, Run, RunPhase, StepWork,
};

impl State {
    /// The machines that a release is about. One by holder spares those that are no longer the holder's to erase.
    pub fn meant_by_release(
        &self,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
    ) -> Vec<&Pooled> {
        let mut meant = self.named_by_release(machines, holder, claim);
        meant.retain(|pooled| {
            holder.is_none() || pooled.is_held() || self.why_operator_releases(pooled).is_none()
        });
        meant
    }

    /// The machines that a release names, each once. Those that are in no pool are left out.
    pub fn named_by_release(
        &self,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
    ) -> Vec<&Pooled> {
        let mut meant: Vec<&Pooled> = match (holder, machines) {
            (Some(holder), []) => self.pooled_under(&self.claims.by_holder, holder).collect(),
            _ => BTreeSet::from_iter(machines)
                .into_iter()
                .filter_map(|uuid| self.pooled(*uuid))
                .collect(),
        };
        meant.retain(|pooled| holder.is_none() || pooled.holder.as_deref() == holder);
        meant.retain(|pooled| {
            claim.is_none() || self.claim_of(pooled.machine).map(|held| held.id) == claim
        });
        meant
    }

    /// Gives the machines whose release has begun or goes on.
    pub(super) fn release_machines(
        &mut self,
        context: Context<'_>,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
    ) -> Result<Vec<Uuid>, Rejection> {
        let meant = self.machines_to_release(machines, holder, claim, context.actor)?;
        let released = Vec::from_iter(meant.iter().map(|it| it.machine));
        for pooled in meant {
            if pooled.phase != PoolPhase::Releasing {
                self.begin_release(context, pooled)?;
            }
        }
        Ok(released)
    }

    /// The machines whose release would begin or go on, or why it is refused.
    pub(in crate::state) fn machines_to_release(
        &self,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
        by: &Actor,
    ) -> Result<Vec<Pooled>, Rejection> {
        if holder.is_none() {
            machines.iter().try_for_each(|it| self.check_pooled(*it))?;
        }
        let meant = self.releasable(by, self.meant_by_release(machines, holder, claim))?;
        if holder.is_some() || claim.is_some() {
            meant
                .iter()
                .try_for_each(|pooled| self.check_confirmed(pooled))?;
        }
        let due = meant.iter().filter(|it| it.phase != PoolPhase::Releasing);
        let due = due.count();
        if due > MachineClaim::COUNT_MAX as usize {
            return Err(Rejection::Conflict(format!(
                "a release can have at most {} machines; name fewer",
                MachineClaim::COUNT_MAX
            )));
        }
        if self.is_paused() && due > 0 {
            return Err(Rejection::Conflict(PAUSED.to_owned()));
        }
        Ok(meant)
    }

    fn check_pooled(&self, machine: Uuid) -> Result<(), Rejection> {
        let name = &self.named_machine(machine)?.name;
        match self.pooled(machine) {
            Some(_) => Ok(()),
            None => Err(Rejection::Conflict(format!(
                "machine `{name}` is in no pool, so nobody holds it"
            ))),
        }
    }

    /// The permissions are asked again, because a machine may have got another holder since a node checked them.
    fn releasable(&self, by: &Actor, meant: Vec<&Pooled>) -> Result<Vec<Pooled>, Rejection> {
        let permissions = self.permissions_of_actor(by);
        let mut releasable = Vec::new();
        for pooled in meant {
            let machine = self.named_machine(pooled.machine)?;
            let may = permissions
                .as_ref()
                .is_none_or(|permissions| permissions.may_release(self, pooled));
            if may && pooled.phase != PoolPhase::Free {
                self.check_unlocked(machine)?;
                releasable.push(pooled.clone());
            } else if pooled.is_held() {
                self.check_confirmed(pooled)?;
                return Err(Rejection::Conflict(format!(
                    "machine `{}` is held by another user",
                    machine.name
                )));
            }
        }
        Ok(releasable)
    }

    /// The claim ends even if the job cannot be ordered. The release has failed then, and can be tried again.
    pub(super) fn begin_release(
        &mut self,
        context: Context<'_>,
        pooled: Pooled,
    ) -> Result<(), Rejection> {
        let machine = pooled.machine;
        let failed_install = self.failed_install_of(&pooled);
        let report = self.reports.get(&machine).cloned();
        self.stop_work(context, machine)?;
        if let Some(report) = report.filter(|_| failed_install.is_some()) {
            self.put(RowKey::Report(machine), Some(StateRow::Report(report)));
        }
        self.take_from_claim(context, &pooled)?;
        let pooled = self.start_or_defer_release(context, pooled);
        let released = Pooled {
            since: context.at,
            revision: context.revision,
            kept: BTreeSet::new(),
            kept_for_site: BTreeSet::new(),
            is_restored: false,
            needs_confirmation: false,
            is_reused: false,
            handover: None,
            left_in: None,
            failed_install,
            ..pooled
        };
        if released.phase == PoolPhase::Failed {
            // The end of the claim and the failure are two events.
            let begun = Pooled {
                phase: PoolPhase::Releasing,
                why: String::new(),
                unerased: None,
                ..released.clone()
            };
            self.write_pooled(context, begun);
        }
        self.write_started_release(context, released);
        Ok(())
    }

    /// The row of a machine with the phase of its release, the job, and why it has none.
    fn start_or_defer_release(&mut self, context: Context<'_>, pooled: Pooled) -> Pooled {
        let (phase, job, why, unerased) = if self.has_open_update(pooled.machine) {
            let why = "it waits for the end of a firmware update".to_owned();
            (PoolPhase::Releasing, None, why, None)
        } else {
            match self.order_release(context, &pooled) {
                Ok(job) => (PoolPhase::Releasing, Some(job), String::new(), None),
                Err(Rejection::Unerasable(disks)) => {
                    (PoolPhase::Failed, None, String::new(), Some(disks))
                }
                Err(why) => (PoolPhase::Failed, None, in_one_line(&why), None),
            }
        };
        Pooled {
            phase,
            job,
            why,
            unerased,
            ..pooled
        }
    }

    /// Starts the releases whose firmware updates the present proposal has ended.
    fn start_deferred_releases(&mut self, context: Context<'_>) {
        let changed = self
            .changes
            .iter()
            .filter_map(|change| match &change.subject {
                Subject::Power(power) => Some(power.machine),
                _ => None,
            });
        for machine in BTreeSet::from_iter(changed) {
            let waiting = self
                .pooled(machine)
                .filter(|pooled| pooled.is_release_deferred());
            if let Some(pooled) = waiting.filter(|_| !self.has_open_update(machine)).cloned() {
                let started = self.start_or_defer_release(context, pooled);
                self.write_started_release(context, started);
            }
        }
    }

    fn write_started_release(&mut self, context: Context<'_>, pooled: Pooled) {
        self.write_release(context, pooled.clone());
        // A job whose steps are all skipped has ended already, and never moves.
        if let Some(job) = pooled.job {
            self.follow_release(context, job, pooled);
        }
    }

    /// The bootenv of the last install or diskless boot of a claim, if it has failed. Only a success clears an earlier answer.
    fn failed_install_of(&self, pooled: &Pooled) -> Option<String> {
        if !pooled.is_held() {
            return pooled.failed_install.clone();
        }
        if pooled.handover.is_some()
            && !pooled.why.is_empty()
            && self.finished_preparation(pooled).is_none()
        {
            return self
                .get::<MachinePool>(&pooled.pool)?
                .claim_workflow
                .clone();
        }
        let boot = self.diskless_boot(pooled.machine);
        if let Some(boot) = boot.filter(|boot| !boot.is_outdated && boot.at >= pooled.since) {
            return boot
                .report
                .failure
                .is_some()
                .then(|| boot.report.bootenv.clone());
        }
        let install = self.install(pooled.machine);
        match install.filter(|install| install.order >= pooled.revision) {
            Some(install) if install.phase == InstallPhase::Failed => Some(install.bootenv.clone()),
            Some(install) if install.phase == InstallPhase::Installed => None,
            _ => pooled.failed_install.clone(),
        }
    }

    /// Ends all that was ordered for a machine, and deletes what its last holder's boots have left.
    fn stop_work(&mut self, context: Context<'_>, machine: Uuid) -> Result<(), Rejection> {
        // One cancel ends a command that inspects it, one leads to the steps of `always`, and one ends these.
        for _ in 0..3 {
            if let Some(job) = self.open_run(machine).map(|it| it.job) {
                let cancel = JobCommand::Steer {
                    job,
                    how: Steering::Cancel,
                    machines: vec![machine],
                };
                self.execute_job(context, &cancel)?;
            }
        }
        if self.active_install(machine).is_some() {
            self.cancel_install(context, machine)?;
        }
        self.cancel_power(context, machine, "the machine was released");
        if self.agents_of(machine).is_some() {
            self.end_invitation(machine);
        }
        self.forget_boots(machine);
        Ok(())
    }

    /// A machine without its purposes and the params that jobs have kept. None of them may steer the release.
    pub(in crate::state) fn without_claim(&self, known: &Machine, pooled: &Pooled) -> Machine {
        let mut machine = known.clone();
        machine.params.retain(|name, _| !pooled.kept.contains(name));
        machine.sealed.retain(|name, _| {
            !pooled
                .kept
                .iter()
                .any(|kept| kept == crate::bios_passwords::param_of(name))
        });
        self.strip_purposes(&mut machine);
        machine
    }

    /// Takes a machine from its claim, with all that it has from that.
    fn take_from_claim(&mut self, context: Context<'_>, pooled: &Pooled) -> Result<(), Rejection> {
        // Then it comes from the site.
        if pooled.holder.is_none() && self.supports(Feature::DiskGrants) {
            self.remove_own_inputs(context, pooled.machine);
        }
        let known = self.named_machine(pooled.machine)?;
        let machine = self.without_claim(known, pooled);
        if machine != *known {
            self.write_object(context, Object::Machine(machine));
        }
        self.delete_host_key(context, pooled.machine);
        self.drop_passphrases_of_holder(pooled.machine);
        let Some(holder) = pooled.holder.as_ref().filter(|_| pooled.is_held()) else {
            return Ok(());
        };
        self.put_pooled(Pooled {
            phase: PoolPhase::Releasing,
            ..pooled.clone()
        });
        if !self.held_by(holder).any(|it| it.pool == pooled.pool) {
            self.put(RowKey::Claim(holder.clone(), pooled.pool.clone()), None);
        }
        Ok(())
    }

    /// The job runs in the name of the pool, because the holder has no permissions on the machine any more.
    fn order_release(&mut self, context: Context<'_>, pooled: &Pooled) -> Result<u64, Rejection> {
        let pool = self.get::<MachinePool>(&pooled.pool);
        let machine = self.named_machine(pooled.machine)?;
        if let Some(pool) = pool.filter(|_| self.supports(Feature::DiskGrants))
            && let Some(unerased) = self.unerased_by_release(pool, machine)
        {
            return Err(Rejection::Unerasable(unerased));
        }
        let order = self.release_order(self.release_workflow(&pooled.pool), machine);
        let actor = MachinePool::actor(&pooled.pool);
        let ordering = Context {
            actor: &actor,
            ..context
        };
        let job = self.order_job(ordering, &order)?;
        if self.needs_no_former_agent(job, pooled.machine) {
            self.dismiss(pooled.machine);
        }
        Ok(job)
    }

    /// A withdrawn machine can outlast its pool.
    pub(in crate::state) fn release_workflow(&self, pool: &str) -> &str {
        self.get::<MachinePool>(pool)
            .map_or(MachinePool::DEFAULT_WORKFLOW, MachinePool::workflow)
    }

    pub(in crate::state) fn release_order(&self, workflow: &str, machine: &Machine) -> JobOrder {
        JobOrder {
            name: workflow.to_owned(),
            machines: vec![machine.uuid],
            power: self.can_be_restarted(machine),
            ..JobOrder::default()
        }
    }

    /// The job that a release of this machine would be now.
    pub(in crate::state) fn release_plan(&self, pool: &MachinePool, machine: &Machine) -> JobPlan {
        let order = self.release_order(pool.workflow(), machine);
        self.plan(&order, &MachinePool::actor(&pool.name), self.time())
    }

    /// The same without a machine.
    pub(in crate::state) fn release_steps(&self, pool: &MachinePool) -> Job {
        let order = JobOrder {
            name: pool.workflow().to_owned(),
            ..JobOrder::default()
        };
        self.plan(&order, &MachinePool::actor(&pool.name), self.time())
            .job
    }

    /// Whether a release begins with a restart by the BMC, and never comes back to the holder's OS.
    fn needs_no_former_agent(&self, id: u64, machine: Uuid) -> bool {
        let Some(((job, _), run)) = self.job(id).zip(self.run_of(id, machine)) else {
            return false;
        };
        let works = Vec::from_iter(job.steps_of(run).map(|(_, step)| &step.work));
        let restarts = matches!(
            works.first(),
            Some(StepWork::Boot(_) | StepWork::Install(_))
        );
        let comes_back = works
            .iter()
            .any(|work| matches!(work, StepWork::Boot(name) if name == LOCAL));
        job.power && restarts && !comes_back
    }

    /// Whether a job is the release or the claim workflow of a machine.
    pub(in crate::state) fn is_pool_job(&self, job: u64) -> bool {
        self.runs(job)
            .filter_map(|run| self.pooled(run.machine))
            .any(|pooled| pooled.job == Some(job))
    }

    /// Follows the jobs of pools that the present proposal has moved.
    pub(in crate::state) fn follow_releases(&mut self, context: Context<'_>) {
        if self.claims.pooled.is_empty() {
            return;
        }
        self.start_deferred_releases(context);
        let moved = self.changes.iter().filter_map(|it| match &it.subject {
            Subject::Run(run) => Some((run.job, run.machine)),
            _ => None,
        });
        for (job, machine) in BTreeSet::from_iter(moved) {
            let pooled = self.pooled(machine).filter(|it| it.job == Some(job));
            if let Some(pooled) = pooled.cloned() {
                self.follow_release(context, job, pooled);
            }
        }
    }

    fn follow_release(&mut self, context: Context<'_>, job: u64, pooled: Pooled) {
        let Some(run) = self.run_of(job, pooled.machine).cloned() else {
            return;
        };
        if pooled.is_held() {
            return self.follow_handover(context, &run, pooled);
        }
        let (phase, why) = match run.phase {
            RunPhase::Done if self.supports(Feature::DiskGrants) => {
                return self.conclude_release(context, pooled, &run);
            }
            RunPhase::Done => match self.spared_in_the_end(&run) {
                Some(why) => (PoolPhase::Failed, why),
                None => {
                    self.note_release(&pooled, &run);
                    return self.end_release(context, &pooled);
                }
            },
            RunPhase::Cancelled => (PoolPhase::Failed, format!("job {job} was cancelled")),
            RunPhase::Failed | RunPhase::Interrupted | RunPhase::Dropped => {
                (PoolPhase::Failed, format!("job {job}: {}", run.message()))
            }
            RunPhase::Later
            | RunPhase::Queued
            | RunPhase::Paused
            | RunPhase::Ready
            | RunPhase::Running
            | RunPhase::Asking
            | RunPhase::Waiting => (PoolPhase::Releasing, String::new()),
        };
        if phase != pooled.phase {
            let unerased = self.unerased_by_lapse(&pooled, &run);
            let unerased = unerased.filter(|_| phase == PoolPhase::Failed);
            let followed = Pooled {
                phase,
                why: if unerased.is_some() {
                    String::new()
                } else {
                    why
                },
                unerased,
                since: context.at,
                ..pooled
            };
            self.write_release(context, followed);
        }
    }

    /// The job of a release is done. That frees the machine only if it has left no data.
    fn conclude_release(&mut self, context: Context<'_>, pooled: Pooled, run: &Run) {
        let job = self.job(run.job).filter(|_| pooled.unerased.is_none());
        let Some(job) = job.map(|(job, _)| Job::clone(job)) else {
            return;
        };
        let Some(unerased) = self.unerased_by_job(&pooled, &job, run) else {
            self.note_released_disks(&job, run);
            return self.end_release(context, &pooled);
        };
        let failed = Pooled {
            phase: PoolPhase::Failed,
            why: String::new(),
            unerased: Some(unerased),
            since: context.at,
            ..pooled
        };
        self.write_release(context, failed);
    }

    /// Writes a new phase of a release. A failure raises an alert.
    fn write_release(&mut self, context: Context<'_>, pooled: Pooled) {
        self.write_pooled(context, pooled.clone());
        if pooled.phase == PoolPhase::Failed {
            let alert = Alert {
                node: NodeId::default(),
                trouble: AlertKind::ReleaseFailed {
                    machine: pooled.machine,
                    pool: pooled.pool,
                    why: pooled.why,
                    unerased: pooled.unerased,
                },
            };
            self.changed(context, ChangeAction::Created, Subject::Alert(alert));
        }
    }

    /// The holder's agent may have lasted until now. Only it can restart a machine that has no BMC.
    fn end_release(&mut self, context: Context<'_>, pooled: &Pooled) {
        self.dismiss_before(pooled.machine, pooled.revision);
        if pooled.is_withdrawn {
            self.keep_bootenv_of_pool(context, pooled.machine);
            return self.leave_pool(context, pooled.machine);
        }
        let freed = Pooled {
            revision: pooled.revision,
            failed_install: pooled.failed_install.clone(),
            left_in: self.left_in_row(pooled.machine),
            ..super::free(context, &pooled.pool, pooled.machine)
        };
        self.write_pooled(context, freed);
    }
}

/// A refusal has one line for each obstacle.
pub(super) fn in_one_line(why: &impl ToString) -> String {
    why.to_string().replace(":\n  ", ": ").replace("\n  ", "; ")
}
