//! Fields that only one side knows, because the client and the node have different versions.

use std::collections::BTreeMap;

use muster_model::{ObjectKind, Revision, State};
use serde_json::{Value, json};

use crate::merge::MergedFields;
use crate::shape::{Form, Shape};
use crate::{Draft, shapes};

impl Draft {
    /// Puts back the fields that older programs cannot know, if they are left out. Returns the revision that they came from.
    pub fn keep_newer_fields(&mut self, state: &State) -> Option<Revision> {
        let record = state.object(self.kind, self.key()?)?;
        let stored = record.object.clone().without_secrets(|_| false).fields();
        // A content pack is replaced as a whole.
        let is_kept = self.kind != ObjectKind::Content
            && fill(shapes(self.kind), &mut self.fields, &stored, |_, stored| {
                stored.clone()
            });
        is_kept.then_some(record.revision)
    }
}

/// Adds the empty value of each stored field that a PUT of `fields` would keep, so that it removes them.
pub fn keep_nothing(kind: ObjectKind, stored: &MergedFields, fields: &mut MergedFields) {
    fill(shapes(kind), fields, stored, |shape, stored| match stored {
        _ if shape.optional => Value::Null,
        Value::Bool(_) => json!(false),
        Value::Array(_) => json!([]),
        Value::Object(_) => json!({}),
        _ => Value::Null,
    });
}

/// Makes the value of a field that was left out, from the stored one.
type Filler = fn(&Shape, &Value) -> Value;

/// Adds the kept fields that are stored and not sent, at any depth. Returns whether there were any.
fn fill(
    shapes: &[(String, Shape)],
    sent: &mut MergedFields,
    stored: &MergedFields,
    filler: Filler,
) -> bool {
    let mut is_changed = false;
    for (name, shape) in shapes {
        let added = match (sent.get_mut(name), stored.get(name)) {
            (Some(sent), Some(stored)) => {
                is_changed |= fill_inside(shape, sent, stored, filler);
                None
            }
            (None, Some(stored)) if shape.is_kept => Some(filler(shape, stored)),
            // Without the newer conditions in its `match`, a class would be for more clients.
            (None, Some(stored)) if !shape.optional => {
                let mut part = json!({});
                fill_inside(shape, &mut part, stored, filler).then_some(part)
            }
            _ => None,
        };
        is_changed |= added.is_some();
        sent.extend(added.map(|value| (name.clone(), value)));
    }
    is_changed
}

/// The items of lists are paired by their names.
fn fill_inside(shape: &Shape, sent: &mut Value, stored: &Value, filler: Filler) -> bool {
    match (&shape.form, sent, stored) {
        (Form::Fields(shapes), Value::Object(sent), Value::Object(stored)) => {
            fill(shapes, sent, stored, filler)
        }
        (Form::List(shape), Value::Array(sent), Value::Array(stored)) => {
            let by_name: BTreeMap<&str, &Value> = stored
                .iter()
                .filter_map(|item| Some((item["name"].as_str()?, item)))
                .collect();
            sent.iter_mut().fold(false, |is_changed, item| {
                let known = item["name"]
                    .as_str()
                    .and_then(|name| by_name.get(name).copied());
                known.is_some_and(|known| fill_inside(shape, item, known, filler)) || is_changed
            })
        }
        _ => false,
    }
}

/// Removes the fields that this version does not know from an answer, at any depth. Never use it on what people write.
pub fn retain_known(shapes: &[(String, Shape)], fields: &mut MergedFields) {
    fields.retain(|name, value| {
        let known = shapes.iter().find(|(known, _)| known == name);
        known
            .inspect(|(_, shape)| retain_inside(&shape.form, value))
            .is_some()
    });
}

fn retain_inside(form: &Form, value: &mut Value) {
    match (form, value) {
        (Form::Fields(shapes), Value::Object(fields)) => retain_known(shapes, fields),
        (Form::List(shape), Value::Array(items)) => {
            for item in items {
                retain_inside(&shape.form, item);
            }
        }
        (Form::Map(_, shape), Value::Object(items)) => {
            for item in items.values_mut() {
                retain_inside(&shape.form, item);
            }
        }
        (Form::TextOr(form), value) => retain_inside(form, value),
        _ => {}
    }
}
