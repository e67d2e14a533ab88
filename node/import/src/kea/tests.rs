//! What Kea's statements become. The suite `imports` asks the real server.

#![allow(clippy::unwrap_used)]

use muster_model::Object;
use serde_json::{Value, json};

use crate::{Field, Finding, FindingKind, ImportSource, MigrationOptions};

const MAC: &str = "02:00:00:00:00:0a";

/// The fields of all objects, and the findings.
struct KeaTestImport {
    objects: Vec<Value>,
    findings: Vec<Finding>,
}

impl KeaTestImport {
    /// Of the object `Dhcp4`.
    fn of(server: Value) -> Self {
        Self::of_files(&[("main.conf", &json!({ "Dhcp4": server }).to_string())])
    }

    /// Of files with their names. The first is the main one.
    fn of_files(files: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        let options = MigrationOptions {
            root: Some(dir.path().to_owned()),
            offline: true,
            ..MigrationOptions::new(ImportSource::Kea, vec![dir.path().join(files[0].0)])
        };
        let imported = crate::import(&options).unwrap();
        let objects = imported.objects.iter().map(Object::fields);
        Self {
            objects: objects.map(Value::Object).collect(),
            findings: imported.findings,
        }
    }

    fn object(&self, field: &str, value: &str) -> &Value {
        let found = self.objects.iter().find(|object| object[field] == value);
        found.unwrap()
    }

    fn subnet(&self) -> &Value {
        self.object("cidr", "10.0.0.0/24")
    }

    /// The conditions of those classes of the subnet that give no answer.
    fn ignored(&self) -> Vec<Value> {
        let classes = self.subnet()["classes"].as_array().into_iter().flatten();
        let ignoring = classes.filter(|class| class["ignore"] == true);
        ignoring.map(|class| filled(&class["match"])).collect()
    }

    /// The findings that say that the site is not what the server was.
    fn warnings(&self) -> Vec<(FindingKind, Vec<Field>)> {
        let all = self.findings.iter();
        let warnings = all
            .filter(|finding| !matches!(finding.kind, FindingKind::Check | FindingKind::NoEffect));
        warnings
            .map(|finding| (finding.kind, finding.fields.clone()))
            .collect()
    }

    #[track_caller]
    fn assert_exact(&self) {
        assert!(self.warnings().is_empty(), "{:#?}", self.findings);
    }
}

/// The fields of an object that are not empty.
fn filled(object: &Value) -> Value {
    let mut fields = object.as_object().unwrap().clone();
    fields.retain(|_, value| !value.is_null() && *value != json!([]));
    fields.into()
}

/// A subnet with a pool, and one more field.
fn subnet_with(field: &str, value: Value) -> Value {
    let mut subnet =
        json!({"subnet": "10.0.0.0/24", "pools": [{"pool": "10.0.0.100 - 10.0.0.149"}]});
    subnet[field] = value;
    subnet
}

fn subnet_with_dropped_host() -> Value {
    let host = json!({"hw-address": MAC, "ip-address": "10.0.0.10", "client-classes": ["DROP"]});
    subnet_with("reservations", json!([host]))
}

#[test]
fn a_reservation_in_the_class_drop_gets_no_answer() {
    // Kea needs no definition of this class.
    for classes in [json!([]), json!([{"name": "DROP"}])] {
        let site = KeaTestImport::of(
            json!({"client-classes": classes, "subnet4": [subnet_with_dropped_host()]}),
        );
        assert_eq!(
            site.object("address", "10.0.0.10")["groups"],
            json!(["DROP"])
        );
        assert_eq!(site.ignored(), [json!({"groups": ["DROP"]})]);
        site.assert_exact();
    }
}

#[test]
fn in_a_shared_network_it_is_served_as_kea_does() {
    let network = json!({"name": "link", "subnet4": [subnet_with_dropped_host()]});
    let site = KeaTestImport::of(json!({"shared-networks": [network]}));
    assert!(site.ignored().is_empty());
    assert!(
        site.findings
            .iter()
            .any(|finding| finding.text.contains("`DROP`"))
    );
}

#[test]
fn the_pools_of_both_peers_are_for_all() {
    let pools = json!([
        {"pool": "10.0.0.100 - 10.0.0.149", "client-class": "HA_server1"},
        {"pool": "10.0.0.160/27", "client-class": "HA_server2"},
    ]);
    let hook =
        json!({"library": "/usr/lib/kea/libdhcp_ha.so", "parameters": {"high-availability": []}});
    let site = KeaTestImport::of(
        json!({"hooks-libraries": [hook], "subnet4": [subnet_with("pools", pools)]}),
    );
    assert_eq!(
        site.subnet()["pools"],
        json!(["10.0.0.100-10.0.0.149", "10.0.0.160-10.0.0.191"])
    );
    site.assert_exact();
}

#[test]
fn a_number_may_begin_with_its_point() {
    let text = r#"{"Dhcp4": { /* not YAML */ "calculate-tee-times": true, "t1-percent": .5, "t2-percent": .875,
        "subnet4": [{"subnet": "10.0.0.0/24", "option-data": [{"name": "root-path", "data": "/a .5"}]}]}}"#;
    let site = KeaTestImport::of_files(&[("main.conf", text)]);
    assert_eq!(site.subnet()["options"]["root-path"], "/a .5");
    site.assert_exact();
}

#[test]
fn a_field_without_a_translation_is_reported_at_its_line_of_an_include() {
    let main = "{\"Dhcp4\": { # <?include \"missing.json\"?>\n\"subnet4\": [ <?include \"/subnet.json\"?> ],\n\"odd\": 1 }}";
    let subnet = "{\"subnet\": \"10.0.0.0/24\",\n\"strange\": 1}\n";
    let site = KeaTestImport::of_files(&[("main.conf", main), ("subnet.json", subnet)]);
    let left_out = site
        .findings
        .iter()
        .filter(|finding| finding.kind == FindingKind::LeftOut);
    let text = Vec::from_iter(left_out.map(ToString::to_string)).join("\n");
    assert!(text.contains("main.conf:3: `Dhcp4: odd`"), "{text}");
    assert!(
        text.contains("subnet.json:2: `subnet4[0]: strange`"),
        "{text}"
    );
}

#[test]
fn classes_count_in_the_order_in_which_clients_join_them() {
    let classes = json!([
        {"name": "late", "test": "member('KNOWN')", "valid-lifetime": 400},
        {"name": "tested", "test": "option[77].exists", "valid-lifetime": 300},
        {"name": "servers", "valid-lifetime": 200},
        {"name": "VENDOR_CLASS_switch", "valid-lifetime": 100},
    ]);
    let host = json!({"hw-address": MAC, "ip-address": "10.0.0.10", "client-classes": ["servers"]});
    let subnet = subnet_with("reservations", json!([host]));
    let site = KeaTestImport::of(json!({"client-classes": classes, "subnet4": [subnet]}));
    let classes = site.subnet()["classes"].as_array().unwrap();
    let secs = Vec::from_iter(classes.iter().map(|class| &class["lease_secs"]));
    assert_eq!(json!(secs), json!([100, 200, 300, 400]));
    site.assert_exact();
}

#[test]
fn a_reservation_without_an_address_counts_only_in_its_subnet() {
    let subnet = subnet_with(
        "reservations",
        json!([{"hw-address": MAC, "hostname": "one"}]),
    );
    let site = KeaTestImport::of(json!({"subnet4": [subnet, {"subnet": "10.0.1.0/24"}]}));
    assert_eq!(site.subnet()["classes"][0]["options"]["host-name"], "one");
    assert_eq!(json!(site.objects).to_string().matches(MAC).count(), 1);
    site.assert_exact();
}

#[test]
fn a_comparison_that_never_holds_leaves_the_rest_of_its_test() {
    let test = "option[93].hex == '00:07' or option[93].hex == 0x0009";
    let class = json!({"name": "DROP", "test": test});
    let site = KeaTestImport::of(
        json!({"client-classes": [class], "subnet4": [subnet_with("id", json!(1))]}),
    );
    assert_eq!(site.ignored(), [json!({"architectures": [9]})]);
    assert!(
        site.findings
            .iter()
            .any(|finding| finding.text.contains("never equal"))
    );
}

#[test]
fn only_what_kea_refuses_is_an_error() {
    let host = json!({"hw-address": MAC, "ip-address": "10.0.0.10"});
    let pools = json!([{"pool": "10.0.0.130/26"}]);
    KeaTestImport::of(json!({"reservations": [host], "subnet4": [subnet_with("pools", pools)]}))
        .assert_exact();

    let site = KeaTestImport::of(
        json!({"subnet4": [subnet_with("pools", json!([{"pool": "10.0.0.1 to 9"}]))]}),
    );
    assert_eq!(site.warnings(), [(FindingKind::SourceError, vec![])]);
}

#[test]
fn always_send_goes_to_the_subnets_that_have_the_option() {
    let option =
        |name, is_forced| json!({"name": name, "data": "10.9.0.1", "always-send": is_forced});
    let lab = subnet_with("option-data", json!([option("log-servers", true)]));
    let mut server = json!({"option-data": [option("ntp-servers", true)], "subnet4": [lab, {"subnet": "10.0.1.0/24"}]});
    let site = KeaTestImport::of(server.clone());
    site.assert_exact();
    let name = muster_input::options::name_of;
    assert_eq!(site.subnet()["always_send"], json!([name(42), name(7)]));
    assert_eq!(
        site.object("cidr", "10.0.1.0/24")["always_send"],
        json!([name(42)])
    );

    server["subnet4"][1]["option-data"] = json!([option("log-servers", false)]);
    let site = KeaTestImport::of(server);
    assert_eq!(
        site.warnings(),
        [(FindingKind::Differs, vec![Field::Option(7)])]
    );
    assert_eq!(site.subnet()["always_send"], json!([name(42)]));
}

#[test]
fn what_is_not_exact_names_its_fields() {
    let ntp = json!({"name": "ntp-servers", "data": "10.9.0.1"});
    let pools = json!([{"pool": "10.0.0.64/27", "option-data": [ntp]}, {"pool": "10.0.0.128/27"}]);
    let name = json!({"name": "host-name", "data": "a", "always-send": true});
    for (name, value, field) in [
        ("max-valid-lifetime", json!(8000), Field::LeaseTime),
        ("renew-timer", json!(300), Field::Option(58)),
        ("t2-percent", json!(0.9), Field::Option(59)),
        ("server-hostname", json!("boot"), Field::ServerName),
        ("option-data", json!([name]), Field::Option(12)),
        ("pools", pools, Field::Option(42)),
        (
            "relay",
            json!({"ip-addresses": ["10.0.0.1", "10.9.0.1"]}),
            Field::Everything,
        ),
    ] {
        let site = KeaTestImport::of(json!({"subnet4": [subnet_with(name, value)]}));
        assert_eq!(
            site.warnings(),
            [(FindingKind::Differs, vec![field])],
            "{name}"
        );
    }
}

#[test]
fn option_66_does_not_become_the_boot_server() {
    let option = json!({"name": "tftp-server-name", "data": "10.9.0.1"});
    let subnet = subnet_with("option-data", json!([option]));
    let site = KeaTestImport::of(json!({"boot-file-name": "a.0", "subnet4": [subnet]}));
    site.assert_exact();
    assert_eq!(site.subnet()["exact_boot_data"], true);
    assert_eq!(site.subnet()["next_server"], Value::Null);
}

#[test]
fn a_test_that_muster_only_comes_close_to_is_reported() {
    for code in [93, 175] {
        let test = format!("option[{code}].exists");
        let class = json!({"name": "boot", "test": test, "next-server": "10.9.0.1"});
        let subnet = subnet_with("id", json!(1));
        let mut server = json!({"client-classes": [class], "subnet4": [subnet]});
        let own = (FindingKind::Differs, vec![Field::NextServer]);
        assert!(
            KeaTestImport::of(server.clone()).warnings().contains(&own),
            "{test}"
        );

        server["subnet4"][0]["pools"][0]["client-class"] = json!("boot");
        let of_pool = (FindingKind::Differs, vec![Field::Everything]);
        assert!(
            KeaTestImport::of(server).warnings().contains(&of_pool),
            "{test}"
        );
    }
}
