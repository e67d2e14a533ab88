//! The names and addresses that wait to be compared with the server.

use std::collections::BTreeSet;

use muster_storage::state::DnsKey;
use tokio::time::Instant;

/// It works in rounds. In each, names come before addresses, and no stream of new names keeps the addresses waiting.
#[derive(Default)]
pub struct Queue {
    current: Round,
    next: Round,
}

#[derive(Default)]
struct Round {
    keys: BTreeSet<DnsKey>,
    /// When its first key came.
    since: Option<Instant>,
}

impl Queue {
    pub fn extend(&mut self, keys: impl IntoIterator<Item = DnsKey>) {
        for key in keys {
            if !self.current.keys.contains(&key) {
                self.next.since.get_or_insert_with(Instant::now);
                self.next.keys.insert(key);
            }
        }
    }

    /// The keys of this round, in order. Each stays until it is removed, so that a failure loses none.
    pub fn round(&mut self) -> impl Iterator<Item = &DnsKey> {
        if self.current.keys.is_empty() {
            self.current = std::mem::take(&mut self.next);
        }
        self.current.keys.iter()
    }

    pub fn remove(&mut self, key: &DnsKey) {
        self.current.keys.remove(key);
    }

    pub fn len(&self) -> usize {
        self.current.keys.len() + self.next.keys.len()
    }

    /// Since when the oldest key has waited, at most.
    pub fn since(&self) -> Option<Instant> {
        let current = self.current.since.filter(|_| !self.current.keys.is_empty());
        current.or(self.next.since)
    }
}
