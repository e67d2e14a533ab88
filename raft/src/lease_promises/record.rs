//! The record of leases that this node confirmed without a write, and of what follows from it for addresses
//! that were returned.

use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;

use muster_storage::model::{ClientKey, Lease, StoredRecord};
use muster_storage::{Command, Revision, State, Timestamp};
use parking_lot::{Mutex, MutexGuard};

use super::vouch::Vouch;

/// Addresses that a node names at most. If it has promised more, it does not vouch for addresses that were
/// returned after them.
pub const PROMISED_MAX: usize = 1024;

/// A lease that was confirmed. Times are those of the boot clock, in milliseconds, which neither
/// stands still nor is corrected.
struct Promise {
    client: ClientKey,
    given: u64,
    until: u64,
}

/// The present: the cluster's time, and this node's boot clock.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    /// The cluster's time.
    pub time: Timestamp,
    /// Milliseconds by the boot clock.
    pub boot: u64,
}

impl Moment {
    /// The cluster's time at an earlier reading of the boot clock.
    fn time_at(self, boot: u64) -> u64 {
        let ago = self.boot.saturating_sub(boot);
        self.time.0.saturating_sub(ago)
    }
}

/// The promises of this node, which clients rely on.
pub struct Promises {
    /// When this node was started, if it has run before. What it promised before that may still hold.
    resumed: Option<u64>,
    given: Mutex<Given>,
}

#[derive(Default)]
struct Given {
    promises: BTreeMap<Ipv4Addr, Promise>,
    /// Addresses with the time of their promise, roughly in this order. The first may be forgotten first.
    order: VecDeque<(u64, Ipv4Addr)>,
}

/// Decides whether a promise keeps a returned address from other clients.
struct PromiseRule<'a> {
    state: &'a State,
    now: Moment,
    /// The margin of leases, in milliseconds.
    margin: u64,
}

impl PromiseRule<'_> {
    /// The latest time at which a return is written that was sent before `boot` by the boot clock. The
    /// margin covers the differences between the nodes' clocks.
    fn late(&self, boot: u64) -> Timestamp {
        let time = self.now.time_at(boot);
        Timestamp(time.saturating_add(Command::RELEASE_MS + self.margin))
    }

    fn is_over(&self, promise: &Promise) -> bool {
        promise.until.saturating_add(self.margin) <= self.now.boot
    }

    /// Whether the client may have returned `lease` before this node promised it.
    fn forbids(&self, promise: &Promise, lease: &StoredRecord<Lease>) -> bool {
        lease.object.is_returned()
            && lease.object.client == promise.client
            && lease.updated_at <= self.late(promise.given)
            && !self.is_over(promise)
    }
}

impl Given {
    /// Forgets promises that no longer matter.
    fn trim(&mut self, rule: &PromiseRule<'_>) {
        for _ in 0..self.order.len() {
            let Some((when, address)) = self.order.pop_front() else {
                return;
            };
            let Some(promise) = self.promises.get(&address) else {
                continue;
            };
            if promise.given != when {
                continue;
            }
            let lease = rule.state.lease(address);
            if lease.is_some_and(|lease| rule.forbids(promise, lease)) {
                self.order.push_back((when, address));
            } else if rule.is_over(promise) || rule.state.time() > rule.late(when) {
                // What is written from now on was returned after the promise.
                self.promises.remove(&address);
            } else {
                self.order.push_front((when, address));
                return;
            }
        }
    }
}

impl Promises {
    /// Of a node that starts at `boot` by the boot clock; `resumes` says whether it has run before.
    pub fn new(resumes: bool, boot: u64) -> Self {
        Self {
            resumed: resumes.then_some(boot),
            given: Mutex::default(),
        }
    }

    fn given(&self) -> MutexGuard<'_, Given> {
        self.given.lock()
    }

    /// How many promises are in memory, and how many places in their order.
    #[cfg(feature = "test-support")]
    pub fn remembered(&self) -> (usize, usize) {
        let given = self.given();
        (given.promises.len(), given.order.len())
    }

    /// A client is told that it has `lease` for `secs` more. To be noted in the same read of the state
    /// that said so.
    pub fn give(&self, lease: &Lease, secs: u32, boot: u64) {
        let until = boot.saturating_add(u64::from(secs) * 1000);
        let mut given = self.given();
        let before = given.promises.get(&lease.address);
        let before = before.filter(|promise| promise.client == lease.client);
        let promise = Promise {
            client: lease.client.clone(),
            given: boot,
            // An answer that is lost takes back nothing of the one before.
            until: before.map_or(until, |promise| promise.until.max(until)),
        };
        given.promises.insert(lease.address, promise);
        given.order.push_back((boot, lease.address));
    }

    /// The client of `lease` told this node, before `when` by the boot clock, that it no longer uses it.
    /// So promises that were made until then have ended.
    pub fn end(&self, lease: &Lease, when: u64) {
        let mut given = self.given();
        let over = |promise: &Promise| promise.client == lease.client && promise.given < when;
        if given.promises.get(&lease.address).is_some_and(over) {
            given.promises.remove(&lease.address);
        }
    }

    /// Which returned addresses no client uses any more, as far as this node knows.
    pub fn vouch(&self, state: &State, now: Moment) -> Vouch {
        let rule = PromiseRule {
            state,
            now,
            margin: u64::from(state.settings().lease_margin_secs) * 1000,
        };
        let mut given = self.given();
        given.trim(&rule);
        let promised = given.promises.iter().filter_map(|(address, promise)| {
            let lease = state.lease(*address)?;
            let forbids = rule.forbids(promise, lease);
            forbids.then_some((lease.revision, *address))
        });
        let mut promised: Vec<(Revision, Ipv4Addr)> = promised.collect();
        promised.sort_unstable();
        let unnamed = promised.get(PROMISED_MAX).map(|(revision, _)| *revision);
        Vouch {
            revision: unnamed.map_or(state.revision(), |first| {
                Revision(first.0.saturating_sub(1))
            }),
            doubted: self.resumed.map(|boot| rule.late(boot)),
            promised: promised
                .into_iter()
                .take(PROMISED_MAX)
                .map(|(_, address)| address)
                .collect(),
        }
    }
}
