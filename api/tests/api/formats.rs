//! Forms of requests and answers: patches, YAML, gzip, and calls from browsers.

use std::io::{Read as _, Write as _};

use axum::body::Body;
use axum::http::Request;
use flate2::Compression;
use serde_json::{Value, json};

use crate::common::Api;

const M1: &str = "/api/v1/machines/m1";
const OPERATIONS: &str = "content-type: application/json-patch+json";
const YAML: &str = "content-type: application/yaml";

#[tokio::test]
async fn operations_are_applied_all_or_none_and_once() {
    let api = Api::with_machines(1).await;
    api.change(
        "m1",
        json!({"labels": null, "params": {"secret": "hunter2"}}),
    )
    .await;
    let revision = api.get(M1).await.json()["revision"].take();
    let patch = json!([
        {"op": "add", "path": "/profiles/-", "value": "p"},
        {"op": "copy", "from": "/name", "path": "/labels/a~1b"},
        {"op": "test", "path": "/revision", "value": revision},
    ]);
    for _ in ["first", "repeated"] {
        api.call(
            "PATCH",
            M1,
            &[OPERATIONS, "idempotency-key: a"],
            patch.to_string(),
        )
        .await
        .expect(200);
    }
    let doubling = (0..100)
        .map(|it| json!({"op": "copy", "from": "/params", "path": format!("/params/{it}")}));
    for (patch, status) in [
        (patch, 409),
        (
            json!([{"op": "test", "path": "/params/secret", "value": "hunter2"}]),
            409,
        ),
        (json!([{"op": "remove", "path": "/labels/none"}]), 422),
        (
            json!([{"op": "replace", "path": "/name", "value": "m2"}]),
            422,
        ),
        (json!([{"op": "replace", "path": "", "value": 1}]), 422),
        (doubling.collect(), 413),
    ] {
        api.call("PATCH", M1, &[OPERATIONS], patch.to_string())
            .await
            .problem(status);
    }
    let now = api.get(M1).await.json();
    assert_eq!(
        json!([now["profiles"], now["labels"], now["params"]]),
        json!([["p"], {"a/b": "m1"}, {"secret": "<secure>"}])
    );
}

#[tokio::test]
async fn yaml_goes_in_and_out_and_other_types_are_refused() {
    let api = Api::new().await;
    let text =
        "kind: machine\nname: m1\nmacs: [52:54:00:00:00:50]\nlabels: {firmware: 1.10, land: no}\n";
    let created = api
        .call(
            "POST",
            "/api/v1/machines",
            &[YAML, "accept: application/yaml"],
            text,
        )
        .await
        .expect(201);
    assert_eq!(
        (created.header("location"), created.header("content-type")),
        (M1, "application/yaml")
    );
    let read: Value = serde_saphyr::from_str(&created.text).unwrap();
    assert_eq!(read["labels"], json!({"firmware": "1.10", "land": "no"}));
    assert_eq!(
        read,
        api.call(
            "GET",
            M1,
            &["accept: application/yaml;q=0.5, application/json"],
            ""
        )
        .await
        .json()
    );
    for site in [
        text.to_owned(),
        format!("{text}---\nkind: profile\nname: p\n---\n"),
    ] {
        api.call("POST", "/api/v1/apply", &[YAML], site)
            .await
            .expect(200);
    }
    api.get("/api/v1/profiles/p").await.expect(200);

    let refused = api
        .call("PATCH", M1, &["content-type: application/xml"], "<a/>")
        .await
        .expect(415);
    assert!(refused.header("accept-patch").contains("json-patch"));
    assert!(
        refused.json()["accepted"]
            .as_array()
            .unwrap()
            .contains(&json!("application/yaml"))
    );
    // Some programs send JSON under this type.
    api.call("PATCH", M1, &["content-type: text/plain"], "{}")
        .await
        .expect(200);
}

#[tokio::test]
async fn gzip_goes_in_and_out_within_the_limit() {
    let api = Api::with_machines(20).await;
    let packed = api
        .call(
            "GET",
            "/api/v1/machines",
            &["accept-encoding: br, gzip"],
            "",
        )
        .await;
    assert_eq!(packed.header("content-encoding"), "gzip");
    let mut text = String::new();
    flate2::read::GzDecoder::new(&*packed.bytes)
        .read_to_string(&mut text)
        .unwrap();
    assert_eq!(
        text,
        api.call(
            "GET",
            "/api/v1/machines",
            &["accept-encoding: gzip;q=0"],
            ""
        )
        .await
        .text
    );
    for (spaces, status) in [(0, 200), (muster_types::limits::BODY_MAX, 413)] {
        let mut body = flate2::write::GzEncoder::new(Vec::new(), Compression::fast());
        body.write_all((" ".repeat(spaces) + "{}").as_bytes())
            .unwrap();
        api.call(
            "PATCH",
            M1,
            &["content-encoding: gzip"],
            body.finish().unwrap(),
        )
        .await
        .expect(status);
    }
}

#[tokio::test]
async fn browsers_get_through_from_named_origins_and_from_nodes() {
    let api = Api::with_machines(1).await;
    let settings = |origin| json!([{"kind": "settings", "browser_origins": [origin]}]);
    api.apply(&settings("*")).await.problem(422);
    api.apply(&settings("https://Portal.example:443/"))
        .await
        .expect(200);
    let node = api
        .cluster
        .read(|state| state.members().next().cloned())
        .unwrap();
    let own = format!("https://{}:{}", node.address, node.api_port);
    for (origin, is_allowed) in [
        ("https://portal.example", true),
        (&own, true),
        ("http://portal.example", false),
        ("null", false),
    ] {
        let preflight = Request::options(M1)
            .header("origin", origin)
            .header("access-control-request-method", "PATCH")
            .header("access-control-request-headers", "authorization");
        let preflight = api.send(preflight.body(Body::empty()).unwrap()).await;
        let write = api
            .call(
                "PATCH",
                M1,
                &[&format!("origin: {origin}"), "sec-fetch-site: cross-site"],
                "{}",
            )
            .await;
        assert_eq!(
            preflight.header("access-control-allow-headers") == "authorization",
            is_allowed
        );
        for answer in [preflight, write] {
            assert_eq!(answer.status.is_success(), is_allowed, "{origin}");
            assert_eq!(
                answer.header("access-control-allow-origin") == origin,
                is_allowed
            );
        }
    }
}
