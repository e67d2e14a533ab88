//! Replaces the CA of the cluster (ADR 49).

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::ca_rotation;
use muster_storage::model::Sha256;
use muster_types::cluster::{self as api, CaRotation, CaRotationEnd, Nothing};
use muster_types::{Code, Problem};

use super::{keyring, orders};
use crate::access::Access;
use crate::rest::DONE;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::write::{AuthenticatedCaller, Caller};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_CA_ROTATION, status);
    handlers.on(&api::BEGIN_CA_ROTATION, begin);
    handlers.on(&api::FINISH_CA_ROTATION, finish);
    handlers.on(&api::CANCEL_CA_ROTATION, cancel);
}

async fn status(State(app): State<SharedApp>, access: Access) -> Json<CaRotation> {
    Json(ca_rotation::status(&app.cluster, &access.permissions).await)
}

async fn begin(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Nothing>,
) -> Result<Json<CaRotation>, Problem> {
    let Nothing {} = body.read()?;
    let author = orders::authorize(&app, &caller.access)?;
    let begun = app.cluster.begin_ca_rotation(author).await;
    begun.map_err(|error| app.refusal(error))?;
    Ok(Json(
        ca_rotation::status(&app.cluster, caller.permissions()).await,
    ))
}

async fn finish(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<CaRotationEnd>,
) -> Result<StatusCode, Problem> {
    let CaRotationEnd { ca_sha256, force } = body.read()?;
    let author = orders::authorize(&app, &caller.access)?;
    // A node that is behind would see no rotation, and so no obstacle.
    let caught_up = app.cluster.read_linear(|_| ()).await;
    caught_up.map_err(|error| app.refusal(error))?;
    if !force {
        check_obstacles(&app, &caller).await?;
    }
    tracing::info!(actor = caller.access.actor.0, "replacing the CA");
    if let Some(key) = app.cluster.read(|state| key_to_keep(state, ca_sha256)) {
        keyring::drop_keys_below(&app, caller.clone(), key).await?;
        // That can take minutes, in which machines boot.
        if !force {
            check_obstacles(&app, &caller).await?;
        }
    }
    let finished = app.cluster.finish_ca_rotation(ca_sha256, author).await;
    finished.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

async fn check_obstacles(app: &App, caller: &Caller) -> Result<(), Problem> {
    let status = ca_rotation::status(&app.cluster, caller.permissions()).await;
    if status.obstacles.is_empty() {
        return Ok(());
    }
    let detail = format!(
        "both CAs stay trusted: {}. Run the command again later, or with --force to go on without them",
        status.obstacles.join(". ")
    );
    Err(Problem::new(Code::Conflict, detail))
}

/// The newest key, if the older ones are to go with the old CA.
fn key_to_keep(state: &muster_storage::State, next_ca: Sha256) -> Option<u32> {
    let cluster = state.cluster()?;
    let newest = cluster.keyring.last()?.id;
    (cluster.next_ca_sha256() == Some(next_ca)).then_some(newest)
}

async fn cancel(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
) -> Result<StatusCode, Problem> {
    let author = orders::authorize(&app, &caller.access)?;
    let cancelled = app.cluster.cancel_ca_rotation(author).await;
    cancelled.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}
