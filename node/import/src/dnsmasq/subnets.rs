//! The ranges of one network become a subnet, with all that its clients get.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use muster_input::options::has_addresses;

use super::options::ITSELF;
use super::precedence::{self, Precedence};
use super::ranges::{self, Admitting, Mode, Range};
use super::{Configuration, domains, lacks_server};
use crate::dhcp::clients::Clients;
use crate::dhcp::{
    BOOT_FILE, DNS_SERVERS, OldDhcpService, ROUTERS, SERVER_NAME, Scope, ScopeKey, ScopeRule,
    Subnet, Values,
};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, ImportError};

impl Configuration<'_> {
    pub fn subnet(
        &self,
        import: &mut Import<'_>,
        network: Ipv4Net,
        ranges: &[Range],
    ) -> Result<Subnet, ImportError> {
        let report = &mut import.report;
        let interfaces = self.interfaces_of(ranges).into_iter();
        let mut own = BTreeMap::from_iter(interfaces.map(|name| (name, Clients::EVERYONE)));
        let early = self.tags.in_network(network, own.clone(), report);

        // A subnet is a proxy for all or for none. Beside other ranges, that of a proxy stays unmarked.
        let is_proxy = ranges.iter().all(|range| range.mode == Mode::Proxy);
        let mut served = Vec::new();
        for range in ranges
            .iter()
            .filter(|it| is_proxy || it.mode != Mode::Proxy)
        {
            let clients = early.fitting(&range.needs);
            served.push(Admitting { range, clients });
        }
        let members = members(&served);
        add_tags_of_ranges(&mut own, &served, &members);
        let all = self.tags.in_network(network, own, report);
        let precedence = Precedence {
            settings: &self.settings,
            early: &early,
            all: &all,
        };

        let mut subnet = self.empty_subnet(network, is_proxy, &served);
        if is_proxy {
            subnet.scope = precedence::scope(precedence.for_proxy());
            report_proxies(&served, report);
        } else {
            let mut rules = precedence.for_addresses(report);
            rules.extend(domains::rules(&self.server.domains, network, report));
            rules.extend(lease_times(&served, &members));
            rules.extend(self.without_range(network, &served));
            subnet.scope = precedence::scope(rules);
            self.report_unlike(&served, report);
            self.add_defaults(import, &mut subnet);
            self.add_next_server(import, &mut subnet);
        }
        put_in_server(import, &mut subnet)?;
        Ok(subnet)
    }

    /// The names of the interface on which the requests of a network arrive, as far as the file tells them.
    pub fn interfaces_of(&self, ranges: &[Range]) -> BTreeSet<String> {
        let mut names = BTreeSet::from_iter(self.server.only_interface.clone());
        for range in ranges {
            names.extend(range.interfaces(&self.tags).cloned());
            // Old files begin a range with the name of its interface.
            let listed = &self.server.interfaces;
            names.extend(range.tags.iter().filter(|it| listed.contains(it)).cloned());
        }
        names
    }

    /// It has its pools, but gives nothing else yet.
    fn empty_subnet(&self, network: Ipv4Net, is_proxy: bool, served: &[Admitting<'_>]) -> Subnet {
        let service = match is_proxy {
            true => OldDhcpService::Proxy,
            false => OldDhcpService::Addresses,
        };
        let place = served.first().map(|first| first.range.line.place.clone());
        let mut subnet = Subnet::new(network, service, place.unwrap_or_default());
        subnet.checks_conflicts = self.server.checks_conflicts;
        subnet.rapid_commit = self.server.rapid_commit;
        subnet.matching = self.server.matching;
        for Admitting { range, clients } in served {
            if let Some(pool) = range.pool() {
                let place = range.line.place.clone();
                subnet.pools.push((pool, clients.clone(), place));
            }
        }
        subnet
    }

    fn has_hosts(&self, first: Ipv4Addr, last: Ipv4Addr) -> bool {
        self.reserved.range(first..=last).next().is_some()
    }

    /// Even a host with an address gets no answer unless some range admits it.
    fn without_range(&self, network: Ipv4Net, served: &[Admitting<'_>]) -> Option<ScopeRule> {
        // A range for nobody is reported. Its condition may be one that Muster cannot say, so the hosts are spared.
        let is_unsure = served.iter().any(|it| it.clients == Clients::NOBODY);
        if is_unsure || !self.has_hosts(network.network(), network.broadcast()) {
            return None;
        }
        let excluded = served.iter().map(|it| it.clients.clone().negated());
        Some(ScopeRule {
            name: Some("without-range".to_owned()),
            clients: excluded.fold(Clients::reserved(), Clients::and),
            values: Values::from([(ScopeKey::Ignore, vec![1])]),
            place: SourcePlace::default(),
        })
    }

    /// In dnsmasq the lease time and the tag go with the address, in Muster with the client.
    fn report_unlike(&self, served: &[Admitting<'_>], report: &mut MigrationReport) {
        let for_hosts = ranges::order_for_hosts(served).first().copied();
        for (at, Admitting { range, clients }) in served.iter().enumerate() {
            let Some(pool) = range.pool() else {
                continue;
            };
            let mut earlier = served.iter().take(at);
            let first = earlier.find(|it| it.range.pool().is_some() && it.clients == *clients);
            if let Some(first) = first {
                let text = "Its clients get the lease time and the tag of the first range that is for them.";
                report_difference(range, first.range, text, report);
            }
            if let Some(usual) = for_hosts.and_then(|at| served.get(at))
                && self.has_hosts(pool.first, pool.last)
            {
                let text = "Hosts with an address in this range get the lease time and the tag of those outside of it.";
                report_difference(range, usual.range, text, report);
            }
        }
    }

    /// dnsmasq names itself as router and DNS server, unless its lines name others.
    fn add_defaults(&self, import: &mut Import<'_>, subnet: &mut Subnet) {
        let servers = &import.options.server;
        let is_relayed = !servers.is_empty() && on_link(servers, subnet.cidr).is_none();
        let values = &mut subnet.scope.values;
        if !is_relayed {
            values
                .entry(ScopeKey::Option(ROUTERS))
                .or_insert(ITSELF.into());
        } else if !values.contains_key(&ScopeKey::Option(ROUTERS)) {
            let text = "dnsmasq gave the address of the relay as router, and the files do not have it. Set `routers`.";
            let fields = [Field::Option(ROUTERS)];
            let subject = subnet.cidr.to_string();
            let report = &mut import.report;
            report.note(FindingKind::Differs, &fields, &subnet.place, &subject, text);
        }
        if self.server.offers_dns {
            let key = ScopeKey::Option(DNS_SERVERS);
            values.entry(key).or_insert(ITSELF.into());
        }
    }

    /// dnsmasq names itself as next server in every reply, unless a line names another. Option 66 does not change this.
    /// Where nothing shows that clients load from it, the subnet is not tied to a server that may go away.
    fn add_next_server(&self, import: &mut Import<'_>, subnet: &mut Subnet) {
        let Scope { values, rules } = &mut subnet.scope;
        if values.contains_key(&ScopeKey::NextServer) {
            return;
        }
        let has_file =
            lacks_boot_server(values) || rules.iter().any(|rule| lacks_boot_server(&rule.values));
        if has_file || self.server.serves_tftp && !import.options.server.is_empty() {
            values.insert(ScopeKey::NextServer, ITSELF.into());
            return;
        }
        let (kind, text) = if self.server.serves_tftp {
            let text = "dnsmasq named itself as next server, and the files do not have its address. Set `next_server`, or import again with --server.";
            (FindingKind::Differs, text)
        } else {
            let text = "dnsmasq named itself as next server even to clients without a boot file. If they load from another TFTP server on its host, set `next_server`.";
            (FindingKind::Check, text)
        };
        let subject = subnet.cidr.to_string();
        let report = &mut import.report;
        report.note(kind, &[Field::NextServer], &subnet.place, &subject, text);
    }
}

/// For each range its clients. If all ranges are alike, they need not be told apart.
fn members(served: &[Admitting<'_>]) -> Vec<Clients> {
    let mut pairs = served.iter().zip(served.iter().skip(1));
    match pairs.all(|(one, next)| one.range.is_like(next.range)) {
        true => vec![Clients::EVERYONE; served.len()],
        false => ranges::members(served),
    }
}

fn add_tags_of_ranges(
    own: &mut BTreeMap<String, Clients>,
    served: &[Admitting<'_>],
    members: &[Clients],
) {
    for (admitting, clients) in served.iter().zip(members) {
        for tag in &admitting.range.tags {
            let clients = match served.iter().all(|it| it.range.tags.contains(tag)) {
                true => Clients::EVERYONE,
                false => clients.clone(),
            };
            let earlier = own.remove(tag).unwrap_or(Clients::NOBODY);
            own.insert(tag.clone(), earlier.or(clients));
        }
    }
}

/// The subnet gets the lease time of its first pool for all, and other times go into classes.
fn lease_times(served: &[Admitting<'_>], members: &[Clients]) -> Vec<ScopeRule> {
    let is_open_pool = |it: &&Admitting<'_>| it.range.pool().is_some() && it.range.needs.is_empty();
    let usual = served.iter().find(is_open_pool).or(served.first());
    let usual_secs = usual.map(|it| it.range.lease_secs);
    let mut rules = Vec::new();
    for (Admitting { range, .. }, clients) in served.iter().zip(members) {
        let place = range.line.place.clone();
        let mut values = Values::new();
        values.set(
            ScopeKey::LeaseSecs,
            range.lease_secs.to_be_bytes().into(),
            &place,
        );
        rules.push(ScopeRule {
            name: range.tags.first().cloned(),
            clients: match Some(range.lease_secs) == usual_secs {
                true => Clients::EVERYONE,
                false => clients.clone(),
            },
            values,
            place,
        });
    }
    rules.sort_by_key(|rule| rule.clients == Clients::EVERYONE);
    rules
}

/// Says what clients of a range get otherwise, because Muster treats them as those of another.
fn report_difference(range: &Range, other: &Range, text: &str, report: &mut MigrationReport) {
    let mut fields = Vec::new();
    if range.lease_secs != other.lease_secs {
        fields.push(Field::LeaseTime);
    }
    if range.tags != other.tags {
        fields.extend([Field::AnyOption, Field::File, Field::NextServer]);
    }
    if !fields.is_empty() {
        range.line.differs(report, &fields, text);
    }
}

/// The subnet stands for all these ranges.
fn report_proxies(served: &[Admitting<'_>], report: &mut MigrationReport) {
    for Admitting { range, clients } in served {
        report.used(&range.line.place);
        if *clients != Clients::EVERYONE {
            let text = "Muster is a proxy for all clients of the network, whatever tags they have.";
            range.line.differs(report, &[Field::Answer], text);
        }
    }
}

fn lacks_boot_server(values: &Values) -> bool {
    let file = values.get(&ScopeKey::Option(BOOT_FILE));
    file.is_some_and(|it| !it.is_empty()) && !values.contains_key(&ScopeKey::NextServer)
}

/// The old server's address in a network.
fn on_link(servers: &[Ipv4Net], network: Ipv4Net) -> Option<Ipv4Addr> {
    let mut addresses = servers.iter().map(Ipv4Net::addr);
    addresses.find(|address| network.contains(address))
}

/// Puts the old server's address in the place of `0.0.0.0`, and says what it is then still needed for.
fn put_in_server(import: &mut Import<'_>, subnet: &mut Subnet) -> Result<(), ImportError> {
    let servers = &import.options.server;
    let own = on_link(servers, subnet.cidr).or(servers.first().map(Ipv4Net::addr));
    let mut keys = BTreeSet::new();
    let of_rules = subnet.scope.rules.iter_mut().map(|rule| &mut rule.values);
    for values in of_rules.chain([&mut subnet.scope.values]) {
        keys.extend(replace_itself(values, own.unwrap_or(Ipv4Addr::UNSPECIFIED)));
    }
    if own.is_none() && !keys.is_empty() {
        let what = "the router, DNS server or boot server of this range";
        return Err(lacks_server(&subnet.place, what));
    }
    for key in keys {
        let text = match key {
            ScopeKey::Option(ROUTERS) => {
                "The old server is the router here. It must stay up, and keep its address."
            }
            ScopeKey::Option(DNS_SERVERS) => {
                "Clients ask the old server's address for names. Make it a virtual IP, or set `dns_servers` to the nodes."
            }
            _ => continue,
        };
        let subject = subnet.cidr.to_string();
        let report = &mut import.report;
        report.note(
            FindingKind::Check,
            &[key.field()],
            &subnet.place,
            &subject,
            text,
        );
    }
    Ok(())
}

/// Returns the keys whose values have changed.
fn replace_itself(values: &mut Values, own: Ipv4Addr) -> Vec<ScopeKey> {
    let mut changed = Vec::new();
    for (key, value) in values.iter_mut() {
        if *key == ScopeKey::Option(SERVER_NAME) && *value == ITSELF {
            *value = own.to_string().into_bytes();
            changed.push(*key);
        }
        let is_list = matches!(key, ScopeKey::Option(code) if has_addresses(*code));
        if !is_list && *key != ScopeKey::NextServer {
            continue;
        }
        let (addresses, _) = value.as_chunks_mut::<4>();
        for address in addresses.iter_mut().filter(|it| **it == ITSELF) {
            *address = own.octets();
            changed.push(*key);
        }
    }
    changed
}
