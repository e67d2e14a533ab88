//! No rule installs a machine that the site has known (invariant 16).

use muster_model::command::{DiscoveryCommand, PowerCommand};
use muster_model::journal::JournalFile;
use muster_model::journal::Stream::Audit;
use muster_model::{Command, DiscoveryReport, Disk, Hardware};
use serde_json::json;

use super::{World, disk, mac, nic, server, server_with};

/// A cluster whose rule installs all that it may.
fn eager() -> World {
    let mut world = World::new();
    world.put(
        "rule",
        json!({"name": "all", "bootenv": "deb", "overwrite": true, "installs_per_hour": 1000}),
    );
    world
}

impl World {
    /// Deletes all that the audit record has now.
    fn trim_journal(&mut self) {
        self.put("settings", json!({"journal": {"audit_entries": 1}}));
        let (first, (last, chain)) = (
            self.state.tail(Audit, 0).next().unwrap(),
            self.state.journal_head(Audit),
        );
        let file = JournalFile {
            stream: Audit,
            first: first.number,
            last,
            first_at: first.at,
            last_at: self.now,
            chain,
            sha256: chain,
            size: 1,
        };
        self.run(Command::SealJournal(file));
        self.put("profile", json!({"name": "newer"}));
        self.run(Command::TrimJournal);
        assert_eq!(self.state.journal_files(Audit).count(), 0);
        assert!(self.state.tail(Audit, 0).all(|it| it.number > last));
    }
}

#[test]
fn a_hundred_machines_are_deleted_by_mistake_and_none_is_installed() {
    for case in ["at once", "trimmed", "snapshot", "restored"] {
        let mut world = eager();
        for number in 1..=100 {
            let name = format!("m{number}");
            world.put("machine", json!({"name": name, "macs": [mac(number)]}));
            world.delete_machine(&name);
        }
        match case {
            "trimmed" => world.trim_journal(),
            "snapshot" => world.reload(),
            "restored" => {
                world.restore();
                world.run(PowerCommand::Resume);
            }
            _ => {}
        }
        for number in 1..=100 {
            world.waits(&server(number), &format!("has known it as `m{number}`"));
        }
        world.run(DiscoveryCommand::Forget { mac: mac(1) });
        world.waits(&server(1), "has known it");
        world.boot(&server(101)).unwrap();
        assert!(world.installs(mac(101)), "{case}: the rule works");
    }
}

#[test]
fn any_one_part_is_enough_to_recognise_a_machine() {
    let old = server_with(1, |it| {
        it.board_serial = "BOARD1".into();
        it.uuid = "4c4c4544-0058-4b10-8032-b7c04f513533".into();
    });
    let parts: [fn(&mut Hardware, Hardware); 6] = [
        |new, old| new.serial = old.serial.to_lowercase(),
        |new, old| new.board_serial = old.board_serial,
        |new, old| new.uuid = old.uuid.to_uppercase(),
        |new, _| new.uuid = "44454c4c-5800-104b-8032-b7c04f513533".into(),
        |new, old| new.disks = old.disks,
        |new, old| new.nics.extend(old.nics),
    ];
    for keep in parts {
        let mut world = eager();
        world.boot(&old).unwrap();
        let new = server_with(2, |it| keep(it, old.hardware.clone()));
        world.waits(&new, "it may be machine `tag1`");
        world.delete_machine("tag1");
        world.reload();
        world.waits(&new, "has known it as `tag1`");
    }
}

#[test]
fn a_new_mac_joins_a_known_machine_only_when_a_person_confirms_it() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all"}));
    world.boot(&server(1)).unwrap();
    world.waits(
        &DiscoveryReport {
            mac: mac(2),
            ..server_with(1, |it| it.nics = vec![nic(2)])
        },
        "may be machine `tag1`",
    );
    let booted_from = |world: &World| {
        world
            .state
            .inventory(world.uuid("tag1"))
            .unwrap()
            .sighting
            .mac
    };
    assert_eq!(booted_from(&world), mac(1));

    world.put("machine", json!({"name": "tag1", "macs": [mac(2)]}));
    assert_eq!(booted_from(&world), mac(2));
    assert_eq!(world.state.all_discovered().len(), 0);
}

#[test]
fn a_nic_or_disk_that_a_machine_has_lost_stays_known() {
    let mut world = eager();
    world.put("machine", json!({"name": "m1", "macs": [mac(1), mac(2)]}));
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.waits(&server(2), "has known it as `m1`");

    let machine = world.uuid("m1");
    for sighting in [server(1), server_with(1, |it| it.disks.clear())] {
        world.run(DiscoveryCommand::Inventory { machine, sighting });
    }
    world.waits(
        &server_with(3, |it| it.disks = server(1).hardware.disks),
        "`m1` (disk DISK1)",
    );
}

#[test]
fn machines_that_share_only_junk_are_not_the_same() {
    let mut world = eager();
    for number in [1, 2] {
        let sighting = server_with(number, |it| {
            (it.serial, it.board_serial) =
                ("To Be Filled By O.E.M.".into(), "Default string".into());
            it.uuid = "03000200-0400-0500-0006-000700080009".into();
            it.disks[0].serial = "QM00001".into();
            it.nics.push(nic(9));
            it.nics[1].driver = "cdc_ether".into();
            *it = it.clone().tidied();
        });
        assert_eq!(
            world.boot(&sighting).unwrap(),
            format!("m-52540000000{number}")
        );
    }
    assert!(world.state.machine_with_mac(mac(9)).is_none());
}

#[test]
fn a_placeholder_that_was_stored_makes_no_machine_known() {
    let mut world = eager();
    for number in [1, 2] {
        let sighting = server_with(number, |it| it.serial = "01234567890123456789AB".into());
        world.boot(&sighting).unwrap();
    }
}

#[test]
fn the_nodes_of_a_chassis_are_installed_unless_one_may_be_known() {
    let node = |number: u16| {
        server_with(number, |it| {
            it.serial = "CHASSIS7".into();
            it.board_serial = format!("BOARD{number}");
        })
    };
    let mut world = eager();
    world.run(DiscoveryCommand::Found(node(9)));
    world.run(DiscoveryCommand::Ignore { mac: mac(9) });
    for number in 1..=4 {
        world.boot(&node(number)).unwrap();
        assert!(world.installs(mac(number)));
    }
    let mut new_board = node(5);
    new_board.hardware.disks = node(4).hardware.disks;
    world.waits(&new_board, "(disk DISK4)");
    let mut with_data = node(6);
    with_data.hardware.disks[0].blank = false;
    world.waits(&with_data, "another machine has its serial CHASSIS7");
    world.delete_machine("chassis7");
    world.waits(&node(7), "has known it as `chassis7`");
}

#[test]
fn machines_may_share_a_disk_but_no_rule_erases_it() {
    let attached = |number| {
        server_with(number, |it| {
            it.disks.push(Disk {
                remote: true,
                blank: false,
                ..disk("sdb", 4000, "SAN1")
            });
        })
    };
    let mut world = eager();
    let choose = |path| json!({"name": "global", "params": {"install-disk": path}});
    world.put("profile", choose("/dev/sda"));
    for number in [1, 2] {
        world.boot(&attached(number)).unwrap();
        assert!(world.installs(mac(number)));
    }
    world.put("profile", choose("/dev/sdb"));
    world.waits(&attached(3), "which another machine has too");
}

#[test]
fn a_serial_from_a_sheet_makes_a_machine_known() {
    let mut world = eager();
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(9)], "labels": {"serial": "tag1"}}),
    );
    world.reload();
    world.waits(&server(1), "it may be machine `m1`");
    world.delete_machine("m1");
    world.waits(&server(1), "has known it as `m1`");
}

#[test]
fn no_rule_takes_the_parts_of_an_ignored_machine() {
    let mut world = eager();
    world.run(DiscoveryCommand::Found(server_with(1, |it| {
        it.nics.push(super::nic(2))
    })));
    world.run(DiscoveryCommand::Ignore { mac: mac(1) });
    let other_nic = server_with(3, |it| it.serial = "TAG1".into());
    let claims_its_nic = server_with(4, |it| it.nics.push(super::nic(2)));
    for sighting in [other_nic, claims_its_nic.clone()] {
        world.waits(&sighting, "the ignored machine");
    }
    assert_eq!(world.state.free_macs(&claims_its_nic, None), [mac(4)]);
}

#[test]
fn an_agent_that_makes_up_disks_does_not_fill_the_state() {
    let mut world = World::new();
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    let machine = world.uuid("m1");
    for number in 2..400 {
        let sighting = server_with(1, |it| it.disks = server(number).hardware.disks);
        world.run(DiscoveryCommand::Inventory { machine, sighting });
    }
    let is_remembered = |number| world.state.likeness(&server(number)).is_some();
    assert!(is_remembered(100) && !is_remembered(300));
}
