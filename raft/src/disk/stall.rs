//! A disk that hangs: a write that was begun does not end.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

/// A write that takes longer is a fault, because others wait for this node.
const PATIENCE: Duration = Duration::from_secs(5);

/// Writes that are under way. Clones share them.
#[derive(Clone, Default)]
pub struct Pending(Arc<Mutex<Writes>>);

#[derive(Default)]
struct Writes {
    next: u64,
    begun: BTreeMap<u64, Instant>,
}

impl Pending {
    fn lock(&self) -> MutexGuard<'_, Writes> {
        self.0.lock()
    }

    /// Carries out a write.
    pub fn write<T>(&self, write: impl FnOnce() -> T) -> T {
        let number = {
            let mut writes = self.lock();
            let number = writes.next;
            writes.next = number.wrapping_add(1);
            writes.begun.insert(number, Instant::now());
            number
        };
        let result = write();
        self.lock().begun.remove(&number);
        result
    }

    /// For how long the oldest write has been under way.
    fn age(&self) -> Duration {
        let oldest = self.lock().begun.values().min().copied();
        oldest.map_or(Duration::ZERO, |begun| begun.elapsed())
    }

    /// Shows how long writes take that have not ended.
    pub fn measure(&self) {
        metrics::gauge!("muster_raft_disk_wait_seconds").set(self.age().as_secs_f64());
    }

    /// What is wrong and what to do, while the disk hangs.
    pub fn fault(&self) -> Option<String> {
        let age = self.age();
        (age > PATIENCE).then(|| {
            format!(
                "its disk has not finished a write for {} s; check the disk of its data directory. The node goes \
                 on by itself when the disk works again",
                age.as_secs()
            )
        })
    }
}
