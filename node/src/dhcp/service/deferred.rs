//! Packets that this node leaves to other nodes for a while, because those answer first.
//!
//! Most of them are answered in that time, and are then dropped, many at once. All nodes get each
//! packet, but only one has to answer it. So a deferred packet costs only its place in this queue.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, OwnedSemaphorePermit};

use super::{Exchange, PROPOSED_GRACE, Service};
use crate::dhcp::decide::Reason;
use crate::dhcp::offers::Progress;
use crate::dhcp::{metrics, rank};

/// The resolution of the delays. It is much shorter than the delay of one rank.
const TICK: Duration = Duration::from_millis(10);

/// A packet, and the time from which this node may answer it.
pub(super) struct Turn {
    due: Instant,
    exchange: Exchange,
    slot: OwnedSemaphorePermit,
    /// Whether a peer already got more time, because it has proposed the write that the answer needs.
    granted: bool,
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

/// All deferred packets. Their number is limited, because each holds a slot of [`Service::waiting`].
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
            granted: false,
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

impl Service {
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
        let progress: Vec<Option<Progress>> = {
            let recent = self.recent();
            due.iter()
                .map(|turn| Self::progress_in(&recent, &turn.exchange))
                .collect()
        };
        let mut answered = Vec::new();
        for (mut turn, progress) in due.into_iter().zip(progress) {
            match progress {
                Some(Progress::Answered) => {
                    self.remember_silence(&turn.exchange, Reason::Answered);
                    answered.push(turn.exchange.request.kind);
                }
                Some(Progress::Proposed) if !turn.granted => {
                    turn.granted = true;
                    turn.due += PROPOSED_GRACE;
                    self.deferred.turns().push(Reverse(turn));
                }
                _ => {
                    let unheard = progress.is_none() && turn.exchange.request.relayed();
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
