//! Packets that this node leaves to other nodes for a while, because those answer first.
//!
//! Most of them are answered in that time, and are then dropped, many at once. All nodes get each
//! packet, but only one has to answer it. So a deferred packet costs only its place in this queue.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muster_storage::NodeId;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, OwnedSemaphorePermit};

use super::{COMMIT_TIMEOUT, DhcpService, Exchange};
use crate::dhcp::decide::Reason;
use crate::dhcp::offers::ExchangeProgress;
use crate::dhcp::{metrics, rank};

/// The resolution of the delays. It is much shorter than the delay of one rank.
const TICK: Duration = Duration::from_millis(10);

/// Between two looks at a peer that has proposed the write for a packet.
const PROPOSER_LOOK: Duration = Duration::from_millis(200);

/// What becomes of a deferred packet that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NextStep {
    /// A peer has answered it.
    Drop,
    /// A peer has proposed its write. A second proposal would only make slow commits slower.
    Wait,
    /// That peer has run out of time. The client has retransmitted by now, and every node answers that.
    GiveUp,
    /// This node answers. `is_unheard` says that no peer has told of the packet.
    Answer { is_unheard: bool },
}

impl NextStep {
    /// `proposer` says whether the peer that has proposed the write still works, and how long ago it did.
    fn of(progress: Option<ExchangeProgress>, proposer: Option<(bool, Duration)>) -> Self {
        match (progress, proposer) {
            (Some(ExchangeProgress::Answered), _) => Self::Drop,
            (Some(ExchangeProgress::Proposed), Some((true, age))) if age < COMMIT_TIMEOUT => {
                Self::Wait
            }
            (Some(ExchangeProgress::Proposed), Some((true, _))) => Self::GiveUp,
            _ => Self::Answer {
                is_unheard: progress.is_none(),
            },
        }
    }
}

/// A packet, and the time from which this node may answer it.
pub(super) struct Turn {
    due: Instant,
    exchange: Exchange,
    slot: OwnedSemaphorePermit,
}

impl PartialEq for Turn {
    fn eq(&self, other: &Self) -> bool {
        self.due == other.due
    }
}

impl Eq for Turn {}

impl PartialOrd for Turn {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Turn {
    fn cmp(&self, other: &Self) -> Ordering {
        self.due.cmp(&other.due)
    }
}

/// All deferred packets. Their number is limited, because each holds a slot of [`DhcpService::waiting`].
#[derive(Default)]
pub(super) struct Deferred {
    turns: Mutex<BinaryHeap<Reverse<Turn>>>,
    filled: Notify,
}

impl Deferred {
    fn turns(&self) -> MutexGuard<'_, BinaryHeap<Reverse<Turn>>> {
        self.turns.lock()
    }

    /// Defers a packet for `delay`.
    pub fn push(&self, exchange: Exchange, delay: Duration, slot: OwnedSemaphorePermit) {
        let due = Instant::now() + delay;
        self.turns().push(Reverse(Turn {
            due,
            exchange,
            slot,
        }));
        self.filled.notify_one();
    }

    /// Takes out the packets that are due, and says when the next one is.
    fn due(&self) -> (Vec<Turn>, Option<Instant>) {
        let (mut turns, now) = (self.turns(), Instant::now());
        let mut due = Vec::new();
        while turns.peek().is_some_and(|Reverse(turn)| turn.due <= now) {
            due.extend(turns.pop().map(|Reverse(turn)| turn));
        }
        (due, turns.peek().map(|Reverse(turn)| turn.due))
    }
}

impl DhcpService {
    /// Answers the packets that are due and that no other node has answered. Never ends.
    pub async fn answer_deferred(self: Arc<Self>) {
        loop {
            let (due, next) = self.deferred.due();
            self.take(due);
            match next {
                Some(next) => {
                    // A packet that arrives meanwhile is not due before one step from now.
                    let now = Instant::now();
                    let wake = next.clamp(now + TICK, now + rank::STEP / 2);
                    tokio::time::sleep_until(wake.into()).await;
                }
                None => self.deferred.filled.notified().await,
            }
        }
    }

    fn take(self: &Arc<Self>, due: Vec<Turn>) {
        let (live, has_quorum) = (self.live.borrow().clone(), self.cluster.has_quorum());
        let is_working = |peer: NodeId| has_quorum && live.contains(&peer.0);
        let now = Instant::now();
        let next_steps: Vec<NextStep> = {
            let recent = self.recent();
            let next_step = |turn: &Turn| {
                let proposer = recent.proposer(turn.exchange.hash, now);
                let proposer =
                    proposer.map(|(peer, since)| (is_working(peer), now.duration_since(since)));
                NextStep::of(Self::progress_in(&recent, &turn.exchange), proposer)
            };
            due.iter().map(next_step).collect()
        };
        let mut answered = Vec::new();
        for (mut turn, next_step) in due.into_iter().zip(next_steps) {
            match next_step {
                NextStep::Drop => {
                    self.remember_silence(&turn.exchange, Reason::Answered);
                    answered.push(turn.exchange.request.kind);
                }
                NextStep::Wait => {
                    turn.due = now + PROPOSER_LOOK;
                    self.deferred.turns().push(Reverse(turn));
                }
                NextStep::GiveUp => self.silent(&turn.exchange, Reason::Stale),
                NextStep::Answer { is_unheard } => {
                    let unheard = is_unheard && turn.exchange.request.relayed();
                    let Turn { exchange, slot, .. } = turn;
                    self.spawn(slot, move |service| async move {
                        service.evaluate_and_finish(exchange, unheard).await;
                    });
                }
            }
        }
        metrics::silent(answered.into_iter(), Reason::Answered.label());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_commit_is_left_to_its_proposer_while_that_works() {
        let (proposed, slow) = (Some(ExchangeProgress::Proposed), Duration::from_secs(3));
        for (progress, proposer, expected) in [
            (None, None, NextStep::Answer { is_unheard: true }),
            (Some(ExchangeProgress::Answered), None, NextStep::Drop),
            (proposed, Some((true, slow)), NextStep::Wait),
            (
                proposed,
                Some((false, slow)),
                NextStep::Answer { is_unheard: false },
            ),
            (proposed, Some((true, COMMIT_TIMEOUT)), NextStep::GiveUp),
        ] {
            assert_eq!(
                NextStep::of(progress, proposer),
                expected,
                "{progress:?} {proposer:?}"
            );
        }
    }
}
