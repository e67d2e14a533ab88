//! What an agent may do, and what its calls say about the step of its machine.
//!
//! A script goes only to the process for which a start was committed. Any other agent that calls with nothing to do
//! shows that the script has been lost.

use std::sync::Arc;

use uuid::Uuid;

use super::flow::one_line;
use super::plan::BOOT_SECS;
use crate::command::{JobCommand, PutMode, Rejection, StepReport};
use crate::state::budgets::{Budget, row_cost};
use crate::state::row::{Row, RowKey};
use crate::state::table::{Context, State};
use crate::{
    AgentProcess, Environment, InstallPhase, Job, LOCAL, Object, Output, Revision, Run, RunPhase,
    Sequel, Start, StepOutcome, StepResult, Work,
};

/// How long after the time-out of a script its result may still be on its way, in seconds.
const GRACE_SECS: u64 = 120;

/// What an agent with nothing to do is told.
#[derive(Clone, Debug, PartialEq)]
pub enum Errand {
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
    Rebooted(Sequel),
    Lost(&'static str),
    Failed(String),
}

impl StepResult {
    fn lacks_report(&self, start: Revision) -> bool {
        self.start == Some(start)
            && self.log.is_none()
            && matches!(
                self.outcome,
                StepOutcome::Interrupted | StepOutcome::Cancelled
            )
    }
}

impl State {
    /// What an agent with nothing to do is told now.
    pub fn errand(&self, machine: Uuid, by: &AgentProcess) -> Errand {
        let Some((run, (job, _))) = self
            .open_run(machine)
            .and_then(|run| Some((run, self.job(run.job)?)))
        else {
            return Errand::Wait;
        };
        // A machine that boots its disk has left the system in memory, and somebody else may have its token.
        let is_on_disk = self
            .machine_with_uuid(machine)
            .is_some_and(|it| it.bootenv == LOCAL);
        let leaves_memory = matches!(job.work(run.step), Some(Work::Boot(_) | Work::Install(_)));
        if by.environment == Environment::Memory && is_on_disk && !leaves_memory {
            return Errand::Wait;
        }
        let (step, start) = (run.step, run.start.map(|it| it.id));
        if !matches!(self.sign(job, run, by), Sign::Nothing) {
            return Errand::Propose(
                JobCommand::Appeared {
                    machine,
                    start,
                    by: *by,
                }
                .into(),
            );
        }
        let is_script = job.running_script(run).is_some();
        match (run.phase, run.start) {
            (RunPhase::Ready, _) if self.may_start(job, run) => Errand::Propose(
                JobCommand::Start {
                    job: job.id,
                    machine,
                    step,
                    by: *by,
                }
                .into(),
            ),
            (RunPhase::Running, Some(start)) if is_script && start.by == *by => {
                Errand::Script(start.id)
            }
            (RunPhase::Running, Some(start)) if !is_script && start.by.boot == by.boot => {
                Errand::Reboot
            }
            _ => Errand::Wait,
        }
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

    /// Whether the script with this start was given out, and has no report yet.
    pub fn awaits_report(&self, job: u64, machine: Uuid, start: Revision) -> bool {
        self.run_of(job, machine)
            .zip(self.job(job))
            .is_some_and(|(run, (job, _))| {
                job.running_script(run) == Some(start)
                    || run.results.iter().any(|it| it.lacks_report(start))
            })
    }

    /// An install that has begun needs no restart, and an agent that calls then is not that of the new system.
    fn may_start(&self, job: &Job, run: &Run) -> bool {
        self.is_running(job.id)
            && (!matches!(job.work(run.step), Some(Work::Install(_)))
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
            (Work::Reboot, _) if has_rebooted => Sign::Done("it is back"),
            (Work::Boot(bootenv), _) if run.order.is_some() && self.has_booted(run, bootenv, by) => Sign::Done("it is up"),
            (Work::Boot(_) | Work::Install(_), _) if has_rebooted && is_open => {
                Sign::Failed("the machine has come back in another system; put the network first in its boot order".to_owned())
            }
            (Work::Task(_), _) if is_open => match (run.start, job.task(run.step)) {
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
        !is_switching
            && match by.environment {
                Environment::System => bootenv == LOCAL,
                Environment::Memory => {
                    bootenv != LOCAL && memory.is_some_and(|it| Some(it.revision) > run.order)
                }
            }
    }

    pub(super) fn start_step(
        &mut self,
        context: Context<'_>,
        (id, machine, step): (u64, Uuid, usize),
        by: AgentProcess,
    ) -> Result<(), Rejection> {
        let due = Errand::Propose(
            JobCommand::Start {
                job: id,
                machine,
                step,
                by,
            }
            .into(),
        );
        let Some((job, run)) = self
            .work_of(machine)
            .filter(|_| self.errand(machine, &by) == due)
        else {
            return Err(Rejection::Conflict(
                "the step does not wait for this agent".to_owned(),
            ));
        };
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
        self.set_phase(context, Run { start, ..run }, RunPhase::Running, Some(secs));
        Ok(())
    }

    /// The call may be older than the present start, so it counts only if the node had read that one.
    pub(super) fn agent_appeared(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        start: Option<Revision>,
        by: &AgentProcess,
    ) {
        let Some((job, mut run)) = self
            .work_of(machine)
            .filter(|(_, run)| run.start.map(|it| it.id) == start)
        else {
            return;
        };
        match self.sign(&job, &run, by) {
            Sign::Nothing => return,
            Sign::Done(message) => self.finish_step(context, &job, run, message),
            Sign::Rebooted(sequel) => self.follow_script(context, &job, run, sequel),
            Sign::Failed(why) => {
                let is_install = matches!(job.work(run.step), Some(Work::Install(_)));
                self.stop_run(context, &job, run, StepOutcome::Failed, &why, None);
                // It must not be erased at some later restart.
                if is_install {
                    let _ = self.cancel_install(context, machine);
                }
            }
            Sign::Lost(why)
                if job.task(run.step).is_some_and(|it| it.repeatable)
                    && run.repeats < Run::REPEATS_MAX =>
            {
                run.note(context, StepOutcome::Interrupted, why, None);
                self.follow_script(context, &job, run, Sequel::Again);
            }
            Sign::Lost(why) => {
                self.stop_run(context, &job, run, StepOutcome::Interrupted, why, None)
            }
        }
        self.settle_job(context, &job);
    }

    fn follow_script(&mut self, context: Context<'_>, job: &Job, run: Run, sequel: Sequel) {
        match sequel {
            Sequel::Next => self.step_on(context, job, run),
            Sequel::Again => self.begin(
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

    /// A late result is recorded too, and counts if nobody has decided anything in the meantime.
    pub(super) fn report_step(&mut self, context: Context<'_>, report: &StepReport) {
        let found = self
            .run_of(report.job, report.machine)
            .zip(self.job(report.job));
        let Some((mut run, job)) = found.map(|(run, (job, _))| (Run::clone(run), Arc::clone(job)))
        else {
            return;
        };
        let is_present =
            run.start.is_some_and(|it| it.id == report.start) && run.after_reboot.is_none();
        if !is_present
            || !matches!(run.phase, RunPhase::Running | RunPhase::Interrupted)
            || job.task(run.step).is_none()
        {
            if let Some(result) = run
                .results
                .iter_mut()
                .find(|it| it.lacks_report(report.start))
            {
                let outcome = if report.sequel.is_some() {
                    StepOutcome::Done
                } else {
                    result.outcome
                };
                (result.outcome, result.message, result.log) =
                    (outcome, one_line(&report.message), report.log);
                self.put_run(run);
            }
            return;
        }
        if let Some(silence) = run.results.pop_if(|it| it.start == Some(report.start)) {
            run.since = silence.began_at;
        }
        let kept = report
            .sequel
            .ok_or_else(|| report.message.clone())
            .and_then(|sequel| {
                if sequel == Sequel::Again && run.repeats >= Run::REPEATS_MAX {
                    return Err(format!(
                        "the script has asked to run again more than {} times",
                        Run::REPEATS_MAX
                    ));
                }
                self.keep_outputs(context, report)
                    .map(|()| sequel)
                    .map_err(|why| format!("its outputs cannot be kept: {why}"))
            });
        match kept {
            Err(why) => self.stop_run(context, &job, run, StepOutcome::Failed, &why, report.log),
            Ok(sequel) => {
                run.note(context, StepOutcome::Done, &report.message, report.log);
                match report.reboot {
                    true => self.begin(
                        context,
                        &job,
                        Run {
                            after_reboot: Some(sequel),
                            ..run
                        },
                    ),
                    false => self.follow_script(context, &job, run, sequel),
                }
            }
        }
        self.settle_job(context, &job);
    }

    fn keep_outputs(&mut self, context: Context<'_>, report: &StepReport) -> Result<(), Rejection> {
        let outputs = outputs_in(report);
        let known = outputs.iter().filter_map(|it| {
            let key = (it.job, it.machine, it.name.clone());
            self.jobs.outputs.get(&key)
        });
        let freed: u64 = known.map(row_cost).sum();
        let needed: u64 = outputs.iter().map(row_cost).sum();
        self.check_room(Budget::Outputs, freed, needed)?;
        if !report.params.is_empty() || !report.sealed.is_empty() || report.bmc.is_some() {
            let mut machine = self.named_machine(report.machine)?.clone();
            machine
                .params
                .retain(|name, _| !report.sealed.contains_key(name));
            machine.params.extend(report.params.clone());
            machine.sealed.extend(report.sealed.clone());
            machine.bmc = report.bmc.clone().map(Box::new).or(machine.bmc);
            self.store_object(context, &Object::Machine(machine), PutMode::Replace)?;
        }
        for output in outputs {
            let key = RowKey::Output(output.job, output.machine, output.name.clone());
            self.put(key, Some(Row::Output(Arc::new(output))));
        }
        Ok(())
    }
}

/// Each output of a report twice: as that of its machine, and as the newest of its name.
fn outputs_in(report: &StepReport) -> Vec<Output> {
    let both = report.outputs.iter().flat_map(|(name, value)| {
        [report.machine, Uuid::nil()].map(|machine| Output {
            job: report.job,
            machine,
            name: name.clone(),
            value: value.clone(),
        })
    });
    both.collect()
}
