//! dnsmasq, as dnsmasq(8) describes it. It takes masks and its own address from its interfaces, so `--server` must say them.
//!
//! dnsmasq has no scopes. A client collects tags, and gets what the lines with these tags give. So all lines are read
//! first, and then each subnet finds out which clients have a tag there.

mod domains;
mod hosts;
mod lines;
mod names;
mod options;
mod others;
mod precedence;
mod ranges;
mod raspberry_pi;
mod records;
mod subnets;
mod system;
mod tags;
#[cfg(test)]
mod tests;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use muster_model::Match;

use crate::report::{MigrationReport, SourcePlace};
use crate::{Import, ImportError};
use domains::Domain;
use lines::Lines;
use names::DnsmasqNames;
use options::Setting;
use ranges::Networks;
pub use ranges::OUTSIDE_SERVERS;
use tags::Tags;

/// The lines that are about the server as a whole.
struct DnsmasqGlobals {
    serves_dns: bool,
    /// It names itself as DNS server only if it listens on port 53.
    offers_dns: bool,
    serves_tftp: bool,
    checks_conflicts: bool,
    rapid_commit: bool,
    matching: Match,
    /// Whether `dhcp-boot` fills only the field `file`, and leaves option 67 alone.
    keeps_fields: bool,
    /// Those of `interface`, without the loopback.
    interfaces: Vec<String>,
    /// The interface on which all requests arrive, also those of relays.
    only_interface: Option<String>,
    domains: Vec<Domain>,
}

/// All that subnets are made of, but for their ranges.
struct Configuration<'a> {
    server: &'a DnsmasqGlobals,
    settings: Vec<Setting>,
    tags: Tags,
    /// The addresses of hosts.
    reserved: BTreeSet<Ipv4Addr>,
}

pub fn read(import: &mut Import<'_>) -> Result<(), ImportError> {
    let mut lines = Lines::read(import)?;
    let Some(start) = lines.start() else {
        return Ok(());
    };
    let server = DnsmasqGlobals::read(&mut lines, &mut import.report);
    if server.serves_dns {
        let entries = system::hosts(import, &mut lines, &start)?;
        let addresses = records::addresses_by_name(&entries, &lines);
        read_dhcp(import, &mut lines, &server, &addresses)?;
        hosts::report_unsent_names(import, &records::names_by_address(&entries, &lines));
        let upstream = system::name_servers(import, &mut lines, &start)?;
        let mut names = DnsmasqNames::new(upstream);
        names.read(import, &mut lines, &server.domains, &entries);
        names.write(import, &server.domains, &start);
    } else {
        // Without DNS it does not look up the names of its hosts either.
        read_dhcp(import, &mut lines, &server, &BTreeMap::new())?;
    }
    for line in lines.into_rest() {
        others::explain(&line, server.serves_dns, &mut import.report);
    }
    Ok(())
}

/// `addresses` are those that hosts get by their names.
fn read_dhcp(
    import: &mut Import<'_>,
    lines: &mut Lines,
    server: &DnsmasqGlobals,
    addresses: &BTreeMap<String, Ipv4Addr>,
) -> Result<(), ImportError> {
    let networks = ranges::read(import, lines)?;
    let settings = options::read(import, lines, server.keeps_fields);
    let mut tags = Tags::default();
    for setting in &settings {
        tags.decide(&setting.needs, &setting.fields());
    }
    ranges::enter_needs(&networks, &mut tags);
    tags.read(import, lines);

    let mut entries = hosts::read(import, lines)?;
    if server.serves_dns {
        hosts::look_up(&mut entries, addresses, &mut import.report);
    }
    let reserved = hosts::add(import, entries, &networks, &mut tags);

    let mut configuration = Configuration {
        server,
        settings,
        tags,
        reserved,
    };
    configuration.check_tags(&networks, &mut import.report);
    for (network, ranges) in &networks {
        let subnet = configuration.subnet(import, *network, ranges)?;
        import.dhcp.subnets.push(subnet);
    }
    Ok(())
}

impl DnsmasqGlobals {
    fn read(lines: &mut Lines, report: &mut MigrationReport) -> Self {
        let port = lines.last_used("port", report);
        let serves_dns = port.as_ref().is_none_or(|line| line.value() != "0");
        let other_port = port.filter(|line| serves_dns && line.value() != "53");
        if let Some(line) = &other_port {
            let text = "Nodes answer DNS queries on port 53, unless they get `--dns-port`.";
            line.check(report, text);
        }
        let mut interfaces = Vec::from_iter(lines.named("interface").flat_map(|it| it.words()));
        interfaces.retain(|name| name != "lo");
        let listens_elsewhere = lines
            .named("listen-address")
            .flat_map(|line| line.words())
            .any(|address| address.parse().is_ok_and(|it: Ipv4Addr| !it.is_loopback()));
        let only_interface = match interfaces.as_slice() {
            [only] if !only.ends_with('*') && !listens_elsewhere => Some(only.clone()),
            _ => None,
        };
        let domains = domains::read(lines, report);
        let serves_tftp = lines.named("enable-tftp").next().is_some();
        let mut has = |name: &str| lines.last_used(name, report).is_some();
        Self {
            serves_dns,
            offers_dns: serves_dns && other_port.is_none(),
            serves_tftp,
            checks_conflicts: !has("no-ping"),
            rapid_commit: has("dhcp-rapid-commit"),
            matching: match has("dhcp-ignore-clid") {
                true => Match::Mac,
                false => Match::Auto,
            },
            keeps_fields: has("dhcp-no-override"),
            interfaces,
            only_interface,
            domains,
        }
    }
}

impl Configuration<'_> {
    /// Reports the lines that need a tag which nothing sets.
    fn check_tags(&mut self, networks: &Networks, report: &mut MigrationReport) {
        for ranges in networks.values() {
            let mut known = self.interfaces_of(ranges);
            known.extend(ranges.iter().flat_map(|range| range.tags.iter().cloned()));
            self.tags.of_networks.extend(known);
        }
        for range in networks.values().flatten() {
            self.tags.check(&range.line, &range.needs, report);
            let mut guessed = range.interfaces(&self.tags);
            if guessed.any(|name| !self.server.interfaces.contains(name)) {
                let text = "Nothing sets its tag, so that is taken for the name of an interface. All clients of the network may use the range.";
                range.line.check(report, text);
            }
        }
        for setting in &self.settings {
            self.tags.check(&setting.line, &setting.needs, report);
        }
        self.tags.check_derived(report);
    }
}

/// The refusal for something that only the old server's interfaces can tell.
fn lacks_server(place: &SourcePlace, what: &str) -> ImportError {
    place.refusal(&format!(
        "dnsmasq takes {what} from its interface; add --server ADDRESS/PREFIX for each of its networks, as `ip address` shows it there"
    ))
}
