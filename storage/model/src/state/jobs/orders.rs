//! The steps that install, boot and switch a machine: they give orders, follow them, and take them back.

use uuid::Uuid;

use crate::command::Rejection;
use crate::state::DISCOVERY;
use crate::state::table::{Context, State};
use crate::{
    BmcChange, Bootenv, DiskConsent, DiskGrant, Feature, InstallPhase, Job, LOCAL, Machine,
    PoolPhase, PowerPhase, Run, RunPhase, StepOutcome, StepWork,
};

impl State {
    /// Whether a machine has its bootenv from a step `boot`: of the job that it is in, or of its release. Such a bootenv
    /// is not configuration, and neither is the diskless one of its claim.
    pub fn has_bootenv_by_job(&self, machine: &Machine) -> bool {
        let pooled = self.pooled(machine.uuid);
        if pooled.is_some_and(|pooled| pooled.left_in.as_ref() == Some(&machine.bootenv)) {
            return true;
        }
        if self.is_diskless_by_claim(machine) {
            return true;
        }
        self.run_that_boots(machine.uuid)
            .is_some_and(|run| self.has_set_bootenv(run, machine))
    }

    /// The open run that has given a machine its bootenv. Not one that is stuck, because a person may have to boot
    /// something else to repair the machine.
    pub(in crate::state) fn run_that_needs_bootenv(&self, machine: &Machine) -> Option<&Run> {
        let run = self.open_runs_of(machine.uuid).next()?;
        (!run.phase.is_stuck() && self.has_set_bootenv(run, machine)).then_some(run)
    }

    /// Whether a run has begun a step `boot` with the bootenv that its machine has now.
    fn has_set_bootenv(&self, run: &Run, machine: &Machine) -> bool {
        let Some((job, _)) = self.job(run.job) else {
            return false;
        };
        let has_begun = |step: usize| {
            step == run.step && run.former_bootenv.is_some()
                || run
                    .results
                    .iter()
                    .any(|result| result.step == step && result.outcome != StepOutcome::Skipped)
        };
        let mut steps = job.steps_of(run);
        steps.any(|(number, step)| {
            matches!(&step.work, StepWork::Boot(bootenv) if *bootenv == machine.bootenv)
                && has_begun(number)
        })
    }

    /// The bootenv that belongs in a file: the machine's own, without the change of an install, a job or a claim.
    ///
    /// During an install that is `local`, because whoever requests one wants the machine to boot its disk afterwards.
    pub fn configured_bootenv<'a>(&'a self, machine: &'a Machine) -> &'a str {
        if self.active_install(machine.uuid).is_some() {
            return LOCAL;
        }
        if !self.has_bootenv_by_job(machine) {
            return &machine.bootenv;
        }
        self.run_that_boots(machine.uuid)
            .and_then(|run| run.configured_bootenv.as_deref())
            .filter(|bootenv| self.boots_without_install(bootenv))
            .unwrap_or(LOCAL)
    }

    /// Whether a bootenv exists and is no installer, which must not come back without its order.
    fn boots_without_install(&self, bootenv: &str) -> bool {
        Bootenv::is_built_in(bootenv) || self.bootenv(bootenv).is_some_and(|it| !it.installs)
    }

    /// The run of the job that a machine is in, or else of its last release.
    fn run_that_boots(&self, machine: Uuid) -> Option<&Run> {
        let release = || Some(&**self.run_of(self.pooled(machine)?.job?, machine)?);
        self.open_runs_of(machine).next().or_else(release)
    }

    /// Notes the bootenv that a step `boot` is about to replace.
    fn remember_bootenv(&self, run: &mut Run) {
        let Some(machine) = self.machine_with_uuid(run.machine) else {
            return;
        };
        if run.former_bootenv.is_none() {
            run.former_bootenv = Some(machine.bootenv.clone());
        }
        // The bootenv of a released machine may be that of its former claim.
        let is_released = self
            .pooled(run.machine)
            .is_some_and(|pooled| matches!(pooled.phase, PoolPhase::Releasing | PoolPhase::Failed));
        if !is_released && !self.has_bootenv_by_job(machine) {
            let is_kept = match self.supports(Feature::WritesAbortNothing) {
                true => machine.bootenv != LOCAL,
                false => self.is_diskless(&machine.bootenv),
            };
            run.configured_bootenv = is_kept.then(|| machine.bootenv.clone());
        }
    }

    /// Orders the install and the power that a step needs. Says whether it has ordered either.
    pub(super) fn give_orders(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &mut Run,
    ) -> Result<bool, Rejection> {
        if job.disrupts(run.step) {
            self.check_not_being_serviced(run.machine)?;
        }
        if matches!(
            job.work(run.step),
            Some(StepWork::Task(_) | StepWork::Reboot | StepWork::Approve(_))
        ) {
            return Ok(false);
        }
        // The row must no longer wait for the order of the step before.
        self.put_run(run.clone());
        let action = match job.work(run.step) {
            Some(StepWork::Power(action)) => Some(*action),
            Some(StepWork::Bios) => {
                let wanted = self.wanted_bios(self.named_machine(run.machine)?)?;
                self.order_change(context, run.machine, BmcChange::Bios(wanted), None)?;
                None
            }
            Some(StepWork::Firmware(update)) => {
                let change = BmcChange::Firmware(update.as_ref().clone());
                self.order_change(context, run.machine, change, None)?;
                None
            }
            Some(StepWork::BmcPassword) => {
                self.order_change(context, run.machine, BmcChange::OwnPassword, None)?;
                None
            }
            Some(StepWork::Raid) => {
                let change = self.raid_change(self.named_machine(run.machine)?, false)?;
                self.order_change(context, run.machine, BmcChange::Raid(change), None)?;
                None
            }
            Some(StepWork::Install(bootenv)) => {
                // One that a person has left open while the step was stuck.
                if self.active_install(run.machine).is_some() {
                    self.cancel_install(context, run.machine)?;
                }
                let granted = run.grants.get(&run.step).map(DiskGrant::consent);
                let consent = granted.as_ref().unwrap_or(DiskConsent::NONE);
                self.arm_install(Context { consent, ..context }, run.machine, bootenv, None)?;
                job.power_action(run.step)
            }
            Some(StepWork::Boot(bootenv)) => {
                self.remember_bootenv(run);
                self.set_bootenv(context, run.machine, bootenv);
                job.power_action(run.step)
            }
            _ => return Ok(false),
        };
        if let Some(Err(why)) = action.map(|it| self.order_power(context, run.machine, it, None)) {
            let _ = self.cancel_install(context, run.machine);
            return Err(why);
        }
        Ok(true)
    }

    /// Follows the end of a machine's install or power order, or its report from the discovery system, if its step waits for that.
    pub(in crate::state) fn follow_order(&mut self, context: Context<'_>, machine: Uuid) {
        let waits = |run: &Run| {
            matches!(
                run.phase,
                RunPhase::Ready | RunPhase::Running | RunPhase::Interrupted
            )
        };
        let Some((job, run)) = self
            .work_of(machine)
            .filter(|(_, run)| run.order.is_some() && waits(run))
        else {
            return;
        };
        let install = self
            .install(machine)
            .filter(|it| Some(it.order) == run.order);
        if let Some(lapse) = install.and_then(|it| it.lapse.as_deref().cloned()) {
            self.fail_lapsed_step(context, &job, run, lapse);
            return self.settle_job(context, &job);
        }
        let install = install.and_then(|it| Some((it.phase, it.ended.clone()?.why)));
        let power = self
            .power(machine)
            .and_then(|it| it.order.as_ref())
            .filter(|it| Some(it.order) == run.order);
        let power = power.and_then(|it| Some((it.phase, it.ended.clone()?.why)));
        let (outcome, why) = match (job.work(run.step), install, power) {
            (_, Some((InstallPhase::Installed, why)), _) => (StepOutcome::Done, why),
            (Some(work), _, Some((PowerPhase::Done, why))) if work.is_power_action() => {
                (StepOutcome::Done, why)
            }
            (Some(StepWork::Boot(bootenv)), ..)
                if bootenv == DISCOVERY && self.has_reported_for(&run) =>
            {
                (StepOutcome::Done, "it has reported its hardware".to_owned())
            }
            // The installer may still be writing, so a person decides when the next step can begin.
            (_, Some((InstallPhase::Unconfirmed, why)), _) => {
                if run.phase == RunPhase::Interrupted {
                    return;
                }
                (StepOutcome::Interrupted, why)
            }
            (_, Some((_, why)), _) => (StepOutcome::Failed, why),
            // The install is still ordered, and begins if somebody restarts the machine.
            (Some(StepWork::Install(_)), _, Some((PowerPhase::Failed, why)))
            | (_, _, Some((PowerPhase::Unknown, why))) => (StepOutcome::Interrupted, why),
            (Some(work), _, Some((PowerPhase::Failed | PowerPhase::Cancelled, why)))
                if work.is_power_action() || matches!(work, StepWork::Boot(_)) =>
            {
                (StepOutcome::Failed, why)
            }
            _ => return,
        };
        match outcome {
            StepOutcome::Done => self.finish_step(context, &job, run, &why),
            _ => self.stop_run(context, &job, run, outcome, &why, None),
        }
        self.settle_job(context, &job);
    }

    /// Whether a machine has sent its hardware since its step began. The discovery system has no agent for jobs.
    fn has_reported_for(&self, run: &Run) -> bool {
        let is_switching = self
            .power(run.machine)
            .is_some_and(|power| power.open_order().is_some());
        let inventory = self.inventory(run.machine);
        !is_switching && inventory.is_some_and(|inventory| inventory.seen_at > run.since)
    }

    /// Cancels the install and the power order of a step, if they are open.
    pub(super) fn withdraw_orders(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &mut Run,
        said: &str,
    ) {
        let order = run.order.take();
        // The step must not follow their end.
        if order.is_some() {
            self.put_run(run.clone());
        }
        // After a restore the step no longer knows its order, but a machine in a job has no other install.
        if matches!(job.work(run.step), Some(StepWork::Install(_))) {
            let _ = self.cancel_install(context, run.machine);
        }
        if self
            .power(run.machine)
            .and_then(|it| it.open_order())
            .is_some_and(|it| Some(it.order) == order)
        {
            self.cancel_power(context, run.machine, said);
        }
    }

    /// Gives a machine back the bootenv that it had before its step `boot`, unless somebody has chosen a third.
    pub(super) fn restore_bootenv(&mut self, context: Context<'_>, job: &Job, run: &mut Run) {
        let (Some(former), Some(StepWork::Boot(ordered))) =
            (run.former_bootenv.take(), job.work(run.step))
        else {
            return;
        };
        let machine = self.machine_with_uuid(run.machine);
        if self.boots_without_install(&former) && machine.is_some_and(|it| it.bootenv == *ordered) {
            self.set_bootenv(context, run.machine, &former);
        }
    }
}
