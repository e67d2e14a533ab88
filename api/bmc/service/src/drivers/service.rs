//! The drivers that can read the state of a machine, as BMCs for power actions.

use std::time::Duration;

use muster_bmc::order::{BmcControl, BmcStatus, Fence, Firmware, NotSet, Permit, Unsent};
use muster_storage::model::{BmcIdentity, BmcProblem, PowerStep};

use super::hook::{self, Hook};
use super::proxmox::Proxmox;

pub const NO_BOOT_DEVICE: &str =
    "a power driver cannot choose the boot device, so the network must come first";

#[allow(clippy::large_enum_variant)] // It is boxed as a whole.
pub enum DriverService {
    Hook(Hook),
    Proxmox(Proxmox),
}

impl BmcControl for DriverService {
    async fn status(&mut self) -> Result<BmcStatus, BmcProblem> {
        let state = match self {
            Self::Hook(hook) => hook.state().await?,
            Self::Proxmox(proxmox) => proxmox.state().await?,
        };
        Ok(BmcStatus {
            state,
            is_changing: false,
            identity: BmcIdentity::default(),
        })
    }

    fn busy_for(&self) -> Option<Duration> {
        None
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        Ok(matches!(self, Self::Hook(_)).then_some(hook::OFF_FOR))
    }

    async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        if let Self::Hook(hook) = self {
            hook.stay_off().await;
        }
        Ok(())
    }

    async fn send(&mut self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        match self {
            Self::Hook(hook) => hook.send(step, permit).await,
            Self::Proxmox(proxmox) => proxmox.send(step, permit).await,
        }
    }

    async fn boot_from_network(
        &mut self,
        _: Firmware,
        _: &mut impl Fence,
        _: &BmcIdentity,
    ) -> Result<(), NotSet> {
        Err(NotSet::Failed(NO_BOOT_DEVICE.to_owned()))
    }
}
