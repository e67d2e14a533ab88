//! Which disks the param `install-disk` means. The installer decides by `common/disks.sh`; this says it beforehand.

use std::ops::RangeInclusive;

use serde_json::Value;

use super::{Disk, Hardware};
use crate::listing;

/// The param that names the disks of an install.
pub const INSTALL_DISK: &str = "install-disk";

/// What an installer would do with the disks of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskChoice<'a> {
    /// It erases these.
    Erases(Vec<&'a Disk>),
    /// It stops, for this reason.
    Stops(String),
    /// Only the installer can tell.
    Unknown,
}

/// Finds the disks of a machine that selectors mean.
pub trait ChooseDisks {
    /// The disks that this value of the param chooses.
    fn choose_disks(&self, param: Option<&Value>) -> DiskChoice<'_>;

    /// Whether a selector is a name such as `/dev/sda`, which the kernel may give to a disk outside `chosen` at the next boot.
    fn may_mean_another_disk(&self, selector: &Value, chosen: &[&Disk]) -> bool;

    /// A problem, followed by some of the disks.
    fn with_disks(&self, problem: String) -> String;

    /// The disks that fit a selector. None if only the installer can tell.
    fn fitting(&self, item: &Value) -> Option<Vec<&Disk>>;
}

impl ChooseDisks for Hardware {
    fn choose_disks(&self, param: Option<&Value>) -> DiskChoice<'_> {
        let wanted = match param {
            Some(Value::Array(items)) => items.iter().collect(),
            one => vec![one.unwrap_or(&Value::Null)],
        };
        let mut chosen: Vec<&Disk> = Vec::new();
        for item in &wanted {
            let Some(fitting) = self.fitting(item) else {
                return DiskChoice::Unknown;
            };
            // The same size or model twice stands for a pair of equal disks.
            let needed = wanted.iter().filter(|other| *other == item).count();
            if fitting.len() < needed && !self.driverless.is_empty() {
                return DiskChoice::Unknown;
            }
            if fitting.len() != needed {
                return DiskChoice::Stops(why_not(self, item, fitting.len()));
            }
            chosen.extend(fitting);
        }
        chosen.sort_by_key(|it| &it.name);
        chosen.dedup();
        if let Some(why) = why_unusable(&chosen, &wanted) {
            return DiskChoice::Stops(why);
        }
        match chosen.len() == wanted.len() {
            true => DiskChoice::Erases(chosen),
            false => DiskChoice::Stops(format!(
                "both items of param `{INSTALL_DISK}` name the same disk"
            )),
        }
    }

    fn may_mean_another_disk(&self, selector: &Value, chosen: &[&Disk]) -> bool {
        let path = selector.get("path").unwrap_or(selector).as_str();
        let Some(name) = path.and_then(|path| path.strip_prefix("/dev/")) else {
            return false;
        };
        // The names of one driver begin alike: sd, vd, nvme.
        let has_same_driver = |disk: &Disk| disk.name.get(..2) == name.get(..2);
        self.disks
            .iter()
            .any(|disk| !disk.removable && has_same_driver(disk) && !chosen.contains(&disk))
    }

    fn with_disks(&self, problem: String) -> String {
        let disks = Vec::from_iter(self.disks.iter().take(8).map(Disk::to_string));
        match disks.is_empty() {
            true => problem,
            false => format!("{problem} (its disks: {})", disks.join("; ")),
        }
    }

    fn fitting(&self, item: &Value) -> Option<Vec<&Disk>> {
        let (key, value) = match item {
            Value::Null => ("any", item),
            Value::Object(fields) => fields
                .iter()
                .next()
                .map(|(key, value)| (key.as_str(), value))?,
            path => ("path", path),
        };
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        let spaced = |text: &str| text.to_ascii_lowercase().replace('_', " ");
        let fixed = || self.disks.iter().filter(|it| !it.removable);
        let sized = |size| fixed().filter(|it| Some(it.size_mb) == size).collect();
        Some(match (key, text.as_str()) {
            ("any", _) => fixed().collect(),
            ("path", path) => {
                let name = path.strip_prefix("/dev/").filter(|it| !it.contains('/'))?;
                fixed().filter(|it| it.name == name).collect()
            }
            // udev puts the model before the serial.
            ("serial", serial) => {
                let is_it = |it: &&Disk| {
                    it.serial == serial
                        || !it.serial.is_empty() && serial.ends_with(&format!("_{}", it.serial))
                };
                self.disks.iter().filter(is_it).collect()
            }
            ("wwn", wwn) => {
                let digits = wwn.rsplit(['.', 'x']).next()?;
                self.disks
                    .iter()
                    .filter(|it| it.wwn.eq_ignore_ascii_case(digits))
                    .collect()
            }
            ("model", model) => {
                let part = spaced(model.trim_matches('*').trim());
                let found = Vec::from_iter(fixed().filter(|it| spaced(&it.model).contains(&part)));
                // The kernel cuts the model of a SATA disk off, and udev knows the rest.
                if found.is_empty() && fixed().any(|it| it.model.len() == 16) {
                    return None;
                }
                found
            }
            ("size", "largest") => sized(fixed().map(|it| it.size_mb).max()),
            ("size", "smallest") => sized(fixed().map(|it| it.size_mb).min()),
            ("size", size) => {
                let sizes = megabytes(size)?;
                fixed().filter(|it| sizes.contains(&it.size_mb)).collect()
            }
            _ => return None,
        })
    }
}

fn why_not(hardware: &Hardware, item: &Value, count: usize) -> String {
    let problem = match (item, count) {
        (Value::Null, _) => {
            format!("it has {count} disks, and param `{INSTALL_DISK}` names none")
        }
        (_, 0) => format!("no disk fits {item} of param `{INSTALL_DISK}`"),
        _ => format!("{count} disks fit {item} of param `{INSTALL_DISK}`"),
    };
    hardware.with_disks(problem)
}

/// Only the installer can tell whether multipath holds a single path.
fn why_unusable(chosen: &[&Disk], wanted: &[&Value]) -> Option<String> {
    if let Some(why) = chosen.iter().find_map(|disk| disk.why_unusable()) {
        return Some(why);
    }
    let ([one, other], [first, second]) = (chosen, wanted) else {
        return None;
    };
    let is_same_name = first == second && first.get("size").or(first.get("model")).is_none();
    (one.is_same_device(other) || is_same_name)
        .then(|| format!("both items of param `{INSTALL_DISK}` name the same disk, or paths to it"))
}

/// The sizes that fit `480GB`, `447.1G` or `>=1TB`.
fn megabytes(text: &str) -> Option<RangeInclusive<u64>> {
    let text = text.to_ascii_uppercase().replace(',', ".");
    let amount = text.trim_start_matches(['<', '>', '=', ' ']);
    let (number, unit) = amount.split_at(amount.find(['M', 'G', 'T'])?);
    let power = "MGT".find(unit.get(..1)?)? as u32 + 2;
    let is_decimal = unit.get(1..) == Some("B");
    let each = if is_decimal { 1000_u128 } else { 1024 }.pow(power);
    let (whole, part) = number.trim().split_once('.').unwrap_or((number.trim(), ""));
    let thousandths: u64 = format!("{whole}{part:0<3}")
        .parse()
        .ok()
        .filter(|_| part.len() <= 3)?;
    let size = u128::from(thousandths) * each / 1000;
    // lsblk writes no B, and rounds to one decimal.
    let (margin, least) = match unit.contains('B') {
        true => (size / 100, size),
        false => (
            each / 20 + 1_000_000,
            size.saturating_sub(each / 20 + 1_000_000),
        ),
    };
    let whole = |bytes: u128| u64::try_from(bytes / 1_000_000).unwrap_or(u64::MAX);
    Some(match text.chars().next() {
        Some('>') => whole(least)..=u64::MAX,
        Some('<') => 0..=whole(size + margin),
        _ => whole(size.saturating_sub(margin))..=whole(size + margin),
    })
}

/// Names some disks in a message.
pub(crate) fn listed_serials<'a>(serials: impl IntoIterator<Item = &'a str>) -> String {
    listing::some_of(serials.into_iter().map(|serial| format!("`{serial}`")), 8)
}
