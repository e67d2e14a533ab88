//! Lists and searches, page by page. A request keeps one page in memory, however long the list is.

use axum::extract::State;
use axum::http::header;
use muster_site::query::{Condition, Field, Item, ItemReader, Order, Rank, Scan};
use muster_storage::access::Permissions;
use muster_storage::model::NameOrder;
use muster_types::Problem;
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::objects::{self as api, ListQuery, SearchQuery};
use muster_types::query::Paging;
use muster_types::resource::Resource;
use muster_types::values::Page;
use muster_types::{cluster, leases};
use serde_json::json;

use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::handlers::Takes;
use crate::rest::request::extract::Params;
use crate::rest::request::extract::ResourcePath;
use crate::{App, SharedApp};

/// Approximate limit for the size of a page, in bytes.
pub const PAGE_OCTETS: usize = 8 << 20;

/// The most fields that a client can choose.
const FIELDS_MAX: usize = 100;

/// After this many items of a page, other tasks get a turn.
const ITEMS_PER_TURN: usize = 32;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_OBJECTS, search::<Page<api::Item>>);
    handlers.on(&api::SEARCH, search::<api::Matches>);
    handlers.on(&leases::LIST_LEASES, search::<Page<leases::Lease>>);
    handlers.on(&cluster::LIST_NODES, search::<Page<cluster::NodeAnswer>>);
}

// A list is a search that is admitted with fewer parameters.
impl Takes<(), ListQuery> for Params<SearchQuery> {}
impl Takes<(), Paging> for Params<SearchQuery> {}

/// Answers with a page of a resource.
async fn search<A>(
    State(app): State<SharedApp>,
    access: Access,
    ResourcePath(resource): ResourcePath,
    Params(asked): Params<SearchQuery>,
) -> Result<Encoded<A>, Problem> {
    let page = page(app, access, resource, asked).await?;
    Ok(Encoded::new((
        [(header::CONTENT_TYPE, "application/json")],
        page,
    )))
}

/// The JSON of a page. It is written item by item, because it ends at a size.
async fn page(
    app: SharedApp,
    access: Access,
    resource: Resource,
    asked: SearchQuery,
) -> Result<String, Problem> {
    let fields = asked.fields.as_deref().map(|names| fields(resource, names));
    let fields = fields
        .transpose()
        .map_err(|why| Problem::of_parameter("fields", &why))?;
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    // Read first, so that a watch from this revision misses nothing.
    let revision = app.cluster.read(muster_storage::State::revision);
    let condition =
        Condition::selector(resource, asked.r#where.as_deref(), asked.label.as_deref())?;
    let (found, count, names) = first(
        &access.permissions,
        &app,
        resource,
        condition,
        &asked,
        limit + 1,
    )
    .await?;
    if found.is_empty() && asked.after.is_none() {
        check_meant(&access.permissions, &app, resource, &asked).await?;
    }

    let mut reader = ItemReader::new(
        &access.permissions,
        &app.cluster,
        resource,
        fields.iter().flatten(),
    );
    reader.hear_agents(&app.cluster, None).await;
    let mut page = String::from(r#"{"items":["#);
    let (mut last, mut next) = (None::<Rank>, None);
    let mut separator = "";
    for (index, (rank, item)) in found.into_iter().enumerate() {
        let text = app.cluster.read(|state| match &fields {
            Some(fields) => reader.pick(state, &item, fields).to_string(),
            None => reader.text(state, &item),
        });
        if let Some(last) = last.replace(rank)
            && (index == limit || page.len() + text.len() > PAGE_OCTETS)
        {
            next = Some(last.cursor(names));
            break;
        }
        // A lease or a reservation can have become hidden since it was found.
        if text != "null" {
            page += std::mem::replace(&mut separator, ",");
            page += &text;
        }
        if (index + 1) % ITEMS_PER_TURN == 0 {
            tokio::task::yield_now().await;
        }
    }
    page += &format!(r#"],"next":{},"revision":{}"#, json!(next), revision.0);
    if asked.count {
        page += &format!(r#","count":{count}"#);
    }
    Ok(page + "}")
}

/// Refuses a condition that matches nothing only because its pattern is written as for another tool.
async fn check_meant(
    permissions: &Permissions,
    app: &App,
    resource: Resource,
    asked: &SearchQuery,
) -> Result<(), Problem> {
    let condition = Condition::selector(resource, asked.r#where.as_deref(), None)?;
    let Some((meant, written)) = condition.second_reading() else {
        return Ok(());
    };
    let mut scan = Scan::new(
        permissions,
        &app.cluster,
        resource,
        meant,
        Order::default(),
        None,
    );
    while let Some(matches) = scan.next().await? {
        if !matches.is_empty() {
            let advice = format!(
                "nothing matches it as it is written; if you mean a pattern, write {written}"
            );
            return Err(Problem::of_parameter("where", &advice));
        }
    }
    Ok(())
}

fn fields(resource: Resource, names: &str) -> Result<Vec<Field>, String> {
    if names.split(',').count() > FIELDS_MAX {
        return Err(format!("choose at most {FIELDS_MAX} fields"));
    }
    names
        .split(',')
        .map(|name| Field::new(resource, name.trim()))
        .collect()
}

/// The first matches after the cursor, how many there are after it if a count was asked for, and the order of their keys.
async fn first(
    permissions: &Permissions,
    app: &App,
    resource: Resource,
    condition: Condition,
    asked: &SearchQuery,
    wanted: usize,
) -> Result<(Vec<(Rank, Item)>, usize, NameOrder), Problem> {
    let names = app.cluster.read(muster_storage::State::name_order);
    let order = asked
        .sort
        .as_deref()
        .map(|text| Order::parse(resource, text, names));
    let mut order = order
        .transpose()
        .map_err(|why| Problem::of_parameter("sort", &why))?
        .unwrap_or_default();
    let is_sorted = !order.is_empty();
    let (after, position) = match &asked.after {
        Some(cursor) if is_sorted => {
            let wrong =
                || Problem::of_parameter("after", "must be `next` of a page with the same `sort`");
            (None, Some(order.resume(cursor).ok_or_else(wrong)?))
        }
        key => (key.clone(), None),
    };
    let mut scan = Scan::new(permissions, &app.cluster, resource, condition, order, after);
    let (mut found, mut count) = (Vec::new(), 0);
    // Nothing behind this rank can be on the page.
    let mut worst = None;
    while is_sorted || asked.count || found.len() < wanted {
        let Some(mut matches) = scan.next().await? else {
            break;
        };
        matches.retain(|(rank, _)| Some(rank) > position.as_ref());
        count += matches.len();
        matches.retain(|(rank, _)| worst.as_ref().is_none_or(|worst| rank < worst));
        found.extend(matches);
        if found.len() > 2 * wanted {
            if is_sorted {
                let (_, (rank, _), _) = found.select_nth_unstable_by(wanted, |a, b| a.0.cmp(&b.0));
                worst = Some(rank.clone());
            }
            found.truncate(wanted);
        }
    }
    if is_sorted {
        found.sort_unstable_by(|a, b| a.0.cmp(&b.0));
    }
    Ok((found, count, scan.names()))
}
