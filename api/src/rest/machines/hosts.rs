//! Lists machines with their addresses and params, so that a tool needs no request for each machine.

use axum::Json;
use axum::extract::State;
use muster_render::template::readable_params;
use muster_site::query::{Condition, Field, Item, Order, Reader, Scan};
use muster_storage::model::Object;
use muster_types::Problem;
use muster_types::fields::{ADDRESSES6, CLAIM};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::machines::{HostsQuery, InventoryHost, LIST_HOSTS, PoolState};
use muster_types::resource::Resource;
use muster_types::values::{Page, json_len};
use serde_json::{Map, Value};

use crate::Shared;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::objects::search::PAGE_OCTETS;
use crate::rest::request::extract::Params;

/// The fields that a search has too.
const FIELDS: [&str; 9] = [
    "name", "uuid", "address", ADDRESSES6, "macs", "profiles", "labels", "phase", CLAIM,
];

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&LIST_HOSTS, list);
}

/// Adds what the reader may see of `claim`. That field also names a former pool or holder, which are left out, so that
/// no tool takes a released machine for one of its holder.
fn with_claim(host: InventoryHost, claim: &Value) -> InventoryHost {
    let text = |field: &str| claim[field].as_str().map(str::to_owned);
    let phase = claim["phase"].as_str().map(PoolState::from);
    InventoryHost {
        pool: text("pool").filter(|_| phase != Some(PoolState::Withdrawn)),
        holder: text("holder").filter(|_| phase == Some(PoolState::Held)),
        claim_phase: phase,
        ..host
    }
}

async fn list(
    State(app): State<Shared>,
    access: Access,
    Params(asked): Params<HostsQuery>,
) -> Result<Json<Page<InventoryHost>>, Problem> {
    let (cluster, rights, machines) = (&app.cluster, &access.rights, Resource::MACHINES);
    let condition = Condition::selector(machines, asked.r#where.as_deref(), None)?;
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let fields = Vec::from_iter(FIELDS.into_iter().flat_map(|it| Field::new(machines, it)));
    let reader = Reader::new(rights, cluster, machines, &fields);
    let host = |state: &muster_storage::State, item: &Item| {
        let (Item::Object(record), Value::Object(mut shown)) =
            (item, reader.pick(state, item, &fields))
        else {
            return None;
        };
        let Object::Machine(machine) = &record.object else {
            return None;
        };
        let params = readable_params(rights, state, machine).into_iter();
        let params = params.filter(|(name, _)| !state.is_secure(name));
        let params =
            params.filter_map(|(name, it)| Some((name.to_owned(), it.value.plain()?.clone())));
        shown.retain(|_, value| !value.is_null());
        let claim = shown.remove(CLAIM).unwrap_or_default();
        let host = InventoryHost {
            params: Map::from_iter(params).into(),
            ..serde_json::from_value(shown.into()).ok()?
        };
        Some(with_claim(host, &claim))
    };

    let mut page =
        Page::<InventoryHost>::whole(Vec::new(), cluster.read(muster_storage::State::revision));
    let mut scan = Scan::new(
        rights,
        cluster,
        machines,
        condition,
        Order::default(),
        asked.after,
    );
    let mut octets = 0;
    while let Some(matches) = scan.next().await? {
        for (_, item) in matches {
            if page.items.len() == limit || octets > PAGE_OCTETS {
                page.next = page.items.last().map(|it| it.name.clone());
                return Ok(Json(page));
            }
            let host = cluster.read(|state| host(state, &item));
            octets += json_len(&host);
            page.items.extend(host);
            tokio::task::coop::consume_budget().await;
        }
    }
    Ok(Json(page))
}
