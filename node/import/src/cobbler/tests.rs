//! Which of the files of a Cobbler server count.

#![allow(clippy::unwrap_used)]

use std::fs;

use muster_model::{Machine, Object};
use serde_json::{Value, json};

use crate::{FindingKind, ImportSource, Imported, MigrationOptions};

const DISTRO: &str = r#"{"name": "rocky", "breed": "redhat", "kernel": "/k", "initrd": "/i"}"#;
const PROFILE: &str = r#"{"name": "web", "distro": "rocky", "autoinstall": "web.ks"}"#;

fn system(name: &str, mac: &str) -> String {
    json!({"name": name, "profile": "web", "interfaces": {"eth0": {"mac_address": mac}}})
        .to_string()
}

/// Imports a copy of a server that has these files.
fn imported(files: &[(&str, &str)]) -> Imported {
    let root = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let options = MigrationOptions {
        root: Some(root.path().to_owned()),
        offline: true,
        ..MigrationOptions::new(ImportSource::Cobbler, vec!["/var/lib/cobbler".into()])
    };
    crate::import(&options).unwrap()
}

#[test]
fn an_upgraded_server_is_read_as_cobbler_3_reads_it() {
    let stale = system("m1", "52:54:00:00:00:01");
    let deleted = system("deleted", "52:54:00:00:00:02");
    let current = system("m1", "52:54:00:00:00:03");
    let settings =
        "server: 10.0.0.3\nhttp_port: 81\ninclude: ['/etc/cobbler/settings.d/*.settings']\n";
    let imported = imported(&[
        ("var/lib/cobbler/config/distros.d/rocky.json", DISTRO),
        ("var/lib/cobbler/config/systems.d/m1.json", &stale),
        ("var/lib/cobbler/config/systems.d/deleted.json", &deleted),
        ("var/lib/cobbler/collections/distros/rocky.json", DISTRO),
        ("var/lib/cobbler/collections/profiles/web.json", PROFILE),
        ("var/lib/cobbler/collections/systems/m1.json", &current),
        ("var/lib/cobbler/templates/web.ks", "# $http_server\n"),
        ("etc/cobbler/settings", "server: 10.0.0.2\n"),
        ("etc/cobbler/settings.yaml", settings),
        ("etc/cobbler/settings.d/a.settings", "server: 10.0.0.4\n"),
        ("etc/cobbler/settings.d/b.settings", "server: 10.0.0.5\n"),
        ("etc/cobbler/settings.d/c.rpmsave", "server: 10.0.0.6\n"),
    ]);

    let mut machines = Vec::new();
    let mut servers = Vec::new();
    for object in &imported.objects {
        match object {
            Object::Machine(machine) => machines.push(json!([machine.name, machine.macs])),
            Object::Profile(profile) => servers.extend(profile.params.get("http_server").cloned()),
            _ => {}
        }
    }
    assert_eq!(machines, [json!(["m1", ["52:54:00:00:00:03"]])]);
    assert_eq!(servers, [json!("10.0.0.5:81")]);
    let report = imported.report();
    assert!(report.contains("left from Cobbler 2"), "{report}");
    let is_lost =
        |kind: FindingKind| kind == FindingKind::SourceError || kind == FindingKind::LeftOut;
    assert!(
        !imported.findings.iter().any(|it| is_lost(it.kind)),
        "{report}"
    );
}

#[test]
fn what_only_the_copy_lacks_is_no_error_of_the_source() {
    let orphan = system("m1", "52:54:00:00:00:01");
    let imported = imported(&[
        ("var/lib/cobbler/config/profiles.d/web.json", PROFILE),
        ("var/lib/cobbler/config/systems.d/m1.json", &orphan),
    ]);
    let report = imported.report();
    assert!(report.contains("its distro is missing"), "{report}");
    assert!(
        !report.contains(FindingKind::SourceError.title()),
        "{report}"
    );
}

#[test]
fn a_field_is_reported_unless_it_has_gone_into_the_site() {
    let repo = r#"{"name": "extra", "mirror": "http://mirror/extra", "proxy": "http://proxy"}"#;
    let lost = [
        "gateway",
        "name_servers",
        "if_gateway",
        "ipv6_address",
        "netmask",
    ];
    for is_static in [true, false] {
        let nic = json!({
            "mac_address": "52:54:00:00:00:01", "static": is_static, "ip_address": "10.0.0.9", "netmask": "255.255.255.0",
            "if_gateway": "10.0.0.1", "ipv6_address": "fd00::9", "mtu": "100",
        });
        let system = json!({
            "name": "m1", "profile": "web", "gateway": "10.0.0.1", "name_servers": ["10.0.0.53"], "interfaces": {"eth0": nic},
        });
        let imported = imported(&[
            ("var/lib/cobbler/collections/distros/rocky.json", DISTRO),
            ("var/lib/cobbler/collections/profiles/web.json", PROFILE),
            ("var/lib/cobbler/collections/repos/extra.json", repo),
            (
                "var/lib/cobbler/collections/systems/m1.json",
                &system.to_string(),
            ),
            ("var/lib/cobbler/templates/web.ks", "text\n"),
        ]);
        let is_reported = |field: &str| {
            let quoted = format!("`{field}`");
            let mut findings = imported.findings.iter();
            findings.any(|finding| {
                finding.kind == FindingKind::LeftOut && finding.text.contains(&quoted)
            })
        };
        let report = imported.report();
        assert!(is_reported("mtu") && is_reported("proxy"), "{report}");
        for field in lost {
            assert_eq!(is_reported(field), !is_static, "{field}: {report}");
        }
    }
}

#[test]
fn each_nic_of_a_bond_gets_its_address() {
    let member = |mac: &str| json!({"interface_type": "bond_slave", "interface_master": "bond0", "mac_address": mac});
    let system = json!({"name": "m1", "profile": "web", "interfaces": {
        "bond0": {"interface_type": "bond", "ip_address": "10.0.0.11"},
        "eth0": member("52:54:00:00:00:01"),
        "eth1": member("52:54:00:00:00:02"),
    }});
    let imported = imported(&[
        ("var/lib/cobbler/collections/distros/rocky.json", DISTRO),
        ("var/lib/cobbler/collections/profiles/web.json", PROFILE),
        (
            "var/lib/cobbler/collections/systems/m1.json",
            &system.to_string(),
        ),
    ]);
    let nics = imported.objects.iter().find_map(|object| match object {
        Object::Reservation(host) => Some(json!([host.mac, host.other_macs])),
        _ => None,
    });
    assert_eq!(
        nics,
        Some(json!(["52:54:00:00:00:01", ["52:54:00:00:00:02"]]))
    );
}

const PORT: &str = "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:31:78:f2";

/// Imports a system with these interfaces, and a dhcpd.conf with these hosts.
fn with_interfaces(interfaces: &Value, hosts: &str) -> Imported {
    let system = json!({"name": "m1", "profile": "web", "interfaces": interfaces});
    let dhcpd = format!("subnet 10.0.0.0 netmask 255.255.0.0 {{\n}}\n{hosts}");
    imported(&[
        ("var/lib/cobbler/collections/distros/rocky.json", DISTRO),
        ("var/lib/cobbler/collections/profiles/web.json", PROFILE),
        (
            "var/lib/cobbler/collections/systems/m1.json",
            &system.to_string(),
        ),
        ("var/lib/cobbler/templates/web.ks", "text\n"),
        ("var/lib/cobbler/dhcpd.conf", &dhcpd),
        ("etc/cobbler/settings.yaml", "server: 10.0.0.2\n"),
    ])
}

fn only_machine(imported: &Imported) -> &Machine {
    let machine = imported.objects.iter().find_map(|object| match object {
        Object::Machine(machine) => Some(machine),
        _ => None,
    });
    machine.unwrap()
}

#[test]
fn infiniband_is_imported_beside_ethernet() {
    let member = |bond: &str| json!({"interface_type": "bond_slave", "interface_master": bond});
    let interfaces = json!({
        "ib0": {"interface_type": "infiniband", "mac_address": PORT.to_uppercase(), "connected_mode": true, "mtu": "65520",
            "static": true, "ip_address": "10.0.8.5", "netmask": "255.255.255.0"},
        "ib0.8001": {"mac_address": PORT},
        "ibp1s0": member("bond1"),
        "bond1": {"interface_type": "bond", "bonding_opts": "mode=1"},
        "ibft0": member("bond0"),
        "bond0": {"interface_type": "bond"},
        "ibx": {"mac_address": "52:54:00:00:00:01"},
    });
    let imported = with_interfaces(&interfaces, "");
    let machine = only_machine(&imported);
    assert_eq!(
        json!(machine.macs),
        json!(["52:54:00:00:00:01", "00:02:c9:31:78:f2"])
    );
    let expected = json!({
        "ethernets": {
            "ib0": {"infiniband-mode": "connected", "match": {"macaddress": PORT}, "mtu": 65520,
                "addresses": ["10.0.8.5/24"]},
            "ib0.8001": {"infiniband-mode": "datagram", "dhcp4": true},
            "ibp1s0": {"infiniband-mode": "datagram"},
            "ibft0": {},
            "ibx": {"match": {"macaddress": "52:54:00:00:00:01"}, "set-name": "ibx", "dhcp4": true},
        },
        "bonds": {
            "bond0": {"interfaces": ["ibft0"], "parameters": {}, "dhcp4": true},
            "bond1": {"interfaces": ["ibp1s0"], "parameters": {"mode": "active-backup"}, "dhcp4": true},
        },
    });
    assert_eq!(machine.params.get("network"), Some(&expected));
    let report = imported.report();
    assert!(!report.contains(FindingKind::LeftOut.title()), "{report}");
}

#[test]
fn the_address_of_an_infiniband_port_is_reserved_once() {
    let interfaces = json!({"ib0": {"interface_type": "infiniband", "mac_address": PORT, "ip_address": "10.0.8.5"}});
    let host = format!(
        "host generic1 {{ option dhcp-client-identifier = {PORT}; fixed-address 10.0.8.5; }}"
    );
    for (hosts, mac) in [("", json!("00:02:c9:31:78:f2")), (&host, Value::Null)] {
        let imported = with_interfaces(&interfaces, hosts);
        let reserved = imported.objects.iter().filter_map(|object| match object {
            Object::Reservation(host) => Some(json!([host.address, host.mac])),
            _ => None,
        });
        assert_eq!(reserved.collect::<Vec<_>>(), [json!(["10.0.8.5", mac])]);
        assert_eq!(
            json!(only_machine(&imported).macs),
            json!(["00:02:c9:31:78:f2"])
        );
        let report = imported.report();
        assert!(!report.contains(FindingKind::LeftOut.title()), "{report}");
    }
}

#[test]
fn a_partition_brings_its_port_and_gives_it_the_guid() {
    let partition = json!({"interface_type": "infiniband", "mac_address": PORT});
    let port = json!({"interface_type": "infiniband", "static": true});
    for interfaces in [
        json!({"ib0.8001": partition}),
        json!({"ib0.8001": partition, "ib0": port}),
    ] {
        let imported = with_interfaces(&interfaces, "");
        let expected = json!({"ethernets": {
            "ib0": {"infiniband-mode": "datagram", "match": {"macaddress": PORT}},
            "ib0.8001": {"infiniband-mode": "datagram", "dhcp4": true},
        }});
        let network = only_machine(&imported).params.get("network");
        assert_eq!(network, Some(&expected), "{interfaces}");
    }
}

#[test]
fn the_report_names_infiniband_that_will_not_work_as_it_did() {
    let typed = |mac: &str| json!({"interface_type": "infiniband", "mac_address": mac});
    let untyped = json!({"mac_address": "00:02:c9:31:78:f2"});
    for (name, interface, finding) in [
        ("ib0", typed(PORT), Some("`ibport0`")),
        ("ib0", typed(""), Some("matches it by name")),
        (
            "ib0",
            typed("00:02:c9:31:78:f2"),
            Some("matches it by name"),
        ),
        ("fabric", typed(""), Some("matches it by name")),
        ("ib0.8001", typed(""), Some("matches it by name")),
        ("ib0", untyped, Some("set up as Ethernet")),
        ("ib0.1", typed(PORT), Some("will not work")),
        ("bond0.8001", typed(""), Some("will not work")),
        ("ibp1s0", typed(""), None),
        ("fabric", typed(PORT), None),
    ] {
        let interfaces = json!({
            "eth0": {"mac_address": "52:54:00:00:00:01"},
            "ibp2s0": {"interface_type": "bond_slave", "interface_master": "bond0"},
            "bond0": {"interface_type": "bond", "bonding_opts": "mode=1"},
            name: interface,
        });
        let report = with_interfaces(&interfaces, "").report();
        let is_as_expected = match finding {
            Some(text) => report.contains(text),
            None => !report.contains("InfiniBand"),
        };
        assert!(is_as_expected, "{name} {interface}: {report}");
    }
}
