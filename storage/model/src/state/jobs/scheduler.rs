//! Gives out the places of a group, moves a job from group to group, and pauses it.

use std::sync::Arc;

use uuid::Uuid;

use super::JobReason;
use crate::event::{ChangeAction, Subject};
use crate::state::table::{Context, State};
use crate::stored_texts::{IN_CLEANUP, RESTORED};
use crate::{Alert, AlertKind, Job, JobPhase, LapsedStep, NodeId, Run, RunPhase, StepOutcome};

/// While so many machines of a job wait for their agents, none leaves the queue or a pause. So an order or a resume begins
/// few steps, and no step waits out its time because the nodes are busy with the others.
const READY_MAX: usize = 1000;

impl State {
    pub(super) fn is_running(&self, job: u64) -> bool {
        self.job(job)
            .is_some_and(|(_, status)| status.phase == JobPhase::Running)
    }

    /// Whether the machines that have a place begin their steps. After a failure they do, so that none stays half done.
    pub(super) fn lets_steps_begin(&self, job: u64) -> bool {
        self.job(job).is_some_and(|(_, status)| match status.phase {
            JobPhase::Running => true,
            JobPhase::Paused => !status.is_held,
            _ => false,
        })
    }

    /// Gives free places to the next machines, opens the next group when one is over, and ends the job after the last.
    pub(super) fn schedule_job(&mut self, context: Context<'_>, id: u64) {
        while let Some((job, status)) = self.job(id).filter(|(_, status)| status.phase.is_open()) {
            let (job, group) = (Arc::clone(job), status.group);
            if self.count_runs(id, RunPhase::is_open) == 0 {
                return self.end_job(context, id);
            }
            let Some(at_once) = job.at_once.get(group).filter(|_| self.lets_steps_begin(id)) else {
                return;
            };
            if self.count_runs(id, |it| it == RunPhase::Ready) >= READY_MAX {
                return;
            }
            if let Some(run) = self.next_with_place(&job).cloned() {
                self.begin(context, &job, run);
                continue;
            }
            if !self.is_running(id) {
                return;
            }
            let placed = self.count_runs(id, RunPhase::has_slot);
            let has_free_place = u32::try_from(placed).is_ok_and(|it| it < *at_once);
            match self.next_in_queue(&job, group).cloned() {
                Some(run) if has_free_place => self.begin(context, &job, run),
                None if placed == 0 => self.open_group(context, &job, group + 1),
                _ if placed
                    == self.count_runs(id, |it| it.is_stuck() || it == RunPhase::Waiting) =>
                {
                    let why = "only machines that have failed have a place";
                    return self.pause_job(context, id, false, why.to_owned());
                }
                _ => return,
            }
        }
    }

    /// A machine that has a place, and need not wait any longer.
    fn next_with_place(&self, job: &Job) -> Option<&Run> {
        let paused = self.runs_in(job.id, RunPhase::Paused).next();
        let waiting = self.jobs.first_waiting(job.id);
        let waiting = waiting.filter_map(|it| self.run_of(job.id, it));
        let mut free = waiting.filter(|run| !self.must_wait(job, run));
        paused.or_else(|| free.next()).map(Arc::as_ref)
    }

    /// The first machine by name. For `one`, those that were silent come last.
    fn next_in_queue(&self, job: &Job, group: usize) -> Option<&Run> {
        let queue = || self.runs_in(job.id, RunPhase::Queued).map(Arc::as_ref);
        let answers = |run: &&Run| !self.silent(job.id).contains(&run.machine);
        match job.is_for_one(group) {
            true => queue().find(answers).or_else(|| queue().next()),
            false => queue().next(),
        }
    }

    /// Lets the machines of a group queue up. Later groups may depend on it, so the job pauses if it has lost them all.
    fn open_group(&mut self, context: Context<'_>, job: &Job, group: usize) {
        self.change_status(job.id, |status| status.group = group);
        let later = self.runs_in(job.id, RunPhase::Later);
        let members = later.filter(|it| job.group_of(it.step) == Some(group));
        let members = Vec::from_iter(members.map(|it| Run::clone(it)));
        let is_lost = |run: &Arc<Run>| {
            let has_left = matches!(run.phase, RunPhase::Dropped | RunPhase::Cancelled);
            let mut steps = job.steps_of(run);
            (has_left || run.failure.is_some()) && steps.any(|(_, it)| it.group == group)
        };
        let goes_on = |run: &Arc<Run>| run.phase.is_open() && run.failure.is_none();
        if members.is_empty() && self.runs(job.id).any(is_lost) && self.runs(job.id).any(goes_on) {
            let why = "no machine is left for the next steps; resume the job to go on without them";
            self.pause_job(context, job.id, true, why.to_owned());
        }
        for run in members {
            self.put_run(Run {
                phase: RunPhase::Queued,
                ..run
            });
        }
    }

    fn end_job(&mut self, context: Context<'_>, id: u64) {
        let all = self.count_runs(id, |_| true);
        let (phase, why) = match self.count_runs(id, |it| it != RunPhase::Done) {
            _ if self.is_cancelled(id) => (JobPhase::Cancelled, self.after_cancel(id)),
            0 => (JobPhase::Done, String::new()),
            lost => {
                let why = format!("{lost} of {all} machines did not come to the end");
                (JobPhase::Failed, why)
            }
        };
        self.set_job_phase(context, id, phase, false, why);
    }

    /// Gives no further place, because a machine has failed or was interrupted. Says so, once.
    pub(super) fn pause_after_failure(
        &mut self,
        context: Context<'_>,
        job: u64,
        machine: Uuid,
        why: JobReason,
    ) {
        if self.is_running(job) {
            self.pause_job(context, job, false, why.clone());
            self.alert_pause(context, job, machine, why);
        }
    }

    /// Says that a step of `always` has failed after a failure or a cancel. A paused job names only the first such step.
    pub(super) fn tell_failed_cleanup(
        &mut self,
        context: Context<'_>,
        job: u64,
        machine: Uuid,
        said: JobReason,
    ) {
        let why = match said {
            JobReason::Text(said) => JobReason::Text(format!("{IN_CLEANUP}{said}")),
            lapse @ JobReason::Lapse(_) => lapse,
        };
        let is_news = self.job(job).is_some_and(|(_, status)| {
            status.phase == JobPhase::Paused && !status.is_held && !status.names_failed_cleanup()
        });
        if is_news {
            self.change_status(job, |status| match &why {
                JobReason::Text(why) => status.why = format!("{}; {why}", status.why),
                JobReason::Lapse(step) => status.lapsed.push(LapsedStep::clone(step)),
            });
        }
        self.alert_pause(context, job, machine, why);
    }

    fn alert_pause(&mut self, context: Context<'_>, job: u64, machine: Uuid, why: JobReason) {
        let (why, lapsed) = why.into_fields();
        let alert = Alert {
            node: NodeId::default(),
            trouble: AlertKind::JobPaused {
                job,
                machine,
                why,
                lapsed,
            },
        };
        self.changed(context, ChangeAction::Created, Subject::Alert(alert));
    }

    /// Pauses a job that nobody has asked to pause, until somebody resumes it. Says so, once.
    pub(in crate::state) fn pause_until_resumed(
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
        self.alert_pause(context, job, machine, why.into());
    }

    /// If no step may begin any more, those that wait for their agents lose their deadlines.
    pub(super) fn pause_job(
        &mut self,
        context: Context<'_>,
        job: u64,
        is_held: bool,
        why: impl Into<JobReason>,
    ) {
        self.set_job_phase(context, job, JobPhase::Paused, is_held, why);
        if self.lets_steps_begin(job) {
            return;
        }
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
            && self.jobs.count_cleaning(job.id, RunPhase::Failed) == 0
            && self.count_runs(job.id, RunPhase::is_open) > 0
        {
            self.resume_job(context, job.id);
        }
        self.schedule_job(context, job.id);
    }

    /// Pauses all jobs of a restored cluster. The old cluster may have gone on with them, so nobody knows what the
    /// machines with a place have done.
    pub(in crate::state) fn pause_jobs(&mut self, context: Context<'_>) {
        let open = self.all_jobs().filter(|(_, status)| status.phase.is_open());
        for job in Vec::from_iter(open.map(|(job, _)| job.id)) {
            let why = format!(
                "{RESTORED}; the old one may have done further steps, also on machines that wait"
            );
            self.set_job_phase(context, job, JobPhase::Paused, true, why);
            let placed = self
                .runs(job)
                .filter(|it| it.phase.has_slot() && !it.phase.is_stuck());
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
