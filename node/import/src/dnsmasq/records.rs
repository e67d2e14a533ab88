//! The lines of dnsmasq that are fixed DNS records.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use muster_model::RecordType;

use super::domains::plain;
use super::lines::{DnsmasqLine, Lines};
use super::system::HostsEntry;
use crate::lookup;
use crate::report::{MigrationReport, SourcePlace};

pub const LINES: [&str; 7] = [
    "address",
    "host-record",
    "cname",
    "txt-record",
    "mx-host",
    "srv-host",
    "ptr-record",
];

/// A record that has no zone yet. A name without a dot is in the domain of the site.
pub struct DnsmasqRecord {
    pub name: String,
    pub record_type: RecordType,
    pub value: String,
}

impl DnsmasqRecord {
    fn new(name: &str, record_type: RecordType, value: String) -> Self {
        Self {
            name: name.to_owned(),
            record_type,
            value,
        }
    }

    pub fn of_address(name: &str, address: IpAddr) -> Self {
        let record_type = match address {
            IpAddr::V4(_) => RecordType::A,
            IpAddr::V6(_) => RecordType::Aaaa,
        };
        Self::new(name, record_type, address.to_string())
    }

    /// The address to which it gives a name, if it is such a PTR record.
    pub fn named_address(&self) -> Option<Ipv4Addr> {
        if self.record_type != RecordType::Ptr {
            return None;
        }
        let mut octets =
            lookup::address(plain(&self.name).strip_suffix(".in-addr.arpa")?)?.octets();
        octets.reverse();
        Some(octets.into())
    }
}

/// `/a/b/value`, as `address` and `server` have it.
pub struct ForDomains {
    pub domains: Vec<String>,
    pub value: String,
}

impl ForDomains {
    pub fn parse(line: &DnsmasqLine) -> Self {
        let text = line.value();
        let (domains, value) = match text.rsplit_once('/') {
            Some(parts) if text.starts_with('/') => parts,
            _ => ("", text.as_str()),
        };
        Self {
            domains: domains.split('/').skip(1).map(plain).collect(),
            value: value.to_owned(),
        }
    }

    /// `#` stands for all domains, and nothing for names without one. Neither can be a zone.
    pub fn are_zones(&self) -> bool {
        !self.domains.is_empty() && self.domains.iter().all(|it| !it.is_empty() && it != "#")
    }
}

/// The first IPv4 address of each name, in lower case.
pub fn addresses_by_name(entries: &[HostsEntry], lines: &Lines) -> BTreeMap<String, Ipv4Addr> {
    let mut addresses = BTreeMap::new();
    let mut add = |name: &str, address: IpAddr| {
        if let IpAddr::V4(address) = address {
            addresses.entry(name.to_lowercase()).or_insert(address);
        }
    };
    for line in lines.named("host-record") {
        for (name, address) in pairs_of_host(&line.words()) {
            add(name, address);
        }
    }
    for entry in entries {
        for name in &entry.names {
            add(name, entry.address);
        }
    }
    addresses
}

/// The first name that the hosts files or `host-record` have for each address, with its line.
pub fn names_by_address(
    entries: &[HostsEntry],
    lines: &Lines,
) -> BTreeMap<Ipv4Addr, (String, SourcePlace)> {
    let mut names = BTreeMap::new();
    let mut add = |name: &str, address: IpAddr, place: &SourcePlace| {
        if let IpAddr::V4(address) = address {
            let named = || (name.to_owned(), place.at(place.line));
            names.entry(address).or_insert_with(named);
        }
    };
    for line in lines.named("host-record") {
        for (name, address) in pairs_of_host(&line.words()) {
            add(name, address, &line.place);
        }
    }
    for entry in entries {
        if let Some(name) = entry.names.first() {
            add(name, entry.address, &entry.place);
        }
    }
    names
}

/// The records of a line. It has none if Muster has no record for its form.
pub fn of(
    line: &DnsmasqLine,
    domain: Option<&str>,
    report: &mut MigrationReport,
) -> Vec<DnsmasqRecord> {
    let words = line.words();
    let has_ttl = words.last().is_some_and(|word| is_number(word));
    if has_ttl && matches!(line.name.as_str(), "host-record" | "cname") {
        line.differs(report, &[], "The record gets the TTL of its zone.");
    }
    let word_or = |at: usize, default: &'static str| words.get(at).map_or(default, String::as_str);
    match (line.name.as_str(), words.as_slice()) {
        ("address", _) => with_subdomains(line),
        ("host-record", _) => {
            let pairs = pairs_of_host(&words).into_iter();
            Vec::from_iter(pairs.map(|(name, address)| DnsmasqRecord::of_address(name, address)))
        }
        ("cname", _) => aliases(&words),
        ("txt-record", [name, texts @ ..]) => {
            if texts.len() > 1 {
                line.differs(report, &[], "The texts are joined into one.");
            }
            vec![DnsmasqRecord::new(name, RecordType::Txt, texts.concat())]
        }
        ("mx-host", [name, host, ..]) => {
            let value = format!("{} {}", word_or(2, "1"), target(host));
            vec![DnsmasqRecord::new(name, RecordType::Mx, value)]
        }
        ("srv-host", [name, host, ..]) => {
            let port = word_or(2, "1");
            let priority = word_or(3, "0");
            let weight = word_or(4, "0");
            let value = format!("{priority} {weight} {port} {}", target(host));
            vec![DnsmasqRecord::new(
                &service(name, domain),
                RecordType::Srv,
                value,
            )]
        }
        // The name is whole even without a dot, because the zone may be a reverse one.
        ("ptr-record", [name, host]) => {
            let value = format!("{}.", plain(host));
            vec![DnsmasqRecord::new(name, RecordType::Ptr, value)]
        }
        _ => Vec::new(),
    }
}

/// `address=/a/b/address` is for these domains and for all names below them.
fn with_subdomains(line: &DnsmasqLine) -> Vec<DnsmasqRecord> {
    let written = ForDomains::parse(line);
    let mut records = Vec::new();
    if let Ok(address) = written.value.parse::<IpAddr>()
        && written.are_zones()
    {
        for domain in &written.domains {
            records.push(DnsmasqRecord::of_address(&format!("{domain}."), address));
            records.push(DnsmasqRecord::of_address(&format!("*.{domain}"), address));
        }
    }
    records
}

/// Each name of a `host-record` with each of its addresses.
fn pairs_of_host(words: &[String]) -> Vec<(&str, IpAddr)> {
    let is_name = |word: &&String| word.parse::<IpAddr>().is_err() && !is_number(word);
    let mut pairs = Vec::new();
    for address in words.iter().filter_map(|word| word.parse::<IpAddr>().ok()) {
        for name in words.iter().filter(is_name) {
            pairs.push((name.as_str(), address));
        }
    }
    pairs
}

/// `cname=alias[,alias…],target[,TTL]`.
fn aliases(words: &[String]) -> Vec<DnsmasqRecord> {
    let mut names = Vec::from_iter(words.iter().filter(|word| !is_number(word)));
    let Some(host) = names.pop() else {
        return Vec::new();
    };
    let record = |alias: &String| DnsmasqRecord::new(alias, RecordType::Cname, target(host));
    names.into_iter().map(record).collect()
}

/// `_service._protocol` alone is in the domain of the site.
fn service(name: &str, domain: Option<&str>) -> String {
    match domain {
        Some(domain) if name.matches('.').count() == 1 => format!("{name}.{domain}"),
        _ => name.to_owned(),
    }
}

/// A name as the value of a record. One without a dot is in the zone.
fn target(name: &str) -> String {
    match name.contains('.') {
        true => format!("{}.", plain(name)),
        false => plain(name),
    }
}

fn is_number(word: &str) -> bool {
    word.parse::<u32>().is_ok()
}
