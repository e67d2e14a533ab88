//! The lasting properties of a slow site: the disk and the link of each node, as a pure function of a seed.

use std::fmt::{self, Display};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

/// The disk and the link of one node.
#[derive(Clone, Copy, Debug)]
pub struct Hardware {
    /// What each sync takes.
    pub sync: Duration,
    /// The round trip to a node like itself.
    pub round_trip: Duration,
    /// The bandwidth to its peers.
    pub megabits: u32,
}

impl Hardware {
    /// The hardware of the node with this index. A site has slow disks, slow links, or some of both.
    pub fn draw(seed: u64, index: usize) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let (sync_max, round_trip_max) = [(500, 5), (5, 250), (250, 125)][rng.random_range(0..3)];
        let mut rng = StdRng::seed_from_u64(rng.random::<u64>() ^ index as u64);
        Self {
            sync: Duration::from_millis(rng.random_range(sync_max / 5..=sync_max)),
            round_trip: Duration::from_millis(
                rng.random_range(round_trip_max / 5..=round_trip_max),
            ),
            megabits: [20, 100, 1000][rng.random_range(0..3)],
        }
    }
}

impl Display for Hardware {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            sync,
            round_trip,
            megabits,
        } = self;
        write!(
            f,
            "syncs of {sync:?}, round trips of {round_trip:?} and {megabits} Mbit/s"
        )
    }
}
