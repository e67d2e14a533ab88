//! Checks the values of params against their schemas: before a write, when an object is shown, and when a schema
//! changes.

mod certificates;
mod cost;
mod references;
pub(crate) mod words;

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muster_input::params::{Fitted, fit, is_cut_hash, netplan};
use muster_input::read::{SMALL_ROOM, documents_within};
use muster_input::secrets;
use muster_raft::{Keyring, Purpose};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::layout::{LAYOUT_FORMAT, StorageLayout};
use muster_storage::model::{
    BIOS_PARAM, HIDDEN, Listed as _, MachineClaim, Object, ObjectKind, Param, StoredRecord,
};
use muster_storage::state::{Kept, Owner, value_in};
use muster_types::Problem;
use parking_lot::Mutex;
use serde_json::Value;

use cost::Measured;

/// How many values are checked when a schema changes, and how many objects are named if some do not fit.
const LOOKED_AT_MAX: usize = 20_000;
const NAMED_MAX: usize = 20;

/// How many causes the refusal of one value names.
const CAUSES_MAX: usize = 10;

/// The problem of a secret that does not fit. It must not reveal more.
const UNFIT: &str = "does not fit its schema";

/// The declared params of a state at one moment. Cheap to take.
#[derive(Clone, Default)]
pub struct Declared(Vec<Arc<StoredRecord<Object>>>);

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

    /// Their schemas, compiled. The last set is kept, as declarations change rarely.
    pub fn schemas(&self) -> Arc<Schemas> {
        static LAST: Mutex<Option<(Declared, Arc<Schemas>)>> = Mutex::new(None);
        let last = || LAST.lock();
        // The records are kept alive here, so equal pointers are equal declarations.
        let same = |known: &Self| {
            known.0.len() == self.0.len()
                && known.0.iter().zip(&self.0).all(|(a, b)| Arc::ptr_eq(a, b))
        };
        if let Some((declared, schemas)) = &*last()
            && same(declared)
        {
            return Arc::clone(schemas);
        }
        let params = self.0.iter().filter_map(|record| Param::of(&record.object));
        let schemas = Arc::new(Schemas::of(params).0);
        *last() = Some((self.clone(), Arc::clone(&schemas)));
        schemas
    }
}

/// Compiled schemas of params. An invalid schema is ignored.
#[derive(Default)]
pub struct Schemas(BTreeMap<String, ParamCheck>);

struct ParamCheck {
    measured: Measured,
    secure: bool,
    /// What its schema says about good values, to add to a refusal.
    advice: String,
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
                        ParamCheck {
                            measured,
                            secure,
                            advice: advice(param),
                        },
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
        let Some(check) = self.0.get(param) else {
            return Ok(());
        };
        let measured = &check.measured;
        let value = match netplan::is_wanted_by(&measured.schema) {
            true => Cow::Owned(netplan::read(value)),
            false => Cow::Borrowed(value),
        };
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
        // An encrypted BIOS password was checked when it was written. Its placeholder need not fit.
        let is_placeholder = |place: &str| {
            param == BIOS_PARAM && value.pointer(place).is_some_and(|part| part == HIDDEN)
        };
        let errors = measured
            .validator
            .iter_errors(&value)
            .filter(|error| !is_placeholder(error.instance_path().as_str()));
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

    /// The visible params of an object that do not fit: where, and why.
    pub fn unfit(&self, object: &Object) -> Vec<(String, String)> {
        let values = object.params().into_iter().flat_map(|params| params.plain);
        let checked =
            values.filter(|(name, value)| self.0.contains_key(*name) && !is_hidden(name, value));
        let unfit = checked.filter_map(|(name, value)| {
            let field = format!("params.{name}");
            self.check(&field, name, value).err()
        });
        unfit.collect()
    }
}

/// Whether answers hide this value, or a part of it. No schema is tried on it once it is stored: that could be a guess.
pub fn is_hidden(param: &str, value: &Value) -> bool {
    param == MachineClaim::USER_DATA || secrets::has_credential(param, value)
}

/// Objects with values of params whose schemas are about to change.
pub struct Affected(Vec<(Param, Vec<Arc<StoredRecord<Object>>>)>);

/// Takes it out of the state. Only values count that the user may read: a schema can be a guess of one.
pub fn affected(permissions: &Permissions, state: &State, objects: &[Object]) -> Affected {
    let params = objects.iter().filter_map(Param::of);
    let changed = params.filter(|param| {
        let known = state
            .param(&param.name)
            .and_then(|known| known.schema.as_ref());
        param.schema.is_some() && known != param.schema.as_ref()
    });
    // Objects that are written too are checked separately.
    let sent = LazyCell::new(|| {
        let keys = objects.iter().map(|object| (object.kind(), object.key()));
        keys.collect::<BTreeSet<_>>()
    });
    let written = |record: &Arc<StoredRecord<Object>>| {
        let object = &record.object;
        sent.contains(&(object.kind(), object.key()))
    };
    let with_holders = changed.map(|param| {
        let holders = state.holders(&param.name).filter(|record| !written(record));
        let holders = holders.filter(|record| {
            let target = AccessTarget::object(state, &record.object);
            let is_public = |value: &Value| {
                !state.is_secret(&param.name) && !secrets::has_credential(&param.name, value)
            };
            match value_in(&record.object, &param.name) {
                Some(Kept::Plain(value)) if is_public(value) => {
                    permissions.may(Verb::Read, &target.field(format!("params.{}", param.name)))
                }
                _ => permissions.may(Verb::Secrets, &target),
            }
        });
        let holders = holders.take(LOOKED_AT_MAX).cloned().collect();
        (param.clone(), holders)
    });
    Affected(with_holders.collect())
}

impl Affected {
    /// Whether no schema is about to change.
    pub fn is_none(&self) -> bool {
        self.0.is_empty()
    }

    /// Refuses a schema that does not fit the stored values.
    pub fn check(self, keyring: Option<&Keyring>) -> Result<(), Problem> {
        let mut unfit = Vec::new();
        let mut names = Vec::new();
        for (param, holders) in self.0 {
            let (schemas, _) = Schemas::of([&param]);
            let problems = holders.iter().filter_map(|record| {
                let stored = value_in(&record.object, &param.name)?;
                let field = format!("params.{}", param.name);
                let (place, message) = match stored {
                    Kept::Plain(value) => schemas.check(&field, &param.name, value).err()?,
                    Kept::Sealed(sealed) => {
                        let (kind, key) = (record.object.kind(), &record.object.key());
                        let place = Owner { kind, key }.place(&param.name);
                        let text = keyring?.open_sealed(Purpose::Params, sealed, &place).ok()?;
                        let value = serde_json::from_slice(&text).ok()?;
                        schemas.check(&field, &param.name, &value).err()?;
                        (field, UNFIT.to_owned())
                    }
                };
                let (kind, key) = (record.object.kind(), record.object.key());
                Some(format!("{kind} `{key}` ({place}: {message})"))
            });
            let problems: Vec<String> = problems.take(NAMED_MAX).collect();
            if !problems.is_empty() {
                names.push(param.name.clone());
                unfit.push(format!(
                    "the schema of param `{}` does not fit the values in {}",
                    param.name,
                    problems.join(", ")
                ));
            }
        }
        if unfit.is_empty() {
            return Ok(());
        }
        let detail = unfit.join("\n") + "; change these values first";
        Err(Problem::invalid("schema", detail)
            .advising(", or repeat the write with force")
            .with("params", names))
    }
}
