//! Requests to a Redfish service: the login, redirects and collections (DSP0266).
//!
//! Each request has the password, because sessions run out and then lock everybody out. Only a BMC that refuses
//! this gets a session, which is closed afterwards.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{Method, StatusCode};
use muster_model::{BmcCause, BmcProblem, printable};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::link::{RedfishAnswer, RedfishLink, Timeouts};
use super::payload::{Payload, Upload};
use super::recording::Recording;
use super::{ROOT, linked, links, nonsense, path_of, request, unaccepted};
use crate::order::{Permit, Unsent};
use crate::{BmcTarget, LOGIN_PAUSE, Login, problem};

/// The most members of a collection. Servers with many GPUs list more than 100 firmware components.
pub const MEMBERS_MAX: usize = 1024;

/// The most requests for one resource: redirects, a login and another spelling of its path all count.
const REQUESTS_MAX: u32 = 8;

/// How often a read is repeated after an error of the BMC, and the longest wait for that. Orders wait longer.
const REPEATS: (u64, Duration) = (3, Duration::from_secs(5));

/// The most sessions for one order or one reading. BMCs have few.
const SESSIONS_MAX: usize = 4;

/// Messages of the base registry for a login that finds no free session. Some come with the status 400 or 403.
const NO_FREE_SESSION: [&str; 2] = ["SessionLimitExceeded", "CreateLimitReachedForResource"];

/// How long the logout may take. A session also ends by itself.
const LOGOUT: Duration = Duration::from_secs(10);

pub struct RedfishClient {
    pub target: BmcTarget,
    /// See [`crate::order::BmcControl::busy_for`].
    pub busy_for: Option<Duration>,
    /// Those of the next request.
    pub timeouts: Timeouts,
    /// During a check: what has been read. Nothing is read twice then.
    pub recording: Option<Recording>,
    /// Only ever one to the accepted certificate.
    link: Option<RedfishLink>,
    /// The token of the present session.
    token: Option<String>,
    /// The paths of all sessions that were opened, the latest last.
    sessions: Vec<String>,
    /// Whether a request that needs a login has succeeded.
    was_let_in: bool,
    /// Whether the password in use was refused since.
    is_refused: bool,
    /// The answer with which the BMC has demanded a new password.
    pub password_demand: Option<Value>,
    /// Whether the last refusal has asked for a Basic login. Then a session would only be one more wrong password.
    offers_basic: bool,
    /// Where changes were redirected to.
    moves: BTreeMap<String, String>,
}

/// A resource, and the path at which it was found.
#[derive(Clone)]
pub struct FoundResource {
    pub path: String,
    pub answer: RedfishAnswer,
}

/// A request that changes something.
pub struct RedfishChange {
    pub method: Method,
    pub path: String,
    /// Null for none.
    pub body: Value,
    pub if_match: Option<String>,
    /// Whether it does no harm if it is done twice.
    pub is_repeatable: bool,
}

impl RedfishChange {
    pub fn repeatable(method: Method, path: &str, body: Value) -> Self {
        Self {
            method,
            path: path.to_owned(),
            body,
            if_match: None,
            is_repeatable: true,
        }
    }
}

/// Where an answer redirects to.
pub fn moved_to(answer: &RedfishAnswer) -> Option<String> {
    let location = answer.header("location").and_then(path_of);
    location.filter(|_| answer.status.is_redirection())
}

/// Whether an answer names Basic among the ways to log in (RFC 9110 §11.6.1).
fn offers_basic(answer: &RedfishAnswer) -> bool {
    let headers = answer.headers.get_all("www-authenticate").iter();
    let texts = headers.filter_map(|it| it.to_str().ok());
    let challenges = texts.flat_map(|it| it.split(','));
    let mut schemes = challenges.filter_map(|it| it.split_whitespace().next());
    schemes.any(|it| it.eq_ignore_ascii_case("basic"))
}

/// Some BMCs know a path only with a slash at the end, and some only without.
fn respelled(path: &str) -> String {
    match path.strip_suffix('/') {
        Some(shorter) => shorter.to_owned(),
        None => format!("{path}/"),
    }
}

/// The path of the page of a collection that follows this one.
pub fn next_page(page: &Value) -> Option<String> {
    let next = page["Members@odata.nextLink"].as_str();
    next.or(page["@odata.nextLink"].as_str()).and_then(path_of)
}

/// New BMCs allow nothing until the factory password is changed. An iDRAC has a message of its own for that.
fn wants_new_password(answer: &RedfishAnswer) -> bool {
    answer.status.is_client_error() && {
        let text = answer.body.to_string();
        text.contains("PasswordChangeRequired") || text.contains(".SWC1908")
    }
}

impl RedfishClient {
    pub fn new(target: BmcTarget) -> Self {
        Self {
            target,
            busy_for: None,
            timeouts: Timeouts::USUAL,
            recording: None,
            link: None,
            token: None,
            sessions: Vec::new(),
            was_let_in: false,
            is_refused: false,
            password_demand: None,
            offers_basic: false,
            moves: BTreeMap::new(),
        }
    }

    async fn connect(&mut self) -> Result<&mut RedfishLink, BmcProblem> {
        let link = match self.link.take() {
            Some(link) => link,
            None => RedfishLink::open(&self.target, self.timeouts).await?,
        };
        let why = match self.target.certificate {
            Some(accepted) if accepted == link.certificate => return Ok(self.link.insert(link)),
            Some(_) => "has another certificate than the accepted one",
            None => "has a certificate that nobody has accepted",
        };
        Err(unaccepted(why, link.certificate))
    }

    /// Logs in and connects, so that a change leaves at once.
    pub async fn get_ready(&mut self) -> Result<(), BmcProblem> {
        self.log_in().await?;
        // The BMC might close an old connection just when the change is sent, and leave it in doubt.
        self.link = None;
        self.connect().await.map(drop)
    }

    /// Sends one request, with these headers beside the usual ones.
    async fn exchange(
        &mut self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        mut headers: Vec<(&'static str, String)>,
    ) -> Result<RedfishAnswer, BmcProblem> {
        headers.extend(body.map(|_| ("content-type", "application/json".to_owned())));
        let body = Payload::text(body.map(Value::to_string).unwrap_or_default());
        self.transfer(method, path, body, headers).await
    }

    async fn transfer(
        &mut self,
        method: Method,
        path: &str,
        body: Payload,
        headers: Vec<(&'static str, String)>,
    ) -> Result<RedfishAnswer, BmcProblem> {
        let mut request = request(&self.target, method, path);
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let request = request.body(body).map_err(nonsense)?;
        self.busy_for = None;
        let timeouts = self.timeouts;
        let answer = self.connect().await?.ask(request, timeouts).await;
        self.link
            .take_if(|_| !answer.as_ref().is_ok_and(RedfishAnswer::keeps_connection));
        self.busy_for = answer.as_ref().ok().and_then(RedfishAnswer::busy_for);
        answer.map_err(|why| problem(BmcCause::Unreachable, why))
    }

    /// Sends one request as the user, and notes whether the login was taken.
    pub async fn ask(
        &mut self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        if_match: Option<String>,
    ) -> Result<RedfishAnswer, BmcProblem> {
        let mut headers = vec![self.credentials()];
        headers.extend(if_match.map(|etag| ("if-match", etag)));
        // The BMC may have closed the connection since its last answer. Only a read is safe to repeat.
        let may_repeat = method == Method::GET && self.link.is_some();
        let answer = match self.exchange(method, path, body, headers.clone()).await {
            Err(_) if may_repeat => self.exchange(Method::GET, path, body, headers).await?,
            answer => answer?,
        };
        let needs_login = path.trim_end_matches('/') != ROOT.trim_end_matches('/');
        if wants_new_password(&answer) {
            self.note_success();
            self.password_demand = Some(answer.body.clone());
        } else if answer.status == StatusCode::UNAUTHORIZED {
            self.token = None;
            self.offers_basic = offers_basic(&answer);
            self.note_refusal();
        } else if answer.status.is_success() && needs_login {
            self.was_let_in = true;
            self.note_success();
            self.target.login = Login::Worked;
        }
        Ok(answer)
    }

    fn note_success(&mut self) {
        self.is_refused = false;
        self.target.logins.note_success();
    }

    fn note_refusal(&mut self) {
        self.is_refused = true;
        self.target.logins.note_refusal();
    }

    fn credentials(&self) -> (&'static str, String) {
        if let Some(token) = &self.token {
            return ("x-auth-token", token.clone());
        }
        let (user, password) = self.target.credentials();
        let login = STANDARD.encode(format!("{user}:{password}"));
        ("authorization", format!("Basic {login}"))
    }

    /// Decides how the next request logs in. It is an error if another try could lock the user out.
    async fn log_in(&mut self) -> Result<(), BmcProblem> {
        while self.token.is_none() {
            if !self.target.may_log_in() {
                return Err(self.target.refusal());
            }
            if self.is_refused && !self.was_let_in && self.target.logins.take_next() {
                self.is_refused = false;
            }
            let may_need_session = self.is_refused && !self.was_let_in && !self.offers_basic;
            let wants_session = self.target.shortcuts.needs_session || may_need_session;
            if !wants_session || !self.try_session().await? {
                return self.allow_password().await;
            }
        }
        Ok(())
    }

    /// Lets the next request try a refused login, once.
    pub fn allow_one_login(&mut self) {
        (self.is_refused, self.target.login) = (false, Login::Refused);
        self.target.logins.forget_refusals();
    }

    /// Ends its session, so that the next request shows which password works.
    pub async fn log_out(&mut self) {
        self.close().await;
        (self.token, self.link, self.password_demand) = (None, None, None);
        (self.was_let_in, self.is_refused) = (false, false);
    }

    /// A password that was just refused is sent again only if it has worked before.
    async fn allow_password(&mut self) -> Result<(), BmcProblem> {
        if !self.is_refused {
            return Ok(());
        }
        if self.target.login != Login::Worked {
            return Err(self.target.refusal());
        }
        sleep(LOGIN_PAUSE).await;
        Ok(())
    }

    /// Asks for a session. Afterwards there is a token, or one more refusal. False if the BMC has no sessions.
    async fn try_session(&mut self) -> Result<bool, BmcProblem> {
        if self.sessions.len() >= SESSIONS_MAX {
            return Err(nonsense("it does not keep its sessions"));
        }
        // Some BMCs close the connection after a refusal, and do not say so.
        self.link = None;
        let root = self.ask_anonymously(Method::GET, ROOT, None).await?;
        let named = linked(&root.body["Links"]["Sessions"]);
        let is_offered = root.body.get("SessionService").is_some() || !root.status.is_success();
        let usual = is_offered.then(|| format!("{ROOT}SessionService/Sessions"));
        let Some(path) = named.or(usual) else {
            return Ok(false);
        };
        let (user, password) = self.target.credentials();
        let login = json!({"UserName": user, "Password": password});
        let answer = self
            .ask_anonymously(Method::POST, &path, Some(&login))
            .await?;
        // The message of this answer is never shown, because it may quote the password.
        let message = answer.body.to_string();
        if NO_FREE_SESSION.iter().any(|id| message.contains(id)) {
            self.busy_for.get_or_insert(Duration::ZERO);
        }
        match (answer.status.as_u16(), answer.header("x-auth-token")) {
            (200..300, Some(token)) => {
                let location = answer.header("location").and_then(path_of);
                self.sessions
                    .extend(location.or_else(|| linked(&answer.body)));
                self.token = Some(token.to_owned());
                self.note_success();
                self.target.shortcuts.needs_session = true;
            }
            // A 401 always counts as a refusal, whatever else it says.
            (status, _) if status != 401 && self.busy_for.is_some() => {
                let why = "the BMC is busy, or has no free session; try again";
                return Err(problem(BmcCause::Answer, why));
            }
            // Then a Basic login may still reach the account.
            _ if wants_new_password(&answer) => {
                self.note_success();
                return Ok(false);
            }
            (400 | 401 | 403, _) => self.note_refusal(),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Sends a request without a login, and follows redirects.
    pub async fn ask_anonymously(
        &mut self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<RedfishAnswer, BmcProblem> {
        let mut path = path.to_owned();
        for _ in 0..REQUESTS_MAX {
            let answer = self
                .exchange(method.clone(), &path, body, Vec::new())
                .await?;
            match moved_to(&answer) {
                Some(other) => path = other,
                None => return Ok(answer),
            }
        }
        Err(nonsense("it redirects without end"))
    }

    /// Closes its sessions. The latest is the last, because its token closes the others.
    pub async fn close(&mut self) {
        if self.token.is_none() {
            return;
        }
        // The last request may have been given up halfway.
        self.link = None;
        for path in std::mem::take(&mut self.sessions) {
            let _ = timeout(LOGOUT, self.delete(path)).await;
        }
    }

    async fn delete(&mut self, mut path: String) -> Option<()> {
        for _ in 0..REQUESTS_MAX {
            let headers = vec![self.credentials()];
            let answer = self.exchange(Method::DELETE, &path, None, headers).await;
            path = moved_to(&answer.ok()?)?;
        }
        None
    }

    /// Reads a resource. None if the BMC does not have it.
    pub async fn find(&mut self, path: &str) -> Result<Option<FoundResource>, BmcProblem> {
        if let Some(known) = self
            .recording
            .as_ref()
            .and_then(|recording| recording.get(path))
        {
            return Ok(Some(known.clone()));
        }
        let found = self.fetch(path).await?;
        if let Some((recording, found)) = self.recording.as_mut().zip(found.as_ref()) {
            recording.add(path, found)?;
        }
        Ok(found)
    }

    async fn fetch(&mut self, path: &str) -> Result<Option<FoundResource>, BmcProblem> {
        let mut path = path.to_owned();
        let mut may_respell = !path.contains('?');
        let mut repeats = 0;
        for _ in 0..REQUESTS_MAX {
            self.log_in().await?;
            let answer = self.ask(Method::GET, &path, None, None).await?;
            let pause = Duration::from_secs(repeats + 1).max(self.busy_for.unwrap_or_default());
            match (answer.status.as_u16(), moved_to(&answer)) {
                (200, _) if answer.body.is_object() => {
                    return Ok(Some(FoundResource { path, answer }));
                }
                (200, _) => return Err(nonsense(format!("{} is no JSON", printable(&path)))),
                (_, Some(other)) => path = other,
                // `log_in` decides whether there is another try.
                _ if wants_new_password(&answer) => return Err(self.refusal(&answer)),
                (401, _) => {}
                (403, _) => return Err(self.refusal(&answer)),
                (404, _) if may_respell => {
                    may_respell = false;
                    path = respelled(&path);
                }
                (404 | 410, _) => return Ok(None),
                (429 | 500..600, _) if repeats < REPEATS.0 && pause <= REPEATS.1 => {
                    repeats += 1;
                    sleep(pause).await;
                }
                _ => {
                    return Err(nonsense(format!(
                        "{} for {}",
                        answer.told(),
                        printable(&path)
                    )));
                }
            }
        }
        Err(nonsense(format!(
            "{REQUESTS_MAX} requests have not led to {}",
            printable(&path)
        )))
    }

    /// Reads a resource that must be there.
    pub async fn get(&mut self, path: &str) -> Result<FoundResource, BmcProblem> {
        let found = self.find(path).await?;
        found.ok_or_else(|| nonsense(format!("the BMC answered 404 for {}", printable(path))))
    }

    /// The content of a resource. Null if there is no link to it, or the link leads nowhere.
    pub async fn content(&mut self, path: Option<String>) -> Result<Value, BmcProblem> {
        let Some(path) = path else {
            return Ok(Value::Null);
        };
        let found = self.find(&path).await?;
        Ok(found.map(|it| it.answer.body).unwrap_or_default())
    }

    /// Whether the problem of the last request is that the BMC is away or busy.
    pub fn is_away(&self, problem: &BmcProblem) -> bool {
        problem.cause == BmcCause::Unreachable || self.busy_for.is_some()
    }

    /// As [`RedfishClient::content`], for a resource that Muster can do without. Null also if the BMC refuses it.
    pub async fn optional(&mut self, path: Option<String>) -> Result<Value, BmcProblem> {
        match self.content(path).await {
            Err(problem) if !self.is_away(&problem) => Ok(Value::Null),
            read => read,
        }
    }

    /// The paths of the members of a collection, from all its pages.
    pub async fn members(&mut self, mut page: Option<String>) -> Result<Vec<String>, BmcProblem> {
        let mut members = Vec::new();
        for number in 0..=MEMBERS_MAX {
            let content = self.content(page).await?;
            let known = members.len();
            for member in links(&content["Members"]) {
                if !members.contains(&member) {
                    members.push(member);
                }
                if members.len() > MEMBERS_MAX {
                    return Err(nonsense(format!(
                        "a list has more than {MEMBERS_MAX} members"
                    )));
                }
            }
            page = next_page(&content);
            // Some BMCs name a next page after the last one.
            if page.is_none() || (number > 0 && members.len() == known) {
                break;
            }
        }
        Ok(members)
    }

    /// Sends a change after [`RedfishClient::get_ready`]. It follows redirects while the permit holds.
    pub async fn change(
        &mut self,
        change: &RedfishChange,
        permit: Permit,
        patience: Timeouts,
    ) -> Result<RedfishAnswer, Unsent> {
        if !permit.holds() || self.link.is_none() {
            return Err(Unsent::Late);
        }
        for _ in 0..REQUESTS_MAX {
            let path = self.moves.get(&change.path).unwrap_or(&change.path).clone();
            let (method, if_match) = (change.method.clone(), change.if_match.clone());
            let body = Some(&change.body).filter(|body| !body.is_null());
            self.timeouts = patience;
            let answer = self.ask(method, &path, body, if_match).await;
            self.timeouts = Timeouts::USUAL;
            let answer = answer.map_err(|it| Unsent::Silent(it.detail))?;
            let was_not_done = match answer.status.as_u16() {
                301 | 307 | 308 => true,
                // Some servers say this after they have done it.
                302 => change.is_repeatable,
                _ => false,
            };
            let Some(other) = moved_to(&answer).filter(|_| was_not_done) else {
                return Ok(answer);
            };
            self.moves.insert(change.path.clone(), other);
            if self.connect().await.is_err() || !permit.holds() {
                break;
            }
        }
        Err(Unsent::TurnedAway(
            "the BMC has redirected the request".to_owned(),
        ))
    }

    /// Starts an upload after [`RedfishClient::get_ready`], while the permit holds. It follows no redirect.
    pub async fn upload(
        &mut self,
        path: &str,
        upload: Upload,
        permit: Permit,
    ) -> Result<RedfishAnswer, Unsent> {
        if !permit.holds() || self.link.is_none() {
            self.timeouts = Timeouts::USUAL;
            return Err(Unsent::Late);
        }
        let headers = vec![self.credentials(), ("content-type", upload.content_type)];
        let answer = self
            .transfer(Method::POST, path, upload.payload, headers)
            .await;
        (self.link, self.timeouts) = (None, Timeouts::USUAL);
        answer.map_err(|problem| Unsent::Silent(problem.detail))
    }

    /// The problem that a 401 or a 403 shows.
    pub fn refusal(&self, answer: &RedfishAnswer) -> BmcProblem {
        match answer.status {
            _ if wants_new_password(answer) => {
                let why = format!(
                    "the BMC requires a new password for the user `{}`; run `muster machines bmc rotate-password`, or change it in the BMC and run {} with the new one",
                    self.target.user,
                    crate::SET_COMMAND
                );
                problem(BmcCause::Login, why)
            }
            StatusCode::UNAUTHORIZED => self.target.refusal(),
            _ => problem(
                BmcCause::Login,
                format!(
                    "{}; its user may lack a permission, or it may need a licence",
                    answer.told()
                ),
            ),
        }
    }
}
