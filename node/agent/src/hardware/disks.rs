//! Finds the disks that an installer would find (`common/disk-facts.sh`), and whether they have data.

use std::fs::{self, File};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use muster_agent_protocol::Disk;

use super::{entries, first, name, text};

/// Where blkid finds Intel's RAID, with both sector sizes, and DDF: so many bytes before the end of a disk.
const RAID_SIGNATURES: [(i64, &[u8]); 3] = [
    (1024, b"Intel Raid ISM Cfg Sig. "),
    (8192, b"Intel Raid ISM Cfg Sig. "),
    (512, &[0xde, 0x11, 0xde, 0x11]),
];

/// Partition tables, RAID and file systems have their marks within this many bytes of either end.
const ENDS: u64 = 4 << 20;

/// At how many places between the ends a disk is read, and how many bytes at each. Somebody may have erased only the ends.
const SAMPLES: (u64, u64) = (128, 64 << 10);

/// Fibre Channel and iSCSI show in the path of a disk. NVMe names the transport of each of its controllers.
fn is_remote(disk: &Path) -> bool {
    let path = fs::canonicalize(disk).unwrap_or_default();
    let storage_controllers = entries(disk.join("device"))
        .into_iter()
        .chain([disk.join("device")]);
    let mut transports = storage_controllers.map(|it| text(it.join("transport")));
    ["/rport-", "/session"]
        .iter()
        .any(|it| path.to_string_lossy().contains(it))
        || transports.any(|it| ["tcp", "rdma", "fc"].contains(&&*it))
}

/// The disks. Those that are `known` are not read again.
pub fn read(root: &Path, known: &[Disk]) -> Vec<Disk> {
    let disk = |path: &Path| {
        let (name, fact) = (name(path), |file| text(path.join(file)));
        let bytes = fact("size")
            .parse::<u64>()
            .ok()?
            .checked_mul(512)
            .filter(|it| *it > 0)?;
        let is_other = ["sr", "fd", "pmem", "nbd", "mtd"]
            .iter()
            .any(|it| name.starts_with(it))
            || name.contains("boot")
            || name.contains("rpmb");
        if is_other || fact("hidden") == "1" || fact("ro") == "1" || !path.join("device").exists() {
            return None;
        }
        // The page of a SCSI disk begins with a header of four bytes.
        let page = fs::read(path.join("device/vpd_pg80")).unwrap_or_default();
        let page = String::from_utf8_lossy(page.get(4..).unwrap_or_default())
            .replace('\0', "")
            .trim()
            .to_owned();
        let wwid = first([fact("wwid"), fact("device/wwid")]).to_lowercase();
        let disk = Disk {
            size_mb: bytes / 1_000_000,
            model: fact("device/model"),
            serial: first([fact("serial"), fact("device/serial"), page]),
            wwn: ["naa.", "eui.", "0x"]
                .iter()
                .find_map(|it| wwid.strip_prefix(it))
                .unwrap_or_default()
                .to_owned(),
            rotational: fact("queue/rotational") == "1",
            removable: fact("removable") == "1"
                || fs::canonicalize(path).is_ok_and(|it| it.to_string_lossy().contains("/usb")),
            remote: is_remote(path),
            blank: false,
            firmware_raid: false,
            name,
        };
        let same = known
            .iter()
            .find(|it| {
                Disk {
                    blank: it.blank,
                    firmware_raid: it.firmware_raid,
                    ..disk.clone()
                } == **it
            })
            .cloned();
        let device = root.join("dev").join(&disk.name);
        Some(same.unwrap_or_else(|| Disk {
            blank: is_blank(&device, bytes),
            firmware_raid: is_firmware_raid(&device),
            ..disk
        }))
    };
    entries(root.join("sys/block"))
        .iter()
        .filter_map(|it| disk(it))
        .collect()
}

fn is_firmware_raid(device: &Path) -> bool {
    RAID_SIGNATURES.iter().any(|(before_end, signature)| {
        let mut found = vec![0; signature.len()];
        let read = File::open(device).and_then(|mut file| {
            file.seek(SeekFrom::End(-before_end))?;
            file.read_exact(&mut found)
        });
        read.is_ok() && found == *signature
    })
}

fn is_blank(device: &Path, bytes: u64) -> bool {
    let Ok(file) = File::open(device) else {
        return false;
    };
    let ends = [0, bytes.saturating_sub(ENDS)].map(|at| (at, ENDS));
    let between = (1..SAMPLES.0).map(|number| ((bytes / SAMPLES.0 * number) & !4095, SAMPLES.1));
    ends.into_iter().chain(between).all(|(at, length)| {
        let mut piece = vec![0; length.min(bytes - at) as usize];
        file.read_exact_at(&mut piece, at).is_ok() && piece.iter().all(|it| *it == 0)
    })
}

/// The controllers of the PCI class of mass storage that no driver has taken.
pub fn driverless(root: &Path) -> Vec<String> {
    let devices = entries(root.join("sys/bus/pci/devices")).into_iter();
    let idle = devices.filter(|it| {
        text(it.join("class")).starts_with("0x01")
            && fs::symlink_metadata(it.join("driver")).is_err()
    });
    idle.map(|it| {
        ["vendor", "device"]
            .map(|id| text(it.join(id)).replace("0x", ""))
            .join(":")
    })
    .collect()
}
