//! Files of DHCP servers become site files, and no file makes an import fail without a reason.

#![allow(clippy::unwrap_used)]

use clap::ValueEnum as _;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::{Value, json};

use crate::output::documents::Documents;
use crate::{ImportSource, MigrationOptions};

/// The objects and the report, or the refusal.
fn imported(source: &str, text: &str) -> Result<(Vec<Value>, String), String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("main.conf");
    std::fs::write(&path, text).unwrap();
    let options = MigrationOptions {
        root: Some(dir.path().to_owned()),
        server: vec!["10.0.0.2/24".parse().unwrap()],
        offline: true,
        ..MigrationOptions::new(ImportSource::from_str(source, false).unwrap(), vec![path])
    };
    let imported = crate::import(&options).map_err(|it| it.to_string())?;
    let documents = Documents::of(&imported.objects, &imported.secure).objects;
    let objects = documents.into_iter().map(|it| it.fields.into());
    Ok((objects.collect(), imported.report()))
}

const SITES: [(&str, &str); 3] = [
    (
        "isc",
        r#"default-lease-time 600 ; option arch code 93 = unsigned integer 16 ;
        subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.100 10.0.0.199 ; option routers 10.0.0.1 ; next-server 10.0.0.2 ;
          if option arch = 00:07 { filename "a.efi" ; } else { filename "a.0" ; } }
        host one { hardware ethernet 2:0:0:0:0:A ; fixed-address 10.0.0.10 ; option host-name "one" ; }
        on commit { execute ( "/bin/true" ) ; }"#,
    ),
    (
        "kea",
        r#"{ "Dhcp4" : { "valid-lifetime" : 600 , "next-server" : "10.0.0.2" , "boot-file-name" : "a.0" , // a comment
        "client-classes" : [ { "name" : "efi" , "test" : "option[93].hex == 0x0007" , "boot-file-name" : "a.efi" } ] ,
        "subnet4" : [ { "subnet" : "10.0.0.0/24" , "pools" : [ { "pool" : "10.0.0.100 - 10.0.0.199" } , ] , "option-data" : [ { "name" : "routers" , "data" : "10.0.0.1" } ] ,
        "reservations" : [ { "hw-address" : "02:00:00:00:00:0a" , "ip-address" : "10.0.0.10" , "hostname" : "one" } ] } ] ,
        "hooks-libraries" : [ { "library" : "run.so" } ] } }"#,
    ),
    (
        "dnsmasq",
        "dhcp-range = 10.0.0.100 , 10.0.0.199 , 10m \n dhcp-option = option:router , 10.0.0.1 \n dhcp-match = set:efi , option:client-arch , 7 \n \
         dhcp-boot = tag:efi , a.efi \n dhcp-script = /bin/true \n dhcp-boot = a.0 \n dhcp-host = 02:00:00:00:00:0a , one , 10.0.0.10 \n domain = lab.example",
    ),
];

#[test]
fn three_servers_that_say_the_same_become_the_same_site() {
    for (source, text) in SITES {
        let (objects, report) = imported(source, text).unwrap();
        let of = |kind: &str| objects.iter().find(|it| it["kind"] == kind).unwrap();
        let (subnet, host) = (of("subnet"), of("reservation"));
        let got = [
            "cidr",
            "pools",
            "routers",
            "lease_secs",
            "next_server",
            "mode",
        ]
        .map(|it| &subnet[it]);
        assert_eq!(
            json!(got),
            json!([
                "10.0.0.0/24",
                ["10.0.0.100-10.0.0.199"],
                ["10.0.0.1"],
                600,
                "10.0.0.2",
                "off"
            ]),
            "{source}"
        );
        assert_eq!(
            json!([host["address"], host["mac"], host["name"]]),
            json!(["10.0.0.10", "02:00:00:00:00:0a", "one"]),
            "{source}"
        );
        let class = json!({"architectures": [7]});
        let mut classes = objects
            .iter()
            .flat_map(|it| [&it["classes"], &it["dhcp"]["classes"]])
            .filter_map(Value::as_array)
            .flatten();
        assert!(
            classes.any(|it| it["match"] == class && it["options"]["bootfile-name"] == "a.efi"),
            "{source}: {objects:?}"
        );
        let left_out = report.split("## Not carried over").nth(1).unwrap();
        assert!(left_out.contains("main.conf:5: "), "{source}: {report}");
    }
}

#[test]
fn branches_become_one_class_each() {
    let text = r#"option arch code 93 = unsigned integer 16; subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.100 10.0.0.199; }
        if exists user-class and option user-class = "iPXE" { filename "http://a/b"; }
        elsif option arch = 00:07 { filename "a.efi"; } else { filename "a.0"; }"#;
    let (objects, _) = imported("isc", text).unwrap();
    let class = |name, file| json!({"name": name, "options": {"bootfile-name": file}});
    let mut classes = [
        class("iPXE", "http://a/b"),
        class("arch-7", "a.efi"),
        class("others", "a.0"),
    ];
    classes[0]["match"] = json!({"user_classes": ["iPXE"]});
    classes[1]["match"] = json!({"architectures": [7]});
    assert_eq!(
        (objects.len(), &objects[0]["classes"]),
        (1, &json!(classes))
    );
}

#[test]
fn a_reservation_is_made_only_if_the_old_server_used_it() {
    let kea = r#"{"Dhcp4": {"reservations-in-subnet": false, "subnet4": [{"subnet": "10.0.0.0/24",
        "reservations": [{"hw-address": "02:00:00:00:00:0a", "ip-address": "10.0.0.10"}]}]}}"#;
    let dnsmasq = "dhcp-range=10.0.0.100,10.0.0.199\nhost-record=nas,10.0.0.10\ndhcp-host=02:00:00:00:00:0a,nas";
    for (source, text, count) in [("kea", kea, 0), ("dnsmasq", dnsmasq, 1)] {
        let (objects, _) = imported(source, text).unwrap();
        assert_eq!(
            objects
                .iter()
                .filter(|it| it["address"] == "10.0.0.10")
                .count(),
            count,
            "{source}"
        );
    }
}

#[test]
fn a_file_that_includes_itself_is_refused() {
    for (source, text) in [
        ("isc", "include \"main.conf\";"),
        ("kea", "<?include \"/main.conf\"?>"),
        ("dnsmasq", "conf-file=main.conf"),
    ] {
        let refusal = imported(source, text).unwrap_err();
        assert!(
            refusal.contains("main.conf:1: ") && refusal.contains("includes itself"),
            "{refusal}"
        );
    }
}

#[test]
fn the_tag_of_one_host_goes_into_its_reservation() {
    let mut text =
        "dhcp-range=10.0.0.200,10.0.0.250\ndhcp-userclass=set:ipxe,iPXE\ndhcp-boot=tag:!ipxe,a.0\n"
            .to_owned();
    for number in 10..60 {
        text += &format!("dhcp-host=02:00:00:00:00:{number},set:t{number},10.0.0.{number}\n");
        text += &format!("dhcp-boot=tag:t{number},tag:ipxe,http://a/{number}.script\n");
        text += &format!("dhcp-option=tag:t{number},17,/root{number}\n");
    }
    let (objects, _) = imported("dnsmasq", &text).unwrap();
    let host = objects
        .iter()
        .find(|it| it["address"] == "10.0.0.42")
        .unwrap();
    assert_eq!(host["options"]["root-path"], "/root42");
    assert_eq!(
        host["classes"][0]["options"]["bootfile-name"],
        "http://a/42.script"
    );
    assert!(host["classes"][0]["match"]["user_classes"].is_array());
    assert_eq!(json!(objects).to_string().matches(".script").count(), 50);
}

/// Imports one file, with a `--server` that is in none of its networks.
fn per_subnet(source: ImportSource, name: &str, text: &str) -> crate::Imported {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(name);
    std::fs::write(&path, text).unwrap();
    let options = MigrationOptions {
        root: Some(dir.path().to_owned()),
        server: vec!["10.9.9.9/24".parse().unwrap()],
        offline: true,
        per_subnet: true,
        ..MigrationOptions::new(source, vec![path])
    };
    crate::import(&options).unwrap()
}

#[test]
fn an_object_that_is_too_large_is_reported() {
    let parameter = json!([{"name": "text", "value": "a".repeat(1 << 20)}]);
    let report = per_subnet(ImportSource::Foreman, "all.json", &parameter.to_string()).report();
    assert!(report.contains("profile foreman-global"), "{report}");
}

#[test]
fn a_mac_that_is_cut_off_is_reported_and_not_imported() {
    for (source, text) in SITES {
        let text = text
            .replace("2:0:0:0:0:A", "02:00:00:00:00:0a")
            .replace("02:00:00:00:00:0a", "02:00:00:00:00:0");
        let (objects, report) = imported(source, &text).unwrap();
        let objects = json!(objects).to_string();
        assert!(
            !objects.contains("02:00:00:00:00:00"),
            "{source}: {objects}"
        );
        assert!(report.contains("is cut off"), "{source}: {report}");
    }
}

#[test]
fn macs_that_each_subnet_repeats_are_reported() {
    let mut text = String::new();
    for number in 10..40 {
        text += &format!("host h{number} {{ hardware ethernet 02:00:00:00:00:{number}; }}\n");
        text += &format!(
            "subnet 10.0.{number}.0 netmask 255.255.255.0 {{ pool {{ deny unknown-clients; range 10.0.{number}.9; }} }}\n"
        );
    }
    let report = per_subnet(ImportSource::Isc, "main.conf", &text).report();
    assert_eq!(report.matches("`--per-subnet`").count(), 1, "{report}");
}

#[test]
fn a_wrong_server_is_named_as_the_cause() {
    let imported = per_subnet(
        ImportSource::Dnsmasq,
        "main.conf",
        "port=0\ndhcp-range=10.0.0.2,proxy",
    );
    let dir = tempfile::tempdir().unwrap();
    let refusal = imported.write(dir.path(), None).err().unwrap().to_string();
    assert!(
        refusal.contains("--server") && !refusal.contains("nothing to import"),
        "{refusal}"
    );
}

#[test]
fn fields_of_exports_that_say_something_are_named() {
    let foreman = json!({"name": "m1", "build": false, "architecture_name": "x86_64"});
    let maas = json!({"system_id": "a", "hostname": "m1", "interface_set": [], "boot_disk": {"name": "sdb"}});
    let drp = json!({"Name": "m1", "Uuid": "1", "HardwareAddrs": ["52:54:00:00:00:01"], "Meta": {"rack": "7"}});
    for (source, export, field) in [
        (ImportSource::Foreman, foreman, "`architecture_name`"),
        (ImportSource::Maas, maas, "`boot_disk`"),
        (ImportSource::Drp, drp, "`Meta`"),
    ] {
        let report = per_subnet(source, "all.json", &export.to_string()).report();
        assert!(
            report.contains(field) && !report.contains("its conditions"),
            "{report}"
        );
    }
}

#[test]
fn findings_say_what_to_do() {
    let subnet = "subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.100; }";
    let host = |number: u8| {
        format!(
            "host h{number} {{ hardware ethernet 02:00:00:00:00:01; fixed-address 10.0.0.{number}; }}"
        )
    };
    let kea = json!({"Dhcp4": {"client-classes": [{"name": "a", "test": "option[77].text == 'iPXE'", "boot-file-name": "a"}]}});
    let dashes = "dhcp-range=10.0.0.100,10.0.0.199\ndhcp-host=02-00-00-00-00-07,10.0.0.17";
    for (source, text, advice) in [
        (
            "isc",
            format!("{subnet} {} {}", host(11), host(12)),
            "10.0.0.11 and 10.0.0.12",
        ),
        (
            "isc",
            format!("{subnet} default-lease-time 60;"),
            "`min-lease-time`",
        ),
        (
            "isc",
            format!("{subnet} switch (option user-class) {{ default: filename \"b\"; }}"),
            "`elsif`",
        ),
        ("kea", kea.to_string(), "write `.hex`"),
        ("dnsmasq", dashes.to_owned(), "with colons"),
    ] {
        let (_, report) = imported(source, &text).unwrap();
        assert!(report.contains(advice), "{report}");
    }
}

#[test]
fn everything_needs_no_other_field_beside_it() {
    let mut report = crate::report::MigrationReport::default();
    let fields = [crate::Field::LeaseTime, crate::Field::Everything];
    report.note(
        crate::FindingKind::LeftOut,
        &fields,
        &crate::report::SourcePlace::default(),
        "a",
        "It is lost.",
    );
    let text = crate::report::markdown(&report.finish());
    assert!(text.contains("It is lost. Affects: everything."), "{text}");
}

const SCRAP: &str = r#"[-0-9a-fx.:,;=!*#/ \n"'\\(){}\[\]é]{0,3}|0|255|256|4294967296"#;

proptest! {
    #![proptest_config(Config { cases: 150, rng_seed: RngSeed::Fixed(37), failure_persistence: None, ..Config::default() })]

    #[test]
    #[ignore = "slow"]
    fn a_damaged_file_is_imported_or_refused_with_its_place(site in 0..3_usize, changes in prop::collection::vec(any::<(usize, usize)>(), 1..5)) {
        let (source, text) = SITES[site];
        let mut words = Vec::from_iter(text.split(' ').filter(|it| !it.is_empty()));
        for (to, from) in changes {
            let count = words.len();
            words[to % count] = words.get(from % (count + 20)).copied().unwrap_or_default();
        }
        if let Err(refusal) = imported(source, &words.join(" ")) {
            prop_assert!(refusal.contains("main.conf:"), "{refusal}");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn so_is_a_file_with_wrong_characters(site in 0..3_usize, changes in prop::collection::vec((any::<usize>(), 0..4_usize, SCRAP), 1..5)) {
        let (source, text) = SITES[site];
        let mut text = Vec::from_iter(text.replace(" ,", ",").chars());
        for (at, count, scrap) in changes {
            let at = at % text.len();
            text.splice(at..text.len().min(at + count), scrap.chars());
        }
        if let Err(refusal) = imported(source, &String::from_iter(text)) {
            prop_assert!(refusal.contains("main.conf:"), "{refusal}");
        }
    }
}
