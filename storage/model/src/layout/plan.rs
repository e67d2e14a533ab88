//! The plan of a layout: every partition, array and volume with its name and size. Templates get it as JSON, and only
//! translate it.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::Value;

use super::size::{divide, divide_up};
use super::{
    BOOT, DiskGroup, FileSystem, PlannedSize, REMAINING_DISKS, ROOT, RaidLevel, StorageLayout,
    Volume, VolumeSize, mount_options,
};
use crate::INSTALL_DISK;

const DISKS_MAX: usize = 256;

/// On all disks together. Answer files and `machines storage` have a line for each.
const PARTITIONS_MAX: usize = 4096;

/// For the GPT at both ends of a disk, and for alignment.
const TABLE_MIB: i64 = 8;
const BIOS_MIB: i64 = 4;
/// blivet refuses more than 2 MiB.
const VENDOR_BIOS_MIB: i64 = 1;
const EFI_MIB: i64 = 600;
const BOOT_MIB: i64 = 2048;

/// The most that mdadm takes from each member of an array.
const RAID_OVERHEAD_MIB: i64 = 272;
/// The headers of LUKS and LVM, and an extent that is cut off.
const LVM_OVERHEAD_MIB: i64 = 40;

/// What an install does with the disks of a machine.
#[derive(Clone, Debug, Serialize)]
pub struct StoragePlan {
    /// In the order of the layout.
    pub groups: Vec<GroupPlan>,
    /// The numbers of the groups that are kept.
    pub kept_groups: Vec<usize>,
    /// What is likely to be a mistake in the layout.
    pub warnings: Vec<String>,
    /// Why the OS would not mount all volumes. Such a layout still has a plan, because earlier versions took it.
    pub errors: Vec<String>,
}

/// Disks that get the same partitions.
#[derive(Clone, Debug, Serialize)]
pub struct GroupPlan {
    /// From 1.
    pub number: usize,
    /// No other group has it.
    pub name: String,
    /// Whether the layout gives the name. Otherwise that of its volume group has the machine's name too.
    pub has_own_name: bool,
    /// Whether the machine boots from it.
    #[serde(rename = "is_system")]
    pub is_for_os: bool,
    /// Whether its disks are written only if they are blank.
    pub keep: bool,
    /// Whether the layout says `encrypt: true`.
    pub needs_passphrase: bool,
    /// Whether it gets the disks that no other group has.
    pub takes_remaining: bool,
    /// What chooses its disks.
    pub selectors: Vec<DiskSelector>,
    /// The numbers of its disks among those of all groups, from 1.
    pub disks: Vec<usize>,
    /// What each disk has beside the space for the volumes of the layout, in MiB.
    pub reserved_mib: i64,
    /// The size that each disk needs, in MiB.
    pub least_mib: i64,
    /// Those of each disk.
    pub partitions: Vec<PartitionPlan>,
}

/// A selector as in the param `install-disk`. Null stands for the only disk.
#[derive(Clone, Debug, Serialize)]
pub struct DiskSelector {
    /// A path, or a map with one key.
    pub selector: Value,
    /// Exactly this many disks must fit.
    pub count: usize,
}

/// What a partition is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PartitionRole {
    /// GRUB's code for BIOS. It has no file system.
    Bios,
    /// The EFI system partition.
    Efi,
    /// `/boot`.
    Boot,
    /// One volume of the layout, or a volume group with all of them.
    Data,
}

/// A partition on each disk of a group, and what is built on them.
#[derive(Clone, Debug, Serialize)]
pub struct PartitionPlan {
    /// From 1.
    pub number: usize,
    /// The name of its LUKS device, and mostly of its array. No other partition of the plan has it.
    pub name: String,
    /// The name of its array.
    pub array_name: String,
    /// What it is for.
    pub role: PartitionRole,
    /// On each disk.
    pub size: PlannedSize,
    /// The array that these partitions form.
    pub raid: Option<RaidLevel>,
    /// Whether it is encrypted if the machine has a passphrase.
    pub may_encrypt: bool,
    /// Whether its volumes are logical ones. Otherwise it has at most one.
    pub is_lvm: bool,
    /// Its file systems.
    pub volumes: Vec<VolumePlan>,
}

/// A file system.
#[derive(Clone, Debug, Serialize)]
pub struct VolumePlan {
    /// No other volume of its group has it.
    pub name: String,
    /// None for swap.
    pub mount: Option<String>,
    /// Its type.
    pub fs: FileSystem,
    /// As in fstab.
    pub options: String,
    /// Without LVM, the headers of RAID and LUKS take a little of it.
    pub size: PlannedSize,
}

impl StorageLayout {
    /// `install_disk` has the disks of the group with `/`, if that names none.
    pub fn plan(&self, install_disk: Option<&Value>) -> Result<StoragePlan, Vec<String>> {
        let mut planner = Planner::default();
        let (mut groups, mut problems) = (Vec::new(), Vec::new());
        for (group, number) in self.0.iter().zip(1..) {
            match planner.group(group, number, group.disks.as_ref().or(install_disk)) {
                Ok(planned) => groups.push(planned),
                Err(problem) if group.disks.is_none() => {
                    problems.push(format!(
                        "group {number} takes its disks from param `{INSTALL_DISK}`: {problem}"
                    ));
                }
                Err(problem) => problems.push(format!("group {number}: {problem}")),
            }
        }
        let options = mount_options::check(&self.0);
        let kept = groups.iter().filter(|group| group.keep);
        let plan = StoragePlan {
            kept_groups: kept.map(|group| group.number).collect(),
            groups,
            warnings: options.warnings,
            errors: options.errors,
        };
        problems.extend(plan.repeated_selector());
        problems.extend(plan.unstable_name());
        if problems.is_empty() {
            Ok(plan)
        } else {
            Err(problems)
        }
    }
}

impl StoragePlan {
    /// The plan as the installers of vendors take it: with a smaller partition for BIOS, and no array with the name of a
    /// volume group.
    #[must_use]
    pub fn for_vendor_installer(mut self) -> Self {
        let has_volume_group =
            |group: &&GroupPlan| group.partitions.iter().any(|partition| partition.is_lvm);
        let named = self
            .groups
            .iter()
            .filter(|group| group.has_own_name)
            .filter(has_volume_group);
        let mut names = UniqueNames(named.map(|group| group.name.clone()).collect());
        for partition in self
            .groups
            .iter_mut()
            .flat_map(|group| &mut group.partitions)
        {
            let suffix = if names.0.contains(&partition.name) {
                "_md"
            } else {
                ""
            };
            partition.array_name = names.like(&format!("{}{suffix}", partition.name));
            if partition.role == PartitionRole::Bios {
                partition.size.fixed = VENDOR_BIOS_MIB;
            }
        }
        self
    }

    /// Refuses a plan that is too large to be shown or rendered.
    pub fn within_limits(self) -> Result<Self, Vec<String>> {
        let of_group = |group: &GroupPlan| group.disks.len() * group.partitions.len();
        let partitions: usize = self.groups.iter().map(of_group).sum();
        if partitions <= PARTITIONS_MAX {
            return Ok(self);
        }
        Err(vec![format!(
            "the layout has {partitions} partitions on all its disks, and the limit is {PARTITIONS_MAX}; \
             with `lvm: true`, the volumes of a group need only one on each disk"
        )])
    }

    fn repeated_selector(&self) -> Option<String> {
        let mut seen = BTreeSet::new();
        let selectors = self.groups.iter().flat_map(|group| &group.selectors);
        let repeated = selectors
            .map(|chosen| chosen.selector.to_string())
            .find(|text| !seen.insert(text.clone()))?;
        Some(format!(
            "two groups have the selector {repeated}, so they would get the same disks"
        ))
    }

    /// The kernel may give the name of a disk that is erased to one that is kept.
    fn unstable_name(&self) -> Option<String> {
        let named = self.groups.iter().filter(|group| !group.takes_remaining);
        let selectors = named.flat_map(|group| &group.selectors);
        let mut paths = selectors.filter_map(|chosen| {
            chosen
                .selector
                .get("path")
                .unwrap_or(&chosen.selector)
                .as_str()
        });
        let path = paths.find(|path| !path.starts_with("/dev/disk/"))?;
        self.groups.iter().any(|group| group.keep).then(|| {
            format!(
                "a layout that keeps disks cannot name one as {path}, because that can change at each boot; \
                 use its serial, WWN, size or model, or a path below /dev/disk"
            )
        })
    }
}

/// The selectors in a value of `disks`, if they give as many disks as the group needs.
pub(super) fn selectors(
    group: &DiskGroup,
    disks: Option<&Value>,
) -> Result<Vec<DiskSelector>, String> {
    let items = match disks {
        Some(Value::Array(items)) => items.as_slice(),
        one => std::slice::from_ref(one.unwrap_or(&Value::Null)),
    };
    let each = group.count.unwrap_or(1);
    let total = items.len().saturating_mul(each);
    if each != 1 && items.len() != 1 {
        return Err("`count` needs one selector, and not a list".to_owned());
    }
    if !(1..=DISKS_MAX).contains(&total) {
        return Err(format!("a group has 1 to {DISKS_MAX} disks"));
    }
    match group.raid {
        None if total > 1 => {
            return Err(format!(
                "it has {total} disks, so it needs `raid`; for separate file systems, give each disk a group of its own"
            ));
        }
        Some(level) if level.data_disks(total).is_none() => {
            return Err(format!(
                "{} needs {}, but it has {total}; list them, or add `count`",
                level.name(),
                level.needed_disks()
            ));
        }
        _ => {}
    }
    // The same selector several times stands for as many equal disks.
    let mut selectors = Vec::<DiskSelector>::new();
    for item in items {
        match selectors.iter_mut().find(|known| known.selector == *item) {
            Some(known) => known.count += each,
            None => selectors.push(DiskSelector {
                selector: item.clone(),
                count: each,
            }),
        }
    }
    Ok(selectors)
}

/// The smallest size of a volume in MiB, with room for the headers below it.
pub(super) fn least_size(volume: &Volume) -> i64 {
    match (volume.mount(), volume.file_system()) {
        (Some(ROOT), _) => 1024,
        // mkfs.xfs refuses less than 300 MiB, and /boot holds two kernels.
        (Some(BOOT), _) | (_, FileSystem::Xfs) => 384,
        _ => 64,
    }
}

/// Gives each name once.
#[derive(Default)]
struct UniqueNames(BTreeSet<String>);

impl UniqueNames {
    fn like(&mut self, wanted: &str) -> String {
        let (mut name, mut number) = (wanted.to_owned(), 1);
        while !self.0.insert(name.clone()) {
            number += 1;
            name = format!("{wanted}{number}");
        }
        name
    }
}

#[derive(Default)]
struct Planner {
    group_names: UniqueNames,
    partition_names: UniqueNames,
    disks: usize,
}

impl Planner {
    fn group(
        &mut self,
        group: &DiskGroup,
        number: usize,
        disks: Option<&Value>,
    ) -> Result<GroupPlan, String> {
        let selectors = selectors(group, disks)?;
        let count: usize = selectors.iter().map(|chosen| chosen.count).sum();
        let data_disks = group
            .raid
            .and_then(|level| level.data_disks(count))
            .unwrap_or(1) as i64;
        let name = self.group_names.like(&group.name());

        let mut partitions = if group.is_for_os() {
            boot_partitions(group)
        } else {
            Vec::new()
        };
        let reserved_mib = TABLE_MIB
            + partitions
                .iter()
                .map(|partition| partition.size.fixed)
                .sum::<i64>();
        let (data, least_space) =
            data_partitions(group, &name, data_disks).ok_or("its volumes fit on no disk")?;
        partitions.extend(data);
        for (partition, number) in partitions.iter_mut().zip(1..) {
            partition.number = number;
            partition.name = self.partition_names.like(&partition.name);
            partition.array_name.clone_from(&partition.name);
        }
        let first_disk = self.disks + 1;
        self.disks += count;
        Ok(GroupPlan {
            number,
            name,
            has_own_name: group.name.is_some(),
            is_for_os: group.is_for_os(),
            keep: group.keep,
            needs_passphrase: group.encrypt == Some(true),
            takes_remaining: disks.is_some_and(|disks| disks == REMAINING_DISKS),
            selectors,
            disks: (first_disk..=self.disks).collect(),
            reserved_mib,
            least_mib: reserved_mib + least_space,
            partitions,
        })
    }
}

fn volume_plan(volume: &Volume, name: String, size: PlannedSize) -> VolumePlan {
    VolumePlan {
        name,
        mount: volume.mount().map(str::to_owned),
        fs: volume.file_system(),
        options: volume.options.joined(),
        size,
    }
}

/// What BIOS, UEFI and GRUB need. Each disk has all of it, so that any one boots.
fn boot_partitions(group: &DiskGroup) -> Vec<PartitionPlan> {
    let partition = |role, name: &str, size, volume: Option<VolumePlan>| PartitionPlan {
        number: 0,
        name: name.to_owned(),
        array_name: String::new(),
        role,
        size,
        raid: group.raid.and(volume.as_ref()).map(|_| RaidLevel::Raid1),
        may_encrypt: false,
        is_lvm: false,
        volumes: Vec::from_iter(volume),
    };
    let efi = VolumePlan {
        name: "efi".to_owned(),
        mount: Some("/boot/efi".to_owned()),
        fs: FileSystem::Vfat,
        options: "umask=0077".to_owned(),
        size: PlannedSize::fixed(EFI_MIB),
    };
    let usual = Volume {
        mount: Some(BOOT.to_owned()),
        ..Volume::default()
    };
    let boot = group
        .volumes
        .iter()
        .find(|volume| volume.mount() == Some(BOOT))
        .unwrap_or(&usual);
    let boot_size = match boot.size {
        VolumeSize::Fixed(size) => PlannedSize::fixed(size),
        VolumeSize::Share(_) | VolumeSize::Rest => PlannedSize::fixed(BOOT_MIB),
    };
    vec![
        partition(
            PartitionRole::Bios,
            "bios",
            PlannedSize::fixed(BIOS_MIB),
            None,
        ),
        partition(PartitionRole::Efi, "efi", efi.size, Some(efi)),
        partition(
            PartitionRole::Boot,
            "boot",
            boot_size,
            Some(volume_plan(boot, boot.name(), boot_size)),
        ),
    ]
}

/// The partitions for the volumes of a group, and the least space that they need.
fn data_partitions(
    group: &DiskGroup,
    name: &str,
    data_disks: i64,
) -> Option<(Vec<PartitionPlan>, i64)> {
    // Without LVM, each volume has a partition on each disk, with its part of the size.
    let (parts, disks, overhead) = match (group.lvm, group.raid) {
        (false, _) => (data_disks, 1, 0),
        (true, None) => (1, 1, LVM_OVERHEAD_MIB),
        (true, Some(_)) => (
            1,
            data_disks,
            LVM_OVERHEAD_MIB + RAID_OVERHEAD_MIB * data_disks,
        ),
    };
    let wanted = group.data_volumes().map(|volume| match volume.size {
        VolumeSize::Fixed(size) => VolumeSize::Fixed(divide_up(size, parts)),
        other => other,
    });
    let division = divide(&wanted.collect::<Vec<_>>(), disks, overhead);
    let partition = |name: &str, size, volumes| PartitionPlan {
        number: 0,
        name: name.to_owned(),
        array_name: String::new(),
        role: PartitionRole::Data,
        size,
        raid: group.raid,
        may_encrypt: group.encrypt != Some(false),
        is_lvm: group.lvm,
        volumes,
    };

    let mut least_space = division.rest.space_for(0)?;
    let (mut names, mut partitions, mut logical) = (UniqueNames::default(), Vec::new(), Vec::new());
    for (volume, size) in group.data_volumes().zip(division.sizes) {
        least_space = least_space.max(size.space_for(divide_up(least_size(volume), parts))?);
        let whole = PlannedSize {
            fixed: size.fixed * parts,
            percent: size.percent * parts,
        };
        let planned = volume_plan(volume, names.like(&volume.name()), whole);
        if group.lvm {
            logical.push(planned);
        } else {
            partitions.push(partition(&planned.name.clone(), size, vec![planned]));
        }
    }
    if group.lvm {
        partitions.push(partition(
            name,
            PlannedSize {
                fixed: 0,
                percent: 100,
            },
            logical,
        ));
    }
    Some((partitions, least_space))
}
