//! A machine that has a BMC, and no MAC yet.

use muster_model::Mac;
use muster_model::command::PowerCommand;
use serde_json::{Value, json};

use super::{World, bmc, has, mac, put, server};

fn delivered() -> Value {
    json!({"name": "new", "macs": [], "labels": {"serial": "TAG1"}, "bmc": bmc("10.0.1.1")})
}

fn world() -> World {
    let mut world = World::new();
    world.put("machine", delivered());
    world
}

fn macs(world: &World) -> &[Mac] {
    &world.state.machine("new").unwrap().macs
}

#[test]
fn it_needs_a_bmc() {
    World::new().refuses(
        put("machine", json!({"name": "new", "macs": []})),
        "at least one MAC",
    );
}

#[test]
fn it_cannot_be_installed() {
    let World { state, .. } = world();
    let findings = state.check_install(
        state.machine("new").unwrap(),
        state.bootenv("deb").unwrap(),
        |_| None,
    );
    has(findings.errors.join("\n"), "its MACs are not known yet");
}

#[test]
fn discovery_joins_it_by_its_serial_and_no_other_machine() {
    let mut world = world();
    world.put("bootenv", json!({"name": "discovery", "kernel": "k"}));
    let uuid = world.uuid("new");
    world.waits(&server(2), "no rule");
    assert_eq!(world.boot(&server(1)).as_deref(), Ok("new"));
    assert_eq!((world.uuid("new"), macs(&world)), (uuid, &[mac(1)][..]));
}

#[test]
fn it_gets_the_macs_that_its_bmc_lists_first_and_keeps_them() {
    let mut world = world();
    let machine = world.uuid("new");
    for (address, number) in [("10.0.1.9", 9), ("10.0.1.1", 1), ("10.0.1.1", 2)] {
        world.run(PowerCommand::SawMacs {
            machine,
            address: address.into(),
            macs: vec![mac(number)],
        });
    }
    world.put("machine", delivered());
    assert_eq!(macs(&world), [mac(1)]);
}
