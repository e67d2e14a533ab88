//! The one JSON form of an entry, for the API, exports, syslog and webhooks.

use muster_input::secrets;
use muster_site::{view, visible};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope};
use muster_storage::event::Subject;
use muster_storage::journal::{Act, ActEnding, Body, JournalEntry, LeasePeriod};
use muster_storage::model::{HIDDEN, Object};
use muster_types::audit::{AuditEntry, FieldChange};
use muster_types::bearer;
use muster_types::leases::PastLease;
use muster_types::values::OpenFields;
use serde_json::{Map, Value};

use super::reader::FoundEntry;

/// Whether no entry and no part of one is hidden from these permissions.
pub fn reads_everything(permissions: &Permissions) -> bool {
    let mut recorded = Scope::all().filter(|scope| *scope != Scope::Metrics);
    recorded.all(|scope| visible::all(permissions, scope))
}

/// An entry as somebody may see it. None if it is hidden. Who acted and from where, and all refusals, need `read` on
/// the audit record.
pub fn shown(permissions: &Permissions, state: &State, found: &FoundEntry) -> Option<AuditEntry> {
    let entry = &found.entry;
    let mut shown = match &entry.body {
        Body::Act(act) => shown_act(permissions, state, entry, act)?,
        Body::LeasePeriod(tenure) => {
            let tenure = visible::tenure(permissions, state, tenure.clone())?;
            AuditEntry {
                action: tenure.ended.to_string(),
                kind: "lease".to_owned(),
                key: tenure.address.to_string(),
                outcome: ActEnding::Done.into(),
                object: Some(OpenFields::of(&shown_tenure(&tenure))),
                ..AuditEntry::default()
            }
        }
    };
    (shown.id, shown.at, shown.revision) = (found.id(), entry.at.into(), entry.revision.0);
    // With the digests, a guess of a hidden field could be tested.
    if reads_everything(permissions) {
        shown.digest = found.digest.to_string().into();
        shown.previous = hex::encode(&entry.previous.0).into();
    }
    Some(shown)
}

/// The time in which a client had an address.
pub fn shown_tenure(tenure: &LeasePeriod) -> PastLease {
    PastLease {
        address: tenure.address.to_string(),
        subnet: tenure.subnet.clone(),
        client: tenure.client.to_string(),
        mac: tenure.mac.map(|mac| mac.to_string()),
        hostname: tenure.hostname.clone(),
        machine: tenure.machine.clone(),
        since: tenure.from.into(),
        until: Some(tenure.to.into()),
        promised_until: None,
        state: tenure.ended.into(),
    }
}

fn shown_act(
    permissions: &Permissions,
    state: &State,
    entry: &JournalEntry,
    act: &Act,
) -> Option<AuditEntry> {
    let audits = visible::all(permissions, Scope::Audit);
    if !visible::act(permissions, state, entry, act) || !audits && act.outcome != ActEnding::Done {
        return None;
    }
    let params = params(state, entry, act);
    let (object, changes) = match act.subject.as_deref() {
        Some(Subject::Object(object)) => {
            let version = |object: &Object| {
                let mut fields = view::version_fields(state, object, entry.revision);
                visible::hide_secrets(Some(object), &mut fields);
                visible::object(permissions, state, object, fields)
            };
            let after = version(object);
            let changes = act.before.as_deref().map(|before| {
                let target = AccessTarget::object(state, object);
                changes(
                    permissions,
                    &target,
                    act,
                    version(before).as_ref(),
                    after.as_ref(),
                )
            });
            (after, changes)
        }
        Some(subject) => {
            let mut whole = view::subject(state, subject, entry.revision, entry.at);
            visible::hide_secrets(None, &mut whole);
            if let Some(fields) = whole.as_object_mut().filter(|_| !params.is_empty()) {
                fields.insert("params".to_owned(), params.clone().into());
            }
            (Some(whole), None)
        }
        None => (None, None),
    };
    Some(AuditEntry {
        actor: audits.then(|| act.actor.0.clone()),
        origin: act.origin.as_ref().filter(|_| audits).map(Into::into),
        action: act.action.clone(),
        kind: act.kind.clone(),
        key: secrets::hidden_text(&act.key),
        outcome: act.outcome.into(),
        detail: secrets::hidden_text(&view::detail_of_act(act)) + &in_detail(&params),
        count: act.count,
        object: object.map(masked).map(OpenFields),
        changes,
        ..AuditEntry::default()
    })
}

/// The params of an order, without those that have been secrets since.
fn params(state: &State, entry: &JournalEntry, act: &Act) -> Map<String, Value> {
    let shown = act.params.iter().map(|(name, value)| {
        let is_secret = state.is_secret(name) || state.is_secret_since(name, entry.revision);
        let mut value = match is_secret {
            true => Value::from(HIDDEN),
            false => masked(value.clone()),
        };
        secrets::hide_inside(name, &mut value);
        (name.clone(), value)
    });
    shown.collect()
}

/// The beginning of some params, for the end of a detail. Nothing if there are none.
fn in_detail(params: &Map<String, Value>) -> String {
    const CHARS_MAX: usize = 500;
    if params.is_empty() {
        return String::new();
    }
    let pairs = params.iter().map(|(name, value)| format!("{name}={value}"));
    let whole = Vec::from_iter(pairs).join(" ");
    let more = whole.chars().nth(CHARS_MAX).map(|_| '…');
    let kept: String = whole.chars().take(CHARS_MAX).chain(more).collect();
    format!(", with {kept}")
}

/// A value without tokens, also in the names of its fields and in its key. An export has to keep those.
fn masked(value: Value) -> Value {
    match value {
        Value::String(text) => Value::String(bearer::masked(text)),
        Value::Array(items) => items.into_iter().map(masked).collect(),
        Value::Object(fields) => {
            let fields = fields.into_iter();
            let fields = fields.map(|(name, value)| (bearer::masked(name), masked(value)));
            Value::Object(fields.collect())
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value,
    }
}

/// The readable fields that an update changed, each with its two values.
fn changes(
    permissions: &Permissions,
    target: &AccessTarget<'_>,
    act: &Act,
    before: Option<&Value>,
    after: Option<&Value>,
) -> Vec<FieldChange> {
    let value = |version: Option<&Value>, field: &str| match field.split_once('.') {
        Some((map, key)) => version?.get(map)?.get(key).cloned(),
        None if field == "password" => Some(Value::from(HIDDEN)),
        None => version?.get(field).cloned(),
    };
    let fields = act
        .fields
        .iter()
        .filter(|field| visible::field(permissions, target, field));
    let changes = fields.map(|field| FieldChange {
        field: bearer::masked(field.clone()),
        before: masked(value(before, field).unwrap_or_default()),
        after: masked(value(after, field).unwrap_or_default()),
    });
    changes.collect()
}
