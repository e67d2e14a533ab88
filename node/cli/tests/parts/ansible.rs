//! Tests of `ansible.rs`.

use clap::Args as _;
use muster_cli::test_support::ansible::{self, AnsibleHost, InventoryOptions, variables_of};
use muster_types::machines::InventoryHost;
use serde_json::{Value, json};

fn read(hosts: &[InventoryHost]) -> Vec<AnsibleHost> {
    Vec::from_iter(
        hosts
            .iter()
            .map(|host| AnsibleHost::new(host.clone()).unwrap()),
    )
}

fn inventory(hosts: &[InventoryHost]) -> Value {
    serde_json::from_str(&ansible::inventory(&read(hosts), false)).unwrap()
}

#[test]
fn no_host_has_a_name_that_means_something_else_to_ansible() {
    let names = ["all", "all.machine", "localhost", "muster", "web1"];
    let hosts = names.map(|name| InventoryHost {
        name: name.to_owned(),
        ..InventoryHost::default()
    });
    let found = inventory(&hosts);
    let expected = [
        "all.machine.machine",
        "all.machine",
        "localhost.machine",
        "muster.machine",
        "web1",
    ];
    assert_eq!(found["muster"]["hosts"], json!(expected));
    for (host, machine) in expected.into_iter().zip(names) {
        let name = &found["_meta"]["hostvars"][host]["muster_name"];
        assert_eq!(name["__ansible_unsafe"], machine);
        let alone: Value = variables_of(host, &read(&hosts), false)
            .unwrap()
            .parse()
            .unwrap();
        assert_eq!(alone["muster_name"], *name);
    }
}

#[test]
fn the_status_and_the_params_of_the_site_have_names_of_their_own() {
    let hosts = [InventoryHost {
        name: "m1".to_owned(),
        labels: [("status".to_owned(), "active".to_owned())].into(),
        status: Some("failed".to_owned()),
        status_reason: Some("{{ 6*7 }}".to_owned()),
        site_params: Some(muster_types::values::OpenFields(json!({"port": 80}))),
        ..InventoryHost::default()
    }];
    let found = inventory(&hosts);
    for group in ["status_failed", "label_status_active"] {
        assert_eq!(found[group]["hosts"], json!(["m1"]), "{group}");
    }
    let variables = &found["_meta"]["hostvars"]["m1"];
    assert_eq!(
        variables["muster_status_reason"]["__ansible_unsafe"],
        "{{ 6*7 }}"
    );
    assert_eq!(variables["muster_site_params"]["port"], 80);
}

#[test]
fn a_claim_renames_no_host() {
    let host = InventoryHost {
        name: "holder_db".to_owned(),
        holder: Some("db".to_owned()),
        ..InventoryHost::default()
    };
    let found = inventory(&[host]);
    assert_eq!(found["muster"]["hosts"], json!(["holder_db"]));
    assert_eq!(found.get("holder_db"), None);
}

#[test]
fn a_script_with_conditions_can_be_asked_for_one_host() {
    let command = InventoryOptions::augment_args(clap::Command::new("inventory"));
    let line = ["inventory", "-l", "rack=r1", "--host", "web1"];
    assert!(command.try_get_matches_from(line).is_ok());
}
