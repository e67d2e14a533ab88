//! Finds hosts that share a DUID, and so an address. It does no I/O.
//!
//! Behind a relay without option 79, only their link-local addresses differ. These cannot choose the address, because one
//! host has another one in each stage of its boot. But only two hosts take turns at renewing.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

/// The most addresses that are watched: more than a site has machines.
const WATCHED_MAX: usize = 16_384;

/// The most conflicts that are reported.
const REPORTED_MAX: usize = 32;

/// An address that two hosts renew.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedAddress {
    /// The address.
    pub address: Ipv6Addr,
    /// The link-local addresses of the hosts, in ascending order.
    pub hosts: [Ipv6Addr; 2],
}

/// A Reply that has given an address to a client that is known only by its DUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The address.
    pub address: Ipv6Addr,
    /// The link-local address of the client.
    pub host: Ipv6Addr,
    /// Whether the client had the address already.
    pub is_renewal: bool,
    /// How long the address is valid.
    pub lifetime: Duration,
}

/// The last two hosts that got an address.
struct Holders {
    last: Ipv6Addr,
    previous: Option<Ipv6Addr>,
    /// Until when the two count as being in conflict.
    shared_until: Option<Instant>,
}

/// Who got which address lately.
#[derive(Default)]
pub struct CopiedDuids(BTreeMap<Ipv6Addr, Holders>);

impl CopiedDuids {
    /// Notes a grant. Returns whether it shows a conflict that was not known.
    pub fn note(&mut self, grant: Grant, now: Instant) -> bool {
        if self.0.len() >= WATCHED_MAX && !self.0.contains_key(&grant.address) {
            self.0.clear();
        }
        let holders = self.0.entry(grant.address).or_insert(Holders {
            last: grant.host,
            previous: None,
            shared_until: None,
        });
        if holders.last == grant.host {
            return false;
        }
        let was_shared = holders.shared_until.is_some_and(|until| now < until);
        // With three hosts or more, the one that renews need not be the previous one.
        let is_shared = grant.is_renewal && holders.previous.is_some();
        holders.previous = Some(std::mem::replace(&mut holders.last, grant.host));
        if is_shared {
            holders.shared_until = now.checked_add(grant.lifetime);
        }
        is_shared && !was_shared
    }

    /// The addresses that two hosts have renewed within their lifetime.
    pub fn shared(&self, now: Instant) -> Vec<SharedAddress> {
        let shared = self.0.iter().filter_map(|(address, holders)| {
            holders.shared_until.filter(|until| now < *until)?;
            let mut hosts = [holders.previous?, holders.last];
            hosts.sort();
            Some(SharedAddress {
                address: *address,
                hosts,
            })
        });
        shared.take(REPORTED_MAX).collect()
    }
}
