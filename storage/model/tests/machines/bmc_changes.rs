//! Firmware updates, BIOS settings and virtual media as power actions.

use muster_model::PowerPhase::{Done, Failed, Running, Unknown};
use muster_model::access::Permissions;
use muster_model::command::{Actor, Claimant, PowerCommand};
use muster_model::{
    BmcChange, ChangeNote, Cleanup, Command, InstallStatus, InstallVerdict, NodeId, ObjectKind,
    PowerAction, PowerStep, Turn,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::power::{order, report, take, world};
use super::{World, bmc, mac};

fn image() -> Value {
    json!({"artifact": "k", "component": "bios", "version": "2"})
}

pub(super) fn change(machine: Uuid, change: Value) -> PowerCommand {
    PowerCommand::Change {
        machine,
        change: serde_json::from_value(change).unwrap(),
        batch: None,
    }
}

pub(super) fn update(machine: Uuid) -> PowerCommand {
    change(machine, json!({"firmware": image()}))
}

fn install(machine: Uuid) -> Command {
    Command::OrderInstall {
        machine,
        bootenv: "deb".into(),
        attempts: None,
    }
}

fn run_workflow(world: &mut World, machine: Uuid, step: Value) {
    world.put("workflow", json!({"name": "w", "steps": [step]}));
    let order = json!({"name": "w", "machines": [machine], "params": {}, "sealed": {}, "tolerate": 0, "power": false, "disks": {}});
    world.run(serde_json::from_value::<Command>(json!({"job": {"order": order}})).unwrap());
}

fn flashing() -> (World, Claimant) {
    let (mut world, machine) = world();
    world.run(update(machine));
    let by = world.take(world.node(1, machine), PowerStep::Flash);
    (world, by)
}

pub(super) fn flash_ended(by: Claimant) -> PowerCommand {
    PowerCommand::Note {
        by,
        note: ChangeNote::FlashEnded,
    }
}

#[test]
fn an_update_gets_one_turn_and_the_next_leader_ends_it() {
    let (mut world, first) = flashing();
    let machine = first.machine;
    world.refuses(take(first, PowerStep::Flash), "past this step");
    world.run(PowerCommand::Note {
        by: first,
        note: ChangeNote::Task("/t".into()),
    });
    world.pass(Turn::KEPT_SECS);
    world.reload();
    let next = world.node(2, machine);
    world.refuses(take(next, PowerStep::Flash), "past this step");
    assert_eq!(world.last_order(machine).task.as_deref(), Some("/t"));
    world.run(flash_ended(next));
    world.run(report(next, Done));
    world.run(order(machine, PowerAction::Off));
}

#[test]
fn an_update_that_was_sent_is_followed_to_its_end() {
    let (mut world, by) = flashing();
    let machine = by.machine;
    world.refuses(PowerCommand::Cancel { machine }, "must not be interrupted");
    world.refuses(report(by, Failed), "must not be interrupted");
    world.run(Command::LockMachine {
        machine,
        reason: String::new(),
    });
    assert_eq!(world.last_order(machine).phase, Running);
}

#[test]
fn an_update_in_doubt_blocks_restarts_until_a_person_ends_it() {
    let doubts: [fn(&mut World, Claimant); 3] = [
        |world, by| world.run(report(by, Unknown)),
        |world, by| {
            world.run(PowerCommand::Forget {
                machine: by.machine,
            })
        },
        |world, _| {
            world.restore();
            world.run(PowerCommand::Resume);
        },
    ];
    for doubt in doubts {
        let (mut world, by) = flashing();
        let machine = by.machine;
        doubt(&mut world, by);
        world.pass(86_400);
        let delete = Command::Delete {
            kind: ObjectKind::Machine,
            key: "m1".into(),
        };
        for command in [
            order(machine, PowerAction::Off).into(),
            update(machine).into(),
            install(machine),
            delete,
        ] {
            world.refuses(command, "--flash-ended");
        }
        world.run(PowerCommand::ConfirmFlashEnded { machine });
        world.run(order(machine, PowerAction::Off));
    }
}

#[test]
fn an_image_that_has_changed_since_the_request_is_not_sent() {
    let (mut world, machine) = world();
    world.run(update(machine));
    world.put(
        "artifact",
        json!({"path": "k", "sha256": "08".repeat(32), "size": 1}),
    );
    world.refuses(
        take(world.node(1, machine), PowerStep::Flash),
        "was changed",
    );
}

#[test]
fn a_firmware_step_keeps_its_machine_in_use_until_the_update_is_done() {
    let (mut world, machine) = world();
    run_workflow(&mut world, machine, json!({"firmware": image()}));
    let shutdown = Command::from(order(machine, PowerAction::Shutdown));
    let is_in_use = |world: &World| {
        !world
            .state
            .risks(&shutdown, &Actor("ann".into()))
            .is_empty()
    };
    let by = world.take(world.node(1, machine), PowerStep::Flash);
    world.run(flash_ended(by));
    assert!(is_in_use(&world));
    world.run(report(by, Done));
    assert!(!is_in_use(&world));
}

#[test]
fn only_its_own_permission_allows_an_update() {
    for (verbs, kinds, is_allowed) in [
        (json!(["write", "power", "run"]), json!(["*"]), false),
        (json!(["admin"]), json!(["machines", "artifacts"]), false),
        (json!(["firmware"]), json!(["machines"]), false),
        (
            json!(["firmware", "use"]),
            json!(["machines", "artifacts"]),
            true,
        ),
    ] {
        let (mut world, machine) = world();
        world.put(
            "role",
            json!({"name": "r", "rules": [{"verbs": verbs, "kinds": kinds}]}),
        );
        world.put("user", json!({"name": "ann", "roles": ["r"]}));
        let permissions = Permissions::of_user(&world.state, "ann").unwrap();
        let checked = permissions.check(&world.state, &update(machine).into());
        assert_eq!(checked.is_ok(), is_allowed, "{verbs} on {kinds}");
        world.refuses(order(machine, PowerAction::Firmware), "must be on, off");
    }
}

#[test]
fn volumes_and_passwords_have_permissions_of_their_own() {
    let raid =
        |may_erase| json!({"raid": {"volumes": [], "may_erase": may_erase, "disks_with_data": []}});
    for (verbs, wanted, is_allowed) in [
        (json!(["admin"]), json!("new_password"), false),
        (
            json!(["power", "firmware", "raid"]),
            json!("new_password"),
            false,
        ),
        (json!(["rotate_password"]), json!("new_password"), true),
        (json!(["power", "firmware", "install"]), raid(false), false),
        (json!(["raid"]), raid(false), true),
        (json!(["raid"]), raid(true), false),
        (json!(["raid", "install"]), raid(true), true),
    ] {
        let (mut world, machine) = world();
        world.put(
            "role",
            json!({"name": "r", "rules": [{"verbs": verbs, "kinds": ["machines"]}]}),
        );
        world.put("user", json!({"name": "ann", "roles": ["r"]}));
        let permissions = Permissions::of_user(&world.state, "ann").unwrap();
        let checked = permissions.check(&world.state, &change(machine, wanted.clone()).into());
        assert_eq!(checked.is_ok(), is_allowed, "{verbs} for {wanted}");
    }
}

#[test]
fn wanted_bios_settings_come_from_a_profile_and_have_no_passwords() {
    let (mut world, machine) = world();
    world.put(
        "profile",
        json!({"name": "r650", "params": {"bios-settings": {"Sriov": "Enabled"}}}),
    );
    world.put(
        "machine",
        json!({"name": "m2", "macs": [mac(2)], "bmc": bmc("10.0.1.2"), "profiles": ["r650"]}),
    );
    let wanted = world.state.wanted_bios(world.state.machine("m2").unwrap());
    assert_eq!(json!(wanted.unwrap()), json!({"Sriov": "Enabled"}));
    world.refuses(
        change(machine, json!({"bios": {}})),
        "no wanted BIOS settings",
    );
    world.refuses(
        change(machine, json!({"bios": {"SetupPassword": "x"}})),
        "may be a password",
    );
}

#[test]
fn a_new_action_does_not_end_the_doubt_about_a_cancelled_change() {
    let (mut world, machine) = world();
    world.run(change(machine, json!({"bios": {"BootMode": "Legacy"}})));
    world.take(world.node(1, machine), PowerStep::Configure);
    world.run(PowerCommand::Cancel { machine });
    world.run(order(machine, PowerAction::Cycle));
    assert!(due_cleanup(&world).unwrap().is_in_doubt);
}

#[test]
fn no_volume_is_changed_by_a_bmc_that_says_another_serial() {
    let (mut world, machine) = world();
    world.put("machine", json!({"name": "m1", "macs": [mac(1)], "labels": {"serial": "TAG4711"}, "bmc": bmc("10.0.1.1")}));
    world.run(change(
        machine,
        json!({"raid": {"volumes": [], "may_erase": true, "disks_with_data": []}}),
    ));
    let take = PowerCommand::Take {
        by: world.node(1, machine),
        step: PowerStep::Configure,
        identity: super::power::identity("TAG0815"),
    };
    world.refuses(take, "its label `serial` says another");
}

#[test]
fn no_install_begins_while_bios_settings_are_pending() {
    let (mut world, machine) = world();
    world.run(change(machine, json!({"bios": {"Sriov": "Enabled"}})));
    world.refuses(install(machine), "is getting BIOS settings");
    world.run(PowerCommand::Cancel { machine });
    world.run(install(machine));
}

#[test]
fn the_end_of_an_install_ejects_its_iso_and_blocks_no_other_action() {
    let (mut world, machine) = world();
    world.run(install(machine));
    world.run(PowerCommand::netboot(machine, true, None));
    assert_eq!(
        world.last_order(machine).change.as_deref(),
        Some(&BmcChange::VirtualMedia)
    );
    let by = world.take(world.node(1, machine), PowerStep::Configure);
    world.run(report(by, Done));
    world.run(Command::CancelInstall { machine });
    assert_eq!(world.last_order(machine).action, PowerAction::Eject);
    world.run(order(machine, PowerAction::Off));
    let recorded = world.recorded(muster_model::journal::Stream::Audit);
    assert_eq!(recorded, "power.cancelled power.ordered");
}

/// BIOS settings were cancelled while the OS was shutting down. Returns the node that is about to clean up.
fn cancelled_bios() -> (World, Claimant) {
    let (mut world, machine) = world();
    world.run(change(machine, json!({"bios": {"BootMode": "Legacy"}})));
    let by = world.take(world.node(1, machine), PowerStep::Configure);
    world.take(by, PowerStep::Shutdown);
    world.run(PowerCommand::Cancel { machine });
    let next = world.node(2, machine);
    world.refuses(cleanup_turn(next, PowerStep::Configure), "is using the BMC");
    world.pass(Turn::KEPT_SECS);
    world.reload();
    (world, next)
}

fn cleanup_turn(by: Claimant, step: PowerStep) -> PowerCommand {
    PowerCommand::TakeForCleanup { by, step }
}

fn due_cleanup(world: &World) -> Option<Cleanup> {
    world
        .state
        .due_cleanups()
        .next()
        .map(|(_, cleanup)| cleanup.clone())
}

#[test]
fn a_cancelled_bios_change_is_withdrawn_and_the_machine_runs_again() {
    let (mut world, by) = cancelled_bios();
    let cleanup = due_cleanup(&world).unwrap();
    assert!(cleanup.bios.contains_key("BootMode") && cleanup.power_on && cleanup.awaits_off);
    world.refuses(cleanup_turn(by, PowerStep::Off), "may not send");
    world.run(cleanup_turn(by, PowerStep::On));
    let by = Claimant {
        turn: Some(world.state.revision()),
        ..by
    };
    world.run(PowerCommand::EndCleanup {
        by,
        failure: Some("no answer".into()),
    });
    assert_eq!(world.alerts(), ["power_failed"]);
    assert_eq!(due_cleanup(&world), None);
    assert_eq!(world.last_order(by.machine).action, PowerAction::Bios);
}

#[test]
fn a_requested_power_off_comes_first_and_the_machine_stays_off() {
    let (mut world, by) = cancelled_bios();
    world.run(order(by.machine, PowerAction::Off));
    assert_eq!(due_cleanup(&world), None);
    let by = world.node(1, by.machine);
    world.run(report(by, Done));
    world.refuses(cleanup_turn(by, PowerStep::On), "may not send");
    world.run(cleanup_turn(by, PowerStep::Configure));
}

#[test]
fn nothing_is_cleaned_up_while_a_flash_may_run_or_after_a_restore() {
    let (mut world, by) = cancelled_bios();
    world.run(update(by.machine));
    let flasher = world.take(world.node(1, by.machine), PowerStep::Flash);
    world.run(report(flasher, Unknown));
    world.refuses(cleanup_turn(by, PowerStep::Configure), "may not send");

    let (mut world, _) = cancelled_bios();
    world.restore();
    world.run(PowerCommand::Resume);
    assert_eq!(due_cleanup(&world), None);
}

#[test]
fn a_job_sets_the_bios_and_boots_by_the_virtual_media_of_its_machine() {
    for (step, expected) in [
        (json!({"bios": true}), json!({"bios": {"Sriov": "On"}})),
        (json!({"power": "netboot"}), json!("virtual_media")),
    ] {
        let (mut world, _) = world();
        let mut bmc = bmc("10.0.1.2");
        bmc["virtual_media"] = true.into();
        world.put("machine", json!({"name": "m2", "macs": [mac(2)], "bmc": bmc, "params": {"bios-settings": {"Sriov": "On"}}}));
        let machine = world.uuid("m2");
        run_workflow(&mut world, machine, step);
        assert_eq!(json!(world.last_order(machine).change), expected);
        world.run(report(world.node(1, machine), Done));
        assert!(world.state.open_run(machine).is_none());
    }
}

#[test]
fn the_start_is_still_owed_after_an_action_that_had_nothing_to_do_and_can_be_cancelled() {
    let (mut world, Claimant { machine, .. }) = cancelled_bios();
    world.run(order(machine, PowerAction::On));
    world.run(report(world.node(1, machine), Done));
    world.run(PowerCommand::Forget { machine });
    assert!(due_cleanup(&world).is_some_and(|cleanup| cleanup.power_on && cleanup.awaits_off));
    world.run(PowerCommand::Cancel { machine });
    assert!(due_cleanup(&world).is_some_and(|cleanup| !cleanup.power_on));
}

#[test]
fn no_cleanup_starts_a_machine_into_an_install_whose_boot_was_cancelled() {
    for ends_install in [false, true] {
        let (mut world, machine) = world();
        world.run(install(machine));
        world.run(order(machine, PowerAction::Netboot));
        world.take(world.node(1, machine), PowerStep::Off);
        match ends_install {
            true => world.run(Command::CancelInstall { machine }),
            false => world.run(PowerCommand::Cancel { machine }),
        }
        assert_eq!(due_cleanup(&world).is_some(), ends_install);
    }
}

#[test]
fn only_administrators_choose_what_bmcs_fetch_and_run() {
    let (mut world, _) = world();
    world.put("role", json!({"name": "r", "rules": [{"verbs": ["write", "power"], "kinds": ["settings", "machines"]}]}));
    world.put("user", json!({"name": "ann", "roles": ["r"]}));
    let with_command = |command: Option<&str>| {
        let mut machine = json!(world.state.machine("m1"));
        machine["bmc"]["ssh"] =
            json!({"vendor": "dell", "host_key": "a b", "start_command": command});
        json!({"machine": machine})
    };
    for (object, is_allowed) in [
        (json!({"settings": {"no_bmc_polling": true}}), true),
        (json!({"settings": {"bmc_base_url": "http://a"}}), false),
        (
            json!({"settings": {"bmc_quirks": [{"vendor": "a"}]}}),
            false,
        ),
        (with_command(None), true),
        (with_command(Some("reset")), false),
    ] {
        let put =
            serde_json::from_value(json!({"put": {"object": object, "mode": "apply"}})).unwrap();
        let checked = Permissions::of_user(&world.state, "ann")
            .unwrap()
            .check(&world.state, &put);
        assert_eq!(checked.is_ok(), is_allowed, "{object}");
    }
}

#[test]
fn no_action_starts_a_machine_with_bios_values_that_could_not_be_withdrawn() {
    let (mut world, first) = cancelled_bios();
    let machine = first.machine;
    let fail_cleanup = |world: &mut World| {
        let by = Claimant {
            order: due_cleanup(world).unwrap().order,
            ..first
        };
        world.run(PowerCommand::EndCleanup {
            by,
            failure: Some("no answer".into()),
        });
    };
    fail_cleanup(&mut world);
    // New values would replace them, but this action does not get that far.
    world.run(change(machine, json!({"bios": {"BootMode": "Uefi"}})));
    assert_eq!(due_cleanup(&world), None);
    world.run(PowerCommand::Cancel { machine });
    for action in [PowerAction::Netboot, PowerAction::On] {
        world.run(order(machine, action));
        fail_cleanup(&mut world);
        let why = world.last_order(machine).ended.clone().unwrap().why;
        assert!(why.contains("may still be pending (no answer)"), "{why}");
        world.reload();
    }
    world.run(PowerCommand::Cancel { machine });
    world.run(order(machine, PowerAction::On));
    assert_eq!(due_cleanup(&world), None);
}

/// The machine `m1` has a Redfish BMC, and its install from virtual media is done.
fn installed_by_virtual_media(schema: u16) -> (World, Uuid) {
    let mut world = World::with_schema(schema);
    world.put(
        "artifact",
        json!({"path": "virtual-media.iso", "sha256": "08".repeat(32), "size": 1}),
    );
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(1)], "bmc": bmc("https://10.0.1.1")}),
    );
    let machine = world.uuid("m1");
    world.run(install(machine));
    world.run(change(machine, json!("virtual_media")));
    finish_install(&mut world, machine);
    (world, machine)
}

fn finish_install(world: &mut World, machine: Uuid) {
    world.run(report(world.node(1, machine), Done));
    let present = |world: &World| world.state.install(machine).unwrap().present();
    let read = present(world);
    world.run(Command::OpenAttempt {
        machine,
        read,
        started: false,
        node: NodeId(1),
    });
    let verdict = Some(InstallVerdict {
        attempt: present(world),
        status: InstallStatus::Done,
    });
    world.run(Command::Report {
        machine,
        body: String::new(),
        verdict,
        node: None,
    });
}

/// Whether the netboot of a job is by virtual media.
fn job_boots_iso(world: &mut World, machine: Uuid) -> bool {
    run_workflow(world, machine, json!({"power": "netboot"}));
    let order = world.state.power(machine).unwrap().open_order().unwrap();
    order.change.as_deref() == Some(&BmcChange::VirtualMedia)
}

#[test]
fn a_job_boots_a_machine_as_it_was_installed_from_schema_10_on() {
    for (schema, expected) in [(9, false), (10, true)] {
        let (mut world, machine) = installed_by_virtual_media(schema);
        assert_eq!(job_boots_iso(&mut world, machine), expected);
    }
}

#[test]
fn a_job_boots_by_pxe_again_after_an_install_by_pxe() {
    let (mut world, machine) = installed_by_virtual_media(10);
    world.run(install(machine));
    world.run(order(machine, PowerAction::Netboot));
    assert_eq!(world.last_order(machine).change, None);
    finish_install(&mut world, machine);
    assert!(!job_boots_iso(&mut world, machine));
}

#[test]
fn a_job_boots_by_pxe_if_the_bmc_is_now_used_by_ipmi() {
    let (mut world, machine) = installed_by_virtual_media(10);
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(1)], "bmc": bmc("ipmi://10.0.1.1")}),
    );
    assert!(!job_boots_iso(&mut world, machine));
}
