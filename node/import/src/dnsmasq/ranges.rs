//! `dhcp-range`. A client gets its lease time and a tag from one range of its network.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr};

use ipnet::Ipv4Net;
use muster_model::Pool;

use super::lacks_server;
use super::lines::{DnsmasqLine, Lines};
use super::tags::{self, Need, Tags};
use crate::dhcp::clients::Clients;
use crate::report::Field;
use crate::{Import, ImportError, lookup};

/// Why a range is left out if `--server` is wrong.
pub const OUTSIDE_SERVERS: &str = "The range has no mask, and no --server is in its network, so it is left out. Give the address that the old server has there.";

/// dnsmasq's usual lease time, and the least that it gives.
const USUAL_LEASE_SECS: u32 = 3600;
const LEASE_SECS_MIN: u32 = 120;

/// The ranges of each network, in the order of the file.
pub type Networks = BTreeMap<Ipv4Net, Vec<Range>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Pool(Pool),
    /// Only for hosts with an address.
    Static,
    Proxy,
}

pub struct Range {
    pub line: DnsmasqLine,
    pub mode: Mode,
    pub lease_secs: u32,
    /// Those that it gives to its clients.
    pub tags: Vec<String>,
    pub needs: Vec<Need>,
    start: Ipv4Addr,
    mask: Option<Ipv4Addr>,
}

pub fn read(import: &mut Import<'_>, lines: &mut Lines) -> Result<Networks, ImportError> {
    let mut networks = Networks::new();
    for line in lines.take(&["dhcp-range"]) {
        let report = &mut import.report;
        if line.words().iter().any(|it| it.parse::<Ipv6Addr>().is_ok()) {
            line.left_out(report, &[], "Muster serves no IPv6.");
            continue;
        }
        report.decides(&line.place, &[Field::Everything]);
        let Some(range) = Range::parse(&line) else {
            line.refused(report, "This is no range, and is left out.");
            continue;
        };
        if let Some(network) = range.network(import)? {
            networks.entry(network).or_default().push(range);
        }
    }
    Ok(networks)
}

/// All that a client gets can depend on its range.
pub fn enter_needs(networks: &Networks, tags: &mut Tags) {
    for range in networks.values().flatten() {
        tags.decide(&range.needs, &[Field::Everything]);
    }
}

impl Range {
    /// Reads `[tags,]start,end|static|proxy[,mask[,broadcast]][,lease time]`.
    fn parse(line: &DnsmasqLine) -> Option<Self> {
        let words = line.words();
        let at = words.iter().position(|it| lookup::address(it).is_some())?;
        let (before, [start, end, rest @ ..]) = words.split_at(at) else {
            return None;
        };
        let start = lookup::address(start)?;
        let mut range = Self {
            line: line.clone(),
            mode: Mode::parse(start, end)?,
            lease_secs: USUAL_LEASE_SECS,
            tags: Vec::new(),
            needs: Vec::new(),
            start,
            mask: rest.first().and_then(|word| lookup::address(word)),
        };
        for word in before {
            match word.split_once(':') {
                Some(("tag" | "net" | "interface", "")) => {}
                Some(("tag" | "net" | "interface", tag)) => range.needs.push(Need::new(tag)),
                _ => range.tags.push(tags::without_prefix(word).to_owned()),
            }
        }
        for word in rest {
            if !word.is_empty() && lookup::address(word).is_none() {
                range.lease_secs = lease_secs(word)?;
            }
        }
        Some(range)
    }

    /// None if the report says why it has none.
    fn network(&self, import: &mut Import<'_>) -> Result<Option<Ipv4Net>, ImportError> {
        let servers = &import.options.server;
        let network = match self.mask {
            Some(mask) => Ipv4Net::with_netmask(self.start, mask).ok(),
            None if servers.is_empty() => {
                return Err(lacks_server(&self.line.place, "the mask of this range"));
            }
            None => servers.iter().find(|it| it.contains(&self.start)).copied(),
        };
        if network.is_none() {
            let text = match self.mask {
                Some(_) => "This is no mask, so the range is left out.",
                None => OUTSIDE_SERVERS,
            };
            self.line.left_out(&mut import.report, &[], text);
        }
        Ok(network.map(|it| it.trunc()))
    }

    /// The tags that it needs and that no client can earn. dnsmasq gives each request the name of its interface as a tag.
    pub fn interfaces<'a>(&'a self, tags: &'a Tags) -> impl Iterator<Item = &'a String> {
        let needed = self.needs.iter().filter(|need| !need.is_negated);
        needed
            .map(|need| &need.tag)
            .filter(move |tag| !tags.is_of_clients(tag))
    }

    pub fn pool(&self) -> Option<Pool> {
        match self.mode {
            Mode::Pool(pool) => Some(pool),
            Mode::Static | Mode::Proxy => None,
        }
    }

    /// Whether it makes no difference to a client which of the two it is in.
    pub fn is_like(&self, other: &Self) -> bool {
        self.lease_secs == other.lease_secs && self.tags == other.tags
    }
}

impl Mode {
    fn parse(start: Ipv4Addr, word: &str) -> Option<Self> {
        match word {
            "static" => Some(Self::Static),
            "proxy" => Some(Self::Proxy),
            _ => lookup::address(word).map(|end| {
                Self::Pool(Pool {
                    first: start.min(end),
                    last: start.max(end),
                })
            }),
        }
    }
}

/// Reads `45m` or `infinite`.
pub fn lease_secs(word: &str) -> Option<u32> {
    if word == "infinite" {
        return Some(u32::MAX);
    }
    let digits = word.trim_end_matches(char::is_alphabetic);
    let unit = match word.strip_prefix(digits)? {
        "" | "s" | "S" => 1,
        "m" | "M" => 60,
        "h" | "H" => 3600,
        "d" | "D" => 24 * 3600,
        "w" | "W" => 7 * 24 * 3600,
        _ => return None,
    };
    let count: u32 = digits.trim().parse().ok()?;
    Some(count.saturating_mul(unit).max(LEASE_SECS_MIN))
}

/// A range of a subnet, with the clients that have the tags which it needs.
pub struct Admitting<'a> {
    pub range: &'a Range,
    pub clients: Clients,
}

/// The positions of the ranges, in the order in which they are tried for a new address: pools that need tags come first.
pub fn order_for_pools(ranges: &[Admitting<'_>]) -> Vec<usize> {
    let mut order = Vec::from_iter(0..ranges.len());
    order.retain(|at| ranges[*at].range.mode != Mode::Static);
    order.sort_by_key(|at| ranges[*at].range.needs.is_empty());
    order
}

/// The same for a host whose address is in no pool: static ranges come first.
pub fn order_for_hosts(ranges: &[Admitting<'_>]) -> Vec<usize> {
    let mut order = Vec::from_iter(0..ranges.len());
    order.sort_by_key(|at| ranges[*at].range.mode != Mode::Static);
    order
}

/// For each range, the clients that get its lease time and its tag.
pub fn members(ranges: &[Admitting<'_>]) -> Vec<Clients> {
    let in_pools = first_fits(ranges, &order_for_pools(ranges));
    let of_hosts = first_fits(ranges, &order_for_hosts(ranges));
    let mut members = Vec::new();
    for (in_pool, of_host) in in_pools.into_iter().zip(of_hosts) {
        if in_pool == of_host {
            members.push(in_pool);
        } else {
            let in_pool = Clients::reserved().negated().and(in_pool);
            members.push(in_pool.or(Clients::reserved().and(of_host)));
        }
    }
    members
}

/// For each range, the clients that it admits and that no earlier one does.
fn first_fits(ranges: &[Admitting<'_>], order: &[usize]) -> Vec<Clients> {
    let mut fits = vec![Clients::NOBODY; ranges.len()];
    let mut remaining = Clients::EVERYONE;
    for at in order {
        let admitted = &ranges[*at].clients;
        fits[*at] = remaining.clone().and(admitted.clone());
        remaining = remaining.and(admitted.clone().negated());
    }
    fits
}
