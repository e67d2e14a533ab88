//! The OpenAPI document is complete, and true. The story `api::contract` also checks it with outside tools.

use std::collections::BTreeSet;

use muster_api::rest::openapi_document;
use muster_storage::Command;
use muster_storage::command::Bind;
use muster_storage::model::ObjectKind;
use muster_types::apply::Applied;
use muster_types::cluster::{ClusterAnswer, JoinToken};
use muster_types::resource::Resource;
use muster_types::resource_schemas::resource_schema;
use muster_types::routes::ROUTES;
use serde_json::{Value, json};

use crate::common::{Api, client};

/// A value and all values in it.
fn parts(value: &Value) -> Vec<&Value> {
    let fields = value.as_object().into_iter().flat_map(|it| it.values());
    let inner = fields.chain(value.as_array().into_iter().flatten());
    inner.flat_map(parts).chain([value]).collect()
}

fn resolved<'a>(document: &'a Value, part: &'a Value) -> &'a Value {
    part["$ref"]
        .as_str()
        .map_or(part, |target| document.pointer(&target[1..]).expect(target))
}

fn check(document: &Value, schema: &Value, value: &Value) {
    let mut whole = schema.clone();
    if schema.to_string().contains("$ref") {
        whole["components"]["schemas"] = document["components"]["schemas"].clone();
    }
    let validator = jsonschema::options()
        .should_validate_formats(true)
        .build(&whole)
        .unwrap();
    if let Err(error) = validator.validate(value) {
        panic!("{value} does not fit {schema}: {error}");
    }
}

fn names(object: &Value) -> BTreeSet<&str> {
    object
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .collect()
}

#[test]
fn every_route_is_described() {
    let document = openapi_document();
    let mut ids = BTreeSet::new();
    for (method, path) in ROUTES.iter().map(|it| (it.method, it.whole_path())) {
        let operation = &document["paths"][&path][method];
        assert!(
            ids.insert(operation["operationId"].as_str().unwrap()),
            "{method} {path}: its id is taken"
        );
        let mut tags = document["tags"].as_array().unwrap().iter();
        assert!(
            tags.any(|tag| tag["name"] == operation["tags"][0]),
            "{path}: unknown tag"
        );
    }
    for section in ["parameters", "headers"] {
        for (name, part) in document["components"][section].as_object().unwrap() {
            assert!(
                part["description"].is_string() && part["schema"]["type"].is_string(),
                "{name}"
            );
        }
    }
}

#[test]
fn each_field_that_is_stored_encrypted_is_marked_as_a_secret() {
    let document = openapi_document();
    let schemas = document["components"]["schemas"].as_object().unwrap();
    let written = schemas.iter().filter(|(name, _)| name.ends_with("Write"));
    let encrypted = written.flat_map(|(_, schema)| parts(schema)).filter(|it| {
        let description = it["description"].as_str().unwrap_or_default();
        description.contains("stored encrypted, and no answer shows")
    });
    let encrypted: Vec<_> = encrypted.collect();
    assert!(encrypted.len() >= 7, "{encrypted:?}");
    for field in encrypted {
        let value = field.get("additionalProperties").unwrap_or(field);
        assert_eq!(value["format"], "password", "{field}");
    }
    let field = |schema: &str, name: &str| schemas[schema]["properties"][name].clone();
    assert_eq!(field("UserWrite", "password")["format"], "password");
    assert_eq!(field("ParamWrite", "default")["x-secret-if"], "secure");
    assert_eq!(
        field("ProfileWrite", "params")["x-secrets"],
        json!(["user-data"])
    );
}

#[test]
#[ignore = "slow"]
fn references_resolve_and_examples_fit_their_schemas() {
    let document = openapi_document();
    for part in parts(&document) {
        assert!(part.is_null() || !resolved(&document, part).is_null());
        for example in part["examples"].as_array().into_iter().flatten() {
            check(&document, part, example);
        }
        if let Some(example) = part.get("example") {
            check(&document, &part["schema"], example);
        }
    }
}

#[tokio::test]
async fn answers_have_the_fields_of_their_schemas_and_searches_know_them() {
    let (api, document) = (Api::new().await, openapi_document());
    api.call("PUT", "/api/v1/artifacts/debian/vmlinuz", &[], "kernel")
        .await
        .expect(201);
    for kind in ObjectKind::ALL {
        let mut example = resource_schema(Resource::Objects(kind))["examples"][0].take();
        if kind == ObjectKind::Certificate {
            json_patch::merge(&mut example, &crate::common::certificate());
        }
        example["kind"] = kind.singular().into();
        api.apply(&json!([example])).await.expect(200);
    }
    let bind = Bind {
        client: client("52:54:00:00:00:50"),
        address: [10, 77, 0, 50].into(),
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
    api.put("/api/v1/machines/m1/lock", &json!({}))
        .await
        .expect(200);

    let get = async |path: &str| {
        let response = resolved(
            &document,
            &document["paths"][path]["get"]["responses"]["200"],
        );
        let answer = api
            .get(&path.replace("{key}", "10.77.0.50"))
            .await
            .expect(200)
            .json();
        check(
            &document,
            &response["content"]["application/json"]["schema"],
            &answer,
        );
        answer
    };
    for resource in Resource::all() {
        let (all, schema) = (resource.plural(), resource_schema(resource));
        let page = get(&format!("/api/v1/{all}")).await;
        let (shown, mut known) = (names(&page["items"][0]), names(&schema["properties"]));
        match resource {
            Resource::Objects(_) => assert!(shown.is_subset(&known), "{all}: {shown:?}"),
            Resource::Leases => assert_eq!(shown, known),
            // A healthy node has no reason, and a single one has no round trips, names no room and is no witness.
            Resource::Nodes => assert_eq!(
                Vec::from_iter(known.symmetric_difference(&shown).map(ToString::to_string)),
                ["health_reason", "room", "round_trips_ms", "witness"]
            ),
        }
        known.remove("password");
        let fields = Vec::from_iter(known).join(",");
        api.get(&format!("/api/v1/search/{all}?fields={fields}"))
            .await
            .expect(200);
    }
    // The node of `api::contract` serves no DHCP, so it has no leases.
    get("/api/v1/leases/{key}").await;
    api.delete("/api/v1/leases/10.77.0.50").await.expect(204);
    get("/api/v1/leases/{key}").await;
    get("/api/v1/leases/{key}/why").await;
}

#[tokio::test]
async fn the_page_needs_no_other_host() {
    let api = Api::new().await;
    let (mut wanted, mut seen) = (vec!["/docs".to_owned()], BTreeSet::new());
    while let Some(path) = wanted.pop() {
        let file = api.get(&path).await.expect(200);
        assert!(
            file.header("content-security-policy")
                .starts_with("default-src 'none'")
        );
        assert!(!file.text.contains("://"), "{path}");
        let texts = file.text.split('"').map(|it| it.replace("./", "/docs/"));
        wanted.extend(texts.filter(|it| it.starts_with("/docs/") && seen.insert(it.clone())));
    }
    assert!(seen.contains("/docs/request.js"), "{seen:?}");
}

#[test]
fn answers_of_older_and_newer_nodes_can_be_read() {
    let newer = json!({"nodes": [{"name": "n1", "role": "witness", "zone": "a"}], "zones": 2});
    let cluster: ClusterAnswer = serde_json::from_value(newer).unwrap();
    assert_eq!(cluster.nodes[0].status.role.as_str(), "witness");
    let older = json!({"items": [{"kind": "profile", "key": "web", "created": true}]});
    let applied: Applied = serde_json::from_value(older).unwrap();
    assert!(applied.items[0].created && applied.told.warnings.is_none());
    assert!(serde_json::from_value::<JoinToken>(json!({})).is_err());
}
