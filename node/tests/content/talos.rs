//! A Talos config as user data, and the documents of Talos 1.14, which the lab's `talosctl` does not know.

use serde_json::json;

use crate::folders::{merged, oses};
use crate::site::{ContentTestSite, machine};

#[test]
#[ignore = "needs the lab"]
fn user_data_takes_the_place_of_the_sites_config() {
    let site = ContentTestSite::start();
    let talos = oses().find(|os| os.name == "talos").unwrap();
    let assign = |data: &str| {
        let params = merged(&talos.base_params(), &json!({"user-data": data}));
        site.assign(talos, &machine(&params))
    };
    let own = "version: v1alpha1\nmachine: {token: OF-THE-TENANT}\n";
    assert_eq!(assign(own), None);
    let config = site.render("talos/config.yaml").unwrap();
    assert!(
        config.contains("OF-THE-TENANT") && config.contains("/dev/vda"),
        "{config}"
    );
    assert!(!config.contains("CLUSTER-TOKEN"), "{config}");

    let both = "version: v1alpha1\nmachine: {install: {}}\n---\nkind: UnattendedInstallConfig\n";
    assert!(assign(both).is_some());
    let checks = site.render("talos/checks").unwrap();
    assert!(
        checks.contains("error: the user data has both an Unattended"),
        "{checks}"
    );
}

const CONFIG_1_14: &str = r#"
version: v1alpha1
machine: {type: worker}
---
kind: UnattendedInstallConfig
provisioning: {wipe: false, diskSelector: {match: 'disk.dev_path == "/dev/sda"'}}
---
kind: KubeClusterConfig
endpoint: https://[2001:db8::5]:6443
---
kind: KubeNetworkConfig
podSubnets: [100.64.0.0/16]
"#;

#[test]
#[ignore = "needs the lab"]
fn the_documents_of_1_14_get_the_disk_and_name_what_avoids_the_proxy() {
    let site = ContentTestSite::start();
    let talos = oses().find(|os| os.name == "talos").unwrap();
    for (disk, selector) in [
        (json!("/dev/vda"), r#"disk.dev_path == \"/dev/vda\""#),
        (json!({"serial": "S4EV"}), r#"disk.serial == \"S4EV\""#),
        (
            json!({"wwn": "0x5002538E40A1B2C3"}),
            r#"glob(\"*.5002538e40a1b2c3\", disk.wwid)"#,
        ),
    ] {
        let params = json!({
            "talos-config": CONFIG_1_14,
            "install-disk": disk,
            "http-proxy": "http://proxy.example.org:3128",
        });
        assert_eq!(site.assign(talos, &machine(&params)), None);
        let config = site.render("talos/config.yaml").unwrap();
        for part in [
            selector,
            r#""wipe":false"#,
            ",2001:db8::5,",
            ",100.64.0.0/16",
        ] {
            assert!(config.contains(part), "no {part} in {config}");
        }
        for part in ["/dev/sda", r#""install""#] {
            assert!(!config.contains(part), "{part} in {config}");
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_wwn_of_its_own_takes_the_place_of_a_sata_disks_serial() {
    let site = ContentTestSite::start();
    let disks = json!([
        {"name": "sda", "serial": "SATA", "wwn": "5001"},
        {"name": "sdb", "serial": "TWIN", "wwn": "5002"},
        {"name": "sdc", "serial": "OTHER", "wwn": "5002"},
        {"name": "nvme0n1", "serial": "NVME", "wwn": "5003"},
    ]);
    let source = r#"{% set machine = {"hardware": {"disks": DISKS} } %}{% include "talos/disk" %}"#;
    let source = source.replace("DISKS", &disks.to_string());
    for (serial, expected) in [
        ("SATA", r#"wwid: "*.5001""#),
        ("TWIN", r#"serial: "TWIN""#),
        ("NVME", r#"serial: "NVME""#),
    ] {
        site.replace(machine(&json!({"install-disk": {"serial": serial}})));
        assert_eq!(site.evaluate(&source), expected);
    }
}
