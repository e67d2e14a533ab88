//! The lifecycle of machines: what is on their disks, maintenance, retirement, and the secrets of deleted ones.

use muster_model::access::{Scope, Verb};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::bulk::{Bulk, BulkResult};
use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, get, post};
use crate::machines::UUID;
pub use crate::plan::{PlannedEffect, PlannedMachine};
use crate::values::{Page, Time};

/// Why a request for many machines skips one.
pub const IN_MAINTENANCE: &str = "it is in maintenance";

endpoints! {
    /// Start or end the maintenance of the machines that a selector chooses, at most 256 in one call.
    pub const BULK_MAINTAIN_MACHINES: Endpoint<BulkResult, Bulk<MaintainAll>> =
        post("/bulk/machines/maintenance", OfKind(Verb::Write)).dry(Dry::OwnAnswer);
    /// Retire the machines that a selector chooses, at most 256 in one call.
    pub const BULK_RETIRE_MACHINES: Endpoint<BulkResult, Bulk<RetireAll>> =
        post("/bulk/machines/retire", OfKind(Verb::Write)).dry(Dry::OwnAnswer);
    /// The machines that are in maintenance or retired, unless this condition asks for them. A client that acts on the matches one by one skips these.
    pub const LIST_SKIPPED_MACHINES: Endpoint<Page<PlannedMachine>, (), SkippedQuery> =
        get("/skipped-machines", Permission(Verb::Read, Scope::MACHINES));
    /// The passphrases that may open the disks of a machine, the last used first, also while the secrets of a deleted machine are
    /// kept. This is in the audit log.
    pub const LIST_DISK_PASSPHRASES: Endpoint<Page<DiskPassphrase>> = get("/machines/{key}/passphrases", OfKind(Verb::Secrets));
    /// The deleted machines whose secrets are still kept. The answer has only the names of the secrets.
    pub const LIST_DELETED_SECRETS: Endpoint<Page<DeletedSecrets>> = get("/deleted-secrets", Permission(Verb::Read, Scope::MACHINES));
    /// Delete the kept secrets of deleted machines for good. The answer lists them.
    pub const PURGE_DELETED_SECRETS: Endpoint<Page<DeletedSecrets>, SecretPurge> =
        post("/deleted-secrets/purge", Permission(Verb::Delete, Scope::MACHINES)).dry(Dry::OwnAnswer).refuses(&[404]);
}

/// A request to start or end maintenance.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"end": true}))]
#[serde(deny_unknown_fields)]
pub struct MaintainAll {
    /// Why it starts, on one line. The holder of a machine can read it.
    #[serde(default)]
    pub reason: String,
    /// End it.
    #[serde(default)]
    pub end: bool,
}

/// A request to retire machines. They finish their claims, and get no new ones.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"undo": true}))]
#[serde(deny_unknown_fields)]
pub struct RetireAll {
    /// Why, on one line. The holder of a machine can read it.
    #[serde(default)]
    pub reason: String,
    /// Put them back into service.
    #[serde(default)]
    pub undo: bool,
}

/// Deleted machines whose secrets are no longer needed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"machines": ["m1"]}))]
#[serde(deny_unknown_fields)]
pub struct SecretPurge {
    /// The names or UUIDs that they had.
    pub machines: Vec<String>,
}

words! {
    /// What the disks of an OS have.
    pub enum DiskContents {
        Unknown = "unknown", Erased = "erased", PartlyWritten = "partly_written", Os = "os", Cleared = "cleared",
    }
}

words! {
    /// What a single disk has.
    pub enum SingleDiskContents from muster_model::DiskContents {
        Unknown = "unknown", Erased = "erased", PartlyWritten = "partly_written", Os = "os", Data = "data",
        Cleared = "cleared",
    }
}

words! {
    /// How an OS opens its encrypted volumes at a boot.
    pub enum DiskUnlock from muster_model::DiskUnlock {
        Passphrase = "passphrase", Automatic = "automatic",
    }
}

queries! {
    /// The selector of an action.
    pub struct SkippedQuery {
        /// Its condition, as in a search.
        pub r#where: Option<String> = "labels.rack=r1",
    }
}

words! {
    /// What the status of a machine does not say about its boot or job.
    pub enum StatusFlag {
        Stuck = "stuck", Suspended = "suspended", Late = "late", Asking = "asking", Waiting = "waiting",
        Working = "working", Queued = "queued", Broken = "broken",
    }
}

answers! {
    /// What is on the disks of a machine's OS.
    pub struct DiskState {
        /// What it has.
        pub contents: DiskContents,
        /// The bootenv whose installer has written it.
        pub bootenv: Option<String> = "debian",
        /// What people call its OS, if the name of the bootenv does not say it.
        pub title?: Option<String> = "Debian 12",
        /// The medium from which its OS was installed.
        pub medium?: Option<String> = "image",
        /// The version that the medium had then.
        pub medium_version?: Option<String> = "12.9",
        /// How its OS opens its encrypted volumes, if it is known to have any.
        pub unlock?: Option<DiskUnlock>,
        /// Since when.
        pub since: Option<Time>,
    }

    /// The last diskless boot of a machine.
    pub struct DisklessOs {
        /// The bootenv that it has booted.
        pub bootenv: String = "diskless",
        /// What people call the OS, with its version.
        pub title: String = "compute:12@3f2a9c1b77de",
        /// The medium from which it has booted.
        pub medium: Option<String> = "diskless",
        /// The version that the medium had then.
        pub medium_version: Option<String> = "compute:12@3f2a9c1b77de",
        /// Whether a reboot would give it the same image.
        pub current: bool = true,
        /// When it has reported.
        pub since: Time,
        /// Why the OS has not started.
        pub failure: Option<String> = "too little memory",
    }

    /// What is on one disk of a machine.
    pub struct SingleDisk {
        /// Its serial.
        pub serial: String = "S4EVNX0N",
        /// What it has.
        pub contents: SingleDiskContents,
        /// The bootenv whose installer has written it.
        pub bootenv: Option<String> = "debian",
        /// What people call its OS, if the name of the bootenv does not say it.
        pub title?: Option<String> = "Debian 12",
        /// Since when.
        pub since: Option<Time>,
        /// Whether the last install has chosen it for the OS.
        #[serde(rename = "system")]
        pub os: bool = true,
        /// Whether a storage layout keeps its data.
        pub kept: bool = false,
    }

    /// A passphrase that an install of a machine has got.
    pub struct DiskPassphrase {
        /// Its value, or `<secure>` without the permission `secrets` on the object that it has come from.
        pub passphrase: String = "seven-green-herons",
        /// Where it was set.
        pub from: String = "profile db",
        /// The serials of the disks that it may open. Null if that can be any disk.
        pub disks: Option<Vec<String>> = ["S4EVNX0N"],
        /// When an install has last got it.
        pub since: Time,
    }

    /// Who has taken a machine out of service.
    pub struct ServiceNote {
        /// Why. Can be empty.
        pub reason: String = "DIMM A3 has failed",
        /// When.
        pub at: Time,
        /// The user.
        pub by: String = "admin",
    }

    /// The secrets that are kept of a deleted machine.
    pub struct DeletedSecrets {
        /// The name that it had.
        pub machine: String = "m1",
        /// The UUID that it had.
        pub uuid: String = UUID,
        /// The fields that had them.
        pub secrets: Vec<String> = ["bmc.password", "params.install-passphrase"],
        /// When it was deleted.
        pub deleted_at: Time,
        /// When the secrets are purged.
        pub kept_until: Time,
    }
}
