//! Counts acts that are alike, so that each actor, address and cause gets one entry a minute. The number of tallies is
//! limited, and with it the memory and the entries that anybody can cause.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use muster_storage::journal::{Act, ActEnding, Origin};
use muster_storage::{Actor, Timestamp};
use muster_types::bearer;
use tokio::time::Instant;

/// The least time between two entries of a tally.
const PAUSE: Duration = Duration::from_secs(60);

/// An entry that is written more seconds than this after its first act says when that was.
const LATE_SECS: u64 = 3;

/// The most entries of one budget in one write.
const BATCH_MAX: usize = 128;

/// The most characters of a name, and of a detail.
const NAME_MAX: usize = 256;
const DETAIL_MAX: usize = 512;

/// The detail of what was done may be longer: it can list the secrets that were read.
const DONE_DETAIL_MAX: usize = 4096;

/// Whose acts share a limit. No budget takes room from another one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Budget {
    /// What was done while there was no quorum.
    Done,
    /// Secure params that machines were given.
    Machines,
    /// Refusals of those who have proved who they are.
    Users,
    /// Failed sign-ons, whichever user they name.
    Strangers,
}

impl Budget {
    /// The most tallies in all, and of one sender.
    fn limits(self) -> (usize, usize) {
        match self {
            Self::Done => (2048, 1024),
            Self::Machines => (12_000, 64),
            Self::Users => (512, 64),
            Self::Strangers => (48, 16),
        }
    }

    fn is_same_sender(self, one: &Cause, other: &Cause) -> bool {
        match self {
            Self::Done | Self::Machines | Self::Users => one.actor == other.actor,
            Self::Strangers => one.origin.address == other.origin.address,
        }
    }

    /// The act that stands for all that had no room.
    fn dropped(self, node: &Actor) -> Act {
        let (outcome, what) = match self {
            Self::Done => (ActEnding::Done, "acts without a quorum"),
            Self::Machines => (ActEnding::Done, "fetches of secure params by machines"),
            Self::Users => (ActEnding::Refused, "refused requests"),
            Self::Strangers => (ActEnding::Refused, "failed sign-ons"),
        };
        let detail = format!("too many different {what}; these were only counted");
        Act {
            outcome,
            detail,
            ..Act::new(node.clone(), None, "dropped", "audit", "")
        }
    }
}

/// What the acts of a tally have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Cause {
    actor: Actor,
    origin: Origin,
    action: String,
    kind: String,
    outcome: ActEnding,
    /// Key and detail of what was done. Those of a refusal do not count, because the sender can make up any number.
    done: Option<(String, String)>,
}

impl Cause {
    fn of(act: &Act) -> Self {
        let mut origin = act.origin.clone().unwrap_or_default();
        origin.address = origin.address.map(network);
        Self {
            actor: act.actor.clone(),
            origin,
            action: act.action.clone(),
            kind: act.kind.clone(),
            outcome: act.outcome,
            done: (act.outcome == ActEnding::Done).then(|| (act.key.clone(), act.detail.clone())),
        }
    }
}

/// One host can use all addresses of an IPv6 network.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(it) => Ipv6Addr::from_bits(it.to_bits() & (u128::MAX << 64)).into(),
        IpAddr::V4(it) => it.into(),
    }
}

/// The acts since the last entry.
#[derive(Default)]
struct Tally {
    count: u64,
    first_at: Timestamp,
    /// Whether some differ from the first one in key or detail.
    is_mixed: bool,
    /// When the last entry was made.
    written: Option<Instant>,
}

impl Tally {
    fn add(&mut self, at: Timestamp) {
        if self.count == 0 {
            self.first_at = at;
        }
        self.count = self.count.saturating_add(1);
    }

    fn pauses(&self, now: Instant) -> bool {
        self.written
            .is_some_and(|written| now.duration_since(written) < PAUSE)
    }

    /// The next entry, if it is due.
    fn take(&mut self, first: &Act, now: Instant, time: Timestamp) -> Option<Act> {
        if self.count == 0 || self.pauses(now) {
            return None;
        }
        let taken = std::mem::replace(
            self,
            Self {
                written: Some(now),
                ..Self::default()
            },
        );
        let parts = [
            Some(first.detail.clone()).filter(|it| !it.is_empty()),
            taken.is_mixed.then(|| "and similar requests".to_owned()),
            (time.secs_since(taken.first_at) > LATE_SECS)
                .then(|| format!("first at {}", taken.first_at)),
        ];
        let detail = Vec::from_iter(parts.into_iter().flatten()).join("; ");
        Some(Act {
            count: Some(taken.count),
            detail,
            ..first.clone()
        })
    }
}

/// The tallies of one budget.
#[derive(Default)]
struct Share {
    causes: BTreeMap<Cause, (Act, Tally)>,
    dropped: Tally,
}

/// All tallies of a node.
#[derive(Default)]
pub struct Tallies(BTreeMap<Budget, Share>);

impl Tallies {
    pub fn add(&mut self, budget: Budget, act: Act, at: Timestamp) {
        let act = bounded(act);
        let cause = Cause::of(&act);
        let Share { causes, dropped } = self.0.entry(budget).or_default();
        let (all_max, own_max) = budget.limits();
        let own = causes.keys().filter(|it| budget.is_same_sender(it, &cause));
        if !causes.contains_key(&cause) && (causes.len() >= all_max || own.count() >= own_max) {
            return dropped.add(at);
        }
        let (first, tally) = causes
            .entry(cause)
            .or_insert_with(|| (act.clone(), Tally::default()));
        match tally.count {
            0 => *first = act,
            _ => tally.is_mixed |= first.key != act.key || first.detail != act.detail,
        }
        tally.add(at);
    }

    /// Entries that are due, oldest first in each budget. `time` is that of the cluster.
    pub fn take_due(&mut self, now: Instant, time: Timestamp, node: &Actor) -> Vec<Act> {
        let mut acts = Vec::new();
        for (budget, Share { causes, dropped }) in &mut self.0 {
            causes.retain(|_, (_, tally)| tally.count > 0 || tally.pauses(now));
            let mut tallies = Vec::from_iter(causes.values_mut());
            tallies.sort_by_key(|(_, tally)| tally.first_at);
            let due = tallies
                .into_iter()
                .filter_map(|(first, tally)| tally.take(first, now, time));
            acts.extend(due.take(BATCH_MAX));
            acts.extend(dropped.take(&budget.dropped(node), now, time));
        }
        acts
    }

    pub fn make_all_due(&mut self) {
        for Share { causes, dropped } in self.0.values_mut() {
            for tally in causes.values_mut().map(|(_, tally)| tally).chain([dropped]) {
                tally.written = None;
            }
        }
    }
}

/// An act whose texts are short and have no tokens or control characters. Parts of them come from the sender.
pub fn bounded(mut act: Act) -> Act {
    let detail_max = match act.outcome {
        ActEnding::Done => DONE_DETAIL_MAX,
        ActEnding::Refused | ActEnding::Failed => DETAIL_MAX,
    };
    let texts = [
        (&mut act.actor.0, NAME_MAX),
        (&mut act.key, NAME_MAX),
        (&mut act.detail, detail_max),
    ];
    for (text, max) in texts {
        *text = bearer::masked(std::mem::take(text));
        let more = text.chars().nth(max).map(|_| '…');
        let kept = text
            .chars()
            .take(max)
            .map(|it| if it.is_control() { ' ' } else { it });
        *text = kept.chain(more).collect();
    }
    act
}
