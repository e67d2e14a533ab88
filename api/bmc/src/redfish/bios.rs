//! Reads BIOS settings, and writes them to their settings object (DSP0266, "Settings resource").

use muster_model::{BiosSettings, BmcProblem, is_bios_password};
use serde_json::{Value, json};

use super::client::FoundResource;
use super::link::RedfishAnswer;
use super::messages::{is_refusal, messages_in, text_of};
use super::quirks::has_any;
use super::tasks::task_of;
use super::{Redfish, linked, lists, nonsense, unsupported};
use crate::order::{Bios, Fence, NotSet, TaskState, Turns};

const SETTINGS: &str = "@Redfish.Settings";

/// How many of the newest jobs are searched for an open one.
const JOBS_MAX: usize = 32;

fn settings_in(resource: &Value) -> Option<BiosSettings> {
    let mut settings = BiosSettings::from_iter(resource["Attributes"].as_object()?.clone());
    settings.retain(|name, _| !is_bios_password(name));
    Some(settings)
}

fn named_settings(bios: &FoundResource) -> Option<String> {
    linked(&bios.answer.body[SETTINGS]["SettingsObject"])
}

impl Redfish {
    pub(super) async fn find_bios(&mut self) -> Result<FoundResource, BmcProblem> {
        let path = linked(&self.system["Bios"])
            .ok_or_else(|| unsupported("the BMC offers no BIOS settings"))?;
        self.client.get(&path).await
    }

    pub(crate) async fn read_bios(&mut self) -> Result<Bios, BmcProblem> {
        let bios = self.find_bios().await?.answer.body;
        let result = &bios[SETTINGS];
        let refusal = messages_in(result)
            .iter()
            .find(|message| is_refusal(message));
        Ok(Bios {
            present: settings_in(&bios).ok_or_else(|| nonsense("its BIOS has no attributes"))?,
            last_result: json!([result["Time"], result["Messages"]]),
            refusal: refusal.and_then(text_of).map(|text| self.masked(text)),
            one_time_settings: self.known_quirks().one_time_settings,
        })
    }

    /// Where the settings object is if the BMC does not name it.
    async fn unnamed_settings(&mut self, bios: &FoundResource) -> Result<String, BmcProblem> {
        let below = self.quirks().await?.settings;
        Ok(bios.path.trim_end_matches('/').to_owned() + below.as_deref().unwrap_or("/SD"))
    }

    /// Some BMCs list all settings as pending, some only the changed ones, and some have no object without a change.
    pub async fn read_pending_bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        let bios = self.find_bios().await?;
        let object = match named_settings(&bios) {
            Some(path) => self.client.content(Some(path)).await?,
            None => {
                let path = self.unnamed_settings(&bios).await?;
                self.client.optional(Some(path)).await?
            }
        };
        let present = &bios.answer.body["Attributes"];
        let mut pending = settings_in(&object).unwrap_or_default();
        pending.retain(|name, value| !value.is_null() && present[name] != *value);
        Ok(pending)
    }

    /// Some BMCs take changes only in the settings object, and others only in the BIOS itself, whatever they link.
    async fn patch_bios(
        &mut self,
        bios: &FoundResource,
        body: &Value,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<RedfishAnswer, NotSet> {
        let (own, unnamed) = (bios.path.clone(), self.unnamed_settings(bios).await?);
        let places = match named_settings(bios) {
            Some(named) => [named, own],
            None if self.known_quirks().settings.is_some() => [unnamed, own],
            None => [own, unnamed],
        };
        let mut refusal = String::new();
        for place in places {
            let found = self.client.find(&place).await?;
            let (path, read) =
                found.map_or((place, None), |found| (found.path, Some(found.answer)));
            let answer = self.try_patch(&path, read.as_ref(), body, turns).await?;
            if !matches!(answer.status.as_u16(), 404 | 405) {
                self.judge(&answer)?;
                return Ok(answer);
            }
            refusal = answer.told();
        }
        Err(NotSet::Failed(format!(
            "the BIOS settings cannot be changed: {refusal}"
        )))
    }

    /// Sends all changes in one request, because the job for one request can block the next.
    pub(super) async fn set_bios(
        &mut self,
        changes: &BiosSettings,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<Option<String>, NotSet> {
        let bios = self.find_bios().await?;
        let mut body = json!({"Attributes": changes});
        // Some BMCs apply nothing without it, and others refuse it.
        if lists(
            &bios.answer.body[SETTINGS]["SupportedApplyTimes"],
            "OnReset",
        ) {
            body["@Redfish.SettingsApplyTime"] = json!({"ApplyTime": "OnReset"});
        }
        let mut coming = settings_in(&bios.answer.body).unwrap_or_default();
        coming.extend(self.read_pending_bios().await?);
        let was_pending = changes
            .iter()
            .all(|(name, value)| coming.get(name) == Some(value));
        match self.patch_bios(&bios, &body, turns).await {
            Ok(answer) => Ok(task_of(&answer)),
            // An earlier try has arrived, and its job blocks this one.
            Err(NotSet::Failed(_) | NotSet::NotYet(_) | NotSet::Unanswered(_)) if was_pending => {
                Ok(self.find_bios_job().await.unwrap_or_default())
            }
            Err(other) => Err(other),
        }
    }

    /// It names no apply time, so that the BMC makes no job.
    pub(super) async fn restore_bios(
        &mut self,
        present: &BiosSettings,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let bios = self.find_bios().await?;
        let body = json!({"Attributes": present});
        self.patch_bios(&bios, &body, turns).await.map(drop)
    }

    /// Refuses settings that the BIOS takes and never shows, because each apply would restart the machine for them.
    pub(super) async fn check_readable(
        &mut self,
        changes: &BiosSettings,
    ) -> Result<(), BmcProblem> {
        for (start, instead) in self.quirks().await?.write_only_settings {
            if let Some(name) = changes.keys().find(|name| name.starts_with(&start)) {
                return Err(unsupported(format!(
                    "the BIOS never shows the value of `{name}`, so Muster cannot tell when it is applied; use `{instead}` instead"
                )));
            }
        }
        Ok(())
    }

    pub(super) async fn find_bios_job(&mut self) -> Result<Option<String>, BmcProblem> {
        let words = self.quirks().await?.bios_job;
        self.find_open_job(&words).await
    }

    /// The path of a job that has not ended, and has one of these words in its name.
    pub(super) async fn find_open_job(
        &mut self,
        words: &[String],
    ) -> Result<Option<String>, BmcProblem> {
        let quirks = self.quirks().await?;
        let mut paths = self.client.members(quirks.jobs).await?;
        paths.sort();
        for mut path in paths.into_iter().rev().take(JOBS_MAX) {
            let job = self.client.optional(Some(path.clone())).await?;
            if has_any(&job["Name"], words)
                && matches!(
                    self.read_task(&mut path).await?,
                    TaskState::Staged | TaskState::Running
                )
            {
                return Ok(Some(path));
            }
        }
        Ok(None)
    }
}
