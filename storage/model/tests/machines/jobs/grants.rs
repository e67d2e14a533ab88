//! A machine loses only the disks, and gets only the secrets, that were granted.

use muster_model::command::{ClaimCommand, DiscoveryCommand, Steering};
use muster_model::journal::JournalEntry;
use muster_model::journal::Stream::Audit;
use muster_model::state::{BootClient, BootTarget, MachineStatus};
use muster_model::{
    Actor, Command, DiskConsent, Effect, GrantLapse, GrantedDisks, InstallPhase, InstallStatus,
    MachineClaim, ObjectKind, PoolPhase, Rejection, Revision, Task, UnerasedCause, schema,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::claim_changes::transfer;
use super::claims::{claim, claim_with, delete, offer, release, release_by_name, secret, withdraw};
use super::lifecycle::diskless::DISKLESS;
use super::{FIRST, enroll, site_with_schema};
use crate::machines::{DAY, World, disk, has, mac, nic, server_with};
use crate::site::{entry, member};

pub(super) fn propose(
    world: &mut World,
    user: &str,
    command: Command,
    overridden: &[Uuid],
    consent: &DiskConsent,
) -> Result<Effect, Rejection> {
    let mut entry = entry(world.now, command);
    entry.proposals[0].actor = Actor(user.to_owned());
    entry.proposals[0].overridden = overridden.to_vec();
    entry.proposals[0].consent = consent.clone();
    world.index += 1;
    let mut outcomes = world.state.apply(Revision::new(world.index, 0), &entry);
    outcomes.remove(0).0.result
}

/// The answer to an administrator who overrides the protection of `m1`: `ok`, or the code of the refusal.
pub(super) fn answer(
    world: &mut World,
    command: impl Into<Command>,
    consent: Value,
) -> &'static str {
    let (machine, consent): (_, DiskConsent) =
        (world.uuid("m1"), serde_json::from_value(consent).unwrap());
    match propose(world, "admin", command.into(), &[machine], &consent) {
        Ok(_) => "ok",
        Err(rejection) => rejection.code(),
    }
}

pub(super) fn ask_install(world: &mut World, consent: Value) -> &'static str {
    let order = world.install_order("m1");
    answer(world, order, consent)
}

/// `m1` has two NICs, and the blank disks `OS` and `DATA`. It is in no pool.
fn site_in(schema: u16) -> World {
    let mut world = site_with_schema(schema, 1);
    world.put(
        "param",
        json!({"name": "install-storage", "schema": {"format": "storage-layout"}}),
    );
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "takes_layout": true, "takes_install_disk": true}),
    );
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true, "needs": ["erase-method"]}),
    );
    world.workflow("release", json!([{"task": "purge"}]));
    world.put("pool", json!({"name": "lab"}));
    world.run(world.changed("m1", json!({"params": {}})));
    set_profile(&mut world, on_disk("OS"));
    let sighting = server_with(1, |hardware| {
        hardware.disks = vec![disk("sda", 480, "OS"), disk("sdb", 960, "DATA")];
        hardware.nics.push(nic(2));
    });
    let machine = world.uuid("m1");
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    world.pass(60);
    world
}

pub(super) fn blank_site() -> World {
    site_in(schema::CURRENT)
}

pub(super) fn installed_site() -> World {
    let mut world = blank_site();
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    finish_install(&mut world);
    world
}

pub(super) fn on_disk(serial: &str) -> Value {
    json!({"install-disk": {"serial": serial}, "erase-method": "purge"})
}

fn with_layout(keep: bool) -> Value {
    json!({"install-storage": [
        {"disks": {"serial": "OS"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": keep, "volumes": [{"mount": "/data"}]},
    ]})
}

pub(super) fn set_profile(world: &mut World, params: Value) {
    world.put("profile", json!({"name": "global", "params": params}));
}

/// The pending install of `m1` succeeds, and the new OS has an agent.
pub(super) fn finish_install(world: &mut World) {
    let machine = world.uuid("m1");
    let attempt = world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(status(world), MachineStatus::Installed);
    give_agent(world);
}

pub(super) fn give_agent(world: &mut World) {
    let machine = world.uuid("m1");
    let by = world.invite(machine, 1);
    world.run(enroll(machine, by, 1));
    world.pass(60);
}

pub(super) fn status(world: &World) -> MachineStatus {
    world
        .state
        .machine_status(world.state.machine("m1").unwrap())
        .0
}

/// `m1` asks for its installer, and gets its disk. Returns why.
fn lapse_at_boot(world: &mut World) -> GrantLapse {
    let machine = world.uuid("m1");
    world.begin_install(machine);
    let install = world.state.install(machine).unwrap();
    assert_eq!(install.phase, InstallPhase::Cancelled);
    assert_eq!(
        world.state.boot_plan(&BootClient { mac: mac(1) }).target,
        BootTarget::Local
    );
    assert_eq!(install.ended.as_ref().unwrap().why, "");
    *install.lapse.clone().unwrap()
}

/// The entries of the audit log about disks that were given up.
fn audit_of_given_up(world: &World) -> Vec<String> {
    let entries = world
        .state
        .tail(Audit, 0)
        .map(|entry| format!("{:?}", JournalEntry::decode(&entry.stored.0).unwrap()));
    entries.filter(|entry| entry.contains("gave_up")).collect()
}

/// `ann` holds `m1` by this claim.
pub(super) fn claimed_site(order: ClaimCommand) -> World {
    let mut world = blank_site();
    world.put(
        "role",
        json!({"name": "tenant", "rules": [{"verbs": ["claim"], "kinds": ["pools"]}]}),
    );
    for name in ["ann", "bob"] {
        world.put("user", json!({"name": name, "roles": ["tenant"]}));
    }
    world.run(offer(vec![world.uuid("m1")]));
    world.try_as("ann", order).unwrap();
    world
}

#[test]
fn an_os_is_erased_only_with_reinstall() {
    let mut world = installed_site();
    assert_eq!(ask_install(&mut world, json!({})), "data_loss");
    assert!(!world.installs(mac(1)));
    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    finish_install(&mut world);
}

#[test]
fn a_kept_disk_is_erased_only_if_it_is_given_up_by_its_serial() {
    let mut world = blank_site();
    set_profile(&mut world, with_layout(true));
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    finish_install(&mut world);
    set_profile(&mut world, with_layout(false));
    for give_up in [json!([]), json!(["OS", "m1"])] {
        assert_eq!(
            ask_install(&mut world, json!({"reinstall": true, "give_up": give_up})),
            "data_loss"
        );
    }
    assert!(audit_of_given_up(&world).is_empty());
    assert_eq!(
        ask_install(&mut world, json!({"reinstall": true, "give_up": ["DATA"]})),
        "ok"
    );
    has(audit_of_given_up(&world).concat(), "DATA");
}

#[test]
fn the_disk_of_another_users_claim_is_erased_only_if_it_is_given_up() {
    let mut world = claimed_site(claim("a", 1));
    assert_eq!(
        ask_install(&mut world, json!({"reinstall": true})),
        "data_loss"
    );
    let order = world.install_order("m1");
    let consent = DiskConsent {
        give_up: ["OS".to_owned()].into(),
        ..DiskConsent::default()
    };
    let unnamed = propose(&mut world, "admin", order, &[], &consent);
    assert_eq!(unnamed.unwrap_err().code(), "protected");
    assert_eq!(ask_install(&mut world, json!(consent)), "ok");
    has(audit_of_given_up(&world).concat(), "\"OS\"");
}

#[test]
fn an_install_is_cancelled_if_its_params_choose_another_disk_at_the_boot() {
    let mut world = blank_site();
    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    set_profile(&mut world, on_disk("DATA"));
    assert_eq!(lapse_at_boot(&mut world), GrantLapse::OtherDisks);
}

#[test]
fn the_os_is_on_the_granted_disk_if_the_params_change_while_the_installer_writes() {
    let mut world = blank_site();
    let machine = world.uuid("m1");
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    let attempt = world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    set_profile(&mut world, on_disk("DATA"));
    world.end_install(machine, attempt, InstallStatus::Done);
    let lifecycle = world.state.lifecycle(machine);
    assert_eq!(Vec::from_iter(lifecycle.os_disks(None)), ["OS"]);
    assert_eq!(lifecycle.disks["OS"].os(), Some("deb"));
}

#[test]
fn an_install_is_cancelled_if_its_machine_has_got_a_purpose() {
    let mut world = blank_site();
    world.declare_purpose();
    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    world.run(world.changed("m1", json!({"params": {"member": "prod"}})));
    let stored = GrantLapse::NewPurpose("a member of `prod`".to_owned());
    assert_eq!(lapse_at_boot(&mut world), stored);
    world.reload();
    let install = world.state.install(world.uuid("m1")).unwrap();
    assert_eq!(install.lapse.as_deref(), Some(&stored));
}

#[test]
fn a_step_whose_grant_has_lapsed_leaves_its_reason_as_a_type() {
    for lapses_at_boot in [false, true] {
        let mut world = blank_site();
        world.workflow("w", json!([{"approve": "Go?"}, {"install": "deb"}]));
        world.order("w");
        if lapses_at_boot {
            world.steer(Steering::Approve, &[]);
            set_profile(&mut world, on_disk("DATA"));
            lapse_at_boot(&mut world);
        } else {
            set_profile(&mut world, on_disk("DATA"));
            world.steer(Steering::Approve, &[]);
        }
        world.reload();
        world.shows("paused: failed");
        let run = world.run_of("m1");
        assert_eq!(
            (run.message(), run.lapse()),
            ("", Some(&GrantLapse::OtherDisks))
        );
        let (_, status) = world.state.job(world.job()).unwrap();
        assert_eq!((status.why.as_str(), status.lapsed.len()), ("", 1));

        world.steer(Steering::Skip, &[]);
        assert!(world.state.job(world.job()).unwrap().1.lapsed.is_empty());
    }
}

#[test]
fn only_an_install_that_may_erase_data_expires() {
    let mut world = blank_site();
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    world.pass(8 * DAY);
    finish_install(&mut world);
    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    world.pass(8 * DAY);
    assert_eq!(lapse_at_boot(&mut world), GrantLapse::Expired);
}

#[test]
fn a_request_that_names_a_reviewed_plan_gets_that_or_none() {
    let mut world = blank_site();
    let plan = world
        .state
        .disk_plan(&world.install_order("m1"), &Actor("admin".to_owned()));
    let consent = json!({"reviewed": [plan.digest()]});
    set_profile(&mut world, on_disk("DATA"));
    assert_eq!(ask_install(&mut world, consent.clone()), "plan_changed");
    set_profile(&mut world, on_disk("OS"));
    assert_eq!(ask_install(&mut world, consent), "ok");
}

#[test]
fn nothing_installs_a_locked_machine_through_its_second_nic() {
    let mut world = installed_site();
    let (machine, reason) = (world.uuid("m1"), String::new());
    world.run(Command::LockMachine { machine, reason });
    world.put("machine", json!({"name": "new", "macs": [mac(2)]}));
    let order = world.install_order("new");
    let consent = json!({"reinstall": true, "give_up": ["OS", "DATA", "m1", "new"]});
    assert_eq!(
        answer(&mut world, order.clone(), consent.clone()),
        "data_loss"
    );
    world.run(Command::UnlockMachine { machine });
    assert_eq!(
        answer(&mut world, order.clone(), json!({"reinstall": true})),
        "data_loss"
    );
    assert_eq!(answer(&mut world, order, consent), "ok");
}

#[test]
fn a_machine_loses_its_os_to_a_twin_once_that_may_have_written() {
    for (result, expected) in [
        (None, MachineStatus::Installed),
        (Some(InstallStatus::Failed), MachineStatus::Unknown),
        (Some(InstallStatus::Done), MachineStatus::Unknown),
    ] {
        let mut world = installed_site();
        world.put("machine", json!({"name": "new", "macs": [mac(2)]}));
        let (machine, order) = (world.uuid("new"), world.install_order("new"));
        let consent = json!({"give_up": ["OS", "DATA"]});
        assert_eq!(answer(&mut world, order.clone(), consent), "ok");
        let attempt = world.begin_install(machine);
        world.run(world.kernel_sent(machine));
        match result {
            Some(result) => world.end_install(machine, attempt, result),
            None => world.run(Command::CancelInstall { machine }),
        }
        assert_eq!(status(&world), expected, "{result:?}");
        let again = answer(&mut world, order, json!({"reinstall": true}));
        assert_eq!(again == "ok", result.is_some(), "{result:?}: {again}");
    }
}

#[test]
fn the_data_that_discovery_has_found_on_a_twin_is_given_up_once() {
    let mut world = blank_site();
    let (twin, mut sighting) = (world.uuid("m1"), server_with(1, |it| it.nics.push(nic(2))));
    sighting.hardware.disks[0].blank = false;
    let report = DiscoveryCommand::Inventory {
        machine: twin,
        sighting,
    };
    world.run(report.clone());
    world.put("machine", json!({"name": "new", "macs": [mac(2)]}));
    let (machine, order) = (world.uuid("new"), world.install_order("new"));
    let ask = |world: &mut World, consent| answer(world, order.clone(), consent);
    assert_eq!(ask(&mut world, json!({"reinstall": true})), "data_loss");
    assert_eq!(ask(&mut world, json!({"give_up": ["DISK1"]})), "ok");
    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(ask(&mut world, json!({"reinstall": true})), "ok");

    world.run(Command::CancelInstall { machine });
    world.run(report);
    assert_eq!(ask(&mut world, json!({"reinstall": true})), "data_loss");
}

#[test]
fn a_machine_loses_only_those_disks_to_the_erase_of_a_twin_that_it_erases() {
    for (erased, expected) in [
        ("DATA", MachineStatus::Installed),
        ("OS", MachineStatus::Unknown),
    ] {
        let mut world = installed_site();
        let params = json!({"install-agent": true, "erase-disks": [erased]});
        world.put(
            "machine",
            json!({"name": "new", "macs": [mac(2)], "params": params}),
        );
        let machine = world.uuid("new");
        let by = world.invite(machine, 2);
        world.run(enroll(machine, by, 2));
        let order = world.order_with("purge", |order| order.machines = vec![machine]);
        assert_eq!(
            answer(&mut world, order, json!({"give_up": ["OS", "DATA"]})),
            "ok"
        );
        world.succeed("new");
        assert_eq!(status(&world), expected, "{erased}");
    }
}

#[test]
fn a_dry_run_knows_whose_mac_a_machine_has_taken() {
    let mut world = blank_site();
    world.put("machine", json!({"name": "old", "macs": [mac(3)]}));
    let machine = world.uuid("old");
    world.run(world.install_order("old"));
    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Done);
    world.run(world.changed("old", json!({"macs": [mac(4)]})));
    world.put("machine", json!({"name": "new", "macs": [mac(3)]}));

    let order = world.install_order("new");
    let proposal = entry(world.now, order.clone()).proposals.remove(0);
    let (tried, _) = world.state.dry_run().apply(world.now, proposal).unwrap();
    assert_eq!(tried.result.unwrap_err().code(), "data_loss");
    assert_eq!(answer(&mut world, order, json!({})), "data_loss");
}

#[test]
fn the_offer_of_a_used_machine_is_a_release_and_drops_its_keys() {
    let mut world = installed_site();
    let own = json!({"params": {MachineClaim::SSH_KEYS: ["ssh-ed25519 SITE"]}, "sealed": {"install-passphrase": secret(1)}});
    world.run(world.changed("m1", own));
    let machine = world.uuid("m1");
    assert_eq!(
        answer(&mut world, offer(vec![machine]), json!({})),
        "data_loss"
    );
    assert_eq!(
        answer(&mut world, offer(vec![machine]), json!({"reinstall": true})),
        "ok"
    );
    world.refuses(claim("a", 1), "1 being released");
    assert_eq!(world.run_of("m1").disks, ["OS", "DATA"]);
    world.succeed("m1");
    assert_eq!(world.state.pooled(machine).unwrap().phase, PoolPhase::Free);
    let offered = world.state.machine("m1").unwrap();
    assert!(!offered.params.contains_key(MachineClaim::SSH_KEYS) && offered.sealed.is_empty());
}

#[test]
fn a_machine_whose_data_is_still_readable_is_cleared_and_not_erased() {
    for (method, expected) in [
        ("clear", MachineStatus::Cleared),
        ("purge", MachineStatus::Erased),
    ] {
        let mut world = installed_site();
        set_profile(&mut world, json!({"erase-method": method}));
        let order = world.order_with("purge", |_| {});
        assert_eq!(answer(&mut world, order, json!({"reinstall": true})), "ok");
        world.succeed("m1");
        assert_eq!(status(&world), expected);
    }
}

#[test]
fn a_transfer_drops_the_keys_and_secrets_of_the_former_user() {
    let mut world = claimed_site(claim_with("a", 1, |order| {
        order.params.insert(
            MachineClaim::SSH_KEYS.to_owned(),
            json!(["ssh-ed25519 ANN"]),
        );
        order.params.insert("timezone".to_owned(), json!("UTC"));
        for name in [MachineClaim::USER_DATA, "install-passphrase"] {
            order.sealed.insert(name.to_owned(), secret(1));
        }
    }));
    let transfer = ClaimCommand::Transfer {
        holder: "a".to_owned(),
        user: "bob".to_owned(),
        ssh_keys: Vec::new(),
    };
    assert_eq!(answer(&mut world, transfer, json!({})), "ok");
    let claim = world.state.claim("a", "lab").unwrap();
    assert_eq!(Vec::from_iter(claim.params.keys()), ["timezone"]);
    assert!(claim.sealed.is_empty());
}

#[test]
fn the_step_from_schema_9_grants_pending_installs_their_disks_and_declares_erasing_tasks() {
    let mut world = site_in(9);
    world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true}),
    );
    world.put(
        "task",
        json!({"name": "flash", "script": "true", "destroys": true, "runs_in": "memory"}),
    );
    let machine = world.uuid("m1");
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    assert_eq!(world.state.install(machine).unwrap().grant, None);

    world.run(Command::RaiseSchema { to: 10 });
    world.reload();
    let declared = ["purge", "erase", "flash", "once"]
        .map(|name| world.state.get::<Task>(name).unwrap().erases_disks);
    assert_eq!(declared, [Some(true), Some(true), Some(false), None]);
    let grant = world.state.install(machine).unwrap().grant.clone().unwrap();
    assert_eq!(grant.disks, GrantedDisks::Serials(["OS".to_owned()].into()));
    set_profile(&mut world, on_disk("DATA"));
    assert_eq!(lapse_at_boot(&mut world), GrantLapse::OtherDisks);
}

/// A site of schema 9 whose node is upgraded, and in which `m1` has an OS.
fn installed_site_in_schema_9() -> World {
    let mut world = site_in(9);
    world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    finish_install(&mut world);
    world
}

#[test]
fn a_reinstall_of_schema_9_goes_on_only_if_nothing_that_chooses_its_disks_was_written() {
    for written in [
        "other",
        "profile",
        "deletion",
        "machine",
        "param",
        "inventory",
    ] {
        let mut world = installed_site_in_schema_9();
        let machine = world.uuid("m1");
        assert_eq!(ask_install(&mut world, json!({})), "ok");
        world.pass(1);
        match written {
            "profile" => set_profile(&mut world, on_disk("DATA")),
            "deletion" => world.run(delete(ObjectKind::Profile, "global")),
            "machine" => world.run(world.changed("m1", json!({"params": on_disk("DATA")}))),
            "param" => world.put("param", json!({"name": "install-disk"})),
            "inventory" => {
                let sighting = server_with(1, |hardware| {
                    hardware.disks = vec![disk("sda", 480, "OS"), disk("sdb", 960, "DATA")];
                });
                world.run(DiscoveryCommand::Inventory { machine, sighting });
            }
            _ => world.put(
                "profile",
                json!({"name": "other", "params": on_disk("DATA")}),
            ),
        }
        let expected = (written != "other").then_some(GrantLapse::UnknownDisks);
        let install = world.state.install(machine).unwrap();
        assert_eq!(
            world.state.lapse_of_install(install, world.now),
            expected,
            "{written}"
        );

        world.run(Command::RaiseSchema { to: 10 });
        world.reload();
        let install = world.state.install(machine).unwrap();
        assert_eq!(install.lapse.as_deref(), expected.as_ref(), "{written}");
        if expected.is_none() {
            finish_install(&mut world);
        } else {
            assert_eq!(world.bootenvs("m1"), ("local", "local"), "{written}");
        }
    }
}

#[test]
fn an_install_of_schema_9_on_a_blank_machine_goes_on_whatever_was_written() {
    let mut world = site_in(9);
    world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
    let machine = world.uuid("m1");
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    set_profile(&mut world, on_disk("DATA"));
    world.run(Command::RaiseSchema { to: 10 });
    assert!(world.installs(mac(1)));
}

#[test]
fn an_install_step_of_schema_9_fails_if_its_disks_may_have_changed() {
    for (serial, expected) in [("OS", None), ("DATA", Some(&GrantLapse::UnknownDisks))] {
        let mut world = installed_site_in_schema_9();
        world.workflow("w", json!([{"approve": "Go?"}, {"install": "deb"}]));
        world.order("w");
        world.pass(1);
        set_profile(&mut world, on_disk(serial));
        world.run(Command::RaiseSchema { to: 10 });
        world.steer(Steering::Approve, &[]);
        assert_eq!(world.run_of("m1").lapse(), expected);
        assert_eq!(world.installs(mac(1)), expected.is_none());
    }
}

#[test]
fn the_step_from_schema_9_keeps_claims_from_a_free_machine_with_the_os_of_a_user() {
    let mut world = site_in(9);
    world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
    let machine = world.uuid("m1");
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    finish_install(&mut world);
    world.run(offer(vec![machine]));
    assert_eq!(world.pool_phases(), "free");

    world.run(Command::RaiseSchema { to: 10 });
    world.refuses(claim("a", 1), "1 with a release that has failed");
    assert!(world.state.open_run(machine).is_none());
    world.run(release_by_name(machine));
    world.succeed("m1");
    assert_eq!(world.gets(claim("a", 1)), "m1");
}

#[test]
fn a_release_of_schema_9_whose_task_only_destroys_frees_no_machine_afterwards() {
    let mut world = site_in(9);
    world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
    world.put(
        "task",
        json!({"name": "shred", "script": "shred /dev/sda", "destroys": true}),
    );
    world.workflow("release", json!([{"task": "shred"}]));
    world.run(offer(vec![world.uuid("m1")]));
    world.run(claim("a", 1));
    world.run(Command::RaiseSchema { to: 10 });
    world.run(release("a"));
    world.fails_to_erase(UnerasedCause::NoErase);
}

#[test]
fn an_offer_is_refused_while_an_install_is_pending() {
    let mut world = blank_site();
    let machine = world.uuid("m1");
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    world.refuses(offer(vec![machine]), "has a pending install");
    world.run(Command::CancelInstall { machine });
    world.run(offer(vec![machine]));
    assert_eq!(world.pool_phases(), "free");
}

#[test]
fn a_machine_that_was_released_without_an_erase_is_erased_for_a_pool_that_erases() {
    let mut world = claimed_site(claim("a", 1));
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "twice", "allow_unerased_disks": true}),
    );
    world.run(release("a"));
    assert_eq!(world.play("m1"), "once:m1 once:m1");
    assert_eq!(world.pool_phases(), "free");

    give_agent(&mut world);
    world.put("pool", json!({"name": "clean"}));
    let moving = ClaimCommand::Offer {
        pool: "clean".to_owned(),
        machines: vec![world.uuid("m1")],
    };
    assert_eq!(answer(&mut world, moving.clone(), json!({})), "data_loss");
    assert_eq!(answer(&mut world, moving, json!({"reinstall": true})), "ok");
    assert_eq!(world.pool_phases(), "releasing");
    assert_eq!(world.run_of("m1").disks, ["OS", "DATA"]);
}

#[test]
fn a_machine_is_no_longer_erased_after_a_diskless_os() {
    let mut world = blank_site();
    world.declare_diskless();
    world.order("purge");
    world.succeed("m1");
    assert_eq!(status(&world), MachineStatus::Erased);
    for bootenv in [DISKLESS, "local"] {
        world.run(world.changed("m1", json!({"bootenv": bootenv})));
    }
    assert_eq!(status(&world), MachineStatus::Unknown);
    assert_eq!(ask_install(&mut world, json!({})), "data_loss");
}

#[test]
fn a_withdrawn_machine_gets_the_secrets_of_the_site_only_for_a_new_install() {
    let mut world = claimed_site(claim("a", 1));
    let machine = world.uuid("m1");
    let withheld = |world: &World| {
        let params = world.state.params(world.state.machine("m1"));
        Vec::from_iter(world.state.withheld_secrets(machine, &params)).join(" ")
    };
    world.put(
        "profile",
        json!({"name": "global", "params": on_disk("OS"), "sealed": {"install-passphrase": secret(1)}}),
    );
    world.run(release("a"));
    world.steer(Steering::Cancel, &[]);
    world.run(withdraw(machine));
    assert_eq!(withheld(&world), "install-passphrase");

    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    assert_eq!(withheld(&world), "");
    world.run(Command::CancelInstall { machine });
    assert_eq!(withheld(&world), "install-passphrase");

    world.pass(60);
    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    let attempt = world.begin_install(machine);
    world.run(world.kernel_sent(machine));
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(ask_install(&mut world, json!({"reinstall": true})), "ok");
    world.run(Command::CancelInstall { machine });
    assert_eq!(withheld(&world), "");
}

#[test]
fn a_transfer_removes_the_secrets_that_jobs_have_stored_for_the_former_user() {
    let mut world = claimed_site(claim("a", 1));
    let stored =
        |world: &World| Vec::from_iter(world.state.machine("m1").unwrap().sealed.keys().cloned());
    world.order("once");
    let mut report = world.script("m1", FIRST);
    for name in ["install-passphrase", "token"] {
        report.sealed.insert(name.to_owned(), secret(1));
    }
    world.send(report);
    assert_eq!(stored(&world), ["install-passphrase", "token"]);
    world.run(transfer("bob"));
    assert!(stored(&world).is_empty());

    world.run(world.changed("m1", json!({"sealed": {"token": secret(1)}})));
    let params = world.state.params(world.state.machine("m1"));
    let withheld = world.state.withheld_secrets(world.uuid("m1"), &params);
    assert_eq!(Vec::from_iter(withheld), ["token"]);
}

#[test]
fn a_disk_is_shared_with_another_machine_only_by_a_real_serial() {
    for (serial, expected) in [("S64HNE0R", "data_loss"), ("drive-scsi1", "ok")] {
        let mut world = blank_site();
        world.put("machine", json!({"name": "m3", "macs": [mac(3)]}));
        for (name, number, os) in [("m1", 1, "OS"), ("m3", 3, "OS3")] {
            let disks = vec![disk("sda", 480, os), disk("sdb", 960, serial)];
            let sighting = server_with(number, |hardware| hardware.disks = disks);
            let machine = world.uuid(name);
            world.run(DiscoveryCommand::Inventory { machine, sighting });
        }
        let mut keeping = with_layout(true);
        keeping["install-storage"][1]["disks"]["serial"] = serial.into();
        set_profile(&mut world, json!({}));
        world.run(world.changed("m1", json!({"params": keeping})));
        assert_eq!(ask_install(&mut world, json!({})), "ok");
        finish_install(&mut world);

        world.run(world.changed("m3", json!({"params": on_disk(serial)})));
        let order = world.install_order("m3");
        assert_eq!(answer(&mut world, order, json!({})), expected, "{serial}");
    }
}

#[test]
fn a_machine_without_an_inventory_erases_the_kept_disk_of_another_only_if_it_is_given_up() {
    let mut world = blank_site();
    set_profile(&mut world, with_layout(true));
    assert_eq!(ask_install(&mut world, json!({})), "ok");
    finish_install(&mut world);
    set_profile(&mut world, json!({"erase-method": "purge"}));
    let params = json!({"install-agent": true, "erase-disks": ["DATA"]});
    world.put(
        "machine",
        json!({"name": "m3", "macs": [mac(3)], "params": params}),
    );
    let machine = world.uuid("m3");
    let by = world.invite(machine, 2);
    world.run(enroll(machine, by, 2));

    let order = world.order_with("purge", |order| order.machines = vec![machine]);
    assert_eq!(
        answer(&mut world, order.clone(), json!({"reinstall": true})),
        "data_loss"
    );
    assert_eq!(
        answer(&mut world, order, json!({"give_up": ["DATA"]})),
        "ok"
    );
}

#[test]
fn an_install_step_that_its_condition_rules_out_needs_no_consent_and_never_runs() {
    let mut world = installed_site();
    let set_fresh = |world: &mut World, fresh: bool| {
        let params = json!({"fresh": fresh, "install-agent": true});
        world.run(world.changed("m1", json!({"params": params})));
    };
    // With `job.failed`, the order does not leave the step out.
    world.workflow(
        "w",
        json!([{"approve": "Go?"}, {"install": "deb", "when": "params.fresh and not job.failed"}]),
    );
    let order = world.order_with("w", |_| {});
    set_fresh(&mut world, true);
    assert_eq!(answer(&mut world, order.clone(), json!({})), "data_loss");
    set_fresh(&mut world, false);
    assert_eq!(answer(&mut world, order, json!({})), "ok");

    set_fresh(&mut world, true);
    world.steer(Steering::Approve, &[]);
    assert_eq!(world.run_of("m1").lapse(), Some(&GrantLapse::Unplanned));
    assert!(!world.installs(mac(1)));
}

#[test]
fn an_install_step_needs_consent_if_another_machine_can_make_its_condition_true() {
    let mut world = installed_site();
    let params = json!({"fresh": false, "install-agent": true});
    world.run(world.changed("m1", json!({"params": params})));
    world.put(
        "task",
        json!({"name": "note", "script": "true", "profile": "notes", "keeps": ["fresh"]}),
    );
    world.workflow(
        "w",
        json!([{"install": "deb", "when": "params.fresh"}, {"task": "note"}]),
    );
    let order = world.order_with("w", |_| {});
    assert_eq!(answer(&mut world, order, json!({})), "data_loss");
}
