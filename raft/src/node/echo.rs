//! The round trip of status messages. They are small and frequent, so they show at once that a link has become full.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::latency::RecentDurations;
use crate::wire::proto;

/// The last clock that a peer has sent, and the last round trips to it.
struct PeerEcho {
    clock: u64,
    arrived: Instant,
    round_trips: RecentDurations,
}

/// Sends each peer's clock back to it, and measures how long this node's own takes to come back.
pub struct Echoes {
    own_id: u64,
    started: Instant,
    peers: Mutex<BTreeMap<u64, PeerEcho>>,
}

impl Echoes {
    pub fn new(own_id: u64) -> Self {
        Self {
            own_id,
            started: Instant::now(),
            peers: Mutex::default(),
        }
    }

    /// What this node tells its peers.
    pub fn report(&self) -> proto::Echo {
        let peers = self.peers.lock();
        let clocks = peers
            .iter()
            .map(|(peer, echo)| (*peer, echo.clock.saturating_add(millis_since(echo.arrived))));
        proto::Echo {
            clock: millis_since(self.started),
            peer_clocks: clocks.collect(),
        }
    }

    pub fn heard(&self, peer: u64, echo: &proto::Echo) {
        let mut peers = self.peers.lock();
        let mut round_trips = peers
            .remove(&peer)
            .map(|known| known.round_trips)
            .unwrap_or_default();
        // A clock from before a restart is ahead.
        if let Some(sent) = echo.peer_clocks.get(&self.own_id)
            && let Some(millis) = millis_since(self.started).checked_sub(*sent)
        {
            round_trips.record(Duration::from_millis(millis));
        }
        peers.insert(
            peer,
            PeerEcho {
                clock: echo.clock,
                arrived: Instant::now(),
                round_trips,
            },
        );
    }

    pub fn round_trip(&self, peer: u64) -> Option<Duration> {
        self.peers.lock().get(&peer)?.round_trips.typical()
    }

    pub fn forget(&self, peer: u64) {
        self.peers.lock().remove(&peer);
    }
}

fn millis_since(instant: Instant) -> u64 {
    u64::try_from(instant.elapsed().as_millis()).unwrap_or(u64::MAX)
}
