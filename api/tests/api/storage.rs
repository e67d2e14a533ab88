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

#[tokio::test]
async fn a_layout_that_does_not_fit_is_named_wherever_it_is_set() {
    let api = site().await;
    api.report_disks(1, &["HUSH"]).await;
    let storage = api.get("/api/v1/machines/m1/storage").await.expect(200);
    assert_eq!(storage.json()["layout_param"], "install-storage");
    for (size, fits) in [("30G", true), ("2T", false)] {
        let layout = json!([{"volumes": [{"mount": "/", "size": size}]}]);
        let patch = json!({"params": {"install-storage": layout}});
        let bulk = json!({"select": {"keys": ["m1"]}, "patch": patch});
        let of_machine = api.patch("/api/v1/dry-run/machines/m1", &patch).await;
        let of_profile = api.patch("/api/v1/dry-run/profiles/rack", &patch).await;
        let of_many = api.post("/api/v1/dry-run/bulk/machines/patch", &bulk).await;
        for answer in [of_machine, of_profile, of_many] {
            let text = answer.expect(200).text;
            assert_eq!(text.contains("but the volumes need"), !fits, "{text}");
        }
        // The machine does not have this profile.
        let other = json!({"name": "other", "params": {"install-storage": layout}});
        let unused = api.post("/api/v1/dry-run/profiles", &other).await;
        assert!(!unused.expect(200).text.contains("refused"));
    }
}

#[tokio::test]
async fn a_warning_does_not_tell_a_layout_that_may_not_be_read() {
    let api = site().await;
    api.report_disks(1, &["OTHER"]).await;
    let rules = json!([{"verbs": ["write"], "kinds": ["machines"]}]);
    let writer = api.service_account("narrow", rules).await;
    let patch = json!({"description": "new"});
    let of_admin = api.patch("/api/v1/dry-run/machines/m1", &patch).await;
    assert!(of_admin.expect(200).text.contains("HUSH"));
    let of_writer = api.by(&writer, "PATCH /dry-run/machines/m1", patch).await;
    assert!(!of_writer.expect(200).text.contains("HUSH"));
}
