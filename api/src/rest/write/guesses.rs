//! A dry run must not confirm a guess of a secret that is stored in plain text. So for a writer who may not read it, what
//! is sent is changed first, and then differs from the stored value whether it was right or wrong.
//!
//! A real write is first rehearsed as such a dry run. So a right guess is refused wherever a change would be.

use muster_input::merge::MergedFields;
use muster_input::{Draft, PASSWORD_HASH, secrets};
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{Content, HIDDEN, Object, ObjectKind};
use muster_types::Problem;
use serde_json::{Value, json};
use uuid::Uuid;

use super::Caller;
use crate::App;

/// Call this before stored values are merged into a draft, or put back. Only the draft of a dry run is changed.
///
/// Returns whether it is a real write with a guess, right or wrong, which must be rehearsed with [`Caller::on_copy`].
pub fn spoil(app: &App, caller: &Caller, key: &str, draft: &mut Draft) -> bool {
    spoil_fields(app, caller, (draft.kind, key), &mut draft.fields)
}

/// As [`spoil`], for a content pack. A real write needs no rehearsal, because its answer does not say what has changed.
pub fn spoil_pack(app: &App, caller: &Caller, pack: Content) -> Result<Object, Problem> {
    let object = Object::Content(pack.into());
    if caller.dry_run.is_none() {
        return Ok(object);
    }
    let mut fields = object.fields();
    spoil_fields(app, caller, (object.kind(), &object.key()), &mut fields);
    let spoiled = serde_json::from_value(fields.into());
    let spoiled = spoiled.map_err(|error| Problem::invalid("content", error.to_string()))?;
    Ok(Object::Content(spoiled))
}

fn spoil_fields(
    app: &App,
    caller: &Caller,
    (kind, key): (ObjectKind, &str),
    sent_fields: &mut MergedFields,
) -> bool {
    let unreadable = app.cluster.read(|state| {
        let record = state.object(kind, key)?;
        let target = AccessTarget::object(state, &record.object);
        (!caller.permissions().may(Verb::Secrets, &target)).then(|| record.clone())
    });
    let Some(record) = unreadable else {
        return false;
    };
    let (mut fields, stored) = (sent_fields.clone(), record.object.fields());
    let random = Uuid::new_v4();
    let public = record.object.clone().into_public(|_| false).fields();
    for (name, sent) in &mut fields {
        // A hash is hidden too, but it has a salt, and would not be valid after a change.
        if name != PASSWORD_HASH
            && let Some((stored, shown)) = stored.get(name).zip(public.get(name))
        {
            change_hidden_values(sent, stored, shown, random);
        }
    }
    if hidden(kind, &stored).as_object() != Some(&stored) {
        let (shown, random) = (hidden(kind, &fields), random.simple().to_string());
        for (name, sent) in &mut fields {
            replace_credentials(sent, &shown[name.as_str()], &random);
        }
    }
    if caller.dry_run.is_none() {
        return fields != *sent_fields;
    }
    *sent_fields = fields;
    false
}

/// Changes what is sent for the values that are stored in plain text and hidden as a whole, which is user data. `shown`
/// is `stored` as answers show it. The stored value itself decides nothing here, or a schema could tell what was changed.
fn change_hidden_values(sent: &mut Value, stored: &Value, shown: &Value, random: Uuid) {
    if stored.is_null() || stored == shown {
        return;
    }
    match sent {
        _ if shown == HIDDEN => change_user_data(sent, random),
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                change_hidden_values(item, &stored[index], &shown[index], random);
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                let name = name.as_str();
                change_hidden_values(value, &stored[name], &shown[name], random);
            }
        }
        _ => {}
    }
}

/// Makes user data differ from any that is stored. What was valid stays valid, and what was not stays invalid.
fn change_user_data(sent: &mut Value, random: Uuid) {
    match sent {
        Value::Null => {}
        Value::String(text) if text.as_str() == HIDDEN => {}
        // Every format allows blank lines at its end.
        Value::String(text) => {
            let bits = format!("1{:b}", random.as_u128());
            text.push_str(&bits.replace('0', " ").replace('1', "\n"));
        }
        Value::Object(fields) => {
            fields.insert("dry_run".to_owned(), random.to_string().into());
        }
        other => *other = json!([random.to_string()]),
    }
}

fn hidden(kind: ObjectKind, fields: &MergedFields) -> Value {
    let mut shown = fields.clone();
    secrets::hide(kind, &mut shown);
    shown.into()
}

/// `shown` is `sent` without its credentials.
fn replace_credentials(sent: &mut Value, shown: &Value, random: &str) {
    match (sent, shown.as_str()) {
        (Value::String(text), Some(HIDDEN)) if !text.contains(HIDDEN) => text.push_str(random),
        (Value::String(text), Some(shown)) if shown != HIDDEN && shown != text.as_str() => {
            *text = shown.replace(HIDDEN, random);
        }
        (Value::Array(items), _) => {
            for (index, item) in items.iter_mut().enumerate() {
                replace_credentials(item, &shown[index], random);
            }
        }
        (Value::Object(fields), _) => {
            for (name, value) in fields {
                replace_credentials(value, &shown[name.as_str()], random);
            }
        }
        _ => {}
    }
}
