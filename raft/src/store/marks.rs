//! Digests of the state at agreed entries. Nodes compare them to find out whether all have the same
//! state.

use std::collections::BTreeMap;

use muster_storage::state::Digest;
use parking_lot::{Mutex, MutexGuard};

/// Digests are kept at every entry whose index is a multiple of this.
pub const EVERY: u64 = 512;
/// So many digests are kept, for peers that are behind.
pub const KEPT: usize = 64;

/// The digests that this node's state had at agreed entries.
#[derive(Default)]
pub struct Marks(Mutex<BTreeMap<u64, Digest>>);

impl Marks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Digest>> {
        self.0.lock()
    }

    /// All digests, by the index of their entry.
    pub fn all(&self) -> BTreeMap<u64, Digest> {
        self.lock().clone()
    }

    /// Notes the digest after an applied entry, if the entry is an agreed one.
    pub fn applied(&self, index: u64, digest: impl FnOnce() -> Digest) {
        if !index.is_multiple_of(EVERY) {
            return;
        }
        let mut marks = self.lock();
        marks.insert(index, digest());
        while marks.len() > KEPT {
            marks.pop_first();
        }
    }

    /// The state was replaced by another one.
    pub fn clear(&self) {
        self.lock().clear();
    }
}
