//! The AAAA and PTR records of hosts in IPv6 subnets.

use std::net::{IpAddr, Ipv6Addr};

use crate::state::table::State;
use crate::{Member, Object, RecordValue, Subnet6, Timestamp, Zone};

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
        let name_of = |machine| self.name_of_machine(zone, machine, self.time());
        if let Some(name) = self.machine_at6(address).and_then(name_of) {
            return Some(name);
        }
        let fixed = zone.records.iter().find(|record| {
            !record.name.starts_with('*')
                && record.read(&zone.name) == Ok(RecordValue::Aaaa(address))
        });
        let by_param = || name_of(self.machine_at_static(address.into(), self.time())?);
        fixed
            .map(|record| record.name_in(&zone.name))
            .or_else(by_param)
    }

    /// The addresses of a machine in the subnets of a zone. Reservations have none.
    pub(super) fn host_addresses6(
        &self,
        zone: &Zone,
        host: &Object,
        now: Timestamp,
    ) -> Vec<Ipv6Addr> {
        let Object::Machine(machine) = host else {
            return Vec::new();
        };
        let addresses = self.machine_addresses(machine, now).into_iter();
        addresses
            .filter_map(|found| match found.address {
                IpAddr::V6(address) if found.is_named => Some(address),
                _ => None,
            })
            .filter(|address| self.is_covered6(zone, *address))
            .collect()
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
