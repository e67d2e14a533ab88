//! Turns the locator LED on and off. That cannot harm a machine, so it takes no turn.

use http::Method;
use muster_model::{BmcCause, BmcProblem};
use serde_json::{Value, json};

use super::Redfish;
use super::client::FoundResource;
use super::link::RedfishAnswer;
use super::writes::conditions;
use crate::problem;

pub const NO_LOCATOR: &str = "the BMC has no locator LED";

/// The changes to try. `IndicatorLED` is deprecated, and BMCs take only some of its values.
pub fn changes(resource: &Value, on: bool) -> Vec<Value> {
    let mut changes = Vec::new();
    if resource.get("LocationIndicatorActive").is_some() {
        changes.push(json!({"LocationIndicatorActive": on}));
    }
    if resource.get("IndicatorLED").is_some() {
        let words: &[&str] = if on { &["Blinking", "Lit"] } else { &["Off"] };
        changes.extend(words.iter().map(|word| json!({"IndicatorLED": word})));
    }
    changes
}

impl Redfish {
    /// Where the LED may be: in the system, or else in its chassis.
    pub(super) async fn locator_places(&mut self) -> Result<Vec<String>, BmcProblem> {
        let mut paths = vec![self.find_system().await?];
        paths.extend(self.chassis().await?.into_iter().next());
        Ok(paths)
    }

    pub async fn set_locator(&mut self, on: bool) -> Result<(), BmcProblem> {
        let mut failure = NO_LOCATOR.to_owned();
        for path in self.locator_places().await? {
            let Some(resource) = self.client.find(&path).await? else {
                continue;
            };
            for change in changes(&resource.answer.body, on) {
                let answer = self.patch_locator(&resource, &change).await?;
                match answer.status.as_u16() {
                    200..300 => return Ok(()),
                    401 | 403 => return Err(self.client.refusal(&answer)),
                    _ => failure = answer.told(),
                }
            }
        }
        Err(problem(BmcCause::Answer, failure))
    }

    async fn patch_locator(
        &mut self,
        resource: &FoundResource,
        change: &Value,
    ) -> Result<RedfishAnswer, BmcProblem> {
        let mut unmet = String::new();
        for if_match in conditions(Some(&resource.answer)) {
            self.client.get_ready().await?;
            let answer = self
                .client
                .ask(Method::PATCH, &resource.path, Some(change), if_match)
                .await?;
            if !answer.is_unmet() {
                return Ok(answer);
            }
            unmet = answer.told();
        }
        Err(problem(BmcCause::Answer, unmet))
    }
}
