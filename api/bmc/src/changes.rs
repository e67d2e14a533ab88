//! What a [`Session`] can do only by Redfish: BIOS settings, firmware updates and virtual media.

use muster_model::{
    BiosSettings, BmcCause, BmcProblem, Power, PowerAction, PowerOrder, PowerPhase,
};

use crate::order::{Configurable as _, Ending, Firmware, Notes, carry_out, configure};
use crate::{Driver, Session, problem};

/// Why a change cannot be made by IPMI.
pub const NEEDS_REDFISH: &str = "this needs Redfish, but the BMC is used by IPMI; run `muster machines bmc set` with an https:// address";

impl Session {
    /// The BIOS settings that are in effect, without passwords. Read the status first.
    pub async fn bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        match &mut self.0 {
            Driver::Redfish(redfish) => redfish.bios().await,
            Driver::Ipmi(_) => Err(problem(BmcCause::Answer, NEEDS_REDFISH)),
        }
    }

    /// As [`carry_out`], for every kind of order. `url` is where the BMC finds its image or its ISO.
    pub async fn carry_out(
        &mut self,
        fence: &mut impl Notes,
        (power, order): (&Power, &PowerOrder),
        firmware: Firmware,
        url: &str,
    ) -> Option<Ending> {
        if order.change.is_none() && order.action != PowerAction::Eject {
            return carry_out(self, fence, (power, order), firmware).await;
        }
        match &mut self.0 {
            Driver::Redfish(redfish) => {
                configure(&mut **redfish, fence, (power, order), firmware, url).await
            }
            Driver::Ipmi(_) => Some(Ending::unstarted(power, NEEDS_REDFISH.to_owned())),
        }
    }
}

impl Ending {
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
