//! Starts a firmware update by `SimpleUpdate`, with which the BMC fetches the image, and reads long tasks.

use std::collections::BTreeSet;

use http::Method;
use muster_model::{BmcCause, BmcProblem, FirmwareInventory};
use serde_json::{Value, json};

use super::client::Change;
use super::link::Answer;
use super::quirks::Quirks;
use super::{Redfish, linked, nonsense, path_of};
use crate::order::{BootProgress, BootStage, Flasher, Permit, TaskState, Unsent};
use crate::problem;

/// The longest path of a task. It is stored with its order.
const TASK_PATH_MAX: usize = 512;

/// Whether a value is a list that has this word.
pub(super) fn lists(list: &Value, word: &str) -> bool {
    list.as_array()
        .is_some_and(|items| items.iter().any(|item| item == word))
}

/// The task that a request has become. Its own path comes first, because a monitor is gone once it has told the end.
pub(super) fn task_of(answer: &Answer) -> Option<String> {
    let is_task = answer.status.as_u16() == 202 || answer.body.get("TaskState").is_some();
    let own = linked(&answer.body).filter(|_| is_task);
    let path = own.or_else(|| answer.header("location").and_then(path_of));
    path.filter(|path| path.len() <= TASK_PATH_MAX)
}

/// Some BMCs stay at `SystemHardwareInitializationComplete` or `None` for good, so these prove nothing.
fn boot_stage(system: &Value, quirks: &Quirks) -> BootStage {
    if let Some(post) = &quirks.post_state
        && let Some(state) = system.pointer(&post.path).and_then(Value::as_str)
    {
        if state == post.running {
            return BootStage::Post;
        }
        if state == post.finished {
            return BootStage::Booted;
        }
    }
    match system["BootProgress"]["LastState"].as_str() {
        Some("OSRunning") => BootStage::Booted,
        Some(
            "PrimaryProcessorInitializationStarted"
            | "BusInitializationStarted"
            | "MemoryInitializationStarted"
            | "SecondaryProcessorInitializationStarted"
            | "PCIResourceConfigStarted",
        ) => BootStage::Post,
        _ => BootStage::Unknown,
    }
}

impl Flasher for Redfish {
    type Request = Change;

    /// Several parts can have one name, such as two equal NICs. They have one version only if all agree.
    async fn version(&mut self, component: &str) -> Result<Option<String>, BmcProblem> {
        let mut inventory = FirmwareInventory::default();
        let mut read = self.read_main_firmware(&mut inventory).await;
        if read.is_ok() && inventory.version(component).is_none() {
            read = self.read_listed_firmware(&mut inventory).await;
        }
        let mut parts = inventory.components;
        // The rest of the list may need a licence.
        if let Some(part) = parts.iter().find(|part| part.id == component) {
            return Ok(Some(part.version.clone()));
        }
        read?;
        parts.retain(|part| part.name.eq_ignore_ascii_case(component));
        let versions = BTreeSet::from_iter(parts.into_iter().map(|part| part.version));
        Ok(versions
            .into_iter()
            .reduce(|all, next| format!("{all} and {next}")))
    }

    async fn prepare_flash(&mut self, url: &str) -> Result<Change, BmcProblem> {
        let root = self.root().await?;
        let service = self.client.content(linked(&root["UpdateService"])).await?;
        let action = &service["Actions"]["#UpdateService.SimpleUpdate"];
        let protocols = &action["TransferProtocol@Redfish.AllowableValues"];
        let has_http = lists(protocols, "HTTP");
        let path = action["target"].as_str().and_then(path_of);
        let Some(path) = path.filter(|_| has_http || protocols.is_null()) else {
            return Err(problem(
                BmcCause::Answer,
                "the BMC offers no SimpleUpdate by HTTP; run the vendor's tool in a task instead",
            ));
        };
        let mut body = json!({"ImageURI": url});
        if has_http {
            body["TransferProtocol"] = "HTTP".into();
        }
        Ok(Change {
            method: Method::POST,
            path,
            body,
            if_match: None,
            is_repeatable: false,
        })
    }

    async fn flash(&mut self, request: Change, permit: Permit) -> Result<Option<String>, Unsent> {
        let answer = self.client.change(&request, permit).await?;
        match answer.status.as_u16() {
            200..300 => Ok(task_of(&answer)),
            401 | 403 => Err(Unsent::Refused(self.client.refusal(&answer))),
            status @ 400..500 if status != 408 => Err(Unsent::TurnedAway(answer.told())),
            _ => Err(Unsent::Error(answer.told())),
        }
    }

    fn boot_progress(&self) -> BootProgress {
        BootProgress {
            stage: boot_stage(&self.system, &Quirks::of(&self.root, &self.system)),
            last_reset: self.system["LastResetTime"].as_str().map(str::to_owned),
        }
    }

    async fn task(&mut self, path: &str) -> Result<TaskState, BmcProblem> {
        let staged_words = self.quirks().await?.staged;
        let mut answer = self.client.ask(Method::GET, path, None, None).await?;
        if answer.status.is_redirection() {
            answer = self.client.get(path).await?.answer;
        }
        let latest = answer.body["Messages"]
            .as_array()
            .and_then(|all| all.last());
        let latest = latest.map(Value::to_string).unwrap_or_default();
        let is_staged = staged_words
            .iter()
            .any(|word| latest.contains(word.as_str()));
        Ok(
            match (answer.status.as_u16(), answer.body["TaskState"].as_str()) {
                (_, Some("Completed" | "Exception" | "Killed" | "Cancelled"))
                    if answer.has_failed_task() =>
                {
                    TaskState::Failed(answer.told())
                }
                (_, Some("Completed")) => TaskState::Completed,
                (_, Some(_)) if is_staged => TaskState::Staged,
                (_, Some(_)) | (202, None) => TaskState::Running,
                (200..300 | 400 | 404 | 410, None) => TaskState::Unknown,
                _ => return Err(nonsense(answer.told())),
            },
        )
    }
}
