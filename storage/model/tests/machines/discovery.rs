//! The list of discovered machines, and what rules make of them.

use muster_model::command::{DiscoveryCommand, PowerCommand};
use muster_model::state::{BootClient, BootTarget, DISCOVERED_MAX, DISCOVERED_PER_MINUTE};
use muster_model::{Command, DiscoveryReport, Hardware, ObjectKind, Sha256};
use serde_json::json;

use super::{DAY, World, bmc, disk, mac, nic, put, server, server_with};

fn found(number: u16) -> DiscoveryCommand {
    DiscoveryCommand::Found(server(number))
}

fn link(hardware: &mut Hardware) {
    (hardware.nics[0].switch, hardware.nics[0].port) = ("tor-r12".into(), "Ethernet1/7".into());
}

#[test]
fn the_first_rule_that_matches_gives_profiles_labels_and_an_os() {
    let mut world = World::new();
    world.waits(&server(1), "no rule matches");
    world.put("profile", json!({"name": "web"}));
    world.put("rule", json!({"name": "30-rest", "machine_name": "rest"}));
    world.put(
        "rule",
        json!({"name": "20-dell", "match": {"vendor": "dell*"}, "profiles": ["web"],
        "labels": {"tag": "{serial}"}, "bootenv": "deb"}),
    );
    world.put(
        "rule",
        json!({"name": "10-hpe", "match": {"vendor": "HPE"}, "machine_name": "hpe"}),
    );
    assert_eq!(world.boot(&server(1)).unwrap(), "tag1");
    let machine = world.state.machine("tag1").unwrap();
    assert_eq!(machine.profiles, ["web"]);
    assert_eq!(
        (&*machine.labels["tag"], world.state.bootenv_of(machine)),
        ("tag1", "deb")
    );
    assert!(world.installs(mac(1)));

    let other = server_with(2, |it| it.vendor = "Lenovo".into());
    assert_eq!(world.boot(&other).unwrap(), "rest");
    assert!(!world.installs(mac(2)));
    assert_eq!(world.state.all_discovered().len(), 0);
}

#[test]
fn a_rule_matches_if_all_its_conditions_hold() {
    for (condition, matches) in [
        (json!({"vendor": "DELL INC."}), true),
        (json!({"vendor": "Dell"}), false),
        (json!({"model": "*edge*750"}), true),
        (json!({"model": "*R750*750"}), false),
        (json!({"serial": "tag*", "model": "*R650"}), false),
        (json!({"min_memory_gb": 256, "max_memory_gb": 256}), true),
        (json!({"min_memory_gb": 257}), false),
        (json!({"max_memory_gb": 255}), false),
        (json!({"min_disk_gb": 960, "max_disk_gb": 960}), true),
        (json!({"min_disk_gb": 961}), false),
        (json!({"switch": "tor-*", "port": "*/7"}), true),
        (json!({"switch": "tor-r13"}), false),
    ] {
        let mut world = World::new();
        world.put("rule", json!({"name": "r", "match": condition}));
        assert_eq!(
            world.boot(&server_with(1, link)).is_ok(),
            matches,
            "{condition}"
        );
    }
}

#[test]
fn a_later_rule_does_not_take_a_machine_whose_switch_has_not_spoken() {
    let mut world = World::new();
    world.put(
        "rule",
        json!({"name": "1", "match": {"switch": "tor-r12"}, "machine_name": "racked"}),
    );
    world.put("rule", json!({"name": "2", "machine_name": "other"}));
    world.waits(
        &server_with(1, |it| it.awaits_lldp = true),
        "listening for LLDP",
    );
    assert_eq!(world.boot(&server_with(1, link)).unwrap(), "racked");
    assert_eq!(world.boot(&server(2)).unwrap(), "other");
}

#[test]
fn names_are_made_of_what_a_machine_says() {
    let serial = |text: &str| server_with(1, |it| it.serial = text.into());
    for (pattern, sighting, name) in [
        (None, serial(""), "m-525400000001"),
        (None, serial("taken-1"), "m-525400000001"),
        (Some("web-{serial}"), serial("A {n}/../$(b)"), "web-a-n-b"),
        (
            Some("{switch}-{port}"),
            server_with(1, link),
            "tor-r12-ethernet1-7",
        ),
        (Some("taken-{n}"), server(1), "taken-3"),
    ] {
        let mut world = World::new();
        world.put("machine", json!({"name": "taken-1", "macs": [mac(9)]}));
        world.put("expected", json!({"name": "taken-2", "serial": "TAG8"}));
        world.put("rule", json!({"name": "r", "machine_name": pattern}));
        assert_eq!(world.boot(&sighting).as_deref(), Ok(name), "{pattern:?}");
    }
}

#[test]
fn a_machine_waits_if_its_name_is_taken_or_cannot_be_made() {
    let mut world = World::new();
    world.put("machine", json!({"name": "web-tag1", "macs": [mac(9)]}));
    world.put("rule", json!({"name": "r", "machine_name": "web-{serial}"}));
    world.waits(&server(1), "belongs to another machine");
    world.waits(&server_with(2, |it| it.serial.clear()), "has no {serial}");
    world.refuses(
        put("rule", json!({"name": "r", "machine_name": "{rack}"})),
        "unknown placeholder",
    );
}

#[test]
fn the_list_has_a_limit_a_minute_and_in_all() {
    let mut world = World::new();
    let [each, most] =
        [DISCOVERED_PER_MINUTE as usize, DISCOVERED_MAX].map(|it| u16::try_from(it).unwrap());
    for number in 0..each {
        world.run(found(number));
    }
    world.pass(59);
    world.reload();
    world.refuses(found(each), "in the last minute");
    world.run(found(0));
    for number in each..most {
        world.pass(1);
        world.run(found(number));
    }
    world.pass(3600);
    world.refuses(found(most), "waiting already");
    world.run(DiscoveryCommand::Forget { mac: mac(0) });
    world.run(found(most));
}

#[test]
fn only_machines_that_have_to_wait_count_against_the_limit_a_minute() {
    let mut world = World::new();
    let each = u16::try_from(DISCOVERED_PER_MINUTE).unwrap();
    for number in 1..each {
        world.run(found(number));
    }
    world.put("expected", json!({"name": "known", "serial": "TAG1000"}));
    assert_eq!(world.boot(&server(1000)).unwrap(), "known");
    world.put("rule", json!({"name": "all"}));
    for number in 1001..1005 {
        world.pass(1);
        world.boot(&server(number)).unwrap();
    }
    world.run(found(each));
    world.refuses(found(each + 1), "in the last minute");
}

#[test]
fn a_machine_leaves_the_list_after_30_days_unseen_unless_it_is_ignored() {
    let mut world = World::new();
    let listed_after = |world: &mut World, secs| {
        world.pass(secs);
        world.run(DiscoveryCommand::Expire);
        Vec::from_iter(world.state.all_discovered().map(|it| it.sighting.mac))
    };
    for number in 1..=3 {
        world.run(found(number));
    }
    world.run(DiscoveryCommand::Ignore { mac: mac(3) });
    assert_eq!(listed_after(&mut world, 30 * DAY - 1), [1, 2, 3].map(mac));
    world.run(found(2));
    assert_eq!(listed_after(&mut world, 1), [2, 3].map(mac));
    assert_eq!(listed_after(&mut world, 30 * DAY), [mac(3)]);
}

#[test]
fn an_ignored_machine_boots_its_disk_from_any_nic_and_no_rule_takes_it() {
    let mut world = World::new();
    let first = server_with(1, |it| it.nics.push(nic(2)));
    let second = DiscoveryReport {
        mac: mac(2),
        ..first.clone()
    };
    let boots_its_disk = |world: &World| {
        matches!(
            world.state.boot_plan(&BootClient { mac: mac(2) }).target,
            BootTarget::Local
        )
    };
    world.put("settings", json!({"unknown_bootenv": "hold"}));
    world.run(DiscoveryCommand::Found(first));
    assert!(!boots_its_disk(&world));
    world.run(DiscoveryCommand::Ignore { mac: mac(1) });
    assert!(boots_its_disk(&world));
    world.put(
        "rule",
        json!({"name": "all", "bootenv": "deb", "overwrite": true}),
    );
    world.waits(&second, "it is ignored");
    assert_eq!(world.state.all_discovered().len(), 1);
}

#[test]
fn a_rule_installs_ten_machines_an_hour_and_the_others_wait_for_a_person() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all", "bootenv": "deb"}));
    for number in 1..=10 {
        world.boot(&server(number)).unwrap();
        assert!(world.installs(mac(number)));
    }
    world.pass(3599);
    world.reload();
    world.waits(&server(11), "limit of 10");
    world.pass(1);
    world.waits(&server(11), "limit of 10");
    world.boot(&server(12)).unwrap();

    world.put(
        "rule",
        json!({"name": "all", "bootenv": "deb", "installs_per_hour": 2}),
    );
    world.boot(&server(11)).unwrap();
    world.waits(&server(13), "limit of 2");
}

#[test]
fn what_may_be_data_is_installed_only_with_overwrite() {
    let unread = server_with(1, |it| {
        it.disks
            .push(serde_json::from_value(json!({"name": "sdb"})).unwrap())
    });
    let mut many = server_with(1, |it| it.disks = vec![disk("sda", 1, ""); 129]);
    many.hardware.disks[128].blank = false;
    many.hardware = many.hardware.tidied();
    for (sighting, why) in [
        (
            server_with(1, |it| it.disks[0].blank = false),
            "disk sda has data",
        ),
        (unread, "disk sdb has data or cannot be read"),
        (
            server_with(1, |it| it.driverless.push("1000:10e2".into())),
            "(1000:10e2) has no driver",
        ),
        (many, "too many disks"),
    ] {
        let mut world = World::new();
        world.put("rule", json!({"name": "1", "bootenv": "deb"}));
        world.put(
            "rule",
            json!({"name": "2", "bootenv": "deb", "overwrite": true}),
        );
        world.waits(&sighting, why);
        world.put(
            "rule",
            json!({"name": "1", "bootenv": "deb", "overwrite": true}),
        );
        world.boot(&sighting).unwrap();
        assert!(world.installs(mac(1)), "{why}");
    }
}

#[test]
fn a_rule_installs_nothing_if_install_disk_fits_no_disk() {
    let mut world = World::new();
    let profile = |size| json!({"name": "web", "params": {"install-disk": {"size": size}}});
    world.put("profile", profile("480GB"));
    world.put(
        "rule",
        json!({"name": "all", "bootenv": "deb", "profiles": ["web"]}),
    );
    world.waits(&server(1), "no disk fits");
    world.put("profile", profile("960GB"));
    world.boot(&server(1)).unwrap();
    assert!(world.installs(mac(1)));
}

#[test]
fn rules_do_not_judge_the_report_of_another_boot() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all", "bootenv": "deb"}));
    world.run(found(1));
    world.refuses(
        DiscoveryCommand::Judge {
            mac: mac(1),
            agent: Sha256([2; 32]),
        },
        "booted again",
    );
}

#[test]
fn a_machine_does_not_get_the_mac_of_another_that_waits() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all", "bootenv": "deb"}));
    world.waits(&server_with(2, |it| it.disks[0].blank = false), "has data");
    world
        .boot(&server_with(1, |it| it.nics.extend([2, 3].map(nic))))
        .unwrap();
    assert_eq!(
        [1, 2, 3].map(|it| world.installs(mac(it))),
        [true, false, true]
    );
}

#[test]
fn a_restored_cluster_accepts_no_machine_until_it_is_resumed() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all", "bootenv": "deb"}));
    world.restore();
    world.waits(&server(1), "muster cluster resume");
    world.run(PowerCommand::Resume);
    world.boot(&server(1)).unwrap();
}

#[test]
fn an_expected_machine_becomes_a_machine_when_its_serial_is_found() {
    for has_rule in [false, true] {
        let mut world = World::new();
        world.put("subnet", json!({"name": "lab", "cidr": "10.0.0.0/24"}));
        world.put(
            "expected",
            json!({"name": "db1", "serial": "tag1", "address": "10.0.0.59",
            "labels": {"rack": "r1"}, "bmc": bmc("10.0.1.1")}),
        );
        if has_rule {
            world.put("rule", json!({"name": "all", "machine_name": "x", "labels": {"rack": "r2"}, "bootenv": "deb"}));
        }
        assert!(world.state.machine("db1").is_none());
        world.reload();
        assert_eq!(world.boot(&server(1)).unwrap(), "db1");
        let machine = world.state.machine("db1").unwrap();
        assert_eq!(machine.labels["rack"], "r1");
        assert_eq!(
            Vec::from_iter(world.state.kept_for(machine).map(|it| it.to_string())),
            ["10.0.0.59"]
        );
        assert!(world.state.power(machine.uuid).is_some());
        assert!(world.state.expected("TAG1").is_none());
        assert_eq!(world.installs(mac(1)), has_rule);
    }
}

#[test]
fn an_expected_machine_needs_a_serial_of_its_own() {
    let mut world = World::new();
    let db2 = |serial| put("expected", json!({"name": "db2", "serial": serial}));
    world.put("expected", json!({"name": "db1", "serial": "TAG1"}));
    world.refuses(db2("tag1"), "belongs to the expected machine `db1`");
    world.refuses(db2("Default string"), "in place of a serial");
    world.run(Command::Delete {
        kind: ObjectKind::Expected,
        key: "db1".into(),
    });
    world.run(db2("tag1"));
}
