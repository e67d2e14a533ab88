//! Updates firmware (ADR 35). The update is sent once. After that a node only watches, and restarts the machine only
//! when the BMC has said for some time that its own part is over, and that the machine is not flashing in its POST.

use std::time::Duration;

use muster_model::{
    BmcCause, BmcProblem, ChangeNote, FirmwareUpdate, Power, PowerOrder, PowerPhase, PowerState,
    PowerStep,
};
use tokio::time::{Instant, sleep};

use super::{Controller, Ending, Notes, Permit, Stop, TaskState, Unsent, Work, failed};

/// How often in a row the new version must be read. A BMC can show it just before it restarts.
const GOOD_LOOKS: u32 = 3;

/// How often a note is proposed, and the pause after each try. Together they outlast an election.
const NOTES: (u32, Duration) = (10, Duration::from_secs(1));

const NOT_RESTARTED: &str = "; it may need a restart, but the BMC does not show that one is safe";

/// How long a node waits during a change.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// Between two looks.
    pub look: Duration,
    /// Before it restarts the machine, or trusts a version without a completed task. Some BMCs restart it by
    /// themselves, and flash then.
    pub quiet: Duration,
    /// For the result, while no task is seen to run.
    pub without_task: Duration,
    /// For the result, in any case.
    pub most: Duration,
}

impl Patience {
    /// For real hardware.
    pub const USUAL: Self = Self {
        look: Duration::from_secs(10),
        quiet: Duration::from_secs(5 * 60),
        without_task: Duration::from_secs(30 * 60),
        most: Duration::from_secs(2 * 3600),
    };
}

/// How far a machine that is on has booted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BootStage {
    /// It may write firmware or BIOS settings, and its power button cuts the power.
    Post,
    /// Its POST has ended.
    Booted,
    /// The BMC does not say, or reports a state that can mean either.
    #[default]
    Unknown,
}

/// What a BMC reports of the last boot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BootProgress {
    /// How far it has come.
    pub stage: BootStage,
    /// When it began. A change proves a restart, but some BMCs never change it.
    pub last_reset: Option<String>,
}

/// What an update needs of a BMC.
pub trait Flasher: Controller {
    /// The version of a component. None if the BMC does not list it.
    fn version(
        &mut self,
        component: &str,
    ) -> impl Future<Output = Result<Option<String>, BmcProblem>> + Send;

    /// What starts an update.
    type Request: Send;

    /// Makes the request for the image at this URL, and sends nothing.
    fn prepare_flash(
        &mut self,
        url: &str,
    ) -> impl Future<Output = Result<Self::Request, BmcProblem>> + Send;

    /// Sends it, once. Returns the path of its task.
    fn flash(
        &mut self,
        request: Self::Request,
        permit: Permit,
    ) -> impl Future<Output = Result<Option<String>, Unsent>> + Send;

    /// The boot progress that came with the last status. It takes no request.
    fn boot_progress(&self) -> BootProgress;

    /// Reads a task.
    fn task(&mut self, path: &str) -> impl Future<Output = Result<TaskState, BmcProblem>> + Send;
}

/// As [`super::carry_out`], for an update with the image at `url`.
pub async fn update_firmware(
    controller: &mut impl Flasher,
    fence: &mut impl Notes,
    (power, order): (&Power, &PowerOrder),
    (update, url): (&FirmwareUpdate, &str),
    patience: Patience,
) -> Option<Ending> {
    let mut flash = Flash {
        work: Work::new(controller, fence, (power, order)),
        update,
        patience,
        task: order.task.clone(),
        may_run: order.step.is_some(),
        doubt: None,
    };
    let result = flash.run(order.step, url).await;
    let mut ending = flash.work.ending(result)?;
    if flash.may_run {
        ending.phase = PowerPhase::Unknown;
        let doubt = flash.doubt.map(|why| format!(" (at its start: {why})"));
        ending.why += &format!(
            "; the update may still run{}, so look at the BMC, and then run `muster machines power cancel MACHINE --flash-ended`",
            doubt.unwrap_or_default()
        );
    }
    Some(ending)
}

impl<C: Flasher, F: Notes> Work<'_, C, F> {
    async fn note(&mut self, note: ChangeNote) -> Result<(), Stop> {
        for _ in 0..NOTES.0 {
            if self.fence.note(note.clone()).await.is_ok() {
                return Ok(());
            }
            sleep(NOTES.1).await;
        }
        Err(Stop::Lost)
    }

    /// If the note is lost, this node is the only one that knows the task, so it goes on.
    pub(super) async fn note_task(&mut self, task: Option<&str>) {
        if let Some(path) = task {
            let _ = self.note(ChangeNote::Task(path.to_owned())).await;
        }
    }

    /// Reads the machine, and its task if it has one.
    pub(super) async fn look_at_task(
        &mut self,
        task: Option<&str>,
    ) -> Result<TaskState, BmcProblem> {
        self.look().await?;
        match task {
            Some(path) => self.controller.task(path).await,
            None => Ok(TaskState::Unknown),
        }
    }
}

/// Whether a BMC that restarts can have this problem.
pub(super) fn may_pass(problem: &BmcProblem) -> bool {
    matches!(problem.cause, BmcCause::Unreachable | BmcCause::Answer)
}

struct Flash<'a, C, F> {
    work: Work<'a, C, F>,
    update: &'a FirmwareUpdate,
    patience: Patience,
    task: Option<String>,
    /// As [`Power::may_flash`].
    may_run: bool,
    /// Why it is not known whether the BMC has accepted the update.
    doubt: Option<String>,
}

#[derive(PartialEq, Eq)]
enum Progress {
    Updated,
    NeedsRestart,
}

/// Decides whether a restart is safe. In doubt it is not.
struct RestartGuard {
    /// None while the machine is between on and off.
    state: Option<PowerState>,
    boot: BootProgress,
    unchanged_since: Instant,
    has_restarted: bool,
}

impl RestartGuard {
    fn new(boot: BootProgress) -> Self {
        Self {
            state: None,
            boot,
            unchanged_since: Instant::now(),
            has_restarted: false,
        }
    }

    fn observe(&mut self, state: Option<PowerState>, boot: BootProgress) {
        let was_reset = self.boot.last_reset.is_some() && self.boot.last_reset != boot.last_reset;
        self.has_restarted |= was_reset || state != Some(PowerState::On);
        if state != self.state || boot != self.boot {
            self.unchanged_since = Instant::now();
        }
        (self.state, self.boot) = (state, boot);
    }

    fn allows(&self, task: &TaskState, quiet: Duration) -> bool {
        let is_safe = match (self.state, self.boot.stage) {
            (Some(PowerState::Off), _) => true,
            _ if self.has_restarted => false,
            (_, BootStage::Post) => false,
            (_, BootStage::Booted) => true,
            // A task that still waits for the restart has not begun to write.
            (_, BootStage::Unknown) => *task == TaskState::Staged,
        };
        is_safe && self.unchanged_since.elapsed() >= quiet
    }
}

impl<C: Flasher, F: Notes> Flash<'_, C, F> {
    async fn run(&mut self, last: Option<PowerStep>, url: &str) -> Result<String, Stop> {
        let FirmwareUpdate {
            component, version, ..
        } = self.update;
        if last.is_none() {
            if self.present_version().await? == *version {
                return Ok(format!("{component} had version {version} already"));
            }
            self.start(url).await?;
        }
        let may_restart = !component.eq_ignore_ascii_case("bmc");
        if last > Some(PowerStep::Flash)
            || self.follow(may_restart).await? == Progress::NeedsRestart
        {
            match self.work.is(PowerState::Off) {
                true => self.work.reach(PowerState::On).await?,
                false => self.work.restart(last).await?,
            }
            self.follow(false).await?;
        }
        self.end().await?;
        Ok(format!("{component} has version {version}"))
    }

    async fn present_version(&mut self) -> Result<String, Stop> {
        let component = &self.update.component;
        self.work.settle().await?;
        match self.work.controller.version(component).await {
            Ok(Some(version)) => Ok(version),
            Ok(None) => Err(failed(format!(
                "the BMC lists no component `{component}`; see `muster machines firmware list`"
            ))),
            Err(problem) => Err(failed(problem.detail)),
        }
    }

    async fn start(&mut self, url: &str) -> Result<(), Stop> {
        let request = self.work.controller.prepare_flash(url).await;
        let request = request.map_err(|problem| failed(problem.detail))?;
        let permit = self.work.permit(PowerStep::Flash).await?;
        self.may_run = true;
        let refusal = match self.work.controller.flash(request, permit).await {
            Ok(task) => {
                self.work.note_task(task.as_deref()).await;
                self.task = task;
                return Ok(());
            }
            Err(Unsent::Busy(why) | Unsent::Error(why) | Unsent::Silent(why)) => {
                self.doubt = Some(why);
                return Ok(());
            }
            Err(Unsent::Late) => "the cluster was too slow".to_owned(),
            Err(Unsent::TurnedAway(why)) => why,
            Err(Unsent::Refused(problem)) => problem.detail,
        };
        self.end().await?;
        Err(failed(format!("the update has not begun: {refusal}")))
    }

    /// Lets others power the machine off again.
    async fn end(&mut self) -> Result<(), Stop> {
        self.work.note(ChangeNote::FlashEnded).await?;
        self.may_run = false;
        Ok(())
    }

    /// The state of the task. The version counts only once that is over.
    async fn look(&mut self) -> Result<(TaskState, Option<String>), BmcProblem> {
        let task = self.work.look_at_task(self.task.as_deref()).await?;
        let version = match task {
            TaskState::Completed | TaskState::Unknown => {
                self.work.controller.version(&self.update.component).await?
            }
            TaskState::Running | TaskState::Staged | TaskState::Failed(_) => None,
        };
        Ok((task, version))
    }

    async fn follow(&mut self, may_restart: bool) -> Result<Progress, Stop> {
        let began = Instant::now();
        let (mut ran_at, mut idle_since, mut other_seen_at) = (began, began, began);
        let (mut good_looks, mut has_completed) = (0, false);
        let mut guard = RestartGuard::new(self.work.controller.boot_progress());
        loop {
            sleep(self.patience.look).await;
            let seen = self.look().await;
            has_completed |= matches!(seen, Ok((TaskState::Completed, _)));
            if seen.is_ok() {
                guard.observe(
                    self.work.steady_state(),
                    self.work.controller.boot_progress(),
                );
            }
            let said = match seen {
                Ok((_, Some(version))) if version == self.update.version => {
                    good_looks += 1;
                    // Without a completed task, nothing else tells that the BMC has stopped writing.
                    if good_looks >= GOOD_LOOKS
                        && (has_completed || other_seen_at.elapsed() >= self.patience.quiet)
                    {
                        return Ok(Progress::Updated);
                    }
                    continue;
                }
                Ok((TaskState::Failed(why), _)) => {
                    self.end().await?;
                    return Err(failed(why));
                }
                Ok((TaskState::Running, _)) => {
                    (ran_at, idle_since) = (Instant::now(), Instant::now());
                    "the BMC's task is still running".to_owned()
                }
                Ok((task, version)) => {
                    let is_ready = task == TaskState::Staged || has_completed && version.is_some();
                    let is_due =
                        may_restart && is_ready && idle_since.elapsed() >= self.patience.quiet;
                    if is_due && guard.allows(&task, self.patience.quiet) {
                        return Ok(Progress::NeedsRestart);
                    }
                    format!(
                        "the version is {}, and not {}{}",
                        version.as_deref().unwrap_or("unknown"),
                        self.update.version,
                        if is_due { NOT_RESTARTED } else { "" }
                    )
                }
                Err(problem) if may_pass(&problem) => {
                    idle_since = Instant::now();
                    problem.detail
                }
                Err(problem) => return Err(problem.into()),
            };
            (good_looks, other_seen_at) = (0, Instant::now());
            if ran_at.elapsed() >= self.patience.without_task
                || began.elapsed() >= self.patience.most
            {
                return Err(Stop::Ended(PowerPhase::Unknown, said));
            }
        }
    }
}
