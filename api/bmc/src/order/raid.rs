//! Gives RAID controllers their volumes, one change after the other. Each is planned from what the BMC lists, and none
//! is sent while the one before is in doubt.

use std::time::Duration;

use muster_model::{
    BmcProblem, ChangeNote, PowerOrder, PowerPhase, PowerState, PowerStep, RaidChange,
};
use tokio::time::{Instant, sleep};

use super::tasks::may_pass;
use super::{
    BootStage, Configurable, Fence, LATE, NotSet, Notes, OrderWork, Patience, Pauses, Stop,
    TaskState, Turns, failed,
};
use crate::raid::{self, RaidController, VolumeAction, VolumeStep};

/// The pause between two readings of the controllers. Each is a request for every drive.
const LOOK: Duration = Duration::from_secs(5);

/// How long a POST may take to find the controllers, if the BMC does not say when it has.
const UNSEEN_POST: Duration = Duration::from_secs(10 * 60);

/// How long a job must wait for a restart before it gets one. A job that needs none can be scheduled for a moment.
const STAGED: Duration = Duration::from_secs(20);

const SEE_DIFF: &str = "see `muster machines raid diff`";

/// What changes of volumes need of a BMC.
pub(crate) trait Volumes: Configurable {
    /// False if the last status has shown that the POST has not found them yet.
    fn has_found_raid_controllers(&self) -> bool;

    fn storage(&mut self) -> impl Future<Output = Result<Vec<RaidController>, BmcProblem>> + Send;

    /// The path of a job for volumes that has not ended, if the BMC lists such jobs.
    fn open_raid_job(&mut self) -> impl Future<Output = Result<Option<String>, BmcProblem>> + Send;

    /// Returns the path of a task, if there is one to wait for.
    fn create_volume(
        &mut self,
        step: &VolumeStep,
        turns: &mut Turns<'_, impl Fence>,
    ) -> impl Future<Output = Result<Option<String>, NotSet>> + Send;

    fn delete_volume(
        &mut self,
        step: &VolumeStep,
        turns: &mut Turns<'_, impl Fence>,
    ) -> impl Future<Output = Result<Option<String>, NotSet>> + Send;
}

/// How far an action has come.
struct RaidProgress<'a> {
    change: &'a RaidChange,
    /// The step of its turns: `configure` before its one restart, and `on` afterwards.
    step: PowerStep,
    /// Whether the last change was sent after the restart.
    is_past_restart: bool,
    /// When the machine was started, or may have been.
    started_at: Option<Instant>,
}

fn unknown(why: String) -> Stop {
    Stop::Ended(PowerPhase::Unknown, format!("{why}; {SEE_DIFF}"))
}

/// Refuses a plan that destroys data without the consent for that.
fn check_consent(steps: &[VolumeStep], change: &RaidChange) -> Result<(), Stop> {
    let Some(step) = steps
        .iter()
        .find(|step| !step.erases.is_empty() && !change.may_erase)
    else {
        return Ok(());
    };
    let loss = match step.action {
        VolumeAction::Create => {
            format!("{step} needs drives that the OS sees, and that may have data")
        }
        _ => format!("{step} is not in the param"),
    };
    Err(failed(format!(
        "{loss}, so nothing was changed; {SEE_DIFF}, and to lose that data, run `muster machines raid apply --erase`"
    )))
}

impl<C: Volumes, F: Notes> OrderWork<'_, C, F> {
    pub(super) async fn apply_raid(
        &mut self,
        order: &PowerOrder,
        change: &RaidChange,
    ) -> Result<String, Stop> {
        self.settle().await?;
        let mut progress = RaidProgress {
            change,
            step: PowerStep::Configure,
            is_past_restart: false,
            started_at: self.is_resumed.then(Instant::now),
        };
        if order.step > Some(PowerStep::Configure) {
            self.restart(order.step).await?;
            progress.step = PowerStep::On;
        }
        let was_sent = order.volume_changes_left.is_some();
        let has_settled = match order.volume_changes_left {
            Some(left) => self
                .await_change(&mut progress, left as usize)
                .await?
                .is_some(),
            None => false,
        };
        if !has_settled {
            self.check_no_raid_job().await?;
        }
        let mut steps = self.first_plan(&mut progress).await?;
        if steps.is_empty() && !was_sent {
            return Ok("the machine had these volumes already".to_owned());
        }
        check_consent(&steps, change)?;
        let losses = Vec::from_iter(steps.iter().flat_map(|step| step.erases.clone()));
        if !losses.is_empty() {
            self.permit(progress.step).await?;
            self.note(ChangeNote::Erases(losses.clone())).await?;
        }
        while let Some(step) = steps.first() {
            if step.erases.iter().any(|loss| !losses.contains(loss)) {
                return Err(failed(format!(
                    "the volumes have changed meanwhile, so {step} was left; {SEE_DIFF}"
                )));
            }
            steps = self.make_change(&mut progress, step, steps.len()).await?;
        }
        Ok("the machine has the wanted volumes".to_owned())
    }

    /// A start of the machine would run somebody else's job.
    async fn check_no_raid_job(&mut self) -> Result<(), Stop> {
        match self.bmc.open_raid_job().await? {
            Some(_) => Err(failed(
                "the BMC has an unfinished job for its storage; let it end or delete it, and apply again",
            )),
            None => Ok(()),
        }
    }

    /// The changes that are left.
    async fn changes(&mut self, change: &RaidChange) -> Result<Vec<VolumeStep>, Stop> {
        let raid_controllers = self.bmc.storage().await?;
        let mut steps = raid::plan(&raid_controllers, change).map_err(failed)?;
        steps.retain(|step| step.action != VolumeAction::Keep);
        Ok(steps)
    }

    /// Powers the machine on, unless the BMC shows without that what there is to say, and waits for its controllers.
    async fn first_plan(
        &mut self,
        progress: &mut RaidProgress<'_>,
    ) -> Result<Vec<VolumeStep>, Stop> {
        if self.is(PowerState::Off) {
            match self.changes(progress.change).await {
                Ok(steps) if steps.is_empty() => return Ok(steps),
                Ok(steps) => check_consent(&steps, progress.change)?,
                Err(_) => {}
            }
            self.reach_in(PowerState::On, progress.step).await?;
            progress.started_at = Some(Instant::now());
        }
        let began = Instant::now();
        loop {
            let is_ready = self.bmc.has_found_raid_controllers();
            let may_come = self.may_be_starting(progress);
            if is_ready {
                match self.changes(progress.change).await {
                    Err(_) if may_come => {}
                    Err(Stop::Problem(problem)) => return Err(failed(problem.detail)),
                    planned => return planned,
                }
            } else if began.elapsed() >= Patience::USUAL.without_task {
                return Err(failed(
                    "the machine has not finished its POST; look at its console",
                ));
            }
            sleep(LOOK).await;
            self.look().await?;
        }
    }

    /// Whether the machine may be in its POST, which many BMCs do not show.
    fn may_be_starting(&self, progress: &RaidProgress<'_>) -> bool {
        progress
            .started_at
            .is_some_and(|at| at.elapsed() < UNSEEN_POST)
            && self.bmc.boot_progress().stage != BootStage::Booted
    }

    /// Sends the first of `left` changes, and returns those that are left when the BMC shows it.
    async fn make_change(
        &mut self,
        progress: &mut RaidProgress<'_>,
        step: &VolumeStep,
        left: usize,
    ) -> Result<Vec<VolumeStep>, Stop> {
        self.permit(progress.step).await?;
        self.note(ChangeNote::SendsVolumeChange(
            u32::try_from(left).unwrap_or(u32::MAX),
        ))
        .await?;
        (self.task, progress.is_past_restart) = (None, progress.step == PowerStep::On);
        let said = self.send_change(step, progress).await?;
        self.note_task().await;
        let rest = self.await_change(progress, left).await?;
        rest.ok_or_else(|| unknown(format!("{said}, and does not show the change of {step}")))
    }

    /// Only a request that the BMC has turned away is sent again. Returns what the BMC has said.
    async fn send_change(
        &mut self,
        step: &VolumeStep,
        progress: &RaidProgress<'_>,
    ) -> Result<String, Stop> {
        let mut pauses = Pauses::begin();
        loop {
            let mut turns = Turns {
                fence: &mut *self.fence,
                step: progress.step,
                identity: &self.power.identity,
            };
            let sent = match step.action {
                VolumeAction::Delete => self.bmc.delete_volume(step, &mut turns).await,
                _ => self.bmc.create_volume(step, &mut turns).await,
            };
            match sent {
                Ok(task) => {
                    self.task = task;
                    return Ok("the BMC has accepted the request".to_owned());
                }
                Err(NotSet::Unanswered(why)) => return Ok(why),
                Err(NotSet::NoTurn(why)) => return Err(self.without_turn(why)),
                Err(NotSet::NotYet(_) | NotSet::Failed(_)) if self.may_be_starting(progress) => {
                    sleep(LOOK).await;
                    self.look().await?;
                }
                Err(NotSet::NotYet(why)) if self.pause(&why, &mut pauses).await? => {}
                Err(NotSet::NotYet(why) | NotSet::Failed(why)) => {
                    return Err(failed(format!(
                        "the BMC refuses the change of {step}: {why}"
                    )));
                }
            }
        }
    }

    /// Waits until fewer than `left` changes are left, and returns these. None if the BMC shows neither that nor a job.
    async fn await_change(
        &mut self,
        progress: &mut RaidProgress<'_>,
        left: usize,
    ) -> Result<Option<Vec<VolumeStep>>, Stop> {
        let (began, mut busy_at, mut staged_at) = (Instant::now(), Instant::now(), None);
        while began.elapsed() < Patience::USUAL.most {
            let task = self.follow_raid_task().await?;
            staged_at = staged_at
                .or(Some(Instant::now()))
                .filter(|_| matches!(task, TaskState::Staged | TaskState::NeedsReset));
            match task {
                TaskState::Failed(why) => return Err(failed(why)),
                TaskState::Running => busy_at = Instant::now(),
                TaskState::Staged | TaskState::NeedsReset
                    if progress.is_past_restart || progress.step != PowerStep::On =>
                {
                    busy_at = Instant::now();
                    if staged_at.is_some_and(|at| at.elapsed() >= STAGED) && !self.is_in_post() {
                        self.restart_for_raid(progress).await?;
                    }
                }
                _ if self.is_in_post() => busy_at = Instant::now(),
                _ => match self.changes(progress.change).await {
                    Ok(rest) if rest.len() < left => return Ok(Some(rest)),
                    _ if task == TaskState::Staged && busy_at.elapsed() < UNSEEN_POST => {}
                    _ if busy_at.elapsed() >= LATE => return Ok(None),
                    _ => {}
                },
            }
            sleep(LOOK).await;
        }
        Err(unknown("the BMC's job has not ended".to_owned()))
    }

    /// A job whose path has not come with an answer is searched for. A BMC that is away may be working.
    async fn follow_raid_task(&mut self) -> Result<TaskState, Stop> {
        if self.task.is_none() {
            self.task = self.bmc.open_raid_job().await.unwrap_or_default();
            self.note_task().await;
        }
        match self.follow_task().await {
            Err(problem) if may_pass(&problem) => Ok(TaskState::Running),
            followed => Ok(followed?),
        }
    }

    async fn restart_for_raid(&mut self, progress: &mut RaidProgress<'_>) -> Result<(), Stop> {
        if progress.is_past_restart {
            return Err(failed(
                "the controller needs a restart for each change, and an action has only one; apply again for the rest",
            ));
        }
        self.restart(Some(progress.step)).await?;
        (progress.step, progress.started_at) = (PowerStep::On, Some(Instant::now()));
        Ok(())
    }
}

impl<C: Volumes, F: Fence> OrderWork<'_, C, F> {
    /// Deletes the job of an action that has ended, if it waits for a restart.
    pub(super) async fn withdraw_raid(&mut self, is_in_doubt: bool) -> Result<String, Stop> {
        self.look().await?;
        let end = Instant::now() + if is_in_doubt { LATE } else { Duration::ZERO };
        while self.task.is_none() {
            self.task = self.bmc.open_raid_job().await?;
            if self.task.is_some() || Instant::now() >= end {
                break;
            }
            sleep(LOOK).await;
        }
        self.delete_waiting_task().await.map_err(|stop| match stop {
            Stop::Ended(..) => failed(format!("the BMC's job for a volume may be running, and was left alone; when it has ended, {SEE_DIFF}")),
            other => other,
        })?;
        match self.bmc.open_raid_job().await? {
            Some(_) => Err(failed(
                "the BMC keeps a job for its storage; delete it in the BMC before the next restart",
            )),
            None => Ok("no change of volumes is pending".to_owned()),
        }
    }
}
