//! The AAAA and PTR records of hosts in IPv6 subnets.

use std::net::Ipv6Addr;

use crate::state::table::State;
use crate::{Member, Object, RecordValue, Subnet6, Zone, is_host_name};

impl State {
    /// The zone in which the addresses of an IPv6 subnet have their names. It is chosen as for IPv4.
    pub fn zone_of_subnet6(&self, subnet: &Subnet6) -> Option<&Zone> {
        self.zone_for(&subnet.name, subnet.domain_name.as_deref())
    }

    /// The name of an address in a subnet of this zone.
    pub fn name_of_address6(&self, zone: &Zone, address: Ipv6Addr) -> Option<String> {
        if let Some(node) = self.node_with6(address) {
            return Some(zone.name_of_node(node));
        }
        if let Some(machine) = self
            .machine_at6(address)
            .filter(|machine| is_host_name(&machine.name))
        {
            let name = self.name_in(zone, &machine.name);
            return Some(name.unwrap_or_else(|| machine.name.to_ascii_lowercase()));
        }
        let fixed = zone.records.iter().find(|record| {
            !record.name.starts_with('*')
                && record.read(&zone.name) == Ok(RecordValue::Aaaa(address))
        })?;
        Some(fixed.name_in(&zone.name))
    }

    /// The addresses of a machine in the subnets of a zone. Reservations have none.
    pub(super) fn host_addresses6(&self, zone: &Zone, host: &Object) -> Vec<Ipv6Addr> {
        let Object::Machine(machine) = host else {
            return Vec::new();
        };
        let mut addresses = self.addresses6_of(machine);
        addresses.retain(|address| self.is_covered6(zone, *address));
        addresses
    }

    /// The addresses of a node in the subnets of a zone, other than the one that it advertises.
    pub(super) fn node_addresses6(&self, zone: &Zone, node: &Member) -> Vec<Ipv6Addr> {
        let all = node.addresses6.iter().copied();
        all.filter(|address| node.address != *address && self.is_covered6(zone, *address))
            .collect()
    }

    fn is_covered6(&self, zone: &Zone, address: Ipv6Addr) -> bool {
        self.subnet6_with(address)
            .is_some_and(|subnet| zone.covers_named(&subnet.name))
    }
}
