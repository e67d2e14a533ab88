//! Leases. They can be read, explained and ended.

mod kept;
mod why;

use std::net::Ipv4Addr;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use muster_storage::Command;
use muster_types::Problem;
use muster_types::resource::Resource;

use super::DONE;
use super::objects::search;
use super::request::extract::Key;
use super::write::conditions::{Conditions, etag};
use super::write::{On, write};
use crate::access::{Access, visible};
use crate::{Shared, view};

pub fn router() -> Router<Shared> {
    Router::new()
        .route("/", search::route(Resource::Leases))
        .route("/{key}", get(get_one).delete(end))
        .route("/{key}/why", get(why::get))
}

fn address(key: &str) -> Result<Ipv4Addr, Problem> {
    key.parse().map_err(|_| Problem::not_found("lease", key))
}

async fn get_one(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Response, Problem> {
    let address = address(&key)?;
    let vouched = app.cluster.vouched_by_all();
    let found = app.cluster.read(|state| {
        let record = state.lease(address)?;
        let mut body = visible::lease(
            &access.rights,
            state,
            &record.object,
            view::lease(state, record),
        )?;
        kept::add(&mut body, state, record, &vouched);
        Some((body, record.revision))
    });
    let (body, revision) = found.ok_or_else(|| Problem::not_found("lease", &key))?;
    let headers = [(header::ETAG, etag(&app, revision, &body, &body))];
    Ok((headers, axum::Json(body)).into_response())
}

async fn end(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let address = address(&key)?;
    write(
        &app,
        caller,
        conditions.revision,
        Command::EndLease { address },
    )
    .await?;
    Ok(DONE)
}
