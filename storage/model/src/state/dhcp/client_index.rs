//! Finds the addresses that a client has or had. This is an index over the stored leases, and is not stored itself.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use crate::state::indexes::update;
use crate::{ClientKey, Lease, Mac, Octets};

/// There can be a million entries, and one with a MAC needs less than a third of the memory of one with any key.
#[derive(Clone, Debug, Default)]
pub(in crate::state) struct ClientIndex {
    by_mac: BTreeSet<(Mac, Ipv4Addr)>,
    by_id: BTreeSet<(Octets, Ipv4Addr)>,
}

impl ClientIndex {
    pub fn of<'a>(leases: impl Iterator<Item = &'a Lease>) -> Self {
        let (mut by_mac, mut by_id) = (Vec::new(), Vec::new());
        for lease in leases {
            match &lease.client {
                ClientKey::Mac(mac) => by_mac.push((*mac, lease.address)),
                ClientKey::Id(id) => by_id.push((id.clone(), lease.address)),
            }
        }
        Self {
            by_mac: by_mac.into_iter().collect(),
            by_id: by_id.into_iter().collect(),
        }
    }

    /// Adds an address of a client, or takes it out.
    pub fn index(&mut self, client: &ClientKey, address: Ipv4Addr, comes: bool) {
        match client {
            ClientKey::Mac(mac) => update(&mut self.by_mac, [(*mac, address)], comes),
            ClientKey::Id(id) => update(&mut self.by_id, [(id.clone(), address)], comes),
        }
    }

    /// The addresses of a client, in order.
    pub fn addresses(&self, client: &ClientKey) -> impl Iterator<Item = Ipv4Addr> + use<'_> {
        let (of_mac, of_id) = match client {
            ClientKey::Mac(mac) => (Some(addresses_in(&self.by_mac, *mac)), None),
            ClientKey::Id(id) => (None, Some(addresses_in(&self.by_id, id.clone()))),
        };
        let of_mac = of_mac.into_iter().flatten();
        of_mac.chain(of_id.into_iter().flatten())
    }
}

fn addresses_in<K: Ord + Clone>(
    index: &BTreeSet<(K, Ipv4Addr)>,
    key: K,
) -> impl Iterator<Item = Ipv4Addr> {
    let entries = index.range((key.clone(), Ipv4Addr::UNSPECIFIED)..=(key, Ipv4Addr::BROADCAST));
    entries.map(|(_, address)| *address)
}
