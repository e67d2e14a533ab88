//! Layers around all routes: common headers, consistency of reads, and idempotency keys.

pub mod admit;
pub mod authenticate;
pub mod cors;
pub mod negotiate;
pub mod pace;

use std::time::{Duration, Instant};

use axum::extract::{Extension, Query, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Uri};
use axum::middleware::Next;
use axum::response::Response;
use muster_storage::Revision;
use muster_storage::model::Sha256;
use muster_types::query::{Consistency, Freshness};
use muster_types::routes::ROOT;
use muster_types::{Code, Problem};
use negotiate::WantedFormat;
use sha2::Digest as _;

use super::request::body::{limit, whole};
use super::request::extract::{Params, text};
use super::write::IdempotencyKey;
use crate::{App, SharedApp, auth};

/// How long a read waits for a revision to arrive at this node.
const READ_WAIT: Duration = Duration::from_secs(5);

/// Name of this node.
const NODE: &str = "muster-node";
/// Name of the leader, if this node knows it.
const LEADER: &str = "muster-leader";
/// The version of Muster on this node.
const VERSION: &str = "muster-version";
/// The last revision that this node has applied.
const REVISION: &str = "muster-revision";
/// Set when an answer may be out of date, because this node cannot reach a quorum.
const STALE: &str = "muster-stale";

/// Identifies a request that is sent again.
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// Longest such key, in bytes.
const KEY_OCTETS_MAX: usize = 255;

/// Counts requests.
const REQUESTS: &str = "muster_api_requests_total";
/// Measures their duration.
const SECONDS: &str = "muster_api_request_seconds";

/// Adds the headers with the node, the leader and the revision, and counts the request. It also calls [`cors`] and
/// [`WantedFormat`], because each further layer would slow down all requests.
pub async fn describe(State(app): State<SharedApp>, request: Request, next: Next) -> Response {
    let method = name(request.method());
    let begun = Instant::now();
    let wanted = WantedFormat::by(request.headers());
    let mut response = wanted.convert(cors::pass(&app, request, next).await).await;
    let status = response.status().as_u16().to_string();
    metrics::counter!(REQUESTS, "method" => method, "status" => status).increment(1);
    metrics::histogram!(SECONDS, "method" => method).record(begun.elapsed().as_secs_f64());
    let leader = app.cluster.leader();
    let (revision, leader) = app.cluster.read(|state| {
        let leader = leader.and_then(|id| state.member(id));
        (state.revision(), leader.map(|member| member.name.clone()))
    });
    let headers = response.headers_mut();
    set(headers, NODE, app.cluster.node_name());
    headers.insert(VERSION, HeaderValue::from_static(env!("CARGO_PKG_VERSION")));
    if let Some(leader) = leader {
        set(headers, LEADER, &leader);
    }
    set(headers, REVISION, &revision.to_string());
    response
}

fn set(headers: &mut HeaderMap, name: &'static str, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        headers.insert(name, value);
    }
}

/// The method as a metric label. It has few values, whatever a client sends.
fn name(method: &Method) -> &'static str {
    match method.as_str() {
        "GET" => "GET",
        "HEAD" => "HEAD",
        "POST" => "POST",
        "PUT" => "PUT",
        "PATCH" => "PATCH",
        "DELETE" => "DELETE",
        _ => "other",
    }
}

/// How new the data of this node was when a request came.
#[derive(Clone, Copy)]
pub struct Knowledge {
    /// As new as the request needs it.
    pub is_current: bool,
    leads: bool,
}

impl Knowledge {
    /// Gets every write that was confirmed before. A request for what this node has needs only those that are over a
    /// second old, for its credentials. Without a quorum reads go on, and of the writes only those of root.
    pub async fn get(app: &App, parts: &Parts, is_root: bool) -> Result<Self, Problem> {
        let (reads, leads) = (is_read(&parts.method), app.cluster.is_leader());
        let is_current = match reads {
            true if is_local(&parts.uri) => {
                app.cluster.has_quorum()
                    && (is_root || auth::is_informed(app) || auth::catches_up(app).await)
            }
            true => auth::confirm(app).await.is_ok(),
            // Writes are checked and completed with the data of this node. So it needs recent changes, such as an
            // object that another node created a moment ago, or the value of a hidden param.
            false if is_root => leads || auth::catches_up(app).await,
            false if leads && auth::is_informed(app) => true,
            false => auth::confirm(app).await.map(|()| true)?,
        };
        Ok(Self { is_current, leads })
    }

    /// Marks the answer to a read if it may be out of date.
    pub fn mark(self, response: &mut Response) {
        if !self.is_current {
            set(response.headers_mut(), STALE, "true");
        }
    }
}

/// Whether a read is answered as this node sees things. Its metrics and the state of the cluster always are.
fn is_local(uri: &Uri) -> bool {
    let asked = uri
        .query()
        .and_then(|_| Query::<Freshness>::try_from_uri(uri).ok());
    uri.path()
        .strip_prefix(ROOT)
        .is_none_or(|path| path == "/cluster")
        || asked.is_some_and(|it| it.consistency == Some(Consistency::Local))
}

/// Refuses a read whose `min_revision` or `consistency=linear` cannot be met. Withdraws the refusal of a write if it
/// may rest on old data.
pub async fn consistency(
    State(app): State<SharedApp>,
    Params(asked): Params<Freshness>,
    Extension(Knowledge { is_current, leads }): Extension<Knowledge>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if let Some(revision) = asked.min_revision {
        let applied = app.cluster.applied(Revision(revision));
        tokio::time::timeout(READ_WAIT, applied)
            .await
            .map_err(|_| {
                Problem::new(
                    Code::Unavailable,
                    format!("this node has not applied revision {revision} yet; try again, or use another node"),
                )
            })?;
    }
    let reads = is_read(request.method());
    let path = request.uri().path();
    if reads && !is_current && asked.consistency == Some(Consistency::Linear) && path != "/cluster"
    {
        return Err(Problem::new(
            Code::Unavailable,
            "the leader does not answer; to read what this node has, add ?consistency=local",
        ));
    }
    let on_cluster = path.starts_with("/cluster/");
    // Orders have these methods, and may be about all machines.
    let response = match matches!(*request.method(), Method::POST | Method::DELETE) {
        true => muster_raft::run_aside(next.run(request)).await,
        false => next.run(request).await,
    };
    // A refusal does not count if it is based on old data. A leader may also have been replaced meanwhile.
    let refused = !reads && !on_cluster && rests_on_state(&response);
    let led_on = async || auth::catches_up(&app).await && app.cluster.is_leader();
    if refused && !(is_current && (!leads || led_on().await)) {
        return Err(Problem::new(
            Code::Unavailable,
            "this node cannot reach a quorum, so it cannot check the request against current data; try \
             again, or use another node",
        ));
    }
    Ok(response)
}

/// Whether a request was refused because of stored data, and not because of its own contents.
fn rests_on_state(response: &Response) -> bool {
    let problem = response.extensions().get::<Problem>();
    problem.is_some_and(|problem| {
        matches!(
            problem.code,
            Code::NotFound
                | Code::Exists
                | Code::Conflict
                | Code::InUse
                | Code::NoMachines
                | Code::Protected
                | Code::DataLoss
                | Code::PlanChanged
                | Code::Locked
                | Code::Stale
                | Code::Unrenderable
        )
    })
}

/// Stores the `Idempotency-Key` of a write in the request, with a digest of the request
/// (draft-ietf-httpapi-idempotency-key-header).
pub async fn idempotency(mut request: Request, next: Next) -> Result<Response, Problem> {
    let key = text(request.headers(), IDEMPOTENCY_KEY)?.map(str::to_owned);
    let Some(key) = key.filter(|_| !is_read(request.method())) else {
        return Ok(next.run(request).await);
    };
    if key.is_empty() || key.len() > KEY_OCTETS_MAX {
        let detail = format!("an Idempotency-Key must have 1 to {KEY_OCTETS_MAX} characters");
        return Err(Problem::new(Code::Malformed, detail));
    }
    // Over HTTP/2 the URI also has the node, and a request is repeated at another one.
    let target = request.uri().path_and_query().map_or("", |it| it.as_str());
    // With the key, the digest is never that of a password alone.
    let asked = sha2::Sha256::new()
        .chain_update(&key)
        .chain_update(" ")
        .chain_update(request.method().as_str())
        .chain_update(" ")
        .chain_update(target)
        .chain_update(" ");
    // An upload is not read here, and does not use the key: if it is sent again, it is stored again.
    let path = request.uri().path();
    let upload = match *request.method() {
        Method::PUT => path.starts_with("/artifacts/"),
        Method::PATCH => path.starts_with("/uploads/"),
        _ => false,
    };
    let asked = if upload {
        asked
    } else {
        let limit = limit(request.extensions());
        let body = whole(std::mem::take(request.body_mut()), limit).await?;
        let asked = asked.chain_update(&body);
        *request.body_mut() = body.into();
        asked
    };
    let asked = Sha256(asked.finalize().into());
    request
        .extensions_mut()
        .insert(IdempotencyKey { key, asked });
    Ok(next.run(request).await)
}

pub fn is_read(method: &Method) -> bool {
    matches!(*method, Method::GET | Method::HEAD)
}

/// Describes the metrics.
pub fn describe_metrics() {
    metrics::describe_counter!(REQUESTS, "Requests to the API, by method and status");
    metrics::describe_counter!(
        crate::server::REFUSED,
        "Connections refused because their address had too many, or because the node had too many, by service"
    );
    metrics::describe_counter!(
        crate::server::MALFORMED,
        "Connections closed because the client did not send valid TLS or HTTP, by service"
    );
    metrics::describe_histogram!(
        SECONDS,
        metrics::Unit::Seconds,
        "Time until the answer began, by method"
    );
}
