//! What becomes of the statements of ISC dhcpd. Each expected value is what dhcpd 4.4 answers.

#![allow(clippy::unwrap_used)]

use muster_model::{Class, Object, Reservation, Subnet};

use crate::{Field, Finding, FindingKind, ImportSource, MigrationOptions};

/// Without this, each import says that clients cannot ask for longer leases.
const ONE_LEASE_TIME: &str = "max-lease-time 43200;";

const SUBNET: &str = "subnet 10.0.0.0 netmask 255.255.255.0";
const OTHER_SUBNET: &str = "subnet 10.0.1.0 netmask 255.255.255.0";
const RANGE: &str = "range 10.0.0.100 10.0.0.149;";
const NIC: &str = "hardware ethernet 02:00:00:00:00:01;";
const PHONES: &str = r#"class "phones" { match if option vendor-class-identifier = "phone";"#;

/// An import in which each subnet has all that counts in it.
#[derive(Debug, Default)]
struct IscTestImport {
    subnets: Vec<Subnet>,
    reservations: Vec<Reservation>,
    findings: Vec<Finding>,
}

impl IscTestImport {
    fn of(text: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("dhcpd.conf");
        std::fs::write(&path, format!("{ONE_LEASE_TIME} {text}")).unwrap();
        let options = MigrationOptions {
            root: Some(dir.path().to_owned()),
            offline: true,
            per_subnet: true,
            ..MigrationOptions::new(ImportSource::Isc, vec![path])
        };
        let imported = crate::import(&options).unwrap();
        let mut site = Self {
            findings: imported.findings,
            ..Self::default()
        };
        for object in imported.objects {
            match object {
                Object::Subnet(subnet) => site.subnets.push(*subnet),
                Object::Reservation(reservation) => site.reservations.push(reservation),
                _ => {}
            }
        }
        site
    }

    /// The same, if the report must have no warning.
    fn exactly(text: &str) -> Self {
        let site = Self::of(text);
        assert!(site.warnings().is_empty(), "{text}: {:?}", site.findings);
        site
    }

    fn warnings(&self) -> Vec<(FindingKind, Vec<Field>)> {
        let findings = self.findings.iter();
        findings
            .filter(|finding| !matches!(finding.kind, FindingKind::Check | FindingKind::NoEffect))
            .map(|finding| (finding.kind, finding.fields.clone()))
            .collect()
    }
}

fn phones_in(subnet: &Subnet) -> &Class {
    let mut classes = subnet.classes.iter();
    classes
        .find(|class| class.condition.vendor_classes == ["phone"])
        .unwrap()
}

#[test]
fn a_host_in_a_pool_keeps_its_address_and_inherits_from_the_pool() {
    let site = IscTestImport::exactly(&format!(
        "{SUBNET} {{ pool {{ {RANGE} host a {{ {NIC} fixed-address 10.0.0.7; }} option ntp-servers 10.9.0.1; }} }}"
    ));
    let host = &site.reservations[0];
    assert_eq!(host.address.to_string(), "10.0.0.7");
    assert_eq!(host.options["ntp-servers"], "10.9.0.1");
}

#[test]
fn the_lease_time_is_the_default_within_its_limits() {
    for (statements, secs, can_be_longer) in [
        (
            "default-lease-time 604800; max-lease-time 604800;",
            604_800,
            false,
        ),
        (
            "max-lease-time 604800; default-lease-time 604800;",
            604_800,
            false,
        ),
        ("default-lease-time 604800;", 43_200, false),
        ("default-lease-time -1; max-lease-time -1;", u32::MAX, false),
        ("max-lease-time 120;", 120, false),
        ("default-lease-time 60;", 300, true),
        ("max-lease-time 86400;", 43_200, true),
    ] {
        let site = IscTestImport::of(&format!("{SUBNET} {{ {RANGE} {statements} }}"));
        assert_eq!(site.subnets[0].lease_secs, Some(secs), "{statements}");
        let expected =
            Vec::from_iter(can_be_longer.then(|| (FindingKind::Differs, vec![Field::LeaseTime])));
        assert_eq!(site.warnings(), expected, "{statements}");
    }
}

#[test]
fn the_lease_time_of_a_class_is_limited_by_each_subnet() {
    let site = IscTestImport::exactly(&format!(
        "{PHONES} default-lease-time 604800; }} {SUBNET} {{ max-lease-time 7200; }} {OTHER_SUBNET} {{ }}"
    ));
    assert_eq!(phones_in(&site.subnets[0]).lease_secs, Some(7200));
    assert_eq!(phones_in(&site.subnets[1]).lease_secs, Some(43_200));
}

#[test]
fn the_file_and_its_option_are_two_values() {
    let site = IscTestImport::exactly(&format!(
        r#"{SUBNET} {{ {RANGE} filename "pxelinux.0"; option bootfile-name "switch.cfg"; }}"#
    ));
    let subnet = &site.subnets[0];
    assert_eq!(subnet.boot_file.as_deref(), Some("pxelinux.0"));
    assert_eq!(subnet.options["bootfile-name"], "switch.cfg");
}

#[test]
fn a_class_chooses_the_vendor_space_and_each_subnet_has_its_values() {
    let site = IscTestImport::exactly(&format!(
        "option space ap; option ap.controller code 241 = ip-address; {PHONES} vendor-option-space ap; }}
        {SUBNET} {{ option ap.controller 10.9.0.1; }}
        {OTHER_SUBNET} {{ option ap.controller 10.9.0.2; option vendor-encapsulated-options 01:01:ff; }}"
    ));
    // The option as a whole overrides its parts, even from a weaker scope.
    for (subnet, value) in site.subnets.iter().zip(["0xf1040a090001", "0x0101ff"]) {
        assert_eq!(
            phones_in(subnet).options["vendor-encapsulated-options"],
            value
        );
    }
}

#[test]
fn two_hosts_share_an_address() {
    let site = IscTestImport::exactly(&format!(
        "{SUBNET} {{ }} host cable {{ {NIC} fixed-address 10.0.0.7; }}
        host radio {{ hardware ethernet 02:00:00:00:00:02; fixed-address 10.0.0.7; }}"
    ));
    let macs = Vec::from_iter(site.reservations[0].macs().map(|mac| mac.to_string()));
    assert_eq!(macs, ["02:00:00:00:00:01", "02:00:00:00:00:02"]);
}

#[test]
fn a_host_gets_its_label_as_name_if_its_subnet_says_so() {
    let site = IscTestImport::exactly(&format!(
        "{SUBNET} {{ use-host-decl-names on; }} {OTHER_SUBNET} {{ }}
        host a {{ {NIC} fixed-address 10.0.0.7, 10.0.1.7; }}"
    ));
    let names = Vec::from_iter(site.reservations.iter().map(|host| host.name.as_deref()));
    assert_eq!(names, [Some("a"), None]);
}

#[test]
fn allow_booting_does_not_let_unknown_clients_in() {
    let site = IscTestImport::exactly(&format!(
        "deny unknown-clients; {SUBNET} {{ {RANGE} allow booting; }}"
    ));
    let mut classes = site.subnets[0].classes.iter();
    let ignored = classes.find(|class| class.ignore).unwrap();
    assert_eq!(ignored.condition.reserved, Some(false));
}

#[test]
fn pools_differ_only_if_a_client_may_use_two() {
    for (permit, expected) in [
        (r#"deny members of "phones";"#, vec![]),
        ("", vec![(FindingKind::Differs, vec![Field::Address])]),
    ] {
        let site = IscTestImport::of(&format!(
            r#"{PHONES} }} {SUBNET} {{ pool {{ {permit} {RANGE} }}
            pool {{ allow members of "phones"; range 10.0.0.150 10.0.0.199; }} }}"#
        ));
        assert_eq!(site.warnings(), expected, "{permit}");
    }
}

#[test]
fn what_is_not_exact_names_its_fields() {
    let roaming = format!("{OTHER_SUBNET} {{ option routers 10.0.1.1; host a {{ {NIC} }} }}");
    let routes =
        "option routes code 121 = array of unsigned integer 8; option routes 8, 10, 10, 0, 0, 1;";
    let unknown_condition =
        r#"if option host-name = "a" { } else { option ntp-servers 10.9.0.1; }"#;
    for (text, kind, field) in [
        (roaming.as_str(), FindingKind::Differs, Field::Option(3)),
        (routes, FindingKind::Differs, Field::Option(121)),
        (unknown_condition, FindingKind::LeftOut, Field::Option(42)),
        (
            "group { option ntp-servers 10.9.0.1; }",
            FindingKind::LeftOut,
            Field::Option(42),
        ),
        (
            "filename = concat(option host-name, \".0\");",
            FindingKind::LeftOut,
            Field::File,
        ),
        (
            "server-name = \"boot\";",
            FindingKind::LeftOut,
            Field::ServerName,
        ),
    ] {
        let site = IscTestImport::of(&format!("{SUBNET} {{ {RANGE} }} {text}"));
        assert_eq!(site.warnings(), [(kind, vec![field])], "{text}");
    }
}

#[test]
fn an_error_is_only_what_dhcpd_refuses() {
    for (text, is_refused) in [
        ("option undefined 1;", true),
        ("subnet 10.0.1.1 netmask 255.255.255.0 { }", true),
        (
            "subnet 10.0.1.0 netmask 255.255.255.0 { range 10.0.2.1 10.0.2.9; }",
            true,
        ),
        ("subclass \"undeclared\" \"a\";", true),
        ("host a { fixed-address 10.0.0.7; }", false),
        (
            "host a { hardware ethernet 02:00:00:00:00:01; fixed-address nowhere.example; }",
            false,
        ),
        ("option fqdn.rcode2 255;", false),
    ] {
        let warnings = IscTestImport::of(&format!("{SUBNET} {{ {RANGE} }} {text}")).warnings();
        assert!(!warnings.is_empty(), "{text}");
        let has_error = warnings
            .iter()
            .any(|(kind, _)| *kind == FindingKind::SourceError);
        assert_eq!(has_error, is_refused, "{text}");
    }
}

#[test]
fn a_condition_that_muster_only_comes_close_to_is_reported() {
    let arch = "option arch code 93 = unsigned integer 16;";
    let ipxe = "option ipxe-options code 175 = string;";
    let ntp = "option ntp-servers 10.9.0.1;";
    let picked = "pick-first-value(option dhcp-client-identifier, hardware)";
    let nic = "1:2:0:0:0:0:1";
    for text in [
        format!("{arch} if exists arch {{ {ntp} }}"),
        format!("{ipxe} if exists ipxe-options {{ {ntp} }}"),
        format!(r#"{arch} class "a" {{ spawn with option arch; {ntp} }}"#),
        format!("if {picked} = {nic} {{ {ntp} }}"),
        format!(r#"class "a" {{ match {picked}; {ntp} }} subclass "a" {nic};"#),
    ] {
        let site = IscTestImport::of(&format!("{text} {SUBNET} {{ {RANGE} }}"));
        let expected = [(FindingKind::Differs, vec![Field::Option(42)])];
        assert_eq!(site.warnings(), expected, "{text}");
    }
}

#[test]
fn a_host_of_xcat_in_a_lease_file_is_read_as_in_the_configuration() {
    let import = |statements: &str| {
        IscTestImport::of(&format!(
            "{SUBNET} {{ }} host n1 {{ dynamic; {NIC} fixed-address 10.0.0.7; {statements} }}"
        ))
    };
    for (in_leases, in_configuration) in [
        (r#"server.ddns-hostname = "n1""#, r#"ddns-hostname "n1""#),
        (r#"host-name = "n1""#, r#"send host-name "n1""#),
        (r#"server.filename = "a.0""#, r#"filename "a.0""#),
        (r#"server.server-name = "mn""#, r#"server-name "mn""#),
        ("server.next-server = 0a:00:00:02", "next-server 10.0.0.2"),
        ("server.always-broadcast = 01", "always-broadcast on"),
        ("server.ddns-updates = 00", "ddns-updates off"),
        ("server.allow-booting = 00", "deny booting"),
        ("server.allow-bootp = 00", "deny bootp"),
        ("server.max-lease-time = 00:00:02:58", "max-lease-time 600"),
    ] {
        let logged = import(&format!("supersede {in_leases};"));
        let written = import(&format!("{in_configuration};"));
        assert_eq!(logged.reservations, written.reservations, "{in_leases}");
        assert_eq!(logged.warnings(), written.warnings(), "{in_leases}");
        let findings = format!("{:?}", logged.findings);
        assert!(!findings.contains("misspelled"), "{findings}");
    }
}
