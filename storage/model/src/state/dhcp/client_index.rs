//! Finds the addresses that a client has or had. This is an index over the stored leases, and is not stored itself.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use crate::state::indexes::{pack, update};
use crate::{ClientKey, Mac, Octets};

/// There can be a million entries, and one with a MAC needs less than a third of the memory of one with any key.
#[derive(Clone, Debug, Default)]
pub(in crate::state) struct ClientIndex {
    by_mac: BTreeSet<(Mac, Ipv4Addr)>,
    by_id: BTreeSet<(Octets, Ipv4Addr)>,
}

impl ClientIndex {
    /// Adds an address of a client, or takes it out.
    pub fn index(&mut self, client: &ClientKey, address: Ipv4Addr, comes: bool) {
        match client {
            ClientKey::Mac(mac) => update(&mut self.by_mac, [(*mac, address)], comes),
            ClientKey::Id(id) => update(&mut self.by_id, [(id.clone(), address)], comes),
        }
    }

    pub fn pack(&mut self) {
        pack(&mut self.by_mac);
        pack(&mut self.by_id);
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
