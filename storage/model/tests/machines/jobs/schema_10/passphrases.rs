//! The switch keeps the passphrases that may open disks.

use muster_model::InstallStatus;
use serde_json::json;

use super::{World, unfinalized};
use crate::machines::jobs::claims::{claim, offer, secret};

/// The profile `global` has a passphrase.
fn encrypting(machines: u16) -> World {
    let mut world = unfinalized(machines);
    world.put(
        "param",
        json!({"name": "install-passphrase", "secure": true}),
    );
    world.put(
        "profile",
        json!({"name": "global", "sealed": {"install-passphrase": secret(1)}}),
    );
    world
}

#[test]
fn installed_machines_keep_their_present_passphrase() {
    let mut world = encrypting(3);
    let machines = ["m1", "m2", "m3"].map(|name| world.uuid(name));
    world.run(world.install_order("m1"));
    let attempt = world.begin_install(machines[0]);
    world.end_install(machines[0], attempt, InstallStatus::Done);
    world.run(world.install_order("m2"));
    world.begin_install(machines[1]);
    assert_eq!(world.state.passphrases_below(2).count(), 0);

    world.finalize();
    let counts = machines.map(|machine| world.state.lifecycle(machine).passphrases.len());
    assert_eq!(counts, [1, 1, 0]);
}

#[test]
fn a_claimed_machine_keeps_the_passphrase_that_it_has_got_from_the_site() {
    let mut world = encrypting(1);
    let machine = world.uuid("m1");
    world.put("pool", json!({"name": "lab", "release_workflow": "twice"}));
    world.run(offer(vec![machine]));
    world.run(claim("a", 1));
    world.run(world.install_order("m1"));
    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Done);

    world.finalize();
    assert!(world.state.present_passphrase(machine).is_none());
    let lifecycle = world.state.lifecycle(machine);
    let kept = lifecycle.passphrases.iter().map(|kept| kept.sealed.clone());
    assert_eq!(Vec::from_iter(kept), [secret(1)]);
}
