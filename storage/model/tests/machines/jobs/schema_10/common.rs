//! The installers of an old pack `common` may ignore params, so they install nothing.

use muster_model::Command;
use serde_json::json;

use super::{World, unfinalized};
use crate::machines::has;

/// The bootenv `os` builds on this version of `common`. The bootenv `deb` is the site's own.
fn with_common(version: &str) -> World {
    let mut world = unfinalized(1);
    world.put("content", json!({"name": "common", "version": version}));
    world.put(
        "content",
        json!({"name": "os", "version": "1.0.0", "requires": ["common"],
            "bootenvs": [{"name": "os", "kernel": "k", "installs": true}]}),
    );
    world
}

fn install_errors(world: &World, bootenv: &str) -> String {
    let state = &world.state;
    let machine = state.machine("m1").unwrap();
    let findings = state.check_install(machine, state.bootenv(bootenv).unwrap(), |name| {
        state.plain_param(Some(machine), name)
    });
    findings.errors.join("\n")
}

#[test]
fn an_old_common_stops_the_installers_that_build_on_it_until_it_is_upgraded() {
    let mut world = with_common("1.4.0");
    assert_eq!(install_errors(&world, "os"), "");
    world.finalize();
    let errors = install_errors(&world, "os");
    has(&errors, "`common` 1.4.0 is too old");
    has(&errors, "`muster content upgrade`");
    assert_eq!(install_errors(&world, "deb"), "");

    world.put("content", json!({"name": "common", "version": "1.5.0"}));
    assert_eq!(install_errors(&world, "os"), "");
}

#[test]
fn versions_of_common_are_compared_as_numbers() {
    for (version, is_old) in [("0.9.0", true), ("1.10.0", false), ("2.0.0", false)] {
        let mut world = with_common(version);
        world.finalize();
        let errors = install_errors(&world, "os");
        assert_eq!(errors.contains("too old"), is_old, "{version}: {errors}");
    }
}

#[test]
fn a_layout_that_an_old_common_would_ignore_is_refused_at_both_schemas() {
    let mut world = with_common("1.4.0");
    let layout = json!([{"disks": {"serial": "DISK1"}, "volumes": [{"mount": "/"}]}]);
    world.run(world.changed("m1", json!({"params": {"install-storage": layout}})));
    has(install_errors(&world, "os"), "`muster content upgrade`");
    world.finalize();
    has(install_errors(&world, "os"), "`muster content upgrade`");
}

#[test]
fn a_pending_install_goes_on() {
    let mut world = with_common("1.4.0");
    let machine = world.uuid("m1");
    world.run(Command::OrderInstall {
        machine,
        bootenv: "os".into(),
        attempts: None,
    });
    world.finalize();
    world.begin_install(machine);
    assert_eq!(world.state.active_install(machine).unwrap().attempt, 1);
}
