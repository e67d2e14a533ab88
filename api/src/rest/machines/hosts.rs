//! Lists machines with their addresses and params, so that a tool needs no request for each machine.

use axum::Json;
use axum::extract::State;
use muster_input::secrets::has_credential;
use muster_render::template::{only_readable, reads_credentials};
use muster_site::query::{Condition, Field, Item, ItemReader, Order, Scan};
use muster_storage::access::Permissions;
use muster_storage::model::{Machine, Object};
use muster_storage::state::resolve;
use muster_types::Problem;
use muster_types::fields::{ADDRESSES6, CLAIM, STATUS, STATUS_REASON};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::machines::{HostsQuery, InventoryHost, LIST_HOSTS, PoolState};
use muster_types::resource::Resource;
use muster_types::values::{Page, json_len};
use serde_json::{Map, Value};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::objects::search::PAGE_OCTETS;
use crate::rest::request::extract::Params;

/// The fields that a search has too.
const FIELDS: [&str; 11] = [
    "name",
    "uuid",
    "address",
    ADDRESSES6,
    "macs",
    "profiles",
    "labels",
    "phase",
    CLAIM,
    STATUS,
    STATUS_REASON,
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

/// Adds the params that the reader may see. A playbook trusts them, so only the user of a claim gets those of the claim.
fn with_params(
    host: InventoryHost,
    permissions: &Permissions,
    state: &muster_storage::State,
    machine: &Machine,
) -> InventoryHost {
    let shown = |all| {
        let readable = only_readable(permissions, machine, all).into_iter();
        let public = readable.filter(|(name, _)| !state.is_secret(name));
        // A tool would take a placeholder for the value, so such a param is left out.
        Map::from_iter(public.filter_map(|(name, found)| {
            let value = found.value.plain()?;
            let is_shown = reads_credentials(permissions, state, machine, found.from)
                || !has_credential(name, value);
            is_shown.then(|| (name.to_owned(), value.clone()))
        }))
    };
    let of_site = resolve(Some(machine), |name| state.profile(name), state.declared());
    let site_params = shown(of_site);
    let is_tenant = state
        .claim_of(machine.uuid)
        .is_some_and(|claim| claim.user.0 == permissions.user());
    let params = match is_tenant {
        true => shown(state.params(Some(machine))),
        false => site_params.clone(),
    };
    InventoryHost {
        params: params.into(),
        site_params: Some(site_params.into()),
        ..host
    }
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<HostsQuery>,
) -> Result<Json<Page<InventoryHost>>, Problem> {
    let (cluster, permissions, machines) = (&app.cluster, &access.permissions, Resource::MACHINES);
    let condition = Condition::selector(machines, asked.r#where.as_deref(), None)?;
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let fields = Vec::from_iter(FIELDS.into_iter().flat_map(|it| Field::new(machines, it)));
    let reader = ItemReader::new(permissions, cluster, machines, &fields);
    let host = |state: &muster_storage::State, item: &Item| {
        let (Item::Object(record), Value::Object(mut shown)) =
            (item, reader.pick(state, item, &fields))
        else {
            return None;
        };
        let Object::Machine(machine) = &record.object else {
            return None;
        };
        shown.retain(|_, value| !value.is_null());
        let claim = shown.remove(CLAIM).unwrap_or_default();
        let host = with_claim(serde_json::from_value(shown.into()).ok()?, &claim);
        Some(with_params(host, permissions, state, machine))
    };

    let mut page =
        Page::<InventoryHost>::whole(Vec::new(), cluster.read(muster_storage::State::revision));
    let mut scan = Scan::new(
        permissions,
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
                page.next = page.items.last().map(|it| scan.names().cursor(&it.name));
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
