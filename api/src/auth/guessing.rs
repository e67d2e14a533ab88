//! Slows down whoever guesses passwords, and nobody else.
//!
//! Each address has a lane, and a user has one of its own where it has signed on before. After some wrong passwords,
//! the attempts in a lane take turns, with a pause after each wrong one. Nobody waits for the mistakes of another lane.
//! Wrong passwords for a name only make the pauses of strangers longer, so many addresses help little.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Mutex as Gate, OwnedMutexGuard};
use tokio::time::Instant;

use crate::audit::network;
use crate::problem::Problem;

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

/// How many counts are kept. The oldest one makes room.
const COUNTS_MAX: usize = 16_384;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Key {
    Name(u64),
    Lane {
        network: Option<IpAddr>,
        user: Option<u64>,
    },
}

struct Count {
    wrong: u32,
    last: Instant,
    gate: Arc<Gate<()>>,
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
pub struct Guesses {
    counts: Mutex<HashMap<Key, Count>>,
    names: RandomState,
}

/// The right to check one password. It counts as wrong when it is dropped, so also if the client hangs up.
pub struct Turn<'a> {
    guesses: &'a Guesses,
    keys: Vec<Key>,
    _gate: Option<OwnedMutexGuard<()>>,
}

impl Guesses {
    /// Waits for a turn. `is_known` says that this user has signed on from this address before.
    pub async fn turn(
        &self,
        name: &str,
        from: Option<IpAddr>,
        is_known: bool,
    ) -> Result<Turn<'_>, Problem> {
        let name = self.names.hash_one(name);
        let mut keys = vec![Key::Lane {
            network: from.map(network),
            user: is_known.then_some(name),
        }];
        keys.extend((!is_known).then_some(Key::Name(name % NAMES)));
        let mut held = None;
        if let Some((gate, _)) = self.pause(&keys) {
            let entered = tokio::time::timeout(WAIT_MAX, gate.lock_owned()).await;
            held = Some(entered.map_err(|_| slowed())?);
            if let Some((_, end)) = self.pause(&keys) {
                tokio::time::sleep_until(end).await;
            }
        }
        Ok(Turn {
            guesses: self,
            keys,
            _gate: held,
        })
    }

    /// The gate of a lane that is slowed, and when its pause ends. The lane is the first key.
    fn pause(&self, keys: &[Key]) -> Option<(Arc<Gate<()>>, Instant)> {
        let counts = self.counts.lock();
        let lane = counts.get(keys.first()?)?;
        let wrong = keys
            .iter()
            .filter_map(|key| counts.get(key))
            .map(Count::recent)
            .max()?;
        let pause = PAUSE_MIN.saturating_mul(2_u32.saturating_pow(wrong.checked_sub(FREE)?));
        Some((Arc::clone(&lane.gate), lane.last + pause.min(PAUSE_MAX)))
    }

    fn count(&self, key: Key) {
        let (mut counts, now) = (self.counts.lock(), Instant::now());
        let count = counts.entry(key).or_insert_with(|| Count {
            wrong: 0,
            last: now,
            gate: Arc::default(),
        });
        (count.wrong, count.last) = (count.recent().saturating_add(1), now);
        if counts.len() > COUNTS_MAX
            && let Some((&oldest, _)) = counts.iter().min_by_key(|(_, count)| count.last)
        {
            counts.remove(&oldest);
        }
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
            self.guesses.count(*key);
        }
    }
}

fn slowed() -> Problem {
    Problem::new(
        "slowed",
        "too many wrong passwords come from your address; try again in a few seconds, or use a token",
    )
}
