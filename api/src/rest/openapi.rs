//! The OpenAPI document. It is generated from the declarations of the endpoints, their types and the kinds of objects.
//!
//! The story `api::contract` checks the answers of a real node against it.

mod components;
mod kinds;
mod parameters;
mod requests;
mod responses;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use axum::http::header;
use muster_storage::model::ObjectKind;
use muster_types::endpoint::Needs;
use muster_types::routes::{ROUTES, Route, subject};
use muster_types::service::{Document, GET_OPENAPI};
use serde_json::{Value, json};

use super::handlers::{Encoded, Handlers};
use components::{Components, capitalized};

const INTRODUCTION: &str = "Muster provisions bare-metal servers. Any node of the cluster takes any request.\n\n\
    Sign in with a user and a password, or with a token. Bodies are JSON or YAML, as `Content-Type` and `Accept` \
    say, and may be packed with gzip. Each refusal is a `Problem` with a stable `code`. Later versions may add \
    fields to answers. Answers lack the fields that your roles do not let you read.\n\n\
    To see what a write would change without making it, put `/dry-run` after `/api/v1` in its path.";

/// The tags besides those of the kinds.
const TAGS: &[(&str, &str)] = &[
    ("audit", "who did what"),
    ("tokens", "how people and programs show who they are"),
    (
        "claims",
        "free machines that people and programs take from pools, and give back",
    ),
    ("cluster", "status, membership, upgrades and backups"),
    ("events", "changes, as streams or as history"),
    ("jobs", "tasks and workflows that run on machines"),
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

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&GET_OPENAPI, get);
}

async fn get() -> Encoded<Document> {
    static TEXT: LazyLock<String> = LazyLock::new(|| document().to_string());
    Encoded::new(([(header::CONTENT_TYPE, "application/json")], TEXT.as_str()))
}

/// The OpenAPI document.
pub fn document() -> Value {
    let mut components = Components::new();
    kinds::define(&mut components);
    let mut paths = json!({});
    // Of parts with the same name, the first one is shared.
    let mut routes = Vec::from_iter(ROUTES.iter());
    routes.sort_by_key(|it| (!it.is_versioned, &it.path, it.method));
    for route in routes {
        paths[route.whole_path()][route.method] = operation(&mut components, route);
    }
    let of_kinds = ObjectKind::ALL.map(|kind| (kind.plural(), kind.summary()));
    let tags = BTreeSet::from_iter(of_kinds.iter().chain(TAGS)).into_iter();
    let tags = tags.map(|(name, about)| json!({"name": name, "description": capitalized(about)}));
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

fn operation(components: &mut Components, route: &Route) -> Value {
    let mut operation =
        json!({"operationId": route.id(), "summary": route.summary(), "tags": [tag(route)]});
    let body = requests::body(components, route);
    operation["responses"] = responses::all(components, route, body.is_some());
    if let Some(body) = body {
        operation["requestBody"] = body;
    }
    let needs = match route.needs() {
        Needs::Nothing => {
            operation["security"] = json!([]);
            return operation;
        }
        _ if !route.is_versioned => return operation,
        Needs::Account => "For your own account this needs no permission.".to_owned(),
        Needs::Owner(verb) => {
            format!("For another user this needs the permission `{verb}` on that user.")
        }
        Needs::Anywhere(verb) | Needs::OfKind(verb) => {
            format!("Needs the permission `{verb}` on each object.")
        }
        Needs::Permission(verb, scope) => format!("Needs the permission `{verb}` on `{scope}`."),
    };
    operation["description"] = needs.into();
    operation["parameters"] = parameters::all(components, route);
    operation
}

/// The group in which a route is listed.
fn tag(route: &Route) -> &str {
    match subject(&route.path) {
        _ if !route.is_versioned => "service",
        "apply" => "sets",
        "import" if route.path.ends_with("/leases") => "leases",
        "dhcp" => "leases",
        "setup" => "subnets",
        "boot" | "boots" | "discovered" | "hosts" | "import" | "marks" | "deleted-secrets"
        | "skipped-machines" | "unknown-machines" => "machines",
        "built-in" => "content",
        "pooled" | "pool-usage" => "claims",
        "exec" => "jobs",
        "profile-secrets" => "profiles",
        "diagnosis" => "cluster",
        "watch" => "events",
        "whoami" => "tokens",
        other => other,
    }
}
