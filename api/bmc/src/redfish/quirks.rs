//! What one vendor's controllers need, from `quirks.yaml`.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::Value;

static ALL: LazyLock<Vec<Quirks>> = LazyLock::new(|| read().unwrap_or_default());

/// An entry of the file, or the sum of those that fit a controller.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Quirks {
    vendor: String,
    model: String,
    source: String,
    /// What a request for a boot from the network says about BIOS and UEFI.
    pub boot_mode: Option<BootMode>,
    /// Words by which an error says that the request may be repeated later.
    pub busy: Vec<String>,
    /// The settings object, below the system.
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

/// By default, a request names UEFI if the machine is known to have it, and else repeats the mode of the controller.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BootMode {
    /// It says nothing.
    Omit,
    /// It names the firmware that the machine has booted with.
    Firmware,
}

fn read() -> Option<Vec<Quirks>> {
    let list = muster_input::read::documents(include_bytes!("../../quirks.yaml"))
        .ok()?
        .pop()?;
    serde_json::from_value(list.into()).ok()
}

impl Quirks {
    /// Those of the controller with this service root and this system.
    pub fn of(root: &Value, system: &Value) -> Self {
        let lower = |value: &Value| value.as_str().unwrap_or_default().to_lowercase();
        let oem = [&root["Oem"], &system["Oem"]]
            .into_iter()
            .filter_map(Value::as_object)
            .flat_map(|it| it.keys());
        let vendors = Vec::from_iter(
            oem.map(|it| it.to_lowercase())
                .chain([&root["Vendor"], &system["Manufacturer"]].map(lower)),
        );
        let fits = |it: &&Self| {
            vendors
                .iter()
                .any(|vendor| vendor.starts_with(&it.vendor.to_lowercase()))
                && lower(&system["Model"]).contains(&it.model.to_lowercase())
        };
        ALL.iter()
            .filter(fits)
            .cloned()
            .fold(Self::default(), |sum, it| Self {
                boot_mode: sum.boot_mode.or(it.boot_mode),
                busy: [sum.busy, it.busy].concat(),
                settings: sum.settings.or(it.settings),
                reset_by_cycle_secs: sum.reset_by_cycle_secs.or(it.reset_by_cycle_secs),
                serial: sum.serial.or(it.serial),
                staged: [sum.staged, it.staged].concat(),
                cd_drive: sum.cd_drive.or(it.cd_drive),
                cd_target: sum.cd_target.or(it.cd_target),
                event_logs: [sum.event_logs, it.event_logs].concat(),
                spare_firmware: [sum.spare_firmware, it.spare_firmware].concat(),
                part_health: sum.part_health.or(it.part_health),
                post_state: sum.post_state.or(it.post_state),
                source: it.source,
                ..sum
            })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_quirk_has_a_vendor_and_a_source() {
        let all = super::read().unwrap_or_default();
        assert!(!all.is_empty(), "quirks.yaml cannot be read");
        assert!(
            all.iter()
                .all(|it| !it.vendor.is_empty() && !it.source.is_empty())
        );
    }
}
