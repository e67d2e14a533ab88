//! User data is always a secret text. A value that is stored in plain text stays as it is until it changes, because
//! templates may read it as a map, and an unchanged file must apply to a locked machine.

use muster_input::user_data::UserData;
use muster_storage::State;
use muster_storage::model::{HIDDEN, MachineClaim, Object};
use muster_storage::state::{Kept, value_in};
use muster_types::Problem;
use serde_json::Value;

use super::check::FoundProblem;
use crate::cloud_config;

/// Reads the user data in this field. What cloud-init would ignore or fail on is refused, unless `is_stored` says
/// that this text is there already: giving it again changes nothing.
pub fn read_user_data(
    field: &str,
    given: &Value,
    is_stored: impl FnOnce(&Value) -> bool,
) -> Result<UserData, Problem> {
    let data =
        UserData::of_value(given).map_err(|error| Problem::invalid(field, error.to_string()))?;
    if !is_stored(&Value::from(data.text.as_str())) {
        cloud_config::check(&data).map_err(|faults| Problem::invalid(field, faults))?;
    }
    Ok(data)
}

/// Whether an object has user data to encrypt.
pub fn is_given(state: &State, object: &Object) -> bool {
    let given = value_in(object, MachineClaim::USER_DATA);
    let stored = || {
        let record = state.object(object.kind(), &object.key())?;
        value_in(&record.object, MachineClaim::USER_DATA)
    };
    matches!(given, Some(Kept::Plain(_))) && given != stored()
}

/// Refuses more user data where it cannot be encrypted. What is there may be replaced: if only the stored value were
/// accepted, anybody could test a guess of it without leaving a trace.
pub fn check(state: &State, objects: &[Object]) -> Vec<FoundProblem> {
    let problem = |object: &Object| {
        let field = match object {
            Object::Param(param) if !param.secure => "default",
            Object::Workflow(_) => "steps",
            _ => return None,
        };
        let stored = state.object(object.kind(), &object.key());
        let known = stored.map_or_else(Vec::new, |record| outside_params(&record.object));
        let given = outside_params(object);
        // An edited list of steps does not get its hidden values back.
        let is_lost = |it: &Value| it == HIDDEN && !known.contains(it);
        let is_new = given.len() > known.len() || given.iter().any(is_lost);
        let why = "user data is a secret, and would be stored here in plain text; set it with `muster params set user-data`";
        is_new.then(|| Problem::invalid(field, why))
    };
    let numbered = objects.iter().enumerate();
    numbered
        .filter_map(|(index, object)| Some((index, problem(object)?)))
        .collect()
}

fn outside_params(object: &Object) -> Vec<Value> {
    let mut object = object.clone();
    let values = object.user_data_outside_params().into_iter();
    values.map(std::mem::take).collect()
}
