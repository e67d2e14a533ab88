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
use futures::stream::{self, Stream, StreamExt as _};
use muster_raft::Follow;
use muster_site::visible;
use muster_storage::access::Permissions;
use muster_storage::model::ObjectKind;
use muster_storage::{Revision, StateChange};
use muster_types::events::{self as api, EventQuery};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::resource::event_kinds;
use muster_types::values::json_len;
use muster_types::values::{Page, to_json};
use muster_types::{Code, Problem};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::objects::search::PAGE_OCTETS;
use super::request::extract::{Params, text};
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::{App, SharedApp};

/// How many streams a node serves at the same time.
const STREAMS_MAX: usize = 1000;

/// A comment is sent this often, so that both ends notice a dead connection.
pub const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// How often a request that waits checks whether this node still has a quorum.
const QUORUM_CHECK: Duration = Duration::from_secs(1);

static STREAMS: std::sync::LazyLock<std::sync::Arc<Semaphore>> =
    std::sync::LazyLock::new(|| std::sync::Arc::new(Semaphore::new(STREAMS_MAX)));

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_EVENTS, get);
}

fn wants_kind(filter: &EventQuery, known: &str) -> bool {
    // Lists have plural names.
    let mut kinds = ObjectKind::ALL.into_iter();
    let plural = kinds
        .find(|kind| kind.singular() == known)
        .map(ObjectKind::plural);
    let is =
        |kind: &str| kind == known || Some(kind) == plural || kind.strip_suffix('s') == Some(known);
    filter.kind.as_ref().is_none_or(|it| it.split(',').any(is))
}

fn wants(filter: &EventQuery, change: &StateChange) -> bool {
    let is = |key: &String| *key == change.subject.key();
    wants_kind(filter, change.subject.kind()) && filter.key.as_ref().is_none_or(is)
}

/// A stream of server-sent events; pages of history when the client accepts only JSON.
async fn get(
    State(app): State<SharedApp>,
    access: Access,
    Params(filter): Params<EventQuery>,
    headers: HeaderMap,
) -> Result<Encoded<Page<api::Event>>, Problem> {
    let listener = Listener::new(
        access,
        event_kinds().filter(|kind| wants_kind(&filter, kind)),
    );
    let permissions = listener.permissions(&app)?;
    let accepted = text(&headers, header::ACCEPT)?.unwrap_or_default();
    if accepted.contains("application/json") && !accepted.contains("text/event-stream") {
        let page =
            async { history(&permissions, &app, &filter).map(|page| Encoded::with((), page)) };
        return muster_raft::run_aside(page).await;
    }
    let (after, permit) = start(&app, resumed(&headers)?.or(filter.after))?;
    let follow = app.cluster.follow(after);
    let stream = events(app, listener, follow, filter, permit);
    Ok(Encoded::new(
        Sse::new(stream).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)),
    ))
}

/// The revision after which a client wants to continue a stream.
pub fn resumed(headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    text(headers, HeaderName::from_static("last-event-id"))?
        .filter(|id| !id.is_empty())
        .map(str::parse)
        .transpose()
        .map_err(|_| {
            Problem::new(
                Code::Malformed,
                "the header Last-Event-ID must be a revision",
            )
        })
}

/// The revision after which a new stream begins, and its place among the streams of this node.
pub fn start(app: &App, after: Option<u64>) -> Result<(Revision, OwnedSemaphorePermit), Problem> {
    let full = |_| {
        Problem::new(
            Code::Unavailable,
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
            Code::Unavailable,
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
            return Problem::new(Code::Unavailable, "this node is stopping; use another node");
        }
    }
}

fn history(
    permissions: &Permissions,
    app: &App,
    filter: &EventQuery,
) -> Result<Page<api::Event>, Problem> {
    let limit = filter.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let after = Revision(filter.after.unwrap_or_default());
    let now = app.cluster.now();
    let is_recent = |it: &StateChange| {
        filter
            .within_secs
            .is_none_or(|secs| it.at.plus_secs(secs) >= now)
    };
    // The state is locked only to take the changes, and then for one at a time.
    let (changes, revision) = app.cluster.read(|state| {
        // Without `after`, start with the oldest change that is still kept.
        let changes = state
            .events_after(after)
            .or_else(|gone| match filter.after {
                Some(_) => Err(gone),
                None => state.events_after(state.history_start()),
            });
        changes.map(|changes| (Vec::from_iter(changes.cloned()), state.revision()))
    })?;
    let (mut page, mut octets) = (Page::<api::Event>::whole(Vec::new(), revision), 0);
    let show = |change: &StateChange| {
        app.cluster
            .read(|state| visible::change(permissions, state, change))
    };
    let changes = changes
        .iter()
        .filter(|change| wants(filter, change) && is_recent(change));
    for event in changes.filter_map(|change| show(change)) {
        // A page never ends in the middle of a revision, because the next one starts after it.
        let last = page.items.last().map(|it| it.revision);
        if (page.items.len() >= limit || octets >= PAGE_OCTETS) && last != Some(event.revision) {
            page.next = last.map(|it| it.to_string());
            break;
        }
        octets += json_len(&event);
        page.items.push(event);
    }
    Ok(page)
}

struct Following {
    app: SharedApp,
    listener: Listener,
    follow: Follow,
    filter: EventQuery,
    /// How many events to send before the stream ends.
    left: usize,
    ended: bool,
    _permit: OwnedSemaphorePermit,
}

fn events(
    app: SharedApp,
    listener: Listener,
    follow: Follow,
    filter: EventQuery,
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
        let Ok(permissions) = self.listener.permissions(&self.app) else {
            self.ended = true;
            return Vec::new();
        };
        let show = |change: &StateChange| {
            self.app
                .cluster
                .read(|state| visible::change(&permissions, state, change))
        };
        let mut wanted: Vec<_> = changes
            .iter()
            .filter(|change| wants(&self.filter, change))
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

/// An event without an id.
pub fn data(event: &api::Event) -> Event {
    Event::default().data(to_json(event).to_string())
}

/// Events for a stream that has read the history up to `seen`. Only the last change of a revision has its id. So a
/// client that resumes after this id has seen the whole revision.
pub fn numbered(changes: Vec<(Revision, api::Event)>, seen: Option<Revision>) -> Vec<Event> {
    // So a client that resumes does not go through the filtered events again.
    let rest = seen.filter(|seen| changes.last().is_none_or(|(last, _)| last != seen));
    let mut changes = changes.into_iter().peekable();
    let mut events = Vec::new();
    while let Some((revision, change)) = changes.next() {
        let event = data(&change);
        events.push(match changes.peek() {
            Some((next, _)) if *next == revision => event,
            _ => event.id(revision.to_string()),
        });
    }
    events.extend(rest.map(|revision| Event::default().id(revision.to_string())));
    events
}
