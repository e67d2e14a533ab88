//! Machines act under their UUIDs. People want to read their names.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::output::plain;
use crate::requests::pages;
use crate::{Context, overview};

/// Replaces `machine:UUID` with `machine NAME` in the `actor` of the rows of a table. A deleted machine keeps its UUID.
pub async fn name_machines(context: &Context, rows: &mut [Value]) {
    let uuid_of = |row: &Value| Some(row["actor"].as_str()?.strip_prefix("machine:")?.to_owned());
    let uuids = Vec::from_iter(rows.iter().filter_map(uuid_of).collect::<BTreeSet<_>>());
    if !context.printer.is_table() {
        return;
    }
    let mut names = BTreeMap::new();
    for search in overview::searches_by("uuid", &uuids) {
        // The rows are worth printing even if the machines cannot be read.
        let Ok(machines) = pages(context, search.query("fields", "uuid,name"), None).await else {
            break;
        };
        names.extend(
            machines
                .iter()
                .map(|it| (plain(&it["uuid"]), plain(&it["name"]))),
        );
    }
    for row in rows {
        if let Some(name) = uuid_of(row).and_then(|uuid| names.get(&uuid)) {
            row["actor"] = format!("machine {name}").into();
        }
    }
}
