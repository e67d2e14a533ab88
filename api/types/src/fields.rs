//! The fields that the cluster adds to objects, and how a path such as `labels.rack` finds a field.

use serde_json::Value;

/// Members that the cluster adds; ignored when they are sent back.
pub const ADDED: &[&str] = &[
    "revision",
    "created_at",
    "updated_at",
    "available",
    "problems",
    "holders",
    "missing",
    "total_bytes",
    "uploaded_at",
    "robot",
    "effective_roles",
    "roles_from",
    "valid_for",
    "valid_until",
    OWNED_BY,
    TRIAL,
    WARNINGS,
];

/// The content that a read-only object belongs to.
pub const OWNED_BY: &str = "owned_by";

/// Says in an apply that an object has only some of its fields, so that the others are not removed.
pub const PARTIAL: &str = "partial";

/// What people should know of what was written, in the answer to it.
pub const WARNINGS: &str = "warnings";

/// What came of trying out a write, in the answer to it.
pub const TRIAL: &str = "trial";

/// What is added to a machine that was ordered to be installed.
pub const INSTALL: &str = "install";

/// What is added to a machine that is locked.
pub const LOCKED: &str = "locked";

/// What is added to a machine that was offered to a pool.
pub const CLAIM: &str = "claim";

/// The state of a machine that has a BMC.
pub const POWER: &str = "power";

/// What a machine is made of.
pub const HARDWARE: &str = "hardware";

/// The hardware health and the event log of a machine that has a BMC.
pub const HEALTH: &str = "health";

/// The firmware versions of a machine that has a BMC.
pub const FIRMWARE: &str = "firmware";

/// The IPv6 addresses of a machine.
pub const ADDRESSES6: &str = "addresses6";

/// Who uses a machine.
pub const IN_USE: &str = "in_use";

/// Whether a machine has its bootenv from a job.
pub const BOOTENV_BY_JOB: &str = "bootenv_by_job";

/// The bootenv that an export gives a machine.
pub const CONFIGURED_BOOTENV: &str = "configured_bootenv";

/// Where a machine stands.
pub const STATUS: &str = "status";

/// Why it has that status.
pub const STATUS_REASON: &str = "status_reason";

/// What its status does not say about its boot or job.
pub const STATUS_FLAG: &str = "status_flag";

/// The steps of its boots, as permissions name them.
pub const TIMELINE: &str = "timeline";

/// What is on the disks of its OS.
pub const DISK: &str = "disk";

/// What is on each of its disks.
pub const DISKS: &str = "disks";

/// The diskless OS that it runs.
pub const DISKLESS: &str = "diskless";

/// The public SSH host keys of its OS.
pub const HOST_KEYS: &str = "host_keys";

/// All names by which it is called.
pub const NAMES: &str = "names";

/// Set while it is in maintenance.
pub const MAINTENANCE: &str = "maintenance";

/// Set if it is retired.
pub const RETIRED: &str = "retired";

/// Fields of a machine that follow from its leases, its install and what it reports. Answers have them only on request,
/// so that they neither change an ETag nor get into a file.
pub const DERIVED: [(&str, &str); 21] = [
    (
        "address",
        "The address that its name stands for: a leased one, or else a reserved one",
    ),
    (
        ADDRESSES6,
        "The addresses that its NICs have taken by DHCPv6, the one of its last boot first",
    ),
    ("phase", "The phase of its latest install"),
    (
        "last_seen",
        "When it last booted, reported or was given a lease",
    ),
    (POWER, "Whether it is on, and its latest power action"),
    (HEALTH, "Its hardware health, as its BMC reported it last"),
    (
        FIRMWARE,
        "Its firmware versions, as its BMC reported them last",
    ),
    (
        HARDWARE,
        "What it was made of when it last booted the discovery system",
    ),
    (
        IN_USE,
        "Who uses it: a claim, a pool, a job or a purpose. Empty if nobody does",
    ),
    (
        BOOTENV_BY_JOB,
        "Whether a step `boot` of its job or its release, or a diskless claim, has set its bootenv, which is then not configuration",
    ),
    (
        CONFIGURED_BOOTENV,
        "The bootenv that an export gives it: its own during a job, and `local` during an install, a diskless claim or a release",
    ),
    (STATUS, "Where it stands. Later versions may add values"),
    (STATUS_REASON, "Why it has its status, for people"),
    (
        STATUS_FLAG,
        "What its status does not say about its boot or job. Later versions may add values",
    ),
    (DISK, "What is on the disks of its OS"),
    (
        DISKS,
        "What is on each disk that an install or an erase has had",
    ),
    (
        DISKLESS,
        "Its last diskless boot, until it boots something else or is to boot its disk",
    ),
    (
        HOST_KEYS,
        "The public SSH host keys that its OS has reported",
    ),
    (MAINTENANCE, "Set while it is in maintenance"),
    (RETIRED, "Set if it is retired"),
    (
        NAMES,
        "All its names: its own, those of its OS, and those in the zones of the cluster",
    ),
];

/// The value at a path, or null. A path through a list gives a list, unless it has the number of one item.
pub fn lookup(value: &Value, path: &str) -> Value {
    match value {
        _ if path.is_empty() => value.clone(),
        Value::Object(fields) => splits(path)
            .find_map(|(name, rest)| Some(lookup(fields.get(name)?, rest)))
            .unwrap_or_default(),
        Value::Array(items) => {
            let (first, rest) = path.split_once('.').unwrap_or((path, ""));
            match first.parse::<usize>() {
                Ok(index) => items.get(index).map_or(Value::Null, |it| lookup(it, rest)),
                Err(_) => items
                    .iter()
                    .map(|it| lookup(it, path))
                    .filter(|it| !it.is_null())
                    .collect(),
            }
        }
        _ => Value::Null,
    }
}

/// The ways to read a path as a name and a rest, with the longest name first.
pub fn splits(path: &str) -> impl Iterator<Item = (&str, &str)> {
    let dots = path.rmatch_indices('.');
    let shorter = dots.filter_map(|(at, _)| path.get(..at).zip(path.get(at + 1..)));
    std::iter::once((path, "")).chain(shorter)
}
