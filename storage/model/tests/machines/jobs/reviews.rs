//! A claim or a release that names a reviewed plan gets that or nothing.

use muster_model::command::{ClaimCommand, DiscoveryCommand};
use muster_model::state::DiskPlan;
use muster_model::{Actor, Command, DiskConsent, GrantedDisks};
use serde_json::{Value, json};

use super::claims::{claim, claim_with, lab, release};
use super::grants::propose;
use crate::machines::{World, disk, has, mac, server_with};

/// `m1` and `m2` are free. `m1` has the disks `OS` and `DATA`, and `deb` installs on `OS`.
fn site() -> World {
    let mut world = lab(2);
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "takes_install_disk": true}),
    );
    let sighting = server_with(1, |hardware| {
        hardware.disks = vec![disk("sda", 480, "OS"), disk("sdb", 960, "DATA")];
    });
    let machine = world.uuid("m1");
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    world.workflow("prepare", json!([{"task": "once"}]));
    install_on(&mut world, "OS");
    world
}

fn install_on(world: &mut World, serial: &str) {
    let params = json!({"install-disk": {"serial": serial}});
    world.put("profile", json!({"name": "global", "params": params}));
}

fn set_workflows(world: &mut World, release: &str, claim: Option<&str>) {
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": release, "claim_workflow": claim, "allow_unerased_disks": true}),
    );
}

fn claim_with_os() -> ClaimCommand {
    claim_with("a", 1, |order| order.bootenv = Some("deb".to_owned()))
}

fn claim_with_os_on(serial: &str) -> ClaimCommand {
    claim_with("a", 1, |order| {
        order.bootenv = Some("deb".to_owned());
        let disk = json!({"serial": serial});
        order.params.insert("install-disk".to_owned(), disk);
    })
}

fn plan(world: &World, command: impl Into<Command>) -> DiskPlan {
    let admin = Actor("admin".to_owned());
    world.state.disk_plan(&command.into(), &admin)
}

fn only(serial: &str) -> GrantedDisks {
    GrantedDisks::Serials([serial.to_owned()].into())
}

fn granted(world: &World) -> GrantedDisks {
    let install = world.state.install(world.uuid("m1")).unwrap();
    install.grant.as_ref().unwrap().disks.clone()
}

/// `ok`, or the code of the refusal.
fn answer(world: &mut World, command: impl Into<Command>, shown: &DiskPlan) -> &'static str {
    let consent = DiskConsent {
        reviewed: [shown.digest()].into(),
        ..DiskConsent::default()
    };
    let all = [world.uuid("m1"), world.uuid("m2")];
    match propose(world, "admin", command.into(), &all, &consent) {
        Ok(_) => "ok",
        Err(rejection) => rejection.code(),
    }
}

#[test]
fn a_reviewed_claim_takes_the_shown_disk_or_none() {
    let mut world = site();
    let shown = plan(&world, claim_with_os());
    assert_eq!(shown.takings[0].disks, only("OS"));
    install_on(&mut world, "DATA");
    assert_eq!(answer(&mut world, claim_with_os(), &shown), "plan_changed");
    assert_eq!(world.pool_phases(), "free free");
    install_on(&mut world, "OS");
    assert_eq!(answer(&mut world, claim_with_os(), &shown), "ok");
    assert_eq!(granted(&world), only("OS"));
}

#[test]
fn a_reviewed_claim_without_an_os_gets_no_other_machine() {
    let mut world = site();
    let shown = plan(&world, claim("a", 1));
    assert!(shown.takings[0].erases_nothing());
    assert_eq!(world.gets(claim("quicker", 1)), "m1");
    assert_eq!(answer(&mut world, claim("a", 1), &shown), "plan_changed");
    assert_eq!(world.gets(claim("a", 1)), "m2");
}

#[test]
fn the_install_after_a_claim_workflow_takes_only_the_reviewed_disk() {
    let mut world = site();
    set_workflows(&mut world, "twice", Some("prepare"));
    let shown = plan(&world, claim_with_os());
    assert_eq!(answer(&mut world, claim_with_os(), &shown), "ok");
    install_on(&mut world, "DATA");
    world.reload();
    world.succeed("m1");
    assert!(!world.installs(mac(1)));
    let pooled = world.state.pooled(world.uuid("m1")).unwrap();
    has(&pooled.why, "would erase other disks");

    install_on(&mut world, "OS");
    let repeated = plan(&world, claim_with_os());
    assert_eq!(repeated.takings[0].disks, only("OS"));
    assert_eq!(answer(&mut world, claim_with_os(), &repeated), "ok");
    assert_eq!(granted(&world), only("OS"));
}

#[test]
fn the_params_of_a_claim_choose_its_disk_also_after_a_claim_workflow() {
    let mut world = site();
    set_workflows(&mut world, "twice", Some("prepare"));
    let order = claim_with_os_on("DATA");
    assert_eq!(plan(&world, order.clone()).takings[0].disks, only("DATA"));
    propose(&mut world, "admin", order.into(), &[], DiskConsent::NONE).unwrap();
    world.succeed("m1");
    assert_eq!(granted(&world), only("DATA"));
}

/// `a` holds `m1`, whose release erases the disks of `erase-disks`.
fn claimed_site() -> World {
    let mut world = site();
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.put(
        "param",
        json!({"name": "member", "purpose": {"text": "a member of"}}),
    );
    world.workflow("wipe", json!([{"task": "purge"}]));
    set_workflows(&mut world, "wipe", None);
    world.run(claim("a", 1));
    world
}

#[test]
fn a_reviewed_release_ends_what_was_shown_or_nothing() {
    let set_params = |world: &mut World, params: Value| {
        world.run(world.changed("m1", json!({"params": params})));
    };
    for (change, expected) in [
        ("nothing", "ok"),
        ("machines", "plan_changed"),
        ("claim", "plan_changed"),
        ("disks", "plan_changed"),
        ("purpose", "plan_changed"),
        ("workflow", "plan_changed"),
    ] {
        let mut world = claimed_site();
        set_params(&mut world, json!({"erase-disks": ["OS"]}));
        let shown = plan(&world, release("a"));
        assert_eq!(shown.takings[0].disks, only("OS"));
        match change {
            "machines" => world.run(claim("a", 2)),
            "claim" => {
                world.run(release("a"));
                world.succeed("m1");
                assert_eq!(world.gets(claim("a", 1)), "m1");
            }
            "disks" => set_params(&mut world, json!({"erase-disks": ["DATA"]})),
            "purpose" => set_params(&mut world, json!({"erase-disks": ["OS"], "member": "prod"})),
            "workflow" => world.workflow("wipe", json!([{"task": "purge"}, {"task": "once"}])),
            _ => {}
        }
        let code = answer(&mut world, release("a"), &shown);
        assert_eq!(code, expected, "{change}");
        let is_held = world.state.claim("a", "lab").is_some();
        assert_eq!(is_held, expected != "ok", "{change}");
    }
}

#[test]
fn the_plan_of_a_release_ignores_the_params_of_its_claim() {
    let mut world = site();
    world.workflow("redo", json!([{"install": "deb"}]));
    set_workflows(&mut world, "redo", None);
    world.run(claim_with_os_on("DATA"));
    assert_eq!(plan(&world, release("a")).takings[0].disks, only("OS"));
}

#[test]
fn a_command_that_would_do_nothing_of_its_reviewed_plan_is_refused() {
    let mut world = claimed_site();
    let shown = plan(&world, release("a"));
    assert_eq!(answer(&mut world, release("b"), &shown), "plan_changed");
    let empty = plan(&world, release("b"));
    assert_eq!(empty.digest(), "none");
    assert_eq!(answer(&mut world, release("a"), &empty), "plan_changed");
    assert_eq!(answer(&mut world, release("b"), &empty), "ok");
}
