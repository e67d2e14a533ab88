//! Sends the requests that may be repeated. Each takes a turn of its own.

use http::Method;
use muster_model::{BiosSettings, BmcProblem};
use serde_json::Value;

use super::Redfish;
use super::boot::boots_from;
use super::client::{FoundResource, RedfishChange};
use super::link::{RedfishAnswer, Timeouts};
use crate::order::{Bios, Configurable, Fence, NotSet, Setting, Turns};

/// The values of `If-Match` to try. BMCs differ in which they want.
pub fn conditions(read: Option<&RedfishAnswer>) -> Vec<Option<String>> {
    let etag = read.and_then(|read| read.header("etag").or(read.body["@odata.etag"].as_str()));
    let strong = etag.and_then(|it| it.strip_prefix("W/"));
    let tags = etag.into_iter().chain(strong).map(|it| Some(it.to_owned()));
    tags.chain([None, Some("*".to_owned())]).collect()
}

impl Redfish {
    /// Sends one request in one turn. The answer may be an error.
    pub(super) async fn send_in_turn(
        &mut self,
        change: &RedfishChange,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<RedfishAnswer, NotSet> {
        self.client.get_ready().await?;
        let permit = turns.take().await?;
        Ok(self.client.change(change, permit, Timeouts::CHANGE).await?)
    }

    /// Patches a path, of which `read` has the ETag. The answer may be an error.
    pub(super) async fn try_patch(
        &mut self,
        path: &str,
        read: Option<&RedfishAnswer>,
        body: &Value,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<RedfishAnswer, NotSet> {
        let mut change = RedfishChange::repeatable(Method::PATCH, path, body.clone());
        let mut unmet = String::new();
        for if_match in conditions(read) {
            change.if_match = if_match;
            let answer = self.send_in_turn(&change, turns).await?;
            if !answer.is_unmet() {
                return Ok(answer);
            }
            unmet = answer.told();
        }
        Err(NotSet::Failed(unmet))
    }

    pub(super) async fn patch(
        &mut self,
        resource: &FoundResource,
        body: &Value,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let answer = self
            .try_patch(&resource.path, Some(&resource.answer), body, turns)
            .await?;
        Ok(self.judge(&answer)?)
    }
}

impl Configurable for Redfish {
    async fn bios(&mut self) -> Result<Bios, BmcProblem> {
        self.read_bios().await
    }

    async fn pending_bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        self.read_pending_bios().await
    }

    async fn check_bios(&mut self, changes: &BiosSettings) -> Result<(), BmcProblem> {
        self.check_readable(changes).await?;
        self.check_shutdown().await?;
        let bios = self.find_bios().await?.answer.body;
        self.registry(&bios)
            .await
            .check(changes, &bios["Attributes"])
    }

    async fn open_bios_job(&mut self) -> Result<Option<String>, BmcProblem> {
        self.find_bios_job().await
    }

    fn boots_from_cd(&self) -> bool {
        boots_from(&self.cd_target(), &self.system)
    }

    async fn set(
        &mut self,
        setting: Setting<'_>,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<Option<String>, NotSet> {
        match setting {
            Setting::Bios(changes) => return self.set_bios(changes, turns).await,
            Setting::RestoreBios(present) => self.restore_bios(present, turns).await?,
            Setting::DeleteTask(path) => self.delete_task(path, turns).await?,
            Setting::KeepInserted(url) if self.has_iso(url).await? => {}
            Setting::Insert(url) | Setting::KeepInserted(url) => {
                self.insert_iso(url, turns).await?
            }
            Setting::Eject(url) => self.eject_iso(url, turns).await?,
            Setting::BootFromCd(firmware) => self.boot_from_cd(firmware, turns).await?,
        }
        Ok(None)
    }
}
