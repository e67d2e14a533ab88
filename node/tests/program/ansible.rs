//! The inventory for Ansible.

use std::fs;

use serde_json::{Value, json};

use crate::site_files::{logged_in, machines};

/// A release in this pool waits for a person.
const OBJECTS: &str = "\
- {kind: workflow, name: ask, steps: [{approve: Clean}]}
- {kind: pool, name: ci-eu, release_workflow: ask, allow_unerased_disks: true}
- {kind: bootenv, name: os, kernel: vmlinuz, installs: true}
---
";

#[test]
fn pools_holders_and_phases_are_groups_and_variables() {
    let (user, _site) = logged_in();
    let site = format!("{OBJECTS}{}", machines(1..=5));
    fs::write(user.path("site.yaml"), site).unwrap();
    for line in [
        "apply -f site.yaml",
        "machines offer m1 m2 --pool ci-eu",
        "machines claim --pool ci-eu --holder build-42 --count 2",
        "machines release m2 --yes",
        "machines offer m3 m4 --pool ci-eu",
        "machines withdraw m4",
        "machines install m5 --bootenv os",
    ] {
        user.done(line);
    }
    let inventory: Value = serde_json::from_str(&user.done("ansible-inventory --list")).unwrap();
    for (group, hosts) in [
        ("pool_ci_eu", json!(["m1", "m2", "m3"])),
        ("holder_build_42", json!(["m1"])),
        ("claim_phase_releasing", json!(["m2"])),
        ("claim_phase_free", json!(["m3"])),
        ("phase_armed", json!(["m5"])),
    ] {
        assert_eq!(inventory[group]["hosts"], hosts, "{group}");
    }
    let hosts = &inventory["_meta"]["hostvars"];
    for (host, variable, text) in [
        ("m1", "muster_pool", "ci-eu"),
        ("m1", "muster_holder", "build-42"),
        ("m1", "muster_claim_phase", "held"),
        ("m5", "muster_phase", "armed"),
    ] {
        assert_eq!(hosts[host][variable], json!({"__ansible_unsafe": text}));
    }
    assert_eq!(hosts["m2"].get("muster_holder"), None);
    assert_eq!(hosts["m5"].get("muster_pool"), None);
}
