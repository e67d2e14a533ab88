//! Checks the values of params against their schemas: before a write, when an object is shown, and before a machine
//! gets a text.

mod certificates;
mod cost;
mod fitting;
mod references;
mod words;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use jsonschema::ValidationError;
use jsonschema::error::ValidationErrorKind as Kind;
use muster_input::params::{Fitted, fit, is_cut_hash, netplan};
use muster_input::read::{SMALL_ROOM, documents_within};
use muster_input::secrets;
use muster_storage::State;
use muster_storage::model::layout::{LAYOUT_FORMAT, StorageLayout};
use muster_storage::model::{
    BIOS_PARAM, HIDDEN, Listed as _, MachineClaim, Object, ObjectKind, Param, StoredRecord,
};
use parking_lot::Mutex;
use serde_json::Value;

use cost::Measured;
use fitting::FittingValues;
pub use words::type_in_words;

/// How many causes the refusal of one value names.
const CAUSES_MAX: usize = 10;

/// The problem of a secret that does not fit. It must not reveal more.
pub const UNFIT: &str = "does not fit its schema";

/// The declared params of a state at one moment. Cheap to take.
#[derive(Clone, Default)]
pub struct Declared(pub(crate) Vec<Arc<StoredRecord<Object>>>);

impl Declared {
    /// All declarations of `state`.
    pub fn of(state: &State) -> Self {
        Self(
            state
                .objects_after(ObjectKind::Param, None)
                .cloned()
                .collect(),
        )
    }

    /// Those of `state` with these names.
    pub fn named<'a>(state: &State, names: impl IntoIterator<Item = &'a String>) -> Self {
        let records = names
            .into_iter()
            .filter_map(|name| state.object(ObjectKind::Param, name));
        Self(records.cloned().collect())
    }

    /// Their schemas as they will be when these params are written, and the invalid ones among these.
    pub fn schemas_with(&self, written: &[&Param]) -> (Schemas, Vec<(String, String)>) {
        let last = BTreeMap::from_iter(written.iter().map(|param| (&param.name, *param)));
        let (new, invalid) = Schemas::of(last.values().copied());
        let mut schemas = self.schemas();
        schemas.0.retain(|name, _| !last.contains_key(name));
        schemas.0.extend(new.0);
        (schemas, invalid)
    }

    /// Their schemas, compiled.
    pub fn schemas(&self) -> Schemas {
        Schemas(self.0.iter().flat_map(compiled).collect())
    }
}

/// A declaration, and its schema if it has a valid one.
type Kept = (Weak<StoredRecord<Object>>, Schemas);

/// The schema of a declaration. It is compiled once, and kept while the declaration exists.
fn compiled(record: &Arc<StoredRecord<Object>>) -> BTreeMap<String, Arc<ParamCheck>> {
    // The weak pointer keeps other records from getting the same address.
    static KEPT: Mutex<BTreeMap<usize, Kept>> = Mutex::new(BTreeMap::new());
    let address = Arc::as_ptr(record).addr();
    if let Some((_, schemas)) = KEPT.lock().get(&address) {
        return schemas.0.clone();
    }
    let (schemas, _) = Schemas::of(Param::of(&record.object));
    let checks = schemas.0.clone();
    let mut kept = KEPT.lock();
    kept.retain(|_, (record, _)| record.strong_count() > 0);
    kept.insert(address, (Arc::downgrade(record), schemas));
    checks
}

/// Compiled schemas of params. An invalid schema is ignored.
#[derive(Default)]
pub struct Schemas(BTreeMap<String, Arc<ParamCheck>>);

struct ParamCheck {
    measured: Measured,
    secure: bool,
    /// What its schema says about good values, to add to a refusal.
    advice: String,
    fitting: FittingValues,
}

impl ParamCheck {
    /// A value in the form that the schema describes.
    fn normalized<'a>(&self, value: &'a Value) -> Cow<'a, Value> {
        match netplan::is_wanted_by(&self.measured.schema) {
            true => Cow::Owned(netplan::read(value)),
            false => Cow::Borrowed(value),
        }
    }
}

fn advice(param: &Param) -> String {
    let schema = param.schema.as_ref().unwrap_or(&Value::Null);
    match schema["examples"].get(0) {
        _ if schema["format"] == "crypt" => {
            format!(
                "; it takes the hash of a password, which `muster params set {} --ask` makes",
                param.name
            )
        }
        _ if netplan::is_wanted_by(schema) => {
            "; for other settings, write the file of the OS yourself and name it in param `network-hook`".to_owned()
        }
        Some(example) => format!("; a valid value is {example}"),
        None => String::new(),
    }
}

impl Schemas {
    /// The schemas of these params. Also returns the invalid ones, each with the name of its param and the reason.
    pub fn of<'a>(params: impl IntoIterator<Item = &'a Param>) -> (Self, Vec<(String, String)>) {
        let (mut schemas, mut invalid) = (BTreeMap::new(), Vec::new());
        for param in params {
            let (name, secure) = (param.name.clone(), param.secure);
            match param.schema.as_ref().map(Measured::compile) {
                Some(Ok(measured)) => {
                    schemas.insert(
                        name,
                        Arc::new(ParamCheck {
                            measured,
                            secure,
                            advice: advice(param),
                            fitting: FittingValues::default(),
                        }),
                    );
                }
                Some(Err(error)) => invalid.push((name, error)),
                None => {}
            }
        }
        (Self(schemas), invalid)
    }

    /// A value that fits its param. Command lines and scripts have only texts, so a text that does not fit is read as
    /// a number, a list and so on.
    pub fn typed(&self, param: &str, value: Value) -> Result<Value, (String, String)> {
        let check = |value: &Value| self.check(&format!("params.{param}"), param, value);
        let read = |text: &str| {
            let documents = documents_within(text.as_bytes(), SMALL_ROOM).ok()?;
            let [mut only] = <[_; 1]>::try_from(documents).ok()?;
            fit(
                &mut only,
                &self.0.get(param)?.measured.schema,
                Fitted::Typed,
            );
            Some(Value::from(only))
        };
        match (check(&value), value.as_str().and_then(read)) {
            (Ok(()), _) => Ok(value),
            (Err(_), Some(typed)) if !typed.is_string() => check(&typed).map(|()| typed),
            (Err(unfit), _) => Err(unfit),
        }
    }

    /// Checks a value of a param. `field` is where it stands.
    pub fn check(&self, field: &str, param: &str, value: &Value) -> Result<(), (String, String)> {
        match self.0.get(param) {
            Some(check) => check
                .fitting
                .unless_known(value, || Self::check_anew(check, field, param, value)),
            None => Ok(()),
        }
    }

    fn check_anew(
        check: &ParamCheck,
        field: &str,
        param: &str,
        value: &Value,
    ) -> Result<(), (String, String)> {
        let measured = &check.measured;
        let value = check.normalized(value);
        if measured.schema["format"] == "crypt" && value.as_str().is_some_and(is_cut_hash) {
            let why = "the hash is cut off or too long, so no password would fit it";
            return Err((field.to_owned(), why.to_owned() + &check.advice));
        }
        if measured.schema["format"] == certificates::FORMAT {
            certificates::check(&value).map_err(|why| (field.to_owned(), why))?;
        }
        if !measured.can_check(&value) {
            let why = "checking it against its schema would take too long; make the value smaller, or the schema simpler";
            return Err((field.to_owned(), why.to_owned()));
        }
        if measured.validator.is_valid(&value) {
            return match measured.schema["format"].as_str() {
                Some(LAYOUT_FORMAT) => StorageLayout::check(&value)
                    .map_err(|problems| (field.to_owned(), problems.join("; "))),
                _ => Ok(()),
            };
        }
        // The causes quote the value, and their places the names in it.
        if check.secure || param == MachineClaim::USER_DATA || !measured.can_explain(&value) {
            return Err((field.to_owned(), UNFIT.to_owned() + &check.advice));
        }
        let errors = measured
            .validator
            .iter_errors(&value)
            .filter(|error| !is_placeholder(param, &value, error));
        let errors: Vec<_> = errors.take(CAUSES_MAX).collect();
        if errors.is_empty() {
            return Ok(());
        }
        let mut shown = Value::clone(&value);
        secrets::hide_inside(param, &mut shown);
        let mut causes = errors.iter().filter_map(|error| {
            let place = error.instance_path().as_str();
            let why = match shown.pointer(place) {
                Some(part) if param != BIOS_PARAM || value.pointer(place) == Some(part) => {
                    words::why(&measured.schema, error, part, errors.len() == 1)?
                }
                _ => UNFIT.to_owned(),
            };
            Some((format!("{field}{place}"), why))
        });
        let (place, first) = causes
            .next()
            .unwrap_or_else(|| (field.to_owned(), UNFIT.to_owned()));
        let others = causes.map(|(place, why)| format!("; {place}: {why}"));
        Err((place, first + &others.collect::<String>() + &check.advice))
    }

    /// Whether a stored value must be kept from machines. Patterns and formats do not count: a text reaches a machine as
    /// it was written, and an upgrade may read them more strictly.
    pub(crate) fn is_unusable(&self, param: &str, value: &Value) -> bool {
        let Some(check) = self.0.get(param) else {
            return false;
        };
        let (measured, value) = (&check.measured, check.normalized(value));
        if !measured.can_check(&value) {
            return true;
        }
        // Each boot comes here, so certificates and layouts are not parsed.
        if measured.validator.is_valid(&value) {
            return false;
        }
        if !measured.can_explain(&value) {
            return true;
        }
        let mut errors = measured.validator.iter_errors(&value);
        errors.any(|error| !is_about_spelling(&error) && !is_placeholder(param, &value, &error))
    }

    /// The visible params of an object that do not fit: where, and why.
    pub fn unfit(&self, object: &Object) -> Vec<(String, String)> {
        let values = object.params().into_iter().flat_map(|params| params.plain);
        let checked = values.filter(|(name, value)| {
            let check = self.0.get(*name);
            check.is_some_and(|check| !check.fitting.has(value)) && !is_hidden(name, value)
        });
        let unfit = checked.filter_map(|(name, value)| {
            let field = format!("params.{name}");
            self.check(&field, name, value).err()
        });
        unfit.collect()
    }
}

/// An encrypted BIOS password was checked when it was written. Its placeholder need not fit.
fn is_placeholder(param: &str, value: &Value, error: &ValidationError<'_>) -> bool {
    let part = value.pointer(error.instance_path().as_str());
    param == BIOS_PARAM && part.is_some_and(|part| part == HIDDEN)
}

/// Whether only a pattern or a format stands between a value and its schema.
fn is_about_spelling(error: &ValidationError<'_>) -> bool {
    match error.kind() {
        Kind::Pattern { .. } | Kind::BacktrackLimitExceeded { .. } | Kind::Format { .. } => true,
        Kind::PropertyNames { error } => is_about_spelling(error),
        Kind::AnyOf { context } | Kind::OneOfNotValid { context } => context
            .iter()
            .any(|errors| errors.iter().all(is_about_spelling)),
        _ => false,
    }
}

/// Whether answers hide this value, or a part of it. No schema is tried on it once it is stored: that could be a guess.
pub fn is_hidden(param: &str, value: &Value) -> bool {
    param == MachineClaim::USER_DATA || secrets::has_credential(param, value)
}

/// Whether a value has a `type` that its schema names. Its parts are not looked at.
pub(crate) fn has_declared_type(schema: &Value, value: &Value) -> bool {
    let is_of = |name: &Value| match name.as_str() {
        Some("null") => value.is_null(),
        Some("boolean") => value.is_boolean(),
        Some("integer" | "number") => value.is_number(),
        Some("string") => value.is_string(),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        _ => true,
    };
    match &schema["type"] {
        Value::Array(names) => names.iter().any(is_of),
        name => is_of(name),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn patterns_and_formats_keep_no_stored_value_from_machines() {
        const OLD: &str = "http://json-schema.org/draft-07/schema#";
        let word = json!({"type": "string", "pattern": r"^\w+$"});
        let address = json!({"$schema": OLD, "type": "string", "format": "ipv4"});
        let names = json!({"type": "object", "propertyNames": word});
        for (schema, stored) in [
            (word.clone(), json!("é")),
            (json!({"anyOf": [word, {"type": "array"}]}), json!("é")),
            (json!({"oneOf": [word, {"type": "array"}]}), json!("é")),
            (names, json!({"é": 1})),
            (address, json!("a")),
        ] {
            let param: Param =
                serde_json::from_value(json!({"name": "p", "schema": schema})).unwrap();
            let (schemas, _) = Schemas::of([&param]);
            assert!(schemas.check("", "p", &stored).is_err(), "{schema}");
            assert!(!schemas.is_unusable("p", &stored), "{schema}");
            assert!(schemas.is_unusable("p", &json!(1)), "{schema}");
        }
    }
}
