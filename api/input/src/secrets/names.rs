//! Which names of settings, params and fields stand for secrets.

use muster_model::is_bios_password;
use serde_json::Value;

/// Parts of the names of secrets.
const LIKELY_PARTS: [&str; 5] = ["passw", "passphrase", "secret", "crypted", "private"];

/// The last words of such names.
const LIKELY_ENDINGS: [&str; 8] = [
    "pass",
    "pw",
    "pwd",
    "rootpw",
    "token",
    "key",
    "apikey",
    "activationkey",
];

/// Parts of names that harmless things have too.
const POSSIBLE_PARTS: [&str; 8] = [
    "token",
    "credential",
    "authorization",
    "sealed",
    "rootpw",
    "apikey",
    "_key",
    "-key",
];

/// The values of BIOS settings that are only about passwords.
const CHOICES: &str =
    "enabled disabled enable disable locked unlocked on off yes no setup always auto";

/// Whether a BIOS setting has a password, unlike `PasswordStatus: Locked` or `MinimumPasswordLength: 8`.
pub fn is_password_setting(name: &str, value: &Value) -> bool {
    let text = match value {
        Value::Null | Value::Bool(_) => return false,
        Value::String(text) => text.to_lowercase(),
        other => other.to_string(),
    };
    let is_choice = text.is_empty()
        || text.parse::<u8>().is_ok()
        || CHOICES.split(' ').any(|choice| choice == text);
    is_password_name(name) && !is_choice
}

/// The same for settings that were stored as one text.
pub fn has_password_setting(text: &str) -> bool {
    let mut words = text.split(|sign: char| !sign.is_alphanumeric());
    text.contains([':', '=']) && words.any(is_password_name)
}

/// `bios apply` does not refuse a name that only ends in `Pass`, because it may be that of another setting.
fn is_password_name(name: &str) -> bool {
    is_bios_password(name) || name.ends_with("Pass")
}

/// Whether an importer makes a secure param of a variable with this name.
pub fn is_likely_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    let last = name
        .rsplit(|sign: char| !sign.is_ascii_alphanumeric())
        .next();
    LIKELY_PARTS.iter().any(|part| name.contains(part))
        || last.is_some_and(|word| LIKELY_ENDINGS.contains(&word))
}

/// Whether a support bundle leaves out the value with this name. Events and findings have a harmless `key`.
pub(super) fn may_be_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let is_harmless = name.ends_with("_file")
        || name.ends_with("_min_length")
        || name.trim_start_matches([' ', '{', '"']) == "key";
    !is_harmless
        && (is_bios_password(&name)
            || is_likely_secret(&name)
            || POSSIBLE_PARTS.iter().any(|part| name.contains(part)))
}
