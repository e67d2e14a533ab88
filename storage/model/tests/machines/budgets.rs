//! What users, machines and strangers can make every node keep has a bound in bytes.

use muster_model::command::DiscoveryCommand;
use muster_model::state::Budget;
use muster_model::{Command, DiscoveryReport, Disk, MemoryModule, Nic, ObjectKind, cost};
use serde_json::{Value, json};

use super::{World, disk, mac, nic, put, server_with};

/// Each is stored in 3 bytes, and takes about 700 in memory.
pub fn small_maps(count: usize) -> Value {
    Value::Array(vec![json!({"": 0}); count])
}

/// A report with as many parts and as long texts as a node lets through.
fn largest(number: u16) -> DiscoveryReport {
    let text = || "x".repeat(96);
    server_with(number, |hardware| {
        let module = MemoryModule {
            slot: text(),
            model: text(),
            serial: text(),
            size_mb: 1,
        };
        let disk = Disk {
            model: text(),
            wwn: text(),
            ..disk(&text(), 1, &text())
        };
        let nic = Nic {
            name: text(),
            driver: text(),
            switch: text(),
            port: text(),
            ..nic(number)
        };
        hardware.modules = vec![module; 128];
        hardware.disks = vec![disk; 128];
        hardware.nics = vec![nic; 128];
    })
}

/// Nodes of different versions must refuse the same writes.
#[test]
fn the_estimate_keeps_its_numbers() {
    for (value, octets) in [
        (json!(7), 0),
        (json!("abc"), 27),
        (json!([]), 0),
        (json!([1, 2]), 224),
        (json!({"": 0}), 752),
        (small_maps(37_000), 29_600_128),
    ] {
        assert_eq!(cost(&value), octets);
    }
    assert_eq!(cost(&disk("sda", 1, "")), 307);
}

#[test]
fn an_object_is_refused_for_what_it_costs_and_gives_back_what_it_took() {
    let mut world = World::new();
    let before = world.state.spent(Budget::Objects);
    let machine = |count| {
        let params = json!({"x": small_maps(count)});
        put(
            "machine",
            json!({"name": "m1", "macs": [mac(1)], "params": params}),
        )
    };
    world.refuses(machine(37_000), "params: this would take 29 MiB");
    world.run(machine(1000));
    assert!(world.state.spent(Budget::Objects) > before + 700_000);
    assert!(world.state.spent(Budget::Events) > 700_000);
    world.reload();
    world.delete_machine("m1");
    assert_eq!(world.state.spent(Budget::Objects), before);
}

#[test]
fn the_list_of_discovered_machines_is_full_by_its_bytes() {
    let mut world = World::new();
    let mut number = 0;
    while world.state.check_room_to_discover(world.now).is_ok() {
        number += 1;
        world.run(DiscoveryCommand::Found(largest(number)));
        world.pass(1);
    }
    assert!(number < 600, "{number}");
    assert!(world.state.spent(Budget::Discovered) <= Budget::Discovered.size());
    let next = DiscoveryCommand::Found(largest(number + 1));
    world.refuses(next.clone(), "accept or forget");
    world.run(DiscoveryCommand::Forget { mac: mac(1) });
    world.run(next);
}

#[test]
fn callbacks_are_shortened_and_not_refused_when_their_budget_is_spent() {
    let mut world = World::new();
    for number in 0..1100 {
        let name = format!("m{number}");
        world.put("machine", json!({"name": name, "macs": [mac(number)]}));
        world.run(Command::Report {
            machine: world.uuid(&name),
            body: "x".repeat(64 << 10),
            verdict: None,
            node: None,
        });
    }
    assert!(world.state.spent(Budget::Reports) < Budget::Reports.size() + (1 << 20));
}

#[test]
fn a_full_budget_refuses_only_what_grows_there() {
    let mut world = World::new();
    let role = |number: usize| {
        let names = vec!["m"; 256];
        let rule = json!({"verbs": ["read"], "kinds": ["machines"], "names": names});
        put(
            "role",
            json!({"name": format!("r{number}"), "rules": vec![rule; 256]}),
        )
    };
    let before = world.state.spent(Budget::Access);
    world.run(role(0));
    let each = world.state.spent(Budget::Access) - before;
    let fitting = ((Budget::Access.size() - before) / each) as usize;
    for number in 1..fitting {
        world.run(role(number));
    }
    world.refuses(role(fitting), "delete users, roles or certificates");

    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.run(Command::Delete {
        kind: ObjectKind::Role,
        key: "r0".to_owned(),
    });
    world.run(role(fitting));
}
