//! Decides when the next batch of proposals leaves while earlier ones are on their way (ADR 42).
//!
//! A message or an entry costs the nodes as much as about ten proposals, so a busy node gathers them. But while a slow disk
//! syncs, the processors are idle, and a proposal that waits here misses the next sync.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use super::batch::Batches;
use super::ticket::Ticket;
use crate::latency::Latency;

/// The most batches on their way.
const IN_FLIGHT_MAX: usize = 8;
/// A batch leaves as soon as this many proposals wait.
const GATHERED: usize = 128;

/// How long fewer wait at most, unless commits are slow.
const GATHERING_MAX: Duration = Duration::from_millis(10);
/// From this sync time on, a follower gathers no longer than this. The leader's entry gathers the rest.
const SLOW_SYNC: Duration = Duration::from_millis(2);

/// The batches that are on their way.
pub struct SendWindow {
    places: Arc<Semaphore>,
    landed: Arc<Notify>,
    /// So many batches leave without a wait.
    immediate: usize,
    /// Takes the place of [`GATHERING_MAX`] on a slow disk.
    gathering_on_slow_disk: Duration,
}

/// The place of one batch in the window.
pub struct WindowPlace {
    permit: OwnedSemaphorePermit,
    landed: Arc<Notify>,
}

impl WindowPlace {
    /// The batch has its answer.
    pub fn land(self) {
        drop(self.permit);
        self.landed.notify_one();
    }
}

impl SendWindow {
    /// For the leader's log entries.
    pub fn for_entries() -> Self {
        Self::new(1, GATHERING_MAX)
    }

    /// For a follower's messages to the leader.
    pub fn for_forwarding() -> Self {
        Self::new(2, SLOW_SYNC)
    }

    fn new(immediate: usize, gathering_on_slow_disk: Duration) -> Self {
        Self {
            places: Arc::new(Semaphore::new(IN_FLIGHT_MAX)),
            landed: Arc::default(),
            immediate,
            gathering_on_slow_disk,
        }
    }

    /// How long proposals wait at most. If commits are slow, the batches in flight are spread over the time of one.
    fn gathering_time(&self, latency: Latency) -> Duration {
        let least = if latency.sync >= SLOW_SYNC {
            self.gathering_on_slow_disk
        } else {
            GATHERING_MAX
        };
        least.max(latency.for_commit() / IN_FLIGHT_MAX as u32)
    }

    /// Waits until the next batch is due. None when the queue has ended.
    pub async fn next(
        &self,
        batches: &mut Batches,
        latency: Latency,
    ) -> Option<(WindowPlace, Vec<Ticket>)> {
        let permit = Arc::clone(&self.places).acquire_owned().await.ok()?;
        let few_in_flight = async {
            // One of the taken places is that of this batch.
            while IN_FLIGHT_MAX - self.places.available_permits() > self.immediate {
                self.landed.notified().await;
            }
        };
        tokio::select! {
            biased;
            () = few_in_flight => {}
            () = batches.gather(GATHERED) => {}
            // A batch that is stuck does not delay the others.
            () = tokio::time::sleep(self.gathering_time(latency)) => {}
        }
        let landed = Arc::clone(&self.landed);
        Some((WindowPlace { permit, landed }, batches.next().await?))
    }
}
