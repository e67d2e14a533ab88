//! The routes, by subject. The subjects stand on `request`, `lookup` and `write`; `layers` is around them all.

mod accounts;
mod apply;
mod audit;
mod bulk;
mod claims;
mod cluster;
mod events;
mod exec;
pub(crate) mod files;
mod handlers;
mod history;
pub(crate) mod jobs;
pub(crate) mod layers;
mod leases;
mod lookup;
mod machines;
mod objects;
mod openapi;
mod os_inputs;
mod page;
mod request;
mod setup;
pub(crate) mod write;
mod zones;

use axum::Router;
use axum::http::StatusCode;
use axum::middleware;
use axum::routing::get;
use muster_types::endpoint::Needs;
use muster_types::routes::{ROOT, subject};
use muster_types::{Code, Problem};

use crate::SharedApp;
use accounts::sign_on;
use cluster::health;
use handlers::Handlers;
use layers::{admit, authenticate, pace};
use write::conditions;

pub(crate) use cluster::backup::BACKUPS_MAX;
pub use openapi::document as openapi_document;

/// Each file binds its handlers to their endpoints.
pub(crate) fn handlers() -> Handlers {
    let mut handlers = Handlers::default();
    for bind in [
        accounts::sign_on::bind,
        accounts::tokens::bind,
        accounts::users::bind,
        accounts::whoami::bind,
        accounts::allowed::bind,
        apply::built_in::bind,
        apply::bundle::bind,
        apply::content::bind,
        apply::sets::bind,
        audit::bind,
        bulk::bind,
        claims::bind,
        claims::order::bind,
        claims::pools::bind,
        cluster::bind,
        cluster::backup::bind,
        cluster::diagnosis::bind,
        cluster::health::bind,
        cluster::keyring::bind,
        cluster::nodes::bind,
        cluster::pending::bind,
        events::bind,
        events::wait::bind,
        events::watch::bind,
        exec::bind,
        files::announced::bind,
        files::artifacts::bind,
        files::isos::bind,
        files::uploads::bind,
        history::bind,
        history::deleted_secrets::bind,
        jobs::bind,
        jobs::agents::bind,
        jobs::files::bind,
        jobs::logs::bind,
        jobs::order::bind,
        leases::bind,
        machines::boot::bind,
        machines::boots::bind,
        machines::consoles::bind,
        machines::discovered::bind,
        machines::unknown::bind,
        machines::marks::bind,
        machines::hosts::bind,
        machines::health::bind,
        machines::import::bind,
        machines::installs::bind,
        machines::power::bind,
        machines::bios::bind,
        machines::bmc_passwords::bind,
        machines::raid::bind,
        machines::skipped::bind,
        machines::storage::bind,
        machines::interfaces::bind,
        machines::bmc_check::bind,
        machines::rename::bind,
        machines::passphrases::bind,
        machines::secrets::bind,
        objects::bind,
        objects::search::bind,
        openapi::bind,
        page::bind,
        setup::bind,
        zones::bind,
    ] {
        bind(&mut handlers);
    }
    handlers
}

/// Everything that a node in a cluster serves.
///
/// A request passes the layers of a tuple from first to last. Add a new layer to a tuple: each call of `layer` boxes
/// the routes once more, and every layer clones all the boxes below it for each request.
pub fn router(app: SharedApp) -> Router {
    let handlers = handlers();
    let v1 = handlers.router(&app, |it| it.is_versioned).layer((
        middleware::from_fn_with_state(app.clone(), layers::consistency),
        middleware::from_fn(layers::idempotency),
        middleware::from_fn(conditions::reads),
        middleware::from_fn(write::in_use::tell),
    ));
    let guarded = handlers
        .router(&app, |it| !it.is_versioned && it.needs != Needs::Nothing)
        .nest(ROOT, v1)
        .fallback(admit::no_such_path)
        .method_not_allowed_fallback(admit::no_such_method)
        .layer((
            middleware::from_fn_with_state(app.clone(), authenticate::authenticate),
            middleware::from_fn(admit::admit),
        ));
    let signing_on = handlers.router(&app, |it| subject(&it.path) == "sign-on");
    handlers
        .router(&app, |it| {
            it.needs == Needs::Nothing && subject(&it.path) != "sign-on"
        })
        .merge(sign_on::limited(signing_on, app.clone()))
        .merge(page::files())
        .merge(guarded)
        .layer((
            middleware::from_fn_with_state(app.clone(), layers::describe),
            middleware::from_fn(pace::keep),
        ))
        .with_state(app)
}

/// The routes before the node belongs to a cluster: that it is alive, and why it is not ready.
pub fn waiting(why: &'static str) -> Router {
    let not_ready = move || async move { Problem::new(Code::NotReady, why) };
    Router::new()
        .route(
            "/healthz",
            get(move || async move { health::not_serving(why, None) }),
        )
        .fallback(not_ready)
}

/// The routes of a node whose data can no longer be trusted: the reason, and its metrics.
pub fn out_of_service(app: SharedApp, why: String) -> Router {
    let why = format!("this node is out of service: {why}");
    let problem = Problem::new(Code::NotReady, why.clone());
    let not_ready = move || std::future::ready(problem.clone());
    let cluster = app.cluster.clone();
    let alive = move || std::future::ready(health::not_serving(&why, cluster.fault()));
    let guarded = Router::new().route("/metrics", get(health::metrics)).layer(
        middleware::from_fn_with_state(app.clone(), authenticate::authenticate),
    );
    Router::new()
        .route("/healthz", get(alive))
        .merge(guarded)
        .fallback(not_ready)
        .with_state(app)
}

/// An answer without a body.
const DONE: StatusCode = StatusCode::NO_CONTENT;

/// Describes the metrics of the API.
pub fn describe_metrics() {
    layers::describe_metrics();
    muster_bmc_service::consoles::describe_metrics();
    muster_journal::webhooks::describe_metrics();
    muster_journal::describe_metrics();
}
