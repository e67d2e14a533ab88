//! Boots a machine from virtual media. What the BMC can refuse is sent before the machine is powered off.

use muster_model::{PowerState, PowerStep};

use super::{Configurable, Fence, Firmware, NotSet, OrderWork, Setting, Stop, failed};

impl<C: Configurable, F: Fence> OrderWork<'_, C, F> {
    pub(super) async fn boot_iso(
        &mut self,
        last: Option<PowerStep>,
        url: &str,
        firmware: Firmware,
    ) -> Result<String, Stop> {
        self.settle().await?;
        let mut is_boot_set = false;
        if let Some(step) = last.filter(|step| *step > PowerStep::Configure) {
            // The drive may have the URL of a node that has died.
            self.set(Setting::KeepInserted(url), step).await?;
        } else {
            self.set(Setting::Insert(url), PowerStep::Configure).await?;
            is_boot_set = !self.is(PowerState::Off) && self.try_boot_from_cd(firmware).await?;
        }
        if last < Some(PowerStep::On) {
            self.reach(PowerState::Off).await?;
        }
        // A machine that was booting may have used the override up.
        is_boot_set &= self.bmc.boots_from_cd();
        if !is_boot_set && !self.is(PowerState::On) {
            self.set(Setting::BootFromCd(firmware), PowerStep::On)
                .await?;
        }
        self.reach(PowerState::On).await?;
        Ok("it is on, and boots from virtual media".to_owned())
    }

    /// False if the BMC cannot take the override now. During a POST, many take it only after a power-off.
    async fn try_boot_from_cd(&mut self, firmware: Firmware) -> Result<bool, Stop> {
        match self
            .try_to_set(Setting::BootFromCd(firmware), PowerStep::Configure)
            .await
        {
            Ok(_) => Ok(true),
            Err(NotSet::NoTurn(why)) => Err(self.without_turn(why)),
            Err(NotSet::Failed(why)) if !self.is_in_post() => {
                Err(failed(format!("{why}; the machine was not powered off")))
            }
            Err(NotSet::Failed(_) | NotSet::NotYet(_) | NotSet::Unanswered(_)) => Ok(false),
        }
    }

    pub(super) async fn eject(&mut self, url: &str) -> Result<String, Stop> {
        self.look().await?;
        self.set(Setting::Eject(url), PowerStep::Configure).await?;
        Ok("its ISO is ejected".to_owned())
    }
}
