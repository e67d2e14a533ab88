//! A receiver as the state describes it, and what it gets to see.

use muster_storage::access::{self, Permissions, Scope, Verb};
use muster_storage::event::Subject;
use muster_storage::journal::{Receiver, Stream};
use muster_storage::model::{ObjectKind, Syslog, Webhook};
use muster_storage::{State, Timestamp};
use muster_types::values::to_json;
use serde_json::Value;

use super::backlog::{Gap, Item};
use super::{alerts, events};
use crate::FoundEntry;

/// One message to a receiver.
pub struct Event {
    /// The same in every copy of the message.
    pub id: String,
    /// `KIND.ACTION`, or `gap`.
    pub name: String,
    pub at: Timestamp,
    pub data: Value,
}

impl Event {
    /// The same without the contents of its object.
    pub fn shortened(&self) -> Self {
        let mut data = self.data.clone();
        if let Some(fields) = data.as_object_mut() {
            let omitted = ["object", "changes"]
                .into_iter()
                .filter(|it| fields.remove(*it).is_some());
            let omitted = Value::from_iter(omitted);
            fields.insert("omitted".to_owned(), omitted);
        }
        Self {
            id: self.id.clone(),
            name: self.name.clone(),
            at: self.at,
            data,
        }
    }

    /// Tells a receiver of entries that it does not get.
    pub fn of_gap(gap: &Gap, at: Timestamp, why: &str) -> Self {
        let data = gap.shown(why);
        Self {
            id: data["id"].as_str().unwrap_or_default().to_owned(),
            name: "gap".to_owned(),
            at,
            data,
        }
    }
}

#[derive(PartialEq)]
pub enum ReceiverTarget {
    /// With the time of its creation: one that is deleted and created again is another receiver.
    Webhook(Box<Webhook>, Timestamp),
    Syslog(Syslog),
}

impl ReceiverTarget {
    /// None if the receiver no longer exists.
    pub fn of(state: &State, receiver: &Receiver) -> Option<Self> {
        match receiver {
            Receiver::Syslog => state.settings().syslog.clone().map(Self::Syslog),
            Receiver::Webhook(name) => {
                let created_at = state.object(ObjectKind::Webhook, name)?.created_at;
                Some(Self::Webhook(
                    Box::new(state.get::<Webhook>(name)?.clone()),
                    created_at,
                ))
            }
        }
    }

    /// What it may read now.
    pub fn permissions(&self, state: &State) -> Result<Permissions, String> {
        match self {
            Self::Syslog(_) => Ok(Permissions::of_root()),
            Self::Webhook(webhook, _) => {
                Permissions::of_user(state, &webhook.owner).ok_or_else(|| {
                    "its owner is disabled; enable the user, or set another `owner`".to_owned()
                })
            }
        }
    }

    /// Whether it can get anything of a stream.
    pub fn follows(&self, permissions: &Permissions, stream: Stream) -> bool {
        let Self::Webhook(webhook, _) = self else {
            return crate::RECORD.contains(&stream);
        };
        let may_read = |scope| permissions.may(Verb::Read, &access::AccessTarget::any(scope));
        events::wants_stream(&webhook.events, stream)
            && match stream {
                Stream::Audit | Stream::Alerts | Stream::Machines => true,
                Stream::Refusals => may_read(Scope::Audit),
                Stream::Leases => may_read(Scope::Leases),
            }
    }

    /// The message for an item. None if the receiver does not want it, or may not see it.
    pub fn event(&self, permissions: &Permissions, state: &State, item: &Item) -> Option<Event> {
        match item {
            Item::Gap(gap) => Some(Event::of_gap(
                gap,
                state.time(),
                "these entries were no longer kept when they could be sent",
            )),
            Item::Entry(found) => {
                let (name, at) = (events::type_of(&found.entry.body), found.entry.at);
                if matches!(self, Self::Webhook(webhook, _) if !events::wants(&webhook.events, &name))
                {
                    return None;
                }
                // Numbers come again after a restore and in other clusters, but not with the same time.
                Some(Event {
                    id: format!("{}-{}", found.id(), at.0),
                    name,
                    at,
                    data: data(permissions, state, found)?,
                })
            }
        }
    }
}

/// An entry as far as it may be read. An alert is stored without a detail, and gets it here.
fn data(permissions: &Permissions, state: &State, found: &FoundEntry) -> Option<Value> {
    let mut data = to_json(&crate::shown(permissions, state, found)?);
    if let Some(Subject::Alert(alert)) = found.act().and_then(|act| act.subject.as_deref()) {
        data["detail"] =
            muster_input::secrets::hidden_text(&alerts::detail(&alert.trouble, &data["object"]))
                .into();
    }
    Some(data)
}
