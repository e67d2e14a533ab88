//! Checks the stored values of a param when its schema changes.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use muster_input::secrets;
use muster_raft::{Keyring, Purpose};
use muster_render::param_schemas::{Schemas, UNFIT};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Listed as _, Object, Param, StoredRecord};
use muster_storage::state::{Kept, Owner, value_in};
use muster_types::Problem;
use serde_json::Value;

/// How many values are checked when a schema changes, and how many objects are named if some do not fit.
const LOOKED_AT_MAX: usize = 20_000;
const NAMED_MAX: usize = 20;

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
