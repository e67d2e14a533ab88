//! What one vendor's BMCs need, from the site's settings and from `quirks.yaml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::{items, path_of};

/// The keys of an entry that are no quirks.
const HEADINGS: [&str; 3] = ["vendor", "model", "source"];

static BUILT_IN: LazyLock<Vec<Value>> = LazyLock::new(|| read().unwrap_or_default());

/// The sum of the entries that fit a BMC.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Quirks {
    /// What a request for a boot from the network says about BIOS and UEFI.
    pub boot_mode: Option<BootMode>,
    /// Words by which an error says that the request may be repeated later.
    pub busy: Vec<String>,
    /// The settings object, below the system or its BIOS.
    pub settings: Option<String>,
    /// The machine cannot be reset, and is switched off for this long instead.
    pub reset_by_cycle_secs: Option<u64>,
    /// The property of the system that has the serial on the label of the machine.
    pub serial: Option<String>,
    /// Words by which the latest message of a task says that it waits for a restart.
    pub staged: Vec<String>,
    /// A part of the path of the virtual drives that take a URL.
    pub cd_drive: Option<String>,
    /// The boot target of the virtual CD, where the system offers it.
    pub cd_target: Option<String>,
    /// The ids of hardware event logs, the best first.
    pub event_logs: Vec<String>,
    /// Lower-case words in the id or the name of firmware that does not run.
    pub spare_firmware: Vec<String>,
    /// Where the system has the health of more parts.
    pub part_health: Option<PartHealth>,
    /// Where the system reports its POST, besides `BootProgress`.
    pub post_state: Option<PostState>,
    /// Whether the health of the chassis is read too. By default it is if the system has no `HealthRollup`.
    pub chassis_health: Option<bool>,
    /// IPMI and SSH lead to the serial console, although the manager does not list them.
    pub unlisted_console: bool,
    /// Serial over LAN opens without a comparison of GUIDs.
    pub ignore_ipmi_guid: bool,
    /// Words by which a task that has stopped asks for a reset of the machine.
    pub needs_reset: Vec<String>,
    /// The path of the jobs that have the ids of tasks, and outlive them.
    pub jobs: Option<String>,
    /// Words in the name of a job that applies BIOS settings.
    pub bios_job: Vec<String>,
    /// The path of an action that deletes the job with a `JobID`.
    pub delete_job: Option<String>,
    /// BIOS values are not checked against the attribute registry.
    pub ignore_registry: bool,
    /// Where an update without a task is reported.
    pub update_state: Option<UpdateState>,
    /// In the id of firmware, what precedes the part that outlasts an update.
    pub id_separator: Option<String>,
    /// Lower-case starts of the id or the name of the BMC's own firmware.
    pub bmc_firmware: Vec<String>,
    /// A new BIOS needs a restart, and its task does not say so.
    pub bios_update_needs_restart: bool,
    /// The same, and the update is refused unless Muster can restart the machine.
    pub bios_update_needs_power_off: bool,
    /// Images are uploaded even if the BMC offers to fetch them.
    pub prefer_upload: bool,
    /// The parameters of an upload.
    pub upload: UploadParameters,
    /// The vendor's way to boot once from the virtual CD.
    pub cd_boot: Option<CdBoot>,
    /// A JSON pointer into the manager, to a property that is `Disabled` while virtual media are turned off.
    pub media_switch: Option<String>,
    /// Starts of the names of BIOS settings that always read as empty, each with the setting to use instead.
    pub write_only_settings: BTreeMap<String, String>,
    /// BIOS settings that the BIOS resets when it has acted on them, each as `NAME=VALUE`, or as `NAME` for all values.
    pub one_time_settings: Vec<String>,
    /// A regular expression for the names of the BIOS settings that are `Disabled` while PXE is off.
    pub pxe_settings: Option<String>,
    /// Where the system says that its POST has found all devices.
    pub devices_found: Option<PropertyValue>,
    /// Where a factory password is changed, if the BMC demands that and its account does not take it.
    pub forced_password: Option<ForcedPassword>,
    /// The request for a new volume has `Drives` outside `Links` first.
    pub drives_outside_links: bool,
    /// The property for the name of a new volume, if it is not `Name`.
    pub volume_name: Option<String>,
    /// Words in the name of a job that changes volumes.
    pub raid_job: Vec<String>,
    /// Where a storage resource says that its non-RAID disks are listed as RAID 0 volumes.
    pub enhanced_hba_mode: Option<PropertyValue>,
}

/// A value that a vendor's property can have.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PropertyValue {
    /// A JSON pointer into the resource.
    pub path: String,
    pub value: String,
}

/// An attribute that takes the first password of a user.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForcedPassword {
    pub user: String,
    /// The path of the resource.
    pub path: String,
    pub attribute: String,
}

/// A vendor's property for the state of an update. Any other value than these means that it runs.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UpdateState {
    /// A JSON pointer into the update service.
    pub path: String,
    /// The same, to the message of a failure.
    #[serde(default)]
    pub result: String,
    pub idle: String,
    pub completed: String,
    pub failed: String,
}

/// `UpdateParameters` for each kind of component.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct UploadParameters {
    pub bios: Map<String, Value>,
    pub bmc: Map<String, Value>,
    pub other: Map<String, Value>,
}

/// Attributes of the manager that take the place of a boot override.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CdBoot {
    /// Where they may be, below the manager.
    pub paths: Vec<String>,
    pub attributes: Map<String, Value>,
    /// Starts of the BMC versions with which the override works.
    #[serde(default)]
    pub except_versions: Vec<String>,
}

/// A vendor's property for the state of the POST.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PostState {
    /// A JSON pointer into the system.
    pub path: String,
    /// Its value during the POST.
    pub running: String,
    /// Its value afterwards.
    pub finished: String,
}

/// An object whose members have the health of parts. By default it is the system itself.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PartHealth {
    /// A JSON pointer into the system.
    pub path: String,
    /// Members whose names end with this are plain words, and have no `Status`.
    pub suffix: Option<String>,
    /// Members that stand for the whole machine.
    pub skip: Vec<String>,
}

/// Which request is tried first. By default, it names UEFI if the machine is known to have it, and else repeats the mode of the BMC.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BootMode {
    /// It says nothing.
    Omit,
    /// It names the firmware that the machine has booted with.
    Firmware,
}

fn read() -> Option<Vec<Value>> {
    let list = muster_input::read::documents(include_bytes!("../../quirks.yaml"))
        .ok()?
        .pop()?;
    serde_json::from_value(list.into()).ok()
}

/// Whether one of the words is anywhere in a value.
pub fn has_any(value: &Value, words: &[String]) -> bool {
    let text = value.to_string();
    words.iter().any(|word| text.contains(word.as_str()))
}

/// Checks the quirks of a site. The error names each entry that is wrong.
pub fn check_quirks(entries: &[Value]) -> Result<(), String> {
    let problems = Vec::from_iter(entries.iter().zip(1_usize..).filter_map(|(entry, number)| {
        Some(format!("entry {number}: {}", check_entry(entry).err()?))
    }));
    match problems.is_empty() {
        true => Ok(()),
        false => Err(problems.join("; ")),
    }
}

fn check_entry(entry: &Value) -> Result<(), String> {
    if !entry["vendor"].is_string() || !entry.get("model").is_none_or(Value::is_string) {
        return Err("it needs a `vendor`, and that and its `model` must be texts".to_owned());
    }
    let quirks = sum([entry]).map_err(|error| error.to_string())?;
    let mut words = [
        &quirks.busy,
        &quirks.staged,
        &quirks.needs_reset,
        &quirks.bios_job,
        &quirks.raid_job,
    ]
    .into_iter()
    .flatten();
    if words.any(|word| word.trim().is_empty()) {
        return Err("an empty word would fit every message".to_owned());
    }
    if let Some(Err(error)) = quirks.pxe_settings.as_deref().map(regex::Regex::new) {
        return Err(format!("`pxe_settings` is no regular expression: {error}"));
    }
    let of_password = quirks.forced_password.map(|forced| forced.path);
    let mut paths = [
        &quirks.settings,
        &quirks.jobs,
        &quirks.delete_job,
        &of_password,
    ]
    .into_iter()
    .flatten();
    match paths.find(|path| path_of(path).as_ref() != Some(*path)) {
        Some(path) => Err(format!("`{path}` must be a path that starts with /")),
        None => Ok(()),
    }
}

/// Lists are joined. Otherwise the first entry with a key decides, and null stands for the default.
fn sum<'a>(entries: impl IntoIterator<Item = &'a Value>) -> serde_json::Result<Quirks> {
    let mut sum = Map::new();
    for (key, value) in entries.into_iter().filter_map(Value::as_object).flatten() {
        match sum.get_mut(key) {
            Some(Value::Array(list)) => list.extend_from_slice(items(value)),
            Some(_) => {}
            None => {
                sum.insert(key.clone(), value.clone());
            }
        }
    }
    sum.retain(|key, value| !value.is_null() && !HEADINGS.contains(&key.as_str()));
    serde_json::from_value(sum.into())
}

fn lower(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_lowercase()
}

fn vendors(root: &Value, system: &Value) -> Vec<String> {
    let oem = [&root["Oem"], &system["Oem"]]
        .into_iter()
        .filter_map(Value::as_object)
        .flat_map(Map::keys);
    let mut vendors = Vec::from_iter(oem.map(|key| key.to_lowercase()));
    vendors.extend([&root["Vendor"], &system["Manufacturer"]].map(lower));
    // OpenBMC names itself in neither resource, but this is the id of its system.
    if system["Id"] == "system" {
        vendors.push("openbmc".to_owned());
    }
    // An iDRAC can leave `Manufacturer` blank.
    if system["Id"] == "System.Embedded.1" {
        vendors.push("dell".to_owned());
    }
    vendors
}

impl Quirks {
    /// Those of the BMC with this service root and this system. An entry of the site that this version cannot read is
    /// passed over.
    pub fn of(site: &[Value], root: &Value, system: &Value) -> Self {
        let (vendors, model) = (vendors(root, system), lower(&system["Model"]));
        let fits = |entry: &&Value| {
            let start = lower(&entry["vendor"]);
            vendors.iter().any(|vendor| vendor.starts_with(&start))
                && model.contains(&lower(&entry["model"]))
        };
        let site = site
            .iter()
            .filter(fits)
            .filter(|entry| check_entry(entry).is_ok());
        sum(site.chain(BUILT_IN.iter().filter(fits))).unwrap_or_default()
    }

    /// Whether an error says that the request may be repeated later.
    pub fn says_busy(&self, error: &Value) -> bool {
        has_any(error, &self.busy)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_quirk_has_a_vendor_and_a_source() {
        assert!(!BUILT_IN.is_empty(), "quirks.yaml cannot be read");
        assert_eq!(check_quirks(&BUILT_IN), Ok(()));
        assert!(
            BUILT_IN
                .iter()
                .all(|entry| entry["vendor"] != "" && entry["source"].is_string())
        );
    }

    #[test]
    fn a_site_replaces_extends_and_removes_quirks() {
        let site = [json!({"vendor": "dell", "cd_drive": "/2", "busy": ["Later"], "serial": null})];
        let quirks = Quirks::of(&site, &json!({"Vendor": "Dell"}), &Value::Null);
        assert_eq!(quirks.cd_drive.as_deref(), Some("/2"));
        assert!(quirks.says_busy(&json!("Later")) && quirks.says_busy(&json!("SYS518")));
        assert_eq!(quirks.serial, None);
    }
}
