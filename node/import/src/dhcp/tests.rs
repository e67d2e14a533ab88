//! What the writer makes of hosts, and that large sites say each thing once.

#![allow(clippy::unwrap_used)]

use std::net::Ipv4Addr;

use muster_model::{Mac, MacPattern, Object, Reservation};
use serde_json::{Value, json};

use super::clients::Clients;
use super::{BOOT_FILE, Dhcp, ImportedHost, OldDhcpService, ScopeKey, ScopeRule, Subnet, Values};
use crate::report::{Field, Finding, FindingKind, MigrationReport, SourcePlace};
use crate::site::ImportedSite;

const FILE: ScopeKey = ScopeKey::Option(BOOT_FILE);

/// A server with the subnets 10.0.0.0/16, 10.1.0.0/16 and so on.
fn server(subnets: u8) -> Dhcp {
    let subnet = |number| {
        let cidr = format!("10.{number}.0.0/16").parse().unwrap();
        Subnet::new(cidr, OldDhcpService::Addresses, SourcePlace::default())
    };
    Dhcp {
        subnets: (0..subnets).map(subnet).collect(),
        ..Dhcp::default()
    }
}

fn mac(number: u16) -> Mac {
    let [high, low] = number.to_be_bytes();
    Mac([2, 0, 0, 0, high, low])
}

fn host(number: u16) -> ImportedHost {
    let [high, low] = number.to_be_bytes();
    ImportedHost {
        owner: Reservation {
            mac: Some(mac(number)),
            ..Reservation::default()
        },
        addresses: vec![Ipv4Addr::new(10, 0, high, low)],
        ..ImportedHost::default()
    }
}

fn rule(clients: Clients, key: ScopeKey, value: &[u8]) -> ScopeRule {
    ScopeRule {
        name: None,
        clients,
        values: Values::from([(key, value.to_vec())]),
        place: SourcePlace::default(),
    }
}

/// The fields of all objects, with the settings first if there are any, and the findings.
fn written(dhcp: Dhcp, mut report: MigrationReport) -> (Vec<Value>, Vec<Finding>) {
    let mut site = ImportedSite::new("isc".to_owned());
    dhcp.write(false, &mut site, &mut report);
    let objects = site.finish();
    let fields = objects.iter().map(Object::fields).map(Value::Object);
    (fields.collect(), report.finish())
}

fn text_of(dhcp: Dhcp) -> String {
    json!(written(dhcp, MigrationReport::default()).0).to_string()
}

#[test]
fn no_host_loses_its_script() {
    for has_address in [true, false] {
        let mut dhcp = server(2);
        for number in 1..=2500 {
            let mut host = host(number);
            host.addresses.retain(|_| has_address);
            let ipxe = Clients::is(|it| it.user_classes = vec!["iPXE".to_owned()]);
            let script = format!("http://boot/{number}.script");
            host.scope.rules.push(rule(ipxe, FILE, script.as_bytes()));
            host.scope.values.insert(FILE, b"undionly.kpxe".to_vec());
            dhcp.hosts.push(host);
        }
        // Hosts without an address are too many for the settings, so each subnet has them.
        let expected = if has_address { 2500 } else { 5000 };
        assert_eq!(text_of(dhcp).matches(".script").count(), expected);
    }
}

#[test]
fn what_many_hosts_share_is_said_once() {
    let mut dhcp = server(20);
    for number in 1..=100 {
        let mut host = host(number);
        host.scope
            .values
            .insert(ScopeKey::Option(15), b"group.example".to_vec());
        dhcp.hosts.push(host);
    }
    let known = Clients::macs((1000..1100).map(mac).map(MacPattern::from).collect());
    let unknown = Clients::reserved().or(known).negated();
    dhcp.global
        .rules
        .push(rule(unknown, ScopeKey::Ignore, &[1]));

    let text = text_of(dhcp);
    assert_eq!(text.matches("group.example").count(), 1);
    assert_eq!(text.matches(&mac(1000).to_string()).count(), 1);
    assert_eq!(text.matches(r#""ignore":true"#).count(), 20);
}

#[test]
fn two_hosts_share_an_address_and_keep_their_files() {
    let mut dhcp = server(1);
    for (number, file) in [(1, "cable"), (2, "radio")] {
        let mut host = host(number);
        host.addresses = vec![Ipv4Addr::new(10, 0, 0, 9)];
        host.scope.values.insert(FILE, file.into());
        dhcp.hosts.push(host);
    }
    let (objects, _) = written(dhcp, MigrationReport::default());
    let reservation = objects.last().unwrap();
    assert_eq!(reservation["other_macs"], json!([mac(2)]));
    for (at, number, file) in [(0_usize, 1, "cable"), (1, 2, "radio")] {
        let class = &reservation["classes"][at];
        assert_eq!(class["match"]["macs"], json!([mac(number)]));
        assert_eq!(class["options"]["bootfile-name"], file);
    }
}

#[test]
fn the_field_is_written_only_beside_another_option() {
    for (option, expected) in [
        ("", json!([null, "a.0"])),
        ("b.cfg", json!(["a.0", "b.cfg"])),
    ] {
        let mut dhcp = server(1);
        let values = &mut dhcp.subnets[0].scope.values;
        values.insert(ScopeKey::File, b"a.0".to_vec());
        values.insert(FILE, option.into());
        let (objects, _) = written(dhcp, MigrationReport::default());
        let subnet = objects.last().unwrap();
        assert_eq!(
            json!([subnet["boot_file"], subnet["options"]["bootfile-name"]]),
            expected
        );
    }
}

#[test]
fn a_statement_is_reported_unless_its_value_is_written() {
    let mut report = MigrationReport::default();
    let mut dhcp = server(1);
    let mut with_statement = |mut host: ImportedHost, statement: &str| {
        let place = report.statement(&SourcePlace::new("a.conf", 1), statement);
        host.scope
            .values
            .set(ScopeKey::LeaseSecs, vec![0, 0, 0, 60], &place);
        host
    };
    dhcp.hosts.push(with_statement(host(1), "written"));
    dhcp.hosts
        .push(with_statement(host(0), "of the network's address"));
    with_statement(host(2), "forgotten");

    let (_, findings) = written(dhcp, report);
    let left_out = findings
        .iter()
        .filter(|it| it.kind == FindingKind::LeftOut && it.file == "a.conf");
    let found = Vec::from_iter(left_out.map(|it| (it.statement.as_str(), it.fields.clone())));
    assert_eq!(
        found,
        [
            ("forgotten", vec![]),
            ("of the network's address", vec![Field::LeaseTime])
        ]
    );
}
