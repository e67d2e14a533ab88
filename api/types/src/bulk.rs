//! Changes of many objects that a selector chooses. Each object has its own write and its own outcome.

use std::borrow::Cow;
use std::collections::BTreeSet;

use muster_model::access::Verb::{Delete, Firmware, Install, Power, Raid, RotatePassword, Write};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Dry, Endpoint, post};
use crate::machines::LabelChanges;
use crate::objects::is_kind;
use crate::plan::PlannedMachine;
use crate::resource::Resource;
use crate::schema::{add_required, named};
use crate::values::REVISION;
use crate::writes::{Difference, ProblemCode, Told};

endpoints! {
    /// Patch the {all} that a selector chooses, at most 256 in one call.
    pub const BULK_PATCH: Endpoint<BulkResult, Bulk<PatchAll>> =
        post("/bulk/{all}/patch", OfKind(Write)).for_each(is_kind, "bulk_patch_{all}").dry(Dry::OwnAnswer).with_trial();
    /// Delete the {all} that a selector chooses, at most 256 in one call.
    pub const BULK_DELETE: Endpoint<BulkResult, Bulk<DeleteAll>> =
        post("/bulk/{all}/delete", OfKind(Delete)).for_each(|it| it != Resource::Nodes, "bulk_delete_{all}").dry(Dry::OwnAnswer).with_trial();
    /// Install the machines that a selector chooses, at most 256 in one call.
    pub const BULK_INSTALL_MACHINES: Endpoint<BulkResult, Bulk<InstallAll>> =
        post("/bulk/machines/install", OfKind(Install)).dry(Dry::OwnAnswer).with_trial();
    /// Switch the machines that a selector chooses, at most 256 in one call.
    pub const BULK_POWER_MACHINES: Endpoint<BulkResult, Bulk<PowerAll>> = post("/bulk/machines/power", OfKind(Power)).dry(Dry::OwnAnswer);
    /// Apply the wanted BIOS settings of the machines that a selector chooses, at most 256 in one call.
    pub const BULK_BIOS_MACHINES: Endpoint<BulkResult, Bulk<BiosAll>> = post("/bulk/machines/bios", OfKind(Firmware)).dry(Dry::OwnAnswer);
    /// Give the BMCs of the machines that a selector chooses new passwords, at most 256 in one call.
    pub const BULK_ROTATE_PASSWORD_MACHINES: Endpoint<BulkResult, Bulk<RotatePasswordAll>> =
        post("/bulk/machines/rotate-password", OfKind(RotatePassword)).dry(Dry::OwnAnswer);
    /// Give the machines that a selector chooses their RAID volumes, at most 256 in one call.
    pub const BULK_RAID_MACHINES: Endpoint<BulkResult, Bulk<RaidAll>> = post("/bulk/machines/raid", OfKind(Raid)).dry(Dry::OwnAnswer);
    /// Update firmware on the machines that a selector chooses, at most 256 in one call.
    pub const BULK_FIRMWARE_MACHINES: Endpoint<BulkResult, Bulk<FirmwareAll>> =
        post("/bulk/machines/firmware", OfKind(Firmware)).dry(Dry::OwnAnswer);
    /// Label the machines that a selector chooses, at most 256 in one call.
    pub const BULK_LABEL_MACHINES: Endpoint<BulkResult, Bulk<LabelAll>> =
        post("/bulk/machines/label", OfKind(Write)).dry(Dry::OwnAnswer);
}

/// A change, and the objects that it is for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Bulk<T> {
    /// The objects.
    pub select: Selector,
    /// The change.
    #[serde(flatten)]
    pub change: T,
}

impl<T: JsonSchema> JsonSchema for Bulk<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("KINDBulk{}", T::schema_name().trim_end_matches("All")).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = T::json_schema(generator).to_value();
        add_required(&mut schema, "select", named("Selector"));
        schema.try_into().unwrap_or_default()
    }
}

/// Which objects to change. Give `where`, `label` or `keys`. If you give several, all of them must be true.
/// `where` and `label` skip machines in maintenance, unless `where` asks for them, as `status=maintenance` does.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Selector {
    /// Only objects that meet this condition, as in a search.
    pub r#where: Option<String>,
    /// Only machines with these labels, as in `rack=r[1-3],!spare`. Put a value with commas or brackets in quotes.
    pub label: Option<String>,
    /// Only the objects with these keys, at most 256.
    pub keys: Option<BTreeSet<String>>,
    /// Skip the objects up to this one: `next` of the previous answer.
    pub after: Option<String>,
}

/// A patch for many objects.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PatchAll {
    /// A merge patch.
    pub patch: Value,
}

schema!(PatchAll, "PatchAll", inline: true, json_schema!({
    "type": "object", "additionalProperties": false, "properties": {"patch": named("KINDPatch")}, "required": ["patch"],
    "examples": [{"patch": {"description": "Ask the lab team"}}],
}));

/// A request to delete many objects.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteAll {}

/// A request to install many machines.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"bootenv": "debian"}))]
#[serde(deny_unknown_fields)]
pub struct InstallAll {
    /// The bootenv that installs them.
    pub bootenv: String,
    /// How many times each one may boot the installer. Default: the setting `install_attempts`.
    pub attempts: Option<u32>,
    /// Also install machines that have an OS or other known data. Then go on with `after`, not with the same call.
    #[serde(default)]
    pub reinstall: bool,
    /// Also boot them from the network now, through their BMCs. This needs the permission `power`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power: bool,
    /// As `power`, but from an iPXE ISO in the BMC's virtual drive, for networks without PXE.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub virtual_media: bool,
    /// With `power`: how many machines are booted at a time. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// With `power`: a name for these power actions, which share the limit. A machine gets one power action with this name,
    /// so the call can be repeated. Default: a new name for each call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<String>,
    /// Public SSH keys that can log in. They become the param `ssh_authorized_keys` of each machine. This needs the permission `write`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ssh_keys: Vec<String>,
    /// User data for the OS: text, base64, or gzip in base64. It becomes the param `user-data` of each machine, and is stored as a
    /// secret. This needs the permission `write`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_data: Option<String>,
}

/// A request to power many machines on or off.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"action": "on"}))]
#[serde(deny_unknown_fields)]
pub struct PowerAll {
    /// What to do.
    pub action: muster_model::PowerAction,
    /// How many machines are powered on or off at a time. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// A name for these power actions, which share the limit. A machine gets one power action with this name, so the call can be
    /// repeated. Default: a new name for each call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<String>,
}

/// A request to give many machines the BIOS settings of their param `bios-settings`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"at_once": 5}))]
#[serde(deny_unknown_fields)]
pub struct BiosAll {
    /// How many machines are worked on at a time. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// A name for these power actions, which share the limit. Default: a new name for each call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<String>,
}

/// A request to give the BMCs of many machines new passwords.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"at_once": 5}))]
#[serde(deny_unknown_fields)]
pub struct RotatePasswordAll {
    /// How many machines are worked on at a time. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// A name for these power actions, which share the limit. Default: a new name for each call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<String>,
}

/// A request to give many machines the volumes of their param `raid-volumes`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"at_once": 5}))]
#[serde(deny_unknown_fields)]
pub struct RaidAll {
    /// Also delete the volumes that are not wanted, and take drives that may have data. This needs the permission `install`.
    #[serde(default)]
    pub erase: bool,
    /// How many machines are worked on at a time. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// A name for these power actions, which share the limit. Default: a new name for each call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<String>,
}

/// A request to update firmware on many machines.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"update": {"artifact": "firmware/bios.bin", "component": "bios", "version": "2.4.1"}}))]
#[serde(deny_unknown_fields)]
pub struct FirmwareAll {
    /// The update.
    pub update: muster_model::FirmwareUpdate,
    /// How many machines are worked on at a time. Default: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// A name for these power actions, which share the limit. Default: a new name for each call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<String>,
}

/// Labels for many machines.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"labels": {"owner": "lab"}}))]
#[serde(deny_unknown_fields)]
pub struct LabelAll {
    /// The labels to set. A value of null removes the label.
    #[schemars(with = "std::collections::BTreeMap<String, Option<String>>")]
    pub labels: LabelChanges,
}

words! {
    /// What became of one object.
    pub enum Outcome as "What became of one object." { Done = "done", Unchanged = "unchanged", Refused = "refused", Left = "left" }
}

answers! {
    /// The result of one call that changes many objects.
    pub struct BulkResult {
        /// The first objects with each outcome.
        pub items: Vec<BulkItem>,
        /// How many were changed.
        pub done: usize = 12,
        /// How many were already as they should be.
        pub unchanged: usize = 0,
        /// How many could not be changed.
        pub refused: usize = 0,
        /// How many are left for the next call.
        pub left: usize = 0,
        /// Send this as `select.after` to skip those that are finished.
        pub next: Option<String> = "m1",
        /// The revision of the cluster after the call.
        pub revision: u64 = REVISION,
    }

    /// What became of one of many objects.
    pub struct BulkItem {
        /// Its key.
        pub key: String = "m1",
        /// What became of it.
        pub outcome: Outcome,
        /// Why it was not changed, for programs.
        pub code?: Option<ProblemCode>,
        /// Why it was not changed, for people.
        pub reason?: Option<String> = "macs: a machine needs at least one MAC",
        /// The part of `reason` that names a parameter or a flag.
        pub advice?: Option<String> = ", or repeat the write with force",
        /// In a dry run: what would change.
        pub changes?: Option<Vec<Difference>>,
        /// What an install does to its disk, or why a request skips it.
        pub plan?: Option<PlannedMachine>,
        /// Warnings and the trial.
        #[serde(flatten)]
        pub told: Told,
    }
}
