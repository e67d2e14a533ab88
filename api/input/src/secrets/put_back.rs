//! Puts stored secrets back where a write has their placeholders.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{BIOS_PARAM, HIDDEN, MachineClaim, Object};
use muster_types::values::{replace_leaves, texts};
use serde_json::Value;

use super::urls::{Syntax, masked};
use super::{credential_fields, subject};
use crate::merge::MergedFields;

/// Returns whether there was any. A text that was edited stays as it was sent, so a credential never goes to another host.
pub fn put_back(sent: &mut MergedFields, stored: &Object) -> bool {
    let whole = credential_fields(stored.kind());
    let has_placeholder = sent
        .values()
        .flat_map(texts)
        .any(|text| text.contains(HIDDEN));
    has_placeholder && put_back_fields(sent, &stored.fields(), whole)
}

/// The fields in `whole` are hidden as a whole.
fn put_back_fields(sent: &mut MergedFields, stored: &MergedFields, whole: &[&str]) -> bool {
    let mut is_changed = false;
    for (name, value) in sent {
        let Some(known) = stored.get(name) else {
            continue;
        };
        if *value == HIDDEN && whole.contains(&name.as_str()) {
            value.clone_from(known);
            is_changed = true;
        } else {
            is_changed |= put_back_inside(subject(name, stored.get("name")), value, known);
        }
    }
    is_changed
}

pub(super) fn put_back_inside(name: &str, sent: &mut Value, stored: &Value) -> bool {
    match (sent, stored) {
        // Answers hide these as a whole, also if they are stored in plain text.
        (sent, _) if [BIOS_PARAM, MachineClaim::USER_DATA].contains(&name) && *sent == HIDDEN => {
            sent.clone_from(stored);
            true
        }
        (Value::Object(settings), Value::Object(known)) if name == BIOS_PARAM => {
            let pairs = settings
                .iter_mut()
                .filter_map(|(setting, value)| Some((value, known.get(setting)?)));
            put_back_pairs(name, pairs)
        }
        (Value::String(text), Value::String(known)) if is_shown_as(known, text) => {
            text.clone_from(known);
            true
        }
        // In an edited list, the position does not say which credential an item had.
        (sent @ Value::Array(_), Value::Array(_)) if !is_unedited(sent, stored) => {
            put_back_unambiguous(sent, stored)
        }
        (Value::Array(items), Value::Array(known)) => {
            put_back_pairs(name, items.iter_mut().zip(known))
        }
        (Value::Object(fields), Value::Object(known)) => put_back_fields(fields, known, &[]),
        _ => false,
    }
}

fn put_back_pairs<'a>(name: &str, pairs: impl Iterator<Item = (&'a mut Value, &'a Value)>) -> bool {
    pairs.fold(false, |is_changed, (sent, stored)| {
        put_back_inside(name, sent, stored) || is_changed
    })
}

/// What an export may show of a text. Those of 0.6.0 take scripts for plain texts.
fn shown(text: &str) -> [String; 3] {
    [Syntax::Plain, Syntax::Code, Syntax::BareUrl].map(|syntax| masked(text, syntax))
}

/// Whether `text` is `stored` with secrets hidden. An export of an older version may hide only some of them.
fn is_shown_as(stored: &str, text: &str) -> bool {
    let Some((start, end)) = text.rsplit_once(HIDDEN) else {
        return false;
    };
    let has_visible_parts = || {
        let mut parts = start.split(HIDDEN);
        parts.try_fold(stored.strip_suffix(end)?, |rest, part| {
            Some(rest.split_once(part)?.1)
        })
    };
    shown(stored).iter().any(|shown| shown == text)
        || masked(text, Syntax::Plain) == masked(stored, Syntax::Plain)
            && has_visible_parts().is_some()
}

/// Whether a list has the stored items at their positions. Fields without a value may be left out.
fn is_unedited(sent: &Value, stored: &Value) -> bool {
    match (sent, stored) {
        _ if sent == HIDDEN => true,
        (Value::String(text), Value::String(known)) => text == known || is_shown_as(known, text),
        (Value::Array(items), Value::Array(known)) => {
            let mut pairs = items.iter().zip(known);
            items.len() == known.len() && pairs.all(|(item, known)| is_unedited(item, known))
        }
        (Value::Object(fields), Value::Object(known)) => fields
            .iter()
            .all(|(name, value)| is_unedited(value, known.get(name).unwrap_or(&Value::Null))),
        _ => sent == stored,
    }
}

/// Puts back each text for which there is only one original.
fn put_back_unambiguous(sent: &mut Value, stored: &Value) -> bool {
    let mut originals = BTreeMap::<String, BTreeSet<String>>::new();
    for text in texts(stored) {
        for hidden in shown(&text).into_iter().filter(|hidden| *hidden != text) {
            originals.entry(hidden).or_default().insert(text.clone());
        }
    }
    replace_leaves(sent, &|leaf| {
        let only = originals.get(leaf.as_str()?).filter(|all| all.len() == 1);
        only?.first().cloned()
    })
}
