//! Files that are needed although no artifact of the state names them, or not yet.

use std::collections::BTreeMap;
use std::sync::Arc;

use muster_storage::model::Sha256;
use parking_lot::{Mutex, MutexGuard};

/// Which files are needed, and by how many. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Keep(Arc<Mutex<BTreeMap<Sha256, usize>>>);

impl Keep {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Sha256, usize>> {
        self.0.lock()
    }

    /// Whether a file is needed.
    pub fn has(&self, sha: &Sha256) -> bool {
        self.lock().contains_key(sha)
    }

    /// Keeps a file for as long as the returned value lives.
    pub fn keep(&self, sha: Sha256) -> Kept {
        *self.lock().entry(sha).or_default() += 1;
        Kept {
            keep: self.clone(),
            sha,
        }
    }
}

/// Keeps a file from being removed.
#[derive(Debug)]
pub struct Kept {
    keep: Keep,
    sha: Sha256,
}

impl Drop for Kept {
    fn drop(&mut self) {
        let mut kept = self.keep.lock();
        if let Some(count) = kept.get_mut(&self.sha) {
            *count -= 1;
            if *count == 0 {
                kept.remove(&self.sha);
            }
        }
    }
}
