//! Redfish (DMTF DSP0266): finds the system of a controller, reads it and switches it.

mod bios;
mod boot;
mod client;
mod events;
mod hardware;
mod link;
mod locator;
mod macs;
mod media;
mod quirks;
mod update;
mod writes;

use std::time::Duration;

use http::{Method, Request, StatusCode, Uri};
use http_body_util::Full;
use muster_model::{
    BmcCause, BmcIdentity, BmcProblem, Mac, PowerState, PowerStep, Sha256, printable, real_serial,
    real_uuid,
};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::order::{Controller, Fence, Firmware, NotSet, Permit, Status, Unsent};
use crate::{Shortcuts, Target, problem};
use client::{Change, Client};
use link::{Answer, Link};
use quirks::Quirks;

const ROOT: &str = "/redfish/v1/";
const RESET: &str = "#ComputerSystem.Reset";

/// For how long the task of a step is followed, and the pause before each look. Then only the power state counts.
const TASK: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(1));

pub struct Redfish {
    client: Client,
    /// The service root. Null until it is read.
    root: Value,
    /// The system, as it was last read.
    system: Value,
    /// The kinds of reset that it offers. None if it does not say.
    offered: Option<Vec<Value>>,
    /// Whether the last change was answered with 401.
    was_turned_away: bool,
}

/// The certificate of a Redfish service. Its root needs no login.
pub async fn probe(target: &Target) -> Result<Sha256, BmcProblem> {
    let mut link = Link::open(target).await?;
    let request = request(target, Method::GET, ROOT)
        .body(Full::default())
        .map_err(nonsense)?;
    let answer = link
        .ask(request)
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

fn request(target: &Target, method: Method, path: &str) -> http::request::Builder {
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

/// The paths of a list of links. Some controllers send an object or null where a list belongs.
fn links(list: &Value) -> Vec<String> {
    match list {
        Value::Array(items) => items.iter().filter_map(linked).collect(),
        one => Vec::from_iter(linked(one)),
    }
}

/// The values that a resource of the type `ActionInfo` allows for `ResetType`.
fn reset_types(info: &Value) -> Option<&Vec<Value>> {
    let parameters = info["Parameters"].as_array()?;
    let parameter = parameters.iter().find(|it| it["Name"] == "ResetType")?;
    parameter["AllowableValues"].as_array()
}

impl Redfish {
    pub fn new(target: Target) -> Self {
        Self {
            client: Client::new(target),
            root: Value::Null,
            system: Value::Null,
            offered: None,
            was_turned_away: false,
        }
    }

    pub fn shortcuts(&self) -> Shortcuts {
        self.client.target.shortcuts.clone()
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
        let root = self.root().await?;
        Ok(Quirks::of(&root, &self.system))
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
            paths.retain(|path| !path.contains("/HGX_"));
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
            false => Quirks::of(&Value::Null, &self.system),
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
        let action = &self.system["Actions"][RESET];
        let inline = action["ResetType@Redfish.AllowableValues"].as_array();
        let info = action["@Redfish.ActionInfo"].as_str().and_then(path_of);
        self.offered = inline.filter(|it| !it.is_empty()).cloned();
        if self.offered.is_some() {
            return Ok(());
        }
        match self.client.content(info).await {
            Ok(info) => self.offered = reset_types(&info).filter(|it| !it.is_empty()).cloned(),
            Err(problem)
                if problem.cause == BmcCause::Unreachable || self.client.busy_for.is_some() =>
            {
                return Err(problem);
            }
            // The usual words may work all the same.
            Err(_) => {}
        }
        Ok(())
    }

    /// The word of a step that the controller takes.
    fn reset_type(&self, step: PowerStep) -> Option<&'static str> {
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

    /// Follows the task that a step has become (DSP0266 §12.2). Returns why it has failed, if it says so in time.
    async fn failure_of_task(&mut self, accepted: &Answer) -> Option<String> {
        if accepted.status != StatusCode::ACCEPTED {
            return None;
        }
        let monitor = accepted.header("location").and_then(path_of);
        let path = linked(&accepted.body).or(monitor)?;
        let end = Instant::now() + TASK.0;
        while Instant::now() < end {
            sleep(TASK.1).await;
            // The controller may have closed the connection. The next look opens another.
            let Ok(answer) = self.client.ask(Method::GET, &path, None, None).await else {
                continue;
            };
            let state = answer.body["TaskState"].as_str();
            match answer.status.as_u16() {
                _ if answer.has_failed_task() => return Some(answer.told()),
                // In the end, a monitor gives the answer to the step itself.
                400 | 409 | 500 => return Some(answer.told()),
                202 => {}
                200 if state.is_some_and(|it| it != "Completed") => {}
                _ => return None,
            }
        }
        None
    }

    /// What the answer to a change means.
    fn judge(&mut self, answer: &Answer) -> Result<(), Unsent> {
        let status = answer.status.as_u16();
        let was_turned_away = std::mem::replace(&mut self.was_turned_away, status == 401);
        let body = answer.body.to_string();
        let busy_words = Quirks::of(&self.root, &self.system).busy;
        let says_busy = busy_words.iter().any(|word| body.contains(word.as_str()));
        match status {
            200..300 if answer.has_failed_task() => Err(Unsent::Error(answer.told())),
            200..300 => Ok(()),
            // The system was just read with this login.
            401 if !was_turned_away => Err(Unsent::TurnedAway(answer.told())),
            401 | 403 => Err(Unsent::Refused(self.client.refusal(answer))),
            409 | 429 | 503 => Err(Unsent::Busy(answer.told())),
            _ if says_busy => Err(Unsent::Busy(answer.told())),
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

impl Controller for Redfish {
    async fn status(&mut self) -> Result<Status, BmcProblem> {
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
        Ok(Status {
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
        let lacks_reset = self.reset_type(PowerStep::Reset).is_none().then_some(0);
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
        let Some((path, word)) = named.or(usual).zip(self.reset_type(step)) else {
            let needed = match step {
                PowerStep::Shutdown => "GracefulShutdown",
                _ => "ForceOff, and On or ForceOn",
            };
            let why = format!(
                "Muster needs {needed}, but it offers {}",
                printable(&json!(self.offered).to_string())
            );
            return Err(Unsent::Refused(nonsense(why)));
        };
        let change = Change {
            method: Method::POST,
            path,
            body: json!({"ResetType": word}),
            if_match: None,
            is_repeatable: step.is_repeatable(),
        };
        let answer = self.client.change(&change, permit).await?;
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
        self.set_next_boot("Pxe", firmware, fence, identity).await
    }
}
