//! Updates firmware (ADR 35). The update is sent once. After that a node only watches, and restarts the machine only
//! when the BMC has said for some time that its own part is over, and that the machine is not flashing in its POST.

use std::time::Duration;

use muster_model::{
    BmcCause, BmcProblem, ChangeNote, FirmwareUpdate, Power, PowerOrder, PowerPhase, PowerState,
    PowerStep,
};
use tokio::time::sleep;

use super::progress::{RestartGuard, UpdateProgress, UpdateVerdict};
use super::tasks::may_pass;
use super::{
    Component, ComponentKind, Flasher, Notes, OrderEnding, OrderWork, Patience, Stop, TaskState,
    Unsent, failed,
};
use crate::ImageSource;

/// How often a BMC that updates itself may refuse the login, and the pause after each time.
const REFUSED_LOGINS: (u32, Duration) = (15, Duration::from_secs(60));

/// As [`super::carry_out`], for an update.
pub async fn update_firmware(
    bmc: &mut impl Flasher,
    fence: &mut impl Notes,
    (power, order): (&Power, &PowerOrder),
    (update, source): (&FirmwareUpdate, &ImageSource),
    patience: Patience,
) -> Option<OrderEnding> {
    let mut flash = Flash {
        work: OrderWork::new(bmc, fence, (power, order)),
        update,
        patience,
        former_version: order.former_version.clone(),
        kind: ComponentKind::named(&update.component),
        refused_logins: 0,
        may_run: order.step.is_some(),
        doubt: None,
    };
    let result = flash.run(order.step, source).await;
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

struct Flash<'a, C, F> {
    work: OrderWork<'a, C, F>,
    update: &'a FirmwareUpdate,
    patience: Patience,
    former_version: Option<String>,
    /// None until the component has been read.
    kind: Option<ComponentKind>,
    refused_logins: u32,
    /// As [`Power::may_flash`].
    may_run: bool,
    /// Why it is not known whether the BMC has accepted the update.
    doubt: Option<String>,
}

impl<C: Flasher, F: Notes> Flash<'_, C, F> {
    async fn run(&mut self, last: Option<PowerStep>, source: &ImageSource) -> Result<String, Stop> {
        let FirmwareUpdate {
            component: name,
            version: wanted,
            ..
        } = self.update;
        if last.is_none() {
            let present = self.present_component().await?;
            if present.has_version(wanted) {
                return Ok(format!("{name} had version {} already", present.version()));
            }
            self.start(&present, source).await?;
        }
        let mut has_restarted = last > Some(PowerStep::Flash);
        if has_restarted {
            self.work.restart(last).await?;
        }
        let updated = loop {
            match self.follow(has_restarted).await? {
                Some(updated) => break updated,
                None if self.work.is(PowerState::Off) => self.work.reach(PowerState::On).await?,
                None => self.work.restart(last).await?,
            }
            has_restarted = true;
        };
        self.end().await?;
        let version = updated.version();
        Ok(match updated.has_version(wanted) {
            true => format!("{name} has version {version}"),
            false => format!(
                "{name} has version {version}, although {wanted} was expected; the same request would flash it again"
            ),
        })
    }

    async fn component(&mut self) -> Result<Option<Component>, BmcProblem> {
        let found = self.work.bmc.component(&self.update.component).await?;
        self.kind = self.kind.or(found.as_ref().map(|component| component.kind));
        Ok(found)
    }

    async fn present_component(&mut self) -> Result<Component, Stop> {
        self.work.settle().await?;
        match self.component().await {
            Ok(Some(component)) => Ok(component),
            Ok(None) => Err(failed(format!(
                "the BMC lists no component `{}`; see `muster machines firmware list`",
                self.update.component
            ))),
            Err(problem) => Err(failed(problem.detail)),
        }
    }

    async fn start(&mut self, present: &Component, source: &ImageSource) -> Result<(), Stop> {
        let request = self.work.bmc.prepare_flash(present, source).await;
        let request = request.map_err(|problem| failed(problem.detail))?;
        self.former_version = Some(present.version());
        // Without this note, the next leader waits for the expected version.
        let note = ChangeNote::FormerVersion(present.version());
        let _ = self.work.fence.note(note).await;
        let permit = self.work.permit(PowerStep::Flash).await?;
        self.may_run = true;
        let refusal = match self.work.bmc.flash(request, permit).await {
            Ok(task) => {
                self.work.task = task;
                self.work.note_task().await;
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

    /// The version counts only once the task has stopped working.
    async fn look(
        &mut self,
        progress: &mut UpdateProgress<'_>,
    ) -> Result<UpdateVerdict, BmcProblem> {
        let task = self.work.follow_task().await?;
        progress.observe(
            &task,
            self.work.steady_state(),
            self.work.bmc.boot_progress(),
        );
        let component = match task {
            TaskState::Failed(why) => return Ok(UpdateVerdict::Failed(why)),
            TaskState::Running => None,
            TaskState::Staged if self.kind.is_some() => None,
            _ => self.component().await?,
        };
        Ok(progress.judge(&task, component, self.kind))
    }

    /// Whether to go on after a problem. A BMC can refuse a good login while it updates itself.
    async fn outlasts(&mut self, problem: &BmcProblem) -> bool {
        let may_be_bmc = self.kind.is_none_or(|kind| kind == ComponentKind::Bmc);
        if problem.cause == BmcCause::Login && may_be_bmc && self.refused_logins < REFUSED_LOGINS.0
        {
            self.refused_logins += 1;
            sleep(REFUSED_LOGINS.1).await;
            self.work.bmc.allow_one_login();
            return true;
        }
        may_pass(problem)
    }

    /// Returns the updated component. None if the machine must be restarted first, which is asked for only once.
    async fn follow(&mut self, has_restarted: bool) -> Result<Option<Component>, Stop> {
        let (update, former) = (self.update, self.former_version.clone());
        let versions = (former.as_deref(), update.version.as_str());
        let guard = RestartGuard::new(self.work.bmc.boot_progress(), self.work.is_resumed);
        let mut progress = UpdateProgress::new(versions, self.patience, guard, has_restarted);
        loop {
            sleep(self.patience.look).await;
            let said = match self.look(&mut progress).await {
                Ok(UpdateVerdict::Updated(component)) => return Ok(Some(component)),
                Ok(UpdateVerdict::Restart) => return Ok(None),
                Ok(UpdateVerdict::Confirming) => continue,
                Ok(UpdateVerdict::Waiting(said)) => said,
                Ok(UpdateVerdict::Failed(why)) => {
                    self.end().await?;
                    return Err(failed(why));
                }
                Err(problem) if self.outlasts(&problem).await => {
                    progress.miss_look();
                    problem.detail
                }
                Err(problem) => return Err(problem.into()),
            };
            if progress.is_overdue() {
                return Err(Stop::Ended(PowerPhase::Unknown, said));
            }
        }
    }
}
