//! Notices when a node's disk hangs or is full, before the disk reports an error.
//!
//! The node then says what is wrong, hands leadership over, and takes no part in the cluster meanwhile,
//! so that the others do its work. When the disk works again, the node goes on.

pub(crate) mod room;
pub(crate) mod stall;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::yield_now;
use tokio::time::{MissedTickBehavior, interval};

use crate::host::NodeHost;
use crate::latency::RecentDurations;

use room::Room;
pub use room::{check_for_artifact, check_for_start, room_for_artifacts};
use stall::Pending;

/// Between two looks.
const LOOK: Duration = Duration::from_millis(500);

/// What is known of a node's disk. Clones share it.
#[derive(Clone, Default)]
pub struct DataDisk {
    pending: Pending,
    room: Room,
    syncs: Arc<Mutex<RecentDurations>>,
}

impl DataDisk {
    /// Carries out a short write on the present thread, because moving it to another thread would
    /// cost more than the write. If the disk hangs, this blocks one task and its thread; the
    /// runtime has more threads than there are tasks that write. Tasks that this one has just woken
    /// run first, because no other thread could run them.
    pub async fn write<T>(&self, write: impl FnOnce() -> T) -> T {
        yield_now().await;
        self.pending.write(write)
    }

    /// Carries out a write on a thread that may block.
    pub fn write_blocking<T>(&self, write: impl FnOnce() -> T) -> T {
        self.pending.write(write)
    }

    /// Notes how long a sync of the log has taken.
    pub fn note_sync(&self, duration: Duration) {
        self.syncs.lock().record(duration);
    }

    /// How long the last syncs have taken. An idle node syncs nothing, so its figure is that of its last writes.
    pub fn sync_time(&self) -> Option<Duration> {
        self.syncs.lock().typical()
    }

    /// Waits until there is room for more entries; false when the node stops before.
    pub async fn has_room(&self) -> bool {
        self.room.wait().await
    }

    /// Nobody waits for room any more.
    pub fn close(&self) {
        self.room.close();
    }

    /// What is wrong and what to do, while the disk hangs or is full.
    pub fn fault(&self) -> Option<String> {
        self.room.fault().or_else(|| self.pending.fault())
    }

    /// Measures how long the disk has been busy with a write.
    pub fn measure(&self) {
        self.pending.measure();
    }

    /// Looks again and again how much room there is on the disk of `dir`.
    pub async fn watch_room(self, host: NodeHost, dir: PathBuf) {
        let mut ticks = interval(LOOK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let (room, dir) = (self.room.clone(), dir.clone());
            let looked = host.blocking(None, move || room.look(&dir)).await;
            if let Err(error) = looked {
                tracing::warn!(%error, "cannot read how much space is free on the disk");
            }
        }
    }
}
