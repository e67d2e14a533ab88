//! The one JSON form of an entry, for the API, exports, syslog and webhooks.

use muster_storage::State;
use muster_storage::access::{Rights, Scope, Target};
use muster_storage::event::Subject;
use muster_storage::journal::{Act, Body, Ending, JournalEntry, Tenure};
use muster_storage::model::{HIDDEN, Object};
use serde_json::{Value, json};

use super::reader::Found;
use crate::access::visible;
use crate::view;

/// Whether no entry and no part of one is hidden from these rights.
pub fn reads_everything(rights: &Rights) -> bool {
    let mut recorded = Scope::all().filter(|scope| *scope != Scope::Metrics);
    recorded.all(|scope| visible::all(rights, scope))
}

/// An entry as somebody may see it. None if it is hidden. Who acted and from where, and all refusals, need `read` on
/// the audit record.
pub fn shown(rights: &Rights, state: &State, found: &Found) -> Option<Value> {
    let entry = &found.entry;
    let mut shown = match &entry.body {
        Body::Act(act) => shown_act(rights, state, entry, act)?,
        Body::Tenure(tenure) => {
            let tenure = visible::tenure(rights, state, tenure.clone())?;
            json!({"action": tenure.ended.to_string(), "kind": "lease", "key": tenure.address,
                "outcome": Ending::Done, "object": shown_tenure(&tenure)})
        }
    };
    shown["id"] = found.id().into();
    shown["at"] = view::time(entry.at);
    shown["revision"] = entry.revision.0.into();
    // With the digests, a guess of a hidden field could be tested.
    if reads_everything(rights) {
        shown["digest"] = found.digest.to_string().into();
        shown["previous"] = hex::encode(&entry.previous.0).into();
    }
    Some(shown)
}

/// The time in which a client had an address.
pub fn shown_tenure(tenure: &Tenure) -> Value {
    json!({
        "address": tenure.address,
        "subnet": tenure.subnet,
        "client": tenure.client.to_string(),
        "mac": tenure.mac.map(|mac| mac.to_string()),
        "hostname": tenure.hostname,
        "machine": tenure.machine,
        "since": view::time(tenure.from),
        "until": view::time(tenure.to),
        "state": tenure.ended.to_string(),
    })
}

fn shown_act(rights: &Rights, state: &State, entry: &JournalEntry, act: &Act) -> Option<Value> {
    let audits = visible::all(rights, Scope::Audit);
    if !visible::act(rights, state, act) || !audits && act.outcome != Ending::Done {
        return None;
    }
    let mut shown =
        json!({"action": act.action, "kind": act.kind, "key": act.key, "outcome": act.outcome});
    let (object, changes) = match act.subject.as_deref() {
        Some(Subject::Object(object)) => {
            let version = |object: &Object| {
                let fields = view::version_fields(state, object, entry.revision);
                visible::object(rights, state, object, fields)
            };
            let after = version(object);
            let changes = act.before.as_deref().map(|before| {
                let target = Target::object(state, object);
                changes(
                    rights,
                    &target,
                    act,
                    version(before).as_ref(),
                    after.as_ref(),
                )
            });
            (after, changes)
        }
        Some(subject) => {
            let whole = view::subject(state, subject, entry.revision, entry.at);
            (visible::subject(rights, state, subject, whole), None)
        }
        None => (None, None),
    };
    let parts = [
        ("actor", audits.then(|| json!(act.actor.0))),
        (
            "origin",
            act.origin.as_ref().filter(|_| audits).map(|it| json!(it)),
        ),
        (
            "detail",
            (!act.detail.is_empty()).then(|| json!(act.detail)),
        ),
        ("count", act.count.map(Value::from)),
        ("object", object),
        ("changes", changes),
    ];
    for (name, value) in parts {
        if let Some(value) = value {
            shown[name] = value;
        }
    }
    Some(shown)
}

/// The readable fields that an update changed, each with its two values.
fn changes(
    rights: &Rights,
    target: &Target<'_>,
    act: &Act,
    before: Option<&Value>,
    after: Option<&Value>,
) -> Value {
    let value = |version: Option<&Value>, field: &str| match field.split_once('.') {
        Some((map, key)) => version?.get(map)?.get(key).cloned(),
        None if field == "password" => Some(Value::from(HIDDEN)),
        None => version?.get(field).cloned(),
    };
    let fields = act
        .fields
        .iter()
        .filter(|field| visible::field(rights, target, field));
    let changes = fields.map(|field| json!({"field": field, "before": value(before, field), "after": value(after, field)}));
    changes.collect()
}
