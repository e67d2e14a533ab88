//! What the lines of dnsmasq become. The expected values are what dnsmasq 2.90 gives to its clients.

#![allow(clippy::unwrap_used)]

use std::net::Ipv4Addr;

use muster_input::options::name_of;
use muster_model::{Class, Object, RecordType, Reservation, Subnet, Zone};

use crate::{Field, FindingKind, ImportSource, Imported, MigrationOptions};

const SERVER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

/// A server without DNS and with one network. Further lines begin at number 3.
const LAB: &str = "port=0\ndhcp-range=set:lab,10.0.0.100,10.0.0.199,12h\n";

struct DnsmasqTestImport(Imported);

impl DnsmasqTestImport {
    fn of(text: &str) -> Self {
        Self::with_hosts(text, None)
    }

    /// `hosts` is the text of `/etc/hosts`.
    fn with_hosts(text: &str, hosts: Option<&str>) -> Self {
        let root = tempfile::tempdir().unwrap();
        if let Some(hosts) = hosts {
            std::fs::write(root.path().join("hosts"), hosts).unwrap();
        }
        let path = root.path().join("main.conf");
        std::fs::write(&path, text).unwrap();
        let options = MigrationOptions {
            root: Some(root.path().to_owned()),
            server: vec![format!("{SERVER}/24").parse().unwrap()],
            offline: true,
            ..MigrationOptions::new(ImportSource::Dnsmasq, vec![path])
        };
        Self(crate::import(&options).unwrap())
    }

    fn in_lab(lines: &[&str]) -> Self {
        Self::of(&format!("{LAB}{}", lines.join("\n")))
    }

    fn subnets(&self) -> Vec<&Subnet> {
        let subnets = self.0.objects.iter().filter_map(|object| match object {
            Object::Subnet(subnet) => Some(&**subnet),
            _ => None,
        });
        subnets.collect()
    }

    fn lab(&self) -> &Subnet {
        self.subnets()[0]
    }

    fn reservations(&self) -> Vec<&Reservation> {
        let reservations = self.0.objects.iter().filter_map(|object| match object {
            Object::Reservation(reservation) => Some(reservation),
            _ => None,
        });
        reservations.collect()
    }

    fn zone(&self, name: &str) -> &Zone {
        let found = self.0.objects.iter().find_map(|object| match object {
            Object::Zone(zone) if zone.name == name => Some(zone),
            _ => None,
        });
        found.unwrap()
    }

    /// The findings that say that the site is not what the old server was: kind, line and fields.
    fn warnings(&self) -> Vec<(FindingKind, usize, Vec<Field>)> {
        let mut warnings = Vec::new();
        for finding in &self.0.findings {
            if !matches!(finding.kind, FindingKind::Check | FindingKind::NoEffect) {
                warnings.push((finding.kind, finding.line, finding.fields.clone()));
            }
        }
        warnings
    }

    #[track_caller]
    fn assert_exact(&self) {
        assert!(self.warnings().is_empty(), "{}", self.0.report());
    }
}

/// The values that classes have for an option, in their order.
fn values_of(classes: &[Class], code: u8) -> Vec<&str> {
    let name = name_of(code);
    let values = classes.iter().filter_map(|class| class.options.get(&name));
    values.map(String::as_str).collect()
}

#[test]
fn a_pattern_ignores_only_those_without_a_line() {
    let site = DnsmasqTestImport::in_lab(&[
        "dhcp-host=02:00:00:00:00:01,10.0.0.11",
        "dhcp-host=*:*:*:*:*:*,ignore",
    ]);
    site.assert_exact();
    assert_eq!(site.reservations()[0].address, Ipv4Addr::new(10, 0, 0, 11));
    let ignoring = site.lab().classes.iter().filter(|class| class.ignore);
    let reserved = Vec::from_iter(ignoring.map(|class| class.condition.reserved));
    assert_eq!(reserved, [Some(false)]);
}

#[test]
fn option_66_is_kept_beside_the_old_servers_address() {
    let site = DnsmasqTestImport::in_lab(&["dhcp-option=66,10.9.0.1", "dhcp-option=67,a.cfg"]);
    site.assert_exact();
    let lab = site.lab();
    assert_eq!(lab.options[&name_of(66)], "10.9.0.1");
    assert_eq!(lab.options[&name_of(67)], "a.cfg");
    assert_eq!(lab.next_server, Some(SERVER));
    assert!(lab.boot_data_for_all);
}

#[test]
fn tftp_and_a_raspberry_pi_do_not_need_the_old_servers_address() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("main.conf");
    let text = "port=0\ndhcp-range=10.0.0.100,10.0.0.199,255.255.255.0\ndhcp-option=3,10.0.0.1\n\
        enable-tftp\npxe-service=0,\"Raspberry Pi Boot\"";
    std::fs::write(&path, text).unwrap();
    let site = DnsmasqTestImport(
        crate::import(&MigrationOptions::new(ImportSource::Dnsmasq, vec![path])).unwrap(),
    );
    let mut warnings = site.warnings();
    warnings.sort();
    let expected = [
        (FindingKind::Differs, 2, vec![Field::NextServer]),
        (FindingKind::Differs, 5, vec![Field::Option(66)]),
    ];
    assert_eq!(warnings, expected);
}

#[test]
fn the_tag_of_a_client_counts_before_that_of_its_range() {
    let site = DnsmasqTestImport::in_lab(&[
        "dhcp-mac=set:maker,00:04:f2:*:*:*",
        "dhcp-option=tag:maker,42,10.9.0.1",
        "dhcp-option=tag:lab,42,10.9.0.2",
        "dhcp-option=42,10.9.0.3",
    ]);
    site.assert_exact();
    assert_eq!(values_of(&site.lab().classes, 42), ["10.9.0.1"]);
    assert_eq!(site.lab().options[&name_of(42)], "10.9.0.2");
}

#[test]
fn the_last_boot_file_with_tags_counts() {
    let site = DnsmasqTestImport::in_lab(&[
        "dhcp-match=set:uefi,option:client-arch,7",
        "dhcp-boot=tag:uefi,a.efi",
        "dhcp-boot=tag:lab,b.0",
        "dhcp-boot=c.0",
    ]);
    site.assert_exact();
    assert!(site.lab().classes.is_empty());
    assert_eq!(site.lab().options[&name_of(67)], "b.0");
}

#[test]
fn hosts_get_the_lease_time_of_a_static_range() {
    let site = DnsmasqTestImport::in_lab(&["dhcp-range=10.0.0.0,static,2h"]);
    site.assert_exact();
    assert_eq!(site.lab().lease_secs, Some(12 * 3600));
    let class = &site.lab().classes[0];
    assert_eq!(class.condition.reserved, Some(true));
    assert_eq!(class.lease_secs, Some(2 * 3600));
}

#[test]
fn only_the_last_line_for_a_mac_counts() {
    let site = DnsmasqTestImport::in_lab(&[
        "dhcp-host=02:00:00:00:00:01,10.0.0.11",
        "dhcp-host=02:00:00:00:00:01,02:00:00:00:01:01,10.0.0.12",
    ]);
    site.assert_exact();
    let reservations = site.reservations();
    assert_eq!(reservations.len(), 1);
    assert_eq!(reservations[0].address, Ipv4Addr::new(10, 0, 0, 12));
    assert_eq!(reservations[0].macs().count(), 2);
}

#[test]
fn tagged_hosts_are_a_group_in_their_own_subnet() {
    let mut text = format!("{LAB}dhcp-range=10.0.1.100,10.0.1.199,255.255.255.0\n");
    text.push_str("dhcp-option=3,10.0.0.1\ndhcp-option=tag:rack,42,10.9.0.1\n");
    for number in 10..90 {
        let line = format!("dhcp-host=02:00:00:00:00:{number},set:rack,10.0.0.{number}\n");
        text.push_str(&line);
    }
    let site = DnsmasqTestImport::of(&text);
    site.assert_exact();
    assert!(site.reservations().iter().all(|it| it.groups == ["rack"]));
    let condition = &site.lab().classes[0].condition;
    assert_eq!(condition.groups, ["rack"]);
    assert!(condition.macs.is_empty());
    assert!(site.subnets()[1].classes.is_empty());
}

#[test]
fn values_are_told_by_their_form() {
    for (written, code, expected) in [
        ("26,1400", 26, "1400"),
        ("2,-3600", 2, "-3600"),
        ("224,300", 224, "0x012c"),
        ("224,1i", 224, "0x00000001"),
        ("224,1:2", 224, "0x0102"),
        ("224,10.0.0.1", 224, "0x0a000001"),
        ("224,\"a, #b\"", 224, "a, #b"),
        ("option:ntp-server,0.0.0.0", 42, "10.0.0.2"),
        ("119,a.example,example", 119, "a.example, example"),
        ("121,0.0.0.0/0,10.0.0.1", 121, "0.0.0.0/0 10.0.0.1"),
    ] {
        let site = DnsmasqTestImport::in_lab(&[&format!("dhcp-option={written}")]);
        site.assert_exact();
        assert_eq!(site.lab().options[&name_of(code)], expected, "{written}");
    }
}

#[test]
fn a_forced_option_is_always_sent() {
    let site = DnsmasqTestImport::in_lab(&[
        "dhcp-option-force=7,10.9.0.1",
        "dhcp-option-force=209,menu.cfg",
        "dhcp-option=42,10.9.0.1",
    ]);
    site.assert_exact();
    assert_eq!(site.lab().always_send, [name_of(7)]);
}

#[test]
fn what_is_not_exact_names_its_field() {
    let cases = [
        ("dhcp-option-force=66,boot.example", Field::Option(66)),
        (
            "dhcp-option-force=tag:known,7,10.9.0.1\ndhcp-option=7,10.9.0.2",
            Field::Option(7),
        ),
        ("dhcp-option=121,10.8.0.0/16,10.9.0.1", Field::Option(121)),
        ("dhcp-option=vendor:ap,241,10.9.0.1", Field::Option(60)),
        ("dhcp-option=67,a.cfg\ndhcp-boot=b.0", Field::Option(67)),
        ("dhcp-option=tag:unset,42,10.9.0.1", Field::Option(42)),
        ("dhcp-boot=a.0,boot,10.9.0.1", Field::ServerName),
        ("dhcp-range=10.0.0.200,10.0.0.209,1h", Field::LeaseTime),
        ("dhcp-range=10.0.1.0,static,255.255.255.0", Field::Option(3)),
        ("dhcp-range=10.0.1.100,10.0.1.199", Field::Everything),
        ("dhcp-host=laptop,10.0.0.11", Field::Everything),
        ("dhcp-vendorclass=a,tel\ndhcp-ignore=a", Field::Answer),
        ("dhcp-match=set:a,93\ndhcp-ignore=a", Field::Answer),
        ("dhcp-match=set:a,175\ndhcp-ignore=a", Field::Answer),
        ("dhcp-name-match=a,tv*\ndhcp-ignore=a", Field::Answer),
    ];
    for (lines, field) in cases {
        let warnings = DnsmasqTestImport::in_lab(&[lines]).warnings();
        let mut of_first_line = warnings.iter().filter(|(_, line, _)| *line == 3);
        let is_named = of_first_line.any(|(_, _, fields)| fields.contains(&field));
        assert!(is_named, "{lines}: {warnings:?}");
        let has_error = warnings
            .iter()
            .any(|(kind, ..)| *kind == FindingKind::SourceError);
        assert!(!has_error, "{lines}: {warnings:?}");
    }
}

#[test]
fn errors_are_what_dnsmasq_refuses() {
    for lines in [
        "dhcp-range=10.0.0.200",
        "dhcp-option=3,gateway",
        "pxe-service=Z80,Boot,a.0",
        "tag-if=set:a,b",
        "dhcp-host=02:00:00:00:00:01,10.0.0.11\ndhcp-host=02:00:00:00:00:02,10.0.0.11",
    ] {
        let warnings = DnsmasqTestImport::in_lab(&[lines]).warnings();
        let kinds = Vec::from_iter(warnings.iter().map(|(kind, ..)| *kind));
        assert_eq!(kinds, [FindingKind::SourceError], "{lines}");
    }
}

#[test]
fn a_ptr_record_goes_to_the_zone_that_answers_for_its_address() {
    let site = DnsmasqTestImport::of(
        "domain=lab.example\ndhcp-range=10.0.0.100,10.0.0.199\n\
         ptr-record=1.0.0.10.in-addr.arpa,gw.lab.example\nptr-record=7.2.0.192.in-addr.arpa,far.example",
    );
    for (zone, name, value) in [
        ("lab.example", "10.0.0.1", "gw.lab.example."),
        ("2.0.192.in-addr.arpa", "7", "far.example."),
    ] {
        let record = &site.zone(zone).records[0];
        assert_eq!(record.record_type, RecordType::Ptr);
        assert_eq!([&record.name, &record.value], [name, value]);
    }
    assert!(site.warnings().iter().all(|(_, line, _)| *line == 1));
}

#[test]
fn a_name_that_dnsmasq_takes_from_an_address_is_reported() {
    let hosts = "10.0.0.10 bare\n10.0.0.11 named\n10.0.0.12 server\n10.0.0.150 pooled alias\n";
    let text = "dhcp-range=10.0.0.100,10.0.0.199\ndomain=lab.example\nhost-record=record,10.0.0.151\n\
        dhcp-host=02:00:00:00:00:01,10.0.0.10\ndhcp-host=02:00:00:00:00:02,10.0.0.11,own\n";
    let site = DnsmasqTestImport::with_hosts(text, Some(hosts));
    let findings = site.0.findings.iter();
    let unsent = findings.filter(|finding| finding.fields == [Field::Option(12)]);
    let mut names = Vec::from_iter(unsent.map(|finding| finding.statement.as_str()));
    names.sort_unstable();
    assert_eq!(names, ["bare", "pooled", "record"]);
}
