//! Refuses a new password in `bios-settings` where it cannot be encrypted. One that is stored already may stay.

use muster_input::secrets::names::{has_password_setting, is_password_setting};
use muster_storage::State;
use muster_storage::model::{BIOS_PARAM, HIDDEN, Listed as _, Object, Param, is_bios_password};
use muster_types::Problem;
use serde_json::Value;

use super::check::{FoundProblem, step_params};

const UNENCRYPTED: &str =
    "has a password that would be stored unencrypted; remove it, or move it into a secure param";

/// Checks a param of a claim or a job. These are encrypted as a whole, or not at all.
pub fn check_bios_passwords(state: &State, name: &str, value: &Value) -> Result<(), Problem> {
    if name != BIOS_PARAM || state.is_secure(name) {
        return Ok(());
    }
    match passwords_in(&format!("params.{name}"), value, false).first() {
        Some((field, _)) => Err(Problem::invalid(field, UNENCRYPTED)),
        None => Ok(()),
    }
}

/// Checks objects that are written together.
pub(super) fn check(state: &State, objects: &[Object]) -> Vec<FoundProblem> {
    let mut declared = objects.iter().filter_map(Param::of);
    let declared = declared.rfind(|param| param.name == BIOS_PARAM);
    if declared.map_or_else(|| state.is_secure(BIOS_PARAM), |param| param.secure) {
        return Vec::new();
    }
    let problem = |object: &Object| {
        let found = unencrypted(object);
        found.first()?;
        let stored = state.object(object.kind(), &object.key());
        let known = stored.map_or_else(Vec::new, |record| unencrypted(&record.object));
        let is_new = |password: &Value| known.iter().all(|(_, known)| *known != password);
        let (field, _) = found.iter().find(|(_, password)| is_new(password))?;
        Some(Problem::invalid(field, UNENCRYPTED))
    };
    let numbered = objects.iter().enumerate();
    numbered
        .filter_map(|(index, object)| Some((index, problem(object)?)))
        .collect()
}

/// The passwords that `seal` leaves in plain text, each with its field.
fn unencrypted(object: &Object) -> Vec<(String, &Value)> {
    let mut found = Vec::new();
    if let Some(settings) = object.params().and_then(|it| it.plain.get(BIOS_PARAM)) {
        found.extend(passwords_in(
            &format!("params.{BIOS_PARAM}"),
            settings,
            true,
        ));
    }
    let declared = Param::of(object).filter(|param| param.name == BIOS_PARAM);
    if let Some(settings) = declared.and_then(|param| param.default.as_ref()) {
        found.extend(passwords_in("default", settings, false));
    }
    for (field, name, settings) in step_params(object) {
        if name == BIOS_PARAM {
            found.extend(passwords_in(&field, settings, false));
        }
    }
    found
}

/// With `is_sealed`, the settings at the top are left out that have the usual names of passwords.
fn passwords_in<'a>(field: &str, settings: &'a Value, is_sealed: bool) -> Vec<(String, &'a Value)> {
    let mut found = Vec::new();
    match settings {
        Value::String(text) if has_password_setting(text) => found.push(settings),
        _ => add_passwords(settings, is_sealed, &mut found),
    }
    let found = found.into_iter().filter(|password| **password != HIDDEN);
    found.map(|password| (field.to_owned(), password)).collect()
}

fn add_passwords<'a>(value: &'a Value, is_sealed: bool, found: &mut Vec<&'a Value>) {
    for item in value.as_array().into_iter().flatten() {
        add_passwords(item, false, found);
    }
    for (name, value) in value.as_object().into_iter().flatten() {
        if !is_password_setting(name, value) {
            add_passwords(value, false, found);
        } else if !(is_sealed && is_bios_password(name)) {
            found.push(value);
        }
    }
}
