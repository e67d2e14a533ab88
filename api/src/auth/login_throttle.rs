//! Slows down whoever guesses passwords, and nobody else.
//!
//! Each address has a lane, and a user has one of its own where it has signed on before. The attempts in a lane take
//! turns. After some wrong passwords, each further one is followed by a pause. Nobody waits for another lane.
//! Wrong passwords for a name only make the pauses of strangers longer, so many addresses help little.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use muster_types::{Code, Problem};
use parking_lot::Mutex;
use tokio::sync::{Mutex as Queue, OwnedMutexGuard};
use tokio::time::Instant;

use crate::audit::network;

/// So many wrong passwords may be typing errors.
const FREE: u32 = 5;

/// The first pause. It doubles with each wrong password.
const PAUSE_MIN: Duration = Duration::from_millis(125);

/// The longest pause. Clients still wait for an answer after it.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// How long an attempt waits for those before it.
const WAIT_MAX: Duration = Duration::from_secs(6);

/// A count starts again after this long without a wrong password.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(15 * 60);

/// Names share this many counts, because a client can make up any number of them.
const NAMES: u64 = 4096;

/// In a lane, names share this many queues.
const QUEUES: u64 = 64;

/// How many counts are kept. The oldest one makes room.
const COUNTS_MAX: usize = 16_384;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum ThrottleKey {
    Name(u64),
    Lane {
        network: Option<IpAddr>,
        user: Option<u64>,
    },
}

struct Count {
    wrong: u32,
    last: Instant,
    gate: Arc<Gate>,
}

/// Where the attempts of a lane wait.
#[derive(Default)]
struct Gate {
    turn: Arc<Queue<()>>,
    queues: Mutex<HashMap<u64, Arc<Queue<()>>>>,
}

impl Count {
    fn recent(&self) -> u32 {
        if self.last.elapsed() < FORGOTTEN_AFTER {
            self.wrong
        } else {
            0
        }
    }
}

/// The wrong passwords that this node has seen lately.
#[derive(Default)]
pub struct LoginThrottle {
    counts: Mutex<HashMap<ThrottleKey, Count>>,
    names: RandomState,
}

/// The permission to check one password. It counts as wrong when it is dropped, so also if the client hangs up.
pub struct Turn<'a> {
    guesses: &'a LoginThrottle,
    keys: Vec<ThrottleKey>,
    _gate: OwnedMutexGuard<()>,
}

impl LoginThrottle {
    /// The queue of a lane in which this name waits.
    #[cfg(feature = "test-support")]
    pub fn queue_of(&self, name: &str) -> u64 {
        queue_number(self.names.hash_one(name))
    }

    /// Waits for a turn. `is_known` says that this user has signed on from this address before.
    pub async fn turn(
        &self,
        name: &str,
        from: Option<IpAddr>,
        is_known: bool,
    ) -> Result<Turn<'_>, Problem> {
        let name = self.names.hash_one(name);
        let lane = ThrottleKey::Lane {
            network: from.map(network),
            user: is_known.then_some(name),
        };
        let mut keys = vec![lane];
        keys.extend((!is_known).then_some(ThrottleKey::Name(name % NAMES)));
        let gate = self.with(lane, |count| Arc::clone(&count.gate));
        let entering = async {
            // One attempt for each name stands at the gate, so a flood for one name keeps no other name out.
            let queue = Arc::clone(gate.queues.lock().entry(queue_number(name)).or_default());
            let _first = queue.lock().await;
            Arc::clone(&gate.turn).lock_owned().await
        };
        let held = tokio::time::timeout(WAIT_MAX, entering)
            .await
            .map_err(|_| slowed())?;
        if let Some(end) = self.pause(&keys).filter(|end| *end > Instant::now()) {
            tokio::time::sleep_until(end).await;
        }
        Ok(Turn {
            guesses: self,
            keys,
            _gate: held,
        })
    }

    /// When the pause of a lane ends, if it is slowed. The lane is the first key.
    fn pause(&self, keys: &[ThrottleKey]) -> Option<Instant> {
        let counts = self.counts.lock();
        let lane = counts.get(keys.first()?).filter(|it| it.recent() > 0)?;
        let wrong = keys
            .iter()
            .filter_map(|key| counts.get(key))
            .map(Count::recent)
            .max()?;
        let pause = PAUSE_MIN.saturating_mul(2_u32.saturating_pow(wrong.checked_sub(FREE)?));
        Some(lane.last + pause.min(PAUSE_MAX))
    }

    /// Works on a count, which may be new.
    fn with<T>(&self, key: ThrottleKey, work: impl FnOnce(&mut Count) -> T) -> T {
        let mut counts = self.counts.lock();
        if counts.len() > COUNTS_MAX
            && let Some((&oldest, _)) = counts.iter().min_by_key(|(_, count)| count.last)
        {
            counts.remove(&oldest);
        }
        work(counts.entry(key).or_insert_with(|| Count {
            wrong: 0,
            last: Instant::now(),
            gate: Arc::default(),
        }))
    }
}

impl Turn<'_> {
    pub fn was_right(mut self) {
        self.keys.clear();
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        for key in &self.keys {
            self.guesses.with(*key, |count| {
                (count.wrong, count.last) = (count.recent().saturating_add(1), Instant::now())
            });
        }
    }
}

fn queue_number(name_hash: u64) -> u64 {
    name_hash % QUEUES
}

fn slowed() -> Problem {
    Problem::new(
        Code::Slowed,
        "too many wrong passwords come from your address; try again in a few seconds, or use a token",
    )
}
