//! Words for disks, so that the command line and the console say the same.

use muster_storage::model::layout::{DiskSelector, REMAINING_DISKS};
use muster_storage::model::{Disk, DiskContents, INSTALL_DISK, Inventory, Machine};
use muster_storage::{State, Timestamp};
use serde_json::Value;

const HOUR_SECS: u64 = 3600;
const DAY_SECS: u64 = 24 * HOUR_SECS;

/// The disks that the params of a machine choose for an install.
pub fn chosen(state: &State, machine: &Machine, bootenv: &str) -> String {
    let param = |name: &str| state.plain_param(Some(machine), name);
    let follows = |known| state.follows_choice(machine, known, param);
    if state.is_own_param(INSTALL_DISK) || !state.bootenv(bootenv).is_some_and(follows) {
        return "any of its disks, because the installer may choose them itself".to_owned();
    }
    let has_hook = param(state.layout_hook_param()).is_some_and(|hook| hook != "");
    let counted = |chosen: &DiskSelector| match chosen.count {
        1 => selector(&chosen.selector),
        count => format!("{} ({count} of them)", selector(&chosen.selector)),
    };
    let medium = state.medium_of(bootenv, Some(machine));
    let plan = state.storage_plan(Some(machine), param, medium);
    let words: Vec<_> = match (plan, param(INSTALL_DISK)) {
        (Some(Ok(plan)), _) => {
            let erased = plan.groups.iter().filter(|group| !group.keep);
            erased.flat_map(|it| &it.selectors).map(counted).collect()
        }
        (Some(Err(_)), _) => return "no disk, because its storage layout is invalid".to_owned(),
        (None, None) if has_hook => {
            return "the only disk, or those that its layout hook chooses".to_owned();
        }
        (None, Some(Value::Array(disks))) => disks.iter().map(selector).collect(),
        (None, disk) => vec![selector(disk.unwrap_or(&Value::Null))],
    };
    words.join(" and ")
}

/// The disk that a selector of `install-disk` or of a layout asks for.
pub fn selector(selector: &Value) -> String {
    let text = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    let Some((field, value)) = selector.as_object().and_then(|fields| fields.iter().next()) else {
        return match selector {
            Value::Null => "the only disk".to_owned(),
            rest if rest == REMAINING_DISKS => "each remaining disk".to_owned(),
            path => format!("the disk {}", text(path)),
        };
    };
    let value = text(value);
    match field.as_str() {
        "size" => of_size(&value),
        "path" => format!("the disk {value}"),
        "model" => format!("a disk of the model {value}"),
        "wwn" => format!("the disk with the WWN {value}"),
        field => format!("the disk with the {field} {value}"),
    }
}

fn of_size(size: &str) -> String {
    if matches!(size, "smallest" | "largest") {
        return format!("the {size} disk");
    }
    let (bound, amount) = match (size.strip_prefix("<="), size.strip_prefix(">=")) {
        (Some(amount), _) => ("at most ", amount),
        (_, Some(amount)) => ("at least ", amount),
        _ => ("", size),
    };
    let number = amount.trim_end_matches(char::is_alphabetic);
    let unit = amount.strip_prefix(number).unwrap_or_default();
    format!("a disk of {bound}{} {unit}", number.trim())
}

/// What is known of the data on a disk. An install or an erase since the inventory knows better than that.
pub fn data_on(state: &State, inventory: &Inventory, disk: &Disk, now: Timestamp) -> String {
    let lifecycle = state.lifecycle(inventory.machine);
    let is_newer = |since: Option<Timestamp>| since > Some(inventory.seen_at);
    let known = lifecycle
        .disks
        .get(&disk.serial)
        .filter(|known| is_newer(known.since));
    // Muster could not tell which disks the install has taken.
    let may_be_written = is_newer(lifecycle.disk.since) && !lifecycle.disk.is_wiped();
    match known.map(|known| (known.contents, known)) {
        Some((DiskContents::Os, known)) => format!("has {}", known.os_title().unwrap_or("an OS")),
        Some((DiskContents::Erased, known)) => {
            format!("erased {}", age(known.since.unwrap_or(now), now))
        }
        Some((DiskContents::Cleared, known)) => {
            format!("cleared {}", age(known.since.unwrap_or(now), now))
        }
        Some((DiskContents::Data, _)) => "has volumes of its storage layout".to_owned(),
        None if disk.blank && !may_be_written => {
            format!("no data found {}", age(inventory.seen_at, now))
        }
        Some((DiskContents::PartlyWritten | DiskContents::Unknown, _)) | None => {
            "may have data".to_owned()
        }
    }
}

fn age(then: Timestamp, now: Timestamp) -> String {
    match now.secs_since(then) {
        secs if secs < 2 * HOUR_SECS => "in the last two hours".to_owned(),
        secs if secs < 2 * DAY_SECS => format!("{} hours ago", secs / HOUR_SECS),
        secs => format!("{} days ago", secs / DAY_SECS),
    }
}
