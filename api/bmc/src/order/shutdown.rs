//! Lets the OS of a machine shut down. This never cuts the power, however long the OS takes.

use std::time::Duration;

use muster_model::{PowerState, PowerStep};

use super::{BmcControl, Fence, OrderWork, Stop, Unsent, failed};

/// How long an OS may take to shut down.
pub(super) const SHUTDOWN: Duration = Duration::from_secs(600);

impl<C: BmcControl, F: Fence> OrderWork<'_, C, F> {
    /// `last` is the step at which this node has found the order.
    pub(super) async fn shut_down(&mut self, last: Option<PowerStep>) -> Result<(), Stop> {
        if self.is(PowerState::Off) {
            return Ok(());
        }
        let said = match last {
            Some(PowerStep::Shutdown) => "the shutdown may have been sent".to_owned(),
            _ => self.send_shutdown().await?,
        };
        self.watch(PowerState::Off, SHUTDOWN, &said).await?;
        match self.is(PowerState::Off) {
            true => Ok(()),
            false => Err(failed(format!(
                "{said}, but the machine is still on after {} minutes; its OS may ignore the power button",
                SHUTDOWN.as_secs() / 60
            ))),
        }
    }

    async fn send_shutdown(&mut self) -> Result<String, Stop> {
        let permit = self.permit(PowerStep::Shutdown).await?;
        match self.bmc.send(PowerStep::Shutdown, permit).await {
            Ok(()) => Ok("the BMC has accepted the shutdown".to_owned()),
            Err(Unsent::Error(why) | Unsent::Silent(why)) => Ok(why),
            Err(Unsent::Refused(problem)) => Err(failed(problem.detail)),
            Err(Unsent::Late) => Err(failed("the cluster was too slow, and no shutdown was sent")),
            Err(Unsent::Busy(why) | Unsent::TurnedAway(why)) => {
                Err(failed(format!("{why}, and has not accepted the shutdown")))
            }
        }
    }

    /// Shuts the machine down if it is on, and powers it on.
    pub(super) async fn restart(&mut self, last: Option<PowerStep>) -> Result<(), Stop> {
        self.settle().await?;
        if last < Some(PowerStep::On) {
            self.shut_down(last).await?;
        }
        self.reach(PowerState::On).await
    }
}
