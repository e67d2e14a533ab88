//! The routes, by subject. The subjects stand on `request`, `lookup` and `write`; `layers` is around them all.

mod accounts;
mod apply;
mod audit;
mod bulk;
mod cluster;
mod events;
mod files;
mod history;
mod layers;
mod leases;
mod lookup;
mod machines;
mod objects;
pub(crate) mod openapi;
mod page;
mod request;
mod routes;
mod write;

use axum::Router;
use axum::http::StatusCode;
use axum::middleware;
use axum::routing::{get, post};
use muster_storage::model::ObjectKind;
use muster_types::Problem;
use muster_types::resource::Resource;

use crate::Shared;
use accounts::{sign_on, tokens, users, whoami};
use apply::{bundle, content, sets};
use cluster::{diagnosis, health, nodes};
use events::{wait, watch};
use files::{artifacts, uploads};
use layers::{admit, authenticate, pace};
use machines::{boot, installs, secrets};
use objects::search;
use write::{conditions, dry_run};

pub(crate) use cluster::backup::BACKUPS_MAX;
pub use openapi::{document as openapi_document, resource_schema, routes};

/// The routes that write one thing, with the reads that share their paths.
fn single_writes() -> Router<Shared> {
    let mut router = Router::new();
    for kind in ObjectKind::ALL {
        let resource = match kind {
            ObjectKind::Artifact => artifacts::router(),
            ObjectKind::Machine => objects::router(kind, "/{key}")
                .merge(boot::machine_router())
                .merge(installs::machine_router()),
            ObjectKind::User => objects::router(kind, "/{key}").merge(users::router()),
            _ => objects::router(kind, "/{*key}"),
        };
        router = router.nest(
            &format!("/{}", kind.plural()),
            resource.layer(axum::Extension(kind)),
        );
    }
    router
        .merge(history::router())
        .merge(tokens::router())
        .nest("/leases", leases::router())
        .route("/sets/{name}", get(sets::get).delete(sets::forget))
}

/// The routes that write many objects. They put the result of a dry run into their usual answer.
fn multiple_writes() -> Router<Shared> {
    Router::new()
        .route("/apply", post(bundle::apply))
        .route("/sets/{name}/apply", post(bundle::apply))
        .route("/apply/content", post(content::install))
        .nest("/bulk", bulk::router())
}

/// Everything that a node in a cluster serves.
pub fn router(app: Shared) -> Router {
    let dry = middleware::map_request(dry_run::begin);
    let dry_runs = single_writes()
        .route_layer(middleware::from_fn_with_state(app.clone(), dry_run::report))
        .merge(multiple_writes().route_layer(dry.clone()));
    let mut v1 = single_writes().merge(multiple_writes());
    for resource in Resource::all() {
        let name = resource.plural();
        v1 = v1
            .route(&format!("/search/{name}"), search::route(resource))
            .route(&format!("/wait/{name}/{{*key}}"), wait::route(resource));
    }
    let v1 = v1
        .nest(routes::DRY_RUN, dry_runs)
        .nest("/nodes", nodes::router())
        .nest("/cluster", cluster::router())
        .nest("/boot", boot::router())
        .nest("/uploads", uploads::router())
        .merge(audit::router())
        .merge(secrets::router())
        .merge(whoami::router())
        .route("/diagnosis", get(diagnosis::diagnose))
        .route("/events", get(events::get))
        .route("/watch", get(watch::get))
        .route("/sets", get(sets::list))
        .route("/apply/preview", post(bundle::apply).layer(dry))
        .layer(middleware::from_fn(conditions::reads))
        .layer(middleware::from_fn(layers::idempotency))
        .layer(middleware::from_fn_with_state(
            app.clone(),
            layers::consistency,
        ));
    let guarded = Router::new()
        .nest(routes::ROOT, v1)
        .route("/metrics", get(health::metrics))
        .fallback(admit::no_such_path)
        .method_not_allowed_fallback(admit::no_such_method)
        .layer(middleware::from_fn(admit::admit))
        .layer(middleware::from_fn_with_state(
            app.clone(),
            authenticate::authenticate,
        ));
    Router::new()
        .route("/healthz", get(health::healthz))
        .route("/readyz", get(health::readyz))
        .route("/ca.pem", get(cluster::authority))
        .route("/openapi.json", get(openapi::get))
        .merge(sign_on::router(app.clone()))
        .merge(page::router())
        .merge(guarded)
        .layer(middleware::from_fn(pace::keep))
        .layer(middleware::from_fn_with_state(
            app.clone(),
            layers::describe,
        ))
        .with_state(app)
}

/// The routes before the node belongs to a cluster: that it is alive, and why it is not ready.
pub fn waiting(why: &'static str) -> Router {
    let not_ready = move || async move { Problem::new("not_ready", why) };
    Router::new()
        .route("/healthz", get(health::alive))
        .fallback(not_ready)
}

/// The routes of a node whose data can no longer be trusted: the reason, and its metrics.
pub fn out_of_service(app: Shared, why: String) -> Router {
    let not_ready = move || {
        let why = format!("this node is out of service: {why}");
        async move { Problem::new("not_ready", why) }
    };
    let guarded = Router::new().route("/metrics", get(health::metrics)).layer(
        middleware::from_fn_with_state(app.clone(), authenticate::authenticate),
    );
    Router::new()
        .route("/healthz", get(health::healthz))
        .merge(guarded)
        .fallback(not_ready)
        .with_state(app)
}

/// An answer without a body.
const DONE: StatusCode = StatusCode::NO_CONTENT;

/// Describes the metrics of the API.
pub fn describe_metrics() {
    layers::describe_metrics();
    crate::delivery::describe_metrics();
    crate::journal::describe_metrics();
}
