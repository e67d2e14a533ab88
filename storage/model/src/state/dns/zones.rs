//! Which names hosts have in a zone. Nothing is stored for that: the names follow from nodes, machines, reservations and
//! leases. A client chooses its own name, so it gets only one that the site does not use.
//!
//! Names here are in lower case, and have no dot at the end.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use super::host_names::{first_label, label_of, name_of, os_host_name, with_os_label};
use crate::state::table::State;
use crate::{
    Lease, LeaseState, Machine, Member, Object, RecordType, RecordValue, Reservation, Subnet,
    Timestamp, Zone, ZoneRecord, is_host_name,
};

/// Names that no client gets, because other hosts take their proxy or router from them (CERT VU#598349).
const WITHHELD: [&str; 3] = ["wpad", "isatap", "localhost"];

/// The most leases with one name that are looked at, in all and in one zone. Thousands of phones can have the same.
const NAMESAKES_MAX: usize = 4096;
const NAMESAKES_IN_ZONE_MAX: usize = 64;

impl Zone {
    /// Whether a host with this name would be the proxy or the router of all others.
    pub(crate) fn is_withheld(name: &str) -> bool {
        let label = first_label(name);
        WITHHELD.iter().any(|it| it.eq_ignore_ascii_case(label))
    }

    /// A name without the zone, if it is in the zone. `@` is the zone itself.
    pub(in crate::state) fn relative<'a>(&self, name: &'a str) -> Option<&'a str> {
        match name.strip_suffix(&self.name)? {
            "" => Some(ZoneRecord::APEX),
            rest => rest.strip_suffix('.'),
        }
    }

    /// The fixed records of a name without the zone.
    pub(in crate::state) fn fixed(&self, relative: &str) -> Option<Vec<RecordValue>> {
        let records = self
            .records
            .iter()
            .filter(|it| it.name.eq_ignore_ascii_case(relative) && it.address().is_none());
        let mut values = Vec::from_iter(records.filter_map(|record| record.read(&self.name).ok()));
        // RFC 2181 §5: a record that is written twice is one record.
        if values.len() > 1 {
            let mut seen = BTreeSet::new();
            values.retain(|value| seen.insert(value.clone()));
        }
        (!values.is_empty()).then_some(values)
    }

    /// Whether the addresses of a name take turns. Those of a host keep their order.
    pub fn rotates(&self, name: &str) -> bool {
        let is_fixed = |relative| self.fixed(relative).is_some();
        self.round_robin && self.relative(name).is_some_and(is_fixed)
    }

    fn has_records_below(&self, relative: &str) -> bool {
        let end = format!(".{relative}");
        let mut records = self.records.iter().filter(|it| it.address().is_none());
        records.any(|it| {
            let start = it.name.len().checked_sub(end.len());
            start
                .and_then(|at| it.name.get(at..))
                .is_some_and(|it| it.eq_ignore_ascii_case(&end))
        })
    }

    /// The name that a PTR record gives to an address.
    fn fixed_name_of(&self, address: Ipv4Addr) -> Option<String> {
        let record = self
            .records
            .iter()
            .find(|it| it.address() == Some(address))?;
        match record.read(&self.name) {
            Ok(RecordValue::Ptr(name)) => Some(name),
            _ => None,
        }
    }

    /// The name of a node in the zone.
    pub fn name_of_node(&self, node: &Member) -> String {
        let label = first_label(&node.name).to_ascii_lowercase();
        match is_host_name(&label) {
            true => format!("{label}.{}", self.name),
            false => format!("node-{}.{}", node.id, self.name),
        }
    }

    /// Whether a node has this name. Each query asks that, so the name is only built if its first part fits.
    fn is_name_of_node(&self, name: &str, node: &Member) -> bool {
        let label = first_label(name);
        let may_be =
            label.eq_ignore_ascii_case(first_label(&node.name)) || label.starts_with("node-");
        may_be && self.name_of_node(node) == name
    }
}

impl State {
    /// Whether nodes answer DNS queries.
    pub fn serves_dns(&self) -> bool {
        self.all::<Zone>().next().is_some() || !self.dns_forwarders().is_empty()
    }

    /// The servers for names outside the zones.
    pub fn dns_forwarders(&self) -> &[Ipv4Addr] {
        &self.settings().dns_forwarders
    }

    /// The innermost zone that a name is in.
    pub fn zone_of(&self, name: &str) -> Option<&Zone> {
        parents(name).find_map(|it| self.get(it))
    }

    /// The zone in which the addresses of a subnet have their names: one that lists it, else that of its `domain_name`,
    /// else the first for all subnets.
    pub fn zone_of_subnet(&self, subnet: &Subnet) -> Option<&Zone> {
        self.zone_for(&subnet.name, subnet.domain_name.as_deref())
    }

    pub(super) fn zone_for(&self, subnet: &str, domain: Option<&str>) -> Option<&Zone> {
        let is_its_domain =
            |zone: &Zone| domain.is_some_and(|domain| domain.eq_ignore_ascii_case(&zone.name));
        let zones = self.all::<Zone>().filter(|zone| zone.covers_named(subnet));
        zones.min_by_key(|it| (it.subnets.is_none(), !is_its_domain(it)))
    }

    /// The records of a name in its zone. None if the name does not exist. `near` says which address of a node to give.
    pub fn records_of(
        &self,
        zone: &Zone,
        name: &str,
        near: Option<&Subnet>,
        now: Timestamp,
    ) -> Option<Vec<RecordValue>> {
        let relative = zone.relative(name)?;
        if let Some(records) = self.records_by_site(zone, name, near, now) {
            return Some(records);
        }
        if let Some(lease) = self.client_named(zone, relative, now) {
            return Some(vec![RecordValue::A(lease.address)]);
        }
        // RFC 4592 §3.3.1: only the wildcard at the closest name that exists counts.
        let exists = |it: &&str| self.records_by_site(zone, it, near, now).is_some();
        let inside = Vec::from_iter(
            parents(name)
                .skip(1)
                .take_while(|it| it.len() >= zone.name.len()),
        );
        match zone.relative(inside.into_iter().rev().take_while(exists).last()?)? {
            ZoneRecord::APEX => zone.fixed("*"),
            closest => zone.fixed(&format!("*.{closest}")),
        }
    }

    /// The records of a name that the site uses. It has none if its machine has no address, or if only names below it do.
    pub(in crate::state) fn records_by_site(
        &self,
        zone: &Zone,
        name: &str,
        near: Option<&Subnet>,
        now: Timestamp,
    ) -> Option<Vec<RecordValue>> {
        let relative = zone.relative(name)?;
        if let Some(records) = zone.fixed(relative) {
            return Some(records);
        }
        if let Some(node) = self.members().find(|it| zone.is_name_of_node(name, it)) {
            return Some(self.records_of_node(zone, node, near));
        }
        let owners = self.owners_of(zone, name, now);
        let mut addresses = Vec::from_iter(owners.iter().flat_map(|it| self.addresses_of(it, now)));
        let mut seen = BTreeSet::new();
        addresses.retain(|address| self.is_covered(zone, *address) && seen.insert(*address));
        let addresses6 = owners
            .iter()
            .flat_map(|owner| self.host_addresses6(zone, owner, now));
        let records = addresses.into_iter().map(RecordValue::A);
        let records = Vec::from_iter(records.chain(addresses6.map(RecordValue::Aaaa)));
        // A spelling with hyphens that has no address hides no wildcard.
        let exists = !records.is_empty()
            || owners.iter().any(|host| self.is_called(zone, host, name))
            || relative == ZoneRecord::APEX
            || zone.has_records_below(relative)
            || self.host_names.has_below(name);
        exists.then_some(records)
    }

    /// The hosts for whose addresses a name stands. A DHCP client that is called `gpu-01` comes before the machine
    /// `gpu_01`: it may be the OS of that machine, on a NIC that Muster does not know.
    fn owners_of<'a>(&'a self, zone: &'a Zone, name: &'a str, now: Timestamp) -> Vec<&'a Object> {
        let hosts = Vec::from_iter(self.hosts_named(zone, name));
        let is_other_spelling = |host: &&Object| !self.is_called(zone, host, name);
        let client = || self.client_named(zone, zone.relative(name)?, now);
        match hosts.first().is_some_and(is_other_spelling) && client().is_some() {
            true => Vec::new(),
            false => hosts,
        }
    }

    /// Whether this is the whole name of a machine or a reservation, spelled as it is written.
    fn is_called(&self, zone: &Zone, host: &Object, name: &str) -> bool {
        name_of(host).is_some_and(|own| self.name_in(zone, own).as_deref() == Some(name))
    }

    fn records_of_node(
        &self,
        zone: &Zone,
        node: &Member,
        near: Option<&Subnet>,
    ) -> Vec<RecordValue> {
        let nearby = near.and_then(|subnet| node.address_in(&subnet.cidr));
        let first = match nearby.map_or(node.address, IpAddr::V4) {
            IpAddr::V4(address) => RecordValue::A(address),
            IpAddr::V6(address) => RecordValue::Aaaa(address),
        };
        let others = self
            .node_addresses6(zone, node)
            .into_iter()
            .map(RecordValue::Aaaa);
        std::iter::once(first).chain(others).collect()
    }

    /// The machines and reservations that have a name in a zone. The machine `gpu_01` also has the name that its OS has,
    /// `gpu-01`, unless a host is called exactly so.
    pub(in crate::state) fn hosts_named<'a>(
        &'a self,
        zone: &'a Zone,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Object> {
        let relative = zone.relative(name).filter(|_| zone.has_hosts());
        let candidates = move || {
            relative
                .into_iter()
                .flat_map(move |relative| [name, relative])
                .flat_map(move |spelling| self.host_names.objects(spelling))
                .filter_map(move |(kind, key)| Some(&self.object(kind, key)?.object))
        };
        let is_name = move |own: &str| self.name_in(zone, own).as_deref() == Some(name);
        let mut exact = candidates()
            .filter(move |host| self.is_called(zone, host, name))
            .peekable();
        let by_os = exact.peek().is_none().then(|| {
            candidates().filter(move |host| {
                matches!(host, Object::Machine(machine) if is_name(&with_os_label(&machine.name)))
            })
        });
        exact.chain(by_os.into_iter().flatten())
    }

    /// The spelling with hyphens of a machine's whole name, if it has that too. Otherwise the name itself.
    pub(super) fn preferred_spelling(&self, name: String, now: Timestamp) -> String {
        let zone = first_label(&name)
            .contains('_')
            .then(|| self.zone_of(&name));
        let Some(zone) = zone.flatten() else {
            return name;
        };
        let of_os = with_os_label(&name);
        let is_same_host = |host: &&Object| self.is_called(zone, host, &name);
        let has_it = !self.is_fixed_or_of_node(zone, &of_os)
            && self.owners_of(zone, &of_os, now).iter().any(is_same_host);
        if has_it { of_os } else { name }
    }

    /// Whether a fixed record or a node has a name, so that no host gets it.
    pub(super) fn is_fixed_or_of_node(&self, zone: &Zone, name: &str) -> bool {
        let is_fixed = |relative| zone.fixed(relative).is_some();
        zone.relative(name).is_some_and(is_fixed)
            || self.members().any(|node| zone.is_name_of_node(name, node))
    }

    /// The machines and reservations that DNS would give the same name as a host with this one.
    pub fn namesakes(&self, name: &str) -> Vec<&Object> {
        if !is_host_name(first_label(name)) {
            return Vec::new();
        }
        let found = self.host_names.objects(&os_host_name(name));
        found
            .filter_map(|(kind, key)| Some(&self.object(kind, key)?.object))
            .filter(|it| name_of(it).is_some_and(|own| self.share_a_host_name(name, own)))
            .collect()
    }

    /// Whether two names can be one in DNS. Of a name that is in no zone, only the first part counts.
    pub(crate) fn share_a_host_name(&self, one: &str, other: &str) -> bool {
        let is_whole =
            |name: &str| name.contains('.') && self.zone_of(&name.to_ascii_lowercase()).is_some();
        let is_same_name = || with_os_label(one).eq_ignore_ascii_case(&with_os_label(other));
        os_host_name(one) == os_host_name(other)
            && (is_same_name() || !is_whole(one) || !is_whole(other))
    }

    /// The whole name of a machine or a reservation in a zone. One whose name is in another zone has none here.
    pub(in crate::state) fn name_in(&self, zone: &Zone, name: &str) -> Option<String> {
        let name = name.to_ascii_lowercase();
        match self.zone_of(&name).filter(|_| name.contains('.')) {
            Some(own) => (own.name == zone.name).then_some(name),
            None => Some(format!("{}.{}", first_label(&name), zone.name)),
        }
    }

    /// The addresses for which the name of a machine or a reservation stands, the primary one first.
    pub(in crate::state) fn addresses_of(&self, owner: &Object, now: Timestamp) -> Vec<Ipv4Addr> {
        match owner {
            Object::Reservation(reservation)
                if self.foreign_lease(reservation.address, now).is_none() =>
            {
                vec![reservation.address]
            }
            Object::Machine(machine) => {
                let addresses = self.machine_addresses(machine, now).into_iter();
                let named = addresses.filter(|found| found.is_named);
                named.filter_map(|found| found.ipv4()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Of the clients that have chosen a name, the one that has had it longest.
    pub(in crate::state) fn client_named(
        &self,
        zone: &Zone,
        label: &str,
        now: Timestamp,
    ) -> Option<&Lease> {
        if !is_host_name(label) || WITHHELD.contains(&label) {
            return None;
        }
        let leases = self
            .host_names
            .leases(label)
            .take(NAMESAKES_MAX)
            .filter(|it| self.is_covered(zone, *it))
            .take(NAMESAKES_IN_ZONE_MAX)
            .filter_map(|it| self.live_lease(it, now));
        let leases =
            leases.filter(|it| label_of(it).is_some_and(|own| own.eq_ignore_ascii_case(label)));
        let leases = leases.filter(|it| self.name_by_site(it.address, now).is_none());
        let leases = leases.filter(|it| !self.has_left(it));
        leases.min_by_key(|it| (it.named_since(), it.address))
    }

    /// The name of an address in a subnet of this zone.
    pub fn name_of_address(
        &self,
        zone: &Zone,
        address: Ipv4Addr,
        now: Timestamp,
    ) -> Option<String> {
        if let Some(name) = zone.fixed_name_of(address) {
            return Some(name);
        }
        if let Some(node) = self.node_with(address) {
            return Some(zone.name_of_node(node));
        }
        if let Some(name) = self.name_by_site(address, now) {
            return Some(self.whole_name(zone, name, now));
        }
        let value = address.to_string();
        if let Some(record) = zone.records.iter().find(|it| {
            it.record_type == RecordType::A && it.value.trim() == value && !it.name.starts_with('*')
        }) {
            return Some(record.name_in(&zone.name));
        }
        if let Some(machine) = self.machine_at_static(address.into(), now) {
            return self.name_of_machine(zone, machine, now);
        }
        let label = label_of(self.live_lease(address, now)?)?.to_ascii_lowercase();
        let name = format!("{label}.{}", zone.name);
        let is_its_own = self.records_by_site(zone, &name, None, now).is_none()
            && self.client_named(zone, &label, now)?.address == address;
        is_its_own.then_some(name)
    }

    /// The whole name of a machine, also if that is in another zone.
    pub(super) fn name_of_machine(
        &self,
        zone: &Zone,
        machine: &Machine,
        now: Timestamp,
    ) -> Option<String> {
        is_host_name(&machine.name).then(|| self.whole_name(zone, &machine.name, now))
    }

    fn whole_name(&self, zone: &Zone, own: &str, now: Timestamp) -> String {
        let name = self.name_in(zone, own);
        self.preferred_spelling(name.unwrap_or_else(|| own.to_ascii_lowercase()), now)
    }

    /// The name of the reservation or the machine that has an address.
    pub(in crate::state) fn name_by_site(&self, address: Ipv4Addr, now: Timestamp) -> Option<&str> {
        let reservation = self
            .reservation_at(address)
            .filter(|_| self.foreign_lease(address, now).is_none());
        let machine = || -> Option<&Machine> {
            let kept = reservation.and_then(|it| self.machine_with_uuid(it.machine?));
            let mac = || {
                reservation
                    .and_then(|it| it.mac)
                    .or_else(|| self.live_lease(address, now)?.mac)
            };
            kept.or_else(|| self.machine_with_mac(mac()?))
        };
        let own = reservation.and_then(|it| it.name.as_deref());
        own.or_else(|| Some(machine()?.name.as_str()).filter(|it| is_host_name(it)))
    }

    /// The reservation of an address.
    pub fn reservation_at(&self, address: Ipv4Addr) -> Option<&Reservation> {
        self.get(&address.to_string())
    }

    pub(in crate::state) fn live_lease(&self, address: Ipv4Addr, now: Timestamp) -> Option<&Lease> {
        Some(&self.lease(address)?.object)
            .filter(|it| it.state == LeaseState::Bound && it.expires_at > now)
    }

    pub(in crate::state) fn is_covered(&self, zone: &Zone, address: Ipv4Addr) -> bool {
        zone.subnets.is_none() && zone.has_hosts()
            || self
                .subnet_with(&[address], address)
                .is_some_and(|it| zone.covers(it))
    }
}

/// A DNS name, and all that it is below.
pub fn parents(name: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(name), |it| Some(it.split_once('.')?.1))
}
