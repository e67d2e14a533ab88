//! Turns the dynamic DNS updates of dhcpd and Kea into zones that publish. These are paused, because the old server owns
//! the names until the switch.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use ipnet::Ipv4Net;
use muster_client::guard;
use muster_model::state::parents;
use muster_model::{Object, PublishMode, Subnet, TsigAlgorithm, Zone};

use crate::dhcp::{DOMAIN_NAME, Dhcp, ImportedHost, ScopeKey};
use crate::report::{MigrationReport, SourcePlace};
use crate::site::ImportedSite;

pub const DNS_PORT: u16 = 53;

/// What the old server sends to DNS servers.
#[derive(Default)]
pub struct DnsUpdates {
    pub senders: Vec<Sender>,
    pub targets: Vec<UpdatedZone>,
    /// The `ddns-hostname` of dhcpd's hosts.
    pub host_names: BTreeMap<HostDeclaration, String>,
}

/// The file, the line and the name of a `host`.
pub type HostDeclaration = (String, usize, String);

/// A subnet whose clients get names in DNS.
pub struct Sender {
    pub cidr: Ipv4Net,
    /// Default: the domain that its clients are told.
    pub domain: Option<String>,
    pub ttl_secs: Option<u32>,
    /// Whether it sends no PTR records.
    pub is_forward_only: bool,
    /// Its line, and not its statement: a finding about DNS changes nothing that DHCP clients get.
    pub place: SourcePlace,
}

/// A forward or a reverse zone on a DNS server.
pub struct UpdatedZone {
    /// As [`domain`] returns it.
    pub domain: String,
    pub servers: Vec<SocketAddr>,
    pub key: Option<TsigKey>,
    pub place: SourcePlace,
}

#[derive(Clone, PartialEq, Eq)]
pub struct TsigKey {
    pub name: String,
    pub algorithm: String,
    pub secret: String,
}

/// A domain as Muster writes it.
pub fn domain(text: &str) -> String {
    text.trim_matches('.').to_ascii_lowercase()
}

impl DnsUpdates {
    /// Gives the subnets without a domain of their own the one that their clients are told.
    pub fn take_domains_from(&mut self, dhcp: &Dhcp) {
        let subnets: BTreeMap<_, _> = dhcp
            .subnets
            .iter()
            .map(|subnet| (subnet.cidr, &subnet.scope))
            .collect();
        for sender in self
            .senders
            .iter_mut()
            .filter(|sender| sender.domain.is_none())
        {
            let mut scopes = subnets
                .get(&sender.cidr)
                .copied()
                .into_iter()
                .chain([&dhcp.global]);
            let told = scopes.find_map(|scope| scope.values.get(&ScopeKey::Option(DOMAIN_NAME)));
            sender.domain = told.map(|name| String::from_utf8_lossy(name).into_owned());
        }
    }

    /// Reports a host that has a name in DNS and no address. Muster would take the name that its client sends.
    pub fn report_lost_name(&self, host: &ImportedHost, report: &mut MigrationReport) {
        let is_lost = host.addresses.is_empty() && !self.senders.is_empty();
        let name = host.dns_name.as_ref().or(host.owner.name.as_ref());
        if let Some(name) = name.filter(|_| is_lost) {
            let text = "This host has no address, so DNS gets the name that its client sends, and not this one. To keep \
                        the name, reserve an address for the host, or add it as a machine.";
            report.differs(&host.place.at(host.place.line), name, text);
        }
    }

    /// Adds a zone for each domain, after the subnets. `own_address` is that of the old server, if it is known.
    pub fn write(
        self,
        own_address: Option<IpAddr>,
        site: &mut ImportedSite,
        report: &mut MigrationReport,
    ) {
        let mut zones = Vec::new();
        for (name, (subnets, senders)) in self.subnets_by_domain(site, report) {
            let Some(Sender { place, .. }) = senders.first() else {
                continue;
            };
            let Some(target) = parents(&name).find_map(|parent| self.target(parent)) else {
                let text = format!(
                    "The files name no DNS server for {name}. To publish its names, write a zone with `update_servers`."
                );
                report.left_out(place, &format!("DNS updates for {name}"), text);
                continue;
            };
            let mut zone = Zone {
                name,
                subnets: Some(subnets),
                ttl_secs: senders.iter().filter_map(|sender| sender.ttl_secs).min(),
                publish: Some(PublishMode::Paused),
                ..Zone::default()
            };
            let lacks = target.fill(&mut zone, own_address);
            let is_forward_only = senders.iter().all(|sender| sender.is_forward_only);
            for sender in senders {
                sender.report_differences(&zone, is_forward_only, report);
            }
            Self::tell_next_steps(&zone, is_forward_only, target, &lacks, report);
            site.add(Object::Zone(zone), &target.place, report);
            zones.push(target);
        }
        self.report_other_targets(&zones, report);
    }

    fn target(&self, domain: &str) -> Option<&UpdatedZone> {
        self.targets.iter().find(|target| target.domain == domain)
    }

    fn subnets_by_domain(
        &self,
        site: &ImportedSite,
        report: &mut MigrationReport,
    ) -> BTreeMap<String, (Vec<String>, Vec<&Sender>)> {
        let subnets = site.state().all::<Subnet>();
        let subnets: BTreeMap<_, _> = subnets.map(|subnet| (subnet.cidr, subnet)).collect();
        let mut by_domain: BTreeMap<_, (Vec<_>, Vec<_>)> = BTreeMap::new();
        for sender in &self.senders {
            let Some(subnet) = subnets.get(&sender.cidr) else {
                continue;
            };
            let name = sender.domain.as_deref().map(domain);
            match name.filter(|name| !name.is_empty()) {
                Some(name) => {
                    let (names, senders) = by_domain.entry(name).or_default();
                    senders.push(sender);
                    names.push(subnet.name.clone());
                }
                None => report.left_out(
                    &sender.place,
                    &format!("DNS updates for {}", sender.cidr),
                    "Its clients have no domain, and in Muster they cannot choose one. Add the subnet to a zone.",
                ),
            }
        }
        by_domain
    }

    fn tell_next_steps(
        zone: &Zone,
        is_forward_only: bool,
        target: &UpdatedZone,
        lacks: &[String],
        report: &mut MigrationReport,
    ) {
        let subject = format!("DNS updates for {}", zone.name);
        if !lacks.is_empty() {
            let text = format!(
                "{} The zone is written without `update_servers`, `tsig_key` and `tsig_secret`; add them.",
                lacks.join(" ")
            );
            report.left_out(&target.place, &subject, text);
        }
        let mode = if is_forward_only { "forward" } else { "all" };
        let text = format!(
            "The zone is paused. `muster zones adopt ZONE --dry-run` lists the names that Muster can take over, and the \
             rights that the key lacks. Just before the cutover, run it without `--dry-run`, and then set `publish: {mode}`. \
             Muster also publishes the names of reservations, machines and nodes."
        );
        report.check(&target.place, &subject, text);
    }

    /// Muster finds the reverse zones by itself, but only on the servers of the forward zone.
    fn report_other_targets(&self, used: &[&UpdatedZone], report: &mut MigrationReport) {
        for target in &self.targets {
            let subject = format!("zone {}", target.domain);
            let has_same_server =
                |used: &&UpdatedZone| used.servers == target.servers && used.key == target.key;
            report.used(&target.place);
            if !target.domain.ends_with(".arpa") {
                if used.iter().all(|used| used.domain != target.domain) {
                    let text =
                        "No subnet has its names in this zone, so Muster publishes nothing there.";
                    report.left_out(&target.place, &subject, text);
                }
            } else if !used.iter().any(has_same_server) {
                let text = "Muster sends PTR records to the servers of the forward zone, with its key. Allow that there.";
                report.differs(&target.place, &subject, text);
            }
        }
    }
}

impl Sender {
    /// A zone has one TTL and one mode for all its subnets.
    fn report_differences(&self, zone: &Zone, is_forward_only: bool, report: &mut MigrationReport) {
        let subject = format!("DNS updates for {}", self.cidr);
        if let Some(secs) = zone.ttl_secs.filter(|secs| self.ttl_secs != Some(*secs)) {
            let text = format!(
                "All records of {} get the TTL {secs}, the shortest `ddns-ttl` of its subnets.",
                zone.name
            );
            report.differs(&self.place, &subject, text);
        }
        if self.is_forward_only && !is_forward_only {
            let text = format!(
                "Its addresses get PTR records too, because those of other subnets in {} do.",
                zone.name
            );
            report.differs(&self.place, &subject, text);
        }
    }
}

impl UpdatedZone {
    /// Gives a zone the servers and the key, or says why Muster cannot use them.
    fn fill(&self, zone: &mut Zone, own_address: Option<IpAddr>) -> Vec<String> {
        match (self.usable_servers(own_address), self.usable_key()) {
            (Ok(servers), Ok((key, algorithm))) => {
                zone.update_servers = servers;
                zone.tsig_key = Some(key.name.clone());
                zone.tsig_algorithm = Some(algorithm);
                zone.tsig_secret = Some(key.secret.clone());
                Vec::new()
            }
            (servers, key) => servers.err().into_iter().chain(key.err()).collect(),
        }
    }

    fn usable_servers(&self, own_address: Option<IpAddr>) -> Result<Vec<String>, String> {
        if self.servers.is_empty() {
            return Err("The address of its DNS server is not known.".to_owned());
        }
        let written = |server: &SocketAddr| {
            let own = own_address.filter(|_| server.ip().is_loopback());
            let address = own.unwrap_or(server.ip());
            guard::check(address).map_err(|_| {
                format!("Nodes cannot reach its DNS server at {address}; --server gives the old server's own address.")
            })?;
            Ok(match server.port() {
                DNS_PORT => address.to_string(),
                port => SocketAddr::new(address, port).to_string(),
            })
        };
        self.servers.iter().map(written).collect()
    }

    fn usable_key(&self) -> Result<(&TsigKey, TsigAlgorithm), String> {
        const ADVICE: &str = "Make a key with `tsig-keygen`, and allow it on the DNS server.";
        let key = self.key.as_ref().filter(|key| !key.secret.is_empty());
        let key = key.ok_or_else(|| {
            format!(
                "The files have no key with a secret for it, and Muster signs all updates. {ADVICE}"
            )
        })?;
        // dhcpd also has the long names, such as HMAC-MD5.SIG-ALG.REG.INT.
        let name = domain(key.algorithm.split('.').next().unwrap_or_default());
        let algorithm = serde_json::from_value(name.as_str().into())
            .map_err(|_| format!("Muster does not sign with the algorithm `{name}`. {ADVICE}"))?;
        Ok((key, algorithm))
    }
}
