//! Bounds the steps that a node starts and ends at once (invariant 12). A large job makes thousands of agents call at the
//! same moment. Their handshakes, scripts and logs would delay Raft.
//!
//! A call that finds no free turn is held like that of an idle agent, which costs only a socket. Held calls are ended one
//! by one, as fast as turns become free. The next call of that machine waits for its turn, so that no machine starves.

use std::collections::HashSet;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

/// The most calls that a node works on.
const TURNS_MAX: usize = 32;

/// The pause between two agents that are asked to call. Without it, all would be asked before the first one has come.
const BETWEEN_AGENTS: Duration = Duration::from_millis(1);

/// How long a request waits for its turn. An agent waits longer for its answer.
const PATIENCE: Duration = Duration::from_secs(8);

pub(super) struct Turns {
    free: Semaphore,
    /// Held calls queue for this lock.
    door: tokio::sync::Mutex<()>,
    /// The machines whose last call has queued there.
    expected: Mutex<HashSet<Uuid>>,
}

impl Default for Turns {
    fn default() -> Self {
        Self {
            free: Semaphore::new(TURNS_MAX),
            door: tokio::sync::Mutex::default(),
            expected: Mutex::default(),
        }
    }
}

impl Turns {
    /// The next turn, unless that takes too long.
    pub async fn wait(&self) -> Option<SemaphorePermit<'_>> {
        timeout(PATIENCE, self.free.acquire()).await.ok()?.ok()
    }

    /// Whether the last call of a machine has queued. Says so only once.
    pub fn was_expected(&self, machine: Uuid) -> bool {
        self.expected.lock().remove(&machine)
    }

    /// A turn that is free now.
    pub fn take(&self) -> Option<SemaphorePermit<'_>> {
        self.free.try_acquire().ok()
    }

    /// Waits until the agent of a machine should call again.
    pub async fn queue(&self, machine: Uuid) {
        self.expected.lock().insert(machine);
        let _first = self.door.lock().await;
        sleep(BETWEEN_AGENTS).await;
        drop(self.free.acquire().await);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn agents_are_asked_to_call_only_when_a_turn_is_free() {
        let (turns, machine) = (Turns::default(), Uuid::max());
        let mut taken = Vec::from_iter(std::iter::from_fn(|| turns.take()));
        assert_eq!(taken.len(), TURNS_MAX);
        let mut queued = std::pin::pin!(turns.queue(machine));
        assert!(timeout(PATIENCE, &mut queued).await.is_err());
        assert!(turns.wait().await.is_none());

        taken.pop();
        assert!(turns.take().is_none(), "nobody passes those who queue");
        assert!(queued.now_or_never().is_some());
        assert!(turns.was_expected(machine) && !turns.was_expected(machine));
        assert!(turns.wait().await.is_some());
    }
}
