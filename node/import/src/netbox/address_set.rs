//! A set of IPv4 addresses that is kept as runs, so that a lookup stays cheap among thousands of pools.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_model::Pool;

#[derive(Default)]
pub struct AddressSet {
    /// The last address of each run, by its first one. No two runs overlap.
    runs: BTreeMap<Ipv4Addr, Ipv4Addr>,
}

impl AddressSet {
    pub fn insert(&mut self, mut added: Pool) {
        while let Some(run) = self.last_overlapping(added) {
            self.runs.remove(&run.first);
            added.first = added.first.min(run.first);
            added.last = added.last.max(run.last);
        }
        self.runs.insert(added.first, added.last);
    }

    pub fn contains(&self, address: Ipv4Addr) -> bool {
        self.overlaps(Pool {
            first: address,
            last: address,
        })
    }

    pub fn overlaps(&self, pool: Pool) -> bool {
        self.last_overlapping(pool).is_some()
    }

    fn last_overlapping(&self, pool: Pool) -> Option<Pool> {
        let (&first, &last) = self.runs.range(..=pool.last).next_back()?;
        (pool.first <= last).then_some(Pool { first, last })
    }
}
