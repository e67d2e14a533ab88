//! Keeps the resources that a check reads, and makes a copy that can go into a bug report. The copy has only the
//! properties that Muster uses, so what a vendor adds cannot leak.

mod aliases;

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{BmcProblem, is_bios_password};
use serde_json::{Map, Value, json};

use super::client::FoundResource;
use super::quirks::Quirks;
use super::{ROOT, Redfish, items, linked, nonsense, path_of};
use aliases::Aliases;

/// The most bytes of all resources. An attribute registry has a few MiB, and the rest less than one.
const BYTES_MAX: usize = 16 << 20;

/// Properties that are links. Their hosts are dropped.
const LINKS: &str = "@odata.id @odata.nextLink Members@odata.nextLink @Redfish.ActionInfo target Uri MultipartHttpPushUri";

/// Properties that describe a product, although they can look like a serial or an IP address.
const PRODUCT: &str =
    "Vendor Manufacturer Model Version BiosVersion FirmwareVersion RedfishVersion";

/// The other properties that are kept.
const KEPT: &str = "
    @odata.type Id Members Links Oem Systems Managers Chassis ManagedBy ComputerSystems
    Actions #ComputerSystem.Reset #UpdateService.SimpleUpdate #VirtualMedia.InsertMedia #VirtualMedia.EjectMedia
    Parameters Required DataType AllowableValues ResetType TransferProtocol TransferProtocolType TransferMethod
    PowerState Boot BootSourceOverrideEnabled BootSourceOverrideMode BootSourceOverrideTarget BootProgress LastState
    Status State Health HealthRollup MemorySummary ProcessorSummary IndicatorLED LocationIndicatorActive
    LogServices Entries LogEntryType Messages MessageId Severity MessageSeverity
    UpdateService ServiceEnabled FirmwareInventory SoftwareInventory MaxImageSizeBytes
    Bios Attributes @Redfish.Settings SettingsObject SupportedApplyTimes
    AttributeRegistry Registries Location Language RegistryEntries AttributeName Type ReadOnly Value ValueName
    ValueDisplayName LowerBound UpperBound MinLength MaxLength Dependencies Dependency MapToAttribute
    AccountService Accounts MaxPasswordLength PasswordExpirationDays PasswordExpirationPeriodDays
    MinimumPasswordChangeIntervalHours
    VirtualMedia MediaTypes Inserted ConnectedVia
    SerialConsole ConnectTypesSupported NetworkProtocol IPMI SSH ProtocolEnabled";

/// BIOS values that are kept even if no registry lists them.
const PLAIN_VALUES: &str = "Enabled Disabled On Off Auto Uefi UEFI Legacy";

fn has_word(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}

/// The resources, by the paths that were asked for.
#[derive(Default)]
pub struct Recording {
    resources: BTreeMap<String, FoundResource>,
    bytes: usize,
}

impl Recording {
    pub fn get(&self, path: &str) -> Option<&FoundResource> {
        self.resources.get(path)
    }

    pub fn add(&mut self, path: &str, found: &FoundResource) -> Result<(), BmcProblem> {
        self.bytes += path.len() + found.answer.body.to_string().len();
        if self.bytes > BYTES_MAX {
            return Err(nonsense(format!(
                "its resources have more than {} MiB",
                BYTES_MAX >> 20
            )));
        }
        self.resources.insert(path.to_owned(), found.clone());
        Ok(())
    }
}

/// Copies what may be published.
struct Filter<'a> {
    properties: BTreeSet<&'a str>,
    /// The values that a BIOS offers. Any other text was typed by somebody, or names the machine.
    choices: BTreeSet<&'a str>,
    aliases: Aliases,
}

impl<'a> Filter<'a> {
    fn new(bodies: &'a Map<String, Value>, quirks: &'a Quirks, aliases: Aliases) -> Self {
        let pointers = [
            quirks.post_state.as_ref().map(|state| &state.path),
            quirks.update_state.as_ref().map(|state| &state.path),
            quirks.media_switch.as_ref(),
        ];
        let of_vendor = pointers
            .into_iter()
            .flatten()
            .flat_map(|pointer| pointer.split('/'));
        let standard = [LINKS, PRODUCT, KEPT]
            .into_iter()
            .flat_map(str::split_whitespace);
        let choices = bodies
            .values()
            .flat_map(|body| items(&body["RegistryEntries"]["Attributes"]))
            .flat_map(|entry| items(&entry["Value"]))
            .flat_map(|choice| [&choice["ValueName"], &choice["ValueDisplayName"]])
            .filter_map(Value::as_str);
        Self {
            properties: standard.chain(of_vendor).collect(),
            choices: choices.chain(PLAIN_VALUES.split(' ')).collect(),
            aliases,
        }
    }

    /// `key` is the property that has this value.
    fn copy(&mut self, key: &str, value: &Value) -> Value {
        match value {
            Value::Object(settings) if key == "Attributes" => self.copy_settings(settings),
            Value::Object(object) => self.copy_object(key, object),
            Value::Array(list) => list.iter().map(|item| self.copy(key, item)).collect(),
            Value::String(link) if has_word(LINKS, key) => path_of(link)
                .map(|path| self.aliases.hide_all(&path))
                .into(),
            Value::String(text) if has_word(PRODUCT, key) => self.aliases.hide_known(text).into(),
            Value::String(text) => self.aliases.hide_all(text).into(),
            Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
        }
    }

    fn copy_object(&mut self, parent: &str, object: &Map<String, Value>) -> Value {
        let mut copy = Map::new();
        for (key, value) in object {
            let is_kept = match key.trim_end_matches("@Redfish.AllowableValues") {
                _ if parent == "Oem" => value.is_object(),
                // People name systems and chassis, but not parameters or firmware.
                "Name" => {
                    parent == "Parameters"
                        || object.contains_key("Version") && !object.contains_key("ChassisType")
                }
                "Location" => value.is_array(),
                property => self.properties.contains(property),
            };
            if is_kept {
                copy.insert(key.clone(), self.copy(key, value));
            }
        }
        copy.into()
    }

    fn copy_settings(&mut self, settings: &Map<String, Value>) -> Value {
        let mut copy = Map::new();
        for (name, value) in settings.iter().filter(|(name, _)| !is_bios_password(name)) {
            let value = match value {
                Value::String(text) if self.choices.contains(text.as_str()) => {
                    self.aliases.hide_all(text).into()
                }
                Value::String(_) => "".into(),
                // A larger number could be a serial or an address.
                Value::Number(number) => number
                    .as_u64()
                    .filter(|number| *number <= 0xffff)
                    .unwrap_or(0)
                    .into(),
                Value::Bool(_) => value.clone(),
                Value::Null | Value::Array(_) | Value::Object(_) => Value::Null,
            };
            copy.insert(self.aliases.hide_all(name), value);
        }
        copy.into()
    }
}

impl Redfish {
    pub fn start_recording(&mut self) {
        self.root = Value::Null;
        self.client.recording = Some(Recording::default());
    }

    /// The resources that were read, without secrets, serials or addresses.
    pub fn finish_recording(&mut self) -> Map<String, Value> {
        let read = self.client.recording.take().unwrap_or_default().resources;
        let mut bodies = Map::from_iter(
            read.into_iter()
                .map(|(path, found)| (path, found.answer.body)),
        );
        // The copy must lead to this system, also if the address of the BMC has chosen it.
        if let Some(system) = &self.client.target.shortcuts.system {
            let list = linked(&self.root["Systems"]).unwrap_or_else(|| format!("{ROOT}Systems"));
            bodies.insert(list, json!({"Members": [{"@odata.id": system}]}));
        }
        let Some(aliases) = Aliases::new(&bodies, &self.client.target) else {
            return Map::new();
        };
        let quirks = self.known_quirks();
        let mut filter = Filter::new(&bodies, &quirks, aliases);
        bodies
            .iter()
            .map(|(path, body)| (filter.aliases.hide_all(path), filter.copy("", body)))
            .collect()
    }
}
