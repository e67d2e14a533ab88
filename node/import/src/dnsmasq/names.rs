//! The DNS of dnsmasq, as zones and forwarders. dnsmasq has no zones, so each name goes into the closest domain that
//! the file names, or else into a new zone.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_model::state::parents;
use muster_model::{Object, RecordType, Zone, ZoneRecord};

use super::domains::{Domain, plain};
use super::lines::{DnsmasqLine, Lines};
use super::records::{self, DnsmasqRecord, ForDomains};
use super::system::HostsEntry;
use crate::dhcp::{DOMAIN_NAME, ScopeKey, Subnet};
use crate::report::{MigrationReport, SourcePlace};
use crate::site::plain_name;
use crate::{Import, lookup};

/// More zones than this are a list of names to block, which is not what Muster is for.
const ZONES_MAX: usize = 500;

/// A cluster refuses a zone with more fixed records. Without this limit, all of them would be lost.
const RECORDS_MAX: usize = 10_000;

/// A zone that is being written.
struct Draft {
    zone: Zone,
    /// The statement that has made it, and all that have a part in it.
    place: SourcePlace,
    sources: Vec<SourcePlace>,
    /// The positions of the records of each name.
    by_name: BTreeMap<String, Vec<usize>>,
}

pub struct DnsmasqNames {
    zones: BTreeMap<String, Draft>,
    upstream: Vec<Ipv4Addr>,
    /// The domain of names without one.
    domain: Option<String>,
}

impl DnsmasqNames {
    /// `upstream` are the servers of `resolv.conf`.
    pub fn new(upstream: Vec<Ipv4Addr>) -> Self {
        Self {
            zones: BTreeMap::new(),
            upstream,
            domain: None,
        }
    }

    /// Forwarders come first, because new zones take them over. Subnets must have been read.
    pub fn read(
        &mut self,
        import: &mut Import<'_>,
        lines: &mut Lines,
        domains: &[Domain],
        entries: &[HostsEntry],
    ) {
        let subnets = &import.dhcp.subnets;
        let report = &mut import.report;
        for line in lines.take(&["server", "local"]) {
            self.read_server(&line, report);
        }
        for domain in domains {
            self.read_domain(domain, subnets);
        }
        for entry in entries {
            self.read_entry(entry, report);
        }
        for line in lines.take(&records::LINES) {
            self.read_records(&line, subnets, report);
        }
    }

    /// Findings about the whole server stand at `start`.
    pub fn write(self, import: &mut Import<'_>, domains: &[Domain], start: &SourcePlace) {
        let report = &mut import.report;
        if let Some(domain) = domains.last() {
            let text = "Muster answers only for whole names. Clients must search this domain, as those of DHCP do.";
            // This is about DNS, so it must not name the option that the line decides too.
            let place = domain.line.place.at(domain.line.place.line);
            report.differs(&place, &domain.line.subject(), text);
        } else if !import.dhcp.subnets.is_empty() {
            let text = "dnsmasq resolved the bare names of clients. Muster needs a zone for that, and its name as `domain_name` of the subnets.";
            report.check(start, "no domain", text);
        }
        if self.upstream.is_empty() {
            let text = "The files name no DNS server to ask for other names. Set `dns_forwarders` in the settings.";
            report.check(start, "no server", text);
        }
        import.site.settings.dns_forwarders = self.upstream;
        for mut draft in self.zones.into_values() {
            draft.zone.forwarders.dedup();
            let zone = Object::Zone(draft.zone);
            if import.site.add(zone, &draft.place, report) {
                for source in &draft.sources {
                    report.used(source);
                }
            }
        }
    }

    /// `server=address`, `server=/domain/address`, or `local=/domain/` for a domain that is not forwarded.
    fn read_server(&mut self, line: &DnsmasqLine, report: &mut MigrationReport) {
        let written = ForDomains::parse(line);
        let address = written.value.trim_end_matches("#53");
        let server = lookup::address(address).filter(|it| !it.is_loopback());
        if written.domains.is_empty() && server.is_some() {
            self.upstream.extend(server);
            report.used(&line.place);
        } else if written.are_zones() && (server.is_some() || address.is_empty()) {
            for domain in &written.domains {
                let draft = self.draft_with(domain, Vec::new(), &line.place);
                draft.zone.forwarders.extend(server);
                draft.sources.push(line.place.clone());
            }
        } else {
            let text = "Muster forwards only to port 53 of IPv4 addresses of other hosts.";
            line.left_out(report, &[], text);
        }
    }

    fn read_domain(&mut self, domain: &Domain, subnets: &[Subnet]) {
        let draft = self.draft(&domain.name, &domain.line.place);
        draft.sources.push(domain.line.place.clone());
        if domain.is_local {
            draft.zone.forwarders.clear();
        }
        if domain.addresses.is_none() {
            draft.zone.subnets = None;
        } else if let Some(names) = &mut draft.zone.subnets {
            let reached = subnets.iter().filter(|it| domain.reaches(it.cidr));
            names.extend(reached.map(name_of));
        }
        if domain.addresses.is_none() || self.domain.is_none() {
            self.domain = Some(domain.name.clone());
        }
    }

    fn read_entry(&mut self, entry: &HostsEntry, report: &mut MigrationReport) {
        // Every hosts file has these. They mean nothing to other hosts.
        if entry.address.is_loopback() || entry.address.is_multicast() {
            return;
        }
        for name in entry.names.iter().filter(|it| !it.starts_with("ip6-")) {
            let place = report.statement(&entry.place, name);
            self.add(
                DnsmasqRecord::of_address(name, entry.address),
                &place,
                report,
            );
        }
    }

    fn read_records(
        &mut self,
        line: &DnsmasqLine,
        subnets: &[Subnet],
        report: &mut MigrationReport,
    ) {
        let records = records::of(line, self.domain.as_deref(), report);
        if records.is_empty() {
            line.left_out(report, &[], "Muster has no record of this form.");
        } else if line.name == "address" {
            // No other server is asked for a name below such a domain.
            for domain in ForDomains::parse(line).domains {
                if self.zone_of(&domain).is_none() && self.zones.len() < ZONES_MAX {
                    self.draft_with(&domain, Vec::new(), &line.place);
                }
            }
        }
        for record in records {
            match self.draft_for_pointer(&record, subnets) {
                Some((draft, address)) => {
                    let name = address.to_string();
                    draft.add(name, record, &line.place, report);
                }
                None => self.add(record, &line.place, report),
            }
        }
    }

    /// The innermost zone that a name is in.
    fn zone_of(&self, name: &str) -> Option<&Zone> {
        let draft = parents(name).find_map(|parent| self.zones.get(parent))?;
        Some(&draft.zone)
    }

    /// The zone with this name. A new one asks the servers that dnsmasq would have asked.
    fn draft(&mut self, name: &str, place: &SourcePlace) -> &mut Draft {
        let outer = self.zone_of(name).map(|zone| &zone.forwarders);
        let forwarders = outer.unwrap_or(&self.upstream).clone();
        self.draft_with(name, forwarders, place)
    }

    /// The zone with this name. A new one has these forwarders, and no hosts.
    fn draft_with(
        &mut self,
        name: &str,
        forwarders: Vec<Ipv4Addr>,
        place: &SourcePlace,
    ) -> &mut Draft {
        self.zones.entry(name.to_owned()).or_insert_with(|| Draft {
            zone: Zone {
                name: name.to_owned(),
                subnets: Some(Vec::new()),
                forwarders,
                ..Zone::default()
            },
            place: place.clone(),
            sources: Vec::new(),
            by_name: BTreeMap::new(),
        })
    }

    /// For a PTR record of an address in a subnet, the zone that answers for that address. Nodes choose it as here.
    fn draft_for_pointer(
        &mut self,
        record: &DnsmasqRecord,
        subnets: &[Subnet],
    ) -> Option<(&mut Draft, Ipv4Addr)> {
        let address = record.named_address()?;
        let subnet = subnets.iter().find(|it| it.cidr.contains(&address))?;
        let name = name_of(subnet);
        let domain = subnet.scope.values.get(&ScopeKey::Option(DOMAIN_NAME));
        let covering = self.zones.values_mut().filter(|draft| {
            let listed = draft.zone.subnets.as_ref();
            listed.is_none_or(|names| names.contains(&name))
        });
        let closest = covering.min_by_key(|draft| {
            let is_its_domain = domain.is_some_and(|it| it == draft.zone.name.as_bytes());
            (draft.zone.subnets.is_none(), !is_its_domain)
        });
        Some((closest?, address))
    }

    fn add(&mut self, record: DnsmasqRecord, place: &SourcePlace, report: &mut MigrationReport) {
        let name = match &self.domain {
            _ if record.name.contains('.') => plain(&record.name),
            Some(domain) => format!("{}.{domain}", plain(&record.name)),
            None => {
                let text = "This name has no domain, and the site has none. Add it to a zone.";
                report.left_out(place, &record.name, text);
                return;
            }
        };
        let zone = match self.zone_of(&name) {
            Some(zone) => zone.name.clone(),
            None if self.zones.len() < ZONES_MAX => new_zone(&name, record.record_type).to_owned(),
            None => {
                let text = format!(
                    "There are more than {ZONES_MAX} zones. Keep such lists on a forwarder."
                );
                report.left_out(place, &name, text);
                return;
            }
        };
        let relative = name.strip_suffix(&format!(".{zone}"));
        let relative = relative.unwrap_or(ZoneRecord::APEX).to_owned();
        let draft = self.draft(&zone, place);
        draft.add(relative, record, place, report);
    }
}

impl Draft {
    /// `name` is that of the record in this zone.
    fn add(
        &mut self,
        name: String,
        written: DnsmasqRecord,
        place: &SourcePlace,
        report: &mut MigrationReport,
    ) {
        let record = ZoneRecord {
            name,
            record_type: written.record_type,
            value: written.value,
        };
        if let Some(text) = self.against(&record) {
            report.left_out(place, &written.name, text);
            return;
        }
        self.sources.push(place.clone());
        if !self.namesakes(&record.name).any(|other| *other == record) {
            let positions = self.by_name.entry(record.name.clone()).or_default();
            positions.push(self.zone.records.len());
            self.zone.records.push(record);
        }
    }

    /// Why the zone cannot have a record. dnsmasq takes more than DNS allows.
    fn against(&self, record: &ZoneRecord) -> Option<String> {
        if let Some((_, why)) = record.against(&self.zone.name) {
            return Some(format!("The record is left out: {why}."));
        }
        if self.zone.records.len() >= RECORDS_MAX {
            return Some(format!("A zone has at most {RECORDS_MAX} fixed records."));
        }
        // RFC 1034 §3.6.2.
        let clashes = |other: &ZoneRecord| {
            other != record && [other.record_type, record.record_type].contains(&RecordType::Cname)
        };
        let text = "The name has an alias and another record. The later one is left out.";
        let mut namesakes = self.namesakes(&record.name);
        namesakes.any(clashes).then(|| text.to_owned())
    }

    fn namesakes(&self, name: &str) -> impl Iterator<Item = &ZoneRecord> {
        let positions = self.by_name.get(name).into_iter().flatten();
        positions.filter_map(|at| self.zone.records.get(*at))
    }
}

/// The name that the writer gives to a subnet.
fn name_of(subnet: &Subnet) -> String {
    plain_name(&subnet.cidr.to_string())
}

/// The zone for a name that is in none: its parent, unless that is a top-level domain. An alias cannot be a zone itself.
fn new_zone(name: &str, record_type: RecordType) -> &str {
    match name.split_once('.') {
        Some((_, parent)) if parent.contains('.') || record_type == RecordType::Cname => parent,
        _ => name,
    }
}
