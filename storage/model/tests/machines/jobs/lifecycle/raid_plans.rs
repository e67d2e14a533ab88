//! A RAID change that may erase says which disks it can take, and takes none of another owner unasked.

use muster_model::command::DiscoveryCommand;
use muster_model::state::DiskPlan;
use muster_model::{Actor, DiskConsent, GrantedDisks, InstallStatus};
use serde_json::json;

use crate::machines::jobs::claims::{claim, offer};
use crate::machines::jobs::site;
use crate::machines::{World, bmc_changes, disk, server_with};

/// The layout of `m1` keeps the disk `DATA`.
fn with_layout() -> World {
    let mut world = site(1);
    let schema = json!({"format": "storage-layout"});
    world.put(
        "param",
        json!({"name": "install-storage", "schema": schema}),
    );
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "takes_layout": true}),
    );
    let layout = json!([
        {"disks": {"serial": "DISK1"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": true, "volumes": [{"mount": "/data"}]},
    ]);
    world.run(world.changed("m1", json!({"params": {"install-storage": layout}})));
    world
}

fn discover(world: &mut World) {
    let sighting = server_with(1, |hardware| {
        hardware.disks = vec![disk("sda", 480, "DISK1"), disk("sdb", 480, "DATA")];
    });
    let machine = world.uuid("m1");
    world.run(DiscoveryCommand::Inventory { machine, sighting });
}

fn plan(world: &World, may_erase: bool) -> DiskPlan {
    let raid = json!({"raid": {"volumes": [], "may_erase": may_erase, "disks_with_data": []}});
    let command = bmc_changes::change(world.uuid("m1"), raid);
    world
        .state
        .disk_plan(&command.into(), &Actor("olga".into()))
}

fn is_accepted(plan: &DiskPlan, give_up: &[&str]) -> bool {
    let consent = DiskConsent {
        give_up: give_up.iter().map(|key| (*key).to_owned()).collect(),
        ..DiskConsent::default()
    };
    plan.check(&consent).is_ok()
}

#[test]
fn the_plan_of_a_raid_change_names_the_disks_that_are_not_kept() {
    let mut world = with_layout();
    discover(&mut world);
    world.run_installer("m1", InstallStatus::Done);
    assert!(plan(&world, false).takings.is_empty());
    let plan = plan(&world, true);
    let disks = GrantedDisks::Serials(["DISK1".to_owned()].into());
    assert_eq!(plan.takings[0].disks, disks);
    assert!(is_accepted(&plan, &[]));
}

#[test]
fn a_raid_change_needs_consent_for_kept_disks_that_muster_cannot_tell() {
    let mut world = with_layout();
    world.run_installer("m1", InstallStatus::Done);
    let plan = plan(&world, true);
    assert!(!is_accepted(&plan, &[]));
    assert!(is_accepted(&plan, &["m1"]));
}

#[test]
fn a_raid_change_needs_consent_for_the_disks_of_another_users_claim() {
    let mut world = with_layout();
    discover(&mut world);
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.workflow("release", json!([{"task": "purge"}]));
    world.put("pool", json!({"name": "lab"}));
    world.run(offer(vec![world.uuid("m1")]));
    world.run(claim("a", 1));
    let plan = plan(&world, true);
    assert!(!is_accepted(&plan, &["DISK1"]));
    assert!(is_accepted(&plan, &["DISK1", "DATA"]));
}
