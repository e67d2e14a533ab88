//! Reads reservations, and finds the subnets in which the global ones count.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use muster_model::{Mac, Octets, Reservation, TextOctets};

use super::networks::{KeaNetwork, KeaNetworkReader, Settings};
use super::{fields, options};
use crate::dhcp::{HOST_NAME, ImportedHost, ScopeKey, values};
use crate::record::SourceObject;
use crate::report::{Field, FindingKind, MigrationReport};
use crate::{lookup, site};

/// The fields that say whom a reservation is for. It has one of them.
const IDENTIFIERS: [&str; 5] = ["hw-address", "client-id", "circuit-id", "duid", "flex-id"];

/// A reservation of Kea. It need not have an address.
#[derive(Clone)]
pub struct Reserved {
    pub host: ImportedHost,
    /// What the report calls it.
    pub subject: String,
    pub classes: Vec<String>,
    /// In a shared network Kea adds the classes of a reservation only when it has chosen the address.
    pub joins_late: bool,
}

/// The group of the hosts that join a class late.
pub fn late_group(class: &str) -> String {
    format!("{class}-in-shared-network")
}

impl Reserved {
    pub fn address(&self) -> Option<Ipv4Addr> {
        self.host.addresses.first().copied()
    }

    /// Its MAC, if it has no address.
    pub fn roaming_mac(&self) -> Option<Mac> {
        self.host
            .owner
            .mac
            .filter(|_| self.host.addresses.is_empty())
    }

    /// The groups that stand for its classes.
    pub fn groups(&self) -> Vec<String> {
        let group = |class: &String| {
            if self.joins_late {
                late_group(class)
            } else {
                class.clone()
            }
        };
        self.classes.iter().map(group).collect()
    }

    pub fn note(
        &self,
        kind: FindingKind,
        fields: &[Field],
        text: &str,
        report: &mut MigrationReport,
    ) {
        report.note(kind, fields, &self.host.place, &self.subject, text);
    }

    pub fn report_as_ignored(&self, report: &mut MigrationReport) {
        let text = "Kea does not use this reservation, so it is left out. See `reservations-global`, \
            `reservations-in-subnet` and `host-reservation-identifiers`.";
        self.note(FindingKind::Check, &[], text, report);
        report.used(&self.host.place);
        fields::mark_unused(&self.host.scope.values, report);
    }
}

/// None if the report says why there is none.
pub fn read(
    mut record: SourceObject,
    settings: &Settings,
    reader: &mut KeaNetworkReader<'_, '_>,
) -> Option<Reserved> {
    let is_searched = |name: &String| record.has(name);
    let is_used = reader.identifiers.is_empty() || reader.identifiers.iter().any(is_searched);
    let subject = subject_of(&record);
    let Some(mut host) = identified(&mut record, &subject, &mut reader.import.report) else {
        record.discard(&mut reader.import.report);
        return None;
    };
    host.owner.description = record.text("comment");
    host.owner.name = record
        .text("hostname")
        .map(|name| qualified(&name, settings.suffix.as_deref()));
    let values = &mut host.scope.values;
    values.add(options::read(&mut record, reader.defined, reader.import));
    let report = &mut reader.import.report;
    values.add(fields::values(&mut record, false, report));
    // In Kea the name overrides the option.
    if let Some(name) = &host.owner.name
        && let Some(option) = values.get_mut(&ScopeKey::Option(HOST_NAME))
    {
        *option = name.clone().into_bytes();
    }
    let reserved = Reserved {
        host,
        subject,
        classes: record.texts("client-classes"),
        joins_late: settings.shared_network.is_some(),
    };
    fields::finish(record, report);
    if !is_used {
        reserved.report_as_ignored(report);
    }
    is_used.then_some(reserved)
}

fn subject_of(record: &SourceObject) -> String {
    let text_in = |name: &str| record.peek(name).filter(|text| !text.is_empty());
    let mut names = ["ip-address", "hostname"].into_iter().chain(IDENTIFIERS);
    format!(
        "reservation {}",
        names.find_map(text_in).unwrap_or_default()
    )
}

/// A host with its owner and its address. None if Muster cannot tell its client from others.
fn identified(
    record: &mut SourceObject,
    subject: &str,
    report: &mut MigrationReport,
) -> Option<ImportedHost> {
    let place = record.place.clone();
    report.decides(&place, &[Field::Everything]);
    let mut addresses = Vec::new();
    if let Some(text) = record.text("ip-address") {
        let Some(address) = lookup::address(&text) else {
            report.old_server_refuses(
                &place,
                subject,
                "This is no IPv4 address, so the reservation is left out.",
            );
            return None;
        };
        if !address.is_unspecified() {
            addresses.push(address);
        }
    }
    let owner = Reservation {
        mac: record
            .text("hw-address")
            .and_then(|text| site::mac(&text, &place, report)),
        client_id: bytes_in(record, "client-id").map(Octets),
        circuit_id: bytes_in(record, "circuit-id").map(TextOctets),
        ..Reservation::default()
    };
    if owner.mac.is_none() && owner.client_id.is_none() && owner.circuit_id.is_none() {
        let text = "Muster needs a valid `hw-address`, `client-id` or `circuit-id`. \
            The client gets an address from a pool.";
        report.left_out(&place, subject, text);
        return None;
    }
    if owner.mac.is_none() && addresses.is_empty() {
        let text =
            "Without an address, Muster needs a `hw-address`. The client is treated as any other.";
        report.left_out(&place, subject, text);
        return None;
    }
    Some(ImportedHost {
        owner,
        addresses,
        place,
        ..ImportedHost::default()
    })
}

/// An identifier, which is hexadecimal or a text in single quotes.
fn bytes_in(record: &mut SourceObject, name: &str) -> Option<Vec<u8>> {
    let text = record.text(name)?;
    options::unquoted(&text)
        .map(Vec::from)
        .or_else(|| values::bytes(&text))
}

/// Adds the suffix, unless the name has it or ends with a dot.
fn qualified(name: &str, suffix: Option<&str>) -> String {
    if let Some(complete) = name.strip_suffix('.') {
        return complete.to_owned();
    }
    match suffix.map(|suffix| format!(".{}", suffix.trim_matches('.'))) {
        Some(ending) if !name.ends_with(&ending) => format!("{name}{ending}"),
        _ => name.to_owned(),
    }
}

/// Gives each global reservation to the subnets in which it counts. Returns those without an address that count in all.
pub fn distribute(
    global: Vec<Reserved>,
    networks: &mut [KeaNetwork],
    report: &mut MigrationReport,
) -> Vec<Reserved> {
    let own_macs = Vec::from_iter(networks.iter().map(macs_of));
    let count = networks.len();
    let mut everywhere = Vec::new();
    for reserved in global {
        let mut takers = Vec::new();
        for (network, macs) in networks.iter_mut().zip(&own_macs) {
            // A client has one reservation at a time, and that of the subnet wins.
            let is_overridden = reserved
                .host
                .owner
                .mac
                .is_some_and(|mac| macs.contains(&mac));
            if network.settings.uses_global_hosts && !is_overridden {
                takers.push(network);
            }
        }
        if takers.is_empty() {
            reserved.report_as_ignored(report);
        } else if let Some(address) = reserved.address() {
            give_to_its_subnet(reserved, address, takers, report);
        } else if takers.len() == count {
            everywhere.push(reserved);
        } else {
            for network in takers {
                network.hosts.push(reserved.clone());
            }
        }
    }
    everywhere
}

fn macs_of(network: &KeaNetwork) -> BTreeSet<Mac> {
    network
        .hosts
        .iter()
        .filter_map(|reserved| reserved.host.owner.mac)
        .collect()
}

fn give_to_its_subnet(
    reserved: Reserved,
    address: Ipv4Addr,
    takers: Vec<&mut KeaNetwork>,
    report: &mut MigrationReport,
) {
    let has_others = takers.len() > 1;
    let Some(network) = takers
        .into_iter()
        .find(|network| network.cidr.contains(&address))
    else {
        let text =
            "No subnet that uses this global reservation has its address, so it is left out.";
        reserved.note(FindingKind::LeftOut, &[Field::Everything], text, report);
        return;
    };
    if has_others {
        let text = "This global reservation counts only in the subnet of its address. Elsewhere the client is unknown.";
        reserved.note(FindingKind::Differs, &[Field::Everything], text, report);
    }
    network.hosts.push(reserved);
}
