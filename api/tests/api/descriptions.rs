//! Every kind of object has a description, which stays when something else of the object changes.

use crate::common::Api;
use muster_storage::model::ObjectKind;
use serde_json::{Value, json};

/// A small object of a kind, without its key.
fn small(kind: ObjectKind) -> Value {
    match kind {
        ObjectKind::Subnet => json!({"cidr": "10.9.0.0/24"}),
        ObjectKind::Subnet6 => json!({"cidr": "2001:db8:77::/64"}),
        ObjectKind::Template => json!({"contents": "x"}),
        ObjectKind::Content => json!({"version": "1.0.0"}),
        ObjectKind::Machine => json!({"macs": ["52:54:00:00:00:09"]}),
        ObjectKind::Reservation => json!({"mac": "52:54:00:00:00:09"}),
        ObjectKind::User => json!({"password": "the first one"}),
        ObjectKind::Settings => json!({"site_names": ["muster.example.org"]}),
        ObjectKind::Provider => json!({"issuer": "https://id.example.org", "client_id": "muster"}),
        ObjectKind::Webhook => {
            json!({"url": "http://localhost:9/", "secret": "a long random text"})
        }
        ObjectKind::Certificate => crate::common::certificate(),
        ObjectKind::PowerDriver => json!({"protocol": "wol"}),
        ObjectKind::Expected => json!({"serial": "7XK2Q53"}),
        ObjectKind::Task => json!({"script": "true"}),
        ObjectKind::Workflow => json!({"steps": [{"reboot": true}]}),
        ObjectKind::MachinePool => json!({"release_workflow": "restart"}),
        _ => json!({}),
    }
}

fn key(kind: ObjectKind) -> &'static str {
    match kind {
        ObjectKind::Settings => "cluster",
        ObjectKind::Reservation => "10.9.0.9",
        ObjectKind::Expected => "coming",
        ObjectKind::Workflow => "restart",
        _ => "it",
    }
}

#[tokio::test]
async fn every_kind_has_a_description() {
    let api = Api::new().await;
    for kind in ObjectKind::ALL {
        let path = format!("/api/v1/{}/{}", kind.plural(), key(kind));
        if kind == ObjectKind::Artifact {
            api.call("PUT", &path, &[], "x").await.expect(201);
        } else {
            api.put(&path, &small(kind)).await;
        }
        let said = json!({"description": "for the lab"});
        let patched = api.patch(&path, &said).await.expect(200).json();
        assert_eq!(patched["description"], "for the lab", "{kind}");
        assert_eq!(patched["available"], true, "{patched}");
        let without = api.patch(&path, &json!({"description": null})).await;
        assert_eq!(
            without.expect(200).json().get("description"),
            None,
            "{kind}"
        );
    }
}

#[tokio::test]
async fn an_artifact_keeps_its_description_and_only_an_upload_changes_its_file() {
    let api = Api::new().await;
    let path = "/api/v1/artifacts/a";
    api.call("PUT", path, &[], "abc").await.expect(201);
    let said = json!({"description": "from the vendor"});
    api.patch(path, &said).await.expect(200);
    let again = api
        .call("PUT", path, &[], "abcdef")
        .await
        .expect(200)
        .json();
    assert_eq!(again["description"], "from the vendor");
    assert_eq!(again["size"], 6);
    let other = api.patch(path, &json!({"size": 1})).await.problem(422);
    assert!(other.1.contains("muster artifacts upload"), "{other:?}");
    // The limit is for new files.
    let limit = json!({"artifacts": {"max_bytes": 3}});
    api.put("/api/v1/settings/cluster", &limit).await;
    let said = json!({"description": "too large now"});
    api.patch(path, &said).await.expect(200);
}

#[tokio::test]
async fn a_user_keeps_its_description_and_cannot_change_it() {
    let api = Api::new().await;
    let path = "/api/v1/users/eve";
    let user = json!({"name": "eve", "password": "the first one", "description": "night shift", "roles": ["reader"]});
    api.put(
        "/api/v1/roles/reader",
        &json!({"rules": [{"verbs": ["read"], "kinds": ["users"]}]}),
    )
    .await
    .expect(201);
    api.post("/api/v1/users", &user).await.expect(201);
    let new = json!({"password": "the second one"});
    api.put(&format!("{path}/password"), &new).await.expect(204);
    assert_eq!(api.get(path).await.json()["description"], "night shift");

    let token = api
        .post(&format!("{path}/tokens"), &json!({"ttl_secs": 600}))
        .await;
    let token = token.expect(201).json();
    let token = format!("authorization: Bearer {}", token["token"].as_str().unwrap());
    let patch = |body: Value| {
        let headers = [token.clone()];
        let api = &api;
        async move {
            let headers: Vec<&str> = headers.iter().map(String::as_str).collect();
            api.call("PATCH", path, &headers, body.to_string()).await
        }
    };
    patch(json!({"description": "boss"})).await.problem(403);
    patch(json!({"password": "the third one"}))
        .await
        .expect(200);
    assert_eq!(api.get(path).await.json()["description"], "night shift");
}
