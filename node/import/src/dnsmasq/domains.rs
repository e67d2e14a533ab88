//! `domain`: the domain of all clients, or of those with some addresses.

use ipnet::Ipv4Net;
use muster_model::Pool;

use super::lines::{DnsmasqLine, Lines};
use crate::dhcp::clients::Clients;
use crate::dhcp::{DOMAIN_NAME, ScopeKey, ScopeRule, Values};
use crate::lookup;
use crate::report::{Field, MigrationReport};

pub struct Domain {
    pub line: DnsmasqLine,
    pub name: String,
    /// None is for all.
    pub addresses: Option<Pool>,
    /// Whether no other server is asked for its names.
    pub is_local: bool,
}

pub fn read(lines: &mut Lines, report: &mut MigrationReport) -> Vec<Domain> {
    let mut domains = Vec::new();
    for line in lines.take(&["domain", "domain-suffix"]) {
        report.decides(&line.place, &[Field::Option(DOMAIN_NAME)]);
        match Domain::parse(&line) {
            Some(domain) => domains.push(domain),
            None => {
                let text = "Muster needs the name of the domain, alone or with IPv4 addresses.";
                line.left_out(report, &[], text);
            }
        }
    }
    domains
}

impl Domain {
    /// Reads `name[,network[,local]]` or `name,first[,last]`. The name `#` stands for that of `resolv.conf`.
    fn parse(line: &DnsmasqLine) -> Option<Self> {
        let words = line.words();
        let (name, rest) = words.split_first().filter(|(name, _)| *name != "#")?;
        let addresses = match rest.first() {
            Some(first) => Some(addresses(first, rest.get(1))?),
            None => None,
        };
        Some(Self {
            line: line.clone(),
            name: plain(name),
            addresses,
            is_local: rest.last().is_some_and(|word| word == "local"),
        })
    }

    /// Whether it is for some addresses of a network.
    pub fn reaches(&self, network: Ipv4Net) -> bool {
        self.addresses
            .is_none_or(|it| it.first <= network.broadcast() && network.network() <= it.last)
    }

    fn covers(&self, network: Ipv4Net) -> bool {
        let mut hosts = network.hosts();
        let ends = [hosts.next(), hosts.next_back()];
        self.addresses.is_none_or(|own| {
            let range = own.first..=own.last;
            ends.iter().flatten().all(|end| range.contains(end))
        })
    }
}

fn addresses(first: &str, last: Option<&String>) -> Option<Pool> {
    if let Ok(network) = first.parse::<Ipv4Net>() {
        return Some(Pool {
            first: network.network(),
            last: network.broadcast(),
        });
    }
    let first = lookup::address(first)?;
    let last = last.and_then(|it| lookup::address(it)).unwrap_or(first);
    Some(Pool {
        first: first.min(last),
        last: first.max(last),
    })
}

/// A name as zones have it.
pub fn plain(name: &str) -> String {
    name.trim_matches('.').to_ascii_lowercase()
}

/// The rules for option 15 in a network. A domain for some addresses counts first, and among equals the last.
pub fn rules(domains: &[Domain], network: Ipv4Net, report: &mut MigrationReport) -> Vec<ScopeRule> {
    let mut reaching = Vec::from_iter(domains.iter().rev().filter(|it| it.reaches(network)));
    reaching.sort_by_key(|domain| domain.addresses.is_none());
    let mut rules = Vec::new();
    for domain in reaching {
        if !domain.covers(network) {
            let text = "In Muster all clients of a subnet get the same domain, whatever their addresses are.";
            domain.line.differs(report, &[], text);
        }
        let place = domain.line.place.clone();
        let mut values = Values::new();
        values.set(
            ScopeKey::Option(DOMAIN_NAME),
            domain.name.clone().into(),
            &place,
        );
        rules.push(ScopeRule {
            name: None,
            clients: Clients::EVERYONE,
            values,
            place,
        });
    }
    rules
}
