//! Says what becomes of the lines that no other part has taken.

use super::lines::DnsmasqLine;
use super::records;
use crate::dhcp::{HOST_NAME, VENDOR_OPTIONS};
use crate::report::{Field, MigrationReport};

/// Options that change nothing that a client sees, or that say what Muster does anyway.
const NO_EFFECT: &str = "no-daemon keep-in-foreground log-queries log-dhcp log-facility log-async quiet-dhcp quiet-dhcp6 quiet-ra \
    quiet-tftp user group pid-file bind-interfaces bind-dynamic dhcp-leasefile dhcp-authoritative dhcp-lease-max no-poll \
    cache-size no-negcache dns-forward-max strict-order all-servers expand-hosts local-service enable-dbus enable-ubus \
    domain-needed filterwin2k bogus-priv localise-queries edns-packet-max clear-on-reload tftp-secure tftp-no-fail tftp-max \
    tftp-no-blocksize dhcp-sequential-ip";

/// With `port=0` dnsmasq follows neither these nor its records.
const FOR_DNS: &str = "server local rev-server no-hosts addn-hosts hostsdir no-resolv resolv-file";

pub fn explain(line: &DnsmasqLine, serves_dns: bool, report: &mut MigrationReport) {
    let name = line.name.as_str();
    let is_in = |names: &str| names.split_whitespace().any(|it| it == name);
    let is_for_dns = is_in(FOR_DNS) || records::LINES.contains(&name);
    if is_in(NO_EFFECT) || is_for_dns && !serves_dns {
        report.no_effect(&line.place, &line.subject());
    } else if let Some(text) = task(name) {
        line.check(report, text);
        report.used(&line.place);
    } else {
        line.left_out(report, fields(name), reason(name));
    }
}

/// What people must do in the place of an option.
fn task(name: &str) -> Option<&'static str> {
    match name {
        "interface" | "except-interface" | "listen-address" => Some(
            "Nodes answer on all their interfaces, unless they get `--dhcp-interfaces` and `--dns-interfaces`.",
        ),
        "enable-tftp" | "tftp-root" => {
            Some("Keep this TFTP server running, or upload its files as artifacts.")
        }
        _ => None,
    }
}

fn reason(name: &str) -> &'static str {
    match name {
        "rev-server" => "Make a zone below in-addr.arpa, with this server in its `forwarders`.",
        "dhcp-script" | "dhcp-luascript" => "Muster runs no programs for leases. A webhook can.",
        "pxe-prompt" => "Muster shows no menu.",
        "tftp-mtu" => "Put its value into the setting `tftp_mtu`.",
        _ => "Muster has nothing like this option, or it is misspelled.",
    }
}

/// What DHCP clients get otherwise without an option.
fn fields(name: &str) -> &'static [Field] {
    match name {
        "no-dhcp-interface" | "no-dhcpv4-interface" | "dhcp-relay" | "bootp-dynamic" => {
            &[Field::Answer]
        }
        "shared-network" | "bridge-interface" | "conf-script" => &[Field::Everything],
        "dhcp-ignore-names" | "dhcp-generate-names" => &[Field::Option(HOST_NAME)],
        "pxe-prompt" | "dhcp-pxe-vendor" => &[
            Field::File,
            Field::NextServer,
            Field::Option(VENDOR_OPTIONS),
        ],
        "dhcp-option-pxe" => &[Field::AnyOption],
        _ => &[],
    }
}
