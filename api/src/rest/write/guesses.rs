//! A dry run must not confirm a guess of a secret that is stored in plain text. So for a writer who may not read it, what
//! is sent is changed first, and then differs from the stored value whether it was right or wrong.
//!
//! A real write is first rehearsed as such a dry run. So a right guess is refused wherever a change would be.

use muster_input::merge::MergedFields;
use muster_input::{Draft, secrets};
use muster_site::prepare::user_data_text;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{HIDDEN, MachineClaim, ObjectKind};
use muster_storage::state::{Kept, value_in};
use serde_json::Value;
use uuid::Uuid;

use super::Caller;
use crate::App;

/// Call this before stored values are merged into a draft, or put back. Only the draft of a dry run is changed.
///
/// Returns whether it is a real write with a guess, right or wrong, which must be rehearsed with [`Caller::on_copy`].
pub fn spoil(app: &App, caller: &Caller, key: &str, draft: &mut Draft) -> bool {
    let unreadable = app.cluster.read(|state| {
        let record = state.object(draft.kind, key)?;
        let target = AccessTarget::object(state, &record.object);
        (!caller.permissions().may(Verb::Secrets, &target)).then(|| record.clone())
    });
    let Some(record) = unreadable else {
        return false;
    };
    let (mut fields, mut has_user_data) = (draft.fields.clone(), false);
    let (params, name) = (fields.get_mut("params"), MachineClaim::USER_DATA);
    if let Some(sent) = params.and_then(|params| params.get_mut(name))
        && let Some(Kept::Plain(stored)) = value_in(&record.object, name)
    {
        has_user_data = sent.as_str() != Some(HIDDEN);
        if *sent == *stored {
            *sent = match sent.as_str() {
                Some(text) => format!("{text}\n").into(),
                None => user_data_text(name, sent).unwrap_or_default(),
            };
        }
    }
    let stored = record.object.fields();
    if hidden(draft.kind, &stored).as_object() != Some(&stored) {
        let (shown, random) = (
            hidden(draft.kind, &fields),
            Uuid::new_v4().simple().to_string(),
        );
        for (name, sent) in &mut fields {
            replace_credentials(sent, &shown[name.as_str()], &random);
        }
    }
    if caller.dry_run.is_none() {
        return has_user_data || fields != draft.fields;
    }
    draft.fields = fields;
    false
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
