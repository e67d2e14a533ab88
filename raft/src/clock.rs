//! The cluster's time. Leaders write it into entries, and leases end by it.
//!
//! A lease is a promise for a span of real time. So the cluster's time must pass as real time does, even if
//! somebody changes a wall clock. Nodes read their wall clocks only when no node knows the time: when the
//! cluster is founded, and after all nodes were down. After that they count the time with clocks that nobody
//! can set, and tell it to each other. If a majority of the wall clocks agrees that the cluster's time is
//! behind, the leader moves it forward, together with the ends of all leases, so that no lease is cut short.
//!
//! The count never moves back. When an administrator sets the time back, the state notes by how much, and everybody who
//! reads the state subtracts that from the count. So no node can pair the new time with the old ends of leases. See ADR 8.

use std::sync::atomic::{AtomicBool, Ordering};

use muster_storage::Timestamp;
use parking_lot::{Mutex, MutexGuard};

use crate::host::NodeHost;

/// Wall clocks agree if they are no further apart than this, in milliseconds. This and [`BEHIND`]
/// together must not be more than the margin of leases, because the time may jump by as much after
/// all nodes were down.
pub const AGREE: u64 = 8000;
/// The cluster's time is moved when it is further behind than this, in milliseconds.
pub const BEHIND: u64 = 2000;

/// The cluster's time as this node knows it.
#[derive(Default)]
pub struct Clock {
    host: NodeHost,
    /// Set once this node has caught up. Before that, the entries that it applies are old.
    live: AtomicBool,
    /// The latest known time, and what the boot clock showed then.
    known: Mutex<Option<(u64, u64)>>,
    /// Whether this node's wall clock is wrong, and that has been logged already.
    wrong: AtomicBool,
}

impl Clock {
    /// Nothing known yet.
    pub fn new(host: NodeHost) -> Self {
        Self {
            host,
            ..Self::default()
        }
    }

    /// Milliseconds since 1970 by this node's wall clock.
    pub fn wall(&self) -> u64 {
        self.host.wall()
    }

    /// The count: the cluster's time in milliseconds since 1970, plus [`muster_storage::State::time_set_back`]. Absent
    /// until it is known here.
    pub fn now(&self) -> Option<u64> {
        let known = *self.known();
        known.map(|pair| at_boot(pair, self.host.boot()))
    }

    fn known(&self) -> MutexGuard<'_, Option<(u64, u64)>> {
        self.known.lock()
    }

    /// This node has caught up: from now on it applies entries as soon as they are made.
    pub fn caught_up(&self) {
        self.live.store(true, Ordering::Release);
    }

    /// An entry was applied, and the count was this.
    pub fn applied(&self, time: Timestamp) {
        if self.live.load(Ordering::Acquire) {
            self.learn(time.0);
        }
    }

    /// A node that knows the time said this.
    pub fn learn(&self, time: u64) {
        let boot = self.host.boot();
        let mut known = self.known();
        if known.is_none_or(|pair| time > at_boot(pair, boot)) {
            *known = Some((time, boot));
        }
    }

    /// Measures how far this node's wall clock is from the cluster's time, and logs when that becomes
    /// too much. Called often.
    pub fn watch(&self, set_back: u64) {
        let Some(now) = self.now().map(|count| count.saturating_sub(set_back)) else {
            return;
        };
        let wall = self.wall();
        let seconds = (wall as f64 - now as f64) / 1000.0;
        metrics::gauge!("muster_raft_clock_offset_seconds").set(seconds);
        let wrong = wall.abs_diff(now) > AGREE;
        if wrong && !self.wrong.swap(wrong, Ordering::AcqRel) {
            tracing::error!(
                offset_seconds = seconds,
                "this node's clock is far from the cluster's time. Leases do not depend on it. Set the clock; if the \
                 clock is right, run `muster cluster correct-time`"
            );
        } else if !wrong {
            self.wrong.store(false, Ordering::Release);
        }
    }
}

fn at_boot((time, when): (u64, u64), boot: u64) -> u64 {
    time.saturating_add(boot.saturating_sub(when))
}

/// The earliest of the wall clocks that a majority of `voters` agrees on; absent when they do not agree.
pub fn agreed(voters: usize, mut told: Vec<u64>) -> Option<u64> {
    told.sort_unstable();
    let agree = told.windows(voters / 2 + 1).find(|clocks| {
        matches!(clocks, [first, .., last] if last - first <= AGREE) || clocks.len() == 1
    })?;
    agree.first().copied()
}
