//! Reads what a machine is made of from the files of Linux, below a root.

mod bmc;
mod disks;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use muster_agent_protocol::serials::real_serial;
use muster_agent_protocol::{Hardware, MemoryModule, Nic};

/// The variable of UEFI that says whether Secure Boot is on. Four bytes of attributes come before its value.
const SECURE_BOOT: &str =
    "sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c";

/// The text of a file. Empty if it cannot be read.
pub fn text(path: impl AsRef<Path>) -> String {
    let bytes = fs::read(path).unwrap_or_default();
    String::from_utf8_lossy(&bytes)
        .trim_matches(|c: char| c.is_whitespace() || c == '\0')
        .to_owned()
}

/// What is in a folder, in order.
fn entries(folder: PathBuf) -> Vec<PathBuf> {
    let mut all = Vec::from_iter(
        fs::read_dir(folder)
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.path()),
    );
    all.sort();
    all
}

fn name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

fn first(texts: impl IntoIterator<Item = String>) -> String {
    texts
        .into_iter()
        .find(|it| !it.is_empty())
        .unwrap_or_default()
}

/// The value in the first line `NAME: VALUE` of a text.
fn field(all: &str, name: &str) -> String {
    let mut lines = all.lines().filter_map(|line| line.split_once(':'));
    let line = lines.find(|(key, _)| key.trim() == name);
    line.map(|(_, value)| value.trim().to_owned())
        .unwrap_or_default()
}

/// The most specific of the names `MANUFACTURER,MODEL` of a node in a device tree (Devicetree Specification §2.3.1).
fn compatible(node: &Path) -> String {
    let names = text(node.join("compatible"));
    names.split('\0').next().unwrap_or_default().to_owned()
}

fn tree_vendor(root: &Path) -> String {
    let board = compatible(&root.join("proc/device-tree"));
    let (vendor, _) = board.split_once(',').unwrap_or_default();
    vendor.to_owned()
}

/// On arm64 the kernel has no name for the processor, only its numbers. SMBIOS or the device tree may have one.
fn processor(root: &Path) -> String {
    let cpuinfo = text(root.join("proc/cpuinfo"));
    let in_smbios = tables(root, 4).map(|table| string(&table, 0x10));
    let nodes = entries(root.join("proc/device-tree/cpus"));
    let cpus = nodes.iter().filter(|node| name(node).starts_with("cpu@"));
    let [implementer, part] = ["CPU implementer", "CPU part"].map(|key| field(&cpuinfo, key));
    let numbers = (!part.is_empty()).then(|| format!("implementer {implementer}, part {part}"));
    first(
        std::iter::once(field(&cpuinfo, "model name"))
            .chain(in_smbios)
            .chain(cpus.map(|node| compatible(node)))
            .chain(numbers),
    )
}

pub fn read(root: &Path) -> Hardware {
    let dmi = |file| text(root.join("sys/class/dmi/id").join(file));
    let tree = |file| text(root.join("proc/device-tree").join(file));
    // In a device tree, the numbers of the cores begin anew in each cluster.
    let place = |cpu: &PathBuf| {
        ["physical_package_id", "cluster_id", "core_id"]
            .map(|it| text(cpu.join("topology").join(it)))
    };
    let threads = Vec::from_iter(
        entries(root.join("sys/devices/system/cpu"))
            .iter()
            .map(place)
            .filter(|[socket, ..]| !socket.is_empty()),
    );
    let modules = Vec::from_iter(tables(root, 17).filter_map(|it| module(&it)));
    // The kernel keeps a part of the memory for itself, so the sum of the modules comes first.
    let seen_mb = field(&text(root.join("proc/meminfo")), "MemTotal")
        .trim_end_matches(" kB")
        .parse()
        .unwrap_or(0_u64)
        >> 10;
    let memory_mb = modules
        .iter()
        .map(|it| it.size_mb)
        .sum::<u64>()
        .max(seen_mb);
    let (bmc_address, bmc_mac) = bmc::read(root).unwrap_or_default();
    let mut hardware = Hardware {
        vendor: first([dmi("sys_vendor"), tree_vendor(root)]),
        model: first([dmi("product_name"), tree("model")]),
        serial: first(
            [
                dmi("product_serial"),
                dmi("chassis_serial"),
                tree("serial-number"),
            ]
            .map(|it| real_serial(&it).unwrap_or_default()),
        ),
        board_serial: dmi("board_serial"),
        uuid: dmi("product_uuid"),
        arch: std::env::consts::ARCH.replace("aarch64", "arm64"),
        processor: processor(root),
        sockets: BTreeSet::from_iter(threads.iter().map(|[socket, ..]| socket)).len() as u32,
        cores: BTreeSet::from_iter(&threads).len() as u32,
        threads: threads.len() as u32,
        memory_gb: (memory_mb + 512) >> 10,
        modules,
        bmc_address,
        bmc_mac,
        tpm: text(root.join("sys/class/tpm/tpm0/tpm_version_major")),
        firmware: if root.join("sys/firmware/efi").exists() {
            "uefi"
        } else {
            "bios"
        }
        .to_owned(),
        firmware_version: dmi("bios_version"),
        secure_boot: fs::read(root.join(SECURE_BOOT)).is_ok_and(|it| it.get(4) == Some(&1)),
        ..Hardware::default()
    };
    refresh(root, &mut hardware);
    hardware
}

/// Reads again what can come late: links and disks.
pub fn refresh(root: &Path, hardware: &mut Hardware) {
    let nics = entries(root.join("sys/class/net"))
        .into_iter()
        .filter(|it| it.join("device").exists());
    hardware.nics = Vec::from_iter(nics.map(|nic| {
        Nic {
            name: name(&nic),
            mac: text(nic.join("address")),
            driver: fs::read_link(nic.join("device/driver"))
                .map(|it| name(&it))
                .unwrap_or_default(),
            speed_mbps: text(nic.join("speed")).parse().unwrap_or(0),
            ..Nic::default()
        }
    }));
    hardware.driverless = disks::driverless(root);
    hardware.disks = disks::read(root, &hardware.disks);
}

/// The structures of SMBIOS of one type (DMTF DSP0134).
fn tables(root: &Path, kind: u8) -> impl Iterator<Item = Vec<u8>> {
    let all = entries(root.join("sys/firmware/dmi/entries")).into_iter();
    all.filter(move |it| name(it).starts_with(&format!("{kind}-")))
        .filter_map(|it| fs::read(it.join("raw")).ok())
}

/// The fields of a structure. Its strings follow them, each ended by a 0.
fn fields(table: &[u8]) -> Option<(&[u8], &[u8])> {
    table.split_at_checked(usize::from(*table.get(1)?))
}

/// The string whose number, from 1, is in a field.
fn string(table: &[u8], at: usize) -> String {
    let found = fields(table).and_then(|(fields, strings)| {
        strings
            .split(|it| *it == 0)
            .nth(usize::from(fields.get(at)?.checked_sub(1)?))
    });
    String::from_utf8_lossy(found.unwrap_or_default())
        .trim()
        .to_owned()
}

fn module(table: &[u8]) -> Option<MemoryModule> {
    let (fields, _) = fields(table)?;
    let size_mb = match u16::from_le_bytes(*fields.get(0x0c..)?.first_chunk()?) {
        0x7fff => u32::from_le_bytes(*fields.get(0x1c..)?.first_chunk()?).into(),
        // Empty, unknown, or a flash chip that is counted in KiB.
        0 | 0x8000.. => return None,
        size => size.into(),
    };
    Some(MemoryModule {
        slot: string(table, 0x10),
        size_mb,
        model: string(table, 0x1a),
        serial: string(table, 0x18),
    })
}
