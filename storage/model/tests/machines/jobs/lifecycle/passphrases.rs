//! A passphrase stays until no disk is left that it may open.

use std::collections::BTreeMap;

use muster_model::command::{ClaimCommand, DiscoveryCommand, LifecycleCommand};
use muster_model::event::Subject;
use muster_model::{
    CONFIRM_INSTALL, Command, DiskUnlock, GrantLapse, InstallPhase, InstallStatus, NodeId, Octets,
    Sealed, SealedKey, Seen, TimelineStep,
};
use serde_json::{Value, json};

use super::rebuild_of;
use crate::machines::jobs::claim_changes::transfer;
use crate::machines::jobs::claims::{claim_with, lab, release};
use crate::machines::jobs::holders::tenants;
use crate::machines::jobs::{enroll, site};
use crate::machines::{World, disk, has, mac, server_with};

const PARAM: &str = "install-passphrase";

fn passphrase(number: u8) -> Sealed {
    let octets = Octets(vec![number]);
    Sealed { key: 1, octets }
}

fn undiscovered() -> World {
    let mut world = site(1);
    world.put("param", json!({"name": PARAM, "secure": true}));
    world
}

/// `m1` has the disks `DISK1` and `DATA`. Its installs erase the first, and keep the second if this says so.
fn discovered(keeps_data: bool) -> World {
    let mut world = undiscovered();
    world.put(
        "param",
        json!({"name": "install-storage", "schema": {"format": "storage-layout"}}),
    );
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "takes_layout": true, "takes_install_disk": true}),
    );
    discover(&mut world);
    let layout = json!([
        {"disks": {"serial": "DISK1"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": keeps_data, "volumes": [{"mount": "/data"}]},
    ]);
    world.run(world.changed("m1", json!({"params": {"install-storage": layout}})));
    world
}

fn discover(world: &mut World) {
    let sighting = server_with(1, |hardware| hardware.disks.push(disk("sdb", 480, "DATA")));
    let machine = world.uuid("m1");
    world.run(DiscoveryCommand::Inventory { machine, sighting });
}

fn set(world: &mut World, number: u8) {
    world.run(world.changed("m1", json!({"sealed": {PARAM: passphrase(number)}})));
}

fn install(world: &mut World, number: u8, status: InstallStatus) {
    set(world, number);
    world.run_installer("m1", status);
}

fn erase(world: &mut World, serials: &Value, agent: u8) {
    let machine = world.uuid("m1");
    world.put(
        "task",
        json!({"name": "wipe", "script": "wipe {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.run(world.changed("m1", json!({"params": {"erase-disks": serials}})));
    let invitation = world.invite(machine, agent);
    world.run(enroll(machine, invitation, agent));
    world.order("wipe");
    world.succeed("m1");
}

/// Each kept passphrase of `m1`, with its disks.
fn kept(world: &World) -> String {
    let lifecycle = world.state.lifecycle(world.uuid("m1"));
    let words = lifecycle.passphrases.iter().map(|kept| {
        let disks = kept.disks.clone().map(|it| Vec::from_iter(it).join(","));
        let disks = disks.unwrap_or_else(|| "any".to_owned());
        format!("{}={disks}", kept.sealed.octets.0[0])
    });
    Vec::from_iter(words).join(" ")
}

#[test]
fn a_passphrase_outlasts_its_param_until_each_of_its_disks_is_erased() {
    let mut world = discovered(false);
    install(&mut world, 1, InstallStatus::Done);
    world.run(world.changed("m1", json!({"sealed": {}})));
    world.reload();
    assert_eq!(kept(&world), "1=DATA,DISK1");
    erase(&mut world, &json!(["DISK1"]), 2);
    assert_eq!(kept(&world), "1=DATA");
    erase(&mut world, &json!(["DATA"]), 3);
    assert_eq!(kept(&world), "");
}

#[test]
fn only_a_successful_install_ends_a_passphrase_and_only_on_the_disks_that_it_erases() {
    for (keeps_data, status, expected) in [
        (false, InstallStatus::Done, "2=DATA,DISK1"),
        (true, InstallStatus::Done, "1=DATA 2=DATA,DISK1"),
        (false, InstallStatus::Failed, "1=DATA,DISK1 2=DATA,DISK1"),
    ] {
        let mut world = discovered(keeps_data);
        install(&mut world, 1, InstallStatus::Done);
        install(&mut world, 2, status);
        assert_eq!(kept(&world), expected, "{keeps_data} {status:?}");
    }
}

#[test]
fn an_installer_may_have_read_the_param_before_or_after_a_change() {
    let mut world = discovered(false);
    let machine = world.uuid("m1");
    set(&mut world, 1);
    world.run(world.install_order("m1"));
    assert_eq!(kept(&world), "");
    let attempt = world.begin_install(machine);
    set(&mut world, 2);
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(kept(&world), "1=DATA,DISK1 2=DATA,DISK1");
}

/// Nodes know how `deb` encrypts. It has the file `answers`.
fn with_built_in_installer() -> World {
    let mut world = undiscovered();
    world.put("content", json!({"name": "common", "version": "99.0.0"}));
    let templates = json!([{"name": "checks", "contents": "warning: none"}]);
    world.put(
        "content",
        json!({"name": "os", "version": "1.0.0", "requires": ["common"], "templates": templates}),
    );
    let files = json!([{"path": "answers", "template": "checks"}]);
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "checks": "checks", "files": files}),
    );
    world
}

#[test]
fn a_disk_unlocks_as_the_files_of_its_installer_have_said() {
    for (events, expected) in [
        ("boot answers confirm bind answers", DiskUnlock::Passphrase),
        ("boot bind", DiskUnlock::Passphrase),
        (
            "bind boot answers confirm unbind answers",
            DiskUnlock::Automatic,
        ),
        ("boot bind answers confirm", DiskUnlock::Automatic),
        (
            "bind boot image unbind answers confirm bind",
            DiskUnlock::Passphrase,
        ),
        ("boot answers bind answers confirm", DiskUnlock::Passphrase),
    ] {
        let mut world = with_built_in_installer();
        let machine = world.uuid("m1");
        world.put("param", json!({"name": "install-unlock"}));
        set(&mut world, 1);
        world.run(world.install_order("m1"));
        let mut attempt = None;
        for event in events.split(' ') {
            match event {
                "boot" => attempt = Some(world.begin_install(machine)),
                "bind" | "unbind" => {
                    let params = json!({"install-unlock": {"tpm": event == "bind"}});
                    world.put("profile", json!({"name": "global", "params": params}));
                }
                "confirm" => fetch(&mut world, CONFIRM_INSTALL),
                path => fetch(&mut world, path),
            }
        }
        world.end_install(machine, attempt.unwrap(), InstallStatus::Done);
        let unlock = world.state.disk_summary(machine).unlock;
        assert_eq!(unlock, Some(expected), "{events}");
    }
}

/// A node says that it has sent a file to `m1`.
fn fetch(world: &mut World, path: &str) {
    let (machine, at) = (world.uuid("m1"), world.now);
    let step = TimelineStep::File { path: path.into() };
    let (node, seen) = (NodeId(1), vec![Seen { machine, at, step }]);
    world.run(Command::Saw { node, seen });
}

#[test]
fn a_disk_is_encrypted_if_its_installer_has_got_a_passphrase() {
    let (with, without) = (json!({PARAM: passphrase(1)}), json!({}));
    for (at_boot, at_report, expected) in [
        (&with, &without, Some(DiskUnlock::Passphrase)),
        (&without, &with, None),
    ] {
        let mut world = with_built_in_installer();
        let machine = world.uuid("m1");
        world.run(world.changed("m1", json!({"sealed": at_boot})));
        world.run(world.install_order("m1"));
        let attempt = world.begin_install(machine);
        world.run(world.changed("m1", json!({"sealed": at_report})));
        world.end_install(machine, attempt, InstallStatus::Done);
        let unlock = world.state.disk_summary(machine).unlock;
        assert_eq!(unlock, expected, "{at_boot}");
    }
}

#[test]
fn an_empty_text_is_no_passphrase() {
    let mut world = undiscovered();
    let octets = Octets(vec![0; Sealed::OVERHEAD + 2]);
    let empty = Sealed { key: 1, octets };
    world.run(world.changed("m1", json!({"sealed": {PARAM: empty}})));
    world.run_installer("m1", InstallStatus::Done);
    assert_eq!(kept(&world), "");
}

#[test]
fn a_passphrase_of_unknown_disks_stays_until_all_disks_of_an_inventory_are_erased() {
    let mut world = undiscovered();
    install(&mut world, 1, InstallStatus::Done);
    install(&mut world, 2, InstallStatus::Done);
    assert_eq!(kept(&world), "1=any 2=any");
    discover(&mut world);
    erase(&mut world, &json!(["DISK1"]), 2);
    assert_eq!(kept(&world), "1=DATA 2=DATA");
}

#[test]
fn a_machine_with_too_many_passphrases_gets_no_installer_with_another() {
    let mut world = undiscovered();
    let machine = world.uuid("m1");
    for number in 1..=32 {
        install(&mut world, number, InstallStatus::Done);
    }
    set(&mut world, 33);
    world.refuses(world.install_order("m1"), "too many passphrases");

    set(&mut world, 32);
    world.run(world.install_order("m1"));
    set(&mut world, 33);
    world.begin_install(machine);
    let ended = world.state.install(machine).unwrap();
    assert_eq!(
        (ended.phase, ended.lapse.as_deref()),
        (
            InstallPhase::Cancelled,
            Some(&GrantLapse::TooManyPassphrases)
        )
    );
    assert_eq!(world.state.lifecycle(machine).passphrases.len(), 32);
}

#[test]
fn the_passphrase_of_a_holder_goes_with_the_release() {
    let mut world = lab(1);
    world.put("param", json!({"name": PARAM, "secure": true}));
    world.run(claim_with("a", 1, |order| {
        order.sealed = [(PARAM.into(), passphrase(1))].into();
    }));
    world.run_installer("m1", InstallStatus::Done);
    assert_eq!(kept(&world), "1=any");
    world.run(release("a"));
    assert_eq!(kept(&world), "");
}

/// `ann` has encrypted `m1` with the passphrase 1, and `bob` has got her claim.
fn transferred() -> World {
    let mut world = tenants(json!([{"verbs": ["claim"], "kinds": ["pools"]}]));
    world.put("param", json!({"name": PARAM, "secure": true}));
    let order = claim_with("a", 1, |order| {
        order.sealed = [(PARAM.into(), passphrase(1))].into();
    });
    world.try_as("ann", order).unwrap();
    let machine = world.uuid("m1");
    world.try_as("ann", world.install_order("m1")).unwrap();
    let attempt = world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    world.end_install(machine, attempt, InstallStatus::Done);
    world.pass(60);
    world.run(transfer("bob"));
    world
}

fn rebuild(world: &World, own: Option<u8>) -> ClaimCommand {
    let mut order = rebuild_of(world.state.claim("a", "lab").unwrap(), world.uuid("m1"));
    order.sealed = BTreeMap::from_iter(own.map(|number| (PARAM.to_owned(), passphrase(number))));
    ClaimCommand::Rebuild(order)
}

#[test]
fn after_a_transfer_the_passphrase_stays_with_the_disks_and_a_rebuild_needs_a_new_one() {
    let mut world = transferred();
    assert_eq!(kept(&world), "1=any");
    let refusal = world.try_as("bob", rebuild(&world, None)).unwrap_err();
    has(refusal, "needs a new one");

    world.try_as("bob", rebuild(&world, Some(2))).unwrap();
    world.begin_install(world.uuid("m1"));
    assert_eq!(kept(&world), "1=any 2=any");
}

#[test]
fn after_a_transfer_the_passphrase_of_the_site_is_enough_if_the_pool_shares_it() {
    let mut world = transferred();
    world.put(
        "profile",
        json!({"name": "global", "sealed": {PARAM: passphrase(3)}}),
    );
    let refusal = world.try_as("bob", rebuild(&world, None)).unwrap_err();
    has(refusal, "needs a new one");

    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "twice", "allow_unerased_disks": true, "shared_secrets": [PARAM]}),
    );
    world.try_as("bob", rebuild(&world, None)).unwrap();
    world.begin_install(world.uuid("m1"));
    assert_eq!(kept(&world), "1=any 3=any");
}

#[test]
fn an_old_key_stays_until_the_kept_passphrases_have_a_new_one() {
    let mut world = World::new();
    world.put("param", json!({"name": PARAM, "secure": true}));
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    install(&mut world, 1, InstallStatus::Done);
    world.run(world.changed("m1", json!({"sealed": {}})));
    for id in [1, 2] {
        let key = Octets::default();
        world.run(Command::AddKey(SealedKey { id, key }));
    }
    let machine = world.uuid("m1");
    world.refuses(Command::DropKeys { below: 2 }, "a disk passphrase of `m1`");
    let reseal = |key| LifecycleCommand::ResealPassphrase {
        machine,
        former: passphrase(1),
        sealed: Sealed {
            key,
            ..passphrase(2)
        },
    };
    world.refuses(reseal(1), "newer key");
    world.run(reseal(2));
    world.run(Command::DropKeys { below: 2 });
    assert_eq!(kept(&world), "2=any");
}

#[test]
fn no_event_has_a_passphrase() {
    let mut world = undiscovered();
    install(&mut world, 1, InstallStatus::Done);
    world.run(LifecycleCommand::Maintenance {
        machine: world.uuid("m1"),
        reason: Some(String::new()),
    });
    let counts = world.events.iter().filter_map(|event| match event {
        Subject::Lifecycle(lifecycle) => Some(lifecycle.passphrases.len()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(counts), [0]);
    assert_eq!(kept(&world), "1=any");
}
