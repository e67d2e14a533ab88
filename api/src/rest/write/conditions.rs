//! Conditions of requests (RFC 9110 §13). An ETag covers everything that an answer shows of an object, not only
//! its record: also its lock, the progress of its install, and its problems.
//!
//! An ETag has the form `"REVISION-STATE-BODY"`: the revision of the record, a digest of the object as the cluster
//! knows it, and a digest of the whole answer, which includes what only the answering node sees. A read compares
//! all three, a write the first two. `"REVISION"` alone, the `revision` of an object, is a condition on the record
//! only.

use std::net::Ipv4Addr;

use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use muster_site::prepare::Digests;
use muster_site::view::Checks;
use muster_site::{view, visible};
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{Machine, Object, ObjectKind};
use muster_storage::{Command, Effect, ProposalOutcome, Revision, State};
use muster_types::resource::Resource;
use muster_types::routes::Route;
use muster_types::{Code, Problem};
use serde_json::Value;
use sha2::Digest as _;

use super::{Caller, write};
use crate::access::Access;
use crate::rest::lookup::find;
use crate::{App, SharedApp};

/// Length of a digest in a tag, in bytes.
const DIGEST: usize = 6;

/// A revision that no object ever has.
const NEVER: Revision = Revision(u64::MAX);

/// The ETag of an answer. `said` is the object as the cluster knows it, `body` is the whole answer.
pub fn etag(revision: Revision, said: &Value, body: &Value) -> String {
    let of_said = digest(said);
    let of_body = match body == said {
        true => of_said.clone(),
        false => digest(body),
    };
    format!("\"{revision}-{of_said}-{of_body}\"")
}

/// The digest of a value in an ETag.
pub fn digest(value: &Value) -> String {
    let digest: [u8; 32] = sha2::Sha256::digest(value.to_string()).into();
    hex::encode(digest.first_chunk::<DIGEST>().copied().unwrap_or_default())
}

/// The parts of one of our tags that matter for a write.
#[derive(Debug, PartialEq, Eq)]
pub struct Tag {
    revision: Revision,
    said: Option<String>,
}

impl Tag {
    /// `None` for weak tags, and for tags that are not ours.
    pub fn parse(tag: &str) -> Option<Self> {
        let tag = tag.trim();
        let bare = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"'));
        let mut parts = bare.unwrap_or(tag).split('-');
        Some(Self {
            revision: Revision(parts.next()?.parse().ok()?),
            said: parts.next().map(str::to_owned),
        })
    }

    /// Whether the object still is as this tag says.
    pub fn holds(&self, now: &Now) -> bool {
        let said = self.said.as_ref().zip(now.said.as_ref());
        self.revision == now.revision && said.is_none_or(|(then, now)| then == now)
    }
}

/// The current state of the object in the path.
pub struct Now {
    /// The revision of its record.
    pub revision: Revision,
    /// Digest of the object as the cluster knows it. `None` if it has only its record.
    pub said: Option<String>,
    /// A command that fails if the object changes in a way that does not change its record.
    pub guard: Option<Command>,
}

impl Now {
    /// `None` when the path names no object that the user sees.
    async fn of(parts: &mut Parts, app: &App) -> Option<Self> {
        let keys = RawPathParams::from_request_parts(parts, &()).await.ok()?;
        let key = keys.iter().next()?.1;
        let permissions = &parts.extensions.get::<Access>()?.permissions;
        let record = |revision| Self {
            revision,
            said: None,
            guard: None,
        };
        match parts.extensions.get::<&Route>()?.resource? {
            Resource::Objects(kind) => {
                let checks = Checks::of(&app.cluster, kind);
                app.cluster.read(|state| {
                    let found = find(permissions, state, kind, key)?;
                    let said = view::object(state, &checks, found);
                    let said = digest(&visible::object(permissions, state, &found.object, said)?);
                    Some(Self {
                        revision: found.revision,
                        said: Some(said),
                        guard: guard(state, &found.object),
                    })
                })
            }
            Resource::Leases | Resource::Nodes => match key.parse::<Ipv4Addr>() {
                Ok(address) => app.cluster.read(|state| {
                    let lease = state.lease(address)?;
                    permissions
                        .sees(&AccessTarget::lease(state, &lease.object))
                        .then(|| record(lease.revision))
                }),
                Err(_) => {
                    let node = app.cluster.find(key).ok()?;
                    app.cluster.read(|state| {
                        let mut members = state.member_records();
                        let found = members.find(|member| member.object.id == node);
                        found.map(|member| record(member.revision))
                    })
                }
            },
        }
    }
}

/// A change of a lock does not change the record of its machine, so it needs its own check.
fn guard(state: &State, object: &Object) -> Option<Command> {
    let Object::Machine(Machine { uuid, .. }) = *object else {
        return None;
    };
    Some(Command::ExpectLock {
        machine: uuid,
        lock: state.lock(uuid).cloned(),
    })
}

/// `If-Match` and `If-None-Match` of a write.
#[derive(Clone, Debug, Default)]
pub struct Conditions {
    /// Only if the object is at this revision.
    pub revision: Option<Revision>,
    /// Only if the object exists.
    pub exists: bool,
    /// Only if it does not exist.
    pub absent: bool,
    /// Only if the rest of the object is still as the client saw it.
    guard: Option<Command>,
}

impl Conditions {
    /// Whether a PUT under these conditions may create or replace the object.
    pub fn mode(&self) -> PutMode {
        match self {
            Self { absent: true, .. } => PutMode::Create,
            Self { exists: true, .. }
            | Self {
                revision: Some(_), ..
            } => PutMode::Replace,
            Self { .. } => PutMode::Apply,
        }
    }

    /// Refuses a request if a condition is not met. For requests that are not checked when they are applied.
    pub fn check(&self) -> Result<(), Problem> {
        match self.revision {
            Some(NEVER) => Err(stale(
                "If-Match: the object has changed; read it again".to_owned(),
            )),
            _ => Ok(()),
        }
    }

    /// Refuses `If-None-Match: *` for a part of an existing object.
    pub fn check_there(&self) -> Result<(), Problem> {
        match self.absent {
            true => Err(stale("If-None-Match: the object exists".to_owned())),
            false => Ok(()),
        }
    }

    /// Writes something that belongs to an object, such as its lock, if the conditions on the object are met.
    pub async fn write(
        self,
        app: &App,
        caller: Caller,
        (kind, key): (ObjectKind, String),
        command: Command,
    ) -> Result<ProposalOutcome, Problem> {
        self.check_there()?;
        let Some(revision) = self.revision else {
            return write(app, caller, None, command).await;
        };
        let expect = Command::Expect {
            kind,
            key,
            revision,
        };
        let mut all = Vec::from_iter(self.guard.into_iter().chain([expect]));
        let (conditions, is_many) = (all.len(), matches!(command, Command::Many(_)));
        match command {
            Command::Many(commands) => all.extend(commands),
            one => all.push(one),
        }
        let mut outcome = write(app, caller, None, Command::Many(all)).await?;
        if let Ok(Effect::Many(effects)) = &mut outcome.result {
            effects.drain(..conditions.min(effects.len()));
            if !is_many {
                outcome.result = Ok(effects.pop().unwrap_or(Effect::Done));
            }
        }
        Ok(outcome)
    }
}

impl FromRequestParts<SharedApp> for Conditions {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &SharedApp) -> Result<Self, Problem> {
        let wanted = tags(&parts.headers, header::IF_MATCH)?;
        let unwanted = tags(&parts.headers, header::IF_NONE_MATCH)?;
        let mut conditions = Self::default();
        if wanted.is_none() && unwanted.is_none() {
            return Ok(conditions);
        }
        let now = Now::of(parts, app).await;
        match wanted {
            None => {}
            Some(tags) if tags.iter().any(|tag| tag == "*") => conditions.exists = true,
            Some(tags) => {
                let ours: Vec<Tag> = tags.iter().filter_map(|tag| Tag::parse(tag)).collect();
                if ours.is_empty() {
                    // A tag that is not ours never matches.
                    let tags = tags.join(", ");
                    return Err(stale(format!(
                        "If-Match: the object does not have the ETag {tags}"
                    )));
                }
                let held = now
                    .as_ref()
                    .and_then(|now| Some((now, ours.iter().find(|tag| tag.holds(now))?)));
                // A condition that is not met is refused when the write is applied. So a repeated request gets
                // its first answer.
                conditions.revision = Some(held.map_or(NEVER, |(now, _)| now.revision));
                let of_all = held.filter(|(_, tag)| tag.said.is_some());
                conditions.guard = of_all.and_then(|(now, _)| now.guard.clone());
            }
        }
        if let Some(tags) = unwanted {
            conditions.absent = tags.iter().any(|tag| tag == "*");
            let is = |tag: &String| {
                let tag = Tag::parse(tag.trim_start_matches("W/"));
                tag.zip(now.as_ref())
                    .is_some_and(|(tag, now)| tag.holds(now))
            };
            // For PUT, this is checked when the write is applied.
            let there = conditions.absent && parts.method != Method::PUT && now.is_some();
            if there || tags.iter().any(is) {
                return Err(stale(
                    "If-None-Match: the object exists and matches".to_owned(),
                ));
            }
        }
        Ok(conditions)
    }
}

fn stale(detail: String) -> Problem {
    Problem::new(Code::Stale, detail)
}

/// Checks the conditions of reads: 304 if the client already has the current object, 412 if it wanted another
/// one.
pub async fn reads(request: Request, next: Next) -> Result<Response, Problem> {
    let reads = matches!(*request.method(), Method::GET | Method::HEAD);
    let headers = request.headers();
    let conditional = [header::IF_MATCH, header::IF_NONE_MATCH];
    if !reads || !conditional.iter().any(|name| headers.contains_key(name)) {
        return Ok(next.run(request).await);
    }
    let headers = headers.clone();
    let response = next.run(request).await;
    let tag = response.headers().get(header::ETAG).cloned();
    let Some(tag) = tag.filter(|_| response.status() == StatusCode::OK) else {
        return Ok(response);
    };
    let wanted = tags(&headers, header::IF_MATCH)?;
    if wanted.is_some_and(|tags| !tags.iter().any(|it| it == "*" || *it == tag)) {
        return Err(stale(
            "If-Match: the object no longer has this ETag".to_owned(),
        ));
    }
    let offered = tags(&headers, header::IF_NONE_MATCH)?.unwrap_or_default();
    // A tag that is only the revision does not cover the whole answer.
    let of_all = tag.as_bytes().contains(&b'-');
    let known = |it: &String| it == "*" || of_all && tag == it.trim_start_matches("W/");
    match offered.iter().any(known) {
        true => Ok(unchanged(response, tag)),
        false => Ok(response),
    }
}

fn unchanged(mut response: Response, tag: HeaderValue) -> Response {
    let mut unchanged = (StatusCode::NOT_MODIFIED, [(header::ETAG, tag)]).into_response();
    // Keep the other headers of the answer.
    let headers = response.headers_mut();
    for name in [header::CONTENT_TYPE, header::CONTENT_LENGTH, header::ETAG] {
        headers.remove(name);
    }
    unchanged.headers_mut().extend(std::mem::take(headers));
    unchanged
}

/// The tags of a condition, from all its header lines. An empty one is refused, because it would always hold.
/// The crate `headers` does not fit: it compares only whole tags in quotes, and a write compares parts of a tag.
fn tags(headers: &HeaderMap, name: header::HeaderName) -> Result<Option<Vec<String>>, Problem> {
    let mut found = Vec::new();
    for line in headers.get_all(&name) {
        let line = line.to_str().ok().filter(|line| !line.trim().is_empty());
        let line = line.ok_or_else(|| {
            Problem::new(
                Code::Malformed,
                format!("the header {name} has no valid ETag"),
            )
        })?;
        found.extend(line.split(',').map(|tag| tag.trim().to_owned()));
    }
    Ok(Some(found).filter(|found| !found.is_empty()))
}

/// Refuses to overwrite an object that has changed since the client read it. The client may send the `revision`
/// that it read. Returns the revision that the write depends on, if any. A deleted object can always be written.
/// The same contents are no exception: two clients that each add 1 to a counter send the same.
pub fn unchanged_since(
    app: &App,
    read_at: Option<Revision>,
    object: &Object,
) -> Result<Option<Revision>, Problem> {
    let (kind, key) = (object.kind(), object.key());
    let record = || app.cluster.read(|state| state.object(kind, &key).cloned());
    let Some((read_at, record)) = read_at.and_then(|read_at| Some((read_at, record()?))) else {
        return Ok(None);
    };
    if record.revision == read_at {
        return Ok(Some(record.revision));
    }
    Err(changed_since(object, read_at, record.revision))
}

/// The answer for an object that the client has read at another revision than the current one.
pub fn changed_since(object: &Object, read_at: Revision, current: Revision) -> Problem {
    let (kind, key) = (object.kind(), object.key());
    let detail = format!(
        "{kind} `{key}` has changed since you read it: you sent revision {read_at}, but it is at {current} now; read \
         it again, or leave out `revision` to overwrite it"
    );
    stale(detail)
        .with("current", current.0)
        .with("read", read_at.0)
}

/// Whether an object that was sent is like the stored one. Secrets are compared only for who may read them.
pub fn is_same(
    app: &App,
    permissions: &Permissions,
    digests: &Digests,
    stored: &Object,
    sent: &Object,
) -> bool {
    let (sent, reads_secrets) = app.cluster.read(|state| {
        (
            state.completed(sent, permissions.user()),
            permissions.may(Verb::Secrets, &AccessTarget::object(state, stored)),
        )
    });
    *stored == sent || reads_secrets && digests.are_same(stored, &sent)
}
