//! Fields that a writer may not read. A write cannot name them, and leaves them as they are.

use muster_input::Draft;
use muster_site::prepare::editable;
use muster_site::visible;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Object, ObjectKind};
use muster_storage::{Revision, State};
use muster_types::{Code, Problem};
use serde_json::{Map, Value};

use crate::rest::lookup::stored;

type UnreadableFields = Map<String, Value>;

/// The fields of a stored object that a patch works on.
pub fn left_out(permissions: &Permissions, state: &State, object: &Object) -> UnreadableFields {
    split(
        permissions,
        &AccessTarget::object(state, object),
        object.kind(),
        editable(permissions, state, &state.as_booted(object)),
    )
    .0
}

/// Refuses a draft that names such a field.
pub fn refuse(
    permissions: &Permissions,
    target: &AccessTarget<'_>,
    draft: &Draft,
) -> Result<(), Problem> {
    let (_, hidden) = split(permissions, target, draft.kind, draft.fields.clone());
    for (name, value) in hidden {
        let inner = value
            .as_object()
            .filter(|_| has_maps(draft.kind))
            .and_then(|map| map.keys().next());
        let field = inner.map_or_else(|| name.clone(), |inner| format!("{name}.{inner}"));
        permissions.require(Verb::Write, &target.field(field))?;
    }
    Ok(())
}

/// Adds their stored values to a draft. Returns the revision that they come from, if the writer is limited to fields.
pub fn put_back(permissions: &Permissions, state: &State, draft: &mut Draft) -> Option<Revision> {
    let record = stored(permissions, state, draft.kind, draft.key()?)?;
    let target = AccessTarget::object(state, &record.object);
    if permissions.may(Verb::Read, &target) {
        return None;
    }
    for (name, value) in split(
        permissions,
        &target,
        draft.kind,
        editable(permissions, state, &state.as_booted(&record.object)),
    )
    .1
    {
        match (draft.fields.get_mut(&name), value) {
            (Some(Value::Object(sent)), Value::Object(hidden)) => sent.extend(hidden),
            (_, value) => drop(draft.fields.insert(name, value)),
        }
    }
    Some(record.revision)
}

/// A problem of an object, without the reason if that is about such a field: it may quote the value.
pub fn conceal(
    permissions: &Permissions,
    state: &State,
    object: &Object,
    problem: Problem,
) -> Problem {
    let field = problem
        .field()
        .and_then(|path| path.split(['/', '[']).next());
    match field.is_none_or(|field| {
        visible::field(permissions, &AccessTarget::object(state, object), field)
    }) {
        true => problem,
        false => Problem::new(
            Code::Invalid,
            "a field that you may not read is not valid; ask an administrator to correct it",
        ),
    }
}

/// Whether rules can name the values in maps. The schema and the default of a param are single values.
fn has_maps(kind: ObjectKind) -> bool {
    kind != ObjectKind::Param
}

/// The fields that may be read, and the others.
fn split(
    permissions: &Permissions,
    target: &AccessTarget<'_>,
    kind: ObjectKind,
    fields: UnreadableFields,
) -> (UnreadableFields, UnreadableFields) {
    let (mut readable, mut hidden) = (UnreadableFields::new(), UnreadableFields::new());
    let reads = |name: &str| visible::field(permissions, target, name);
    for (name, value) in fields {
        match value {
            value if reads(&name) => drop(readable.insert(name, value)),
            Value::Object(map) if has_maps(kind) => {
                let (some, others): (UnreadableFields, UnreadableFields) = map
                    .into_iter()
                    .partition(|(key, _)| reads(&format!("{name}.{key}")));
                readable.extend((!some.is_empty()).then(|| (name.clone(), some.into())));
                hidden.extend((!others.is_empty()).then(|| (name, others.into())));
            }
            value => drop(hidden.insert(name, value)),
        }
    }
    (readable, hidden)
}
