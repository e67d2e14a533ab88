//! Lists the names in a zone, and compares them with those on its DNS server.

mod records;

use axum::Json;
use axum::extract::State;
use muster_storage::Timestamp;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{NameOrder, ObjectKind, RecordType, Zone};
use muster_storage::state::{ListedName, NameOwner, NameSource};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::values::{Page, to_json};
use muster_types::zones::{self as api, NameHandover, NamesQuery, ZoneName};
use muster_types::{Code, Problem};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::{KeyInPath, Params};

/// How many things are looked at for one page. Most leases may be in other zones, so a page can be short or empty.
const LOOKED_AT_MAX: usize = 20_000;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_ZONE_NAMES, names);
    handlers.on(&api::SEARCH_ZONE_RECORDS, records::search);
    handlers.on(&api::GET_NAME_HANDOVER, handover);
}

async fn handover(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<NameHandover>, Problem> {
    let key = Zone::key_for(&key);
    require(&access.permissions, &key)?;
    if !access.permissions.is_administrator() {
        let why = "only an administrator may have a node use the key of a zone";
        return Err(Problem::new(Code::Forbidden, why));
    }
    app.refuse_on_witness("sends no DNS updates")?;
    let read =
        |state: &muster_storage::State| (state.get::<Zone>(&key).cloned(), state.is_paused());
    let (zone, is_paused) = app.cluster.read(read);
    let zone = zone.ok_or_else(|| Problem::not_found("zone", &key))?;
    let answer = if zone.update_servers.is_empty() {
        Err(format!(
            "zone `{key}` has no DNS server; give it `update_servers`, `tsig_key` and `tsig_secret`"
        ))
    } else if is_paused {
        Err("a restored cluster asks no DNS server; run `muster cluster resume` first".to_owned())
    } else {
        let answer = tokio::time::timeout(NameHandover::WAIT, app.node.name_handover(&zone)).await;
        let too_slow = || {
            "the comparison takes too long; `muster doctor` shows how far the zone is published"
                .to_owned()
        };
        answer.unwrap_or_else(|_| Err(too_slow()))
    };
    answer
        .map(Json)
        .map_err(|why| Problem::new(Code::Conflict, why))
}

async fn names(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(asked): Params<NamesQuery>,
) -> Result<Json<Page<ZoneName>>, Problem> {
    let key = Zone::key_for(&key);
    require(&access.permissions, &key)?;
    let cluster = &app.cluster;
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let names = cluster.read(muster_storage::State::name_order);
    let (names, after) = names.resume(asked.after.as_deref());
    let mut after = after.map(read_cursor).transpose()?;
    let mut page =
        Page::<ZoneName>::whole(Vec::new(), cluster.read(muster_storage::State::revision));
    for _ in 0..LOOKED_AT_MAX {
        let now = cluster.now();
        let next = cluster.read(|state| name_after(state, &key, names, after.as_ref(), now))?;
        let Some((owner, listed)) = next else {
            return Ok(Json(page));
        };
        let items = listed.map_or_else(Vec::new, |listed| shown(&owner, listed));
        // The A and AAAA records of a host stay on one page.
        if !items.is_empty() && !page.items.is_empty() && page.items.len() + items.len() > limit {
            break;
        }
        page.items.extend(items);
        after = Some(owner);
        tokio::task::coop::consume_budget().await;
    }
    page.next = after.map(|owner| cursor(&owner, names));
    Ok(Json(page))
}

/// Why one host has no name tells of others, so the list is only for those who may read all.
fn require(permissions: &Permissions, zone: &str) -> Result<(), Problem> {
    permissions.require(Verb::Read, &AccessTarget::named(ObjectKind::Zone, zone))?;
    for scope in [
        Scope::MACHINES,
        Scope::Objects(ObjectKind::Reservation),
        Scope::Leases,
    ] {
        permissions.require(Verb::Read, &AccessTarget::all(scope))?;
    }
    Ok(())
}

fn name_after(
    state: &muster_storage::State,
    key: &str,
    names: NameOrder,
    after: Option<&NameOwner>,
    now: Timestamp,
) -> Result<Option<(NameOwner, Option<ListedName>)>, Problem> {
    let zone = state
        .get::<Zone>(key)
        .ok_or_else(|| Problem::not_found("zone", key))?;
    Ok(state.name_owner_after(zone, names, after).map(|owner| {
        let listed = state.listed_name(zone, &owner, now);
        (owner, listed)
    }))
}

/// One item for each type of records that the owner has.
fn shown(owner: &NameOwner, listed: ListedName) -> Vec<ZoneName> {
    let item = |record_type: RecordType, values: Vec<String>| ZoneName {
        name: listed.name.clone(),
        record_type: type_word(record_type),
        values,
        source: owner.source.into(),
        key: owner.key.clone(),
        note: listed.note.clone(),
    };
    let values = listed.values.clone();
    let values6: Vec<String> = listed.addresses6.iter().map(ToString::to_string).collect();
    if values6.is_empty() {
        vec![item(listed.record_type, values)]
    } else if values.is_empty() || listed.record_type == RecordType::Aaaa {
        vec![item(RecordType::Aaaa, [values, values6].concat())]
    } else {
        vec![
            item(listed.record_type, values),
            item(RecordType::Aaaa, values6),
        ]
    }
}

fn type_word(record_type: RecordType) -> String {
    let word = to_json(&record_type);
    word.as_str().unwrap_or_default().to_owned()
}

fn cursor(owner: &NameOwner, names: NameOrder) -> String {
    let key = names.cursor(&owner.key);
    format!("{}:{key}", api::NameSource::from(owner.source))
}

fn read_cursor(text: &str) -> Result<NameOwner, Problem> {
    let owner = text.split_once(':').and_then(|(word, key)| {
        let mut sources = NameSource::ALL.into_iter();
        let source = sources.find(|it| api::NameSource::from(*it).as_str() == word)?;
        let key = key.to_owned();
        Some(NameOwner { source, key })
    });
    owner.ok_or_else(|| Problem::of_parameter("after", "must be `next` of the previous page"))
}
