//! Remembers the values that have passed one schema. Each list of machines asks about all their params again.

use std::collections::HashSet;
use std::hash::{BuildHasher as _, RandomState};

use parking_lot::Mutex;
use serde_json::Value;

/// The most values that are remembered for a schema. They take 9 bytes each.
const VALUES_MAX: usize = 100_000;

#[derive(Default)]
pub struct FittingValues {
    /// Its key is secret, so nobody can make up a wrong value with the hash of a right one.
    hasher: RandomState,
    hashes: Mutex<HashSet<u64>>,
}

impl FittingValues {
    /// Whether a value has passed before.
    pub fn has(&self, value: &Value) -> bool {
        let hash = self.hash(value);
        self.hashes.lock().contains(&hash)
    }

    fn hash(&self, value: &Value) -> u64 {
        // The hash of a `Value` is the same for numbers with the same bits.
        self.hasher.hash_one(serde_json::to_vec(value).ok())
    }

    /// Checks a value, unless it has passed before.
    pub fn unless_known<E>(
        &self,
        value: &Value,
        check: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let hash = self.hash(value);
        if self.hashes.lock().contains(&hash) {
            return Ok(());
        }
        check()?;
        let mut hashes = self.hashes.lock();
        if hashes.len() >= VALUES_MAX {
            hashes.clear();
        }
        hashes.insert(hash);
        Ok(())
    }
}
