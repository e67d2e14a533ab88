//! Changes, as streams or as pages of history.

use muster_model::access::Verb::Read;
use muster_model::event::ChangeAction;

use crate::endpoint::Needs::Anywhere;
use crate::endpoint::{Endpoint, Media, get};
use crate::values::{OpenFields, Page, REVISION, Raw, Time};

endpoints! {
    /// Follow changes as server-sent events. With `Accept: application/json`: the history as JSON.
    pub const GET_EVENTS: Endpoint<Page<Event>, (), EventQuery> =
        get("/events", Anywhere(Read)).sends(Media::StreamOrJson).headers(&["Last-Event-ID"], &[]).refuses(&[410]);
    /// Follow changes of several kinds or of selected machines, as server-sent events.
    pub const WATCH: Endpoint<Raw, (), WatchQuery> =
        get("/watch", Anywhere(Read)).sends(Media::Stream).headers(&["Last-Event-ID"], &[]).refuses(&[404, 409, 410]);
}

queries! {
    /// Which events.
    pub struct EventQuery {
        /// Start after this revision.
        pub after as "since": Option<u64>,
        /// Only events of this kind, as in `machine`, or of several with commas between them.
        pub kind: Option<String> = "machine",
        /// In the history: only events of the last so many seconds.
        pub within_secs as "lately": Option<u64>,
        /// Only events of the object with this key.
        pub key: Option<String> = "m1",
        /// Return at most this many items.
        pub limit: Option<usize>,
    }

    /// What to watch.
    pub struct WatchQuery {
        /// Only events of these kinds, separated by commas, as in `machine,install,step`.
        pub kinds: Option<String> = "machine,step",
        /// Only machines with these labels, as in `rack=r[1-3],!spare`. Put a value with commas or brackets in quotes.
        pub label: Option<String> = "rack=r1",
        /// Only items that meet this condition, as in `labels.rack in (r1, r2) and not locked`.
        pub r#where: Option<String> = "revision > 0",
        /// Name, UUID, MAC or address of the machine.
        pub machine: Option<String> = "m1",
        /// `true`: begin with all that exists, unless the stream is resumed.
        pub list?: bool,
        /// Start after this revision.
        pub after as "since": Option<u64>,
    }
}

words! {
    /// What an event says.
    pub enum EventAction {
        Created = "created", Updated = "updated", Deleted = "deleted", Listed = "listed", Synced = "synced", Left = "left",
    }
}

impl From<ChangeAction> for EventAction {
    fn from(action: ChangeAction) -> Self {
        match action {
            ChangeAction::Created => Self::Created,
            ChangeAction::Updated => Self::Updated,
            ChangeAction::Deleted => Self::Deleted,
        }
    }
}

answers! {
    /// A change. The event `synced` has only `action` and `revision`.
    pub struct Event {
        /// In a watch, `listed` is an item of the list, `synced` its end, and `left` no longer matches.
        pub action: EventAction,
        /// The revision of the change.
        pub revision: u64 = REVISION,
        /// When it was made.
        pub at?: Option<Time>,
        /// Who made it.
        pub actor?: Option<String> = "admin",
        /// The kind of what changed.
        pub kind?: Option<String> = "machine",
        /// Its key.
        pub key?: Option<String> = "m1",
        /// Its fields after the change, or before it was deleted.
        pub object?: Option<OpenFields>,
    }
}
