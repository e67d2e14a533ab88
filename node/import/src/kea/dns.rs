//! Reads the dynamic DNS updates of Kea. The DHCP server says which subnets send them. The DNS servers and the keys are
//! in the configuration of another daemon, kea-dhcp-ddns.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use super::networks::KeaNetwork;
use super::source;
use crate::Import;
use crate::dns_updates::{DNS_PORT, Sender, TsigKey, UpdatedZone, domain};
use crate::record::SourceObject;
use crate::report::MigrationReport;

/// Fields that are only about how kea-dhcp-ddns runs.
const NO_EFFECT: &str = "ip-address port dns-server-timeout ncr-protocol ncr-format control-socket control-sockets \
    loggers user-context comment";

/// Reads `dhcp-ddns` of the DHCP server. `has_daemon` says whether the configuration of kea-dhcp-ddns is known.
pub fn read_senders(
    server: &mut SourceObject,
    networks: &[KeaNetwork],
    has_daemon: bool,
    import: &mut Import<'_>,
) {
    for mut updates in server.children("dhcp-ddns", &mut import.report) {
        if updates.flag("enable-updates") != Some(true) {
            import.report.no_effect(&updates.place, "dhcp-ddns");
        } else if has_daemon {
            // Older versions have the suffix here.
            let suffix = updates.text("qualifying-suffix");
            let sending = networks
                .iter()
                .filter(|network| network.settings.sends_updates);
            import.dns_updates.senders.extend(sending.map(|network| {
                Sender {
                    cidr: network.cidr,
                    domain: [&network.settings.suffix, &suffix]
                        .into_iter()
                        .find_map(Clone::clone),
                    ttl_secs: None,
                    is_forward_only: false,
                    place: network.place.at(network.place.line),
                }
            }));
        } else {
            let text = "The DNS servers and keys are in kea-dhcp-ddns.conf. Name that file too, and import again.";
            import.report.left_out(&updates.place, "dhcp-ddns", text);
        }
        updates.discard(&mut import.report);
    }
}

/// Reads the configuration of kea-dhcp-ddns, if any subnet sends to it. DHCP does not depend on it, so the import goes on
/// if it cannot be read.
pub fn read_daemon(path: &Path, import: &mut Import<'_>) {
    let Some(place) = import
        .dns_updates
        .senders
        .first()
        .map(|sender| sender.place.clone())
    else {
        return;
    };
    let Ok(mut daemon) = source::daemon(path, "DhcpDdns", import) else {
        // The parser's message could quote a key.
        let text = format!(
            "{} or a file that it includes cannot be read as Kea's JSON.",
            path.display()
        );
        return import.report.left_out(&place, "DhcpDdns", text);
    };
    let keys = daemon.children("tsig-keys", &mut import.report).into_iter();
    let keys: Vec<_> = keys.map(|record| key(record, &mut import.report)).collect();
    let forward = targets(&mut daemon, "forward-ddns", &keys, &mut import.report);
    let reverse = targets(&mut daemon, "reverse-ddns", &keys, &mut import.report);
    for sender in &mut import.dns_updates.senders {
        sender.is_forward_only = reverse.is_empty();
    }
    import
        .dns_updates
        .targets
        .extend(forward.into_iter().chain(reverse));
    finish(daemon, &mut import.report);
}

fn key(mut record: SourceObject, report: &mut MigrationReport) -> TsigKey {
    let key = TsigKey {
        name: record.text("name").unwrap_or_default(),
        algorithm: record.text("algorithm").unwrap_or_default(),
        secret: record.text("secret").unwrap_or_default(),
    };
    record.skip("digest-bits", report);
    finish(record, report);
    key
}

fn targets(
    daemon: &mut SourceObject,
    direction: &str,
    keys: &[TsigKey],
    report: &mut MigrationReport,
) -> Vec<UpdatedZone> {
    let mut targets = Vec::new();
    for mut catalog in daemon.children(direction, report) {
        for record in catalog.children("ddns-domains", report) {
            targets.push(target(record, keys, report));
        }
        finish(catalog, report);
    }
    targets
}

fn target(mut record: SourceObject, keys: &[TsigKey], report: &mut MigrationReport) -> UpdatedZone {
    let (mut servers, mut key_name) = (Vec::new(), record.text("key-name"));
    for mut server in record.children("dns-servers", report) {
        // A server can have a key of its own. A zone has one key, so it is that of the first server.
        if servers.is_empty() {
            key_name = server.text("key-name").or(key_name);
        }
        let port = server.parsed("port").unwrap_or(DNS_PORT);
        let address = server.parsed::<IpAddr>("ip-address");
        servers.extend(address.map(|address| SocketAddr::new(address, port)));
        finish(server, report);
    }
    let target = UpdatedZone {
        domain: domain(&record.text("name").unwrap_or_default()),
        servers,
        key: keys
            .iter()
            .find(|key| Some(&key.name) == key_name.as_ref())
            .cloned(),
        place: record.place.clone(),
    };
    finish(record, report);
    target
}

/// The ledger reports the fields that nothing has taken.
fn finish(mut record: SourceObject, report: &mut MigrationReport) {
    record.skip(NO_EFFECT, report);
    report.used(&record.place);
    record.close(report);
}
