//! A Redfish BMC (DMTF DSP0266) that can be slow, busy and sloppy.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

pub mod account;
pub mod https;
pub mod maintenance;
pub mod profiles;
mod resources;
pub mod server;

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::request::Parts;
use muster_model::Turn;
use serde_json::{Value, json};
use tokio::time::Instant;

use account::Account;
use resources::{lists, merge};
use server::SimulatedServer;

pub const USER: &str = "root";
pub const PASSWORD: &str = "seven-green-herons";
pub const ROOT: &str = "/redfish/v1";
pub const SYSTEMS: &str = "/redfish/v1/Systems";
pub const SYSTEM: &str = "/redfish/v1/Systems/1";
pub const SETTINGS: &str = "/redfish/v1/Systems/1/Settings";
pub const RESET: &str = "#ComputerSystem.Reset";
const SWITCH: &str = "/redfish/v1/Systems/1/Switch";
const SESSIONS: &str = "/redfish/v1/SessionService/Sessions";

pub fn link(path: &str) -> Value {
    json!({"@odata.id": path})
}

/// A request.
pub struct SimulatedBmcCall<'a> {
    head: &'a Parts,
    method: &'a str,
    /// Without a slash at the end.
    path: &'a str,
    bytes: &'a [u8],
    /// Null if the bytes are not JSON.
    body: Value,
}

impl SimulatedBmcCall<'_> {
    fn header(&self, name: &str) -> Option<&str> {
        self.head.headers.get(name)?.to_str().ok()
    }

    fn is_post_to(&self, target: &Value) -> bool {
        self.method == "POST" && target == self.path
    }

    fn is_action(&self, name: &str) -> bool {
        self.method == "POST" && self.path.ends_with(name)
    }
}

pub struct SimulatedBmcReply {
    pub status: u16,
    pub headers: Vec<(&'static str, String)>,
    pub body: Value,
    /// How long it takes.
    pub delay: Duration,
}

impl SimulatedBmcReply {
    fn new(status: u16, body: Value) -> Self {
        Self {
            status,
            headers: Vec::new(),
            delay: Duration::ZERO,
            body,
        }
    }

    fn error(status: u16, id: &str) -> Self {
        Self::new(
            status,
            json!({"error": {"@Message.ExtendedInfo": [{"MessageId": id}]}}),
        )
    }

    fn empty() -> Self {
        Self::new(204, Value::Null)
    }

    fn explained(status: u16, id: &str, message: &str) -> Self {
        let mut reply = Self::error(status, id);
        reply.body["error"]["@Message.ExtendedInfo"][0]["Message"] = message.into();
        reply
    }

    fn missing(parameter: &str) -> Self {
        Self::explained(
            400,
            "Base.1.12.ActionParameterMissing",
            &format!("The action requires the parameter {parameter}."),
        )
    }

    fn with(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }
}

/// An error with which one request is answered. The request is not done.
pub struct Stray {
    pub method: &'static str,
    /// How many things the BMC has done before.
    pub after: usize,
    pub status: u16,
    pub id: &'static str,
}

#[derive(Default)]
pub struct Simulated {
    /// By their paths, without a slash at the end.
    pub resources: BTreeMap<String, Value>,
    /// The power state that it will have, and from when.
    pub next_state: Option<(&'static str, Instant)>,
    /// How long each answer takes.
    pub delay: Duration,
    /// Until then it answers 503, and says for how long.
    pub busy_until: Option<Instant>,
    pub strays: Vec<Stray>,
    /// It redirects each path to the one with a slash at the end.
    pub redirects: bool,
    pub takes_only_sessions: bool,
    pub http_version: http::Version,
    /// A path that it shows only with a licence.
    pub unlicensed: Option<&'static str>,
    /// A path whose reads get a 400 that says nothing.
    pub overloaded: Option<&'static str>,
    /// Its `WWW-Authenticate` header.
    pub challenge: Option<&'static str>,
    /// It refuses every login once it has done this many things.
    pub new_password_after: Option<usize>,
    /// The only `If-Match` that it takes, if it wants one.
    pub wanted_etag: Option<&'static str>,
    /// How often the system takes the target of an override, and leaves the override disabled.
    pub lost_overrides: usize,
    /// It answers each step with 202 and this, and does nothing.
    pub task: Option<Value>,
    /// Its BIOS, its update service and its virtual drive, if it has them.
    pub maintenance: Option<maintenance::Maintenance>,
    /// The machine of a profile. It answers all changes.
    pub server: Option<SimulatedServer>,
    pub is_read_only: bool,
    pub account: Account,
    /// It never answers the next request that adds this to `done`. Then this is None again.
    pub hangs_at: Option<&'static str>,

    /// What it has done, in order: each `ResetType`, and `Pxe` for the next boot.
    pub done: Vec<String>,
    pub requests_while_busy: usize,
    pub posts: usize,
    /// All requests but reads, logins and logouts.
    pub writes: usize,
    /// When the latest connection or request came.
    pub contacted_at: Option<Instant>,
    pub refused_logins: usize,
    /// The tokens of the open sessions.
    pub sessions: Vec<String>,
    pub sessions_opened: usize,
    /// When the latest turn was given.
    pub turn: Option<Instant>,
    pub changes_without_turn: usize,
}

impl Simulated {
    /// One that does what the standard says. Its machine is on.
    pub fn plain() -> Self {
        let root = json!({
            "RedfishVersion": "1.11.0",
            "Systems": link(SYSTEMS),
            "Links": {"Sessions": link(SESSIONS)},
        });
        let system = json!({
            "Manufacturer": "Contoso",
            "SerialNumber": "CZ2049X7",
            "PowerState": "On",
            "Boot": {
                "BootSourceOverrideEnabled": "Disabled",
                "BootSourceOverrideTarget": "None",
                "BootSourceOverrideMode": "Legacy",
            },
            "Actions": {"#ComputerSystem.Reset": {"target": SWITCH}},
        });
        let mut plain = Self::default();
        plain.put(ROOT, root);
        plain.put(SYSTEMS, json!({"Members": [link(SYSTEM)]}));
        plain.put(SYSTEM, system);
        plain
    }

    pub fn put(&mut self, path: &str, resource: Value) {
        self.resources.insert(path.to_owned(), resource);
    }

    /// Adds a collection with these members, and returns the link to it.
    pub fn put_all(&mut self, path: &str, members: Vec<Value>) -> Value {
        let mut links = Vec::new();
        for (number, member) in members.into_iter().enumerate() {
            let path = format!("{path}/{number}");
            links.push(link(&path));
            self.put(&path, member);
        }
        self.put(path, json!({"Members": links}));
        link(path)
    }

    pub fn at(&mut self, path: &str) -> &mut Value {
        self.resources.get_mut(path).unwrap()
    }

    pub fn system(&mut self) -> &mut Value {
        let path = self.server.as_ref().map_or(SYSTEM, |server| &server.system);
        self.resources.get_mut(path).unwrap()
    }

    pub fn server(&mut self) -> &mut SimulatedServer {
        self.server.as_mut().unwrap()
    }

    /// None without a profile.
    pub fn with_server<T>(
        &mut self,
        act: impl FnOnce(&mut SimulatedServer, &mut Self) -> T,
    ) -> Option<T> {
        let mut server = self.server.take()?;
        let result = act(&mut server, self);
        self.server = Some(server);
        Some(result)
    }

    pub fn assert_unharmed(&self) {
        assert_eq!(self.changes_without_turn, 0);
        if let Some(maintenance) = &self.maintenance {
            assert!(!maintenance.was_interrupted);
        }
        if let Some(server) = &self.server {
            assert_eq!(server.harm, [], "after {:?}", self.done);
        }
    }

    pub fn stray(&mut self, method: &'static str, after: usize, status: u16, id: &'static str) {
        self.strays.push(Stray {
            method,
            after,
            status,
            id,
        });
    }

    pub fn answer(&mut self, head: &Parts, bytes: &[u8]) -> SimulatedBmcReply {
        let method = head.method.as_str();
        let asked = head.uri.path_and_query().unwrap().as_str();
        let path = asked.trim_end_matches('/');
        let body = serde_json::from_slice(bytes).unwrap_or_default();
        let call = SimulatedBmcCall {
            head,
            method,
            path,
            bytes,
            body,
        };
        self.note(method, path);
        self.pass_time();
        if let Some(reply) = self.interference(method, asked) {
            return reply;
        }
        if let Some(reply) = self.maintain(method, path, &call.body) {
            return reply;
        }
        match (method, path) {
            ("GET", ROOT) => self.read(ROOT),
            ("POST", SESSIONS) => self.open_session(&call.body),
            _ => self.answer_user(&call),
        }
    }

    /// Lets what is due happen. Each request does this too.
    pub fn pass_time(&mut self) {
        if let Some((state, _)) = self.next_state.take_if(|(_, at)| *at <= Instant::now()) {
            self.system()["PowerState"] = state.into();
        }
        self.account.pass_time();
        self.with_server(SimulatedServer::pass_time);
    }

    fn answer_user(&mut self, call: &SimulatedBmcCall) -> SimulatedBmcReply {
        let is_let_in = self.lets_in(call.header("authorization"), call.header("x-auth-token"));
        self.note_login(is_let_in);
        if !is_let_in {
            let refusal = SimulatedBmcReply::error(401, "NoValidSession");
            return match self.challenge {
                Some(challenge) => refusal.with("www-authenticate", challenge),
                None => refusal,
            };
        }
        let path = call.path;
        let of_account = (!path.starts_with(SESSIONS)).then(|| self.answer_for_account(call));
        if let Some(reply) = of_account.flatten() {
            return reply;
        }
        match (call.method, path) {
            ("GET", _) => self.read(path),
            ("DELETE", _) if path.starts_with(SESSIONS) => {
                self.sessions
                    .retain(|token| path != format!("{SESSIONS}/{token}"));
                SimulatedBmcReply::empty()
            }
            _ if self.is_read_only => SimulatedBmcReply::error(405, "OperationNotAllowed"),
            _ => self.write(call),
        }
    }

    fn write(&mut self, call: &SimulatedBmcCall) -> SimulatedBmcReply {
        if call.method == "PATCH"
            && self.wanted_etag.is_some()
            && call.header("if-match") != self.wanted_etag
        {
            return SimulatedBmcReply::error(412, "PreconditionFailed");
        }
        if let Some(reply) = self.with_server(|server, bmc| server.write(bmc, call)) {
            return reply;
        }
        let body = &call.body;
        match (call.method, call.path) {
            ("POST", SWITCH) => self.switch(&body["ResetType"]),
            ("PATCH", path) if body.to_string().contains("Indicator") => {
                self.set_locator(path, body)
            }
            ("PATCH", path) if body["Boot"].is_object() => self.set_boot(path, &body["Boot"]),
            _ => SimulatedBmcReply::error(405, "OperationNotAllowed"),
        }
    }

    fn note(&mut self, method: &str, path: &str) {
        self.posts += usize::from(path == SWITCH);
        let has_turn = self
            .turn
            .is_some_and(|at| at.elapsed().as_secs() <= Turn::SEND_SECS);
        if method != "GET" && !path.starts_with(SESSIONS) {
            self.writes += 1;
            self.changes_without_turn += usize::from(!has_turn);
        }
        self.contacted_at = Some(Instant::now());
    }

    fn interference(&mut self, method: &str, asked: &str) -> Option<SimulatedBmcReply> {
        if let Some(status) = self
            .server
            .as_ref()
            .and_then(|server| server.updates.outage())
        {
            return Some(SimulatedBmcReply::error(status, "GeneralError"));
        }
        if let Some(end) = self.busy_until.filter(|end| *end > Instant::now()) {
            self.requests_while_busy += 1;
            let secs = (end - Instant::now()).as_secs() + 1;
            let reply = SimulatedBmcReply::error(503, "ServiceTemporarilyUnavailable");
            return Some(reply.with("retry-after", secs.to_string()));
        }
        if self.redirects && !asked.ends_with('/') {
            let location = format!("https://elsewhere.invalid{asked}/");
            return Some(SimulatedBmcReply::new(308, Value::Null).with("location", location));
        }
        let is_due = |stray: &Stray| stray.method == method && stray.after == self.done.len();
        let place = self.strays.iter().position(is_due)?;
        let stray = self.strays.remove(place);
        Some(SimulatedBmcReply::error(stray.status, stray.id))
    }

    fn has_new_password(&self) -> bool {
        self.new_password_after
            .is_some_and(|count| self.done.len() >= count)
    }

    fn lets_in(&self, authorization: Option<&str>, token: Option<&str>) -> bool {
        let login =
            authorization.and_then(|header| STANDARD.decode(header.strip_prefix("Basic ")?).ok());
        let login = String::from_utf8(login.unwrap_or_default()).unwrap();
        let is_right = login
            .split_once(':')
            .is_some_and(|(user, password)| self.account.takes(user, password));
        let by_password = !self.takes_only_sessions && is_right;
        let by_token = self
            .sessions
            .iter()
            .any(|open| Some(open.as_str()) == token);
        !self.has_new_password() && (by_password || by_token)
    }

    fn open_session(&mut self, login: &Value) -> SimulatedBmcReply {
        let [user, password] =
            ["UserName", "Password"].map(|name| login[name].as_str().unwrap_or_default());
        let is_let_in = !self.has_new_password() && self.account.takes(user, password);
        self.note_login(is_let_in);
        if !is_let_in {
            return SimulatedBmcReply::error(401, "NoValidSession");
        }
        self.sessions_opened += 1;
        let token = self.sessions_opened.to_string();
        self.sessions.push(token.clone());
        SimulatedBmcReply::new(201, json!({}))
            .with("location", format!("{SESSIONS}/{token}"))
            .with("x-auth-token", token)
    }

    fn read(&self, path: &str) -> SimulatedBmcReply {
        let monitored = self
            .server
            .as_ref()
            .filter(|_| path == server::tasks::MONITOR);
        if let Some(reply) = monitored.and_then(|server| server.updates.read_monitor()) {
            return reply;
        }
        match self.resources.get(path) {
            _ if self.overloaded == Some(path) => SimulatedBmcReply::error(400, "GeneralError"),
            _ if self.unlicensed == Some(path) => {
                SimulatedBmcReply::error(403, "OemLicenseNotPassed")
            }
            Some(resource) => SimulatedBmcReply::new(200, resource.clone()).with("etag", "W/\"1\""),
            None => SimulatedBmcReply::error(404, "ResourceMissingAtURI"),
        }
    }

    fn switch(&mut self, kind: &Value) -> SimulatedBmcReply {
        if let Some(task) = &self.task {
            return SimulatedBmcReply::new(202, task.clone());
        }
        let kind = kind.as_str().unwrap();
        self.next_state = None;
        self.system()["PowerState"] = Value::from(if kind == "ForceOff" { "Off" } else { "On" });
        self.done.push(kind.to_owned());
        SimulatedBmcReply::empty()
    }

    /// It cannot blink.
    fn set_locator(&mut self, path: &str, change: &Value) -> SimulatedBmcReply {
        if change["IndicatorLED"] == "Blinking" {
            return SimulatedBmcReply::error(400, "PropertyValueNotInList");
        }
        for (name, value) in change.as_object().unwrap() {
            self.at(path)[name.as_str()] = value.clone();
        }
        SimulatedBmcReply::empty()
    }

    fn set_boot(&mut self, path: &str, boot: &Value) -> SimulatedBmcReply {
        for (name, value) in boot.as_object().unwrap() {
            self.at(path)["Boot"][name.as_str()] = value.clone();
        }
        if path == SYSTEM && self.lost_overrides > 0 {
            self.lost_overrides -= 1;
            self.system()["Boot"]["BootSourceOverrideEnabled"] = "Disabled".into();
        } else {
            self.done
                .extend(boot["BootSourceOverrideTarget"].as_str().map(str::to_owned));
        }
        SimulatedBmcReply::empty()
    }
}
