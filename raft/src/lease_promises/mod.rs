//! What this node has promised clients without a write, and which returned addresses it therefore keeps
//! from other clients.
//!
//! A client may return its address to one node, and at once have it confirmed by another node that has
//! not heard of that. Then the client uses an address that is free by the log. So a node does not vouch
//! for a returned address that it has confirmed lately, until its promise has ended or the client is
//! bound again. A node does not know what it promised before it was started, and assumes the worst. See
//! ADR 18.

pub(crate) mod record;
mod unblock;
pub(crate) mod vouch;

pub use vouch::{Hold, Keeper, Vouch, VouchedByAll};

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use muster_storage::model::Lease;
use muster_storage::{NodeId, State};
use parking_lot::Mutex;

use crate::node::LocalNode;
#[cfg(feature = "test-support")]
use crate::test_support::Defect;
use record::{Moment, Promises};

/// For how long peers are told the same, in milliseconds: the leader looks each second.
const LASTS: u64 = 1000;

/// The leases that this node has confirmed without a write, and what peers say about theirs.
pub struct LeasePromises {
    node: Arc<LocalNode>,
    synced_revision: AtomicU64,
    promises: Promises,
    /// What this node vouched for last, and when, by the boot clock.
    told: Mutex<Option<(u64, Arc<Vouch>)>>,
}

impl LeasePromises {
    /// Nothing is promised yet; `resumes` says whether the node has run before.
    pub fn new(node: &Arc<LocalNode>, resumes: bool) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            synced_revision: AtomicU64::new(0),
            promises: Promises::new(resumes, node.memory.host().boot()),
            told: Mutex::default(),
        })
    }

    /// Notes that this node tells a client that it has `lease` for `secs` more. To be called in the same
    /// read of the state that said so.
    pub fn give(&self, lease: &Lease, secs: u32) {
        let boot = self.node.memory.host().boot();
        self.promises.give(lease, secs, boot);
    }

    /// Notes that the client of `lease` told this node, so long ago, that it no longer uses it.
    pub fn end(&self, lease: &Lease, ago: Duration) {
        // A part of a millisecond counts as a whole one: in doubt it was said before.
        let ago = u64::try_from(ago.as_millis()).unwrap_or(u64::MAX);
        let ago = ago.saturating_add(1);
        let when = self.node.memory.host().boot().saturating_sub(ago);
        self.promises.end(lease, when);
    }

    /// What this node vouches for; nothing before it knows the time.
    fn vouch(&self, state: &State) -> Arc<Vouch> {
        let memory = &self.node.memory;
        let applied = self.node.progress.borrow().revision;
        #[cfg(feature = "test-support")]
        if Defect::ForgetPromises.is_in(memory.host()) {
            return Arc::new(Vouch::all_until(applied));
        }
        let boot = memory.host().boot();
        let Some(time) = memory.time_of(state) else {
            return Arc::default();
        };
        let mut vouch = self.promises.vouch(state, Moment { time, boot });
        vouch.revision = vouch.revision.min(applied);
        let vouch = Arc::new(vouch);
        *self.told.lock() = Some((boot, Arc::clone(&vouch)));
        vouch
    }

    /// The same, or what was found within the last second, or before the state became busy: it stays true.
    pub fn vouch_lately(&self) -> Arc<Vouch> {
        let told = self.told.lock().clone();
        let boot = self.node.memory.host().boot();
        match told {
            Some((when, vouch)) if boot.saturating_sub(when) < LASTS => vouch,
            told => {
                let found = self.node.memory.read_unless_busy(|state| self.vouch(state));
                found.or(told.map(|(_, vouch)| vouch)).unwrap_or_default()
            }
        }
    }

    /// What each member vouches for, as far as this node has heard.
    pub fn vouched_by_all(&self) -> VouchedByAll {
        let own = self.node.memory.read(|state| self.vouch(state));
        let told = |id: NodeId| match id == self.node.id {
            true => Arc::clone(&own),
            false => {
                let contact = self.node.peers.contact(id.0);
                Arc::new(contact.map_or_else(Vouch::default, |it| Vouch::of(&it.status)))
            }
        };
        // A witness confirms no leases.
        let members = self.node.members().into_iter();
        let members = members.filter(|id| !self.node.is_witness(id.0));
        VouchedByAll::new(members.map(|id| (id, told(id))).collect())
    }
}
