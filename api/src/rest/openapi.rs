//! The OpenAPI document. It is generated from the table of routes, the kinds of objects and the types of requests.
//!
//! `make test-api` checks the answers of a real node against it.

mod answers;
mod components;
mod kinds;
mod operations;
mod parameters;
mod requests;
mod responses;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use axum::http::header;
use axum::response::IntoResponse;
use muster_storage::model::ObjectKind;
use serde_json::{Value, json};

use super::routes::{ROOT, Route, TABLE};
use crate::access::Needs;
use crate::query::types;
use components::Components;
use operations::Operation;

pub use kinds::schema as resource_schema;

const INTRODUCTION: &str = "Muster provisions bare-metal servers. Any node of the cluster takes any request.\n\n\
    Sign in with a user and a password, or with a token. Bodies are JSON or YAML, as `Content-Type` and `Accept` \
    say, and may be packed with gzip. Each refusal is a `Problem` with a stable `code`. Later versions may add \
    fields to answers. Answers lack the fields that your roles do not let you read.\n\n\
    To see what a write would change without making it, put `/dry-run` after `/api/v1` in its path.";

/// The tags besides those of the kinds.
const TAGS: &[(&str, &str)] = &[
    ("audit", "who did what"),
    ("tokens", "how people and programs show who they are"),
    ("cluster", "status, membership, upgrades and backups"),
    ("events", "changes, as streams or as history"),
    ("leases", "addresses that DHCP has given to clients"),
    ("nodes", "the members of the cluster"),
    (
        "service",
        "health, metrics and what a client needs before it signs in",
    ),
    (
        "sets",
        "many objects in one write, and who answers for them",
    ),
    (
        "uploads",
        "uploads that can be resumed, by the protocol of tus.io",
    ),
];

pub async fn get() -> impl IntoResponse {
    static TEXT: LazyLock<String> = LazyLock::new(|| document().to_string());
    ([(header::CONTENT_TYPE, "application/json")], TEXT.as_str())
}

/// The OpenAPI document.
pub fn document() -> Value {
    let mut components = Components::new();
    answers::define(&mut components);
    kinds::define(&mut components);
    let mut paths = json!({});
    for (path, methods) in TABLE.iter() {
        for (method, route) in methods {
            if let Some(operation) = operations::describe(method, path) {
                paths[format!("{ROOT}{path}")][method] = render(&mut components, route, &operation);
            }
        }
    }
    for (summary, operation) in operations::outside() {
        let mut rendered = json!({
            "operationId": operation.id,
            "summary": summary,
            "tags": ["service"],
            "responses": responses::all(&mut components, &operation, BTreeSet::new()),
        });
        if let Some(body) = &operation.body {
            rendered["requestBody"] = body.render(&mut components);
        }
        if operation.path != "/metrics" {
            rendered["security"] = json!([]);
        }
        paths[operation.path][operation.method] = rendered;
    }
    let of_kinds = ObjectKind::ALL.map(|kind| (kind.plural(), kind.summary()));
    let tags = BTreeSet::from_iter(of_kinds.iter().chain(TAGS)).into_iter();
    let tags =
        tags.map(|(name, about)| json!({"name": name, "description": types::capitalized(about)}));
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Muster", "version": env!("CARGO_PKG_VERSION"), "description": INTRODUCTION},
        "servers": [{"url": "/"}],
        "security": [{"basic": []}, {"bearer": []}],
        "tags": Value::from_iter(tags),
        "paths": paths,
        "components": components.into_value(),
    })
}

fn render(components: &mut Components, route: &Route, operation: &Operation) -> Value {
    let needs = match route.needs {
        Needs::Account => "For your own account this needs no right.".to_owned(),
        Needs::Owner(verb) => {
            format!("For another user this needs the right `{verb}` on that user.")
        }
        Needs::Anywhere(verb) => format!("Needs the right `{verb}` on each object."),
        Needs::Right(verb, scope) => format!("Needs the right `{verb}` on `{scope}`."),
    };
    let mut rendered = json!({
        "operationId": operation.id,
        "summary": route.summary,
        "description": needs,
        "tags": [operation.tag()],
        "parameters": parameters::all(components, route, operation),
        "responses": responses::all(components, operation, responses::usual_refusals(route, operation)),
    });
    if let Some(body) = &operation.body {
        rendered["requestBody"] = body.render(components);
    }
    rendered
}

/// The method and the whole path of each route in the table.
pub fn routes() -> impl Iterator<Item = (&'static str, String)> {
    TABLE.iter().flat_map(|(path, methods)| {
        methods
            .keys()
            .map(move |method| (*method, format!("{ROOT}{path}")))
    })
}
