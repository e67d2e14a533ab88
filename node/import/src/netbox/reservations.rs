//! The IPv4 addresses of interfaces become reservations.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use ipnet::{IpNet, Ipv4Net};
use muster_model::{Mac, Reservation, is_host_name};

use super::devices::NetboxHost;
use super::inventory::NetboxReference;
use super::last_import::LastImport;
use super::networks::{Networks, is_host_address};
use super::nics::{Nic, stacked_macs};
use super::{Address, place_of};
use crate::report::{MigrationReport, SourcePlace};

/// The statuses of addresses that an interface is meant to get.
const RESERVED_STATUSES: [&str; 3] = ["active", "dhcp", "reserved"];

/// Why an address is not reserved.
type Reason = &'static str;

/// The reservations of all devices by their addresses, each with the place of its address. Of devices with the same
/// address, the one that had it before keeps it, and otherwise the first one gets it.
pub fn of(
    hosts: &[NetboxHost<'_>],
    networks: &Networks<'_>,
    last: &LastImport,
    report: &mut MigrationReport,
) -> BTreeMap<Ipv4Addr, (Reservation, SourcePlace)> {
    let mut wanted = Vec::new();
    for host in hosts {
        let mut assigned = Vec::new();
        for nic in &host.nics {
            assigned.extend(nic.addresses.iter().map(|address| (nic, *address)));
        }
        assigned.sort_by_key(|(_, address)| !is_main(host, address));
        let mut reserver = HostReserver {
            host,
            networks,
            last,
            served: BTreeSet::new(),
        };
        let first = wanted.len();
        for (nic, address) in assigned {
            wanted.push((host, address, reserver.reserve(nic, address)));
        }
        let own = wanted.iter_mut().skip(first);
        mark_primary(
            host,
            own.filter_map(|(_, address, made)| Some((*address, made.as_mut().ok()?))),
        );
    }
    wanted.sort_by_cached_key(|(_, address, reservation)| {
        let mut macs = reservation.iter().flat_map(Reservation::macs);
        !macs.any(|mac| last.reserved_macs(address).contains(&mac))
    });
    let mut reservations = BTreeMap::new();
    for (host, address, reservation) in wanted {
        let place = place_of(address);
        let subject = format!("{} of {}", address.address, host.device.title());
        match reservation {
            Ok(reservation) if !reservations.contains_key(&reservation.address) => {
                if let Some(text) = why_unserved(reservation.address, networks) {
                    report.check(&place, &subject, text);
                }
                reservations.insert(reservation.address, (reservation, place));
            }
            Ok(_) => {
                let text =
                    "The address is not reserved for this device, because another one has it too.";
                report.left_out(&place, &subject, text);
            }
            Err(reason) => report.left_out(&place, &subject, reason),
        }
    }
    reservations
}

/// Of several reservations of a machine, the one with its name is its primary address.
fn mark_primary<'a>(
    host: &NetboxHost<'_>,
    reservations: impl Iterator<Item = (&'a Address, &'a mut Reservation)>,
) {
    let unnamed = Vec::from_iter(reservations.filter(|(_, made)| made.name.is_none()));
    if host.macs.is_empty() || unnamed.len() < 2 || !is_host_name(&host.name) {
        return;
    }
    for (address, reservation) in unnamed {
        if host.device.primary_ip4 == Some(NetboxReference { id: address.id }) {
            reservation.name = Some(host.name.clone());
        }
    }
}

/// Why DHCP does not hand out an address, although it is reserved.
fn why_unserved(address: Ipv4Addr, networks: &Networks<'_>) -> Option<Reason> {
    if networks.containing(address).is_none() {
        Some(
            "The address is reserved, but is in no imported subnet. Import its prefix, or write the subnet in a site file of another set.",
        )
    } else if is_unleasable(address, networks) {
        Some(
            "No client gets the address of a router, or the network or broadcast address. It stays reserved, because the last import had it.",
        )
    } else {
        None
    }
}

/// Whether it is the address of a router, or the network or broadcast address of its subnet.
fn is_unleasable(address: Ipv4Addr, networks: &Networks<'_>) -> bool {
    let subnet = networks.containing(address);
    networks.is_router(address)
        || subnet.is_some_and(|(network, _)| !is_host_address(network, address))
}

/// Whether it is the primary or the out-of-band address of its device.
fn is_main(host: &NetboxHost<'_>, address: &Address) -> bool {
    [host.device.primary_ip4, host.device.oob_ip]
        .contains(&Some(NetboxReference { id: address.id }))
}

/// Makes the reservations of one device.
struct HostReserver<'a> {
    host: &'a NetboxHost<'a>,
    networks: &'a Networks<'a>,
    last: &'a LastImport,
    /// The MACs that have a reservation, each with its network.
    served: BTreeSet<(Mac, Ipv4Net)>,
}

impl<'a> HostReserver<'a> {
    fn reserve(&mut self, nic: &Nic<'a>, address: &Address) -> Result<Reservation, Reason> {
        let IpNet::V4(own) = address.address else {
            return Err("Muster makes an IPv6 address from the MAC, so this one is not reserved.");
        };
        if !RESERVED_STATUSES.contains(&address.status.value.as_str()) {
            return Err(
                "The address is not reserved, because its status is not active, DHCP or reserved.",
            );
        }
        if address.role.is_some() && !is_main(self.host, address) {
            return Err(
                "The address is not reserved, because it has a role, such as VIP or loopback.",
            );
        }
        let mut macs = self.macs_for(nic, address);
        if macs.is_empty() {
            return Err("The address is not reserved, because its interface has no MAC.");
        }
        let before = self.last.reserved_macs(address);
        let was_reserved = macs.iter().any(|mac| before.contains(mac));
        let network = self.network_of(address, own, was_reserved)?;
        // A reservation from before stays, because it also gives its device a name in DNS.
        if is_unleasable(own.addr(), self.networks) && !was_reserved {
            return Err(
                "The address is not reserved, because it is that of a router, or the network or broadcast address.",
            );
        }
        macs.retain(|mac| self.served.insert((*mac, network)));
        let mut macs = macs.into_iter();
        let mac = macs.next().ok_or(
            "The address is not reserved, because its NIC has another one in this subnet.",
        )?;
        Ok(Reservation {
            address: own.addr(),
            mac: Some(mac),
            other_macs: macs.take(Reservation::OTHER_MACS_MAX).collect(),
            name: self.host_name(nic, address),
            ..Reservation::default()
        })
    }

    /// A main address is reserved even without an imported subnet, because another site file may have that.
    fn network_of(
        &self,
        address: &Address,
        own: Ipv4Net,
        was_reserved: bool,
    ) -> Result<Ipv4Net, Reason> {
        match self.networks.containing(own.addr()) {
            Some((network, prefix)) if prefix.vrf == address.vrf || was_reserved => Ok(network),
            Some(_) => Err("The address is not reserved, because its subnet is in another VRF."),
            None if is_main(self.host, address) => Ok(own.trunc()),
            None => Err("The address is not reserved, because it is in no imported subnet."),
        }
    }

    /// The MACs with which an interface asks for an address. If NetBox has lost them, those of the last import.
    fn macs_for(&self, nic: &Nic<'a>, address: &Address) -> Vec<Mac> {
        let mut macs = stacked_macs(&self.host.nics, nic);
        if macs.is_empty() {
            macs = self.last.reserved_macs(address);
            macs.retain(|mac| self.host.macs.contains(mac));
        }
        macs
    }

    /// A machine has its own name. Its BMC and other devices get theirs from the reservation.
    fn host_name(&self, nic: &Nic<'_>, address: &Address) -> Option<String> {
        let host = self.host;
        let name = if host.macs.is_empty() {
            let has_primary = host.device.primary_ip4.is_some();
            (is_main(host, address) || !has_primary).then(|| host.name.clone())
        } else {
            nic.is_management.then(|| match host.name.split_once('.') {
                Some((first, domain)) => format!("{first}-bmc.{domain}"),
                None => format!("{}-bmc", host.name),
            })
        };
        name.filter(|name| is_host_name(name))
    }
}
