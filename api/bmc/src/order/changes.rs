//! What BIOS settings and virtual media need of a BMC (ADR 35). The BMC gets a change while the machine still runs, so
//! that a refusal costs no downtime.

use muster_model::{BiosSettings, BmcChange, BmcProblem, Power, PowerOrder, PowerStep};
use serde_json::Value;

use super::{
    Fence, Firmware, Flasher, NotSet, Notes, OrderEnding, OrderWork, Patience, Pauses, Stop, Turns,
    Volumes, failed, update_firmware,
};
use crate::ImageSource;

/// What a BMC reports of the BIOS.
pub(crate) struct Bios {
    /// The settings that are in effect, without passwords.
    pub present: BiosSettings,
    /// The result of the last time that the BIOS applied settings. It can be years old, so only a change counts.
    pub last_result: Value,
    /// What it has refused then.
    pub refusal: Option<String>,
    /// The settings that it resets when it has acted on them, each as `NAME=VALUE`, or as `NAME` for all values.
    pub one_time_settings: Vec<String>,
}

impl Bios {
    /// Whether it is not expected to show this value after it has applied it.
    pub fn resets(&self, name: &str, value: &Value) -> bool {
        self.one_time_settings
            .iter()
            .any(|setting| match setting.split_once('=') {
                Some((listed, only)) => listed == name && *value == only,
                None => setting == name,
            })
    }
}

/// A request that does no harm if it is sent twice.
#[derive(Clone, Copy)]
pub(crate) enum Setting<'a> {
    /// These values from the next restart on.
    Bios(&'a BiosSettings),
    /// These present values in place of pending ones.
    RestoreBios(&'a BiosSettings),
    /// The deletion of the waiting task or job with this path.
    DeleteTask(&'a str),
    /// The ISO at this URL, in place of what is in the drive.
    Insert(&'a str),
    /// The same, unless the drive has it already.
    KeepInserted(&'a str),
    /// An empty drive, unless it has another ISO than this one.
    Eject(&'a str),
    /// One boot from the drive.
    BootFromCd(Firmware),
}

/// What these changes need of a BMC.
pub(crate) trait Configurable: Flasher {
    fn bios(&mut self) -> impl Future<Output = Result<Bios, BmcProblem>> + Send;

    /// The pending BIOS settings that differ from the present ones.
    fn pending_bios(&mut self) -> impl Future<Output = Result<BiosSettings, BmcProblem>> + Send;

    /// Refuses changes of the BIOS that are known not to work. It only reads.
    fn check_bios(
        &mut self,
        changes: &BiosSettings,
    ) -> impl Future<Output = Result<(), BmcProblem>> + Send;

    /// The path of a job for BIOS settings that has not ended, if the BMC lists such jobs.
    fn open_bios_job(&mut self) -> impl Future<Output = Result<Option<String>, BmcProblem>> + Send;

    /// Whether the last status has shown that the next boot is from the CD.
    fn boots_from_cd(&self) -> bool;

    /// Each of its requests takes a turn. Returns the path of a task, if there is one to wait for.
    fn set(
        &mut self,
        setting: Setting<'_>,
        turns: &mut Turns<'_, impl Fence>,
    ) -> impl Future<Output = Result<Option<String>, NotSet>> + Send;
}

/// As [`super::carry_out`], for an order with a change, or an eject.
pub(crate) async fn configure(
    bmc: &mut impl Volumes,
    fence: &mut impl Notes,
    (power, order): (&Power, &PowerOrder),
    firmware: Firmware,
    source: &ImageSource,
) -> Option<OrderEnding> {
    let mut work = OrderWork::new(bmc, fence, (power, order));
    let result = match order.change.as_deref() {
        Some(BmcChange::Firmware(update)) => {
            return update_firmware(
                work.bmc,
                work.fence,
                (power, order),
                (update, source),
                Patience::USUAL,
            )
            .await;
        }
        Some(BmcChange::Bios(wanted)) => work.apply_bios(order.step, wanted).await,
        Some(BmcChange::VirtualMedia) => work.boot_iso(order.step, &source.url, firmware).await,
        Some(BmcChange::Raid(change)) => work.apply_raid(order, change).await,
        Some(BmcChange::NewPassword | BmcChange::OwnPassword) => {
            Err(failed("no new password was generated"))
        }
        None => work.eject(&source.url).await,
    };
    work.ending(result)
}

impl<C: Configurable, F: Fence> OrderWork<'_, C, F> {
    pub(super) async fn try_to_set(
        &mut self,
        setting: Setting<'_>,
        step: PowerStep,
    ) -> Result<Option<String>, NotSet> {
        let mut turns = Turns {
            fence: &mut *self.fence,
            step,
            identity: &self.power.identity,
        };
        self.bmc.set(setting, &mut turns).await
    }

    /// Sends a setting, in turns for this step, until the BMC accepts or refuses it.
    pub(super) async fn set(
        &mut self,
        setting: Setting<'_>,
        step: PowerStep,
    ) -> Result<Option<String>, Stop> {
        let mut pauses = Pauses::begin();
        loop {
            let why = match self.try_to_set(setting, step).await {
                Ok(task) => return Ok(task),
                Err(NotSet::NoTurn(why)) => return Err(self.without_turn(why)),
                Err(NotSet::Failed(why)) => return Err(failed(why)),
                Err(NotSet::NotYet(why)) => why,
                Err(NotSet::Unanswered(why)) => {
                    if let Setting::Bios(values) = setting
                        && self.await_late_bios(values).await?
                    {
                        return Ok(self.bmc.open_bios_job().await.unwrap_or_default());
                    }
                    why
                }
            };
            if !self.pause(&why, &mut pauses).await? {
                return Err(failed(why));
            }
            self.look().await?;
        }
    }
}
