//! `dhcp-host`. Only one line counts for a client: the last with its MAC that fits its network, or else the closest pattern.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use muster_model::{Mac, MacPattern, Octets};

use super::lines::{DnsmasqLine, Lines};
use super::ranges::{self, Networks};
use super::tags::Tags;
use super::{system, values};
use crate::dhcp::clients::Clients;
use crate::dhcp::{HOST_NAME, ImportedHost, ScopeKey, ScopeRule, Values};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, ImportError, lookup, site};

/// One line. Its fields are told by their form.
pub struct DnsmasqHostLine {
    line: DnsmasqLine,
    macs: Vec<Mac>,
    patterns: Vec<MacPattern>,
    client_id: Option<Octets>,
    address: Option<Ipv4Addr>,
    name: Option<String>,
    tags: Vec<String>,
    needs_tags: bool,
    values: Values,
}

/// That by which an entry of `/etc/ethers` finds its host.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Address(Ipv4Addr),
    Name(String),
    Mac(Mac),
}

pub fn read(
    import: &mut Import<'_>,
    lines: &mut Lines,
) -> Result<Vec<DnsmasqHostLine>, ImportError> {
    let ethers = system::ethers(import, lines)?;
    let report = &mut import.report;
    let mut entries = Vec::new();
    for line in lines.take(&["dhcp-host"]) {
        entries.extend(DnsmasqHostLine::parse(line, report));
    }
    add_ethers(&mut entries, ethers, report);

    let mut taken = BTreeSet::new();
    entries.retain(|entry| {
        let is_first = entry.address.is_none_or(|address| taken.insert(address));
        if !is_first {
            let text = "An earlier host has the same address, so this one is left out. Write both MACs on one line.";
            entry.line.refused(report, text);
        }
        is_first
    });
    Ok(entries)
}

/// An entry of `/etc/ethers` completes the host with the same address, name or MAC.
fn add_ethers(
    entries: &mut Vec<DnsmasqHostLine>,
    ethers: Vec<DnsmasqLine>,
    report: &mut MigrationReport,
) {
    let mut positions = BTreeMap::<Identity, usize>::new();
    for (at, entry) in entries.iter().enumerate() {
        positions.extend(entry.identities().into_iter().map(|it| (it, at)));
    }
    for line in ethers {
        let Some(ether) = DnsmasqHostLine::parse(line, report) else {
            continue;
        };
        let identities = ether.identities();
        let Some(at) = identities.iter().find_map(|it| positions.get(it)) else {
            entries.push(ether);
            continue;
        };
        report.used(&ether.line.place);
        let entry = &mut entries[*at];
        entry.macs = ether.macs;
        entry.address = ether.address.or(entry.address);
        entry.name = ether.name.or(entry.name.take());
    }
}

/// A host without an address gets that of its name.
pub fn look_up(
    entries: &mut [DnsmasqHostLine],
    addresses: &BTreeMap<String, Ipv4Addr>,
    report: &mut MigrationReport,
) {
    for entry in entries.iter_mut().filter(|entry| entry.address.is_none()) {
        let Some(name) = &entry.name else {
            continue;
        };
        entry.address = addresses.get(&name.to_lowercase()).copied();
        if entry.address.is_none() && !entry.macs.is_empty() {
            let text = "DNS has the name that the client sends, not this one. To fix its name, reserve an address or make it a machine.";
            entry
                .line
                .differs(report, &[Field::Option(HOST_NAME)], text);
        }
    }
}

/// A client whose host has no name gets that of its address from dnsmasq, but not from Muster. Hosts and subnets must
/// have been read.
pub fn report_unsent_names(
    import: &mut Import<'_>,
    names: &BTreeMap<Ipv4Addr, (String, SourcePlace)>,
) {
    let mut nameless = BTreeSet::<Ipv4Addr>::new();
    for (pool, ..) in import.dhcp.subnets.iter().flat_map(|subnet| &subnet.pools) {
        let from_start = names.range(pool.first..).map(|(address, _)| *address);
        nameless.extend(from_start.take_while(|address| *address <= pool.last));
    }
    for host in &import.dhcp.hosts {
        for address in &host.addresses {
            if host.owner.name.is_some() {
                nameless.remove(address);
            } else {
                nameless.insert(*address);
            }
        }
    }
    let text = "dnsmasq sends this name to the client that gets its address. For Muster to do so, give a reservation this `name`.";
    let fields = [Field::Option(HOST_NAME)];
    for (name, place) in nameless.iter().filter_map(|address| names.get(address)) {
        import
            .report
            .note(FindingKind::Differs, &fields, place, name, text);
    }
}

/// Adds the hosts, and gives them their tags. Returns their addresses.
pub fn add(
    import: &mut Import<'_>,
    mut entries: Vec<DnsmasqHostLine>,
    networks: &Networks,
    tags: &mut Tags,
) -> BTreeSet<Ipv4Addr> {
    entries.retain(|entry| entry.has_owner(&mut import.report));
    let entries = without_hidden(entries, networks, &mut import.report);
    let mut with_address = Vec::new();
    let mut without_address = Vec::new();
    for entry in entries.iter().filter(|entry| entry.is_host()) {
        let macs = entry.macs.iter().copied().map(MacPattern::from);
        match entry.address {
            Some(_) => with_address.extend(macs),
            None => without_address.extend(macs),
        }
        for tag in &entry.tags {
            tags.give_to_host(tag, entry.address);
        }
        import.dhcp.hosts.push(entry.host());
    }
    let named = Clients::reserved().or(Clients::macs(without_address));
    let by_pattern = add_patterns(import, &entries, &named, tags);
    let known = named.or(by_pattern);
    let elsewhere = Clients::macs(with_address).and(known.clone().negated());
    tags.give("known", known);
    tags.give("known-othernet", elsewhere);
    entries.iter().filter_map(|entry| entry.address).collect()
}

impl DnsmasqHostLine {
    fn parse(line: DnsmasqLine, report: &mut MigrationReport) -> Option<Self> {
        report.decides(&line.place, &[Field::Everything]);
        let words = line.words();
        let mut entry = Self {
            line,
            macs: Vec::new(),
            patterns: Vec::new(),
            client_id: None,
            address: None,
            name: None,
            tags: Vec::new(),
            needs_tags: false,
            values: Values::new(),
        };
        for word in words.iter().filter(|word| !word.is_empty()) {
            if word.contains(':') {
                entry.read_with_colon(word, report);
            } else if !entry.read_plain(word) {
                let text = "This is no IPv4 address, so the host is left out.";
                entry.line.left_out(report, &[], text);
                return None;
            }
        }
        Some(entry)
    }

    fn read_with_colon(&mut self, word: &str, report: &mut MigrationReport) {
        match word.split_once(':').unwrap_or_default() {
            // A reservation for a MAC holds for any identifier.
            ("id" | "ID", "*") => {}
            ("id" | "ID", id) => self.client_id = Some(Octets(values::identifier(id))),
            ("set" | "net", tag) => self.tags.push(tag.to_owned()),
            ("tag", _) => {
                self.needs_tags = true;
                let text = "In Muster the host counts whatever tags its client has.";
                self.line.differs(report, &[], text);
            }
            _ if word.starts_with('[') => {
                let place = self.line.place.at(self.line.place.line);
                report.left_out(&place, word, "Muster serves no IPv6.");
            }
            _ => match word.parse::<MacPattern>() {
                Ok(pattern) if word.contains('*') => self.patterns.push(pattern),
                _ => self.macs.extend(site::mac(word, &self.line.place, report)),
            },
        }
    }

    /// Returns false for a mistyped address, which dnsmasq takes for a name.
    fn read_plain(&mut self, word: &str) -> bool {
        let place = &self.line.place;
        if word == "ignore" {
            self.values.set(ScopeKey::Ignore, vec![1], place);
        } else if let Some(address) = lookup::address(word) {
            self.address = Some(address);
        } else if let Some(secs) = ranges::lease_secs(word) {
            let secs = secs.to_be_bytes().to_vec();
            self.values.set(ScopeKey::LeaseSecs, secs, place);
        } else if word.chars().all(|c| c.is_ascii_digit() || c == '.') {
            return false;
        } else {
            self.name = Some(word.to_owned());
        }
        true
    }

    fn identities(&self) -> Vec<Identity> {
        let mut all = Vec::from_iter(self.address.map(Identity::Address));
        if let Some(name) = &self.name {
            all.push(Identity::Name(name.to_lowercase()));
        }
        if let [only] = self.macs.as_slice() {
            all.push(Identity::Mac(*only));
        }
        all
    }

    /// Whether it is for one client, and not only for patterns.
    fn is_host(&self) -> bool {
        !self.macs.is_empty() || self.address.is_some()
    }

    /// Whether Muster can tell its client. The report says which clients it cannot tell.
    fn has_owner(&self, report: &mut MigrationReport) -> bool {
        let has_mac = !self.macs.is_empty();
        let has_id = self.client_id.is_some();
        let has_pattern = !self.patterns.is_empty();
        let has_owner = match self.address {
            Some(_) => has_mac || has_id,
            None => has_mac || has_pattern,
        };
        if !has_owner {
            let is_mac = |name: &String| name.replace('-', ":").parse::<Mac>().is_ok();
            let text = if self.name.as_ref().is_some_and(is_mac) {
                "dnsmasq takes a MAC with dashes for a host name, so this line is not for that NIC. Write the MAC with colons, and import again."
            } else {
                "Muster keeps an address only for MACs or a client identifier. It knows a host without an address only by MACs."
            };
            self.line.left_out(report, &[], text);
            return false;
        }
        if has_id && (has_mac || self.address.is_none()) {
            let text = "Muster knows this host only by its MACs, not by its client identifier.";
            self.line.differs(report, &[], text);
        }
        if has_pattern && self.address.is_some() {
            let text = "Muster keeps no address for a pattern of MACs.";
            self.line.differs(report, &[], text);
        }
        if self.name.as_ref().is_some_and(|name| name.contains('.')) {
            let text = "dnsmasq sends only the first part of this name, and Muster all of it.";
            self.line.differs(report, &[Field::Option(HOST_NAME)], text);
        }
        true
    }

    fn host(&self) -> ImportedHost {
        let mut host = ImportedHost {
            addresses: Vec::from_iter(self.address),
            place: self.line.place.clone(),
            ..ImportedHost::default()
        };
        match self.macs.split_first() {
            Some((first, others)) => {
                host.owner.mac = Some(*first);
                host.owner.other_macs = others.to_vec();
            }
            None => host.owner.client_id.clone_from(&self.client_id),
        }
        host.owner.name.clone_from(&self.name);
        host.scope.values.clone_from(&self.values);
        for tag in &self.tags {
            host.join(tag);
        }
        host
    }
}

/// Takes out the MACs for which a later line counts. dnsmasq does not merge lines.
fn without_hidden(
    entries: Vec<DnsmasqHostLine>,
    networks: &Networks,
    report: &mut MigrationReport,
) -> Vec<DnsmasqHostLine> {
    // None stands for all networks.
    let mut later = BTreeMap::<Mac, BTreeSet<Option<Ipv4Net>>>::new();
    let mut kept = Vec::new();
    for mut entry in entries.into_iter().rev() {
        if entry.macs.is_empty() || entry.needs_tags {
            kept.push(entry);
            continue;
        }
        let network = entry.address.map(|address| network_of(address, networks));
        let hides =
            |taken: &BTreeSet<Option<Ipv4Net>>| taken.contains(&None) || taken.contains(&network);
        entry.macs.retain(|mac| !later.get(mac).is_some_and(hides));
        if entry.macs.is_empty() {
            let text = "A later line has the same MAC. Only that one counts, as before.";
            entry.line.check(report, text);
            report.used(&entry.line.place);
            continue;
        }
        if network.is_none() && entry.macs.iter().any(|mac| later.contains_key(mac)) {
            let text = "In Muster this line also counts in the network in which a later one gives the MAC an address.";
            entry.line.differs(report, &[], text);
        }
        for mac in &entry.macs {
            later.entry(*mac).or_default().insert(network);
        }
        kept.push(entry);
    }
    kept.reverse();
    kept
}

/// An address that is in none is a network by itself.
fn network_of(address: Ipv4Addr, networks: &Networks) -> Ipv4Net {
    let alone = Ipv4Net::from(address);
    match networks.range(..=alone).next_back() {
        Some((network, _)) if network.contains(&address) => *network,
        _ => alone,
    }
}

/// Adds a rule for each pattern. It is not for the `named` clients, which have lines of their own. Returns the clients
/// that fit any pattern.
fn add_patterns(
    import: &mut Import<'_>,
    entries: &[DnsmasqHostLine],
    named: &Clients,
    tags: &mut Tags,
) -> Clients {
    let mut patterns = Vec::<(MacPattern, &DnsmasqHostLine)>::new();
    for entry in entries.iter().rev().filter(|entry| entry.address.is_none()) {
        patterns.extend(entry.patterns.iter().map(|pattern| (*pattern, entry)));
    }
    patterns.sort_by_key(|(pattern, _)| Reverse(fixed_bytes(*pattern)));
    let mut closer = Vec::<MacPattern>::new();
    let mut all = Clients::NOBODY;
    for (pattern, entry) in patterns {
        let fitting = match fixed_bytes(pattern) {
            0 => Clients::EVERYONE,
            _ => Clients::macs(vec![pattern]),
        };
        all = all.or(fitting.clone());
        let rivals = closer.iter().copied().filter(|it| overlap(*it, pattern));
        let rivals = Clients::macs(rivals.collect());
        let clients = fitting.and(named.clone().negated()).and(rivals.negated());
        closer.push(pattern);
        for tag in &entry.tags {
            tags.give(tag, clients.clone());
        }
        import.dhcp.classes.push(rule(entry, clients));
    }
    all
}

fn rule(entry: &DnsmasqHostLine, clients: Clients) -> ScopeRule {
    let place = entry.line.place.clone();
    let mut values = entry.values.clone();
    if let Some(name) = &entry.name {
        values.set(
            ScopeKey::Option(HOST_NAME),
            name.as_bytes().to_vec(),
            &place,
        );
    }
    ScopeRule {
        name: entry.name.clone(),
        clients,
        values,
        place,
    }
}

fn fixed_bytes(pattern: MacPattern) -> usize {
    pattern.0.iter().flatten().count()
}

/// Whether some MAC fits both.
fn overlap(one: MacPattern, other: MacPattern) -> bool {
    let mut pairs = one.0.into_iter().zip(other.0);
    pairs.all(|(one, other)| one.is_none() || other.is_none() || one == other)
}
