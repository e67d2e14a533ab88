//! Undoes what a failed or cancelled action has left behind (ADR 35). A part that fails does not stop the others.

use muster_model::{Cleanup, Power, PowerState};

use super::shutdown::SHUTDOWN;
use super::{BmcControl, Fence, OrderEnding, OrderWork, Stop, Volumes, failed};
use crate::ImageSource;

/// The part of a clean-up that any BMC can do. None if this node did not get the turn.
pub async fn power_on_again(
    bmc: &mut impl BmcControl,
    fence: &mut impl Fence,
    power: &Power,
    cleanup: &Cleanup,
) -> Option<OrderEnding> {
    let work = OrderWork::for_cleanup(bmc, fence, power, cleanup);
    work.finish_cleanup(cleanup, Outcomes::default()).await
}

/// The power comes last, because a start would apply pending settings, or boot the ISO.
pub(crate) async fn clean_up(
    bmc: &mut impl Volumes,
    fence: &mut impl Fence,
    power: &Power,
    cleanup: &Cleanup,
    source: &ImageSource,
) -> Option<OrderEnding> {
    let mut work = OrderWork::for_cleanup(bmc, fence, power, cleanup);
    let mut outcomes = Outcomes::default();
    if !cleanup.bios.is_empty() {
        if cleanup.is_in_doubt {
            // If the BMC cannot be read, the withdrawal says so.
            let _ = work.await_late_bios(&cleanup.bios).await;
        }
        outcomes.add(work.withdraw_bios(&cleanup.bios).await)?;
    }
    if cleanup.raid {
        outcomes.add(work.withdraw_raid(cleanup.is_in_doubt).await)?;
    }
    let may_apply_settings = outcomes.has_failure;
    if cleanup.media {
        outcomes.add(work.eject(&source.url).await)?;
    }
    if may_apply_settings && cleanup.power_on {
        outcomes.add(Err(failed(
            "the machine was not powered on, because that could apply the settings",
        )))?;
        return work.end_cleanup(&outcomes);
    }
    work.finish_cleanup(cleanup, outcomes).await
}

/// How the parts of a clean-up have ended.
#[derive(Default)]
struct Outcomes {
    texts: Vec<String>,
    has_failure: bool,
}

impl Outcomes {
    /// None if this node did not get the turn.
    fn add(&mut self, outcome: Result<String, Stop>) -> Option<()> {
        self.has_failure |= outcome.is_err();
        self.texts.push(match outcome {
            Ok(text) | Err(Stop::Ended(_, text)) => text,
            Err(Stop::Problem(problem)) => problem.detail,
            Err(Stop::Lost) => return None,
        });
        self.texts.dedup();
        Some(())
    }
}

impl<'a, C: BmcControl, F: Fence> OrderWork<'a, C, F> {
    fn for_cleanup(bmc: &'a mut C, fence: &'a mut F, power: &Power, cleanup: &Cleanup) -> Self {
        Self {
            bmc,
            fence,
            power: power.clone(),
            is_resumed: true,
            task: cleanup.task.clone(),
            status: None,
        }
    }

    async fn finish_cleanup(
        mut self,
        cleanup: &Cleanup,
        mut outcomes: Outcomes,
    ) -> Option<OrderEnding> {
        if cleanup.power_on {
            outcomes.add(self.run_again(cleanup.awaits_off).await)?;
        }
        self.end_cleanup(&outcomes)
    }

    fn end_cleanup(self, outcomes: &Outcomes) -> Option<OrderEnding> {
        let text = outcomes.texts.join("; ");
        self.ending(match outcomes.has_failure {
            true => Err(failed(text)),
            false => Ok(text),
        })
    }

    async fn run_again(&mut self, awaits_off: bool) -> Result<String, Stop> {
        self.settle().await?;
        if awaits_off && !self.is(PowerState::Off) {
            self.watch(PowerState::Off, SHUTDOWN, "a shutdown was sent")
                .await?;
        }
        if self.is(PowerState::On) {
            return Ok("it is on".to_owned());
        }
        self.reach(PowerState::On).await?;
        Ok("it is on again".to_owned())
    }
}
