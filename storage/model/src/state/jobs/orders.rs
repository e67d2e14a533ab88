//! The steps that install, boot and switch a machine: they give orders, follow them, and take them back.

use uuid::Uuid;

use crate::command::Rejection;
use crate::state::DISCOVERY;
use crate::state::boot::bootenv::BootenvSource;
use crate::state::table::{Context, State};
use crate::{
    BmcChange, DiskConsent, DiskGrant, Feature, InstallPhase, Job, PowerPhase, Run, RunPhase,
    StepOutcome, StepWork,
};

impl State {
    /// Gives a machine the bootenv of its step `boot`.
    fn boot_for_step(&mut self, context: Context<'_>, run: &mut Run, bootenv: &str) {
        let uuid = run.machine;
        // In `always`, the install of a failed step is still open, and would take precedence.
        if self.supports(Feature::TemporaryBootenvs) {
            let _ = self.cancel_install(context, uuid);
        }
        if let Some(machine) = self.machine_with_uuid(uuid) {
            run.former_bootenv
                .get_or_insert_with(|| self.bootenv_of(machine).to_owned());
            self.keep_diskless_bootenv(machine, run);
        }
        self.set_bootenv(context, uuid, bootenv, BootenvSource::Run(run));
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
                // The machine boots its disk afterwards, whatever an earlier step has booted.
                run.bootenv = None;
                job.power_action(run.step)
            }
            Some(StepWork::Boot(bootenv)) => {
                self.boot_for_step(context, run, bootenv);
                job.power_action(run.step)
            }
            _ => return Ok(false),
        };
        if let Some(Err(why)) =
            action.map(|it| self.order_unattended_power(context, run.machine, it))
        {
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
        let uuid = run.machine;
        let present = self.machine_with_uuid(uuid).map(|it| self.bootenv_of(it));
        if self.boots_without_install(&former) && present == Some(ordered.as_str()) {
            self.set_bootenv(context, uuid, &former, BootenvSource::Run(run));
        }
    }
}
