//! Kea's DHCPv4 server. Where its manual is silent, this follows what version 2.2 answers.
//!
//! | what | from the strongest to the weakest |
//! |---|---|
//! | options | reservation, pool, subnet, shared network, class, server |
//! | boot server, boot file, lease time | reservation, class, subnet, shared network, server |
//!
//! Reservations put clients into classes, and pools name classes. So the networks are read first, then the classes, and
//! only then are the subnets made.

mod classes;
mod conditions;
mod dns;
mod fields;
mod hosts;
mod networks;
mod options;
mod services;
mod source;
mod subnets;
#[cfg(test)]
mod tests;

use crate::dhcp::{DNS_SERVERS, DOMAIN_NAME, Dhcp, ROUTERS, ScopeKey, Values};
use crate::record::SourceObject;
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, ImportError};
use classes::Classes;
use networks::{KeaNetworkReader, Settings};

/// Kea's lease time if nothing sets one.
const DEFAULT_LEASE_SECS: u32 = 7200;

/// The options that Kea sends to each client, whatever it asks for.
const SENT_UNASKED: [u8; 3] = [ROUTERS, DNS_SERVERS, DOMAIN_NAME];

pub fn read(import: &mut Import<'_>) -> Result<(), ImportError> {
    let (daemons, paths): (Vec<_>, Vec<_>) = source::main_files(&import.options.paths)?
        .into_iter()
        .partition(|path| source::is_of_ddns(path));
    if let (Some(daemon), []) = (daemons.first(), paths.as_slice()) {
        return Err(ImportError::Usage(format!(
            "{} configures only kea-dhcp-ddns; also name the configuration of kea-dhcp4",
            daemon.display()
        )));
    }
    for (position, path) in paths.iter().enumerate() {
        let server = source::daemon(path, "Dhcp4", import)?;
        if position > 0 {
            let text = "This is a further server. Its classes and global settings are mixed with those of the \
                first. Import each server by itself, with --per-subnet.";
            let report = &mut import.report;
            report.note(
                FindingKind::Differs,
                &[Field::Everything],
                &server.place,
                "Dhcp4",
                text,
            );
        }
        translate(server, !daemons.is_empty(), import);
    }
    if let Some(path) = daemons.first() {
        dns::read_daemon(path, import);
    }
    Ok(())
}

fn translate(mut server: SourceObject, has_ddns: bool, import: &mut Import<'_>) {
    let defined = options::definitions(&mut server, &mut import.report);
    let mut values = Values::from([
        (
            ScopeKey::LeaseSecs,
            DEFAULT_LEASE_SECS.to_be_bytes().to_vec(),
        ),
        // Kea never fills the field `file` from option 67.
        (ScopeKey::File, Vec::new()),
    ]);
    values.add(options::read(&mut server, &defined, import));
    values.add(fields::values(&mut server, false, &mut import.report));
    let settings = Settings::of_server(&mut server, &values);
    import.dhcp.global.values.add(values);

    let mut reader = KeaNetworkReader {
        import: &mut *import,
        defined: &defined,
        identifiers: server.texts("host-reservation-identifiers"),
    };
    let mut networks = reader.networks(&mut server, &settings);
    let global = reader.reservations(&mut server, &settings);
    let everywhere = hosts::distribute(global, &mut networks, &mut import.report);

    dns::read_senders(&mut server, &networks, has_ddns, import);

    let in_networks = networks.iter().flat_map(|network| &network.hosts);
    let mut classes = Classes::with_members(in_networks.chain(&everywhere));
    classes.read(&mut server, &defined, import);
    subnets::write(networks, everywhere, &mut classes, import);
    classes.write(&server.place, import);

    services::report(&mut server, &mut import.report);
    report_unasked_options(&import.dhcp, &server.place, &mut import.report);
    import.report.used(&server.place);
    fields::finish(server, &mut import.report);
}

/// The values of all scopes and of all rules.
fn all_values(dhcp: &Dhcp) -> Vec<&Values> {
    let mut all = Vec::from_iter(dhcp.classes.iter().map(|rule| &rule.values));
    let of_hosts = dhcp.hosts.iter().map(|host| &host.scope);
    let of_subnets = dhcp.subnets.iter().map(|subnet| &subnet.scope);
    for scope in of_hosts.chain(of_subnets).chain([&dhcp.global]) {
        all.push(&scope.values);
        all.extend(scope.rules.iter().map(|rule| &rule.values));
    }
    all
}

/// No statement asks for this, and clients ask for what they use. So it is said once, and is no warning.
fn report_unasked_options(dhcp: &Dhcp, server: &SourcePlace, report: &mut MigrationReport) {
    let all = all_values(dhcp);
    let mut fields = Vec::new();
    for key in SENT_UNASKED.map(ScopeKey::Option) {
        if all.iter().any(|values| values.contains_key(&key)) {
            fields.push(key.field());
        }
    }
    if !fields.is_empty() {
        let text = "Kea sends routers, DNS servers and the domain name also to clients that do not ask for them. \
            Muster does not. `muster dhcp compare` shows whether you have such clients.";
        report.note(FindingKind::Check, &fields, server, "Dhcp4", text);
    }
}
