//! Remembers applied proposals, so that a second copy of one has no second effect.
//!
//! There are two kinds, each with its own limits. Retries: a node may propose something again after it lost the leader.
//! Keys: a client sent an idempotency key with its request, which is remembered for a day.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::row::{RowKey, StateRow};
use super::table::{Context, State};
use crate::command::{Effect, ProposalOutcome, Rejection, Remember, RequestId};
use crate::{Revision, Sha256, Timestamp};

/// The most proposals that are remembered for retries. The fastest possible writes fill this in some seconds.
pub const RETRIES_MAX: usize = 128 * 1024;

/// How long a proposal is remembered for retries. Nodes stop retrying earlier.
pub const RETRY_MILLIS: u64 = 60_000;

/// The most keys that are remembered.
pub const KEYS_MAX: usize = 100_000;

/// The most bytes that are stored for each of the two kinds. Bundles have long effects.
pub const OCTETS_MAX: usize = 64 << 20;

/// How long a key is remembered.
pub const KEY_MILLIS: u64 = 24 * 3_600_000;

/// Keys that are younger than this are not deleted to make room for new ones, because their clients may still retry.
pub const KEY_MILLIS_MIN: u64 = 15 * 60_000;

/// The most proposals of each kind that are forgotten with one log entry, so that no entry takes long
/// to apply. This is more than an entry can add.
const FORGET_MAX: usize = 1024;

/// A proposal that was applied, and its effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Remembered {
    /// Its id.
    pub request: RequestId,
    /// The revision at which it was applied.
    pub revision: Revision,
    /// The time at which it was applied.
    pub at: Timestamp,
    /// The digest of the client's request, if the client sent an idempotency key.
    pub asked: Option<Sha256>,
    /// What it did.
    pub effect: Effect,
}

/// All remembered proposals, by id and by age.
#[derive(Clone, Debug, Default)]
pub(super) struct ProposalMemory {
    by_request: BTreeMap<RequestId, (Remembered, usize)>,
    retries: ByAge,
    keys: ByAge,
}

/// The proposals of one kind, oldest first.
#[derive(Clone, Debug, Default)]
struct ByAge {
    requests: BTreeSet<(Revision, RequestId)>,
    octets: usize,
}

impl ProposalMemory {
    pub fn rows(&self) -> impl Iterator<Item = StateRow> + '_ {
        let all = self.by_request.values();
        all.map(|(remembered, _)| StateRow::Remembered(Box::new(remembered.clone())))
    }

    /// Adds a proposal, with the size of its row, or removes it. Returns the proposal that had this id before.
    pub fn index(
        &mut self,
        request: RequestId,
        new: Option<Remembered>,
        octets: usize,
    ) -> Option<Remembered> {
        let place = new.as_ref().map(|new| (new.asked, new.revision));
        let old = match new {
            Some(new) => self.by_request.insert(request, (new, octets)),
            None => self.by_request.remove(&request),
        };
        if let Some((old, octets)) = &old {
            let kind = self.by_age(old.asked);
            kind.requests.remove(&(old.revision, request));
            kind.octets = kind.octets.saturating_sub(*octets);
        }
        if let Some((asked, revision)) = place {
            let kind = self.by_age(asked);
            kind.requests.insert((revision, request));
            kind.octets = kind.octets.saturating_add(octets);
        }
        old.map(|(old, _)| old)
    }

    fn by_age(&mut self, asked: Option<Sha256>) -> &mut ByAge {
        match asked {
            Some(_) => &mut self.keys,
            None => &mut self.retries,
        }
    }

    /// The oldest proposals of a kind, as far as there are too many or they are too old.
    fn outdated(
        &self,
        kind: &ByAge,
        most: usize,
        millis: u64,
        now: Timestamp,
    ) -> Vec<(Revision, RequestId)> {
        let mut excess = kind.requests.len().saturating_sub(most);
        let mut octets = kind.octets;
        let oldest = kind.requests.iter().take(FORGET_MAX);
        let outdated = oldest.take_while(|(_, request)| {
            let Some((old, size)) = self.by_request.get(request) else {
                return true;
            };
            let beyond = excess > 0 || octets > OCTETS_MAX;
            excess = excess.saturating_sub(1);
            octets = octets.saturating_sub(*size);
            beyond || old.at.0.saturating_add(millis) <= now.0
        });
        outdated.copied().collect()
    }
}

impl State {
    /// Whether a proposal with this id was applied, so that another one would change nothing.
    pub fn remembers(&self, request: RequestId) -> bool {
        self.remembered.by_request.contains_key(&request)
    }

    /// The outcome of a proposal, if it was applied before.
    pub(super) fn recall(
        &mut self,
        context: Context<'_>,
        remember: Option<Remember>,
    ) -> Result<Option<ProposalOutcome>, Rejection> {
        let Some(remember) = remember else {
            return Ok(None);
        };
        let first = self.remembered.by_request.get(&context.request);
        let first = first.map(|(first, _)| first);
        match (remember, first) {
            (Remember::Key { asked }, Some(first)) if first.asked != Some(asked) => {
                Err(Rejection::KeyReused)
            }
            (_, Some(first)) => Ok(Some(ProposalOutcome {
                revision: first.revision,
                result: Ok(first.effect.clone()),
            })),
            (Remember::Retry { since }, None) if since < self.meta.retries_forgotten => {
                Err(Rejection::Forgotten)
            }
            (Remember::Key { .. }, None) => self.make_room(context.at).map(|()| None),
            (Remember::Retry { .. }, None) => Ok(None),
        }
    }

    /// Remembers the effect of a proposal.
    pub(super) fn keep(
        &mut self,
        context: Context<'_>,
        remember: Option<Remember>,
        effect: &Effect,
    ) {
        let asked = match remember {
            None => return,
            Some(Remember::Retry { .. }) => None,
            Some(Remember::Key { asked }) => Some(asked),
        };
        let remembered = Remembered {
            request: context.request,
            revision: context.revision,
            at: context.at,
            asked,
            effect: effect.clone(),
        };
        self.put(
            RowKey::Remembered(context.request),
            Some(StateRow::Remembered(Box::new(remembered))),
        );
    }

    /// Forgets old proposals. Returns the newest revision of those that were remembered for retries.
    pub(super) fn forget(&mut self, now: Timestamp) -> Option<Revision> {
        let memory = &self.remembered;
        let retries = memory.outdated(&memory.retries, RETRIES_MAX, RETRY_MILLIS, now);
        let keys = memory.outdated(&memory.keys, KEYS_MAX, KEY_MILLIS, now);
        let newest = retries.last().map(|(revision, _)| *revision);
        for (_, request) in retries.into_iter().chain(keys) {
            self.put(RowKey::Remembered(request), None);
        }
        newest
    }

    /// Makes room for one more key. Fails if even the oldest key is too young to be deleted.
    fn make_room(&mut self, now: Timestamp) -> Result<(), Rejection> {
        let ProposalMemory {
            by_request, keys, ..
        } = &self.remembered;
        if keys.requests.len() < KEYS_MAX && keys.octets < OCTETS_MAX {
            return Ok(());
        }
        let oldest = keys.requests.first().map(|(_, request)| *request);
        let old_enough = oldest
            .and_then(|request| by_request.get(&request))
            .map(|(oldest, _)| oldest)
            .filter(|oldest| oldest.at.0.saturating_add(KEY_MILLIS_MIN) <= now.0)
            .map(|oldest| oldest.request)
            .ok_or(Rejection::KeysFull)?;
        self.put(RowKey::Remembered(old_enough), None);
        Ok(())
    }
}
