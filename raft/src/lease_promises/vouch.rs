//! What members tell each other about returned addresses. When all members agree that no client
//! uses an address any more, another client can have it.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;

use muster_storage::model::{Lease, StoredRecord};
use muster_storage::{Command, NodeId, Revision, State, Timestamp};

use crate::wire::proto;

/// Which returned addresses no client uses any more, as far as one node knows: all that were
/// returned up to a revision, with exceptions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Vouch {
    /// The node has applied all returns up to here.
    pub revision: Revision,
    /// Exception: addresses that were returned until this time, which the node may have confirmed
    /// before it was started.
    pub doubted: Option<Timestamp>,
    /// Exception: addresses that the node has confirmed since it was started.
    pub promised: BTreeSet<Ipv4Addr>,
}

/// Why other clients cannot have a returned address yet, because of one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hold {
    /// The member has not said yet that it knows about the return.
    Unheard,
    /// The member had just started, and does not know which addresses it confirmed before.
    Started,
    /// The member had just confirmed the address to its client.
    Confirmed,
}

impl Hold {
    /// The same in words; `node` is the name of the member.
    pub fn explain(self, node: &str) -> String {
        match self {
            Self::Unheard => {
                format!("node `{node}` does not know yet that the address was returned")
            }
            Self::Started => format!(
                "node `{node}` had just started when the address was returned, and does not know to \
                 whom it confirmed the address before"
            ),
            Self::Confirmed => {
                format!(
                    "node `{node}` confirmed the address to its client shortly before the return"
                )
            }
        }
    }
}

/// A member that keeps an address from others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Keeper {
    /// Which one.
    pub node: NodeId,
    /// Why.
    pub why: Hold,
}

impl Vouch {
    /// Without exceptions.
    pub fn all_until(revision: Revision) -> Self {
        Self {
            revision,
            ..Self::default()
        }
    }

    /// What a peer told.
    pub fn of(status: &proto::Status) -> Self {
        let Some(told) = &status.vouch else {
            return Self::default();
        };
        let promised = told.promised.iter().copied().map(Ipv4Addr::from);
        Self {
            revision: Revision(told.revision),
            doubted: told.doubted.map(Timestamp),
            promised: promised.collect(),
        }
    }

    /// As peers are told.
    pub fn message(&self) -> proto::Vouch {
        proto::Vouch {
            revision: self.revision.0,
            doubted: self.doubted.map(|time| time.0),
            promised: self.promised.iter().copied().map(u32::from).collect(),
        }
    }

    /// Why this node keeps a returned address from other clients.
    pub fn hold(&self, lease: &StoredRecord<Lease>) -> Option<Hold> {
        if lease.revision > self.revision {
            Some(Hold::Unheard)
        } else if self.promised.contains(&lease.object.address) {
            Some(Hold::Confirmed)
        } else if self.doubted.is_some_and(|until| lease.updated_at <= until) {
            Some(Hold::Started)
        } else {
            None
        }
    }
}

/// What every member vouches for. A member that has not said anything yet vouches for nothing.
#[derive(Clone, Debug, Default)]
pub struct VouchedByAll(Vec<(NodeId, Arc<Vouch>)>);

impl VouchedByAll {
    /// Of each member.
    pub(super) fn new(members: Vec<(NodeId, Arc<Vouch>)>) -> Self {
        Self(members)
    }

    /// Of one member that vouches for all until a revision.
    pub fn until(revision: Revision) -> Self {
        Self(vec![(NodeId(0), Arc::new(Vouch::all_until(revision)))])
    }

    /// The revision up to which all members know which addresses were returned.
    pub fn revision(&self) -> Revision {
        let all = self.0.iter().map(|(_, vouch)| vouch.revision);
        all.min().unwrap_or_default()
    }

    /// The members that keep a returned address from other clients.
    pub fn keepers<'a>(
        &'a self,
        lease: &'a StoredRecord<Lease>,
    ) -> impl Iterator<Item = Keeper> + 'a {
        let all = self.0.iter();
        all.filter_map(|(node, vouch)| {
            let why = vouch.hold(lease)?;
            Some(Keeper { node: *node, why })
        })
    }

    /// The command that frees the returned addresses that no member keeps, if there are any.
    pub fn reclaim(&self, state: &State) -> Option<Command> {
        state.reclaim_of(self.revision(), |lease| {
            self.keepers(lease).next().is_none()
        })
    }
}
