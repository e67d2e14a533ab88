//! Each disk has a state of its own, and a release must erase all that may have its holder's data.

use muster_model::command::{Claimant, DiscoveryCommand, LifecycleCommand, PowerCommand};
use muster_model::{
    ChangeNote, Command, Disk, DiskConsent, InstallStatus, PowerPhase, PowerStep, UnerasedCause,
};
use serde_json::{Value, json};

use crate::machines::jobs::claims::{
    claim, claim_with, offer, release, release_by_name, unlisted, withdraw,
};
use crate::machines::jobs::grants::propose;
use crate::machines::jobs::{enroll, site};
use crate::machines::{DAY, World, bmc, bmc_changes, disk, has, mac, power, server_with};

const ALL: [&str; 4] = ["DISK1", "DATA", "LUN", "STICK"];

fn layout(keep: bool) -> Value {
    json!([
        {"disks": {"serial": "DISK1"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": keep, "volumes": [{"mount": "/data"}]},
    ])
}

/// The pool `lab` with `m1`, which has two built-in disks, one on a SAN and one on USB.
fn lab(params: &Value) -> World {
    let mut world = site(2);
    world.put(
        "param",
        json!({"name": "install-storage", "schema": {"format": "storage-layout"}}),
    );
    world.declare_installer(json!({"takes_layout": true, "takes_install_disk": true}));
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.workflow("release", json!([{"task": "purge"}]));
    world.put("pool", json!({"name": "lab"}));
    world.report_disks(&ALL);
    world.set_params(params);
    world.run(offer(vec![world.uuid("m1")]));
    world
}

impl World {
    /// Gives the site's own bootenv `deb` these fields.
    fn declare_installer(&mut self, mut bootenv: Value) {
        bootenv["name"] = "deb".into();
        bootenv["kernel"] = "k".into();
        bootenv["installs"] = true.into();
        self.put("bootenv", bootenv);
    }

    fn report_disks(&mut self, serials: &[&str]) {
        let sighting = server_with(1, |hardware| {
            let disks = serials
                .iter()
                .zip(["sda", "sdb", "sdc", "sdd"])
                .map(|(serial, name)| Disk {
                    remote: *serial == "LUN",
                    removable: *serial == "STICK",
                    ..disk(name, 480, serial)
                });
            hardware.disks = disks.collect();
        });
        let machine = self.uuid("m1");
        self.run(DiscoveryCommand::Inventory { machine, sighting });
    }

    fn set_params(&mut self, params: &Value) {
        self.run(self.changed("m1", json!({"params": params})));
    }

    /// Each disk of `m1` that has an entry, with its contents.
    fn disk_words(&self) -> String {
        let lifecycle = self.state.lifecycle(self.uuid("m1"));
        let words = lifecycle
            .disks
            .iter()
            .map(|(serial, disk)| format!("{serial}={}", disk.contents));
        Vec::from_iter(words).join(" ")
    }

    fn install_with_agent(&mut self) {
        self.run_installer("m1", InstallStatus::Done);
        let machine = self.uuid("m1");
        let invitation = self.invite(machine, 2);
        self.run(enroll(machine, invitation, 2));
    }

    /// The errors and then the warnings of an install of `m1` with `deb`.
    fn install_findings(&self) -> [String; 2] {
        let (state, machine) = (&self.state, self.state.machine("m1").unwrap());
        let findings = state.check_install(machine, state.bootenv("deb").unwrap(), |name| {
            state.plain_param(Some(machine), name)
        });
        [findings.errors.join("\n"), findings.warnings.join("\n")]
    }
}

#[test]
fn an_install_and_a_release_mark_each_disk() {
    let mut world = lab(&json!({"install-storage": layout(true)}));
    world.run(claim("a", 1));
    world.install_with_agent();
    assert_eq!(world.disk_words(), "DATA=data DISK1=os");
    world.run(release("a"));
    world.succeed("m1");
    assert_eq!(world.disk_words(), "DATA=erased DISK1=erased");
    has(world.status("m1"), "erased: ");
}

/// `m1` is installed, and a node is about to delete RAID volumes.
fn before_volume_loss() -> (World, Claimant) {
    let mut world = lab(&json!({"install-storage": layout(true)}));
    world.run(claim("a", 1));
    world.install_with_agent();
    let by = start_raid(&mut world);
    (world, by)
}

fn start_raid(world: &mut World) -> Claimant {
    world.run(world.changed("m1", json!({"bmc": bmc("10.0.1.1")})));
    let machine = world.uuid("m1");
    world.run(raid_change(world));
    world.take(world.node(1, machine), PowerStep::Configure)
}

fn raid_change(world: &World) -> Command {
    let raid = json!({"raid": {"volumes": [], "may_erase": true, "disks_with_data": []}});
    bmc_changes::change(world.uuid("m1"), raid).into()
}

fn erases(by: Claimant, volume: &str) -> PowerCommand {
    PowerCommand::Note {
        by,
        note: ChangeNote::Erases(vec![vec![volume.to_owned()]]),
    }
}

#[test]
fn the_disk_of_a_deleted_volume_is_in_doubt_first_and_then_gone() {
    let (mut world, by) = before_volume_loss();
    world.refuses(erases(by, "disk1"), "release the machine first");
    world.put("pool", json!({"name": "lab", "allow_unerased_disks": true}));
    world.run(erases(by, "disk1"));
    assert_eq!(world.disk_words(), "DATA=data DISK1=partly_written");
    world.run(power::report(by, PowerPhase::Done));
    assert_eq!(world.disk_words(), "DATA=data");
}

#[test]
fn an_offer_erases_a_volume_that_seems_blank_after_another_was_deleted() {
    let mut world = lab(&json!({}));
    let needs_release = |world: &World| {
        let machine = world.state.machine("m1").unwrap();
        world.state.offer_needs_release("lab", machine)
    };
    world.run(withdraw(world.uuid("m1")));
    assert!(!needs_release(&world));
    let by = start_raid(&mut world);
    world.run(erases(by, "DATA"));
    world.run(power::report(by, PowerPhase::Done));
    world.report_disks(&["DISK1", "NEW"]);
    assert!(needs_release(&world));

    world.delete_machine("m1");
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.pass(31 * DAY);
    world.run(Command::Expire);
    world.report_disks(&["DISK1", "NEW"]);
    assert!(needs_release(&world));
}

#[test]
fn a_volume_that_the_layout_keeps_is_not_deleted() {
    let (mut world, by) = before_volume_loss();
    for volume in ["DATA", "NOT-IN-THE-INVENTORY"] {
        world.refuses(erases(by, volume), "which a storage layout keeps");
    }
    assert_eq!(world.disk_words(), "DATA=data DISK1=os");
}

#[test]
fn a_volume_is_kept_also_if_no_install_has_recorded_it() {
    let mut world = site(2);
    world.put(
        "param",
        json!({"name": "install-storage", "schema": {"format": "storage-layout"}}),
    );
    world.declare_installer(json!({"takes_layout": true}));
    world.set_params(&json!({"install-storage": layout(true)}));
    world.install_with_agent();
    let (machine, change) = (world.uuid("m1"), raid_change(&world));
    let refusal = world.try_run(change.clone()).unwrap_err();
    assert_eq!(refusal.code(), "data_loss");
    let consent = DiskConsent {
        give_up: ["m1".to_owned()].into(),
        ..DiskConsent::default()
    };
    propose(&mut world, "admin", change, &[], &consent).unwrap();
    let by = world.take(world.node(1, machine), PowerStep::Configure);
    world.refuses(erases(by, "DATA"), "cannot tell which volume");
    world.report_disks(&ALL);
    world.refuses(erases(by, "DATA"), "which a storage layout keeps");
    world.run(erases(by, "DISK1"));
}

#[test]
fn a_holder_may_have_used_any_volume_or_drive() {
    let mut world = lab(&json!({"raid-volumes": []}));
    world.run(claim("a", 1));
    let change = world
        .state
        .raid_change(world.state.machine("m1").unwrap(), false);
    assert!(change.unwrap().disks_with_data.contains(&"DATA".to_owned()));
    let by = start_raid(&mut world);
    world.refuses(erases(by, "DATA"), "release the machine first");

    let note = ChangeNote::SendsVolumeChange(1);
    world.run(PowerCommand::Note { by, note });
    world.run(power::report(by, PowerPhase::Done));
    // The disks of this report are not taken, because one is missing.
    world.report_disks(&["DISK1"]);
    world.run(release("a"));
    world.fails_to_erase(UnerasedCause::NewVolumes);
}

#[test]
fn a_claim_after_a_change_of_volumes_needs_a_new_inventory() {
    let mut world = lab(&json!({}));
    let by = start_raid(&mut world);
    let note = ChangeNote::SendsVolumeChange(1);
    world.run(PowerCommand::Note { by, note });
    // The new volume may come only after this report.
    world.report_disks(&ALL);
    world.run(power::report(by, PowerPhase::Done));
    world.refuses_to_leave(claim("a", 1), UnerasedCause::NewVolumes);
    world.report_disks(&ALL);
    assert_eq!(world.gets(claim("a", 1)), "m1");
}

#[test]
fn a_release_that_would_spare_a_written_disk_fails_before_it_erases_one() {
    for (params, spared) in [
        (
            json!({"install-disk": {"serial": "DISK1"}, "erase-disks": ["DATA"]}),
            "DISK1",
        ),
        (json!({"install-disk": {"serial": "LUN"}}), "LUN"),
        (
            json!({"install-disk": {"serial": "STICK"}, "install-layout-hook": "mine"}),
            "STICK",
        ),
        (json!({"install-disk": {"serial": "STICK"}}), "STICK"),
        (json!({"install-disk": "/dev/disk/by-path/fc-0"}), "LUN"),
        // At the next boot, another disk may have this name.
        (json!({"install-disk": "/dev/sda"}), "LUN"),
        (
            json!({"install-storage": layout(false), "erase-disks": ["DISK1"]}),
            "DATA",
        ),
    ] {
        let mut world = lab(&json!({}));
        world.run(claim("a", 1));
        world.set_params(&params);
        assert_eq!(
            world.left_after_install(),
            Some(unlisted(spared)),
            "{params}"
        );
        world.install_with_agent();
        world.run(release("a"));
        world.fails_to_erase(unlisted(spared));
        assert!(world.state.open_run(world.uuid("m1")).is_none());

        world.set_params(&json!({"erase-disks": ALL}));
        world.run(release_by_name(world.uuid("m1")));
        world.succeed("m1");
        has(world.status("m1"), "erased: ");
    }
}

#[test]
fn an_installer_that_does_not_take_the_chosen_disks_may_have_written_any() {
    let erased = ["DISK1", "DATA"];
    for (name, value, installer) in [
        (
            "install-disk",
            json!({"serial": "DISK1"}),
            json!({"takes_install_disk": false}),
        ),
        ("install-storage", layout(false), json!({})),
    ] {
        let mut world = lab(&json!({name: value, "erase-disks": erased}));
        world.run(claim("a", 1));
        assert_eq!(world.left_after_install(), None);
        world.declare_installer(installer);
        assert_eq!(world.left_after_install(), Some(unlisted("LUN")));
        world.install_with_agent();
        world.run(release("a"));
        world.fails_to_erase(unlisted("LUN"));
    }
}

#[test]
fn an_installer_that_turns_out_to_ignore_the_chosen_disks_has_marked_all() {
    let mut world = lab(&json!({"install-disk": {"serial": "DISK1"}}));
    world.run(claim("a", 1));
    world.install_with_agent();
    world.put(
        "bootenv",
        json!({"name": "exact", "kernel": "k", "installs": true, "takes_install_disk": true}),
    );
    let machine = world.uuid("m1");
    world.run(Command::OrderInstall {
        machine,
        bootenv: "exact".into(),
        attempts: None,
    });
    world.declare_installer(json!({"takes_install_disk": false}));
    let attempt = world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(world.disk_words(), "DATA=unknown DISK1=os LUN=unknown");
    world.run(release("a"));
    world.fails_to_erase(unlisted("LUN"));
}

#[test]
fn a_name_of_the_kernel_is_followed_if_no_other_disk_can_get_it() {
    let mut world = lab(&json!({"install-disk": ["/dev/sda", "/dev/sdb"]}));
    world.report_disks(&["DISK1", "DATA", "STICK"]);
    world.run_installer("m1", InstallStatus::Done);
    assert_eq!(world.disk_words(), "DATA=os DISK1=os");
}

#[test]
fn a_claim_whose_release_would_fail_is_refused_unless_the_pool_hands_disks_on() {
    let mut world = lab(&json!({}));
    let on_san = claim_with("a", 1, |order| {
        order.bootenv = Some("deb".into());
        order
            .params
            .insert("install-disk".into(), json!({"serial": "LUN"}));
    });
    world.refuses_to_leave(on_san.clone(), unlisted("LUN"));

    world.put("pool", json!({"name": "lab", "allow_unerased_disks": true}));
    world.run(on_san);
    world.run(Command::CancelInstall {
        machine: world.uuid("m1"),
    });
    world.install_with_agent();
    world.run(release("a"));
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free -");
    assert_eq!(world.disk_words(), "DATA=erased DISK1=erased LUN=os");
    has(world.status("m1"), "installed: deb");
}

#[test]
fn a_release_fails_if_the_machine_gets_a_disk_that_its_erase_does_not_have() {
    let mut world = lab(&json!({}));
    world.report_disks(&["DISK1"]);
    world.run(claim("a", 1));
    world.run(release("a"));
    world.report_disks(&["DISK1", "DATA"]);
    world.succeed("m1");
    world.fails_to_erase(unlisted("DATA"));
}

#[test]
fn without_an_install_the_built_in_disks_and_those_that_the_params_name_must_be_erased() {
    let mut world = lab(&json!({"install-disk": {"serial": "DISK1"}, "erase-disks": ["DISK1"]}));
    world.refuses_to_leave(claim("a", 1), unlisted("DATA"));
    world.set_params(&json!({"install-disk": {"serial": "LUN"}}));
    world.refuses_to_leave(claim("a", 1), unlisted("LUN"));
    world.set_params(
        &json!({"install-disk": {"serial": "LUN"}, "erase-disks": ["DISK1", "DATA", "LUN"]}),
    );
    world.run(claim("a", 1));
    world.run(release("a"));
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free -");
    has(world.status("m1"), "erased: ");
}

#[test]
fn an_install_whose_disks_are_not_certain_marks_all_but_usb_disks() {
    let mut world = lab(&json!({"install-disk": "/dev/disk/by-path/fc-0"}));
    world.run_installer("m1", InstallStatus::Done);
    assert_eq!(world.disk_words(), "DATA=unknown DISK1=unknown LUN=unknown");
}

#[test]
fn a_release_fails_if_it_skips_its_erase() {
    let mut world = lab(&json!({"wipe": false}));
    // A task that may keep the param makes the condition count only at its step.
    world.put(
        "task",
        json!({"name": "decide", "script": "true", "keeps": ["wipe"]}),
    );
    world.workflow(
        "release",
        json!([{"task": "decide"}, {"task": "purge", "when": "params.wipe"}]),
    );
    world.run(claim("a", 1));
    world.run(release("a"));
    world.succeed("m1");
    world.fails_to_erase(UnerasedCause::NoErase);
}

#[test]
fn a_machine_without_disks_needs_no_erase() {
    let mut world = lab(&json!({}));
    world.workflow("release", json!([{"task": "once"}]));
    world.report_disks(&[]);
    world.run(claim("a", 1));
    world.run(release("a"));
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free -");
}

#[test]
fn a_release_without_an_erase_frees_a_machine_only_if_the_pool_hands_disks_on() {
    let mut world = lab(&json!({"install-disk": {"serial": "LUN"}}));
    world.put(
        "task",
        json!({"name": "purge", "script": "my-wipe", "destroys": true, "erases_disks": false}),
    );
    world.refuses_to_leave(claim("a", 1), UnerasedCause::NoErase);
    let hand_on = |world: &mut World, is_allowed: bool| {
        world.put(
            "pool",
            json!({"name": "lab", "allow_unerased_disks": is_allowed}),
        );
    };
    hand_on(&mut world, true);
    world.run(claim("a", 1));
    world.install_with_agent();
    hand_on(&mut world, false);
    world.run(release("a"));
    world.reload();
    world.fails_to_erase(UnerasedCause::NoErase);

    hand_on(&mut world, true);
    world.run(release("a"));
    assert_eq!(world.state.pooled(world.uuid("m1")).unwrap().unerased, None);
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free -");
    has(world.status("m1"), "unknown: ");
    assert_eq!(world.disk_words(), "DATA=unknown DISK1=unknown LUN=unknown");
}

#[test]
fn an_inventory_drops_built_in_disks_that_are_gone_but_not_external_ones() {
    let mut world = lab(&json!({"install-disk": {"serial": "STICK"}}));
    world.run_installer("m1", InstallStatus::Done);
    world.set_params(&json!({"install-storage": layout(false)}));
    world.run_installer("m1", InstallStatus::Done);
    world.report_disks(&["DISK1"]);
    assert_eq!(world.disk_words(), "DISK1=os STICK=os");

    let (machine, reason) = (world.uuid("m1"), Some(String::new()));
    world.run(LifecycleCommand::Maintenance { machine, reason });
    world.report_disks(&["DISK1"]);
    assert_eq!(world.disk_words(), "DISK1=os");
}

#[test]
fn a_bootenv_says_whether_it_takes_a_layout() {
    let mut world = lab(&json!({"install-storage": layout(true), "erase-disks": ALL}));
    world.declare_installer(json!({}));
    has(
        &world.install_findings()[1],
        "may ignore param `install-storage`",
    );
    world.declare_installer(json!({"takes_layout": false}));
    has(&world.install_findings()[0], "cannot be used");
}

#[test]
fn a_pending_install_cannot_get_the_mac_of_an_installed_machine() {
    let mut world = lab(&json!({"install-disk": {"serial": "DISK1"}}));
    world.run_installer("m1", InstallStatus::Done);
    world.run(world.install_order("m2"));
    let to_second = world.changed("m2", json!({"macs": [mac(1)]}));
    let swap = Command::Many(vec![
        world.changed("m1", json!({"macs": [mac(2)]})),
        to_second.clone(),
    ]);
    world.refuses(swap, "would erase that OS");

    world.run(world.changed("m1", json!({"macs": [mac(7)]})));
    world.refuses(to_second, "would erase that OS");
}

#[test]
fn a_mac_that_only_the_inventory_of_another_board_has_installs_that_machine() {
    let mut world = site(2);
    for (name, number) in [("m1", 1), ("m2", 2)] {
        let sighting = server_with(number, |hardware| {
            hardware.board_serial = format!("CNIVC00{number}X7");
        });
        let machine = world.uuid(name);
        world.run(DiscoveryCommand::Inventory { machine, sighting });
    }
    world.run_installer("m1", InstallStatus::Done);
    world.run(Command::Many(vec![
        world.changed("m1", json!({"macs": [mac(2)]})),
        world.changed("m2", json!({"macs": [mac(1)]})),
    ]));
    let mut consent = DiskConsent {
        reinstall: true,
        ..DiskConsent::default()
    };
    let order = world.install_order("m2");
    let refusal = propose(&mut world, "admin", order.clone(), &[], &consent);
    assert_eq!(refusal.unwrap_err().code(), "data_loss");
    consent.give_up.insert("DISK1".to_owned());
    propose(&mut world, "admin", order, &[], &consent).unwrap();
}
