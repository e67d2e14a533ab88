//! A request to a node.

use std::marker::PhantomData;
use std::path::PathBuf;
use std::time::Duration;

use futures::TryStreamExt as _;
use muster_types::discovery::IMPORT_MACHINES;
use muster_types::endpoint::Endpoint;
use muster_types::query::Query;
use muster_types::uploads::RECOGNISE_ISO;
use muster_types::values::to_json;
use muster_types::writes::DryRun;
use reqwest::{Method, Url};
use serde::Serialize;
use serde_json::Value;
use tokio::io::AsyncSeekExt as _;

use super::ClientError;

/// How many bytes of a file are read at a time.
const PIECE: usize = 256 << 10;

/// How long a node may take to answer a write that has a trial rendering. On busy cores, the trial alone can take longer
/// than any other write.
const TRIAL_WAIT: Duration = Duration::from_secs(60);

/// The header that identifies a request, so that it is applied once even if it is sent several times.
const KEY: &str = "idempotency-key";

/// What is sent.
#[derive(Clone, Debug, Default)]
pub enum Payload {
    /// Nothing.
    #[default]
    Nothing,
    /// A JSON text.
    Json(String),
    /// A part of a file.
    Part(FilePart),
}

impl Payload {
    /// Its length in bytes. 0 for a file that cannot be read.
    pub(super) async fn length(&self) -> u64 {
        match self {
            Self::Nothing => 0,
            Self::Json(text) => text.len() as u64,
            Self::Part(part) => part.body().await.map_or(0, |(length, _)| length),
        }
    }
}

/// A file, starting at an offset.
#[derive(Clone)]
pub struct FilePart {
    pub(super) path: PathBuf,
    pub(super) from: u64,
    /// Called with the number of bytes that were handed to the connection.
    pub(super) sent: std::sync::Arc<dyn Fn(u64) + Send + Sync>,
}

impl std::fmt::Debug for FilePart {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{} from {}", self.path.display(), self.from)
    }
}

impl FilePart {
    pub(super) async fn body(&self) -> Result<(u64, reqwest::Body), ClientError> {
        let failed = |source| ClientError::File {
            path: self.path.display().to_string(),
            source,
        };
        let mut file = tokio::fs::File::open(&self.path).await.map_err(failed)?;
        let length = file.metadata().await.map_err(failed)?.len();
        let from = std::io::SeekFrom::Start(self.from);
        file.seek(from).await.map_err(failed)?;
        let sent = std::sync::Arc::clone(&self.sent);
        let pieces = tokio_util::io::ReaderStream::with_capacity(file, PIECE);
        let pieces = pieces.inspect_ok(move |piece| sent(piece.len() as u64));
        let body = reqwest::Body::wrap_stream(pieces);
        Ok((length.saturating_sub(self.from), body))
    }
}

/// A request, with the types of its answer, its body and its query.
#[derive(Clone, Debug)]
pub struct ApiCall<A = Value, B = Value, Q = ()> {
    pub(super) method: Method,
    root: &'static [&'static str],
    path: Vec<String>,
    query: Vec<(String, String)>,
    pub(super) headers: Vec<(&'static str, String)>,
    pub(super) payload: Payload,
    pub(super) streamed: bool,
    pub(super) once: bool,
    pub(super) patience: Option<Duration>,
    types: PhantomData<fn(B, Q) -> A>,
}

impl ApiCall {
    /// A request to `/api/v1/` and these segments; a segment may hold slashes.
    pub fn new(method: Method, path: &[&str]) -> Self {
        Self {
            method,
            root: &["api", "v1"],
            path: path.iter().map(|part| (*part).to_owned()).collect(),
            query: Vec::new(),
            headers: vec![("accept", "application/json".to_owned())],
            payload: Payload::Nothing,
            streamed: false,
            once: false,
            patience: None,
            types: PhantomData,
        }
    }
}

impl<A, B, Q> ApiCall<A, B, Q> {
    /// A request to an endpoint. `keys` fill the braces of its path, in order. `{all}` takes the plural of a kind.
    pub fn to(endpoint: &Endpoint<A, B, Q>, keys: &[&str]) -> Self {
        let declared = &endpoint.declaration;
        let mut keys = keys.iter().copied();
        // A missing key leaves an empty segment, and such a path is never sent.
        let fill = |part: &'static str| match part.starts_with('{') {
            true => keys.next().unwrap_or_default(),
            false => part,
        };
        let path: Vec<&str> = declared.path.split('/').skip(1).map(fill).collect();
        let method = declared.method.to_uppercase().parse().unwrap_or_default();
        let mut call = ApiCall::new(method, &path);
        call.patience = declared.has_trial.then_some(TRIAL_WAIT);
        match declared.is_versioned {
            true => call.cast(),
            false => call.at_root().cast(),
        }
    }

    /// Sets the body.
    #[must_use]
    pub fn body(self, body: &B) -> Self
    where
        B: Serialize,
    {
        self.payload(Payload::Json(muster_types::values::to_json_text(body)))
    }

    /// Adds the parameters that are set.
    #[must_use]
    pub fn with(self, query: &Q) -> Self
    where
        Q: Query,
    {
        let values = to_json(query);
        let names = Q::PARAMETERS.iter().map(|it| it.name());
        names.fold(self, |call, name| match &values[name] {
            Value::Null | Value::Bool(false) => call,
            Value::String(text) => call.query(name, text),
            other => call.query(name, other.to_string()),
        })
    }

    /// The same request with other types. For code that serves several endpoints.
    pub fn cast<C, D, R>(self) -> ApiCall<C, D, R> {
        ApiCall {
            method: self.method,
            root: self.root,
            path: self.path,
            query: self.query,
            headers: self.headers,
            payload: self.payload,
            streamed: self.streamed,
            once: self.once,
            patience: self.patience,
            types: PhantomData,
        }
    }

    /// The dry run of a write that answers it with a report, and not with its usual answer.
    pub fn rehearsed(self) -> ApiCall<DryRun, B, Q> {
        self.dry_run().cast()
    }

    /// Says that the path is not below `/api/v1`.
    #[must_use]
    pub fn at_root(mut self) -> Self {
        self.root = &[];
        self
    }

    /// Tries only once: the caller decides whether to try again.
    #[must_use]
    pub fn once(mut self) -> Self {
        self.once = true;
        self
    }

    /// Sets no time limit for the answer.
    #[must_use]
    pub fn streamed(mut self) -> Self {
        self.streamed = true;
        self
    }

    /// Gives a node this long to answer, because it has much to do. A longer wait that the call has already stays.
    #[must_use]
    pub fn patience(mut self, patience: Duration) -> Self {
        self.patience = self.patience.max(Some(patience));
        self
    }

    /// The same write as a dry run.
    #[must_use]
    pub fn dry_run(mut self) -> Self {
        self.path.insert(0, "dry-run".to_owned());
        self
    }

    /// Adds a query parameter.
    #[must_use]
    pub fn query(mut self, name: &str, value: impl Into<String>) -> Self {
        self.query.push((name.to_owned(), value.into()));
        self
    }

    /// Whether it has this query parameter.
    pub(crate) fn has_query(&self, name: &str) -> bool {
        self.query.iter().any(|(known, _)| known == name)
    }

    /// Whether one of its keys has a slash. That makes a path which no version has, unless the kind allows such keys.
    pub(crate) fn has_slash_in_key(&self) -> bool {
        self.path.iter().any(|part| part.contains('/'))
    }

    /// Sets a header.
    #[must_use]
    pub fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.retain(|(known, _)| *known != name);
        self.headers.push((name, value.into()));
        self
    }

    /// Sets the body.
    #[must_use]
    pub fn payload(mut self, payload: Payload) -> Self {
        self.payload = payload;
        match self.payload {
            Payload::Json(_) => self.header("content-type", "application/json"),
            Payload::Nothing | Payload::Part(_) => self,
        }
    }

    /// Whether it is safe to send it twice.
    pub(super) fn repeatable(&self) -> bool {
        self.method != Method::POST || self.has_key() || self.is_bulk()
    }

    /// A bulk request skips what is done, so it needs no key. The cluster would have to remember one for each object.
    fn is_bulk(&self) -> bool {
        self.path.first().is_some_and(|part| part == "bulk")
    }

    pub(super) fn reads(&self) -> bool {
        matches!(self.method, Method::GET | Method::HEAD)
    }

    /// Whether it may change something.
    pub(super) fn writes(&self) -> bool {
        !self.reads() && self.path.first().is_none_or(|part| part != "dry-run")
    }

    /// After how many broken connections it is given up. All nodes run the same code, so a request that has ended one
    /// would end the next. One death may be chance, but a request that makes a node read a foreign file is a suspect.
    pub(super) fn breaks_max(&self) -> usize {
        let path = format!("/{}", self.path.join("/"));
        let path = path.strip_prefix("/dry-run").unwrap_or(&path);
        let reading_files = [
            IMPORT_MACHINES.declaration.path,
            RECOGNISE_ISO.declaration.path,
        ];
        match reading_files.contains(&path) {
            true => 1,
            false => 2,
        }
    }

    pub(super) fn has_key(&self) -> bool {
        self.headers.iter().any(|(name, _)| *name == KEY)
    }

    /// Lets the nodes recognise it when it is sent again.
    pub(super) fn keyed(self) -> Self {
        // Idempotency keys do not work for orders to nodes.
        let order = self
            .path
            .first()
            .is_some_and(|part| part == "cluster" || part == "nodes");
        match self.payload {
            Payload::Part(_) => self,
            _ if self.reads() || order || self.is_bulk() || self.has_key() => self,
            _ => self.header(KEY, uuid::Uuid::new_v4().to_string()),
        }
    }

    pub(super) fn without_key(mut self) -> Self {
        self.headers.retain(|(name, _)| *name != KEY);
        self
    }

    pub(super) fn url(&self, base: &str) -> Result<Url, ClientError> {
        let bad = || {
            ClientError::Setup(format!(
                "`{base}` is not a valid URL; write https://HOST:8092"
            ))
        };
        // People also copy the URL with the path of the API.
        let base = base.trim_end_matches('/').trim_end_matches("/api/v1");
        let mut url = Url::parse(base).map_err(|_| bad())?;
        let parts = self.path.iter().flat_map(|part| part.split('/'));
        // These parts would be dropped, and the path would lead to something else.
        let left_out = parts.clone().any(|part| matches!(part, "." | ".."));
        if left_out || self.path.iter().any(String::is_empty) {
            let path = self.path.join("/");
            return Err(ClientError::Setup(format!("`{path}` is not a valid name")));
        }
        url.path_segments_mut()
            .map_err(|()| bad())?
            .pop_if_empty()
            .extend(self.root.iter().copied().chain(parts));
        if !self.query.is_empty() {
            url.query_pairs_mut().extend_pairs(&self.query);
        }
        Ok(url)
    }
}

#[cfg(test)]
mod tests {
    use muster_types::apply::{APPLY, INSTALL_CONTENT};
    use muster_types::bulk::BULK_PATCH;
    use muster_types::machines::{INSTALL_MACHINE, LOCK_MACHINE};
    use muster_types::objects::PUT_OBJECT;

    use super::*;

    #[test]
    fn writes_with_a_trial_rendering_wait_longer() {
        let bulk = || ApiCall::to(&BULK_PATCH, &["machines"]);
        let waits = [
            ApiCall::to(&APPLY, &[]).patience,
            ApiCall::to(&INSTALL_CONTENT, &[]).dry_run().patience,
            ApiCall::to(&PUT_OBJECT, &["templates", "motd"]).patience,
            ApiCall::to(&INSTALL_MACHINE, &["m1"]).patience,
            bulk().patience(TRIAL_WAIT / 2).patience,
        ];
        assert_eq!(waits, [Some(TRIAL_WAIT); 5]);
        let longer = TRIAL_WAIT * 2;
        assert_eq!(bulk().patience(longer).patience, Some(longer));
        assert_eq!(ApiCall::to(&LOCK_MACHINE, &["m1"]).patience, None);
    }

    #[test]
    fn an_endpoint_may_name_where_the_api_begins() {
        let call = ApiCall::new(Method::GET, &["artifacts", "lab/a b"]);
        for base in [
            "https://n1:8092",
            "https://n1:8092/",
            "https://n1:8092/api/v1/",
        ] {
            let url = call.url(base).map(|url| url.to_string()).ok();
            let expected = "https://n1:8092/api/v1/artifacts/lab/a%20b";
            assert_eq!(url.as_deref(), Some(expected), "{base}");
        }
        // A proxy for several sites.
        let url = call.url("https://gate/lab").map(|url| url.to_string()).ok();
        assert_eq!(
            url.as_deref(),
            Some("https://gate/lab/api/v1/artifacts/lab/a%20b")
        );
    }
}
