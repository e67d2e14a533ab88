//! Histories of `consent` that few seeds draw, written out.

use muster_model::command::{DiscoveryCommand, Steering};
use muster_model::{Command, DiskConsent, GrantLapse, InstallStatus, schema};
use serde_json::json;
use uuid::Uuid;

use super::drives::report_of;
use super::generator::install_order;
use super::{OPERATOR, UNGRANTED_SCHEMA, bare_site};
use crate::machines::jobs::claims::{claim, offer, release};
use crate::machines::jobs::enroll;
use crate::machines::jobs::grants::propose;
use crate::machines::jobs::lifecycle::diskless::DISKLESS;
use crate::machines::{World, mac};
use crate::site::member;

/// Adds `m1`, whose layout keeps the disk `DATA1`, and discovers it.
fn add_machine(world: &mut World) -> Uuid {
    let layout = json!([
        {"disks": {"serial": "DISK1"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA1"}, "keep": true, "volumes": [{"mount": "/data"}]},
    ]);
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(1)], "params": {"install-storage": layout}}),
    );
    let (machine, sighting) = (world.uuid("m1"), report_of(0, true));
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    machine
}

fn finish_install(world: &mut World, machine: Uuid) {
    let attempt = world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    world.end_install(machine, attempt, InstallStatus::Done);
}

#[test]
fn a_machine_that_is_added_again_keeps_its_kept_disk_after_a_diskless_os() {
    let mut world = bare_site(schema::CURRENT);
    let deleted = add_machine(&mut world);
    world.run(install_order(deleted, "deb"));
    finish_install(&mut world, deleted);
    world.delete_machine("m1");

    let machine = add_machine(&mut world);
    let params = json!({"install-disk": {"serial": "DATA1"}});
    world.run(world.changed("m1", json!({"bootenv": DISKLESS, "params": params})));
    let reinstall = DiskConsent {
        reinstall: true,
        ..DiskConsent::default()
    };
    let order = install_order(machine, "deb");
    let answer = propose(&mut world, OPERATOR, order, &[], &reinstall);
    assert_eq!(answer.expect_err("refused").code(), "data_loss");
}

#[test]
fn no_claim_gets_the_os_that_a_user_has_requested_for_a_free_machine_before_the_upgrade() {
    let mut world = bare_site(UNGRANTED_SCHEMA);
    world.put("pool", json!({"name": "lab"}));
    let machine = add_machine(&mut world);
    world.run(offer(vec![machine]));
    let order = install_order(machine, "deb");
    propose(&mut world, OPERATOR, order, &[machine], DiskConsent::NONE).unwrap();

    let to = schema::CURRENT;
    world.run(Command::UpdateMember(Box::new(member(1, to))));
    world.run(Command::RaiseSchema { to });
    finish_install(&mut world, machine);
    let refusal = world.try_run(claim("a", 1)).expect_err("refused");
    assert_eq!(refusal.code(), "no_machines");
}

#[test]
fn the_upgrade_gives_up_no_kept_disk_for_an_install_after_a_failed_release() {
    let mut world = bare_site(UNGRANTED_SCHEMA);
    world.put("pool", json!({"name": "lab"}));
    let machine = add_machine(&mut world);
    world.run(offer(vec![machine]));
    world.run(claim("a", 1));
    world.run(install_order(machine, "deb"));
    finish_install(&mut world, machine);
    let by = world.invite(machine, 1);
    world.run(enroll(machine, by, 1));
    world.run(release("a"));
    world.steer(Steering::Cancel, &[]);
    assert_eq!(world.pool_phases(), "release_failed");
    let params = json!({"install-disk": {"serial": "DATA1"}});
    world.run(world.changed("m1", json!({"params": params})));
    world.pass(60);
    world.run(install_order(machine, "deb"));

    let to = schema::CURRENT;
    world.run(Command::UpdateMember(Box::new(member(1, to))));
    world.run(Command::RaiseSchema { to });
    let install = world.state.active_install(machine).unwrap();
    let lapse = world.state.lapse_of_install(install, world.now);
    assert_eq!(lapse, Some(GrantLapse::NewLoss));
}
