//! The volumes that hardware RAID controllers should have.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::printable;

/// The param that declares the volumes of a machine.
pub const RAID_PARAM: &str = "raid-volumes";

/// The most volumes of a machine, and the most drives of a volume. Each power action keeps a copy.
const ITEMS_MAX: usize = 64;

/// The longest name that Dell's and HPE's controllers take.
const NAME_MAX: usize = 15;

const KEYS: [&str; 5] = ["name", "controller", "level", "drives", "media"];

/// Each level, with its fewest drives.
const LEVELS: [(u8, usize); 7] = [(0, 1), (1, 2), (5, 3), (6, 4), (10, 4), (50, 6), (60, 8)];

/// A request to give a machine its volumes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RaidChange {
    /// All volumes of the controllers that they name. An empty list is about every controller.
    pub volumes: Vec<RaidVolume>,
    /// Whether other volumes may be deleted, and drives be taken that may have data.
    pub may_erase: bool,
    /// The serials of the disks that are known to have data.
    pub disks_with_data: Vec<String>,
    /// Whether an OS is on a disk whose serial is not known, so that any drive may have data.
    #[serde(default)]
    pub has_unnamed_data: bool,
}

/// One volume. It takes the whole space of its drives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RaidVolume {
    /// Its name in the controller.
    pub name: String,
    /// The id of its controller, or a part of the id or the name. Not needed if the machine has only one.
    #[serde(rename = "controller")]
    pub raid_controller: Option<String>,
    /// Its RAID level, such as 10.
    pub level: u8,
    /// Its drives.
    pub drives: RaidDrives,
    /// The kind of its drives.
    pub media: Option<DriveMedia>,
}

/// The drives of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RaidDrives {
    /// So many equal drives, the smallest that are free.
    Count(usize),
    /// The drives with these ids or serials.
    Named(Vec<String>),
}

/// The kind of a drive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DriveMedia {
    /// Flash.
    Ssd,
    /// A rotating disk.
    Hdd,
}

words!(DriveMedia: Ssd = "ssd", Hdd = "hdd");

impl DriveMedia {
    /// The kind with this name, in any letter case.
    pub fn named(word: &str) -> Option<Self> {
        let mut all = [Self::Ssd, Self::Hdd].into_iter();
        all.find(|media| media.to_string().eq_ignore_ascii_case(word))
    }
}

impl RaidDrives {
    /// How many there are.
    pub fn count(&self) -> usize {
        match self {
            Self::Count(count) => *count,
            Self::Named(names) => names.len(),
        }
    }
}

impl RaidVolume {
    /// Reads the value of the param. The error names each volume that is wrong.
    pub fn read_all(value: &Value) -> Result<Vec<Self>, String> {
        let items = value.as_array().filter(|items| items.len() <= ITEMS_MAX);
        let items = items.ok_or_else(|| {
            format!(
                "must be a list of at most {ITEMS_MAX} volumes, such as [{{level: 1, drives: 2}}]"
            )
        })?;
        let (mut volumes, mut problems) = (Vec::<Self>::new(), Vec::new());
        for (item, number) in items.iter().zip(1_usize..) {
            match Self::read(item, number) {
                Ok(volume) if volumes.iter().any(|other| other.name == volume.name) => {
                    problems.push(format!("two volumes have the name `{}`", volume.name));
                }
                Ok(volume) => volumes.push(volume),
                Err(why) => problems.push(format!("volume {number}: {why}")),
            }
        }
        match problems.is_empty() {
            true => Ok(volumes),
            false => Err(problems.join("; ")),
        }
    }

    fn read(item: &Value, number: usize) -> Result<Self, String> {
        let fields = item
            .as_object()
            .ok_or("it must be a map with `level` and `drives`")?;
        if let Some(unknown) = fields.keys().find(|key| !KEYS.contains(&key.as_str())) {
            let (unknown, known) = (printable(unknown), KEYS.join(", "));
            return Err(format!("`{unknown}` is not known; a volume has {known}"));
        }
        let name = text_in(fields, "name")?.unwrap_or_else(|| format!("volume{number}"));
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
        if name.len() > NAME_MAX || !name.chars().all(is_plain) {
            return Err(format!(
                "`name` can have {NAME_MAX} letters, digits, `-` and `_`"
            ));
        }
        let media = text_in(fields, "media")?
            .map(|word| DriveMedia::named(&word).ok_or("`media` must be ssd or hdd"));
        let drives = read_drives(&item["drives"])?;
        Ok(Self {
            name,
            raid_controller: text_in(fields, "controller")?,
            level: read_level(&item["level"], drives.count())?,
            drives,
            media: media.transpose()?,
        })
    }
}

/// YAML reads ids and levels that have only digits as numbers.
fn text_of(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => text.trim().to_owned(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    (!text.is_empty() && printable(&text) == text).then_some(text)
}

fn text_in(fields: &Map<String, Value>, key: &str) -> Result<Option<String>, String> {
    let value = fields.get(key).filter(|value| !value.is_null());
    let text =
        value.map(|value| text_of(value).ok_or_else(|| format!("`{key}` must be a short text")));
    text.transpose()
}

fn read_drives(value: &Value) -> Result<RaidDrives, String> {
    let drives = match value {
        Value::Array(items) => {
            let names = Option::from_iter(items.iter().map(text_of));
            Some(RaidDrives::Named(names.ok_or(
                "each id or serial in `drives` must be a short text",
            )?))
        }
        count => text_of(count)
            .and_then(|text| text.parse().ok())
            .map(RaidDrives::Count),
    };
    let fitting = drives.filter(|drives| (1..=ITEMS_MAX).contains(&drives.count()));
    fitting.ok_or_else(|| {
        format!("`drives` must be a count from 1 to {ITEMS_MAX}, or a list of ids or serials")
    })
}

/// Also reads `RAID1`, `raid-10` and `1+0`.
fn read_level(value: &Value, drives: usize) -> Result<u8, String> {
    let text = text_of(value).unwrap_or_default().to_ascii_lowercase();
    let digits = text.trim_start_matches("raid").replace(['-', ' ', '+'], "");
    let found = LEVELS
        .into_iter()
        .find(|(level, _)| level.to_string() == digits);
    let (level, fewest) = found.ok_or("`level` must be 0, 1, 5, 6, 10, 50 or 60")?;
    match level {
        1 if drives != fewest => Err("RAID 1 has two drives; for more, use level 10".to_owned()),
        _ if drives < fewest => Err(format!("RAID {level} needs at least {fewest} drives")),
        10 if drives % 2 == 1 => Err("RAID 10 needs an even number of drives".to_owned()),
        _ => Ok(level),
    }
}

/// It has no names of volumes, because these come from a param that a reader may not see.
impl fmt::Display for RaidChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let erase = if self.may_erase {
            ", and may erase others"
        } else {
            ""
        };
        match self.volumes.len() {
            1 => write!(f, "1 volume{erase}"),
            count => write!(f, "{count} volumes{erase}"),
        }
    }
}
