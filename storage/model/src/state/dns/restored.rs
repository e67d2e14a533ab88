//! What a restored cluster cannot know about the site's own DNS server, which may be ahead of the backup.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use crate::command::{Command, PutMode, Refounding};
use crate::state::table::State;
use crate::{Object, Pool, PublishMode, Revision, Subnet, Timestamp, Zone};

/// The longest time after a restore in which clients are expected to renew. Some sites lease addresses for ever.
const RENEWAL_WAIT_MAX_SECS: u32 = 7 * 86_400;

/// Where clients may still have leases that only the cluster before a restore knew of.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnknownLeases {
    subnets: Vec<Ipv4Net>,
    pools: Vec<Pool>,
}

impl UnknownLeases {
    /// Whether there can be none.
    pub fn is_empty(&self) -> bool {
        self.subnets.is_empty()
    }

    /// Whether an address may have one. Outside the pools, only a reserved address is leased.
    pub fn may_include(&self, address: Ipv4Addr, is_reserved: bool) -> bool {
        self.pools.iter().any(|pool| pool.contains(address))
            || is_reserved && self.subnets.iter().any(|subnet| subnet.contains(&address))
    }
}

impl State {
    /// Where the clients of a zone may not have renewed their leases since a restore.
    pub fn unknown_leases(&self, zone: &Zone, now: Timestamp) -> UnknownLeases {
        let restored_at = self.restored_at_latest();
        let is_within = |secs: u32| restored_at.is_some_and(|at| now < at.plus_secs(secs.into()));
        // A withdrawal or a hand-back must leave none of Muster's records.
        let keeps_names = matches!(
            zone.publish.unwrap_or_default(),
            PublishMode::All | PublishMode::Forward
        );
        let mut unknown = UnknownLeases::default();
        if !keeps_names || !is_within(RENEWAL_WAIT_MAX_SECS) {
            return unknown;
        }
        for subnet in self.all::<Subnet>().filter(|subnet| zone.covers(subnet)) {
            let usual = subnet.lease_secs.unwrap_or(self.settings().lease_secs);
            let of_classes = subnet.classes.iter().filter_map(|class| class.lease_secs);
            if is_within(of_classes.fold(usual, u32::max)) {
                unknown.subnets.push(subnet.cidr);
                unknown.pools.extend(&subnet.pools);
                unknown
                    .pools
                    .extend(subnet.classes.iter().flat_map(|class| &class.pools));
            }
        }
        unknown
    }

    /// The zones that adopt names, each with the write that ends this. A restored cluster begins with these, because the
    /// names may have been handed back since the backup, and then look like those that were never adopted.
    pub fn ends_of_adoption(&self) -> impl Iterator<Item = (String, Command)> {
        let adopting = self.all::<Zone>().filter(|zone| zone.adopt_names);
        adopting.map(|zone| {
            let object = Object::Zone(Zone {
                adopt_names: false,
                ..zone.clone()
            });
            let mode = PutMode::Apply;
            (zone.name.clone(), Command::Put { object, mode })
        })
    }

    /// The latest time at which a restore can have created the cluster.
    ///
    /// One that ran with a schema before 9 has stored no time. But the id of a node is the revision at which it joined, and
    /// all nodes of a restored cluster have joined after the entries that the restore skipped. The migration of several
    /// nodes looks the same, which only keeps some names for longer.
    fn restored_at_latest(&self) -> Option<Timestamp> {
        self.cluster()?.restored_at.or_else(|| {
            let first = self.member_records().next()?;
            let joined = Revision(first.object.id.0).log_index();
            (joined >= Refounding::SKIPPED_ENTRIES).then_some(first.created_at)
        })
    }
}
