//! Who else answers for a virtual IP, and when to ask again. It does no I/O.
//!
//! A node and a stranger may both answer one probe, as at a hand-over. Neither answer hides the other.

use std::time::Duration;

use muster_storage::Mac;
use tokio::time::Instant;

/// How long a node asks the link before it believes that nobody has the address.
pub const ASK: Duration = Duration::from_millis(250);

/// A host has given up the address when it has left so many probes unanswered. One may get lost.
const MISSES: u8 = 2;

/// What the probes for an address have shown.
pub struct AddressConflicts {
    /// Whether another node answers.
    pub node: bool,
    /// A host outside the cluster that answers.
    pub stranger: Option<Mac>,
    /// When the next probes begin, or when those began that have no answer yet.
    asks_from: Instant,
    /// The probes since the last answer of anybody.
    unanswered: u8,
    /// The probes since the last answer of the stranger.
    missed_by_stranger: u8,
}

impl AddressConflicts {
    /// Nobody is known. The probes begin at this time.
    pub fn asking_from(asks_from: Instant) -> Self {
        Self {
            node: false,
            stranger: None,
            asks_from,
            unanswered: 0,
            missed_by_stranger: 0,
        }
    }

    /// Lets the next probes begin no later than this.
    pub fn ask_by(&mut self, latest: Instant) {
        self.asks_from = self.asks_from.min(latest);
    }

    /// Whether to send a probe now. If nobody answers, the next probes begin after `pause`.
    pub fn probes(&mut self, now: Instant, pause: Duration) -> bool {
        if now < self.asks_from {
            return false;
        }
        // Time alone proves nothing: this node may have been too busy to ask.
        if now >= self.asks_from + ASK && self.unanswered >= MISSES {
            *self = Self::asking_from(now + pause);
            return false;
        }
        if self.missed_by_stranger > MISSES {
            self.stranger = None;
        }
        self.unanswered = self.unanswered.saturating_add(1);
        self.missed_by_stranger = self.missed_by_stranger.saturating_add(1);
        true
    }

    /// A node has answered. The next probes begin at `next`.
    pub fn note_node(&mut self, next: Instant) {
        self.node = true;
        self.unanswered = 0;
        self.asks_from = next;
    }

    /// A host outside the cluster has answered. The next probes begin at `next`.
    pub fn note_stranger(&mut self, mac: Mac, next: Instant) {
        self.stranger = Some(mac);
        self.missed_by_stranger = 0;
        self.unanswered = 0;
        self.asks_from = next;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STRANGER: Mac = Mac([2, 0, 0, 0, 0, 1]);
    const TICK: Duration = Duration::from_millis(100);

    #[test]
    fn the_answer_of_the_holder_does_not_hide_a_stranger() {
        let now = Instant::now();
        let mut rivals = AddressConflicts::asking_from(now);
        for _ in 0..10 {
            assert!(rivals.probes(now, Duration::ZERO));
            rivals.note_stranger(STRANGER, now);
            rivals.note_node(now);
            assert_eq!((rivals.node, rivals.stranger), (true, Some(STRANGER)));
        }
    }

    #[test]
    fn a_stranger_that_has_left_is_forgotten_whether_the_holder_answers_or_not() {
        for holder_answers in [true, false] {
            let start = Instant::now();
            let mut rivals = AddressConflicts::asking_from(start);
            rivals.note_stranger(STRANGER, start);
            for tick in 0..4 {
                assert_eq!(rivals.stranger, Some(STRANGER), "{tick}");
                let now = start + TICK * tick;
                if rivals.probes(now, Duration::ZERO) && holder_answers {
                    rivals.note_node(now);
                }
            }
            assert_eq!((rivals.node, rivals.stranger), (holder_answers, None));
        }
    }

    #[test]
    fn a_node_that_was_too_busy_to_ask_forgets_nobody() {
        let start = Instant::now();
        let mut rivals = AddressConflicts::asking_from(start);
        rivals.note_stranger(STRANGER, start);
        assert!(rivals.probes(start + 4 * ASK, Duration::ZERO));
        assert_eq!(rivals.stranger, Some(STRANGER));
    }
}
