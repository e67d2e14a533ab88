//! Applies BIOS settings, and withdraws pending ones. A job that runs is never disturbed.

use std::mem::discriminant;
use std::time::Duration;

use muster_model::{BiosSettings, BmcProblem, PowerState, PowerStep, printable};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::tasks::may_pass;
use super::{
    Bios, BootStage, Configurable, Fence, LATE, Notes, OrderWork, Patience, Setting, Stop,
    TaskState, failed,
};

/// How often a task is read that is not yet ready for the restart. Many never say that they are.
const STAGING_LOOKS: u32 = 6;

/// How long the values must stay old after a refusal. A BMC can show the result before the values.
const REFUSAL: Duration = Duration::from_secs(60);

const SEE_DIFF: &str = "see `muster machines bios diff`";

/// A BMC that refuses access to the BIOS can still be used for power, so this is not stored as its problem.
fn unusable(problem: BmcProblem) -> Stop {
    failed(problem.detail)
}

fn job_may_run() -> Stop {
    failed(format!(
        "the BMC's job for BIOS settings may be running, and was left alone; when it has ended, {SEE_DIFF}"
    ))
}

fn names(settings: &BiosSettings) -> String {
    Vec::from_iter(settings.keys().cloned()).join(", ")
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

/// What has been seen of the BIOS since the restart.
#[derive(Default)]
struct Readback {
    /// [`Bios::last_result`] before the restart.
    former_result: Option<Value>,
    /// Since when the new values have shown outside a POST.
    applied_at: Option<Instant>,
    refused_at: Option<Instant>,
    /// Since when the task has been completed while values are missing.
    completed_at: Option<Instant>,
    /// The wanted settings that the BIOS has acted on, and then reset.
    reset: BiosSettings,
}

impl Readback {
    /// Why these settings are missing. It is an error once the BIOS is known to have refused them.
    fn why_missing(
        &mut self,
        missing: &BiosSettings,
        bios: &Bios,
        stage: BootStage,
    ) -> Result<String, Stop> {
        let why = format!(
            "after the restart, the BIOS has not taken {}",
            names(missing)
        );
        let former = self
            .former_result
            .get_or_insert_with(|| bios.last_result.clone());
        let is_new = *former != bios.last_result && stage != BootStage::Post;
        let Some(refusal) = &bios.refusal else {
            return Ok(why);
        };
        let why = format!("{why} (its last result: {refusal})");
        match is_new && self.refused_at.get_or_insert_with(Instant::now).elapsed() >= REFUSAL {
            true => Err(failed(format!("{why}; {SEE_DIFF}"))),
            false => Ok(why),
        }
    }
}

impl<C: Configurable, F: Fence> OrderWork<'_, C, F> {
    pub(super) fn is_in_post(&self) -> bool {
        !self.is(PowerState::Off) && self.bmc.boot_progress().stage == BootStage::Post
    }

    async fn pending(&mut self) -> Result<BiosSettings, Stop> {
        self.bmc.pending_bios().await.map_err(unusable)
    }

    /// The state of the task, once it has had time to be scheduled.
    async fn await_staged(&mut self) -> Result<TaskState, BmcProblem> {
        for _ in 0..STAGING_LOOKS {
            match self.look_at_task().await? {
                TaskState::Running => sleep(Patience::USUAL.look).await,
                state => return Ok(state),
            }
        }
        Ok(TaskState::Running)
    }

    /// Deletes the task if it waits for a restart. It is an error if it runs, or is about to.
    pub(super) async fn delete_waiting_task(&mut self) -> Result<(), Stop> {
        let state = self.await_staged().await?;
        match (state, self.task.take()) {
            (TaskState::Staged | TaskState::NeedsReset, Some(path)) if !self.is_in_post() => self
                .set(Setting::DeleteTask(&path), PowerStep::Configure)
                .await
                .map(drop),
            (TaskState::Running | TaskState::Staged | TaskState::NeedsReset, _) => {
                Err(job_may_run())
            }
            _ => Ok(()),
        }
    }

    /// Those of these values that are pending.
    async fn pending_among(&mut self, values: &BiosSettings) -> Result<BiosSettings, Stop> {
        let mut pending = self.pending().await?;
        pending.retain(|name, value| values.get(name) == Some(&*value));
        Ok(pending)
    }

    /// Waits for values that were sent without an answer. False if none of them becomes pending.
    pub(super) async fn await_late_bios(&mut self, values: &BiosSettings) -> Result<bool, Stop> {
        let end = Instant::now() + LATE;
        loop {
            self.look().await?;
            // A BMC that still works on the change may not answer this.
            if self
                .pending_among(values)
                .await
                .is_ok_and(|pending| !pending.is_empty())
            {
                return Ok(true);
            }
            if Instant::now() >= end {
                return Ok(false);
            }
            sleep(Patience::USUAL.look).await;
        }
    }

    /// Withdraws these values where they are pending. What others have set stays.
    pub(super) async fn withdraw_bios(&mut self, values: &BiosSettings) -> Result<String, Stop> {
        self.look().await?;
        let pending = self.pending().await?;
        if self.task.is_none() && !pending.is_empty() && differing(&pending, values).is_empty() {
            self.task = self.bmc.open_bios_job().await.map_err(unusable)?;
        }
        self.delete_waiting_task().await?;
        let mut left = self.pending_among(values).await?;
        if !left.is_empty() {
            let mut present = self.bmc.bios().await.map_err(unusable)?.present;
            present.retain(|name, _| left.contains_key(name));
            self.set(Setting::RestoreBios(&present), PowerStep::Configure)
                .await?;
            left = self.pending_among(values).await?;
        }
        match left.is_empty() {
            true => Ok("its BIOS settings are no longer pending".to_owned()),
            false => Err(failed(format!(
                "the BMC keeps {} pending; discard that in the BMC before the next restart",
                names(&left)
            ))),
        }
    }
}

impl<C: Configurable, F: Notes> OrderWork<'_, C, F> {
    pub(super) async fn apply_bios(
        &mut self,
        last: Option<PowerStep>,
        wanted: &BiosSettings,
    ) -> Result<String, Stop> {
        self.settle().await?;
        if last <= Some(PowerStep::Configure) && self.task.is_none() {
            let needs_restart = self.stage_bios(wanted).await?;
            if !needs_restart && last.is_none() {
                return Ok("the BIOS had these settings already".to_owned());
            }
        }
        // A job that the BMC has not scheduled yet would miss the restart.
        match self.await_staged().await {
            Ok(TaskState::Failed(why) | TaskState::Abandoned(why)) => return Err(failed(why)),
            Ok(TaskState::Running) if last < Some(PowerStep::Shutdown) && self.is_in_post() => {
                return Err(job_may_run());
            }
            Ok(_) | Err(_) => {}
        }
        let before = self.bmc.bios().await.ok();
        let mut readback = Readback {
            former_result: before.map(|bios| bios.last_result),
            ..Readback::default()
        };
        self.restart(last).await.map_err(|stop| match stop {
            Stop::Ended(phase, why) => Stop::Ended(
                phase,
                format!("{why}; for settings that are still pending, {SEE_DIFF}"),
            ),
            other => other,
        })?;
        self.await_bios(wanted, &mut readback).await?;
        let mut why = "the BIOS has the wanted settings after a restart".to_owned();
        if !readback.reset.is_empty() {
            why += &format!(
                "; it has acted on {} and reset that, so each apply does it again",
                names(&readback.reset)
            );
        }
        Ok(why)
    }

    /// Sees to it that the BIOS has the wanted values after the next restart. False if it has them now.
    async fn stage_bios(&mut self, wanted: &BiosSettings) -> Result<bool, Stop> {
        let present = self.bmc.bios().await.map_err(unusable)?.present;
        check_known(wanted, &present)?;
        let mut changes = differing(wanted, &present);
        let mut pending = self.pending().await?;
        let has_foreign = pending.keys().any(|name| !wanted.contains_key(name));
        pending.retain(|name, _| wanted.contains_key(name));
        if changes.is_empty() {
            if !pending.is_empty() {
                self.withdraw_bios(&pending).await?;
            }
            return Ok(false);
        }
        self.bmc.check_bios(&changes).await.map_err(unusable)?;
        if self.is_resumed && pending.is_empty() {
            // The request of the former leader may still be on its way through the BMC.
            self.await_late_bios(&changes).await?;
        }
        if !pending.is_empty() && pending != changes && !has_foreign {
            // The job of an earlier request would block this one.
            self.task = self.bmc.open_bios_job().await.map_err(unusable)?;
            self.delete_waiting_task().await?;
        }
        let overruled = wanted
            .clone()
            .into_iter()
            .filter(|(name, _)| pending.contains_key(name));
        changes.extend(overruled);
        self.task = self
            .set(Setting::Bios(&changes), PowerStep::Configure)
            .await?;
        self.note_task().await;
        Ok(true)
    }

    /// Some BMCs show the new values while their task still writes them, so both count.
    async fn await_bios(
        &mut self,
        wanted: &BiosSettings,
        readback: &mut Readback,
    ) -> Result<(), Stop> {
        let end = Instant::now() + Patience::USUAL.without_task;
        loop {
            sleep(Patience::USUAL.look).await;
            let why = match self.why_not_applied(wanted, readback).await {
                Ok(None) => return Ok(()),
                Ok(Some(why)) => why,
                Err(Stop::Problem(problem)) if may_pass(&problem) => problem.detail,
                Err(stop) => return Err(stop),
            };
            if Instant::now() >= end {
                return Err(failed(format!("{why}; {SEE_DIFF}")));
            }
        }
    }

    async fn why_not_applied(
        &mut self,
        wanted: &BiosSettings,
        readback: &mut Readback,
    ) -> Result<Option<String>, Stop> {
        let has_completed = match self.follow_task().await? {
            TaskState::Failed(why) => return Err(failed(why)),
            TaskState::Running | TaskState::Staged => {
                return Ok(Some(
                    "the BMC's task has not ended after the restart".to_owned(),
                ));
            }
            TaskState::Completed => true,
            TaskState::NeedsReset
            | TaskState::NeedsOtherReset(_)
            | TaskState::Abandoned(_)
            | TaskState::Unknown => false,
        };
        let bios = self.bmc.bios().await?;
        // Only the completed job shows that a one-time setting was applied.
        let (reset, missing): (BiosSettings, BiosSettings) = differing(wanted, &bios.present)
            .into_iter()
            .partition(|(name, value)| has_completed && bios.resets(name, value));
        readback.reset = reset;
        if !missing.is_empty() {
            let stage = self.bmc.boot_progress().stage;
            let why = readback.why_missing(&missing, &bios, stage)?;
            let is_over = has_completed && stage != BootStage::Post;
            readback.completed_at = readback
                .completed_at
                .or(Some(Instant::now()))
                .filter(|_| is_over);
            return match readback
                .completed_at
                .is_some_and(|at| at.elapsed() >= Patience::USUAL.quiet)
            {
                true => Err(failed(format!(
                    "{why}, although its job is completed; {SEE_DIFF}"
                ))),
                false => Ok(Some(why)),
            };
        }
        let has_ended = has_completed || self.has_left_post(&mut readback.applied_at);
        Ok((!has_ended).then(|| "the BIOS may still be applying the settings".to_owned()))
    }

    /// A job may run whose task is not known, as after a lost answer. It ends before the OS starts.
    fn has_left_post(&self, applied_at: &mut Option<Instant>) -> bool {
        match self.bmc.boot_progress().stage {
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
}
