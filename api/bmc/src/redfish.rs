//! Redfish (DMTF DSP0266): finds the system of a BMC, reads it and switches it.

mod accounts;
mod actions;
mod bios;
mod boot;
mod check;
mod client;
mod components;
mod events;
mod hardware;
mod health;
mod link;
mod locator;
mod macs;
mod media;
mod messages;
mod payload;
pub mod quirks;
mod recording;
mod registry;
mod storage;
mod tasks;
mod update;
mod writes;

use std::time::Duration;

use http::{Method, Request, Uri};
use muster_model::{
    BmcCause, BmcIdentity, BmcProblem, Mac, PowerState, PowerStep, Sha256, printable, real_serial,
    real_uuid,
};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::order::{
    BmcControl, BmcStatus, BootStage, Fence, Firmware, Flasher as _, NotSet, Permit, Turns, Unsent,
};
use crate::{BmcTarget, Shortcuts, problem};
use client::{RedfishChange, RedfishClient};
use link::{RedfishAnswer, RedfishLink, Timeouts};
use payload::Payload;
use quirks::Quirks;

const ROOT: &str = "/redfish/v1/";
const RESET: &str = "#ComputerSystem.Reset";

pub struct Redfish {
    client: RedfishClient,
    /// The service root. Null until it is read.
    root: Value,
    /// The system, as it was last read.
    system: Value,
    /// The kinds of reset that it offers. None if it does not say.
    offered: Option<Vec<Value>>,
    /// Whether the last change was answered with 401.
    was_turned_away: bool,
    /// The state that the update service had before an update, and when that was read.
    former_update_state: Option<(Value, Instant)>,
}

/// The certificate of a Redfish service. Its root needs no login.
pub async fn probe(target: &BmcTarget) -> Result<Sha256, BmcProblem> {
    let mut link = RedfishLink::open(target, Timeouts::USUAL).await?;
    let request = request(target, Method::GET, ROOT)
        .body(Payload::text(String::new()))
        .map_err(nonsense)?;
    let answer = link
        .ask(request, Timeouts::USUAL)
        .await
        .map_err(|why| problem(BmcCause::Unreachable, why))?;
    let is_redfish = answer
        .body
        .get("RedfishVersion")
        .or(answer.body.get("Systems"))
        .is_some();
    match is_redfish
        || answer.status.is_redirection()
        || matches!(answer.status.as_u16(), 401 | 503)
    {
        true => Ok(link.certificate),
        false => Err(problem(
            BmcCause::Answer,
            format!("{} has no Redfish service at {ROOT}", target.host),
        )),
    }
}

fn request(target: &BmcTarget, method: Method, path: &str) -> http::request::Builder {
    let host = match target.host.contains(':') {
        true => format!("[{}]", target.host),
        false => target.host.clone(),
    };
    let port = target.port.map(|it| format!(":{it}")).unwrap_or_default();
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("host", host + &port);
    // Compression makes ETags weak.
    request
        .header("accept", "application/json")
        .header("accept-encoding", "identity")
        .header("odata-version", "4.0")
}

fn nonsense(why: impl std::fmt::Display) -> BmcProblem {
    problem(
        BmcCause::Answer,
        format!("the BMC's answer cannot be used: {why}"),
    )
}

/// The path of a link, with its query. Its host is ignored, so that no answer can send the password elsewhere.
fn path_of(link: &str) -> Option<String> {
    let uri = link.parse::<Uri>().ok()?;
    let path = uri.path_and_query()?.as_str();
    path.starts_with('/').then(|| path.to_owned())
}

fn linked(value: &Value) -> Option<String> {
    path_of(value["@odata.id"].as_str()?)
}

/// The paths of a list of links. Some BMCs send an object or null where a list belongs.
fn links(list: &Value) -> Vec<String> {
    match list {
        Value::Array(items) => items.iter().filter_map(linked).collect(),
        one => Vec::from_iter(linked(one)),
    }
}

/// The items of a list. Any other value has none.
fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Whether a value is a list that has this word.
fn lists(list: &Value, word: &str) -> bool {
    items(list).iter().any(|item| item == word)
}

/// The baseboards of accelerators are listed as systems, but belong to the machine.
fn is_accelerator(path: &str) -> bool {
    path.contains("/HGX_")
}

/// The problem of a BMC that does not offer something.
fn unsupported(why: impl Into<String>) -> BmcProblem {
    problem(BmcCause::Answer, why)
}

impl Redfish {
    pub fn new(target: BmcTarget) -> Self {
        Self {
            client: RedfishClient::new(target),
            root: Value::Null,
            system: Value::Null,
            offered: None,
            was_turned_away: false,
            former_update_state: None,
        }
    }

    pub fn shortcuts(&self) -> Shortcuts {
        self.client.target.shortcuts.clone()
    }

    pub fn target(&self) -> &BmcTarget {
        &self.client.target
    }

    pub async fn close(&mut self) {
        self.client.close().await;
    }

    async fn root(&mut self) -> Result<Value, BmcProblem> {
        if self.root.is_null() {
            self.root = self.client.get(ROOT).await?.answer.body;
        }
        Ok(self.root.clone())
    }

    async fn quirks(&mut self) -> Result<Quirks, BmcProblem> {
        self.root().await?;
        Ok(self.known_quirks())
    }

    /// The quirks by what has been read so far.
    fn known_quirks(&self) -> Quirks {
        Quirks::of(&self.client.target.site_quirks, &self.root, &self.system)
    }

    /// The quirks by the system alone. Most polls do not read the service root.
    fn system_quirks(&self) -> Quirks {
        Quirks::of(&self.client.target.site_quirks, &Value::Null, &self.system)
    }

    /// A text of the BMC that may be stored and shown.
    fn masked(&self, text: &str) -> String {
        link::masked(text, &link::secrets_of(&self.client.target))
    }

    fn is_off(&self) -> bool {
        let state = self.system["PowerState"].as_str();
        state.is_some_and(|state| state.eq_ignore_ascii_case("off"))
    }

    /// The path of the system that can be switched.
    async fn find_system(&mut self) -> Result<String, BmcProblem> {
        if let Some(path) = &self.client.target.shortcuts.system {
            return Ok(path.clone());
        }
        let root = self.root().await?;
        let list = linked(&root["Systems"]).unwrap_or_else(|| format!("{ROOT}Systems"));
        let mut paths = self.client.members(Some(list)).await?;
        if paths.len() > 1 {
            // The baseboards of accelerators can be reset too, but they do not boot.
            paths.retain(|path| !is_accelerator(path));
            for path in std::mem::take(&mut paths) {
                let system = self.client.content(Some(path.clone())).await?;
                if system["Actions"].get(RESET).is_some() {
                    paths.push(path);
                }
            }
        }
        match paths.as_slice() {
            [path] => Ok(path.clone()),
            [] => Err(nonsense("it has no system that can be powered on or off")),
            [first, ..] => {
                let why = format!(
                    "the BMC has {} systems; put the path of one into the address, as in https://HOST{}",
                    paths.len(),
                    printable(first)
                );
                Err(problem(BmcCause::Answer, why))
            }
        }
    }

    /// The serial of the system that was read last.
    async fn serial(&mut self) -> Result<Option<String>, BmcProblem> {
        let maker = self.system["Manufacturer"].as_str().unwrap_or_default();
        // The root is read only where it is needed, so that a poll is one request.
        let quirks = match maker.trim().is_empty() {
            true => self.quirks().await?,
            false => self.system_quirks(),
        };
        let read = |name: &str| self.system[name].as_str().and_then(real_serial);
        let usual = read("SerialNumber");
        // What was recorded before the make was recognised stays valid.
        if usual.is_some() && usual == self.client.target.recorded_serial {
            return Ok(usual);
        }
        Ok(quirks.serial.as_deref().and_then(read).or(usual))
    }

    /// Finds out which kinds of reset the system offers. That can change with its state.
    async fn read_offered(&mut self) -> Result<(), BmcProblem> {
        let mut action = actions::RedfishAction::of(&self.system, RESET);
        if action.allowed("ResetType").is_none() {
            action.read_info(&mut self.client).await?;
        }
        self.offered = action.allowed("ResetType").map(<[_]>::to_vec);
        Ok(())
    }

    /// The word of a step that the BMC takes.
    fn reset_type(&self, step: PowerStep) -> Result<&'static str, BmcProblem> {
        let words: &[&str] = match step {
            PowerStep::On => &["On", "ForceOn"],
            PowerStep::Off => &["ForceOff"],
            PowerStep::Reset => &["ForceRestart"],
            PowerStep::Shutdown => &["GracefulShutdown"],
            PowerStep::Configure | PowerStep::Flash => &[],
        };
        let offered = self.offered.as_ref();
        words
            .iter()
            .copied()
            .find(|word| offered.is_none_or(|all| all.contains(&json!(word))))
            .ok_or_else(|| {
                let needed = match step {
                    PowerStep::Shutdown => "GracefulShutdown",
                    _ => "ForceOff, and On or ForceOn",
                };
                let offered = printable(&json!(offered).to_string());
                nonsense(format!("Muster needs {needed}, but it offers {offered}"))
            })
    }

    /// Refuses a running machine that cannot be shut down.
    async fn check_shutdown(&mut self) -> Result<(), BmcProblem> {
        if self.is_off() {
            return Ok(());
        }
        self.read_offered().await?;
        self.reset_type(PowerStep::Shutdown).map(drop)
    }

    pub async fn macs(&mut self, serial: Option<&str>) -> Result<Vec<Mac>, BmcProblem> {
        let said = self.status().await?.identity.serial;
        if let Some((said, serial)) = said
            .zip(serial)
            .filter(|(said, it)| !said.eq_ignore_ascii_case(it))
        {
            let why = format!(
                "the BMC says the serial {said}, and not {}",
                printable(serial)
            );
            return Err(problem(BmcCause::Identity, why));
        }
        self.read_macs().await
    }

    pub async fn macs_after_post(&mut self) -> Option<Vec<Mac>> {
        if self.system.is_null() || !self.has_found_devices() {
            return None;
        }
        self.read_macs().await.ok()
    }

    /// Whether the POST has found the NICs and storage controllers, as far as the last status tells.
    fn has_found_devices(&self) -> bool {
        let sign = self.known_quirks().devices_found;
        let said = sign.and_then(|sign| Some(*self.system.pointer(&sign.path)? == sign.value));
        !self.is_off() && self.boot_progress().stage != BootStage::Post && said != Some(false)
    }

    /// What the answer to a change means.
    fn judge(&mut self, answer: &RedfishAnswer) -> Result<(), Unsent> {
        let status = answer.status.as_u16();
        let was_turned_away = std::mem::replace(&mut self.was_turned_away, status == 401);
        match status {
            200..300 if answer.has_failed_task() => Err(Unsent::Error(answer.told())),
            200..300 => Ok(()),
            // The system was just read with this login.
            401 if !was_turned_away => Err(Unsent::TurnedAway(answer.told())),
            401 | 403 => Err(Unsent::Refused(self.client.refusal(answer))),
            409 | 429 | 503 => Err(Unsent::Busy(answer.told())),
            _ if self.known_quirks().says_busy(&answer.body) => Err(Unsent::Busy(answer.told())),
            _ => Err(Unsent::Error(answer.told())),
        }
    }
}

pub fn unaccepted(why: &str, certificate: Sha256) -> BmcProblem {
    let why = format!(
        "the BMC {why} (SHA-256 {certificate}), so the password was not sent; if this is the right one, run \
         {} with --accept-certificate",
        crate::SET_COMMAND
    );
    problem(BmcCause::Certificate, why)
}

impl BmcControl for Redfish {
    async fn status(&mut self) -> Result<BmcStatus, BmcProblem> {
        let path = self.find_system().await?;
        let found = self.client.get(&path).await?;
        self.client.target.shortcuts.system = Some(found.path);
        self.system = found.answer.body;
        let said = self.system["PowerState"].as_str().unwrap_or_default();
        let (state, is_changing) = match said.to_lowercase().as_str() {
            "on" | "paused" => (PowerState::On, false),
            // HPE says `Reset` while a machine restarts.
            "poweringoff" | "reset" => (PowerState::On, true),
            "off" => (PowerState::Off, false),
            "poweringon" => (PowerState::Off, true),
            other => {
                return Err(nonsense(format!(
                    "its power state is `{}`",
                    printable(other)
                )));
            }
        };
        let serial = self.serial().await?;
        let guid = self.system["UUID"].as_str().and_then(real_uuid);
        Ok(BmcStatus {
            state,
            is_changing,
            identity: BmcIdentity { guid, serial },
        })
    }

    fn busy_for(&self) -> Option<Duration> {
        self.client.busy_for
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        let quirks = self.quirks().await?;
        self.read_offered().await?;
        let lacks_reset = self.reset_type(PowerStep::Reset).is_err().then_some(0);
        Ok(quirks
            .reset_by_cycle_secs
            .or(lacks_reset)
            .map(Duration::from_secs))
    }

    async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        self.root().await?;
        self.read_offered().await?;
        self.client.get_ready().await
    }

    async fn send(&mut self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        let system = self.client.target.shortcuts.system.as_deref();
        let usual =
            system.map(|it| format!("{}/Actions/ComputerSystem.Reset", it.trim_end_matches('/')));
        let named = self.system["Actions"][RESET]["target"]
            .as_str()
            .and_then(path_of);
        let path = named
            .or(usual)
            .ok_or_else(|| Unsent::Refused(nonsense("it names no action for a reset")))?;
        let word = self.reset_type(step).map_err(Unsent::Refused)?;
        let change = RedfishChange {
            method: Method::POST,
            path,
            body: json!({"ResetType": word}),
            if_match: None,
            is_repeatable: step.is_repeatable(),
        };
        let answer = self.client.change(&change, permit, Timeouts::USUAL).await?;
        self.judge(&answer)?;
        match self.failure_of_task(&answer).await {
            Some(why) => Err(Unsent::Error(why)),
            None => Ok(()),
        }
    }

    async fn boot_from_network(
        &mut self,
        firmware: Firmware,
        fence: &mut impl Fence,
        identity: &BmcIdentity,
    ) -> Result<(), NotSet> {
        let mut turns = Turns {
            fence,
            step: PowerStep::On,
            identity,
        };
        self.set_next_boot("Pxe", firmware, &mut turns).await
    }
}
