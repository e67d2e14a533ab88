//! Searches the fixed records of all zones. It reads no machine and no lease, so it costs the same on a large site.

use std::net::IpAddr;

use axum::Json;
use axum::extract::State;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{Listed as _, ObjectKind, Zone, ZoneRecord};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::zones::{FoundRecord, FoundRecords, RecordsQuery};

use super::type_word;
use crate::SharedApp;
use crate::access::Access;
use crate::rest::request::extract::Params;

pub(super) async fn search(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<RecordsQuery>,
) -> Json<FoundRecords> {
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let text = asked.words.unwrap_or_default().to_lowercase();
    // A zone can have 10,000 records, so they are searched without the lock of the state.
    let stored = app
        .cluster
        .read(|state| Vec::from_iter(state.objects_after(ObjectKind::Zone, None).cloned()));
    let mut items = Vec::new();
    for stored in stored {
        if let Some(zone) = Zone::of(&stored.object) {
            let records =
                AccessTarget::named(ObjectKind::Zone, zone.name.as_str()).field("records");
            if access.permissions.may(Verb::Read, &records) {
                items.extend(found_in(zone, &text).take(limit + 1 - items.len()));
            }
        }
        if items.len() > limit {
            break;
        }
        tokio::task::yield_now().await;
    }
    let has_more = items.len() > limit;
    items.truncate(limit);
    Json(FoundRecords { items, has_more })
}

fn found_in(zone: &Zone, text: &str) -> impl Iterator<Item = FoundRecord> {
    zone.records.iter().filter_map(move |record| {
        let name = record.name_in(&zone.name);
        let mut words = text.split_whitespace();
        words
            .all(|word| has(record, &name, word))
            .then(|| FoundRecord {
                zone: zone.name.clone(),
                name,
                record_type: type_word(record.record_type),
                value: record.value.clone(),
            })
    })
}

/// `name` is the whole name of the record. `word` is in lower case.
fn has(record: &ZoneRecord, name: &str, word: &str) -> bool {
    if let Ok(address) = word.parse::<IpAddr>() {
        // The name of a PTR record can be an address.
        let texts = [&record.name, &record.value];
        return texts.iter().any(|it| it.parse::<IpAddr>() == Ok(address));
    }
    // Tools for DNS print names with a dot at the end.
    name.contains(word)
        || word.strip_suffix('.') == Some(name)
        || record.value.to_lowercase().contains(word)
}
