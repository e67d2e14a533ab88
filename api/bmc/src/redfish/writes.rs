//! Sends the requests that may be repeated. Each takes a turn of its own.

use http::Method;
use muster_model::{BiosSettings, BmcIdentity, BmcProblem, PowerStep};
use serde_json::Value;

use super::Redfish;
use super::client::{Change, Found};
use super::link::Answer;
use crate::order::{Configurable, Fence, NotSet, Permit, Setting};

/// The values of `If-Match` to try. Controllers differ in which they want.
pub fn conditions(read: &Answer) -> Vec<Option<String>> {
    let etag = read.header("etag").or(read.body["@odata.etag"].as_str());
    let strong = etag.and_then(|it| it.strip_prefix("W/"));
    let tags = etag.into_iter().chain(strong).map(|it| Some(it.to_owned()));
    tags.chain([None, Some("*".to_owned())]).collect()
}

impl Redfish {
    /// Sends one request in one turn. The answer may be an error.
    pub(super) async fn send_in_turn(
        &mut self,
        change: &Change,
        step: PowerStep,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<Answer, NotSet> {
        self.client.get_ready().await?;
        let permit = Permit::take(fence, step, identity).await?;
        Ok(self.client.change(change, permit).await?)
    }

    pub(super) async fn patch(
        &mut self,
        resource: &Found,
        body: &Value,
        step: PowerStep,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<Answer, NotSet> {
        let mut unmet = String::new();
        for if_match in conditions(&resource.answer) {
            let change = Change {
                method: Method::PATCH,
                path: resource.path.clone(),
                body: body.clone(),
                if_match,
                is_repeatable: true,
            };
            let answer = self
                .send_in_turn(&change, step, &mut *fence, identity)
                .await?;
            if !answer.is_unmet() {
                self.judge(&answer)?;
                return Ok(answer);
            }
            unmet = answer.told();
        }
        Err(NotSet::Failed(unmet))
    }
}

impl Configurable for Redfish {
    async fn bios(&mut self) -> Result<BiosSettings, BmcProblem> {
        self.read_bios().await
    }

    async fn set(
        &mut self,
        setting: Setting<'_>,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<Option<String>, NotSet> {
        match setting {
            Setting::Bios(changes) => return self.set_bios(changes, fence, identity).await,
            Setting::Insert(url) => self.insert_iso(url, fence, identity).await?,
            Setting::Eject(url) => self.eject_iso(url, fence, identity).await?,
            Setting::BootFromCd(firmware) => {
                let target = self.cd_target().await?;
                self.set_next_boot(&target, firmware, fence, identity)
                    .await?;
            }
        }
        Ok(None)
    }
}
