//! Limits the size of objects. Every node keeps all objects in memory, and they appear in lists and in the history.

use muster_storage::State;
use muster_storage::model::{Object, cost};
use muster_storage::state::{OBJECT_COST_MAX, too_costly};
use muster_types::Problem;
use serde_json::Value;

use super::check::FoundProblem;

/// How much an object may still grow that was too large before there was a limit: enough for a label or another
/// bootenv.
const GROWTH_MAX: usize = 4 << 10;

/// Refuses objects that are too large. An object that was larger before there was a limit may stay, and may become
/// smaller.
pub fn check(state: &State, objects: &[Object]) -> Vec<FoundProblem> {
    let found = objects.iter().enumerate().filter_map(|(index, object)| {
        let (field, text) = too_large(object)?;
        let known = state.object(object.kind(), &object.key());
        let known = known.map_or(0, |record| record.object.octets() + GROWTH_MAX);
        (object.octets() > known).then(|| (index, Problem::invalid(&field, text)))
    });
    found.collect()
}

/// For an object above the limit: its largest field, and what to do.
pub fn too_large(object: &Object) -> Option<(String, String)> {
    let limit = object.octets_allowed();
    let octets = object.octets();
    // The state refuses it too, but by then every node has read it.
    let memory = cost(object);
    if octets <= limit && memory > OBJECT_COST_MAX {
        let field = largest(&Value::Object(object.fields()));
        return Some((field, too_costly(memory, OBJECT_COST_MAX)));
    }
    (octets > limit).then(|| {
        let field = largest(&Value::Object(object.fields()));
        let text = format!(
            "the object has {octets} bytes, and the limit is {limit}; upload large contents as an artifact \
             (`muster artifacts upload`), which machines can fetch by its URL"
        );
        (field, text)
    })
}

/// The path of the largest field of an object, or of one of its maps.
fn largest(fields: &Value) -> String {
    let heaviest = |fields: &Value| {
        let fields = fields.as_object()?.iter();
        let (name, value) = fields.max_by_key(|(_, value)| weight(value))?;
        Some((name.clone(), value.clone()))
    };
    match heaviest(fields) {
        None => String::new(),
        Some((name, value)) => match heaviest(&value) {
            None => name,
            Some((inner, _)) => format!("{name}.{inner}"),
        },
    }
}

/// The approximate size of a value as JSON, in bytes.
pub fn weight(value: &Value) -> usize {
    match value {
        Value::Null | Value::Bool(_) | Value::Number(_) => 8,
        Value::String(text) => text.len() + 3,
        Value::Array(items) => 2 + items.iter().map(weight).sum::<usize>(),
        Value::Object(fields) => {
            let fields = fields.iter();
            2 + fields
                .map(|(name, value)| name.len() + 4 + weight(value))
                .sum::<usize>()
        }
    }
}
