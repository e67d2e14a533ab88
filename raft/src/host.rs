//! What a node takes from the host that it runs on: clocks, and threads for work that blocks. Tests
//! put a simulated host in its place, which also has the thread that syncs and the way to peers.

use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use nix::time::{ClockId, clock_gettime};
use tokio_util::task::TaskTracker;

/// The host that a node runs on.
#[derive(Clone, Default)]
pub enum NodeHost {
    /// The one that this process runs on.
    #[default]
    Real,
    /// One on virtual time, with a disk and a network that fail as they are told.
    #[cfg(feature = "test-support")]
    Simulated(std::sync::Arc<dyn crate::test_support::SimulatedHost>),
}

impl NodeHost {
    /// Milliseconds since 1970 by the wall clock.
    pub fn wall(&self) -> u64 {
        match self {
            Self::Real => {
                let since = SystemTime::now()
                    .duration_since(UNIX_EPOCH)
                    .unwrap_or_default();
                u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
            }
            #[cfg(feature = "test-support")]
            Self::Simulated(host) => host.wall(),
        }
    }

    /// Milliseconds by the clock that counts also while the host sleeps, and that nobody sets.
    pub fn boot(&self) -> u64 {
        match self {
            Self::Real => {
                // It exists on every Linux; without it time stands still, which only makes a clock
                // suspicious.
                let time =
                    clock_gettime(ClockId::CLOCK_BOOTTIME).map_or(Duration::ZERO, Duration::from);
                u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
            }
            #[cfg(feature = "test-support")]
            Self::Simulated(host) => host.boot(),
        }
    }

    /// Runs what blocks where it holds up nobody; a stopping node waits for what is in `jobs`.
    pub async fn blocking<T: Send + 'static>(
        &self,
        jobs: Option<&TaskTracker>,
        job: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let running = match (self, jobs) {
            (Self::Real, Some(jobs)) => jobs.spawn_blocking(job),
            (Self::Real, None) => tokio::task::spawn_blocking(job),
            #[cfg(feature = "test-support")]
            (Self::Simulated(host), _) => {
                return host.delay_blocking_work().await.and_then(|()| job());
            }
        };
        running.await.map_err(io::Error::other)?
    }
}
