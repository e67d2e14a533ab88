//! Searches the audit record: its streams, merged in the order in which they were written.

use muster_raft::Cluster;
use muster_storage::journal::{Act, ActEnding, Proof, Stream};
use muster_storage::{Revision, Timestamp};
use muster_types::Problem;
use muster_types::query::Order;

use super::RECORD;
use super::index::{IndexTerm, KeyIndex};
use super::reader::{FoundEntry, JournalReader};

/// Which entries are wanted. All that is set must match.
#[derive(Clone, Debug)]
pub struct Filter {
    /// The actor, or the login name behind it.
    pub actor: Option<String>,
    /// The kind, in the singular.
    pub kind: Option<String>,
    /// The key.
    pub key: Option<String>,
    /// The action, or its beginning: `delete` also finds `deleted`.
    pub action: Option<String>,
    /// The outcome.
    pub outcome: Option<ActEnding>,
    /// The earliest time.
    pub since: Timestamp,
    /// The latest time.
    pub until: Timestamp,
    /// The latest revision, so that a search ends although writes go on.
    pub through: Revision,
}

impl Filter {
    fn wants(&self, act: &Act) -> bool {
        let is =
            |wanted: &Option<String>, found: &String| wanted.as_ref().is_none_or(|it| it == found);
        let login = act.origin.as_ref().and_then(|it| it.login.as_ref());
        (is(&self.actor, &act.actor.0) || self.actor.as_ref() == login)
            && (is(&self.kind, &act.kind) || self.kind.as_deref() == broader_kind(act))
            && is(&self.key, &act.key)
            && self
                .action
                .as_ref()
                .is_none_or(|it| act.action.starts_with(it) || is_other_word(it, act))
            && self.outcome.is_none_or(|it| it == act.outcome)
    }
}

/// The actions of what was done, with the words that 0.3.0 has stored and searched for when the same was not done.
const WORDS_OF_REFUSALS: [(&str, &str); 9] = [
    ("created", "write"),
    ("updated", "write"),
    ("ordered", "write"),
    ("ordered", "install"),
    ("cancelled", "install"),
    ("deleted", "delete"),
    ("revoked", "delete"),
    ("signed_on", "sign_on"),
    ("read", "secrets"),
];

/// Whether a word of either vocabulary means what was not done.
fn is_other_word(word: &str, act: &Act) -> bool {
    if act.outcome == ActEnding::Done {
        return false;
    }
    let of_route = |end: &str| is_of_route(act, end);
    let is_same = match (word, act.action.as_str()) {
        ("cancelled", "install" | "delete") => {
            act.detail.starts_with("DELETE") && of_route("/install")
        }
        ("ordered", "write" | "install") => {
            act.detail.starts_with("POST") && (of_route("/install") || act.kind == "cluster")
        }
        // 0.4.0 has stored the order of a job so.
        ("ordered", "created") => of_route("/jobs"),
        ("revoked", _) => act.detail.starts_with("DELETE") && of_route("tokens"),
        ("secrets", _) => act.kind == "secret",
        ("install", _) => act.kind == "install",
        pair => WORDS_OF_REFUSALS.contains(&pair) || WORDS_OF_REFUSALS.contains(&(pair.1, pair.0)),
    };
    // Entries of 0.5.0 and earlier say "right".
    let names_verb = |noun| act.detail.contains(&format!("the {noun} `{word}`"));
    is_same || names_verb("permission") || names_verb("right")
}

/// Whether the path of a request that was not done ends so.
fn is_of_route(act: &Act, end: &str) -> bool {
    let request = act.detail.split(':').next();
    request.is_some_and(|it| it.ends_with(end))
}

/// The other kind that finds an act. It is the one that an older version has stored, or that this one would store.
fn broader_kind(act: &Act) -> Option<&'static str> {
    let is_by_provider = act
        .origin
        .as_ref()
        .is_some_and(|it| it.proof == Proof::Provider);
    // Before schema 6, a sign-on by a provider had only the entry of its session.
    let stands_for_sign_on = act.action == "signed_on" && !act.detail.ends_with(Act::OF_SIGN_ON);
    match act.kind.as_str() {
        "token" if is_by_provider && stands_for_sign_on => Some("user"),
        _ if act.outcome == ActEnding::Done => None,
        "install" | "lock" | "power" | "console" | "secret" | "job" | "agent" | "discovered" => {
            Some("machine")
        }
        "machine" if act.detail.starts_with("POST") && is_of_route(act, "/jobs") => Some("job"),
        "token" => Some("user"),
        "join_token" => Some("cluster"),
        "set" => Some("request"),
        _ => None,
    }
}

/// For each stream of the record, the number of an entry.
pub type SearchPosition = [u64; RECORD.len()];

/// One stream of a search, with its next match.
struct Lane {
    reader: JournalReader,
    next: Option<FoundEntry>,
    is_done: bool,
}

/// A search that is under way.
pub struct Search {
    filter: Filter,
    order: Order,
    lanes: [Lane; RECORD.len()],
}

impl Search {
    /// Begins at the start, or at what [`Search::place`] returned.
    pub fn new(
        cluster: &Cluster,
        index: &KeyIndex,
        filter: Filter,
        order: Order,
        place: Option<SearchPosition>,
    ) -> Self {
        let lane = |stream: Stream, from: Option<u64>| {
            let reader = match order {
                Order::Newest => JournalReader::backward(cluster, stream, from.unwrap_or(u64::MAX)),
                Order::Oldest => JournalReader::forward(cluster, stream, from.unwrap_or(1)),
            };
            let reader = match &filter.key {
                Some(key) => reader.about(index, IndexTerm::Key(key)),
                None => reader,
            };
            let is_of_done = stream != Stream::Refusals;
            // What was not done may be stored under other words.
            let kind = filter.kind.as_ref().filter(|it| *it != "user");
            let words = filter.action.iter().chain(kind).filter(|_| is_of_done);
            let texts = words.chain(&filter.key).chain(&filter.actor);
            let reader = texts.fold(reader, |reader, text| reader.mentioning(text.as_bytes()));
            let has_none = filter
                .outcome
                .is_some_and(|it| (it == ActEnding::Done) != is_of_done);
            Lane {
                reader: reader.between(filter.since, filter.until),
                next: None,
                is_done: has_none || from == Some(0),
            }
        };
        let lanes = std::array::from_fn(|at| lane(RECORD[at], place.map(|numbers| numbers[at])));
        Self {
            filter,
            order,
            lanes,
        }
    }

    /// The next match. It stays the next one until [`Search::advance`] is called.
    pub async fn peek(&mut self) -> Result<Option<&FoundEntry>, Problem> {
        for lane in &mut self.lanes {
            while lane.next.is_none() && !lane.is_done {
                match lane.reader.next().await? {
                    None => lane.is_done = true,
                    Some(found) if found.entry.revision > self.filter.through => {
                        lane.is_done = self.order == Order::Oldest
                    }
                    found => {
                        lane.next =
                            found.filter(|it| it.act().is_some_and(|act| self.filter.wants(act)))
                    }
                }
            }
        }
        Ok(self.leading().and_then(|lane| lane.next.as_ref()))
    }

    /// Moves beyond the match that [`Search::peek`] returned.
    pub fn advance(&mut self) {
        if let Some(lane) = self.leading() {
            lane.next = None;
        }
    }

    /// After [`Search::peek`]: for each stream the number of its next match, or 0 if it has no more. So no page reads
    /// what an earlier one has searched in vain.
    pub fn place(&self) -> SearchPosition {
        self.lanes
            .each_ref()
            .map(|lane| lane.next.as_ref().map_or(0, |it| it.entry.number))
    }

    /// As [`JournalReader::lost`].
    pub fn lost(&self) -> Vec<&String> {
        self.lanes
            .iter()
            .flat_map(|lane| lane.reader.lost())
            .collect()
    }

    fn leading(&mut self) -> Option<&mut Lane> {
        let lanes = self.lanes.iter_mut().filter(|lane| lane.next.is_some());
        let written =
            |lane: &&mut Lane| lane.next.as_ref().map(|it| (it.entry.revision, it.stream));
        match self.order {
            Order::Newest => lanes.max_by_key(written),
            Order::Oldest => lanes.min_by_key(written),
        }
    }
}
