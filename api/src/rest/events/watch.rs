//! One stream for several kinds and for selected machines. It can begin with a list of what exists.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use muster_site::query::{Condition, Item, ItemReader, Order, Scan};
use muster_site::{query, visible};
use muster_storage::access::{AccessTarget, Permissions, Scope};
use muster_storage::event::{ChangeAction, Subject};
use muster_storage::model::{Machine, Object, StoredRecord};
use muster_storage::{Revision, StateChange};
use muster_types::events::{self as api, EventAction, WatchQuery};
use muster_types::resource::{Resource, event_kind, event_kinds};
use muster_types::selector::quoted;
use muster_types::values::to_json;
use muster_types::values::{OpenFields, Time};
use muster_types::{Problem, fields};
use serde_json::json;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use uuid::Uuid;

use super::{KEEP_ALIVE, Listener, cut_off, numbered};
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::Params;
use crate::rest::{events, lookup};
use crate::{App, SharedApp};

/// How many events wait for a slow client. The rest stays in the history.
const QUEUE_MAX: usize = 16;

/// How long a watch rests after changes that it does not show. So a flood of leases does not wake it for each one.
const IDLE_PAUSE: std::time::Duration = std::time::Duration::from_millis(100);

/// The kinds of events that can be about a machine.
const OF_MACHINES: [&str; 13] = [
    "machine",
    "reservation",
    "lease",
    "report",
    "install",
    "lock",
    "claim",
    "lifecycle",
    "alert",
    "step",
    "power",
    "hardware",
    "run",
];

/// The kind of the event which says that the roles or the claims of the client's user have changed. It is no change of
/// the history, so only a watch has it, and only on request.
const PERMISSIONS: &str = "permissions";

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::WATCH, get);
}

/// Answers with a stream of server-sent events.
async fn get(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<WatchQuery>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let condition = Condition::selector(
        Resource::MACHINES,
        asked.r#where.as_deref(),
        asked.label.as_deref(),
    )?;
    let selector = selector(&access.permissions, &app, condition, &asked)?;
    let kinds: BTreeSet<&str> = match &asked.kinds {
        Some(names) => names.split(',').map(kind_named).collect::<Result<_, _>>()?,
        None if selector.is_empty() => event_kinds().collect(),
        None => OF_MACHINES.into(),
    };
    let of_changes = kinds.iter().copied().filter(|kind| *kind != PERMISSIONS);
    let listener = Listener::new(access, of_changes);
    let permissions = listener.permissions(&app)?;
    events::check_quorum(&app).await?;
    let resumed = events::resumed(&headers)?.or(asked.after);
    let (after, permit) = events::start(&app, resumed)?;
    let (client, events) = mpsc::channel(QUEUE_MAX);
    let mut watch = Watch {
        reader: ItemReader::new(&permissions, &app.cluster, Resource::MACHINES, []),
        permissions,
        listener: listener.clone(),
        app: Arc::clone(&app),
        client: client.clone(),
        kinds,
        selector,
        selected: BTreeSet::new(),
        selected_at: after,
    };
    // The task ends with the stream, and loses nothing: the client resumes after its last id.
    tokio::spawn(async move {
        let _permit = permit;
        tokio::select! {
            _ = watch.run(after, asked.list && resumed.is_none()) => {}
            _ = cut_off(&app) => {}
            _ = listener.revoked(&app) => {}
            () = client.closed() => {}
        }
    });
    let stream = Sse::new(ReceiverStream::new(events).map(Ok::<_, Infallible>));
    Ok(stream
        .keep_alive(KeepAlive::new().interval(KEEP_ALIVE))
        .into_response())
}

fn kind_named(name: &str) -> Result<&'static str, Problem> {
    match name.trim() {
        PERMISSIONS => Ok(PERMISSIONS),
        name => event_kind(name),
    }
}

fn selector(
    permissions: &Permissions,
    app: &App,
    selector: Condition,
    asked: &WatchQuery,
) -> Result<Condition, Problem> {
    query::require(permissions, Resource::MACHINES, selector.fields())?;
    let mut fields = selector.fields().into_iter();
    if let Some(field) =
        fields.find(|it| it.needs_state(Resource::MACHINES) || it.path == "created_at")
    {
        let problem = format!(
            "a watch cannot select by `{}`; use a field that people write, such as a label",
            field.path
        );
        return Err(Problem::of_parameter("where", &problem));
    }
    let Some(key) = &asked.machine else {
        return Ok(selector);
    };
    // The UUID follows a rename, and the name follows a machine that is deleted and created again.
    let condition = app.cluster.read(|state| {
        let machine = lookup::machine(permissions, state, key)?;
        Ok::<_, Problem>(format!(
            "name={} or uuid={}",
            quoted(&machine.name),
            quoted(&machine.uuid.to_string())
        ))
    })?;
    let one = Condition::parse(Resource::MACHINES, "machine", &condition)?;
    Ok(Condition::All(vec![one, selector]))
}

struct Watch {
    app: SharedApp,
    listener: Listener,
    /// The permissions by which `reader` reads.
    permissions: Permissions,
    client: mpsc::Sender<Event>,
    kinds: BTreeSet<&'static str>,
    selector: Condition,
    reader: ItemReader,
    /// The machines that match the selector and may be read, if the watch is narrowed.
    selected: BTreeSet<Uuid>,
    /// For changes up to this revision it is not known whether their machine matched before.
    selected_at: Revision,
}

impl Watch {
    /// Sends events until the client is gone, has lost its permissions, or has fallen too far behind.
    async fn run(&mut self, after: Revision, list: bool) -> Option<()> {
        self.select(after).await?;
        let mut first = Event::default().id(after.to_string());
        if list {
            let whole = Resource::all().map(|resource| (resource, resource.singular()));
            let parts = ["install", "lock", "claim"].map(|kind| (Resource::MACHINES, kind));
            for (resource, kind) in whole.chain(parts) {
                if self.kinds.contains(kind)
                    && self.permissions.sees(&AccessTarget::any(resource.scope()))
                {
                    self.list(resource, kind).await?;
                }
            }
            let synced = api::Event {
                action: EventAction::Synced,
                revision: after.0,
                ..api::Event::default()
            };
            first = first.data(to_json(&synced).to_string());
        }
        self.client.send(first).await.ok()?;
        let mut follow = self.app.cluster.follow(after);
        loop {
            let before = follow.position();
            let changes = match follow.next().await {
                Ok(changes) => changes,
                Err(gone) => {
                    return self
                        .client
                        .send(Event::default().event("gone").data(gone.to_string()))
                        .await
                        .ok();
                }
            };
            let permissions = self.listener.permissions(&self.app).ok()?;
            if permissions != self.permissions {
                self.reader =
                    ItemReader::new(&permissions, &self.app.cluster, Resource::MACHINES, []);
                self.permissions = permissions;
                self.selected.clear();
                self.select(before).await?;
                self.tell_of_permissions(follow.position()).await?;
            }
            let shown = changes
                .iter()
                .filter_map(|it| Some((it.revision, self.show(it)?)));
            let shown = Vec::from_iter(shown);
            let is_idle = shown.is_empty()
                && self
                    .app
                    .cluster
                    .read(|state| state.revision() <= follow.position());
            for event in numbered(shown, Some(follow.position())) {
                self.client.send(event).await.ok()?;
            }
            if is_idle {
                tokio::time::sleep(IDLE_PAUSE).await;
            }
        }
    }

    /// No other event says that a machine has come into view or left it, although it has not changed.
    async fn tell_of_permissions(&self, revision: Revision) -> Option<()> {
        if self.kinds.contains(PERMISSIONS) {
            let changed = api::Event {
                action: EventAction::Updated,
                revision: revision.0,
                kind: Some(PERMISSIONS.to_owned()),
                ..api::Event::default()
            };
            self.client.send(events::data(&changed)).await.ok()?;
        }
        Some(())
    }

    /// Whether machines can leave the watch without being deleted.
    fn is_narrowed(&self) -> bool {
        !self.selector.is_empty()
            || self.kinds.contains("machine")
                && !self.permissions.sees(&AccessTarget::all(Scope::MACHINES))
    }

    async fn select(&mut self, after: Revision) -> Option<()> {
        if self.is_narrowed() {
            let cluster = &self.app.cluster;
            let mut scan = Scan::new(
                &self.permissions,
                cluster,
                Resource::MACHINES,
                self.selector.clone(),
                Order::default(),
                None,
            );
            while let Some(matches) = scan.next().await.ok()? {
                self.selected
                    .extend(matches.iter().filter_map(|(_, item)| machine_of_item(item)));
            }
            // Machines that were deleted since then have events in the history too.
            let deleted: Vec<_> = cluster.read(|state| {
                self.selected_at = state.revision();
                let changes = state.events_after(after).into_iter().flatten();
                changes
                    .filter(|it| it.action == ChangeAction::Deleted)
                    .cloned()
                    .collect()
            });
            for change in deleted {
                if let Subject::Object(Object::Machine(machine)) = &change.subject
                    && self.reselect(&change, machine).1
                {
                    self.selected.insert(machine.uuid);
                }
            }
        }
        Some(())
    }

    /// These events have no id. So a client that loses the stream here gets the whole list again.
    async fn list(&self, resource: Resource, kind: &str) -> Option<()> {
        let cluster = &self.app.cluster;
        let reader = ItemReader::new(&self.permissions, cluster, resource, []);
        let mut scan = Scan::new(
            &self.permissions,
            cluster,
            resource,
            Condition::default(),
            Order::default(),
            None,
        );
        while let Some(items) = scan.next().await.ok()? {
            for (_, item) in items {
                if self.wants(kind, machine_of_item(&item)) {
                    // With other permissions, the client has to begin again.
                    self.listener
                        .permissions(&self.app)
                        .ok()
                        .filter(|it| *it == self.permissions)?;
                    let mut whole = cluster.read(|state| reader.show(state, &item));
                    if let Item::Object(record) = &item {
                        visible::hide_secrets(Some(&record.object), &mut whole);
                    }
                    let (key, object) = match kind {
                        "install" => (whole["uuid"].clone(), &whole[fields::INSTALL]),
                        "lock" => (whole["uuid"].clone(), &whole[fields::LOCKED]),
                        "claim" => (whole["uuid"].clone(), &whole[fields::CLAIM]),
                        _ => (item.key().into(), &whole),
                    };
                    if object.is_null() {
                        tokio::task::coop::consume_budget().await;
                        continue;
                    }
                    let listed = api::Event {
                        action: EventAction::Listed,
                        revision: whole["revision"].as_u64().unwrap_or_default(),
                        at: whole["updated_at"].as_str().map(|it| Time(it.to_owned())),
                        actor: None,
                        kind: Some(kind.to_owned()),
                        key: key.as_str().map(str::to_owned),
                        object: Some(OpenFields(object.clone())),
                    };
                    self.client.send(events::data(&listed)).await.ok()?;
                }
            }
        }
        Some(())
    }

    fn wants(&self, kind: &str, machine: Option<Uuid>) -> bool {
        let is_selected = self.selector.is_empty()
            || !OF_MACHINES.contains(&kind)
            || machine.is_some_and(|it| self.selected.contains(&it));
        is_selected && self.kinds.contains(kind)
    }

    /// A change as the client gets it, if it wants it.
    fn show(&mut self, change: &StateChange) -> Option<api::Event> {
        let subject = &change.subject;
        match subject {
            Subject::Object(Object::Machine(machine)) if self.is_narrowed() => self
                .show_machine(change, machine)
                .filter(|_| self.kinds.contains("machine")),
            _ if self.wants(subject.kind(), visible::machine_of(subject)) => self.visible(change),
            _ => None,
        }
    }

    fn visible(&self, change: &StateChange) -> Option<api::Event> {
        self.app
            .cluster
            .read(|state| visible::change(&self.permissions, state, change))
    }

    fn show_machine(&mut self, change: &StateChange, machine: &Machine) -> Option<api::Event> {
        let was_selected = self.selected.contains(&machine.uuid);
        let (matched, matches) = self.reselect(change, machine);
        let Some(mut shown) = (matched || matches).then(|| self.visible(change))? else {
            // The client learns that the machine is gone, but not where to.
            self.selected.remove(&machine.uuid);
            return was_selected.then(|| api::Event {
                action: EventAction::Left,
                revision: change.revision.0,
                at: Some(change.at.into()),
                actor: None,
                kind: Some("machine".to_owned()),
                key: Some(machine.name.clone()),
                object: Some(OpenFields(
                    json!({"name": machine.name, "uuid": machine.uuid}),
                )),
            });
        };
        if !matches {
            shown.action = EventAction::Left;
        }
        Some(shown)
    }

    /// Whether a machine may have matched the selector before a change, and whether it matches after it.
    fn reselect(&mut self, change: &StateChange, machine: &Machine) -> (bool, bool) {
        let item = Item::Object(Arc::new(StoredRecord {
            revision: change.revision,
            created_at: change.at,
            updated_at: change.at,
            object: Object::Machine(machine.clone()),
        }));
        let matches = self
            .reader
            .matches(&self.app.cluster, &item, &self.selector);
        let can_change = || {
            self.selector
                .fields()
                .iter()
                .any(|field| field.path != "name" && field.path != "uuid")
        };
        let is_unknown = change.revision <= self.selected_at && can_change();
        let matched = self.selected.remove(&machine.uuid) || is_unknown;
        if matches && change.action != ChangeAction::Deleted {
            self.selected.insert(machine.uuid);
        }
        (matched && change.action == ChangeAction::Updated, matches)
    }
}

fn machine_of_item(item: &Item) -> Option<Uuid> {
    match item {
        Item::Object(record) => visible::machine_of_object(&record.object),
        Item::Lease(record) => record.object.machine,
        Item::Node(_) => None,
    }
}
