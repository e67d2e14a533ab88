//! What a [`BmcSession`] can do only by Redfish: BIOS settings, firmware updates, virtual media, passwords and RAID volumes.

use std::path::PathBuf;

use muster_model::{
    BiosSettings, BmcCause, BmcProblem, Cleanup, Power, PowerAction, PowerOrder, PowerPhase,
};

use crate::order::{
    Fence, Firmware, NewPassword, Notes, OrderEnding, carry_out, change_password, clean_up,
    configure, power_on_again,
};
use crate::raid::RaidController;
use crate::{BmcSession, Driver, problem};

/// Why a change cannot be made by IPMI.
pub const NEEDS_REDFISH: &str = "this needs Redfish, but the BMC is used by IPMI; run `muster machines bmc set` with an https:// address";

/// Where a firmware image or an ISO comes from.
#[derive(Clone, Debug, Default)]
pub struct ImageSource {
    /// Where the BMC fetches it, by HTTP or HTTPS. The last segment is the name of the file.
    pub url: String,
    /// The image on the disk of this node, for an upload.
    pub file: Option<PathBuf>,
}

impl BmcSession {
    /// The BIOS settings that are in effect, without passwords. Read the status first.
    pub async fn bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => Ok(redfish.read_bios().await?.present),
            Driver::Ipmi(_) => Err(problem(BmcCause::Answer, NEEDS_REDFISH)),
        }
    }

    /// The BIOS settings that the next restart will change, without passwords. Read the status first.
    pub async fn pending_bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.read_pending_bios().await,
            Driver::Ipmi(_) => Err(problem(BmcCause::Answer, NEEDS_REDFISH)),
        }
    }

    /// The RAID controllers of the machine. Read the status first.
    pub async fn storage(&mut self) -> Result<Vec<RaidController>, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.read_storage().await,
            Driver::Ipmi(_) => Err(problem(BmcCause::Answer, NEEDS_REDFISH)),
        }
    }

    /// As [`carry_out`], for an order that changes the password. `new` says why there is none, if so.
    pub async fn change_password(
        &mut self,
        fence: &mut impl Notes,
        (power, order): (&Power, &PowerOrder),
        new: Result<&NewPassword, &BmcProblem>,
    ) -> Option<OrderEnding> {
        match &mut self.0 {
            Driver::Redfish(redfish) => {
                change_password(&mut **redfish, fence, (power, order), new).await
            }
            Driver::Ipmi(_) => Some(OrderEnding::unstarted(power, NEEDS_REDFISH.to_owned())),
        }
    }

    /// Undoes what a failed or cancelled action has left behind. None if this node did not get a turn.
    pub async fn clean_up(
        &mut self,
        fence: &mut impl Fence,
        power: &Power,
        cleanup: &Cleanup,
        source: &ImageSource,
    ) -> Option<OrderEnding> {
        match &mut self.0 {
            Driver::Redfish(redfish) => {
                clean_up(&mut **redfish, fence, power, cleanup, source).await
            }
            Driver::Ipmi(_) => power_on_again(self, fence, power, cleanup).await,
        }
    }

    /// As [`carry_out`], for every other kind of order.
    pub async fn carry_out(
        &mut self,
        fence: &mut impl Notes,
        (power, order): (&Power, &PowerOrder),
        firmware: Firmware,
        source: &ImageSource,
    ) -> Option<OrderEnding> {
        if order.change.is_none() && order.action != PowerAction::Eject {
            return carry_out(self, fence, (power, order), firmware).await;
        }
        match &mut self.0 {
            Driver::Redfish(redfish) => {
                configure(&mut **redfish, fence, (power, order), firmware, source).await
            }
            Driver::Ipmi(_) => Some(OrderEnding::unstarted(power, NEEDS_REDFISH.to_owned())),
        }
    }
}

impl OrderEnding {
    /// The end of an order that this node cannot work on at all.
    pub fn unstarted(power: &Power, why: String) -> Self {
        let phase = match power.may_flash {
            true => PowerPhase::Unknown,
            false => PowerPhase::Failed,
        };
        Self {
            phase,
            why,
            status: None,
            problem: None,
        }
    }
}
