//! Moves machines from step to step, and jobs from group to group.

use std::sync::Arc;

use uuid::Uuid;

use super::plan::BOOT_SECS;
use crate::command::Rejection;
use crate::event::{Action, Subject};
use crate::state::row::{Row, RowKey};
use crate::state::table::{Context, State};
use crate::{
    Alert, InstallPhase, Job, JobPhase, JobStatus, LOCAL, Log, NodeId, PowerAction, PowerPhase,
    Run, RunPhase, StepOutcome, StepResult, Trouble, Work,
};

/// How long an agent that should be running may take to ask for its step, in seconds.
const AGENT_SECS: u32 = 180;

/// While so many machines of a job wait for their agents, none leaves the queue or a pause. So an order or a resume begins
/// few steps, and no step waits out its time because the nodes are busy with the others.
const READY_MAX: usize = 1000;

/// The most results that are kept for one machine in a job.
const RESULTS_MAX: usize = 2 * Job::STEPS_MAX;

/// The longest message of a result, in characters.
const MESSAGE_MAX: usize = 500;

impl Run {
    /// Notes how the present attempt has ended.
    pub(super) fn note(
        &mut self,
        context: Context<'_>,
        outcome: StepOutcome,
        message: &str,
        log: Option<Log>,
    ) {
        if self.results.len() >= RESULTS_MAX {
            self.results.remove(0);
        }
        self.results.push(StepResult {
            step: self.step,
            start: self.start.map(|it| it.id),
            outcome,
            message: one_line(message),
            log,
            began_at: self.since,
            ended_at: context.at,
        });
    }
}

/// What a machine says, as a short line without control characters.
pub(super) fn one_line(message: &str) -> String {
    message
        .trim()
        .chars()
        .take(MESSAGE_MAX)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

impl State {
    /// The open run of a machine, with its job.
    pub(super) fn work_of(&self, machine: Uuid) -> Option<(Arc<Job>, Run)> {
        let run = self.open_run(machine)?;
        Some((Arc::clone(self.job(run.job)?.0), run.clone()))
    }

    pub(super) fn is_running(&self, job: u64) -> bool {
        self.job(job)
            .is_some_and(|(_, status)| status.phase == JobPhase::Running)
    }

    /// Lets the machines of a group queue up.
    fn open_group(&mut self, job: &Job, group: usize) {
        if let Some(status) = self.jobs.statuses.get(&job.id).cloned() {
            self.put(
                RowKey::JobStatus(job.id),
                Some(Row::JobStatus(JobStatus { group, ..status })),
            );
        }
        let members = self
            .runs_in(job.id, RunPhase::Later)
            .filter(|it| it.groups.contains(&group));
        for run in Vec::from_iter(members.map(|it| Run::clone(it))) {
            self.put_run(Run {
                phase: RunPhase::Queued,
                ..run
            });
        }
    }

    /// Gives free places to the next machines, opens the next group when one is over, and ends the job after the last.
    pub(super) fn move_on(&mut self, context: Context<'_>, id: u64) {
        while let Some((job, status)) = self.job(id).filter(|(_, status)| status.phase.is_open()) {
            let (job, group) = (Arc::clone(job), status.group);
            if self.count_runs(id, RunPhase::is_open) == 0 {
                let (phase, why) = match self.count_runs(id, |it| it != RunPhase::Done) {
                    0 => (JobPhase::Done, String::new()),
                    lost => (
                        JobPhase::Failed,
                        format!(
                            "{lost} of {} machines did not come to the end",
                            self.count_runs(id, |_| true)
                        ),
                    ),
                };
                return self.set_job_phase(context, id, phase, false, why);
            }
            let placed = self.count_runs(id, RunPhase::has_place);
            let Some(at_once) = job.at_once.get(group).filter(|_| self.is_running(id)) else {
                return;
            };
            if self.count_runs(id, |it| it == RunPhase::Ready) >= READY_MAX {
                return;
            }
            let first = |phase| self.runs_in(id, phase).next().map(|it| Run::clone(it));
            let next = first(RunPhase::Paused).or_else(|| first(RunPhase::Queued));
            let has_free_place = u32::try_from(placed).is_ok_and(|it| it < *at_once);
            match next {
                Some(run) if run.phase.has_place() || has_free_place => {
                    self.begin(context, &job, run)
                }
                None if placed == 0 => {
                    self.open_group(&job, group + 1);
                    // Later groups may depend on it.
                    if self.count_runs(id, |it| it == RunPhase::Queued) == 0
                        && self.runs(id).any(|it| it.groups.contains(&(group + 1)))
                    {
                        let why = "no machine is left for the next steps; resume the job to go on without them";
                        self.pause_job(context, id, true, why.to_owned());
                    }
                }
                _ if placed == self.count_runs(id, RunPhase::is_stuck) => {
                    return self.pause_job(
                        context,
                        id,
                        false,
                        "only machines that have failed have a place".to_owned(),
                    );
                }
                _ => return,
            }
        }
    }

    /// Begins the present step of a machine that has a place.
    pub(super) fn begin(&mut self, context: Context<'_>, job: &Job, run: Run) {
        let mut run = Run {
            start: None,
            order: None,
            since: context.at,
            ..run
        };
        let Some(step) = job.steps.get(run.step).filter(|_| self.is_running(job.id)) else {
            return self.set_phase(context, run, RunPhase::Paused, None);
        };
        let (phase, secs) = match &step.work {
            Work::Approve(_) => (RunPhase::Asking, None),
            Work::Task(_) | Work::Reboot => {
                // The machine may be booting after the step before, or because a person has fixed it.
                let last = run
                    .results
                    .last()
                    .filter(|it| it.outcome == StepOutcome::Done);
                let is_up =
                    run.results.is_empty() || last.is_some_and(|it| job.task(it.step).is_some());
                (
                    RunPhase::Ready,
                    Some(if is_up { AGENT_SECS } else { BOOT_SECS }),
                )
            }
            // These wait for a restart, which the agent does if it calls.
            Work::Install(_) | Work::Boot(_) if !job.power => {
                (RunPhase::Ready, Some(step.timeout_secs))
            }
            _ => (RunPhase::Running, Some(step.timeout_secs)),
        };
        // Orders are given in the name of the job's user, and not of the machine that has freed the place.
        let user = self.user_of_job(job).clone();
        let ordering = Context {
            actor: &user,
            ..context
        };
        match self.give_orders(ordering, job, &run) {
            Ok(has_order) => {
                run.order = has_order.then_some(context.revision);
                self.set_phase(context, run, phase, secs.map(u64::from));
            }
            Err(why) => self.stop_run(
                context,
                job,
                run,
                StepOutcome::Failed,
                &why.to_string(),
                None,
            ),
        }
    }

    /// Orders the install and the power that a step needs. Says whether it has ordered either.
    fn give_orders(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &Run,
    ) -> Result<bool, Rejection> {
        if job.task(run.step).is_some() {
            return Ok(false);
        }
        // The row must no longer wait for the order of the step before.
        self.put_run(run.clone());
        let action = match job.work(run.step) {
            Some(Work::Power(action)) => Some(*action),
            Some(Work::Install(bootenv)) => {
                // One that a person has left open while the step was stuck.
                if self.active_install(run.machine).is_some() {
                    self.cancel_install(context, run.machine)?;
                }
                self.arm_install(context, run.machine, bootenv, None)?;
                job.power.then_some(PowerAction::Netboot)
            }
            Some(Work::Boot(bootenv)) => {
                self.set_bootenv(context, run.machine, bootenv);
                job.power.then_some(if bootenv == LOCAL {
                    PowerAction::Cycle
                } else {
                    PowerAction::Netboot
                })
            }
            _ => return Ok(false),
        };
        if let Some(Err(why)) = action.map(|it| self.order_power(context, run.machine, it, None)) {
            let _ = self.cancel_install(context, run.machine);
            return Err(why);
        }
        Ok(true)
    }

    /// Takes a machine to its next step. It keeps its place if that is in the same group.
    pub(super) fn step_on(&mut self, context: Context<'_>, job: &Job, run: Run) {
        let group = job.steps.get(run.step).map(|it| it.group);
        let next = job
            .steps_of(&run)
            .find(|(number, _)| *number > run.step)
            .map(|(number, it)| (number, it.group));
        let run = Run {
            start: None,
            order: None,
            after_reboot: None,
            repeats: 0,
            ..run
        };
        match next {
            None => self.set_phase(context, run, RunPhase::Done, None),
            Some((step, its)) if Some(its) == group => {
                self.begin(context, job, Run { step, ..run })
            }
            Some((step, _)) => self.set_phase(context, Run { step, ..run }, RunPhase::Later, None),
        }
    }

    /// Ends the present step of a machine well.
    pub(super) fn finish_step(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        message: &str,
    ) {
        run.note(context, StepOutcome::Done, message, None);
        self.step_on(context, job, run);
    }

    /// Ends the present step of a machine badly. The job goes on without the machine if it tolerates that, and pauses
    /// if not. A machine that may still be at work always keeps its place.
    pub(super) fn stop_run(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        outcome: StepOutcome,
        why: &str,
        log: Option<Log>,
    ) {
        run.note(context, outcome, why, log);
        let dropped = self.count_runs(job.id, |it| it == RunPhase::Dropped);
        let phase = match outcome {
            StepOutcome::Interrupted => RunPhase::Interrupted,
            _ if u32::try_from(dropped).is_ok_and(|it| it < job.tolerate) => RunPhase::Dropped,
            _ => RunPhase::Failed,
        };
        let work = job
            .work(run.step)
            .map(ToString::to_string)
            .unwrap_or_default();
        let how = if phase == RunPhase::Interrupted {
            "was interrupted"
        } else {
            "failed"
        };
        let (machine, said) = (
            run.machine,
            format!("`{work}` {how} on {}: {}", run.name, run.message()),
        );
        self.set_phase(context, run, phase, None);
        if phase.is_stuck() && self.is_running(job.id) {
            self.pause_job(context, job.id, false, said.clone());
            self.alert_pause(context, job.id, machine, said);
        }
    }

    fn alert_pause(&mut self, context: Context<'_>, job: u64, machine: Uuid, why: String) {
        let alert = Alert {
            node: NodeId::default(),
            trouble: Trouble::JobPaused { job, machine, why },
        };
        self.changed(context, Action::Created, Subject::Alert(alert));
    }

    /// Pauses a job that nobody has asked to pause, until somebody resumes it. Says so, once.
    pub(in crate::state) fn hold_job(
        &mut self,
        context: Context<'_>,
        job: u64,
        machine: Uuid,
        why: String,
    ) {
        if self.job(job).is_some_and(|(_, status)| status.why == why) {
            return;
        }
        self.pause_job(context, job, true, why.clone());
        self.audit_hold(context, job);
        self.alert_pause(context, job, machine, why);
    }

    /// Lets no further step of a job begin. Steps that wait for their agents lose their deadlines.
    pub(super) fn pause_job(&mut self, context: Context<'_>, job: u64, is_held: bool, why: String) {
        self.set_job_phase(context, job, JobPhase::Paused, is_held, why);
        let waiting = self
            .runs_in(job, RunPhase::Ready)
            .filter(|it| it.order.is_none());
        for run in Vec::from_iter(waiting.map(|it| Run::clone(it))) {
            self.set_phase(context, run, RunPhase::Paused, None);
        }
    }

    /// The caller moves the job on.
    pub(super) fn resume_job(&mut self, context: Context<'_>, job: u64) {
        self.set_job_phase(context, job, JobPhase::Running, false, String::new());
    }

    /// Ends a pause for a failure when no failed machine is left, and moves on.
    pub(super) fn settle_job(&mut self, context: Context<'_>, job: &Job) {
        let is_free = self
            .job(job.id)
            .is_some_and(|(_, it)| it.phase == JobPhase::Paused && !it.is_held);
        if is_free
            && self.count_runs(job.id, RunPhase::is_stuck) == 0
            && self.count_runs(job.id, RunPhase::is_open) > 0
        {
            self.resume_job(context, job.id);
        }
        self.move_on(context, job.id);
    }

    /// Ends the step of a machine that has been silent for too long.
    pub(super) fn time_out(&mut self, context: Context<'_>, machine: Uuid) {
        let Some((job, run)) = self
            .work_of(machine)
            .filter(|(_, run)| run.deadline.is_some_and(|it| it <= context.at))
        else {
            return;
        };
        let minutes = context.at.secs_since(run.since).div_ceil(60);
        let (outcome, why) = match job.work(run.step) {
            _ if run.phase == RunPhase::Ready && run.order.is_none() => {
                (StepOutcome::Failed, "its agent has not called")
            }
            Some(Work::Task(_)) if run.after_reboot.is_none() => {
                (StepOutcome::Interrupted, "its agent has sent no result")
            }
            Some(Work::Install(_) | Work::Power(_)) => {
                (StepOutcome::Interrupted, "the order has not ended")
            }
            _ => (StepOutcome::Interrupted, "the machine has not come back"),
        };
        self.stop_run(
            context,
            &job,
            run,
            outcome,
            &format!("{why} for {minutes} min"),
            None,
        );
        self.move_on(context, job.id);
    }

    /// Follows the end of the install or of the power order of a machine, if its step waits for that.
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
        let install = install.and_then(|it| Some((it.phase, it.ended.clone()?.why)));
        let power = self
            .power(machine)
            .and_then(|it| it.order.as_ref())
            .filter(|it| Some(it.order) == run.order);
        let power = power.and_then(|it| Some((it.phase, it.ended.clone()?.why)));
        let (outcome, why) = match (job.work(run.step), install, power) {
            (_, Some((InstallPhase::Installed, why)), _)
            | (Some(Work::Power(_)), _, Some((PowerPhase::Done, why))) => (StepOutcome::Done, why),
            (_, Some((_, why)), _) => (StepOutcome::Failed, why),
            // The install is still ordered, and begins if somebody restarts the machine.
            (Some(Work::Install(_)), _, Some((PowerPhase::Failed, why)))
            | (_, _, Some((PowerPhase::Unknown, why))) => (StepOutcome::Interrupted, why),
            (
                Some(Work::Power(_) | Work::Boot(_)),
                _,
                Some((PowerPhase::Failed | PowerPhase::Cancelled, why)),
            ) => (StepOutcome::Failed, why),
            _ => return,
        };
        match outcome {
            StepOutcome::Done => self.finish_step(context, &job, run, &why),
            _ => self.stop_run(context, &job, run, outcome, &why, None),
        }
        self.settle_job(context, &job);
    }

    /// Pauses all jobs of a restored cluster. The old cluster may have gone on with them, so nobody knows what the
    /// machines with a place have done.
    pub(in crate::state) fn pause_jobs(&mut self, context: Context<'_>) {
        let open = self.all_jobs().filter(|(_, status)| status.phase.is_open());
        for job in Vec::from_iter(open.map(|(job, _)| job.id)) {
            let why = "the cluster was restored; the old one may have done further steps, also on machines that wait";
            self.set_job_phase(context, job, JobPhase::Paused, true, why.to_owned());
            let placed = self
                .runs(job)
                .filter(|it| it.phase.has_place() && !it.phase.is_stuck());
            for mut run in Vec::from_iter(placed.map(|it| Run::clone(it))) {
                run.note(
                    context,
                    StepOutcome::Interrupted,
                    "the cluster was restored",
                    None,
                );
                self.set_phase(
                    context,
                    Run { order: None, ..run },
                    RunPhase::Interrupted,
                    None,
                );
            }
        }
    }
}
