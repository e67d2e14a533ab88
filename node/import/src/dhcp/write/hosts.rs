//! Hosts with addresses become reservations. What a host gets only on a condition goes into classes of its own.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_model::{Condition, MacPattern, Object, Reservation, is_host_name};

use super::cases::{self, Cases};
use super::{MASK, ledger, rules};
use crate::dhcp::classes::{Owner, SiteClasses};
use crate::dhcp::clients::Clients;
use crate::dhcp::{Dhcp, HOST_NAME, ImportedHost, ROUTERS, ScopeKey, Subnet, Values};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::site::ImportedSite;

const NAME: ScopeKey = ScopeKey::Option(HOST_NAME);

/// One address of a host.
pub struct Reserved {
    /// It has no settings yet.
    pub reservation: Reservation,
    pub cases: Cases,
    pub has_subnet: bool,
    place: SourcePlace,
    /// The other statements that it comes from.
    sources: Vec<SourcePlace>,
}

/// The reservations of all hosts.
#[derive(Default)]
pub struct Reservations {
    pub all: BTreeMap<Ipv4Addr, Reserved>,
    /// The positions of the subnets that have any.
    pub subnets: BTreeSet<usize>,
}

impl Reservations {
    pub fn of(dhcp: &Dhcp, site: &ImportedSite, report: &mut MigrationReport) -> Self {
        let networks = Networks::of(dhcp);
        let mut reservations = Self::default();
        for host in &dhcp.hosts {
            for address in &host.addresses {
                let network = networks.with(*address);
                if !may_reserve(host, *address, network, report) {
                    continue;
                }
                reservations.subnets.extend(network.map(|it| it.position));
                let reserved = Reserved::new(host, *address, network, report);
                match reservations.all.entry(*address) {
                    Entry::Vacant(free) => {
                        free.insert(reserved);
                    }
                    Entry::Occupied(mut first) => first.get_mut().add(host, reserved, site, report),
                }
            }
        }
        reservations
    }

    pub fn write(
        self,
        classes: &mut SiteClasses,
        site: &mut ImportedSite,
        report: &mut MigrationReport,
    ) {
        for reserved in self.all.into_values() {
            let reservation = with_settings(reserved.reservation, reserved.cases, classes);
            report.decides(&reserved.place, &[Field::Everything]);
            if site.add(Object::Reservation(reservation), &reserved.place, report) {
                ledger::mark(&reserved.sources, report);
            }
        }
    }
}

/// Whether Muster gives this address to a client. The report says if it does not, or not yet.
fn may_reserve(
    host: &ImportedHost,
    address: Ipv4Addr,
    network: Option<&SubnetOfHosts<'_>>,
    report: &mut MigrationReport,
) -> bool {
    let Some(network) = network else {
        let text = "No subnet has its address, so its reservation has no effect until you add one.";
        report.check(&host.place, &host.statement(), text);
        return true;
    };
    let is_withheld = network.withholds(address);
    if is_withheld {
        let text = "Its address is that of a router or of the network. Muster gives it to no client, so the host is left out.";
        report.note(
            FindingKind::LeftOut,
            &[Field::Everything],
            &host.place,
            &host.statement(),
            text,
        );
    }
    !is_withheld
}

impl Reserved {
    fn new(
        host: &ImportedHost,
        address: Ipv4Addr,
        network: Option<&SubnetOfHosts<'_>>,
        report: &mut MigrationReport,
    ) -> Self {
        let mut cases = cases::of(&host.scope, |clients| clients.replaced(&with_reservation));
        if let Some(network) = network {
            cases.retain(|key, of_key| {
                cases::fixed(of_key).is_none_or(|value| !network.gives_anyway(*key, value))
            });
        }
        let name = match &host.dns_name {
            Some(name) => Some(take_dns_name(name, host, &mut cases, report)),
            None => take_name(host, &mut cases, report),
        };
        Self {
            reservation: Reservation {
                address,
                name,
                ..host.owner.clone()
            },
            cases,
            has_subnet: network.is_some(),
            place: host.place.clone(),
            sources: ledger::sources(&host.scope.values, &host.scope.rules),
        }
    }

    /// Adds a later host with the same address.
    fn add(
        &mut self,
        host: &ImportedHost,
        later: Self,
        site: &ImportedSite,
        report: &mut MigrationReport,
    ) {
        let own = &mut self.reservation;
        if is_same_client(own, &later.reservation, site) {
            own.name = own.name.take().or(later.reservation.name);
            self.sources.push(later.place);
            // What it says otherwise stays unmarked, and is reported.
            if self.cases == later.cases {
                self.sources.extend(later.sources);
            }
            return;
        }
        let nics = own.macs().count() + later.reservation.macs().count();
        if own.mac.is_none()
            || later.reservation.mac.is_none()
            || nics > Reservation::OTHER_MACS_MAX
        {
            let text = "An earlier host has the same address. Only a few hosts with MACs can share one, so this one is left out.";
            report.note(
                FindingKind::LeftOut,
                &[Field::Everything],
                &host.place,
                &host.statement(),
                text,
            );
            return;
        }
        self.add_nic(host, later, report);
    }

    /// Makes a later host a further NIC. Where the two differ, each gets its own value by its MAC.
    fn add_nic(&mut self, host: &ImportedHost, mut later: Self, report: &mut MigrationReport) {
        let own = &mut self.reservation;
        let mut differences = Vec::new();
        if own.name != later.reservation.name {
            differences.push(NAME.field());
        }
        if own.groups != later.reservation.groups {
            differences.push(Field::Everything);
        }
        if !differences.is_empty() {
            let text = "This host shares the address of an earlier one, and so gets its name and its groups.";
            report.note(
                FindingKind::Differs,
                &differences,
                &host.place,
                &host.statement(),
                text,
            );
        }
        let mut earlier = std::mem::take(&mut self.cases);
        for (key, of_key) in &earlier {
            if later.cases.get(key) == Some(of_key) {
                self.cases.insert(*key, of_key.clone());
            }
        }
        earlier.retain(|key, _| !self.cases.contains_key(key));
        later.cases.retain(|key, _| !self.cases.contains_key(key));
        add_for_nics(&mut self.cases, &earlier, own);
        add_for_nics(&mut self.cases, &later.cases, &later.reservation);
        own.other_macs.extend(later.reservation.macs());
        self.sources.push(later.place);
        self.sources.extend(later.sources);
    }
}

/// What the condition `reserved` comes to for a client that has a reservation.
fn with_reservation(condition: &Condition) -> Option<Clients> {
    match condition.reserved? {
        true => Some(Clients::EVERYONE),
        false => Some(Clients::NOBODY),
    }
}

/// Adds cases that hold only for the MACs of a reservation.
fn add_for_nics(all: &mut Cases, added: &Cases, reservation: &Reservation) {
    let nics = Clients::macs(reservation.macs().map(MacPattern::from).collect());
    for (key, of_key) in added {
        for case in of_key {
            cases::add(
                all,
                *key,
                &nics.clone().and(case.clients.clone()),
                &case.value,
            );
        }
    }
}

/// The name of a reservation is also sent as its host name, unless an option of the reservation overrides it.
fn take_dns_name(
    name: &str,
    host: &ImportedHost,
    cases: &mut Cases,
    report: &mut MigrationReport,
) -> String {
    match cases.get(&NAME).and_then(|of_key| cases::fixed(of_key)) {
        Some(sent) if sent.as_slice() == name.as_bytes() => drop(cases.remove(&NAME)),
        Some(_) => {}
        None => report.note(
            FindingKind::Differs,
            &[NAME.field()],
            &host.place.at(host.place.line),
            &host.statement(),
            "Its `ddns-hostname` is the name of its reservation, so its client is also sent that as its host name.",
        ),
    }
    name.to_owned()
}

/// The name of a reservation: the option that the host is sent, or else its own name.
fn take_name(
    host: &ImportedHost,
    cases: &mut Cases,
    report: &mut MigrationReport,
) -> Option<String> {
    let name = match cases.get(&NAME).map(|of_key| cases::fixed(of_key).cloned()) {
        None => host.owner.name.clone()?,
        Some(Some(sent)) => {
            cases.remove(&NAME);
            String::from_utf8_lossy(&sent).into_owned()
        }
        // A name of the reservation would override those that depend on a condition.
        Some(None) => {
            cases::add(
                cases,
                NAME,
                &Clients::EVERYONE,
                host.owner.name.as_ref()?.as_bytes(),
            );
            return None;
        }
    };
    let name = name.trim_end_matches('.');
    if name.is_empty() {
        return None;
    }
    if !is_host_name(name) {
        let text = "This is not a valid host name, so Muster does not send it.";
        report.note(
            FindingKind::LeftOut,
            &[NAME.field()],
            &host.place.at(host.place.line),
            name,
            text,
        );
        return None;
    }
    Some(name.to_owned())
}

/// Whether a later reservation is for a client that the first one has already.
fn is_same_client(first: &Reservation, later: &Reservation, site: &ImportedSite) -> bool {
    let Some(mac) = later.mac else {
        return first.mac.is_none()
            && first.machine == later.machine
            && first.client_id == later.client_id
            && first.circuit_id == later.circuit_id
            && first.remote_id == later.remote_id;
    };
    let machine = site.state().machine_with_mac(mac);
    first.macs().any(|own| own == mac) || machine.is_some_and(|it| first.machine == Some(it.uuid))
}

/// Puts the cases into a reservation: as its fields if they depend on no condition, and else as its classes.
fn with_settings(
    reservation: Reservation,
    mut cases: Cases,
    classes: &mut SiteClasses,
) -> Reservation {
    let mut values = Values::new();
    for (key, of_key) in &cases {
        // Only a class can ignore its client.
        if let Some(value) = cases::fixed(of_key).filter(|_| *key != ScopeKey::Ignore) {
            values.insert(*key, value.clone());
        }
    }
    cases.retain(|key, _| !values.contains_key(key));
    let mut list = classes.list_for(Owner::Reservation);
    rules::write(&mut list, cases::rules(&cases, &Clients::EVERYONE));
    let fields = rules::class_of(&values);
    Reservation {
        options: fields.options,
        lease_secs: fields.lease_secs,
        next_server: fields.next_server,
        boot_file: fields.boot_file,
        classes: list.finish(),
        ..reservation
    }
}

/// The subnets by their first addresses.
struct Networks<'a>(BTreeMap<Ipv4Addr, SubnetOfHosts<'a>>);

/// A subnet, as its hosts see it.
struct SubnetOfHosts<'a> {
    position: usize,
    subnet: &'a Subnet,
    global: &'a Values,
    /// The keys that some rule sets for clients of this subnet.
    in_rules: BTreeSet<ScopeKey>,
}

impl<'a> Networks<'a> {
    fn of(dhcp: &'a Dhcp) -> Self {
        let mut everywhere = rules::keys_of(&dhcp.classes);
        everywhere.extend(rules::keys_of(&dhcp.global.rules));
        let mut networks = BTreeMap::new();
        for (position, subnet) in dhcp.subnets.iter().enumerate() {
            networks
                .entry(subnet.cidr.network())
                .or_insert_with(|| SubnetOfHosts {
                    position,
                    subnet,
                    global: &dhcp.global.values,
                    in_rules: &rules::keys_of(&subnet.scope.rules) | &everywhere,
                });
        }
        Self(networks)
    }

    fn with(&self, address: Ipv4Addr) -> Option<&SubnetOfHosts<'a>> {
        let (_, network) = self.0.range(..=address).next_back()?;
        network.subnet.cidr.contains(&address).then_some(network)
    }
}

impl SubnetOfHosts<'_> {
    /// What a client gets for which no rule is.
    fn usual(&self, key: ScopeKey) -> Option<&Vec<u8>> {
        self.subnet
            .scope
            .values
            .get(&key)
            .or_else(|| self.global.get(&key))
    }

    /// Whether all clients get this, so that no host need repeat it.
    fn gives_anyway(&self, key: ScopeKey, value: &[u8]) -> bool {
        let is_usual = match self.usual(key) {
            Some(usual) => usual.as_slice() == value,
            None if key == MASK => self.subnet.cidr.netmask().octets().as_slice() == value,
            None => key == ScopeKey::Ignore && value.is_empty(),
        };
        is_usual && !self.in_rules.contains(&key)
    }

    /// Whether an address is that of a router or of the network.
    fn withholds(&self, address: Ipv4Addr) -> bool {
        let cidr = self.subnet.cidr;
        let routers = self.usual(ScopeKey::Option(ROUTERS));
        routers.is_some_and(|it| it.as_chunks::<4>().0.contains(&address.octets()))
            || cidr.prefix_len() < 31 && [cidr.network(), cidr.broadcast()].contains(&address)
    }
}
