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

/// The most steps that a node starts at once, and the most that it ends. Neither waits for the other.
const TURNS_MAX: usize = 16;

/// The memory for endings, in pieces of `PIECE` bytes. An ending that is smaller than a piece needs none.
const PIECES_MAX: usize = 4096;
const PIECE: usize = 64 << 10;

/// The pause between two agents that are asked to call. Without it, all would be asked before the first one has come.
const BETWEEN_AGENTS: Duration = Duration::from_millis(1);

/// How long a request waits for its turn. An agent waits longer for its answer.
const PATIENCE: Duration = Duration::from_secs(8);

pub(super) struct ConcurrencyLimit {
    starts: Semaphore,
    ends: Semaphore,
    pieces: Semaphore,
    /// Held calls queue for this lock.
    door: tokio::sync::Mutex<()>,
    /// The machines whose last call has queued there.
    expected: Mutex<HashSet<Uuid>>,
}

impl Default for ConcurrencyLimit {
    fn default() -> Self {
        Self {
            starts: Semaphore::new(TURNS_MAX),
            ends: Semaphore::new(TURNS_MAX),
            pieces: Semaphore::new(PIECES_MAX),
            door: tokio::sync::Mutex::default(),
            expected: Mutex::default(),
        }
    }
}

impl ConcurrencyLimit {
    /// A turn to start a step, if one is free now.
    pub fn try_to_start(&self) -> Option<SemaphorePermit<'_>> {
        self.starts.try_acquire().ok()
    }

    /// The next turn to start a step, unless that takes too long.
    pub async fn wait_to_start(&self) -> Option<SemaphorePermit<'_>> {
        wait(&self.starts, 1).await
    }

    /// The next turn to end a step, unless that takes too long.
    pub async fn wait_to_end(&self) -> Option<SemaphorePermit<'_>> {
        wait(&self.ends, 1).await
    }

    /// Memory for an ending of so many bytes, unless that takes too long.
    pub async fn wait_for_memory(&self, octets: usize) -> Option<SemaphorePermit<'_>> {
        wait(&self.pieces, u32::try_from(octets / PIECE).ok()?).await
    }

    /// Whether the last call of a machine has queued. Says so only once.
    pub fn was_expected(&self, machine: Uuid) -> bool {
        self.expected.lock().remove(&machine)
    }

    /// Waits until the agent of a machine should call again.
    pub async fn queue(&self, machine: Uuid) {
        self.expected.lock().insert(machine);
        let _first = self.door.lock().await;
        sleep(BETWEEN_AGENTS).await;
        drop(self.starts.acquire().await);
    }
}

async fn wait(free: &Semaphore, count: u32) -> Option<SemaphorePermit<'_>> {
    timeout(PATIENCE, free.acquire_many(count)).await.ok()?.ok()
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn agents_are_asked_to_call_only_when_a_turn_is_free() {
        let (turns, machine) = (ConcurrencyLimit::default(), Uuid::max());
        let mut taken = Vec::from_iter(std::iter::from_fn(|| turns.try_to_start()));
        assert_eq!(taken.len(), TURNS_MAX);
        let mut queued = std::pin::pin!(turns.queue(machine));
        assert!(timeout(PATIENCE, &mut queued).await.is_err());
        assert!(turns.wait_to_start().await.is_none());
        assert!(turns.wait_to_end().await.is_some());

        taken.pop();
        assert!(
            turns.try_to_start().is_none(),
            "nobody passes those who queue"
        );
        assert!(queued.now_or_never().is_some());
        assert!(turns.was_expected(machine) && !turns.was_expected(machine));
        assert!(turns.wait_to_start().await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn large_logs_wait_for_memory_and_small_ones_pass_them() {
        let turns = ConcurrencyLimit::default();
        let all = turns.wait_for_memory(PIECES_MAX * PIECE).await;
        let mut large = std::pin::pin!(turns.wait_for_memory(PIECE));
        assert!((&mut large).now_or_never().is_none());
        assert!(turns.wait_for_memory(PIECE - 1).await.is_some());
        drop(all);
        assert!(large.await.is_some());
    }
}
