//! What a zone publishes to the site's own DNS server: the A, AAAA and PTR records with which the nodes would answer,
//! but of a machine's name only its primary addresses.
//!
//! The functions `dns_keys_*` say where to look after a change. They may name too much.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use super::host_names::{first_label, label_of, name_of, with_os_label};
use super::zone_names::{NAMESAKES_MAX, NameOwner, NameSource};
use crate::state::table::State;
use crate::{ClientKey, Lease, Object, PublishMode, RecordValue, Reservation, Timestamp, Zone};

/// The most leases of one client that are looked at after a change.
const LEASES_OF_CLIENT_MAX: usize = 64;

/// Something that can have published records. Names sort before addresses.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DnsKey {
    /// A whole name in lower case. It has A and AAAA records.
    Name(Arc<str>),
    /// An address. It has a PTR record.
    Address(IpAddr),
}

/// The client that has an address, as another DHCP server would know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DnsClient {
    /// Its client identifier if it sends one, or else its MAC.
    pub key: ClientKey,
    /// Its whole name.
    pub name: String,
    /// The first label of that name, as it was written.
    pub label: Option<String>,
}

impl State {
    /// The records that a zone publishes for a name or an address, in order.
    pub fn published_records(&self, zone: &Zone, key: &DnsKey, now: Timestamp) -> Vec<RecordValue> {
        let mut records = match (key, zone.publish.unwrap_or_default()) {
            (_, PublishMode::Withdraw) | (DnsKey::Address(_), PublishMode::Forward) => Vec::new(),
            (DnsKey::Name(name), _) => {
                let secondary = self.secondary_records(zone, name, now);
                let mut records = self.host_records(zone, name, now);
                records.retain(|record| !secondary.contains(record));
                records
            }
            (DnsKey::Address(address), _) => {
                let name = self.published_name(zone, *address, now);
                name.map(RecordValue::Ptr).into_iter().collect()
            }
        };
        records.sort_unstable();
        records.dedup();
        records
    }

    /// Wildcards and the zone's own name are left to those who run the server.
    fn host_records(&self, zone: &Zone, name: &str, now: Timestamp) -> Vec<RecordValue> {
        let is_inside = self.zone_of(name).is_some_and(|own| own.name == zone.name);
        if !is_inside || name == zone.name || name.starts_with('*') {
            return Vec::new();
        }
        let of_client = || {
            let lease = self.client_named(zone, zone.relative(name)?, now)?;
            Some(vec![RecordValue::A(lease.address)])
        };
        let records = self.records_by_site(zone, name, None, now);
        let mut records = records.or_else(of_client).unwrap_or_default();
        records.retain(|record| matches!(record, RecordValue::A(_) | RecordValue::Aaaa(_)));
        records
    }

    /// The records of the machines with this name, other than the first of each family. A node puts the best address
    /// first, but other servers take turns, and would send clients to a storage network.
    fn secondary_records(&self, zone: &Zone, name: &str, now: Timestamp) -> Vec<RecordValue> {
        let hosts = Vec::from_iter(self.hosts_named(zone, name).take(NAMESAKES_MAX));
        if hosts.is_empty() || self.is_fixed_or_of_node(zone, name) {
            return Vec::new();
        }
        let mut secondary = Vec::new();
        for machine in hosts
            .iter()
            .filter(|host| matches!(host, Object::Machine(_)))
        {
            let with_reservations = hosts
                .iter()
                .filter(|host| self.host_behind(host) == machine.key());
            let all = [machine].into_iter().chain(with_reservations);
            let mut addresses = all
                .flat_map(|host| self.addresses_of(host, now))
                .filter(|address| self.is_covered(zone, *address));
            let primary = addresses.next();
            let others = addresses.filter(|address| Some(*address) != primary);
            secondary.extend(others.map(RecordValue::A));
            let others6 = self.host_addresses6(zone, machine, now).into_iter().skip(1);
            secondary.extend(others6.map(RecordValue::Aaaa));
        }
        secondary
    }

    /// Whether a machine or a reservation has this name.
    pub fn has_host_named(&self, zone: &Zone, name: &str) -> bool {
        self.hosts_named(zone, name).next().is_some()
    }

    /// The client that has leased an address, or else the one for which it is reserved. None if it has no name, or that
    /// of a fixed record or a node.
    pub fn dns_client_at(
        &self,
        zone: &Zone,
        address: Ipv4Addr,
        now: Timestamp,
    ) -> Option<DnsClient> {
        let own = self.name_by_site(address, now);
        let own = own.or_else(|| label_of(self.live_lease(address, now)?))?;
        let name = self.preferred_spelling(self.name_in(zone, own)?, now);
        if self.is_fixed_or_of_node(zone, &name) {
            return None;
        }
        let (lease, reservation) = (self.live_lease(address, now), self.reservation_at(address));
        let (id, mac) = match (lease, reservation) {
            (Some(lease), _) => (lease.client_id.as_deref(), lease.mac),
            (None, Some(reservation)) => (reservation.client_id.as_ref(), reservation.mac),
            (None, None) => return None,
        };
        let reserved_name = reservation.and_then(|reservation| reservation.name.as_deref());
        let label = reserved_name.map(first_label).or_else(|| label_of(lease?));
        Some(DnsClient {
            key: id.cloned().map(ClientKey::Id).or(mac.map(ClientKey::Mac))?,
            name,
            label: label.map(str::to_owned),
        })
    }

    fn published_name(&self, zone: &Zone, address: IpAddr, now: Timestamp) -> Option<String> {
        let is_this_zone = |own: &&Zone| own.name == zone.name;
        match address {
            IpAddr::V4(address) => {
                let subnet = self.subnet_with(&[address], address)?;
                let zone = self.zone_of_subnet(subnet).filter(is_this_zone)?;
                self.name_of_address(zone, address, now)
            }
            IpAddr::V6(address) => {
                let subnet = self.subnet6_with(address)?;
                let zone = self.zone_of_subnet6(subnet).filter(is_this_zone)?;
                // Nodes also answer for addresses that a machine could take, and never has.
                let name = self.name_of_address6(zone, address)?;
                let records = self.host_records(self.zone_of(&name)?, &name, now);
                records
                    .contains(&RecordValue::Aaaa(address))
                    .then_some(name)
            }
        }
    }

    /// The names and addresses that may have records because of an owner.
    pub fn dns_keys_of_owner(&self, zone: &Zone, owner: &NameOwner, now: Timestamp) -> Vec<DnsKey> {
        let key = owner.key.as_str();
        let keys = || match owner.source {
            NameSource::Record => {
                let record = zone.records.get(key.parse::<usize>().ok()?)?;
                Some(vec![match record.address() {
                    Some(address) => DnsKey::Address(address.into()),
                    None => DnsKey::Name(record.name_in(&zone.name).into()),
                }])
            }
            NameSource::Node => {
                let name = zone.name_of_node(self.member_named(key)?);
                Some(vec![DnsKey::Name(name.into())])
            }
            NameSource::Machine => Some(self.dns_keys_of_machine(zone, key, now)),
            NameSource::Reservation | NameSource::Client => {
                Some(self.dns_keys_at(zone, key.parse().ok()?))
            }
        };
        keys().unwrap_or_default()
    }

    /// The name and the addresses of the machine with this name or UUID.
    pub fn dns_keys_of_machine(&self, zone: &Zone, machine: &str, now: Timestamp) -> Vec<DnsKey> {
        let Some(record) = self.machine_record(machine) else {
            return Vec::new();
        };
        let names = name_of(&record.object).into_iter();
        let names = names.flat_map(|name| self.dns_keys_of_host(zone, name));
        let addresses = self.addresses_of(&record.object, now).into_iter();
        let addresses6 = self.host_addresses6(zone, &record.object, now).into_iter();
        let addresses = addresses.map(IpAddr::V4).chain(addresses6.map(IpAddr::V6));
        names.chain(addresses.map(DnsKey::Address)).collect()
    }

    /// An address, and the names of its reservation, its client and their machines.
    pub fn dns_keys_at(&self, zone: &Zone, address: Ipv4Addr) -> Vec<DnsKey> {
        let reservation = self.get::<Reservation>(&address.to_string());
        let lease = self.lease(address).map(|record| &record.object);
        let machines = [
            reservation.and_then(|reservation| self.machine_with_uuid(reservation.machine?)),
            reservation.and_then(|reservation| self.machine_with_mac(reservation.mac?)),
            lease.and_then(|lease| self.machine_with_mac(lease.mac?)),
        ];
        let machines = machines.into_iter().flatten();
        machines
            .map(|machine| machine.name.as_str())
            .chain(reservation.and_then(|reservation| reservation.name.as_deref()))
            .chain(lease.and_then(label_of))
            .flat_map(|name| self.dns_keys_of_host(zone, name))
            .chain([DnsKey::Address(address.into())])
            .collect()
    }

    /// The address of a lease, and those that its client may have left for it.
    pub fn dns_keys_of_lease(&self, lease: &Lease) -> Vec<DnsKey> {
        let others = self.leases_of(&lease.client).take(LEASES_OF_CLIENT_MAX);
        let addresses = others.map(|record| record.object.address);
        addresses
            .chain([lease.address])
            .map(|address| DnsKey::Address(address.into()))
            .collect()
    }

    /// The keys of a machine, a reservation or a client with this name, in both spellings.
    pub fn dns_keys_of_host(
        &self,
        zone: &Zone,
        name: &str,
    ) -> impl Iterator<Item = DnsKey> + use<> {
        let name = self.name_in(zone, name);
        let with_underscore = name.as_deref().filter(|name| name.contains('_'));
        let spellings = with_underscore.map(with_os_label).into_iter().chain(name);
        spellings.map(|name| DnsKey::Name(name.into()))
    }
}
