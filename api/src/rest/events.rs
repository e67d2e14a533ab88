//! Changes, as a stream that can be resumed on any node, or as pages of history.

mod listener;
pub mod wait;
pub mod watch;

pub use listener::Listener;

use std::convert::Infallible;
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, HeaderName, header};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures::stream::{self, Stream, StreamExt as _};
use muster_raft::Follow;
use muster_storage::access::Rights;
use muster_storage::{Change, Revision};
use muster_types::Problem;
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::resource::event_kinds;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::objects::search::PAGE_OCTETS;
use super::request::extract::{Params, text};
use crate::access::{Access, visible};
use crate::{App, Shared, prepare};

/// How many streams a node serves at the same time.
const STREAMS_MAX: usize = 1000;

/// A comment is sent this often, so that both ends notice a dead connection.
pub const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// How often a request that waits checks whether this node still has a quorum.
const QUORUM_CHECK: Duration = Duration::from_secs(1);

static STREAMS: std::sync::LazyLock<std::sync::Arc<Semaphore>> =
    std::sync::LazyLock::new(|| std::sync::Arc::new(Semaphore::new(STREAMS_MAX)));

/// Which events.
#[derive(Clone, Debug, Deserialize)]
pub struct Filter {
    after: Option<u64>,
    kind: Option<String>,
    key: Option<String>,
    limit: Option<usize>,
}

impl Filter {
    fn wants_kind(&self, known: &str) -> bool {
        // Lists have plural names.
        let is = |kind: &String| kind == known || kind.strip_suffix('s') == Some(known);
        self.kind.as_ref().is_none_or(is)
    }

    fn wants(&self, change: &Change) -> bool {
        self.wants_kind(change.subject.kind())
            && self
                .key
                .as_ref()
                .is_none_or(|key| *key == change.subject.key())
    }
}

/// A stream of server-sent events; pages of history when the client accepts only JSON.
pub async fn get(
    State(app): State<Shared>,
    access: Access,
    Params(filter): Params<Filter>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let listener = Listener::new(access, event_kinds().filter(|kind| filter.wants_kind(kind)));
    let rights = listener.rights(&app)?;
    let accepted = text(&headers, header::ACCEPT)?.unwrap_or_default();
    if accepted.contains("application/json") && !accepted.contains("text/event-stream") {
        return history(&rights, &app, &filter).map(IntoResponse::into_response);
    }
    let (after, permit) = start(&app, resumed(&headers)?.or(filter.after))?;
    let follow = app.cluster.follow(after);
    let stream = events(app, listener, follow, filter, permit);
    Ok(Sse::new(stream)
        .keep_alive(KeepAlive::new().interval(KEEP_ALIVE))
        .into_response())
}

/// The revision after which a client wants to continue a stream.
pub fn resumed(headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    text(headers, HeaderName::from_static("last-event-id"))?
        .filter(|id| !id.is_empty())
        .map(str::parse)
        .transpose()
        .map_err(|_| Problem::new("malformed", "the header Last-Event-ID must be a revision"))
}

/// The revision after which a new stream begins, and its place among the streams of this node.
pub fn start(app: &App, after: Option<u64>) -> Result<(Revision, OwnedSemaphorePermit), Problem> {
    let full = |_| {
        Problem::new(
            "unavailable",
            "too many event streams on this node; use another node",
        )
    };
    let permit = std::sync::Arc::clone(&STREAMS)
        .try_acquire_owned()
        .map_err(full)?;
    let after = app.cluster.read(|state| {
        let after = after.map_or(state.revision(), Revision);
        state.events_after(after).map(|_| after)
    })?;
    Ok((after, permit))
}

/// Refuses to wait for changes on a node that does not hear of them.
pub async fn check_quorum(app: &App) -> Result<(), Problem> {
    match app.cluster.outlast_election().await {
        true => Ok(()),
        false => Err(Problem::new(
            "unavailable",
            "this node has no quorum and sees no changes; use another node",
        )),
    }
}

/// Resolves when this node no longer hears of changes: it stops, or has lost the quorum.
pub async fn cut_off(app: &App) -> Problem {
    loop {
        if let Err(problem) = check_quorum(app).await {
            return problem;
        }
        if tokio::time::timeout(QUORUM_CHECK, app.stopping.cancelled())
            .await
            .is_ok()
        {
            return Problem::new("unavailable", "this node is stopping; use another node");
        }
    }
}

fn whole_page(items: Vec<(String, Value)>, next: Option<String>, revision: Revision) -> Value {
    let items: Vec<Value> = items.into_iter().map(|(_, item)| item).collect();
    json!({"items": items, "next": next, "revision": revision.0})
}

fn history(rights: &Rights, app: &App, filter: &Filter) -> Result<axum::Json<Value>, Problem> {
    let limit = filter.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let after = Revision(filter.after.unwrap_or_default());
    app.cluster.read(|state| {
        // Without `after`, start with the oldest change that is still kept.
        let changes = state
            .events_after(after)
            .or_else(|gone| match filter.after {
                Some(_) => Err(gone),
                None => state.events_after(state.history_start()),
            })?;
        let mut items: Vec<(String, Value)> = Vec::new();
        let mut octets = 0;
        for change in changes.filter(|change| filter.wants(change)) {
            let key = change.revision.to_string();
            let Some(change) = visible::change(rights, state, change) else {
                continue;
            };
            // A page never ends in the middle of a revision, because the next one starts after it.
            let begins = items.last().is_none_or(|(last, _)| *last != key);
            if (items.len() >= limit || octets >= PAGE_OCTETS) && begins {
                let next = items.last().map(|(last, _)| last.clone());
                return Ok(axum::Json(whole_page(items, next, state.revision())));
            }
            octets += prepare::weight(&change);
            items.push((key, change));
        }
        Ok(axum::Json(whole_page(items, None, state.revision())))
    })
}

struct Following {
    app: Shared,
    listener: Listener,
    follow: Follow,
    filter: Filter,
    /// How many events to send before the stream ends.
    left: usize,
    ended: bool,
    _permit: OwnedSemaphorePermit,
}

fn events(
    app: Shared,
    listener: Listener,
    follow: Follow,
    filter: Filter,
    permit: OwnedSemaphorePermit,
) -> impl Stream<Item = Result<Event, Infallible>> {
    let end = {
        let (app, listener) = (app.clone(), listener.clone());
        async move {
            app.stopping
                .run_until_cancelled(listener.revoked(&app))
                .await
        }
    };
    let following = Following {
        app,
        listener,
        follow,
        left: filter.limit.unwrap_or(usize::MAX).max(1),
        filter,
        ended: false,
        _permit: permit,
    };
    stream::unfold(following, |mut following| async move {
        if following.ended {
            return None;
        }
        let events = following.next().await;
        Some((stream::iter(events.into_iter().map(Ok)), following))
    })
    .flatten()
    .take_until(end)
}

impl Following {
    /// The next events.
    async fn next(&mut self) -> Vec<Event> {
        let changes = match self.follow.next().await {
            Ok(changes) => changes,
            Err(gone) => {
                self.ended = true;
                return vec![Event::default().event("gone").data(gone.to_string())];
            }
        };
        let Ok(rights) = self.listener.rights(&self.app) else {
            self.ended = true;
            return Vec::new();
        };
        let show = |change: &Change| {
            self.app
                .cluster
                .read(|state| visible::change(&rights, state, change))
        };
        let mut wanted: Vec<_> = changes
            .iter()
            .filter(|change| self.filter.wants(change))
            .filter_map(|change| Some((change.revision, show(change)?)))
            .collect();
        // Never end in the middle of a revision, as on a page.
        let pairs = wanted.iter().zip(wanted.iter().skip(1));
        let mut ends = pairs
            .enumerate()
            .filter(|(_, ((one, _), (next, _)))| one != next);
        if let Some((last, _)) = ends.find(|(last, _)| *last + 1 >= self.left) {
            wanted.truncate(last + 1);
        }
        self.left = self.left.saturating_sub(wanted.len());
        self.ended = self.left == 0;
        let seen = changes.last().map(|change| change.revision);
        numbered(wanted, seen.filter(|_| !self.ended))
    }
}

/// Events for a stream that has read the history up to `seen`. Only the last change of a revision has its id. So a
/// client that resumes after this id has seen the whole revision.
pub fn numbered(changes: Vec<(Revision, Value)>, seen: Option<Revision>) -> Vec<Event> {
    // So a client that resumes does not go through the filtered events again.
    let rest = seen.filter(|seen| changes.last().is_none_or(|(last, _)| last != seen));
    let mut changes = changes.into_iter().peekable();
    let mut events = Vec::new();
    while let Some((revision, change)) = changes.next() {
        let event = Event::default().data(change.to_string());
        events.push(match changes.peek() {
            Some((next, _)) if *next == revision => event,
            _ => event.id(revision.to_string()),
        });
    }
    events.extend(rest.map(|revision| Event::default().id(revision.to_string())));
    events
}
