//! The DNS updates of dhcpd and Kea become zones.

#![allow(clippy::unwrap_used)]

use muster_model::{HIDDEN, Object};
use serde_json::{Value, json};

use crate::output::documents::Documents;
use crate::{ImportSource, Imported, MigrationOptions};

const SECRET: &str = "c2VjcmV0/+IG9mIHRoZSB0ZXN0IQAA==";

const DHCPD: &str = r#"
    ddns-update-style standard; ddns-ttl 300; update-static-leases on;
    option domain-name "lab.example.org";
    key dhcp-key { algorithm HMAC-SHA512; secret SECRET; };
    zone EXAMPLE.ORG. { primary 192.0.2.53; secondary 192.0.2.54; key dhcp-key; }
    zone 0.10.in-addr.arpa. { primary 192.0.2.53; secondary 192.0.2.54; key dhcp-key; }
    subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.100 10.0.0.199; }
    group { subnet 10.0.1.0 netmask 255.255.255.0 { range 10.0.1.100 10.0.1.199; } ddns-domainname "gpu.example.org."; }
    subnet 10.0.2.0 netmask 255.255.255.0 { range 10.0.2.100 10.0.2.199; ddns-updates off; }
"#;

const KEA: &str = r#"{"Dhcp4": {
    "dhcp-ddns": {"enable-updates": true}, "ddns-qualifying-suffix": "lab.example.org.",
    "subnet4": [
        {"subnet": "10.0.0.0/24", "pools": [{"pool": "10.0.0.100-10.0.0.199"}]},
        {"subnet": "10.0.1.0/24", "pools": [{"pool": "10.0.1.100-10.0.1.199"}], "ddns-qualifying-suffix": "gpu.example.org"},
        {"subnet": "10.0.2.0/24", "pools": [{"pool": "10.0.2.100-10.0.2.199"}], "ddns-send-updates": false}
    ]}}"#;

const KEA_DDNS: &str = r#"{"DhcpDdns": {
    "ip-address": "127.0.0.1",
    "tsig-keys": [{"name": "dhcp-key", "algorithm": "HMAC-SHA512", "secret": "SECRET"}],
    "forward-ddns": {"ddns-domains": [{"name": "example.org.", "key-name": "dhcp-key",
        "dns-servers": [{"ip-address": "192.0.2.53"}, {"ip-address": "192.0.2.54", "port": 53}]}]}}}"#;

fn imported(source: ImportSource, files: &[&str]) -> Imported {
    let dir = tempfile::tempdir().unwrap();
    for (at, text) in files.iter().enumerate() {
        let path = dir.path().join(format!("{at}.conf"));
        std::fs::write(path, text.replace("SECRET", SECRET)).unwrap();
    }
    let options = MigrationOptions {
        offline: true,
        server: vec!["10.0.0.2/24".parse().unwrap()],
        ..MigrationOptions::new(source, vec![dir.path().to_owned()])
    };
    crate::import(&options).unwrap()
}

/// The zones of an import, the entries of its secrets, and its report.
fn import(source: ImportSource, files: &[&str]) -> (Vec<Value>, Vec<Value>, String) {
    let imported = imported(source, files);
    let report = imported.report();
    assert!(!report.contains(&SECRET[..8]), "{report}");
    let documents = Documents::of(&imported.objects, &imported.secure);
    let objects = documents
        .objects
        .into_iter()
        .map(|document| Value::from(document.fields));
    let zones = objects.filter(|object| object["kind"] == "zone");
    (zones.collect(), documents.secrets, report)
}

#[test]
fn both_servers_become_the_same_paused_zones_with_the_secret_apart() {
    for (source, files, mode) in [
        (ImportSource::Isc, &[DHCPD][..], "`publish: all`"),
        (
            ImportSource::Kea,
            &[KEA, KEA_DDNS][..],
            "`publish: forward`",
        ),
    ] {
        let (zones, secrets, report) = import(source, files);
        let expected = [
            ("gpu.example.org", "10.0.1.0-24"),
            ("lab.example.org", "10.0.0.0-24"),
        ];
        assert_eq!(zones.len(), expected.len(), "{report}");
        for ((zone, secret), (name, subnet)) in zones.iter().zip(&secrets).zip(expected) {
            let mut expected = json!({
                "kind": "zone", "name": name, "subnets": [subnet], "publish": "paused",
                "update_servers": ["192.0.2.53", "192.0.2.54"],
                "tsig_key": "dhcp-key", "tsig_algorithm": "hmac-sha512", "tsig_secret": HIDDEN,
            });
            if source == ImportSource::Isc {
                expected["ttl_secs"] = 300.into();
            }
            assert_eq!(*zone, expected);
            assert_eq!(
                *secret,
                json!({"kind": "zone", "name": name, "tsig_secret": SECRET})
            );
        }
        assert_eq!(secrets.len(), zones.len());
        assert!(report.contains(mode), "{report}");
        assert!(!report.contains("Not carried over"), "{report}");
    }
}

#[test]
fn subnets_without_a_domain_of_their_own_share_the_zone_of_the_global_option() {
    let dhcpd = DHCPD.replace("ddns-domainname \"gpu.example.org.\";", "");
    let kea = KEA
        .replace(r#", "ddns-qualifying-suffix": "gpu.example.org""#, "")
        .replace(
            r#""ddns-qualifying-suffix": "lab.example.org.""#,
            r#""option-data": [{"name": "domain-name", "data": "lab.example.org"}]"#,
        );
    for (source, files) in [
        (ImportSource::Isc, &[dhcpd.as_str()][..]),
        (ImportSource::Kea, &[kea.as_str(), KEA_DDNS][..]),
    ] {
        let (zones, _, report) = import(source, files);
        assert_eq!(zones.len(), 1, "{report}");
        assert_eq!(zones[0]["subnets"], json!(["10.0.0.0-24", "10.0.1.0-24"]));
    }
}

#[test]
fn the_ttl_and_the_reverse_updates_of_a_scope_hold_only_there() {
    let domain = "ddns-domainname \"gpu.example.org.\";";
    let scoped = "ddns-ttl 30; do-reverse-updates off;";
    let apart = DHCPD.replace(domain, &format!("{domain} {scoped}"));
    let (zones, _, report) = import(ImportSource::Isc, &[&apart]);
    assert_eq!([&zones[0]["ttl_secs"], &zones[1]["ttl_secs"]], [30, 300]);
    for said in ["`publish: forward`", "`publish: all`"] {
        assert!(report.contains(said), "{said}: {report}");
    }

    let (zones, _, report) = import(ImportSource::Isc, &[&DHCPD.replace(domain, scoped)]);
    assert_eq!(zones[0]["ttl_secs"], 30);
    for said in ["get the TTL 30", "get PTR records too", "`publish: all`"] {
        assert!(report.contains(said), "{said}: {report}");
    }
}

#[test]
fn a_dns_server_on_the_loopback_gets_the_address_of_the_old_server() {
    let (zones, ..) = import(
        ImportSource::Isc,
        &[&DHCPD.replace("192.0.2.53", "127.0.0.1")],
    );
    assert_eq!(
        zones[0]["update_servers"],
        json!(["10.0.0.2", "192.0.2.54"])
    );
}

#[test]
fn what_muster_cannot_publish_is_reported() {
    let host = "host a { hardware ethernet 2:0:0:0:0:1; fixed-address 10.0.0.5; ddns-updates off; } ddns-ttl";
    for (from, to, said) in [
        (
            "HMAC-SHA512",
            "HMAC-MD5.SIG-ALG.REG.INT",
            "the algorithm `hmac-md5`",
        ),
        ("key dhcp-key;", "", "Muster signs all updates"),
        (
            "EXAMPLE.ORG.",
            "example.net.",
            "no DNS server for lab.example.org",
        ),
        (
            "arpa. { primary 192.0.2.53",
            "arpa. { primary 192.0.2.1",
            "to the servers of the forward zone",
        ),
        (
            "option domain-name \"lab.example.org\";",
            "",
            "Its clients have no domain",
        ),
        ("ddns-ttl", host, "also of these"),
    ] {
        let (.., report) = import(ImportSource::Isc, &[&DHCPD.replace(from, to)]);
        assert!(report.contains(said), "{to}: {report}");
    }
    let (zones, _, report) = import(ImportSource::Kea, &[KEA]);
    assert!(
        zones.is_empty() && report.contains("kea-dhcp-ddns.conf"),
        "{report}"
    );
}

#[test]
fn a_server_that_sends_no_updates_gives_no_zone() {
    let kea = KEA.replace("\"enable-updates\": true", "\"enable-updates\": false");
    assert!(import(ImportSource::Kea, &[&kea, KEA_DDNS]).0.is_empty());
    assert!(
        import(ImportSource::Isc, &[&DHCPD.replace("standard", "none")])
            .0
            .is_empty()
    );
}

#[test]
fn the_names_that_hosts_have_in_dns_are_kept_or_reported() {
    let hosts = r#"allow client-updates;
        host a { hardware ethernet 02:00:00:00:00:01; fixed-address 10.0.0.21; ddns-hostname "printer"; }
        group { host b { hardware ethernet 02:00:00:00:00:02; fixed-address 10.0.0.22; ddns-hostname = "plotter"; option host-name "hp"; } }
        host d { dynamic; hardware ethernet 02:00:00:00:00:04; fixed-address 10.0.0.24; supersede server.ddns-hostname = "node"; }
        host c { hardware ethernet 02:00:00:00:00:03; ddns-hostname "camera"; }"#;
    let dhcpd = format!("{DHCPD}{hosts}");
    let reservations = imported(ImportSource::Isc, &[&dhcpd]).objects.into_iter();
    let names = reservations.filter_map(|object| match object {
        Object::Reservation(reservation) => Some((reservation.name?, reservation.options.len())),
        _ => None,
    });
    assert_eq!(
        Vec::from_iter(names),
        [
            ("printer".to_owned(), 0),
            ("plotter".to_owned(), 1),
            ("node".to_owned(), 0)
        ]
    );
    let (.., report) = import(ImportSource::Isc, &[&dhcpd]);
    assert!(
        report.contains("registers the names of all clients itself")
            && !report.contains("misspelled"),
        "{report}"
    );

    let camera =
        r#""reservations": [{"hw-address": "02:00:00:00:00:03", "hostname": "camera"}], "pools""#;
    let (.., of_kea) = import(
        ImportSource::Kea,
        &[&KEA.replacen(r#""pools""#, camera, 1), KEA_DDNS],
    );
    for report in [report, of_kea] {
        assert!(
            report.contains("`camera") && report.contains("the name that its client sends"),
            "{report}"
        );
    }
}
