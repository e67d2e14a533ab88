#![allow(clippy::unwrap_used)]

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

fn put(root: &Path, path: &str, bytes: impl AsRef<[u8]>) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, bytes).unwrap();
}

/// A disk of 64 MiB, with a byte at each of these places.
fn disk(root: &Path, name: &str, places: &[u64]) {
    put(root, &format!("sys/block/{name}/size"), "131072\n");
    put(root, &format!("sys/block/{name}/device/model"), "Disk   \n");
    put(root, &format!("dev/{name}"), "");
    let file = File::options()
        .write(true)
        .open(root.join("dev").join(name))
        .unwrap();
    file.set_len(64 << 20).unwrap();
    places
        .iter()
        .for_each(|at| file.write_all_at(&[1], *at).unwrap());
}

#[test]
fn a_disk_is_blank_only_if_it_was_read_and_had_nothing() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    disk(root, "sda", &[]);
    disk(root, "sdb", &[510]);
    disk(root, "sdc", &[(64 << 20) - 512]);
    disk(root, "sdd", &[32 << 20]);
    disk(root, "sde", &[]);
    fs::remove_file(root.join("dev/sde")).unwrap();
    disk(root, "sr0", &[0]);
    put(
        root,
        "sys/block/sda/device/vpd_pg80",
        b"\0\x80\0\x08  S4EVNX",
    );
    put(root, "sys/block/sda/device/wwid", "naa.5002538E40A1B2C3\n");
    for (file, text) in [
        ("class", "0x010400"),
        ("vendor", "0x1000"),
        ("device", "0x10e2"),
    ] {
        put(
            root,
            &format!("sys/bus/pci/devices/0000:01:00.0/{file}"),
            text,
        );
    }
    let hardware = super::read(root);
    let blank = Vec::from_iter(hardware.disks.iter().map(|it| (it.name.as_str(), it.blank)));
    assert_eq!(
        blank,
        [
            ("sda", true),
            ("sdb", false),
            ("sdc", false),
            ("sdd", false),
            ("sde", false)
        ]
    );
    assert_eq!(
        (&*hardware.disks[0].serial, &*hardware.disks[0].wwn),
        ("S4EVNX", "5002538e40a1b2c3")
    );
    assert_eq!(hardware.driverless, ["1000:10e2"]);
}

#[test]
fn memory_is_the_sum_of_its_modules() {
    let root = tempfile::tempdir().unwrap();
    let module = |size: u16, large: u32| {
        let mut table = [0; 0x22];
        (table[0], table[1], table[0x10], table[0x18]) = (17, 0x22, 1, 2);
        table[0x0c..0x0e].copy_from_slice(&size.to_le_bytes());
        table[0x1c..0x20].copy_from_slice(&large.to_le_bytes());
        [&table[..], b"A1\x004A1F\0\0"].concat()
    };
    for (number, table) in [
        module(16384, 0),
        module(0, 0),
        module(0x7fff, 65536),
        vec![17],
    ]
    .iter()
    .enumerate()
    {
        put(
            root.path(),
            &format!("sys/firmware/dmi/entries/17-{number}/raw"),
            table,
        );
    }
    put(root.path(), "proc/meminfo", "MemTotal:       81000000 kB\n");
    put(
        root.path(),
        "sys/class/dmi/id/product_serial",
        "To Be Filled By O.E.M.\n",
    );
    put(root.path(), "sys/class/dmi/id/chassis_serial", "C8190AJ\n");
    let hardware = super::read(root.path());
    assert_eq!(
        (
            hardware.memory_gb,
            hardware.modules.len(),
            &*hardware.serial
        ),
        (80, 2, "C8190AJ")
    );
    assert_eq!(
        (&*hardware.modules[0].slot, &*hardware.modules[0].serial),
        ("A1", "4A1F")
    );
}

#[test]
fn disks_behind_a_network_or_usb_are_known() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    fs::create_dir_all(root.join("sys/block")).unwrap();
    for (name, bus) in [
        ("sda", "ata1/host0"),
        ("sdb", "host1/rport-1:0-0"),
        ("sdc", "host2/session1"),
        ("sdd", "usb1/1-1"),
    ] {
        let device = root.join("sys/devices").join(bus).join(name);
        fs::create_dir_all(&device).unwrap();
        std::os::unix::fs::symlink(device, root.join("sys/block").join(name)).unwrap();
        disk(root, name, &[]);
    }
    for (name, transport) in [("nvme0n1", "pcie\n"), ("nvme1n1", "tcp\n")] {
        disk(root, name, &[]);
        put(
            root,
            &format!("sys/block/{name}/device/transport"),
            transport,
        );
    }
    let disks = super::read(root).disks;
    let own = disks.iter().filter(|it| !it.remote && !it.removable);
    assert_eq!(
        (disks.len(), Vec::from_iter(own.map(|it| it.name.as_str()))),
        (6, vec!["nvme0n1", "sda"])
    );
}

#[test]
fn an_arm64_machine_without_smbios_is_described() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    let cpuinfo = "processor\t: 0\nBogoMIPS\t: 48.00\nCPU implementer\t: 0x41\nCPU part\t: 0xd03\n";
    put(root, "proc/cpuinfo", cpuinfo);
    for (cpu, [cluster, core]) in [["0", "0"], ["0", "1"], ["1", "0"]].iter().enumerate() {
        let folder = format!("sys/devices/system/cpu/cpu{cpu}/topology");
        put(root, &format!("{folder}/physical_package_id"), "0");
        put(root, &format!("{folder}/cluster_id"), cluster);
        put(root, &format!("{folder}/core_id"), core);
    }
    let hardware = super::read(root);
    assert_eq!(hardware.processor, "implementer 0x41, part 0xd03");
    assert_eq!((hardware.sockets, hardware.cores), (1, 3));

    for (file, text) in [
        ("compatible", "pine64,rockpro64\0rockchip,rk3399\0"),
        ("model", "Pine64 RockPro64\0"),
        ("serial-number", "c3d9b8674f4b94f6\0"),
        ("cpus/cache/compatible", "cache\0"),
        ("cpus/cpu@0/compatible", "arm,cortex-a53\0arm,armv8\0"),
    ] {
        put(root, &format!("proc/device-tree/{file}"), text);
    }
    let hardware = super::read(root);
    assert_eq!(
        [hardware.vendor, hardware.model, hardware.processor],
        ["pine64", "Pine64 RockPro64", "arm,cortex-a53"]
    );
    assert!(hardware.serial.eq_ignore_ascii_case("c3d9b8674f4b94f6"));
}
