//! The lasting properties of a site: how slow the disk and the link of each node are. Faults come on top of that.

use std::time::Duration;

use muster_raft::Latency;

use crate::chance::Chance;

/// The disk and the link of one node.
#[derive(Clone, Copy, Debug)]
pub struct Hardware {
    /// Its sync time, and the round trip to a node like itself.
    pub latency: Latency,
    pub megabits: u64,
}

impl Hardware {
    /// How long a message takes from this node to another.
    pub fn delay_to(self, other: Self, bytes: usize) -> Duration {
        let sending = Duration::from_micros(bytes as u64 * 8 / self.megabits.min(other.megabits));
        (self.latency.round_trip + other.latency.round_trip) / 4 + sending
    }
}

/// What the nodes of a site are like.
#[derive(Clone, Copy, Debug, Default)]
pub struct SimulatedSite {
    /// No node is slower.
    pub slowest: Latency,
    /// Whether some nodes are faster.
    pub is_mixed: bool,
    /// Whether one node is a witness, and the others are in two rooms.
    pub has_witness: bool,
}

impl SimulatedSite {
    /// Every third seed has slow disks, slow links, or some of both. Every fifth has a witness.
    pub fn draw(seed: u64, chance: &Chance) -> Self {
        let has_witness = matches!(seed % 10, 7 | 9);
        if !seed.is_multiple_of(3) {
            return Self {
                has_witness,
                ..Self::default()
            };
        }
        let (sync, round_trip) = match chance.range(0..3) {
            0 => (100..501, 0..5),
            1 => (0..5, 60..251),
            _ => (20..250, 20..125),
        };
        Self {
            slowest: Latency {
                sync: chance.millis(sync),
                round_trip: chance.millis(round_trip),
            },
            is_mixed: true,
            has_witness,
        }
    }

    /// The hardware of a new node.
    pub fn hardware(self, chance: &Chance) -> Hardware {
        if !self.is_mixed {
            return Hardware {
                latency: self.slowest,
                megabits: 1000,
            };
        }
        let share_of = |slowest: Duration| slowest / chance.pick(&[1, 1, 2, 20]).unwrap_or(1);
        Hardware {
            latency: Latency {
                sync: share_of(self.slowest.sync),
                round_trip: share_of(self.slowest.round_trip),
            },
            megabits: chance.pick(&[10, 20, 100, 1000]).unwrap_or(1000),
        }
    }

    /// What takes `duration` on a fast site, where a write is allowed one second.
    pub fn stretch(self, duration: Duration) -> Duration {
        duration.mul_f64(1.0 + self.slowest.for_write().as_secs_f64())
    }
}
