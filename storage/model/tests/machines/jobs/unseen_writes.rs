//! No disk counts as blank or erased after somebody else may have written it, and a moved disk stays its owner's.

use muster_model::command::{DiscoveryCommand, LifecycleCommand, PowerCommand};
use muster_model::state::MachineStatus;
use muster_model::{Command, InstallStatus, UnerasedCause};
use serde_json::{Value, json};
use uuid::Uuid;

use super::claims::{claim, offer, release_by_name};
use super::grants::{
    answer, ask_install, blank_site, claimed_site, give_agent, installed_site, on_disk,
    set_profile, status,
};
use super::lifecycle::diskless::DISKLESS;
use super::{enroll, site};
use crate::machines::{World, disk, mac, nic, server_with};

fn erased_site() -> World {
    let mut world = blank_site();
    world.order("purge");
    world.succeed("m1");
    assert_eq!(status(&world), MachineStatus::Erased);
    world.pass(60);
    world
}

fn free_site() -> World {
    let mut world = blank_site();
    world.run(offer(vec![world.uuid("m1")]));
    assert_eq!(world.pool_phases(), "free");
    world
}

/// Reports the hardware of `m1` for the machine with this name.
fn discover(world: &mut World, name: &str, has_data: bool) {
    let sighting = server_with(1, |hardware| {
        hardware.disks = vec![disk("sda", 480, "OS"), disk("sdb", 960, "DATA")];
        hardware.disks[1].blank = !has_data;
        hardware.nics.push(nic(2));
    });
    let machine = world.uuid(name);
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    world.pass(60);
}

/// `twin` has the second NIC of `m1`.
fn add_twin(world: &mut World) -> Uuid {
    world.put("machine", json!({"name": "twin", "macs": [mac(2)]}));
    world.uuid("twin")
}

/// Installs a machine with this consent, if that is accepted. Returns the answer.
fn install(world: &mut World, name: &str, consent: Value) -> &'static str {
    let (machine, order) = (world.uuid(name), world.install_order(name));
    let code = answer(world, order, consent);
    if code == "ok" {
        let attempt = world.begin_install(machine);
        world.run(world.kernel_sent(machine));
        world.end_install(machine, attempt, InstallStatus::Done);
        world.pass(60);
    }
    code
}

fn boot_diskless(world: &mut World, name: &str) {
    world.declare_diskless();
    world.run(world.changed(name, json!({"bootenv": DISKLESS})));
    world.run(world.script_sent(world.uuid(name), DISKLESS));
    world.run(world.changed(name, json!({"bootenv": "local"})));
    world.pass(60);
}

fn needs_release(world: &World) -> bool {
    let machine = world.state.machine("m1").unwrap();
    world.state.offer_needs_release("lab", machine)
}

fn is_inventory_outdated(world: &World) -> bool {
    let inventory = world.state.inventory(world.uuid("m1")).unwrap();
    world.state.is_inventory_outdated(inventory, world.now)
}

#[test]
fn a_disk_that_was_given_up_does_not_count_as_blank() {
    let mut world = installed_site();
    add_twin(&mut world);
    assert_eq!(
        install(&mut world, "twin", json!({"give_up": ["OS", "DATA"]})),
        "ok"
    );
    world.delete_machine("twin");
    assert_eq!(ask_install(&mut world, json!({})), "data_loss");
    give_agent(&mut world);
    world.run(offer(vec![world.uuid("m1")]));
    assert_eq!(world.pool_phases(), "releasing");
}

#[test]
fn a_machine_is_not_erased_after_its_twin_has_written_and_is_not_in_its_way() {
    let mut world = erased_site();
    add_twin(&mut world);
    assert_eq!(install(&mut world, "twin", json!({})), "ok");
    assert_eq!(status(&world), MachineStatus::Unknown);
    assert_eq!(
        install(&mut world, "twin", json!({"reinstall": true})),
        "ok"
    );
}

#[test]
fn after_a_restore_no_disk_counts_as_erased_or_blank() {
    for mut world in [erased_site(), blank_site()] {
        assert!(!needs_release(&world));
        world.restore();
        assert_eq!(status(&world), MachineStatus::Unknown);
        assert!(needs_release(&world));
    }
}

#[test]
fn after_a_restore_discovery_can_find_the_disks_blank_again() {
    let mut world = blank_site();
    world.restore();
    world.run(PowerCommand::Resume);
    world.pass(60);
    assert!(is_inventory_outdated(&world));
    discover(&mut world, "m1", false);
    assert!(!is_inventory_outdated(&world) && !needs_release(&world));
}

#[test]
fn a_machine_is_not_erased_once_discovery_finds_data() {
    let mut world = blank_site();
    discover(&mut world, "m1", true);
    world.order("purge");
    world.succeed("m1");
    assert_eq!(status(&world), MachineStatus::Erased);
    // Otherwise no node would store the same report again.
    assert!(is_inventory_outdated(&world));
    discover(&mut world, "m1", true);
    assert_eq!(status(&world), MachineStatus::Unknown);
    assert!(!is_inventory_outdated(&world));

    let mut world = erased_site();
    discover(&mut world, "m1", false);
    assert_eq!(status(&world), MachineStatus::Erased);
}

#[test]
fn a_release_may_discover_the_noise_that_its_erase_has_left() {
    let mut world = installed_site();
    world.workflow("release", json!([{"task": "purge"}, {"task": "once"}]));
    world.run(offer(vec![world.uuid("m1")]));
    world.succeed("m1");
    discover(&mut world, "m1", true);
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free");
}

#[test]
fn without_an_inventory_a_machine_is_not_erased_and_a_diskless_os_ends_the_erase_of_its_disks() {
    let mut world = site(1);
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    let contents = |world: &World| {
        let lifecycle = world.state.lifecycle(world.uuid("m1"));
        lifecycle.disks["D1"].contents.to_string()
    };
    world.order("purge");
    world.succeed("m1");
    assert_eq!(contents(&world), "erased");
    assert_eq!(status(&world), MachineStatus::Unknown);
    boot_diskless(&mut world, "m1");
    assert_eq!(contents(&world), "unknown");
}

#[test]
fn a_free_machine_waits_for_a_release_after_a_twin_or_a_diskless_os_may_have_written() {
    for (writer, is_diskless) in [("twin", false), ("twin", true), ("m1", true)] {
        let mut world = free_site();
        add_twin(&mut world);
        if is_diskless {
            boot_diskless(&mut world, writer);
        } else {
            let consent = json!({"give_up": ["OS", "DATA"]});
            assert_eq!(install(&mut world, writer, consent), "ok");
        }
        world.delete_machine("twin");
        world.fails_to_erase(UnerasedCause::NotReleased);
        world.refuses(claim("a", 1), "1 with a release that has failed");

        give_agent(&mut world);
        world.run(release_by_name(world.uuid("m1")));
        world.succeed("m1");
        assert_eq!(world.gets(claim("a", 1)), "m1", "{writer} {is_diskless}");
    }
}

#[test]
fn a_disk_that_a_twin_has_cleared_does_not_count_as_blank() {
    let mut world = installed_site();
    set_profile(&mut world, json!({"erase-method": "clear"}));
    world.order("purge");
    world.succeed("m1");
    add_twin(&mut world);
    discover(&mut world, "twin", false);
    let twin = world.state.machine("twin").unwrap();
    assert!(world.state.offer_needs_release("lab", twin));
}

#[test]
fn one_request_cannot_offer_the_same_hardware_twice() {
    let mut world = blank_site();
    let twin = add_twin(&mut world);
    discover(&mut world, "twin", false);
    let by = world.invite(twin, 2);
    world.run(enroll(twin, by, 2));
    let both = offer(vec![world.uuid("m1"), twin]);
    world.refuses(both, "offer only one of them");
    assert_eq!(world.pool_phases(), "- -");
}

/// The disk `DATA` of `m1` is now in `m3`, whose installs take it. `m1` was not discovered again.
fn move_disk(world: &mut World) {
    world.put(
        "machine",
        json!({"name": "m3", "macs": [mac(3)], "params": on_disk("DATA")}),
    );
    let sighting = server_with(3, |hardware| {
        hardware.disks[0].serial = "DATA".to_owned();
        hardware.disks[0].blank = false;
    });
    let machine = world.uuid("m3");
    world.run(DiscoveryCommand::Inventory { machine, sighting });
}

#[test]
fn a_disk_that_was_moved_from_a_machine_in_use_has_to_be_given_up_once() {
    let mut member = installed_site();
    member.declare_purpose();
    member.run(member.changed("m1", json!({"params": {"member": "prod"}})));
    for mut world in [member, claimed_site(claim("a", 1)), free_site()] {
        move_disk(&mut world);
        let reinstall = json!({"reinstall": true});
        assert_eq!(install(&mut world, "m3", reinstall.clone()), "data_loss");
        let consent = json!({"reinstall": true, "give_up": ["DATA"]});
        assert_eq!(install(&mut world, "m3", consent), "ok");
        assert_eq!(install(&mut world, "m3", reinstall), "ok");
    }
}

#[test]
fn a_disk_that_was_moved_from_a_locked_machine_cannot_be_given_up() {
    let mut world = installed_site();
    let (machine, reason) = (world.uuid("m1"), String::new());
    world.run(Command::LockMachine { machine, reason });
    move_disk(&mut world);
    let consent = json!({"reinstall": true, "give_up": ["DATA", "m1"]});
    assert_eq!(install(&mut world, "m3", consent), "data_loss");
}

#[test]
fn a_disk_of_a_retired_or_unused_machine_is_a_spare_part() {
    let mut retired = free_site();
    let (machine, reason) = (retired.uuid("m1"), Some(String::new()));
    retired.run(LifecycleCommand::Retirement { machine, reason });
    for mut world in [retired, installed_site()] {
        move_disk(&mut world);
        assert_eq!(install(&mut world, "m3", json!({})), "data_loss");
        assert_eq!(install(&mut world, "m3", json!({"reinstall": true})), "ok");
    }
}
