//! What machines say of their hardware, its history, and the disks that an install erases.

use muster_model::command::DiscoveryCommand;
use muster_model::{
    ChooseDisks as _, DiscoveryReport, Disk, DiskChoice, Hardware, real_serial, real_uuid,
};
use serde_json::{Value, json};

use super::{DAY, World, disk, mac, server, server_with};

impl World {
    /// The machine `m1` reports. Gives the history of its hardware.
    fn history_after(&mut self, sighting: DiscoveryReport) -> Vec<String> {
        self.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
        let machine = self.uuid("m1");
        self.run(DiscoveryCommand::Inventory { machine, sighting });
        let changes = self.state.inventory(machine).unwrap().changes.iter();
        let lines = changes.map(|it| {
            format!(
                "{}{} {}",
                if it.added { '+' } else { '-' },
                it.part.kind,
                it.part.about
            )
        });
        lines.collect()
    }
}

#[test]
fn junk_serials_and_uuids_are_known() {
    for junk in [
        "",
        " ",
        "0",
        "N/A",
        "None",
        "Not Specified",
        "To be filled by O.E.M.",
        "Default string",
        "System Serial Number",
        "0123456789",
        "1234567890",
        "SYS-1234567890",
        "01234567890123456789AB",
        "0123456789ABCDEF",
        "Type1ProductSerialNumber",
        "00000000",
        "XXXXXXX",
        "..........",
    ] {
        assert_eq!(real_serial(junk), None, "{junk}");
    }
    for real in ["7XK2Q53", "CZ20123456", "S123456X9A01234", "12345"] {
        assert_eq!(real_serial(real).as_deref(), Some(real));
    }
    for junk in [
        "Not Settable",
        "00b3b56a-8d53-1410-9fb5-b0684d007b53",
        "00000000-0000-0000-0000-000000000000",
        "FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF",
        "03000200-0400-0500-0006-000700080009",
        "00020003-0004-0005-0006-000700080009",
    ] {
        assert_eq!(real_uuid(junk), None, "{junk}");
    }
    let real = "4c4c4544-0058-4b10-8032-b7c04f513533";
    assert_eq!(real_uuid(&real.to_uppercase()).as_deref(), Some(real));
}

#[test]
fn what_a_machine_says_becomes_short_plain_text() {
    let said = server_with(1, |it| {
        it.vendor = " a\n\u{1b}[2Jé ".into();
        it.disks[0].model = "x".repeat(10_000);
    });
    let tidy = said.hardware.tidied();
    assert_eq!(tidy.vendor, "a??[2J?");
    assert_eq!(tidy.disks[0].model.len(), 96);
}

#[test]
fn the_history_has_the_parts_that_came_and_went() {
    let mut world = World::new();
    assert!(world.history_after(server(1)).is_empty());
    assert!(
        world
            .history_after(server_with(1, |it| it.disks[0].name = "sdb".into()))
            .is_empty()
    );
    world.pass(7 * DAY);
    let changed = server_with(1, |it| {
        (it.memory_gb, it.disks) = (512, vec![disk("sda", 480, "NEW")])
    });
    assert_eq!(
        world.history_after(changed),
        [
            "-memory 256 GiB",
            "-disk 960 GB",
            "+memory 512 GiB",
            "+disk 480 GB"
        ]
    );
    world.reload();
    let changes = &world.state.inventory(world.uuid("m1")).unwrap().changes;
    assert!(changes.iter().all(|it| it.at == world.now));
    assert_eq!(changes[1].part.id, "DISK1");
}

#[test]
fn another_byte_order_or_a_lost_placeholder_is_no_change() {
    let report = |serial: &str, uuid: &str| {
        server_with(1, |it| {
            it.serial = serial.into();
            it.uuid = uuid.into();
        })
    };
    let mut world = World::new();
    for sighting in [
        report(
            "01234567890123456789AB",
            "4c4c4544-0058-4b10-8032-b7c04f513533",
        ),
        report("", "44454c4c-5800-104b-8032-b7c04f513533"),
    ] {
        assert_eq!(world.history_after(sighting), [""; 0]);
    }
    let other_board = report("", "44454c4c-5800-104b-8032-b7c04f513534");
    assert_eq!(world.history_after(other_board).len(), 2);
}

#[test]
fn the_history_keeps_only_the_newest_changes() {
    let mut world = World::new();
    let mut history = Vec::new();
    for memory_gb in 1..=200 {
        history = world.history_after(server_with(1, |it| it.memory_gb = memory_gb));
    }
    assert_eq!((history.len(), &*history[255]), (256, "+memory 200 GiB"));
}

#[test]
fn a_switch_that_has_not_spoken_yet_is_no_change() {
    let mut world = World::new();
    let listening = || server_with(1, |it| it.awaits_lldp = true);
    let at = |port: &str| server_with(1, |it| it.nics[0].port = port.into());
    for sighting in [listening(), at("7"), listening(), at("7")] {
        assert_eq!(world.history_after(sighting), [""; 0]);
    }
    assert_eq!(world.history_after(at("8")), ["-link 7", "+link 8"]);
}

#[test]
fn install_disk_names_the_disks_that_are_erased_or_is_refused() {
    let hardware = Hardware {
        disks: vec![
            disk("sda", 480, "A1"),
            disk("sdb", 480, "B2"),
            Disk {
                model: "SAMSUNG MZQL2".into(),
                wwn: "5002538e".into(),
                ..disk("nvme0n1", 3840, "C3")
            },
            Disk {
                removable: true,
                ..disk("sdc", 16, "D4")
            },
        ],
        ..Hardware::default()
    };
    let said = |hardware: &Hardware, param: &Value| match hardware
        .choose_disks(Some(param).filter(|it| !it.is_null()))
    {
        DiskChoice::Erases(disks) => Vec::from_iter(disks.iter().map(|it| &*it.name)).join(" "),
        DiskChoice::Stops(why) => why,
        DiskChoice::Unknown => "unknown".to_owned(),
    };
    for (param, begins) in [
        (json!(null), "it has 3 disks"),
        (json!("/dev/sdb"), "sdb"),
        (json!("/dev/sdz"), "no disk fits"),
        (json!("/dev/sdc"), "no disk fits"),
        (json!("/dev/disk/by-path/pci-0"), "unknown"),
        (json!({"serial": "INTEL_B2"}), "sdb"),
        (json!({"serial": "B"}), "no disk fits"),
        (json!({"wwn": "0x5002538E"}), "nvme0n1"),
        (json!({"model": "samsung*"}), "nvme0n1"),
        (json!({"size": "largest"}), "nvme0n1"),
        (json!({"size": "3.5T"}), "nvme0n1"),
        (json!({"size": ">=1TB"}), "nvme0n1"),
        (json!({"size": "960GB"}), "no disk fits"),
        (json!({"size": "smallest"}), "2 disks fit"),
        (json!([{"size": "480GB"}, {"size": "480GB"}]), "sda sdb"),
        (json!(["/dev/sda", {"serial": "A1"}]), "both items"),
    ] {
        let said = said(&hardware, &param);
        assert!(said.starts_with(begins), "{param}: {said}");
    }
    let hidden = Hardware {
        driverless: vec!["1000:10e2".into()],
        ..hardware
    };
    assert_eq!(said(&hidden, &json!("/dev/sdz")), "unknown");
}
