//! All names by which a machine is called: its own, those of its OS, and those that it has in DNS.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::host_names::{first_label, os_host_name, with_os_label};
use crate::state::table::State;
use crate::{Machine, Object, RecordType, RecordValue, Timestamp, Zone, ZoneRecord, is_host_name};

/// The param with the domain of an OS.
const DOMAIN: &str = "domain";

impl State {
    /// The names of a machine in lower case, its own one first. Of the others, those that stand for another host are left out.
    pub fn machine_names(&self, machine: &Machine, now: Timestamp) -> Vec<String> {
        let found = self.machine_addresses(machine, now);
        let addresses = Vec::from_iter(found.iter().map(|found| found.address));
        let reservations = found
            .iter()
            .filter_map(|it| self.reservation_at(it.ipv4()?));
        let hosts = reservations.filter_map(|it| it.name.as_deref());
        let in_zones = [machine.name.as_str()].into_iter().chain(hosts);
        let in_zones = in_zones.flat_map(|name| self.names_in_zones(name));
        let is_served = |name: &String| self.stands_for(name, &addresses, now) == Some(true);
        // A resolver completes a short name with a zone.
        let is_of_other_host =
            |name: &String| self.stands_for(name, &addresses, now) == Some(false);

        let mut names = vec![machine.name.to_ascii_lowercase()];
        names.extend(self.os_names(machine).into_iter().filter(|name| {
            match self.stands_for(name, &addresses, now) {
                Some(is_own) => is_own,
                None => {
                    !self.may_be_of_other_machine(name, machine)
                        && (name.contains('.')
                            || !self.names_in_zones(name).iter().any(is_of_other_host))
                }
            }
        }));
        names.extend(in_zones.filter(is_served));
        let mut targets = names.clone();
        // A CNAME can point to another one.
        while !targets.is_empty() {
            let aliases = self
                .all::<Zone>()
                .flat_map(|zone| zone.aliases_of(&targets));
            targets = aliases.filter(|alias| !names.contains(alias)).collect();
            names.extend(targets.iter().cloned());
        }
        let mut seen = BTreeSet::new();
        names.retain(|name| is_host_name(name) && seen.insert(name.clone()));
        names
    }

    /// The names that a host with this name would have in the zones, also in the spelling of its OS.
    pub fn names_in_zones(&self, name: &str) -> Vec<String> {
        let zones = self.all::<Zone>().filter(|zone| zone.has_hosts());
        let names = zones.filter_map(|zone| self.name_in(zone, name));
        names
            .flat_map(|name| [with_os_label(&name), name])
            .collect()
    }

    /// The host name of the OS, alone and with its domain. Installers take that from the machine's name or else from the
    /// param (`common/domain`), and a cloud image from the subnet. The param of a claim does not count, or a tenant
    /// could put its host key under the name of a host in any domain.
    fn os_names(&self, machine: &Machine) -> Vec<String> {
        let host = os_host_name(&machine.name);
        let param = self.plain_param_without_claim(Some(machine), self.install_param(DOMAIN));
        let of_subnet = || {
            let mut leases = self.leases_on_nics(machine);
            leases.find_map(|lease| self.subnet(&lease.subnet)?.domain_name.as_deref())
        };
        let domains = match machine.name.split_once('.') {
            Some((_, own)) => [Some(own), None],
            None => [param.and_then(|it| it.as_str()), of_subnet()],
        };
        let domains = domains.into_iter().flatten();
        let whole = domains.map(|domain| format!("{host}.{}", domain.to_ascii_lowercase()));
        [host.clone()].into_iter().chain(whole).collect()
    }

    /// Whether the nodes answer for a name with one of these addresses. None if they have no record for it.
    fn stands_for(&self, name: &str, addresses: &[IpAddr], now: Timestamp) -> Option<bool> {
        let records = self.records_by_site(self.zone_of(name)?, name, None, now)?;
        let is_one = |record: &RecordValue| match record {
            RecordValue::A(address) => addresses.contains(&IpAddr::V4(*address)),
            RecordValue::Aaaa(address) => addresses.contains(&IpAddr::V6(*address)),
            _ => false,
        };
        (!records.is_empty()).then(|| records.iter().any(is_one))
    }

    /// `web1.a.example` and `web1.b.example` share `web1`, and `gpu_01` must not pass for `gpu-01`.
    fn may_be_of_other_machine(&self, name: &str, machine: &Machine) -> bool {
        let namesakes = self.host_names.objects(first_label(name));
        let mut namesakes = namesakes.filter_map(|(kind, key)| self.object(kind, key));
        namesakes.any(|record| match &record.object {
            Object::Machine(other) if other.uuid != machine.uuid => {
                self.os_names(other).iter().any(|own| own == name)
            }
            _ => false,
        })
    }
}

impl Zone {
    /// The names of the CNAME records that point to one of these names.
    pub fn aliases_of(&self, names: &[String]) -> Vec<String> {
        let aliases = self
            .records_to(names)
            .filter(|record| record.record_type == RecordType::Cname);
        aliases.map(|record| record.name_in(&self.name)).collect()
    }

    /// The CNAME, MX and SRV records that point to one of these names.
    pub fn records_to(&self, names: &[String]) -> impl Iterator<Item = &ZoneRecord> {
        // A zone can have thousands of records, so only those are read that end with a name with the right label.
        let may_fit = move |record: &&ZoneRecord| {
            let label = first_label(
                record
                    .value
                    .split_whitespace()
                    .next_back()
                    .unwrap_or_default(),
            );
            names
                .iter()
                .any(|name| first_label(name).eq_ignore_ascii_case(label))
        };
        self.records
            .iter()
            .filter(may_fit)
            .filter(move |record| match record.read(&self.name) {
                Ok(
                    RecordValue::Cname(target)
                    | RecordValue::Mx(_, target)
                    | RecordValue::Srv(_, target),
                ) => names.iter().any(|name| name.eq_ignore_ascii_case(&target)),
                _ => false,
            })
    }
}
