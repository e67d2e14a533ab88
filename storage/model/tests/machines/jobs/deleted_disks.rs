//! A machine that is deleted and added again still has what was on its disks.

use muster_model::command::DiscoveryCommand;
use muster_model::state::MachineStatus;
use serde_json::json;

use super::claims::secret;
use super::grants::{
    answer, ask_install, blank_site, finish_install, give_agent, installed_site, on_disk,
    set_profile, status,
};
use crate::machines::{disk, mac, server_with};

#[test]
fn a_machine_that_is_deleted_and_added_again_still_has_its_os() {
    for nic in [1, 2] {
        let mut world = installed_site();
        world.delete_machine("m1");
        world.put("machine", json!({"name": "m1", "macs": [mac(nic)]}));
        assert_eq!(ask_install(&mut world, json!({})), "data_loss", "{nic}");
        assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    }
}

#[test]
fn a_newer_deleted_machine_of_the_same_name_hides_no_os() {
    let mut world = installed_site();
    world.delete_machine("m1");
    world.put("machine", json!({"name": "m1", "macs": [mac(3)]}));
    let machine = world.uuid("m1");
    let sighting = server_with(3, |hardware| hardware.disks = vec![disk("sda", 960, "NEW")]);
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    give_agent(&mut world);
    let order = world.order_with("purge", |order| order.machines = vec![machine]);
    assert_eq!(answer(&mut world, order, json!({})), "ok");
    world.succeed("m1");
    assert_eq!(status(&world), MachineStatus::Erased);
    world.delete_machine("m1");

    world.put("machine", json!({"name": "m1", "macs": [mac(2)]}));
    assert_eq!(ask_install(&mut world, json!({})), "data_loss");
}

#[test]
fn a_deleted_machine_without_a_record_hides_no_os() {
    let mut world = installed_site();
    world.delete_machine("m1");
    let sealed = json!({"install-passphrase": secret(1)});
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(2)], "sealed": sealed}),
    );
    world.delete_machine("m1");

    world.put("machine", json!({"name": "m1", "macs": [mac(2)]}));
    assert_eq!(ask_install(&mut world, json!({})), "data_loss");
}

#[test]
fn a_deleted_machine_is_known_by_its_serial_unless_the_disks_differ() {
    for (serial, expected) in [("DATA", "data_loss"), ("OTHER", "ok")] {
        let mut world = blank_site();
        set_profile(&mut world, on_disk("DATA"));
        assert_eq!(ask_install(&mut world, json!({})), "ok");
        finish_install(&mut world);
        world.delete_machine("m1");
        set_profile(&mut world, on_disk(serial));
        world.put("machine", json!({"name": "m1", "macs": [mac(3)]}));
        let sighting = server_with(3, |hardware| {
            hardware.serial = "TAG1".to_owned();
            hardware.disks = vec![disk("sda", 960, serial)];
        });
        let machine = world.uuid("m1");
        world.run(DiscoveryCommand::Inventory { machine, sighting });
        assert_eq!(ask_install(&mut world, json!({})), expected, "{serial}");
    }
}
