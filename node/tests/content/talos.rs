//! A Talos config as user data.

use serde_json::json;

use crate::folders::{merged, systems};
use crate::site::{Site, machine};

#[test]
#[ignore = "needs the lab"]
fn user_data_takes_the_place_of_the_sites_config() {
    let site = Site::start();
    let talos = systems().find(|system| system.name == "talos").unwrap();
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

    assert!(assign(&format!("{own}---\nkind: UnattendedInstallConfig\n")).is_some());
    let checks = site.render("talos/checks").unwrap();
    assert!(
        checks.contains("error: the user data has an Unattended"),
        "{checks}"
    );
}
