//! The storage plan of a machine, and who may see it.

use serde_json::{Value, json};

use crate::common::Api;

const STORAGE: &str = "GET /machines/m1/storage";

/// The machine `m1` has its layout from a profile.
async fn site() -> Api {
    let api = Api::with_machines(1).await;
    let layout = json!([{"disks": {"serial": "HUSH"}, "volumes": [{"mount": "/", "size": "30G"}]}]);
    let objects = json!([
        {"kind": "param", "name": "install-storage", "schema": {"format": "storage-layout"}},
        {"kind": "param", "name": "install-passphrase", "secure": true},
        {"kind": "profile", "name": "rack", "params": {"install-storage": layout, "install-passphrase": "seven-green-herons"}},
        {"kind": "template", "name": "plan", "contents": "{{ storage_plan | default(value='no plan') | json }}"},
    ]);
    api.apply(&objects).await.expect(200);
    api.change("m1", json!({"profiles": ["rack"]})).await;
    api
}

async fn device_types(api: &Api) -> Vec<String> {
    let storage = api
        .get("/api/v1/machines/m1/storage")
        .await
        .expect(200)
        .json();
    let devices = storage["devices"].as_array().unwrap().iter();
    devices
        .map(|device| device["device_type"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test]
async fn a_volume_is_encrypted_while_the_machine_has_a_passphrase() {
    let api = site().await;
    assert_eq!(
        device_types(&api).await,
        ["disk", "part", "part", "part", "part", "crypt"]
    );
    api.change("m1", json!({"params": {"install-passphrase": ""}}))
        .await;
    assert_eq!(
        device_types(&api).await,
        ["disk", "part", "part", "part", "part"]
    );
}

#[tokio::test]
async fn the_plan_is_hidden_from_whoever_may_not_read_the_layout() {
    let api = site().await;
    for (name, kinds, may_see) in [
        ("narrow", json!(["machines", "templates"]), false),
        ("wide", json!(["machines", "templates", "profiles"]), true),
    ] {
        let rules = json!([{"verbs": ["read"], "kinds": kinds}, {"verbs": ["render"], "kinds": ["machines"]}]);
        let reader = api.service_account(name, rules).await;
        let storage = api.by(&reader, STORAGE, Value::Null).await;
        assert_eq!(
            storage
                .expect(if may_see { 200 } else { 403 })
                .text
                .contains("HUSH"),
            may_see
        );
        let rendered = api
            .by(
                &reader,
                "GET /machines/m1/render?template=plan",
                Value::Null,
            )
            .await;
        assert_eq!(rendered.expect(200).text.contains("HUSH"), may_see);
    }
}
