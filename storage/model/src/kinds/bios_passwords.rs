//! Passwords in the param `bios-settings` are encrypted one by one, so the other settings can still be read and patched.
//! The map has [`HIDDEN`] in their place, and each is stored with the secure params of its object.

use serde_json::Value;

use crate::{BIOS_PARAM, HIDDEN};

/// The name under which the password in this setting is stored. No param has a space in its name.
pub fn sealed_name(setting: &str) -> String {
    format!("{BIOS_PARAM} {setting}")
}

/// The setting, if this is such a name.
pub fn setting_of(sealed_name: &str) -> Option<&str> {
    sealed_name.strip_prefix(BIOS_PARAM)?.strip_prefix(' ')
}

/// The param that an encrypted value is, or is a part of.
pub fn param_of(sealed_name: &str) -> &str {
    setting_of(sealed_name).map_or(sealed_name, |_| BIOS_PARAM)
}

/// The settings in a value of the param that have the placeholder.
pub fn hidden_in(value: Option<&Value>) -> impl Iterator<Item = &str> {
    let settings = value.and_then(Value::as_object).into_iter().flatten();
    settings
        .filter(|(_, value)| *value == HIDDEN)
        .map(|(setting, _)| setting.as_str())
}

/// Sets one setting in a value of the param.
pub fn insert(value: Option<&mut Value>, setting: &str, password: Value) {
    if let Some(Value::Object(settings)) = value {
        settings.insert(setting.to_owned(), password);
    }
}

/// Removes one setting from a value of the param.
pub fn remove(value: Option<&mut Value>, setting: &str) {
    if let Some(Value::Object(settings)) = value {
        settings.retain(|name, _| name != setting);
    }
}
