//! Applies BIOS settings, and boots from virtual media (ADR 35). The BMC gets the change while the machine still runs,
//! so that a refusal costs no downtime.

use std::mem::discriminant;

use muster_model::{
    BiosSettings, BmcChange, BmcIdentity, BmcProblem, Power, PowerOrder, PowerState, PowerStep,
    printable,
};
use tokio::time::{Instant, sleep};

use super::update::may_pass;
use super::{
    BootStage, Ending, Fence, Firmware, Flasher, NotSet, Notes, Patience, Pauses, Stop, TaskState,
    Work, failed, update_firmware,
};

/// How often a task is read that is not yet ready for the restart. Many never say that they are.
const STAGING_LOOKS: u32 = 6;

/// A request that does no harm if it is sent twice.
#[derive(Clone, Copy)]
pub(crate) enum Setting<'a> {
    /// These values from the next restart on.
    Bios(&'a BiosSettings),
    /// The ISO at this URL, in place of what is in the drive.
    Insert(&'a str),
    /// An empty drive, unless it has another ISO than this one.
    Eject(&'a str),
    /// One boot from the drive.
    BootFromCd(Firmware),
}

/// What these changes need of a BMC.
pub(crate) trait Configurable: Flasher {
    /// The BIOS settings that are in effect.
    fn bios(&mut self) -> impl Future<Output = Result<BiosSettings, BmcProblem>> + Send;

    /// Each of its requests takes a turn. Returns the path of a task, if there is one to wait for.
    fn set(
        &mut self,
        setting: Setting<'_>,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> impl Future<Output = Result<Option<String>, NotSet>> + Send;
}

/// As [`super::carry_out`], for an order with a change, or an eject. `url` is that of its image or its ISO.
pub(crate) async fn configure(
    controller: &mut impl Configurable,
    fence: &mut impl Notes,
    (power, order): (&Power, &PowerOrder),
    firmware: Firmware,
    url: &str,
) -> Option<Ending> {
    let mut work = Work::new(controller, fence, (power, order));
    let result = match order.change.as_deref() {
        Some(BmcChange::Firmware(update)) => {
            return update_firmware(
                work.controller,
                work.fence,
                (power, order),
                (update, url),
                Patience::USUAL,
            )
            .await;
        }
        Some(BmcChange::Bios(wanted)) => work.apply_bios(order, wanted).await,
        Some(BmcChange::VirtualMedia) => work.boot_iso(order.step, url, firmware).await,
        None => work.eject(url).await,
    };
    work.ending(result)
}

fn differing(wanted: &BiosSettings, present: &BiosSettings) -> BiosSettings {
    let mut differing = wanted.clone();
    differing.retain(|name, value| present.get(name) != Some(&*value));
    differing
}

/// Many BMCs accept any name and any type, and drop them at the restart.
fn check_known(wanted: &BiosSettings, present: &BiosSettings) -> Result<(), Stop> {
    let problems = Vec::from_iter(wanted.iter().filter_map(
        |(name, value)| match present.get(name) {
            None => Some(format!("the BIOS has no setting `{name}`")),
            Some(old) if old.is_null() || discriminant(old) == discriminant(value) => None,
            Some(old) => Some(format!(
                "`{name}` needs a value of the same type as {}",
                printable(&old.to_string())
            )),
        },
    ));
    match problems.is_empty() {
        true => Ok(()),
        false => Err(failed(format!(
            "{}; see `muster machines bios get`",
            problems.join("; ")
        ))),
    }
}

impl<C: Configurable, F: Notes> Work<'_, C, F> {
    /// Sends a setting until the BMC accepts or refuses it.
    async fn set(&mut self, setting: Setting<'_>) -> Result<Option<String>, Stop> {
        let mut pauses = Pauses::begin();
        loop {
            let set = self
                .controller
                .set(setting, &mut *self.fence, &self.power.identity)
                .await;
            let why = match set {
                Ok(task) => return Ok(task),
                Err(NotSet::NoTurn(why)) => return Err(self.without_turn(why)),
                Err(NotSet::Failed(why)) => return Err(failed(why)),
                Err(NotSet::NotYet(why)) => why,
            };
            if !self.pause(&why, &mut pauses).await? {
                return Err(failed(why));
            }
            self.look().await?;
        }
    }

    async fn apply_bios(
        &mut self,
        order: &PowerOrder,
        wanted: &BiosSettings,
    ) -> Result<String, Stop> {
        self.settle().await?;
        let mut task = order.task.clone();
        if order.step <= Some(PowerStep::Configure) && task.is_none() {
            let present = self.controller.bios().await;
            let present = present.map_err(|problem| failed(problem.detail))?;
            check_known(wanted, &present)?;
            let changes = differing(wanted, &present);
            if !changes.is_empty() {
                task = self.set(Setting::Bios(&changes)).await?;
                self.note_task(task.as_deref()).await;
            } else if order.step.is_none() {
                return Ok("the BIOS had these settings already".to_owned());
            }
        }
        self.await_staged(task.as_deref()).await?;
        self.restart(order.step).await.map_err(|stop| match stop {
            Stop::Ended(phase, why) => Stop::Ended(
                phase,
                format!("{why}; the settings stay pending until the next restart"),
            ),
            other => other,
        })?;
        self.await_bios(wanted, task.as_deref()).await?;
        Ok("the BIOS has the wanted settings after a restart".to_owned())
    }

    /// A job that the BMC has not scheduled yet would miss the restart.
    async fn await_staged(&mut self, task: Option<&str>) -> Result<(), Stop> {
        for _ in 0..STAGING_LOOKS {
            match self.look_at_task(task).await {
                Ok(TaskState::Failed(why)) => return Err(failed(why)),
                Ok(TaskState::Running) => sleep(Patience::USUAL.look).await,
                Ok(_) | Err(_) => break,
            }
        }
        Ok(())
    }

    /// Some BMCs show the new values while their task still writes them, so both count.
    async fn await_bios(&mut self, wanted: &BiosSettings, task: Option<&str>) -> Result<(), Stop> {
        let end = Instant::now() + Patience::USUAL.without_task;
        let mut applied_at = None;
        loop {
            sleep(Patience::USUAL.look).await;
            let why = match self.why_not_applied(wanted, task, &mut applied_at).await {
                Ok(None) => return Ok(()),
                Ok(Some(why)) => why,
                Err(Stop::Problem(problem)) if may_pass(&problem) => problem.detail,
                Err(stop) => return Err(stop),
            };
            if Instant::now() >= end {
                return Err(failed(format!("{why}; see `muster machines bios diff`")));
            }
        }
    }

    /// `applied_at` is since when the new values have shown outside a POST.
    async fn why_not_applied(
        &mut self,
        wanted: &BiosSettings,
        task: Option<&str>,
        applied_at: &mut Option<Instant>,
    ) -> Result<Option<String>, Stop> {
        match self.look_at_task(task).await? {
            TaskState::Failed(why) => Err(failed(why)),
            TaskState::Running | TaskState::Staged => Ok(Some(
                "the BMC's task has not ended after the restart".to_owned(),
            )),
            state @ (TaskState::Completed | TaskState::Unknown) => {
                let present = self.controller.bios().await?;
                let names = Vec::from_iter(differing(wanted, &present).into_keys());
                if !names.is_empty() {
                    let names = names.join(", ");
                    return Ok(Some(format!(
                        "after the restart, the BIOS has not taken {names}"
                    )));
                }
                let has_ended = state == TaskState::Completed || self.has_left_post(applied_at);
                Ok((!has_ended).then(|| "the BIOS may still be applying the settings".to_owned()))
            }
        }
    }

    /// A job may run whose task is not known, as after a lost answer. It ends before the OS starts.
    fn has_left_post(&self, applied_at: &mut Option<Instant>) -> bool {
        match self.controller.boot_progress().stage {
            BootStage::Booted => true,
            BootStage::Post => {
                *applied_at = None;
                false
            }
            BootStage::Unknown => {
                applied_at.get_or_insert_with(Instant::now).elapsed() >= Patience::USUAL.quiet
            }
        }
    }

    async fn boot_iso(
        &mut self,
        last: Option<PowerStep>,
        url: &str,
        firmware: Firmware,
    ) -> Result<String, Stop> {
        self.settle().await?;
        if last <= Some(PowerStep::Configure) {
            self.set(Setting::Insert(url)).await?;
        }
        if last < Some(PowerStep::On) {
            self.reach(PowerState::Off).await?;
        }
        if !self.is(PowerState::On) {
            self.set(Setting::BootFromCd(firmware)).await?;
        }
        self.reach(PowerState::On).await?;
        Ok("it is on, and boots from virtual media".to_owned())
    }

    async fn eject(&mut self, url: &str) -> Result<String, Stop> {
        self.look().await?;
        self.set(Setting::Eject(url)).await?;
        Ok("its ISO is ejected".to_owned())
    }
}
