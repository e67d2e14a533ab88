//! Merges objects that are sent together with the stored ones, and resolves references between them.

use std::collections::{BTreeMap, BTreeSet};

use muster_input::Draft;
use muster_site::prepare::Applying;
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::model::{Mac, Machine, ObjectKind, SetName};
use muster_types::Problem;
use serde_json::Value;
use uuid::Uuid;

use crate::rest::write::settle::machine_uuid;

/// Returns for each object what to write, or its problem.
pub fn merged(
    permissions: &Permissions,
    state: &State,
    set: &SetName,
    drafts: Vec<Draft>,
) -> Vec<Result<(Applying, Draft), Problem>> {
    let merge = |draft| Applying::new(permissions, state, set, draft);
    let mut all: Vec<_> = drafts.into_iter().map(merge).collect();
    let good = all.iter_mut().flatten().map(|(_, draft)| draft);
    let machines = name_machines(state, good.collect());
    let find = |text: &str| {
        let sent = machines.get(text).or_else(|| machines.get(&plain(text)));
        let known = || machine_uuid(permissions, state, text);
        sent.copied().or_else(known)
    };
    for merged in &mut all {
        if let Ok((_, draft)) = merged {
            draft.keep_secrets(state);
            if let Err(problem) = draft.settle_machine(find) {
                *merged = Err(problem);
            }
        }
    }
    all
}

/// Gives a UUID to new machines that a reservation in the same request refers to, by name or by MAC.
fn name_machines(state: &State, drafts: Vec<&mut Draft>) -> BTreeMap<String, Uuid> {
    let reservations = drafts
        .iter()
        .filter(|draft| draft.kind == ObjectKind::Reservation);
    let named = reservations.filter_map(|draft| draft.fields.get("machine")?.as_str());
    let named: BTreeSet<String> = named
        .flat_map(|text| [text.to_owned(), plain(text)])
        .collect();
    let mut uuids = BTreeMap::new();
    let machines = drafts.into_iter();
    for draft in machines.filter(|draft| draft.kind == ObjectKind::Machine) {
        let macs = draft.fields.get("macs").and_then(Value::as_array);
        let macs = macs.into_iter().flatten().filter_map(Value::as_str);
        let names = draft.key().map(str::to_owned).into_iter();
        let names: Vec<String> = names
            .chain(macs.map(plain))
            .filter(|name| named.contains(name))
            .collect();
        if names.is_empty() {
            continue;
        }
        let known = draft.key().and_then(|name| state.get::<Machine>(name));
        let sent = draft.fields.get("uuid").and_then(Value::as_str);
        let uuid = known
            .map(|machine| machine.uuid)
            .or_else(|| sent?.parse().ok())
            .unwrap_or_else(Uuid::new_v4);
        draft
            .fields
            .entry("uuid")
            .or_insert_with(|| uuid.to_string().into());
        uuids.extend(names.into_iter().map(|name| (name, uuid)));
    }
    uuids
}

/// A MAC in its standard spelling. Other text stays as it is.
fn plain(text: &str) -> String {
    let mac = text.parse::<Mac>();
    mac.map_or_else(|_| text.to_owned(), |mac| mac.to_string())
}
