//! Leases. They can be read, explained, ended and imported.

mod compare;
mod import;
mod kept;
mod why;

use std::net::Ipv4Addr;

use axum::extract::State;
use axum::http::{StatusCode, header};
use muster_site::visible;
use muster_storage::Command;
use muster_storage::access::Permissions;
use muster_types::Problem;
use muster_types::leases::{self as api, Lease};
use muster_types::values::to_json;

use super::request::extract::KeyInPath;
use super::write::conditions::{Conditions, etag};
use super::write::{AuthenticatedCaller, write};
use super::{DONE, lookup};
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_LEASE, get_one);
    handlers.on(&api::DELETE_LEASE, end);
    handlers.on(&api::EXPLAIN_LEASE, why::get);
    handlers.on(&api::IMPORT_LEASES, import::take_over);
    handlers.on(&muster_types::dhcp::COMPARE_DHCP, compare::with_old_server);
}

fn address(app: &App, permissions: &Permissions, key: &str) -> Result<Ipv4Addr, Problem> {
    key.parse().map_err(|_| {
        app.cluster
            .read(|state| lookup::no_lease(permissions, state, key))
    })
}

async fn get_one(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Encoded<Lease>, Problem> {
    let address = address(&app, &access.permissions, &key)?;
    let vouched = app.cluster.vouched_by_all();
    let found = app.cluster.read(|state| {
        let record = state.lease(address)?;
        let mut body = visible::lease(&access.permissions, state, record)?;
        body.kept = kept::of(state, record, &vouched);
        Some((body, record.revision))
    });
    let (body, revision) = found.ok_or_else(|| Problem::not_found("lease", &key))?;
    let json = to_json(&body);
    let headers = [(header::ETAG, etag(revision, &json, &json))];
    Ok(Encoded::with(headers, body))
}

async fn end(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let address = address(&app, caller.permissions(), &key)?;
    write(
        &app,
        caller,
        conditions.revision,
        Command::EndLease { address },
    )
    .await?;
    Ok(DONE)
}
