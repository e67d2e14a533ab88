//! Parameters that are not understood.

use crate::common::Api;
use axum::body::Body;
use axum::http::Request;
use muster_api::auth::Peer;
use serde_json::json;

#[tokio::test]
async fn what_a_query_does_not_know_prevents_all() {
    let api = Api::new().await;
    let machine = json!({"name": "m1", "macs": ["52:54:00:00:00:50"]});
    api.post("/api/v1/machines", &machine).await.expect(201);
    let document = api.get("/openapi.json").await.expect(200).json();
    let paths = document["paths"].as_object().unwrap().iter();
    for (path, methods) in paths.filter(|(path, _)| path.starts_with("/api/")) {
        let path = path.replace("{key}", "m1").replace("{name}", "admin");
        let path = path.replace("{id}", "none");
        for method in methods.as_object().unwrap().keys() {
            let method = method.to_uppercase();
            let asked = format!("{path}?dryRun=All");
            let answer = api.call(&method, &asked, &[], "{}").await.expect(400);
            if method != "HEAD" {
                let (code, detail) = answer.problem(400);
                assert_eq!(code, "malformed");
                assert!(detail.contains("`dryRun`"), "{detail}");
            }
        }
    }
    // As some clients send it.
    let wish = json!({"dryRun": ["All"]}).to_string();
    api.call("DELETE", "/api/v1/machines/m1", &[], wish)
        .await
        .problem(400);
    api.get("/api/v1/machines/m1").await.expect(200);
    api.post("/api/v1/cluster/rotate-keys", &json!({"dryRun": true}))
        .await
        .problem(400);
}

#[tokio::test]
async fn a_query_says_each_thing_once_and_in_its_form() {
    let api = Api::new().await;
    for (query, said) in [
        ("force=true&force=false", "twice"),
        ("forced=true", "Did you mean `force`?"),
        ("force=yes", "`true` or `false`"),
        ("Force=true", "Did you mean `force`?"),
        ("%64ryRun=1", "`dryRun`"),
        ("min_revision=x", "whole number"),
        ("consistency=strong", "`linear` or `local`"),
        ("label=x", "`label`"),
    ] {
        let path = format!("/api/v1/machines/m1?{query}");
        let (code, detail) = api.delete(&path).await.problem(400);
        assert_eq!(code, "malformed");
        assert!(detail.contains(said), "{query}: {detail}");
    }
}

#[tokio::test]
async fn what_was_taken_before_still_is() {
    let api = Api::new().await;
    for path in [
        "/api/v1/machines?limit=1&after=a&label=x&consistency=local&min_revision=1",
        "/api/v1/leases?limit=1&after=10.0.0.1",
        "/api/v1/nodes?limit=1",
        "/api/v1/artifacts?after=drills.",
        "/api/v1/cluster/upgrade?to=0.3.0",
        "/api/v1/cluster/upgrade?consistency=local&min_revision=1",
        "/api/v1/diagnosis?probe=false",
        "/api/v1/boot/explain?mac=52:54:00:00:00:50",
        "/api/v1/machines?",
        "/metrics?name[]=up&x=1",
    ] {
        api.get(path).await.expect(200);
    }
    // Sent by every command that deletes.
    api.delete("/api/v1/leases/10.0.0.1?force=true")
        .await
        .problem(404);
    for path in ["/healthz?from=lb", "/readyz?x=1&x=2"] {
        let mut request = Request::builder().uri(path).body(Body::empty()).unwrap();
        request.extensions_mut().insert(Peer::Remote);
        api.send(request).await.expect(200);
    }
}

#[tokio::test]
async fn a_kind_may_be_named_as_its_list() {
    let api = Api::new().await;
    let template = json!({"name": "t", "contents": "x"});
    api.post("/api/v1/templates", &template).await.expect(201);
    for kind in ["template", "templates"] {
        let path = format!("/api/v1/events?after=0&kind={kind}");
        let accepts = ["accept: application/json"];
        let found = api.call("GET", &path, &accepts, "").await.expect(200);
        assert_eq!(found.json()["items"][0]["key"], "t", "{kind}");
    }
}
