//! A client of the API, over the Unix socket or HTTPS. It uses any node that answers.

mod call;
mod cause;
mod error;
pub mod guard;
pub mod oidc;
mod older_node;
pub mod outbound;
mod size_limit;
mod stream;
mod upload;

pub use call::{ApiCall, FilePart, Payload};
pub use cause::Advice;
pub use error::{ClientError, chain};
pub use stream::{Event, Events};
pub use upload::Upload;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use reqwest::{Response, StatusCode, Url, header};
use serde::de::DeserializeOwned;
use serde_json::Value;

use cause::{OTHER_PORT, Way, advice};

/// Pause before all endpoints are tried again.
const PAUSE: Duration = Duration::from_millis(200);

/// How long a node may take to accept a connection.
const CONNECT_WAIT: Duration = Duration::from_secs(2);

/// TCP keep-alive: a host is gone when it stays silent for this long, this many times in a row.
const SILENCE: Duration = Duration::from_secs(5);
const SILENCES: u32 = 3;

/// How long a node may take to answer when another node could answer too.
const ANSWER_WAIT: Duration = Duration::from_secs(3);

/// How long a node may take to answer a write that has no trial rendering. The node itself gives up earlier.
const WRITE_WAIT: Duration = Duration::from_secs(15);

/// How long an idle connection is kept. Nodes keep it for longer.
const POOLED: Duration = Duration::from_secs(60);

/// How a client proves who it is.
#[derive(Clone)]
pub enum Credentials {
    /// A bearer token.
    Token(String),
    /// HTTP Basic.
    Password {
        /// User.
        username: String,
        /// Password.
        password: String,
    },
}

/// Where nodes are reached.
#[derive(Clone, Debug)]
pub enum ClientTarget {
    /// The Unix socket of a node on this machine.
    Socket(PathBuf),
    /// Base URLs, `https://HOST:8092`, and the certificate of the cluster's authority, PEM.
    Https {
        /// Tried in this order, starting with the one that answered last.
        endpoints: Vec<String>,
        /// The certificate authority to trust. Default: those of the system.
        ca_pem: Option<Vec<u8>>,
    },
}

/// A client. Remembers which node answered last.
pub struct ApiClient {
    http: reqwest::Client,
    endpoints: Vec<String>,
    /// For messages: what a person gave.
    names: Vec<String>,
    way: Way,
    credentials: Option<Credentials>,
    timeout: Duration,
    preferred: AtomicUsize,
    stale: AtomicBool,
    /// The parameter `override_in_use` of all writes.
    override_in_use: Option<String>,
    accepts_single_copy: bool,
}

impl ApiClient {
    /// A client that tries for `timeout` before it gives up.
    pub fn new(
        target: ClientTarget,
        credentials: Option<Credentials>,
        timeout: Duration,
    ) -> Result<Self, ClientError> {
        let way = Way::of(&target);
        let setup = |error: reqwest::Error| ClientError::Setup(chain(&error));
        let builder = outbound::http()
            .connect_timeout(CONNECT_WAIT)
            .pool_idle_timeout(POOLED)
            .tcp_keepalive(SILENCE)
            .tcp_keepalive_interval(SILENCE)
            .tcp_keepalive_retries(SILENCES);
        #[cfg(target_os = "linux")]
        let builder = builder.tcp_user_timeout(SILENCE * SILENCES);
        let (builder, endpoints, names) = match target {
            ClientTarget::Socket(path) => {
                let name = path.display().to_string();
                // This host may have no authorities, and needs none: nothing is encrypted.
                let nobody: [reqwest::Certificate; 0] = [];
                (
                    builder
                        .unix_socket(path)
                        .default_headers(sudo_user())
                        .tls_certs_only(nobody),
                    vec!["http://localhost".to_owned()],
                    vec![name],
                )
            }
            ClientTarget::Https { endpoints, ca_pem } => {
                let builder = match ca_pem {
                    None => builder,
                    Some(pem) => {
                        let trusted = reqwest::Certificate::from_pem_bundle(&pem).map_err(setup)?;
                        if trusted.is_empty() {
                            let detail = "the file given with --ca-file contains no certificate";
                            return Err(ClientError::Setup(detail.to_owned()));
                        }
                        builder.tls_certs_only(trusted)
                    }
                };
                (builder.https_only(true), endpoints.clone(), endpoints)
            }
        };
        if endpoints.is_empty() {
            return Err(no_endpoint());
        }
        if way != Way::Socket {
            endpoints.iter().try_for_each(|endpoint| check(endpoint))?;
        }
        let http = builder.build().map_err(|error| match way {
            // This host has no authorities at all.
            Way::TrustingSystem => ClientError::Setup(format!(
                "{}; pass the CA certificate of the cluster with --ca-file",
                chain(&error)
            )),
            _ => setup(error),
        })?;
        Ok(Self {
            http,
            endpoints,
            names,
            way,
            credentials,
            timeout,
            stale: AtomicBool::new(false),
            preferred: AtomicUsize::new(0),
            override_in_use: None,
            accepts_single_copy: false,
        })
    }

    /// Lets all its writes harm these machines, although they are in use and protected.
    #[must_use]
    pub fn overriding(self, machines: &[String]) -> Self {
        Self {
            override_in_use: (!machines.is_empty()).then(|| machines.join(",")),
            ..self
        }
    }

    /// Sets whether its uploads may be on only one node or in only one room at first.
    #[must_use]
    pub fn accepting_single_copy(self, accepts_single_copy: bool) -> Self {
        Self {
            accepts_single_copy,
            ..self
        }
    }

    /// Whether it signs on with a password.
    pub fn has_password(&self) -> bool {
        matches!(self.credentials, Some(Credentials::Password { .. }))
    }

    /// Whether the last answer came from a node without a quorum, and so may be out of date.
    pub fn was_stale(&self) -> bool {
        self.stale.load(Ordering::Relaxed)
    }

    /// One client for each endpoint. The endpoint that answered last comes first.
    pub fn each(&self) -> Vec<Self> {
        let first = self.preferred.load(Ordering::Relaxed);
        let all = self.endpoints.iter().zip(&self.names);
        let mut each: Vec<Self> = all
            .map(|(endpoint, name)| Self {
                http: self.http.clone(),
                endpoints: vec![endpoint.clone()],
                names: vec![name.clone()],
                way: self.way,
                credentials: self.credentials.clone(),
                timeout: self.timeout,
                stale: AtomicBool::new(false),
                preferred: AtomicUsize::new(0),
                override_in_use: self.override_in_use.clone(),
                accepts_single_copy: self.accepts_single_copy,
            })
            .collect();
        let count = each.len().max(1);
        each.rotate_left(first % count);
        each
    }

    /// Sends a request to the first node that can take it. Returns only a successful answer.
    pub async fn send<A, B, Q>(&self, call: ApiCall<A, B, Q>) -> Result<Response, ClientError> {
        self.send_any(call.cast()).await
    }

    async fn send_any(&self, call: ApiCall) -> Result<Response, ClientError> {
        let mut call = call.keyed();
        if let Some(machines) = self
            .override_in_use
            .as_ref()
            .filter(|_| !call.reads() && !call.has_query("override_in_use"))
        {
            call = call.query("override_in_use", machines);
        }
        if self.accepts_single_copy {
            call = call.header(muster_types::headers::SINGLE_COPY_HEADER, "true");
        }
        let deadline = Instant::now() + self.timeout;
        // The nodes whose connection broke while they had the request.
        let mut lost: Vec<&str> = Vec::new();
        loop {
            let mut failures = Vec::new();
            let first = self.preferred.load(Ordering::Relaxed);
            for turn in 0..self.endpoints.len() {
                let index = (first + turn) % self.endpoints.len();
                match self.attempt(index, &call, deadline).await {
                    Attempt::Answer(response) => {
                        self.preferred.store(index, Ordering::Relaxed);
                        self.stale.store(
                            response.headers().contains_key("muster-stale"),
                            Ordering::Relaxed,
                        );
                        let is_older = older_node::has_sent(&response);
                        match succeeded(response).await {
                            Err(error) if is_older && older_node::lacks(&call, &error) => {
                                let name = self.names.get(index).cloned().unwrap_or_default();
                                failures.push(ClientError::OlderNode(name));
                            }
                            answer => return answer,
                        }
                    }
                    Attempt::Next(error) => {
                        if matches!(&error, ClientError::Problem { code, .. } if code == "keys_full")
                        {
                            call = call.without_key();
                        }
                        failures.push(error);
                    }
                    Attempt::Broken(error) => {
                        lost.extend(self.names.get(index).map(String::as_str));
                        if lost.len() >= call.breaks_max() {
                            return Err(given_up(&lost, &call));
                        }
                        failures.push(error);
                    }
                    Attempt::Final(error) => return Err(error),
                }
            }
            // During an upgrade the only newer node may be down for a while.
            let is_older = |it: &ClientError| matches!(it, ClientError::OlderNode(_));
            let only_older = failures.iter().any(is_older)
                && !failures
                    .iter()
                    .any(|it| matches!(it, ClientError::Problem { .. }));
            if call.once
                || only_older
                || failures.iter().all(is_lasting)
                || Instant::now() + PAUSE >= deadline
            {
                return Err(most_telling(failures));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// As [`ApiClient::send`], reading the answer as its type.
    pub async fn ask<A: DeserializeOwned, B, Q>(
        &self,
        call: ApiCall<A, B, Q>,
    ) -> Result<A, ClientError> {
        self.json_of(self.send(call).await?).await
    }

    /// As [`ApiClient::ask`]. The JSON also has the fields that only newer nodes know.
    pub async fn ask_with_json<A: DeserializeOwned, B, Q>(
        &self,
        call: ApiCall<A, B, Q>,
    ) -> Result<(A, Value), ClientError> {
        let json = self.json(call).await?;
        Ok((
            A::deserialize(&json).map_err(ClientError::Unreadable)?,
            json,
        ))
    }

    /// As [`ApiClient::send`], reading the answer as JSON.
    pub async fn json<A, B, Q>(&self, call: ApiCall<A, B, Q>) -> Result<Value, ClientError> {
        self.json_of(self.send(call).await?).await
    }

    async fn json_of<A: DeserializeOwned>(&self, response: Response) -> Result<A, ClientError> {
        if response.status() == StatusCode::NO_CONTENT {
            return A::deserialize(Value::Null).map_err(ClientError::Unreadable);
        }
        let target = response.url().origin().ascii_serialization();
        response.json().await.map_err(|error| {
            let of_json = std::error::Error::source(&error)
                .and_then(|it| it.downcast_ref::<serde_json::Error>());
            match of_json.filter(|it| it.is_data()) {
                Some(unfit) => ClientError::Unreadable(serde::de::Error::custom(unfit)),
                None => ClientError::Unreachable {
                    target,
                    problem: cause::told(&error),
                    advice: advice(&error, self.way),
                },
            }
        })
    }

    async fn attempt(&self, index: usize, call: &ApiCall, deadline: Instant) -> Attempt {
        let (Some(base), Some(name)) = (self.endpoints.get(index), self.names.get(index)) else {
            return Attempt::Final(no_endpoint());
        };
        let request = match self.request(base, call, deadline).await {
            Ok(request) => request,
            Err(error) => return Attempt::Final(error),
        };
        match request.send().await {
            Ok(response) if size_limit::is_refusal(&response) => {
                Attempt::Final(size_limit::error(name, call).await)
            }
            Err(error) if self.has_hit_size_limit(base, call, &error).await => {
                Attempt::Final(size_limit::error(name, call).await)
            }
            Ok(response) if may_be_tried_again(&response, call) => {
                match succeeded(response).await {
                    Ok(response) => Attempt::Answer(response),
                    Err(error) => Attempt::Next(error),
                }
            }
            Ok(response) => Attempt::Answer(response),
            Err(error) if error.is_builder() => Attempt::Final(ClientError::Setup(format!(
                "{}; check that the token (--token or MUSTER_TOKEN) was copied completely",
                chain(&error)
            ))),
            Err(error) => {
                let (target, problem) = (name.clone(), cause::told(&error));
                if error.is_connect() || call.repeatable() {
                    let advice = advice(&error, self.way);
                    let is_broken = !(error.is_connect() || error.is_timeout() || advice.lasting);
                    let failure = ClientError::Unreachable {
                        target,
                        problem,
                        advice,
                    };
                    match is_broken {
                        true => Attempt::Broken(failure),
                        false => Attempt::Next(failure),
                    }
                } else {
                    Attempt::Final(ClientError::Unknown { target, problem })
                }
            }
        }
    }

    async fn request(
        &self,
        base: &str,
        call: &ApiCall,
        deadline: Instant,
    ) -> Result<reqwest::RequestBuilder, ClientError> {
        let mut request = self.http.request(call.method.clone(), call.url(base)?);
        for (name, value) in &call.headers {
            request = request.header(*name, value);
        }
        request = match &self.credentials {
            None => request,
            // A token from a file may end with a line break.
            Some(Credentials::Token(token)) => request.bearer_auth(token.trim()),
            Some(Credentials::Password { username, password }) => {
                request.basic_auth(username, Some(password))
            }
        };
        let wait = match call.payload {
            Payload::Part(_) => None,
            _ if call.streamed => None,
            _ if call.patience.is_some() => call.patience,
            _ if call.has_key() || !call.repeatable() => Some(WRITE_WAIT),
            _ if self.endpoints.len() > 1 => Some(ANSWER_WAIT),
            _ => Some(
                deadline
                    .saturating_duration_since(Instant::now())
                    .max(CONNECT_WAIT),
            ),
        };
        if let Some(wait) = wait {
            request = request.timeout(wait);
        }
        Ok(match &call.payload {
            Payload::Nothing => request,
            Payload::Json(text) => request.body(text.clone()),
            Payload::Part(part) => {
                let (length, body) = part.body().await?;
                request.header(header::CONTENT_LENGTH, length).body(body)
            }
        })
    }
}

/// Tells the node on this host who is behind `sudo`, in case its kernel does not.
fn sudo_user() -> header::HeaderMap {
    let login = std::env::var("SUDO_USER")
        .ok()
        .and_then(|it| it.parse().ok());
    let name = header::HeaderName::from_static(muster_types::headers::LOGIN_HEADER);
    login.map(|login| (name, login)).into_iter().collect()
}

/// Whether another attempt may succeed, without applying the request twice.
fn may_be_tried_again(response: &Response, call: &ApiCall) -> bool {
    match response.status() {
        StatusCode::SERVICE_UNAVAILABLE => true,
        StatusCode::GATEWAY_TIMEOUT => call.has_key(),
        _ => false,
    }
}

enum Attempt {
    Answer(Response),
    Next(ClientError),
    /// The node had the request and went away. It may have died of it.
    Broken(ClientError),
    Final(ClientError),
}

/// Why a request goes to no further node.
fn given_up(lost: &[&str], call: &ApiCall) -> ClientError {
    let target = lost.join(", ");
    let problem =
        "the connection broke; the request is not sent again, because it may be what crashes nodes"
            .to_owned();
    if call.writes() {
        return ClientError::Unknown { target, problem };
    }
    ClientError::Unreachable {
        target,
        problem,
        advice: Advice {
            text: "look at the log of the node (`journalctl -u muster`) before you retry"
                .to_owned(),
            lasting: true,
        },
    }
}

/// Whether trying again is pointless.
fn is_lasting(failure: &ClientError) -> bool {
    matches!(failure, ClientError::Unreachable { advice, .. } if advice.lasting)
}

/// Why a client without a node to call can do nothing.
fn no_endpoint() -> ClientError {
    ClientError::Setup("no endpoint is given; use --endpoint https://HOST:8092".to_owned())
}

/// Prefers the answer of a node to the errors of nodes that could not be reached.
fn most_telling(failures: Vec<ClientError>) -> ClientError {
    let (mut targets, mut problems, mut first) = (Vec::new(), Vec::new(), None);
    for failure in failures {
        match failure {
            ClientError::Unreachable {
                target,
                problem,
                advice,
            } => {
                problems.push(format!("{target}: {problem}"));
                targets.push(target);
                first.get_or_insert((problem, advice));
            }
            answer => return answer,
        }
    }
    match first {
        Some((problem, advice)) => ClientError::Unreachable {
            problem: match problems.len() {
                1 => problem,
                _ => problems.join("; "),
            },
            target: targets.join(", "),
            advice,
        },
        None => no_endpoint(),
    }
}

/// Refuses an endpoint that cannot be the API of a node.
fn check(endpoint: &str) -> Result<(), ClientError> {
    match Url::parse(endpoint) {
        Ok(url) if url.scheme() == "https" && url.has_host() => Ok(()),
        _ => Err(ClientError::Setup(format!(
            "`{endpoint}` is not a valid endpoint; write https://HOST:8092"
        ))),
    }
}

async fn succeeded(response: Response) -> Result<Response, ClientError> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    // Some answers of a node have no body.
    let by_node = response.headers().contains_key("muster-node");
    let body: Value = response.json().await.unwrap_or_default();
    let text = |name: &str| body.get(name).and_then(Value::as_str).map(str::to_owned);
    Err(ClientError::Problem {
        status: status.as_u16(),
        code: text("code").unwrap_or_default(),
        detail: text("detail").unwrap_or_else(|| match by_node {
            true => format!("the server answered {status}"),
            false => format!(
                "the server there is not a Muster node (it answered {status}); {OTHER_PORT}"
            ),
        }),
        body,
    })
}
