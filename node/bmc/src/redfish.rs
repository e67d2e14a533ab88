//! Redfish (DMTF DSP0266). Each request has the password, because sessions run out and then lock everybody out.

mod link;
mod quirks;

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{Method, Request, StatusCode, Uri};
use http_body_util::Full;
use muster_model::{
    BmcCause, BmcIdentity, BmcProblem, Mac, PowerState, PowerStep, Sha256, printable, real_serial,
    real_uuid,
};
use serde_json::{Value, json};

use crate::order::{Controller, Permit, Status, Unsent};
use crate::{Target, login_refused, problem};
use link::{Answer, Link};
use quirks::{BootMode, Quirks};

const ROOT: &str = "/redfish/v1/";
const RESET: &str = "#ComputerSystem.Reset";

/// The most systems and network cards that are read of one controller.
const MEMBERS_MAX: usize = 32;

pub struct Redfish {
    pub target: Target,
    /// Only ever one to the accepted certificate.
    link: Option<Link>,
    /// The system, as it was last read.
    system: Value,
    quirks: Option<Quirks>,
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
        format!("the controller's answer cannot be used: {why}"),
    )
}

/// The path of a link. Its host is ignored, so that no answer can send the password elsewhere.
fn path_of(link: &str) -> Option<String> {
    Some(link.parse::<Uri>().ok()?.path().to_owned()).filter(|it| it.starts_with('/'))
}

fn linked(value: &Value) -> Option<String> {
    path_of(value["@odata.id"].as_str()?)
}

/// Some controllers send an object or null where a list belongs.
fn members(collection: &Value) -> Vec<String> {
    match &collection["Members"] {
        Value::Array(items) => items.iter().filter_map(linked).collect(),
        one => Vec::from_iter(linked(one)),
    }
}

impl Redfish {
    pub fn new(target: Target) -> Self {
        Self {
            target,
            link: None,
            system: Value::Null,
            quirks: None,
        }
    }

    async fn connect(&mut self) -> Result<&mut Link, BmcProblem> {
        let link = match self.link.take() {
            Some(link) => link,
            None => Link::open(&self.target).await?,
        };
        let why = match self.target.certificate {
            Some(accepted) if accepted == link.certificate => return Ok(self.link.insert(link)),
            Some(_) => "has another certificate than the accepted one",
            None => "has a certificate that nobody has accepted",
        };
        Err(unaccepted(why, link.certificate))
    }

    /// Sends one request with the password.
    async fn ask(
        &mut self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        if_match: Option<&str>,
    ) -> Result<Answer, BmcProblem> {
        let login = STANDARD.encode(format!("{}:{}", self.target.user, self.target.password));
        let mut request =
            request(&self.target, method, path).header("authorization", format!("Basic {login}"));
        for (name, value) in [
            ("content-type", body.map(|_| "application/json")),
            ("if-match", if_match),
        ] {
            if let Some(value) = value {
                request = request.header(name, value);
            }
        }
        let body = Full::new(Bytes::from(body.map(Value::to_string).unwrap_or_default()));
        let request = request.body(body).map_err(nonsense)?;
        let answer = self.connect().await?.ask(request).await;
        self.link.take_if(|_| {
            answer.as_ref().map_or(true, |it| {
                it.header("connection")
                    .is_some_and(|it| it.eq_ignore_ascii_case("close"))
            })
        });
        answer.map_err(|why| problem(BmcCause::Unreachable, why))
    }

    /// Reads a resource. It follows redirects, tries the other spelling of a path, and asks a busy controller again.
    /// Returns the path at which it was found, too.
    async fn find(&mut self, path: &str) -> Result<(String, Answer), BmcProblem> {
        let (mut path, mut is_respelled, mut attempt) = (path.to_owned(), false, 0);
        loop {
            attempt += 1;
            let was_connected = self.link.is_some();
            let answer = match self.ask(Method::GET, &path, None, None).await {
                // The controller may have closed the connection since its last answer.
                Err(_) if was_connected && attempt < 4 => continue,
                answer => answer?,
            };
            let unusable = || nonsense(format!("{} for {}", answer.told(), printable(&path)));
            match (
                answer.status.as_u16(),
                answer.header("location").and_then(path_of),
            ) {
                (200, _) if answer.body.is_object() => return Ok((path, answer)),
                (200, _) => return Err(nonsense(format!("{} is no JSON", printable(&path)))),
                (401 | 403, _) => return Err(self.refusal(&answer)),
                _ if attempt >= 4 => return Err(unusable()),
                (301..=308, Some(other)) => path = other,
                (404, _) if !std::mem::replace(&mut is_respelled, true) => {
                    path = path
                        .strip_suffix('/')
                        .map_or(format!("{path}/"), str::to_owned);
                }
                (429 | 500..600, _) => tokio::time::sleep(Duration::from_secs(attempt)).await,
                _ => return Err(unusable()),
            }
        }
    }

    async fn get(&mut self, path: &str) -> Result<Answer, BmcProblem> {
        Ok(self.find(path).await?.1)
    }

    fn refusal(&self, answer: &Answer) -> BmcProblem {
        match answer.status {
            StatusCode::UNAUTHORIZED => login_refused(&self.target.user),
            _ => problem(
                BmcCause::Login,
                format!(
                    "{}; its user may lack a right, or it may need a licence",
                    answer.told()
                ),
            ),
        }
    }

    /// The path of the system that can be switched. Boards with accelerators list a second one that cannot.
    async fn find_system(&mut self) -> Result<String, BmcProblem> {
        if let Some(path) = &self.target.system {
            return Ok(path.clone());
        }
        let root = self.get(ROOT).await?.body;
        let list = linked(&root["Systems"]).unwrap_or_else(|| format!("{ROOT}Systems"));
        let mut paths = members(&self.get(&list).await?.body);
        if paths.len() > 1 && paths.len() <= MEMBERS_MAX {
            for path in std::mem::take(&mut paths) {
                let system = self.get(&path).await;
                // Their baseboards can be reset too, but they do not boot.
                let is_machine = |it: &Answer| {
                    it.body["Actions"].get(RESET).is_some() && !path.contains("/HGX_")
                };
                if system.as_ref().map_or(!path.contains("/HGX_"), is_machine) {
                    paths.push(path);
                }
            }
        }
        match paths.as_slice() {
            [path] => Ok(self.target.system.insert(path.clone()).clone()),
            [] => Err(nonsense("it has no system that can be switched")),
            [first, ..] => {
                let why = format!(
                    "the controller has {} systems; put the path of one into the address, as in https://HOST{}",
                    paths.len(),
                    printable(first)
                );
                Err(problem(BmcCause::Answer, why))
            }
        }
    }

    async fn quirks(&mut self) -> Result<Quirks, BmcProblem> {
        if let Some(known) = &self.quirks {
            return Ok(known.clone());
        }
        let root = self.get(ROOT).await?.body;
        Ok(self.quirks.insert(Quirks::of(&root, &self.system)).clone())
    }

    /// The word of a step that the controller takes.
    fn reset_type(&self, step: PowerStep) -> Option<&'static str> {
        let words: &[&str] = match step {
            PowerStep::On => &["On", "ForceOn"],
            PowerStep::Off => &["ForceOff"],
            PowerStep::Reset => &["ForceRestart"],
        };
        let allowed = self.system["Actions"][RESET]["ResetType@Redfish.AllowableValues"].as_array();
        let allowed = allowed.filter(|it| !it.is_empty());
        words
            .iter()
            .copied()
            .find(|word| allowed.is_none_or(|all| all.contains(&json!(word))))
    }

    pub async fn macs(&mut self, serial: Option<&str>) -> Result<Vec<Mac>, BmcProblem> {
        let said = self.status().await?.identity.serial;
        if let Some((said, serial)) = said
            .zip(serial)
            .filter(|(said, it)| !said.eq_ignore_ascii_case(it))
        {
            let why = format!(
                "the controller says the serial {said}, and not {}",
                printable(serial)
            );
            return Err(problem(BmcCause::Identity, why));
        }
        let list = linked(&self.system["EthernetInterfaces"])
            .ok_or_else(|| nonsense("it lists no network cards"))?;
        let mut macs = Vec::new();
        for path in members(&self.get(&list).await?.body)
            .into_iter()
            .take(MEMBERS_MAX)
        {
            let card = self.get(&path).await?.body;
            let mac = ["PermanentMACAddress", "MACAddress"]
                .into_iter()
                .find_map(|name| {
                    let mac = card[name].as_str()?.to_owned();
                    muster_model::NetworkCard {
                        mac,
                        ..Default::default()
                    }
                    .own_mac()
                });
            // This is the USB link to the controller, which has the same MAC in many machines.
            let is_internal = path.contains("ToManager") || path.to_lowercase().contains("usb");
            macs.extend(mac.filter(|it| !is_internal && !macs.contains(it)));
        }
        // That link may have any name, but it has a made-up MAC.
        let is_from_maker = |mac: &Mac| matches!(mac.0, [first, ..] if first & 2 == 0);
        if macs.iter().any(is_from_maker) {
            macs.retain(is_from_maker);
        }
        match macs.is_empty() {
            true => Err(nonsense(
                "it lists no network cards; some do only after the machine was on once",
            )),
            false => Ok(macs),
        }
    }

    /// Changes a resource. Controllers differ in which `If-Match` they want, so each is tried.
    async fn patch(
        &mut self,
        path: &str,
        change: &Value,
        permit: Permit,
    ) -> Result<Answer, String> {
        let read = self.get(path).await.map_err(|it| it.detail)?;
        let etag = read.header("etag").or(read.body["@odata.etag"].as_str());
        let strong = etag.and_then(|it| it.strip_prefix("W/"));
        let conditions = Vec::from_iter(
            etag.into_iter()
                .chain(strong)
                .map(Some)
                .chain([None, Some("*")]),
        );
        let mut conditions = conditions.into_iter().peekable();
        loop {
            self.connect().await.map_err(|it| it.detail)?;
            if !permit.holds() {
                return Err("the controller is too slow to set the next boot".to_owned());
            }
            let answer = self
                .ask(
                    Method::PATCH,
                    path,
                    Some(change),
                    conditions.next().flatten(),
                )
                .await;
            let answer = answer.map_err(|it| it.detail)?;
            let is_unmet = matches!(answer.status.as_u16(), 412 | 428)
                || answer.body.to_string().contains("Precondition");
            if !is_unmet || conditions.peek().is_none() {
                return Ok(answer);
            }
        }
    }
}

pub fn unaccepted(why: &str, certificate: Sha256) -> BmcProblem {
    let why = format!(
        "the controller {why} (SHA-256 {certificate}), so the password was not sent; if this is the right one, run \
         `muster machines bmc set` with --accept-certificate"
    );
    problem(BmcCause::Certificate, why)
}

impl Controller for Redfish {
    async fn status(&mut self) -> Result<Status, BmcProblem> {
        let path = self.find_system().await?;
        let (path, answer) = self.find(&path).await?;
        (self.target.system, self.system) = (Some(path), answer.body);
        let text = |name: &str| self.system[name].as_str();
        let state = match text("PowerState")
            .unwrap_or_default()
            .to_lowercase()
            .as_str()
        {
            "on" | "poweringoff" | "paused" => PowerState::On,
            "off" | "poweringon" => PowerState::Off,
            other => {
                return Err(nonsense(format!(
                    "its power state is `{}`",
                    printable(other)
                )));
            }
        };
        // Dell has the serial of the board in `SerialNumber`, and the service tag in `SKU`.
        let is_dell = text("Manufacturer").is_some_and(|it| it.starts_with("Dell"));
        let serial = text("SKU").filter(|_| is_dell).or(text("SerialNumber"));
        let identity = BmcIdentity {
            guid: text("UUID").and_then(real_uuid),
            serial: serial.and_then(real_serial),
        };
        Ok(Status { state, identity })
    }

    async fn reset_by_cycle(&mut self) -> Result<Option<Duration>, BmcProblem> {
        let lacks_reset = self.reset_type(PowerStep::Reset).is_none().then_some(0);
        Ok(self
            .quirks()
            .await?
            .reset_by_cycle_secs
            .or(lacks_reset)
            .map(Duration::from_secs))
    }

    async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        self.quirks().await?;
        // The controller might close an old connection just when the step is sent, and leave it in doubt.
        self.link = None;
        self.connect().await.map(drop)
    }

    async fn send(&mut self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        let usual = self
            .target
            .system
            .as_ref()
            .map(|it| format!("{}/Actions/ComputerSystem.Reset", it.trim_end_matches('/')));
        let path = self.system["Actions"][RESET]["target"]
            .as_str()
            .and_then(path_of)
            .or(usual);
        let Some((path, word)) = path.zip(self.reset_type(step)) else {
            let offered = &self.system["Actions"][RESET]["ResetType@Redfish.AllowableValues"];
            let why = format!(
                "Muster needs On, ForceOff and ForceRestart, and it offers {}",
                printable(&offered.to_string())
            );
            return Err(Unsent::Refused(nonsense(why)));
        };
        if !permit.holds() || self.link.is_none() {
            return Err(Unsent::Late);
        }
        let answer = self
            .ask(Method::POST, &path, Some(&json!({"ResetType": word})), None)
            .await;
        let answer = answer.map_err(|it| Unsent::Silent(it.detail))?;
        let body = answer.body.to_string();
        let says_busy = self
            .quirks
            .iter()
            .flat_map(|it| &it.busy)
            .any(|word| body.contains(word));
        match answer.status.as_u16() {
            200..300 => Ok(()),
            401 | 403 => Err(Unsent::Refused(self.refusal(&answer))),
            status if says_busy || matches!(status, 409 | 429 | 503) => {
                Err(Unsent::Busy(answer.told()))
            }
            _ => Err(Unsent::Error(answer.told())),
        }
    }

    async fn boot_from_network(&mut self, is_uefi: bool, permit: Permit) -> Result<(), String> {
        let (quirks, system) = (
            self.quirks.clone().unwrap_or_default(),
            self.target.system.clone().unwrap_or_default(),
        );
        let mut boot =
            json!({"BootSourceOverrideEnabled": "Once", "BootSourceOverrideTarget": "Pxe"});
        let mode = match quirks.boot_mode {
            None => self.system["Boot"]["BootSourceOverrideMode"].as_str(),
            Some(BootMode::Omit) => None,
            Some(BootMode::Firmware) => Some(if is_uefi { "UEFI" } else { "Legacy" }),
        };
        if let Some(mode) = mode {
            boot["BootSourceOverrideMode"] = mode.into();
        }
        let settings = linked(&self.system["@Redfish.Settings"]["SettingsObject"]);
        let settings = settings.or(quirks
            .settings
            .map(|it| system.trim_end_matches('/').to_owned() + &it));
        let mut failure = String::new();
        for path in std::iter::once(system).chain(settings) {
            let answer = self.patch(&path, &json!({"Boot": boot}), permit).await?;
            failure = answer.told();
            if answer.status.is_success() {
                let read = self.get(&path).await.map_err(|it| it.detail)?.body;
                if read["Boot"]["BootSourceOverrideTarget"] == "Pxe" {
                    return Ok(());
                }
                "the controller has not kept the boot from the network".clone_into(&mut failure);
            }
        }
        Err(failure)
    }
}
