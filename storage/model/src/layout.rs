//! Storage layouts: what the param `install-storage` says, and the plan that installers follow (ADR 45).
//!
//! [`StorageLayout::read`] checks the value, [`StorageLayout::plan`] adds what the firmware needs and works out the
//! sizes, and [`StoragePlan::assign_disks`] tries the plan on the disks of a machine.

mod assignment;
mod mount_options;
mod plan;
mod size;
mod validation;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use assignment::GroupDisks;
pub use plan::{DiskSelector, GroupPlan, PartitionPlan, PartitionRole, StoragePlan, VolumePlan};
pub use size::{PlannedSize, VolumeSize};

/// The name of the param, unless the site has renamed it.
pub const INSTALL_STORAGE: &str = "install-storage";

/// The `format` in the schema of the param.
pub const LAYOUT_FORMAT: &str = "storage-layout";

/// The value of `disks` that takes those which no other group has.
pub const REMAINING_DISKS: &str = "remaining";

/// A layout that is valid in itself. Whether it fits a machine shows only in its plan.
#[derive(Clone, Debug)]
pub struct StorageLayout(Vec<DiskGroup>);

/// Disks that are partitioned alike. From the bottom, they have partitions, RAID, LUKS, LVM and file systems.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct DiskGroup {
    name: Option<String>,
    /// One selector or a list of them, as in the param `install-disk`.
    disks: Option<Value>,
    /// How many disks fit its one selector.
    count: Option<usize>,
    raid: Option<RaidLevel>,
    lvm: bool,
    /// Without it, the group is encrypted if the machine has a passphrase.
    encrypt: Option<bool>,
    keep: bool,
    volumes: Vec<Volume>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Volume {
    mount: Option<String>,
    fs: Option<FileSystem>,
    size: VolumeSize,
    options: MountOptions,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
enum MountOptions {
    List(Vec<String>),
    WithCommas(String),
}

/// What a volume is formatted with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FileSystem {
    /// The default.
    Ext4,
    /// XFS.
    Xfs,
    /// Swap space.
    Swap,
    /// Only for the EFI system partition, which Muster adds.
    #[serde(skip_deserializing)]
    Vfat,
}

/// The level of a software RAID. People write `1` or `raid1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", try_from = "Value")]
pub enum RaidLevel {
    /// Stripes.
    Raid0,
    /// A mirror.
    Raid1,
    /// Stripes with the parity of one disk.
    Raid5,
    /// Stripes with the parity of two disks.
    Raid6,
    /// Stripes over mirrored pairs.
    Raid10,
}

impl StorageLayout {
    /// Reads the value of the param. An empty text or list is no layout. The error has all that is wrong.
    pub fn read(value: &Value) -> Result<Option<Self>, Vec<String>> {
        if value == "" || value.as_array().is_some_and(Vec::is_empty) {
            return Ok(None);
        }
        let groups =
            Vec::<DiskGroup>::deserialize(value).map_err(|error| vec![error.to_string()])?;
        let problems = validation::problems(&groups);
        if problems.is_empty() {
            Ok(Some(Self(groups)))
        } else {
            Err(problems)
        }
    }

    /// As [`StorageLayout::read`] for a value that is being written, which must also keep the limits of newer versions.
    pub fn check(value: &Value) -> Result<(), Vec<String>> {
        // Without `install-disk` there may be no plan yet. The request of an install checks it again.
        let plan = Self::read(value)?.and_then(|layout| layout.plan(None).ok());
        plan.map_or(Ok(()), |plan| plan.within_limits().map(drop))
    }

    /// The layout that a value of the param `install-layout` stands for, with a root archive.
    pub fn of_preset(preset: Option<&str>) -> Self {
        Self(vec![DiskGroup {
            raid: (preset == Some("raid1")).then_some(RaidLevel::Raid1),
            lvm: preset == Some("lvm"),
            volumes: vec![Volume {
                mount: Some(ROOT.to_owned()),
                ..Volume::default()
            }],
            ..DiskGroup::default()
        }])
    }
}

const ROOT: &str = "/";
const BOOT: &str = "/boot";

impl DiskGroup {
    /// Whether the OS is on it.
    fn is_for_os(&self) -> bool {
        self.volumes
            .iter()
            .any(|volume| volume.mount() == Some(ROOT))
    }

    fn name(&self) -> String {
        match (&self.name, self.volumes.first()) {
            (Some(name), _) => name.clone(),
            (None, Some(first)) if !self.is_for_os() => first.name(),
            (None, _) => "system".to_owned(),
        }
    }

    /// The volumes that are not `/boot`, which gets a partition of its own.
    fn data_volumes(&self) -> impl Iterator<Item = &Volume> {
        self.volumes
            .iter()
            .filter(|volume| volume.mount() != Some(BOOT))
    }
}

/// The longest name of a volume or a group. The name of an array has at most 32 bytes.
const NAME_MAX: usize = 24;

impl Volume {
    fn is_swap(&self) -> bool {
        self.fs == Some(FileSystem::Swap) || self.mount.as_deref() == Some("swap")
    }

    fn file_system(&self) -> FileSystem {
        if self.is_swap() {
            FileSystem::Swap
        } else {
            self.fs.unwrap_or(FileSystem::Ext4)
        }
    }

    /// Without a slash at its end. None for swap.
    fn mount(&self) -> Option<&str> {
        let mount = self
            .mount
            .as_deref()
            .filter(|mount| !["swap", "none"].contains(mount))?;
        Some(
            mount
                .strip_suffix('/')
                .filter(|rest| !rest.is_empty())
                .unwrap_or(mount),
        )
    }

    /// A name that LVM takes. It reserves two prefixes, and many words after an underscore.
    fn name(&self) -> String {
        let path = match self.mount() {
            None => "swap",
            Some(ROOT) => "root",
            Some(mount) => mount,
        };
        let words: Vec<&str> = path
            .split(|sign: char| !sign.is_ascii_alphanumeric())
            .filter(|word| !word.is_empty())
            .collect();
        let name = words.join("-").to_ascii_lowercase();
        let is_reserved = name.starts_with("snapshot") || name.starts_with("pvmove");
        let is_usable = name.starts_with(|sign: char| sign.is_ascii_alphabetic()) && !is_reserved;
        let prefix = if is_usable { "" } else { "v" };
        prefix.chars().chain(name.chars()).take(NAME_MAX).collect()
    }
}

impl Default for MountOptions {
    fn default() -> Self {
        Self::List(Vec::new())
    }
}

impl MountOptions {
    /// As in fstab.
    fn joined(&self) -> String {
        let given = match self {
            Self::List(options) => options.join(","),
            Self::WithCommas(options) => options.clone(),
        };
        let options: Vec<&str> = given
            .split(',')
            .map(str::trim)
            .filter(|option| !option.is_empty())
            .collect();
        if options.is_empty() {
            "defaults".to_owned()
        } else {
            options.join(",")
        }
    }
}

impl FileSystem {
    /// Its type in fstab.
    pub fn name(self) -> &'static str {
        match self {
            Self::Ext4 => "ext4",
            Self::Xfs => "xfs",
            Self::Swap => "swap",
            Self::Vfat => "vfat",
        }
    }
}

impl TryFrom<Value> for RaidLevel {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_ascii_lowercase);
        match text.trim_start_matches("raid").trim() {
            "0" => Ok(Self::Raid0),
            "1" => Ok(Self::Raid1),
            "5" => Ok(Self::Raid5),
            "6" => Ok(Self::Raid6),
            "10" => Ok(Self::Raid10),
            _ => Err("`raid` must be 0, 1, 5, 6 or 10".to_owned()),
        }
    }
}

impl RaidLevel {
    /// As mdadm writes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Raid0 => "raid0",
            Self::Raid1 => "raid1",
            Self::Raid5 => "raid5",
            Self::Raid6 => "raid6",
            Self::Raid10 => "raid10",
        }
    }

    /// The space of an array of this many disks, in disks. None if it cannot have that many.
    pub fn data_disks(self, disks: usize) -> Option<usize> {
        match self {
            Self::Raid0 => (disks >= 2).then_some(disks),
            Self::Raid1 => (disks >= 2).then_some(1),
            Self::Raid5 => (disks >= 3).then(|| disks - 1),
            Self::Raid6 => (disks >= 4).then(|| disks - 2),
            Self::Raid10 => (disks >= 4 && disks.is_multiple_of(2)).then_some(disks / 2),
        }
    }

    fn needed_disks(self) -> &'static str {
        match self {
            Self::Raid0 | Self::Raid1 => "2 or more disks",
            Self::Raid5 => "3 or more disks",
            Self::Raid6 => "4 or more disks",
            Self::Raid10 => "an even number of 4 or more disks",
        }
    }
}
