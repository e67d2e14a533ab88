//! What an agent may do, and what its calls say about the step of its machine.
//!
//! A script goes only to the process for which a start was committed. Any other agent that calls with nothing to do
//! shows that the script has been lost.

use std::sync::Arc;

use uuid::Uuid;

use super::plan::BOOT_SECS;
use crate::command::{JobCommand, Rejection};
use crate::state::table::{Context, State};
use crate::{
    AgentProcess, Environment, InstallPhase, Job, LOCAL, NextAction, Revision, Run, RunPhase,
    Start, StepOutcome, StepWork,
};

/// How long after the time-out of a script its result may still be on its way, in seconds.
const GRACE_SECS: u64 = 120;

/// What an agent with nothing to do is told.
#[derive(Clone, Debug, PartialEq)]
pub enum AgentAction {
    /// Nothing.
    Wait,
    /// Nothing, until this is committed.
    Propose(Box<JobCommand>),
    /// To run the script of its step, for which it has this start.
    Script(Revision),
    /// To reboot its machine.
    Reboot,
}

/// What the call of an agent with nothing to do says about a step.
enum Sign {
    Nothing,
    Done(&'static str),
    Rebooted(NextAction),
    Lost(&'static str),
    Failed(String),
}

impl State {
    /// What an agent with nothing to do is told now. A step that has begun comes first, then that of its own machine,
    /// then those that it does for other machines. So it never has two starts.
    pub fn errand(&self, machine: Uuid, by: &AgentProcess) -> AgentAction {
        let own = self.open_run(machine).filter(|it| it.delegate.is_none());
        let for_others = |phase| {
            let machines = self.jobs.delegated(machine, phase).iter();
            machines.filter_map(|it| self.open_run(*it))
        };
        let running = own.filter(|it| it.phase == RunPhase::Running);
        let running = Vec::from_iter(for_others(RunPhase::Running).chain(running));
        let waiting = own.into_iter().chain(for_others(RunPhase::Ready));
        let is_busy = !running.is_empty();
        let runs = running.into_iter().chain(waiting.take_while(|_| !is_busy));
        let mut errands = runs.map(|run| self.errand_in(run, by));
        errands
            .find(|it| *it != AgentAction::Wait)
            .unwrap_or(AgentAction::Wait)
    }

    /// What the agent that is to do the step of this machine is told.
    fn errand_in(&self, run: &Run, by: &AgentProcess) -> AgentAction {
        let Some((job, _)) = self.job(run.job) else {
            return AgentAction::Wait;
        };
        // A machine that boots its disk has left the OS in memory, and somebody else may have its token.
        let is_on_disk = self
            .machine_with_uuid(run.worker())
            .is_some_and(|it| self.bootenv_of(it) == LOCAL);
        let leaves_memory = matches!(
            job.work(run.step),
            Some(StepWork::Boot(_) | StepWork::Install(_))
        );
        let is_in_memory = by.environment == Environment::Memory || by.is_diskless;
        if is_in_memory && is_on_disk && !leaves_memory {
            return AgentAction::Wait;
        }
        let (machine, delegate) = (run.machine, run.delegate);
        if !matches!(self.sign(job, run, by), Sign::Nothing) {
            return AgentAction::Propose(Box::new(JobCommand::Appeared {
                machine,
                start: run.start.map(|it| it.id),
                by: *by,
                delegate,
            }));
        }
        let is_script = job.running_script(run).is_some();
        match (run.phase, run.start) {
            (RunPhase::Ready, _) if self.may_start(job, run) => {
                AgentAction::Propose(Box::new(JobCommand::Start {
                    job: job.id,
                    machine,
                    step: run.step,
                    by: *by,
                    delegate,
                }))
            }
            (RunPhase::Running, Some(start)) if is_script && start.by == *by => {
                AgentAction::Script(start.id)
            }
            (RunPhase::Running, Some(start)) if !is_script && start.by.boot == by.boot => {
                AgentAction::Reboot
            }
            _ => AgentAction::Wait,
        }
    }

    /// Whether a machine is in a job, or is to do a step for another one.
    pub fn has_work(&self, machine: Uuid) -> bool {
        let is_awaited = |phase| !self.jobs.delegated(machine, phase).is_empty();
        self.open_run(machine).is_some()
            || is_awaited(RunPhase::Ready)
            || is_awaited(RunPhase::Running)
    }

    /// The run for which the agent of this machine was given a start, now or earlier.
    pub fn run_with_start(&self, agent: Uuid, job: u64, start: Revision) -> Option<&Run> {
        let run = match self.jobs.served(agent, start) {
            Some((served, machine)) => self.run_of(job, machine).filter(|_| served == job),
            None => self
                .run_of(job, agent)
                .filter(|run| run.starts().any(|it| it == (start, None))),
        };
        run.map(Arc::as_ref)
    }

    /// The run whose present script has this start, which the agent of this machine was given.
    pub fn script_for(&self, agent: Uuid, start: Revision) -> Option<(&Arc<Job>, &Run)> {
        let served = self.jobs.served(agent, start);
        let run = self.open_run(served.map_or(agent, |(_, machine)| machine))?;
        let (job, _) = self.job(run.job)?;
        let is_its = run.worker() == agent && job.running_script(run) == Some(start);
        is_its.then_some((job, run))
    }

    /// Whether the job has gone on without the script that has this start, so that the script is to be stopped.
    pub fn is_called_off(&self, job: u64, machine: Uuid, start: Revision) -> bool {
        self.run_of(job, machine).is_some_and(|run| {
            let is_awaited = run.phase.is_open() && run.start.is_some_and(|it| it.id == start);
            !is_awaited && run.results.iter().any(|it| it.start == Some(start))
        })
    }

    /// Whether the script with this start is the present one, and was given to the other agent of its machine.
    pub fn is_foreign_script(
        &self,
        job: u64,
        machine: Uuid,
        start: Revision,
        asking: Environment,
    ) -> bool {
        let present = self.run_of(job, machine).and_then(|it| it.start);
        present.is_some_and(|it| it.id == start && it.by.environment != asking)
    }

    /// An install that has begun needs no restart, and an agent that calls then is not that of the new OS.
    fn may_start(&self, job: &Job, run: &Run) -> bool {
        self.lets_steps_begin(job.id)
            && (!matches!(job.work(run.step), Some(StepWork::Install(_)))
                || self
                    .active_install(run.machine)
                    .is_some_and(|it| it.phase == InstallPhase::Armed))
    }

    fn sign(&self, job: &Job, run: &Run, by: &AgentProcess) -> Sign {
        let (Some(work), RunPhase::Ready | RunPhase::Running | RunPhase::Interrupted) =
            (job.work(run.step), run.phase)
        else {
            return Sign::Nothing;
        };
        let has_rebooted = run.start.is_some_and(|it| it.by.boot != by.boot);
        let is_open = run.phase != RunPhase::Interrupted;
        match (work, run.after_reboot) {
            (_, Some(sequel)) if has_rebooted => Sign::Rebooted(sequel),
            (_, Some(_)) => Sign::Nothing,
            (StepWork::Reboot, _) if has_rebooted => Sign::Done("it is back"),
            (StepWork::Boot(bootenv), _) if run.order.is_some() && self.has_booted(run, bootenv, by) => Sign::Done("it is up"),
            (StepWork::Boot(_) | StepWork::Install(_), _) if has_rebooted && is_open => {
                Sign::Failed("the machine has come back in another system; put the network first in its boot order".to_owned())
            }
            (StepWork::Task(_), _) if is_open => match (run.start, job.task(run.step)) {
                (Some(_), _) if has_rebooted => Sign::Lost("the machine has restarted while the script ran"),
                (Some(start), _) if start.by != *by => Sign::Lost("the agent knows nothing of the script"),
                (None, Some(task)) if task.runs_in.is_some_and(|it| it != by.environment) => Sign::Failed(task.is_misplaced()),
                _ => Sign::Nothing,
            },
            _ => Sign::Nothing,
        }
    }

    /// Whether an agent runs in the bootenv of a step. One in memory counts only if it has enrolled since the order.
    fn has_booted(&self, run: &Run, bootenv: &str, by: &AgentProcess) -> bool {
        let is_switching = self
            .power(run.machine)
            .is_some_and(|it| it.open_order().is_some());
        let memory = self.agents_of(run.machine).and_then(|it| it.memory);
        let is_new = memory.is_some_and(|it| Some(it.revision) > run.order);
        !is_switching
            && match by.environment {
                Environment::Os if by.is_diskless => self.is_diskless(bootenv) && is_new,
                Environment::Os => bootenv == LOCAL,
                Environment::Memory => !self.is_own_os(bootenv) && is_new,
            }
    }

    /// A machine has said that its diskless OS cannot start. So a step that has restarted it need not wait any longer.
    pub(in crate::state) fn fail_restart(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        why: &str,
    ) {
        let Some((job, run)) = self.work_of(machine) else {
            return;
        };
        let restarts = run.after_reboot.is_some()
            || matches!(
                job.work(run.step),
                Some(StepWork::Reboot | StepWork::Boot(_))
            );
        if restarts && run.phase == RunPhase::Running {
            self.fail_step(context, &job, run, why);
            self.settle_job(context, &job);
        }
    }

    /// `agent` is the machine of the agent, and its process.
    pub(super) fn start_step(
        &mut self,
        context: Context<'_>,
        command: &JobCommand,
        machine: Uuid,
        (agent, by): (Uuid, AgentProcess),
    ) -> Result<(), Rejection> {
        let is_due =
            matches!(self.errand(agent, &by), AgentAction::Propose(due) if *due == *command);
        let Some((job, run)) = self.work_of(machine).filter(|_| is_due) else {
            return Err(Rejection::Conflict(
                "the step does not wait for this agent".to_owned(),
            ));
        };
        if let Some(lapse) = job
            .task(run.step)
            .and_then(|_| self.lapse_of_step(&job, &run))
        {
            self.fail_lapsed_step(context, &job, run, lapse);
            self.settle_job(context, &job);
            return Ok(());
        }
        let step = run.step;
        let timeout = job
            .steps
            .get(step)
            .map_or(0, |it| u64::from(it.timeout_secs));
        let secs = match job.task(step) {
            _ if run.after_reboot.is_some() => BOOT_SECS.into(),
            Some(_) => timeout + GRACE_SECS,
            None => timeout,
        };
        let start = Some(Start {
            id: context.revision,
            by,
        });
        if run.after_reboot.is_none() {
            self.note_script_start(&job, &run);
            self.take_disks_by_erase(context, &job, &run);
        }
        self.set_phase(context, Run { start, ..run }, RunPhase::Running, Some(secs));
        Ok(())
    }

    /// Fails a step. If it is an install, the machine must not be erased at some later restart.
    pub(super) fn fail_and_disarm(&mut self, context: Context<'_>, job: &Job, run: Run, why: &str) {
        let is_install = matches!(job.work(run.step), Some(StepWork::Install(_)));
        let machine = run.machine;
        let order = run.order;
        self.fail_step(context, job, run, why);
        // A step of `always` may have ordered another install.
        let is_next = self
            .active_install(machine)
            .is_some_and(|it| order.is_some_and(|failed| it.order > failed));
        if is_install && !is_next {
            let _ = self.cancel_install(context, machine);
        }
    }

    /// The call may be older than the present start, so it counts only if the node had read that one.
    pub(super) fn agent_appeared(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        (start, delegate): (Option<Revision>, Option<Uuid>),
        by: &AgentProcess,
    ) {
        let Some((job, mut run)) = self
            .work_of(machine)
            .filter(|(_, run)| run.start.map(|it| it.id) == start && run.delegate == delegate)
        else {
            return;
        };
        match self.sign(&job, &run, by) {
            Sign::Nothing => return,
            Sign::Done(message) => self.finish_step(context, &job, run, message),
            Sign::Rebooted(sequel) => self.follow_script(context, &job, run, sequel),
            Sign::Failed(why) => self.fail_and_disarm(context, &job, run, &why),
            Sign::Lost(why)
                if job.task(run.step).is_some_and(|it| it.repeatable)
                    && run.repeats < Run::REPEATS_MAX =>
            {
                run.note(context, StepOutcome::Interrupted, why, None);
                self.follow_script(context, &job, run, NextAction::Again);
            }
            Sign::Lost(why) => {
                self.stop_run(context, &job, run, StepOutcome::Interrupted, why, None)
            }
        }
        self.settle_job(context, &job);
    }

    pub(super) fn follow_script(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: Run,
        sequel: NextAction,
    ) {
        match sequel {
            NextAction::Next => self.advance_run(context, job, run),
            NextAction::Again if run.is_called_off() => self.advance_run(context, job, run),
            NextAction::Again => self.begin(
                context,
                job,
                Run {
                    after_reboot: None,
                    repeats: run.repeats + 1,
                    ..run
                },
            ),
        }
    }
}
