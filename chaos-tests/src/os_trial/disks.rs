//! The disks of a trial, and the check that the installed OS has on them what was planned.
//!
//! The selectors of a layout describe real hardware. So each group gets virtual disks that are large enough, and
//! selectors with their serials.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::UNIX_EPOCH;

use anyhow::{Context, Result, anyhow, ensure};
use muster_model::layout::{
    FileSystem, GroupPlan, INSTALL_STORAGE, PartitionRole, StorageLayout, StoragePlan,
};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::lab::install_site::InstallSite;
use crate::lab::run;

/// The first disk of the machine. Nothing names it, so nothing may write to it.
const SPARE: &str = "spare";
/// The disk for the OS, if there is no layout.
const OS_DISK: &str = "system";

/// What a disk of the OS has beyond the least that its layout needs. The files are sparse.
const OS_ROOM_MIB: i64 = 24 * 1024;
const DATA_ROOM_MIB: i64 = 1024;
/// The headers of RAID and LUKS take up to this much of a volume.
const HEADERS_MIB: i64 = 320;
/// RAID 6 and RAID 10 need this many disks.
const ARRAY_DISKS_LEAST: usize = 4;

/// The disks of the machine, as files.
pub struct TrialDisks {
    folder: PathBuf,
    /// The serial and the MiB of each, those of the OS first. The spare is not among them.
    disks: Vec<(String, i64)>,
    /// The value of `install-storage`, and its plan.
    layout: Option<(Value, StoragePlan)>,
}

/// A file system as the OS has it, or as it should have it.
#[derive(Debug)]
struct MountedVolume {
    /// `[SWAP]` for swap.
    mount: String,
    file_system: String,
    /// The kinds of the devices above the partition, from the bottom, such as `raid1`, `crypt` and `lvm`.
    layers: Vec<String>,
    size_mib: i64,
}

/// A device in the output of `lsblk --json`.
#[derive(Deserialize)]
struct BlockDevice {
    #[serde(rename = "type")]
    kind: String,
    fstype: Option<String>,
    mountpoints: Vec<Option<String>>,
    size: i64,
    #[serde(default)]
    children: Vec<BlockDevice>,
}

impl TrialDisks {
    /// Makes the empty disks for this layout, or one disk for the OS.
    pub fn create(site: &InstallSite, layout_file: Option<&Path>) -> Result<Self> {
        let layout = layout_file
            .map(|file| read_layout(site, file))
            .transpose()?;
        let disks = match &layout {
            None => vec![(OS_DISK.to_owned(), OS_ROOM_MIB)],
            Some((_, plan)) => {
                let mut groups: Vec<&GroupPlan> = plan.groups.iter().collect();
                groups.sort_by_key(|group| !group.is_for_os);
                let sized = |group| serials(group).map(move |serial| (serial, disk_mib(group)));
                groups.into_iter().flat_map(sized).collect()
            }
        };
        let folder = site.file("disks");
        fs::create_dir(&folder)?;
        for (serial, size_mib) in disks.iter().chain([&(SPARE.to_owned(), OS_ROOM_MIB)]) {
            File::create(folder.join(serial))
                .and_then(|file| file.set_len(size_mib.unsigned_abs() << 20))
                .with_context(|| {
                    format!(
                        "making a sparse disk of {size_mib} MiB in {}",
                        folder.display()
                    )
                })?;
        }
        let spare = folder.join(SPARE);
        // `wipefs` would write nothing to a blank disk.
        run(Command::new("sh")
            .args(["-c", r#"echo , | sfdisk --label gpt "$0""#])
            .arg(&spare))?;
        mark_unwritten(&spare)?;
        Ok(Self {
            folder,
            disks,
            layout,
        })
    }

    /// The param that gives these disks to the installer, and its value.
    pub fn param(&self) -> (&'static str, Value) {
        match &self.layout {
            Some((value, _)) => (INSTALL_STORAGE, value.clone()),
            None => ("install-disk", json!({"serial": OS_DISK})),
        }
    }

    /// Whether the layout needs a passphrase.
    pub fn is_encrypted(&self) -> bool {
        self.groups().any(|group| group.needs_passphrase)
    }

    fn groups(&self) -> impl Iterator<Item = &GroupPlan> {
        self.layout.iter().flat_map(|(_, plan)| &plan.groups)
    }

    /// The firmware tries the disks after the network, and never the spare.
    pub fn qemu_arguments(&self) -> Vec<String> {
        let in_order = (2..).zip(&self.disks);
        let bootable =
            in_order.map(|(place, (serial, _))| (serial.as_str(), format!(",bootindex={place}")));
        let mut arguments = Vec::new();
        for (serial, boot_index) in [(SPARE, String::new())].into_iter().chain(bootable) {
            let file = self
                .folder
                .join(serial)
                .display()
                .to_string()
                .replace(',', ",,");
            // A new mirror copies its whole first disk, which is mostly zeros.
            let options = "format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap,if=none";
            arguments.extend([
                "-drive".to_owned(),
                format!("file={file},{options},id={serial}"),
                "-device".to_owned(),
                format!("virtio-blk-pci,drive={serial},serial={serial}{boot_index}"),
            ]);
        }
        arguments
    }

    /// Compares the disks with the plan. `shell` runs a script in the installed OS.
    pub fn check(&self, shell: &impl Fn(&str) -> Result<String>) -> Result<()> {
        let modified = fs::metadata(self.folder.join(SPARE))?.modified()?;
        ensure!(
            modified == UNIX_EPOCH,
            "the install has written to the spare disk, which nothing names"
        );
        if self.layout.is_none() {
            let found = volumes_on(OS_DISK, shell)?;
            // Fedora CoreOS has an overlay at `/`.
            let has_root = found
                .iter()
                .any(|volume| ["/", "/sysroot"].contains(&&*volume.mount));
            ensure!(
                has_root,
                "the root is not on the disk of `install-disk`, which has {found:#?}"
            );
        }
        for group in self.groups() {
            for serial in serials(group) {
                let found = volumes_on(&serial, shell)?;
                for planned in planned_volumes(group, self.is_encrypted()) {
                    ensure!(
                        found.iter().any(|volume| volume.fits(&planned)),
                        "the disk {serial} of group {} should have {planned:?}, but has {found:#?}",
                        group.number
                    );
                }
            }
        }
        Ok(())
    }
}

impl MountedVolume {
    fn fits(&self, planned: &Self) -> bool {
        (&self.mount, &self.file_system, &self.layers)
            == (&planned.mount, &planned.file_system, &planned.layers)
            && (self.size_mib - planned.size_mib).abs() <= HEADERS_MIB.max(planned.size_mib / 20)
    }
}

/// Every write changes this time, also a discard or a write of zeros, which leave the file as sparse as it was.
fn mark_unwritten(disk: &Path) -> Result<()> {
    Ok(File::open(disk)?.set_modified(UNIX_EPOCH)?)
}

/// The layout in a file with selectors for the virtual disks, and its plan.
fn read_layout(site: &InstallSite, file: &Path) -> Result<(Value, StoragePlan)> {
    // Muster reads the file, so that it may be saved in any way that Muster takes.
    let file = super::text_of(file)?;
    site.muster(&["params", "set", INSTALL_STORAGE, "-f", file])?;
    let mut global: Value = site.cluster.cli(&["profiles", "get", "global"])?.json()?;
    let mut value = global["params"][INSTALL_STORAGE].take();
    let refuse =
        |problems: Vec<String>| anyhow!("{file} is no valid layout: {}", problems.join("; "));
    ensure!(
        value
            .as_array()
            .is_some_and(|groups| groups.iter().all(Value::is_object)),
        "{file} must be a list of disk groups, without the key `install-storage`; see docs/guides/os/storage-layouts.md"
    );
    let layout = StorageLayout::read(&value).map_err(refuse)?;
    let layout = layout.with_context(|| format!("{file} has no group of disks"))?;

    // The group with `/` may leave its disks to `install-disk`. It gets as few as its RAID level allows.
    let plan_with = |count: usize| {
        let selectors = (0..count).map(|number| json!({"serial": format!("{OS_DISK}{number}")}));
        layout.plan(Some(&selectors.collect()))
    };
    let plan = (1..=ARRAY_DISKS_LEAST).find_map(|count| plan_with(count).ok());
    let plan = plan.map_or_else(|| plan_with(1), Ok).map_err(refuse)?;

    let groups = value.as_array_mut().into_iter().flatten();
    for (fields, group) in groups.filter_map(Value::as_object_mut).zip(&plan.groups) {
        let selectors = serials(group).map(|serial| json!({"serial": serial}));
        fields.insert("disks".to_owned(), selectors.collect());
        fields.remove("count");
    }
    Ok((value, plan))
}

fn serials(group: &GroupPlan) -> impl Iterator<Item = String> {
    group.disks.iter().map(|number| format!("disk{number}"))
}

fn disk_mib(group: &GroupPlan) -> i64 {
    group.least_mib
        + if group.is_for_os {
            OS_ROOM_MIB
        } else {
            DATA_ROOM_MIB
        }
}

/// The volumes on each disk of a group. The partitions for the firmware differ between installers, and are left out.
fn planned_volumes(group: &GroupPlan, has_passphrase: bool) -> Vec<MountedVolume> {
    let space = disk_mib(group) - group.reserved_mib;
    let word = |value: Value| value.as_str().unwrap_or_default().to_owned();
    let mut volumes = Vec::new();
    for partition in &group.partitions {
        if matches!(partition.role, PartitionRole::Bios | PartitionRole::Efi) {
            continue;
        }
        let raid = partition.raid.map(|level| word(json!(level)));
        let luks = (partition.may_encrypt && has_passphrase).then(|| "crypt".to_owned());
        let lvm = partition.is_lvm.then(|| "lvm".to_owned());
        let layers: Vec<String> = [raid, luks, lvm].into_iter().flatten().collect();
        volumes.extend(partition.volumes.iter().map(|volume| MountedVolume {
            mount: match volume.fs {
                FileSystem::Swap => "[SWAP]".to_owned(),
                _ => volume.mount.clone().unwrap_or_default(),
            },
            file_system: word(json!(volume.fs)),
            layers: layers.clone(),
            size_mib: volume.size.in_space(space),
        }));
    }
    volumes
}

/// What the OS has mounted from the disk with this serial.
fn volumes_on(serial: &str, shell: &impl Fn(&str) -> Result<String>) -> Result<Vec<MountedVolume>> {
    let columns = "NAME,TYPE,FSTYPE,MOUNTPOINTS,SIZE";
    let listing = shell(&format!(
        "lsblk --json --bytes --output {columns} /dev/disk/by-id/virtio-{serial}"
    ))?;
    let mut listing: Value =
        serde_json::from_str(&listing).context("reading the output of lsblk")?;
    let disks = Vec::<BlockDevice>::deserialize(listing["blockdevices"].take())?;
    Ok(disks.iter().flat_map(|disk| disk.volumes(&[])).collect())
}

impl BlockDevice {
    /// The volumes on this device and on those above it. `below` has the layers under it.
    fn volumes(&self, below: &[String]) -> Vec<MountedVolume> {
        let mut layers = below.to_vec();
        if !["disk", "part"].contains(&self.kind.as_str()) {
            layers.push(self.kind.clone());
        }
        let own = self
            .mountpoints
            .iter()
            .flatten()
            .map(|mount| MountedVolume {
                mount: mount.clone(),
                file_system: self.fstype.clone().unwrap_or_default(),
                layers: layers.clone(),
                size_mib: self.size >> 20,
            });
        let above = self
            .children
            .iter()
            .flat_map(|child| child.volumes(&layers));
        own.chain(above).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One disk of a mirror with LVM, in the form of `lsblk`.
    fn listing(array: &str, var: Value) -> String {
        let device = |kind: &str, children: Value| json!({"type": kind, "fstype": null, "mountpoints": [null], "size": 0, "children": children});
        let boot = json!({"type": array, "fstype": "ext4", "mountpoints": ["/boot"], "size": 2045_i64 << 20});
        let root =
            json!({"type": "lvm", "fstype": "ext4", "mountpoints": ["/"], "size": 8_i64 << 30});
        let data = device(array, json!([root, var]));
        let partitions = json!([device("part", json!([boot])), device("part", json!([data]))]);
        json!({"blockdevices": [device("disk", partitions)]}).to_string()
    }

    #[test]
    fn each_difference_from_the_plan_is_found() -> Result<()> {
        let value = json!([{
            "disks": [{"serial": "disk1"}, {"serial": "disk2"}],
            "raid": 1,
            "lvm": true,
            "volumes": [{"mount": "/", "size": "8G"}, {"mount": "/var", "size": "4G", "fs": "xfs"}],
        }]);
        let layout = StorageLayout::read(&value)
            .ok()
            .flatten()
            .context("no layout")?;
        let plan = layout.plan(None).ok().context("no plan")?;
        let folder = tempfile::tempdir()?;
        let disks = TrialDisks {
            folder: folder.path().to_owned(),
            disks: Vec::new(),
            layout: Some((value, plan)),
        };
        let spare = folder.path().join(SPARE);
        File::create(&spare)?;
        mark_unwritten(&spare)?;
        let var = |fstype: &str, mount: &str, gib: i64| json!({"type": "lvm", "fstype": fstype, "mountpoints": [mount], "size": gib << 30});
        let passes = |array, var: Value| disks.check(&|_| Ok(listing(array, var.clone()))).is_ok();

        assert!(passes("raid1", var("xfs", "/var", 4)));
        assert!(!passes("raid0", var("xfs", "/var", 4)));
        assert!(!passes("raid1", var("ext4", "/var", 4)));
        assert!(!passes("raid1", var("xfs", "/srv", 4)));
        assert!(!passes("raid1", var("xfs", "/var", 3)));
        fs::write(&spare, [0; 4096])?;
        assert!(!passes("raid1", var("xfs", "/var", 4)));
        Ok(())
    }
}
