//! Sizes as people write them, and as a plan has them before the disks are known. All numbers are in MiB.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The size of each volume is a multiple of this, which is the extent of LVM.
const GRAIN: i64 = 4;

/// The size of a volume in a layout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Value")]
pub enum VolumeSize {
    /// In MiB.
    Fixed(i64),
    /// In percent of the space of its group.
    Share(i64),
    /// What the other volumes of its group leave.
    #[default]
    Rest,
}

impl TryFrom<Value> for VolumeSize {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let text = value
            .as_str()
            .unwrap_or_default()
            .replace(' ', "")
            .to_ascii_uppercase();
        let size = match text.strip_suffix('%') {
            Some(share) => share
                .parse()
                .ok()
                .filter(|share| (1..=100).contains(share))
                .map(Self::Share),
            None if text == "REST" => Some(Self::Rest),
            None => mebibytes(&text).map(Self::Fixed),
        };
        size.ok_or_else(|| format!("the size {value} is not one such as 30G, 512MiB, 25% or rest"))
    }
}

/// As `lsblk` writes sizes, `G` is GiB. `GB` is decimal.
fn mebibytes(text: &str) -> Option<i64> {
    let (number, unit) = text.split_at_checked(text.find(['M', 'G', 'T'])?)?;
    let (letter, suffix) = unit.split_at_checked(1)?;
    let base: u128 = match suffix {
        "" | "I" | "IB" => 1024,
        "B" => 1000,
        _ => return None,
    };
    let power = u32::try_from("MGT".find(letter)?).ok()? + 2;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if whole.len() > 7 || fraction.len() > 3 {
        return None;
    }
    let thousandths: u128 = format!("{whole}{fraction:0<3}").parse().ok()?;
    i64::try_from((thousandths * base.pow(power) / 1000).div_ceil(1 << 20)).ok()
}

/// A size that depends on the space of a group: what its smallest disk has for the volumes.
///
/// The machine calculates it too, in `common/storage-size`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct PlannedSize {
    /// It is negative where other volumes come first.
    pub fixed: i64,
    /// Of the space. It is above 100 if the volume is on an array that is larger than one disk.
    pub percent: i64,
}

impl PlannedSize {
    /// This size, rounded up.
    pub(super) fn fixed(mebibytes: i64) -> Self {
        Self {
            fixed: divide_up(mebibytes, GRAIN) * GRAIN,
            percent: 0,
        }
    }

    /// The size in a group with this space.
    pub fn in_space(self, space: i64) -> i64 {
        if self.percent == 0 {
            return self.fixed;
        }
        (self.fixed + self.percent.saturating_mul(space) / 100) / GRAIN * GRAIN
    }

    /// The least space in which it is at least this large. None if no space is enough.
    pub(super) fn space_for(self, least: i64) -> Option<i64> {
        let lacking = Self::fixed(least).fixed - self.fixed;
        match self.percent {
            _ if lacking <= 0 => Some(0),
            0 => None,
            percent => Some(divide_up(lacking * 100, percent)),
        }
    }
}

/// The sizes of some volumes, and of what is left after those that are not [`VolumeSize::Rest`].
pub(super) struct Division {
    pub sizes: Vec<PlannedSize>,
    pub rest: PlannedSize,
}

/// Divides `disks` times the space, less an overhead.
pub(super) fn divide(wanted: &[VolumeSize], disks: i64, overhead: i64) -> Division {
    let share = |percent: i64| PlannedSize {
        fixed: -divide_up(overhead * percent, 100),
        percent: percent * disks,
    };
    let (mut fixed, mut percent) = (0, 0);
    for size in wanted {
        match *size {
            VolumeSize::Fixed(mebibytes) => fixed += PlannedSize::fixed(mebibytes).fixed,
            VolumeSize::Share(share) => percent += share,
            VolumeSize::Rest => {}
        }
    }
    let mut rest = share(100 - percent);
    rest.fixed -= fixed;
    let sizes = wanted.iter().map(|size| match *size {
        VolumeSize::Fixed(mebibytes) => PlannedSize::fixed(mebibytes),
        VolumeSize::Share(percent) => share(percent),
        VolumeSize::Rest => rest,
    });
    Division {
        sizes: sizes.collect(),
        rest,
    }
}

/// For numbers that are not negative.
pub(super) fn divide_up(number: i64, divisor: i64) -> i64 {
    (number + divisor - 1) / divisor
}
