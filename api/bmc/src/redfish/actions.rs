//! What an action says about its parameters: in annotations, or in its `ActionInfo` (DSP0266, "Allowable values").

use muster_model::BmcProblem;
use serde_json::Value;

use super::client::RedfishClient;
use super::{items, path_of};

/// The protocols by which a BMC can fetch from Muster.
pub const PROTOCOLS: [&str; 2] = ["HTTP", "HTTPS"];

/// What Redfish calls the protocol of a URL.
pub fn protocol_of(url: &str) -> &'static str {
    if url.starts_with("https:") {
        "HTTPS"
    } else {
        "HTTP"
    }
}

pub struct RedfishAction {
    inline: Value,
    info: Value,
}

impl RedfishAction {
    pub fn of(resource: &Value, name: &str) -> Self {
        Self {
            inline: resource["Actions"][name].clone(),
            info: Value::Null,
        }
    }

    pub async fn read_info(&mut self, client: &mut RedfishClient) -> Result<(), BmcProblem> {
        let path = self.inline["@Redfish.ActionInfo"]
            .as_str()
            .and_then(path_of);
        self.info = client.optional(path).await?;
        Ok(())
    }

    /// None if the resource does not have this action.
    pub fn target(&self) -> Option<String> {
        path_of(self.inline["target"].as_str()?)
    }

    fn parameter(&self, name: &str) -> &Value {
        let mut parameters = items(&self.info["Parameters"]).iter();
        parameters
            .find(|parameter| parameter["Name"] == name)
            .unwrap_or(&Value::Null)
    }

    pub fn requires(&self, name: &str) -> bool {
        self.parameter(name)["Required"] == true
    }

    /// The values of a parameter. None if the BMC does not say.
    pub fn allowed(&self, name: &str) -> Option<&[Value]> {
        let inline = &self.inline[format!("{name}@Redfish.AllowableValues")];
        let lists = [inline, &self.parameter(name)["AllowableValues"]];
        lists.into_iter().map(items).find(|list| !list.is_empty())
    }

    /// Whether nothing speaks against this value.
    pub fn allows(&self, name: &str, word: &str) -> bool {
        self.allowed(name)
            .is_none_or(|values| values.iter().any(|value| value == word))
    }
}
