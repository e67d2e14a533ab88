//! Reads BIOS settings, and writes them to their settings object (DSP0266, "Settings resource").

use muster_model::{BiosSettings, BmcCause, BmcIdentity, BmcProblem, PowerStep, is_bios_password};
use serde_json::json;

use super::client::Found;
use super::update::{lists, task_of};
use super::{Redfish, linked, nonsense};
use crate::order::{Fence, NotSet};
use crate::problem;

impl Redfish {
    async fn find_bios(&mut self) -> Result<Found, BmcProblem> {
        let path = linked(&self.system["Bios"])
            .ok_or_else(|| problem(BmcCause::Answer, "the BMC offers no BIOS settings"))?;
        self.client.get(&path).await
    }

    pub(super) async fn read_bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        let bios = self.find_bios().await?.answer.body;
        let attributes = bios["Attributes"]
            .as_object()
            .ok_or_else(|| nonsense("its BIOS has no attributes"))?;
        let mut settings = BiosSettings::from_iter(attributes.clone());
        settings.retain(|name, _| !is_bios_password(name));
        Ok(settings)
    }

    /// Sends all changes in one request, because the job for one request can block the next.
    pub(super) async fn set_bios(
        &mut self,
        changes: &BiosSettings,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<Option<String>, NotSet> {
        let bios = self.find_bios().await?;
        let about = &bios.answer.body["@Redfish.Settings"];
        let path = linked(&about["SettingsObject"]).unwrap_or_else(|| bios.path.clone());
        let pending = self.client.get(&path).await?;
        let mut body = json!({"Attributes": changes});
        // Some BMCs apply nothing without it, and others refuse it.
        if lists(&about["SupportedApplyTimes"], "OnReset") {
            body["@Redfish.SettingsApplyTime"] = json!({"ApplyTime": "OnReset"});
        }
        let attributes = &pending.answer.body["Attributes"];
        let was_pending = changes
            .iter()
            .all(|(name, value)| attributes[name] == *value);
        match self
            .patch(&pending, &body, PowerStep::Configure, fence, identity)
            .await
        {
            Ok(answer) => Ok(task_of(&answer)),
            // An earlier try has arrived, and its job blocks this one.
            Err(NotSet::Failed(_) | NotSet::NotYet(_)) if was_pending => Ok(None),
            Err(other) => Err(other),
        }
    }
}
