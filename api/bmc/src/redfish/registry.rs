//! Checks BIOS values against the attribute registry. Many registries are wrong in places, so a rule counts only if the
//! present value obeys it.

use muster_model::{BiosSettings, BmcProblem, printable};
use serde_json::Value;

use super::hardware::last_segment;
use super::{Redfish, items, linked, path_of, unsupported};

/// The `RegistryEntries` of a registry. Null if there is none, and then it refuses nothing.
pub struct Registry(Value);

/// Some BMCs use the display names as values.
fn unmet_choice(entry: &Value, present: &Value, wanted: &Value) -> Option<String> {
    let mut allowed = Vec::new();
    for column in ["ValueName", "ValueDisplayName"] {
        let names = Vec::from_iter(
            items(&entry["Value"])
                .iter()
                .filter_map(|choice| choice[column].as_str()),
        );
        if names.contains(&present.as_str()?) {
            allowed.push(names);
        }
    }
    let is_allowed = allowed.iter().flatten().any(|name| wanted == name);
    let names = allowed.first().filter(|_| !is_allowed)?;
    Some(format!("must be one of {}", printable(&names.join(", "))))
}

fn unmet_bounds(entry: &Value, present: &Value, wanted: &Value) -> Option<String> {
    let (least, most, unit) = match wanted {
        Value::String(_) => ("MinLength", "MaxLength", " characters long"),
        _ => ("LowerBound", "UpperBound", ""),
    };
    let size = |value: &Value| match value {
        Value::String(text) => i64::try_from(text.chars().count()).ok(),
        other => other.as_i64(),
    };
    let (least, most) = (entry[least].as_i64().unwrap_or(0), entry[most].as_i64()?);
    let range = least..=most;
    let is_unmet =
        least < most && range.contains(&size(present)?) && !range.contains(&size(wanted)?);
    is_unmet.then(|| format!("must be from {least} to {most}{unit}"))
}

impl Registry {
    pub fn is_empty(&self) -> bool {
        items(&self.0["Attributes"]).is_empty()
    }

    /// Another setting of the same request can make one writable.
    fn is_read_only(&self, entry: &Value) -> bool {
        let mut rules = items(&self.0["Dependencies"]).iter();
        entry["ReadOnly"] == true
            && !rules.any(|rule| rule["Dependency"]["MapToAttribute"] == entry["AttributeName"])
    }

    /// The error has no wanted values, because these come from params that a reader may not see.
    pub fn check(&self, changes: &BiosSettings, present: &Value) -> Result<(), BmcProblem> {
        let entries = items(&self.0["Attributes"]);
        let problems = Vec::from_iter(changes.iter().filter_map(|(name, wanted)| {
            let entry = entries
                .iter()
                .find(|entry| entry["AttributeName"] == *name)?;
            let problem = self
                .is_read_only(entry)
                .then(|| "is read-only".to_owned())
                .or_else(|| unmet_choice(entry, &present[name], wanted))
                .or_else(|| unmet_bounds(entry, &present[name], wanted))?;
            Some(format!("`{name}` {problem}"))
        }));
        match problems.is_empty() {
            true => Ok(()),
            false => Err(unsupported(format!(
                "{}, says the attribute registry of the BIOS; nothing was sent",
                problems.join("; ")
            ))),
        }
    }
}

impl Redfish {
    pub(super) async fn registry(&mut self, bios: &Value) -> Registry {
        let name = bios["AttributeRegistry"]
            .as_str()
            .unwrap_or("BiosAttributeRegistry");
        let file = match self.known_quirks().ignore_registry {
            true => Value::Null,
            false => self.read_registry(name).await.unwrap_or_default(),
        };
        Registry(file["RegistryEntries"].clone())
    }

    /// Many BMCs list the registry under another version than the BIOS names.
    async fn read_registry(&mut self, name: &str) -> Result<Value, BmcProblem> {
        let root = self.root().await?;
        let mut paths = self.client.members(linked(&root["Registries"])).await?;
        paths.retain(|path| last_segment(path).split('.').next() == name.split('.').next());
        if paths.len() > 1 {
            paths.retain(|path| last_segment(path) == name);
        }
        let listing = self.client.content(paths.pop()).await?;
        let places = items(&listing["Location"]);
        let english = places.iter().find(|place| {
            place["Language"]
                .as_str()
                .is_some_and(|language| language.starts_with("en"))
        });
        let path = english
            .or(places.first())
            .and_then(|place| path_of(place["Uri"].as_str()?));
        self.client.content(path).await
    }
}
