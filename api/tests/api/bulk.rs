//! Changes of many objects by a selector.

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::column;

/// How many are done, unchanged, refused and left.
async fn counts(api: &Api, path: &str, body: &Value) -> [u64; 4] {
    let answer = api
        .post(&format!("/api/v1/{path}"), body)
        .await
        .expect(200)
        .json();
    ["done", "unchanged", "refused", "left"].map(|name| answer[name].as_u64().unwrap())
}

#[tokio::test]
async fn the_same_call_goes_on_with_the_rest() {
    let api = Api::with_machines(600).await;
    api.lock("m1").await;
    for (verb, mut body, condition) in [
        (
            "patch",
            json!({"patch": {"params": {"secret": "x"}}}),
            "not params.secret",
        ),
        ("label", json!({"labels": {"slot": null}}), "labels.slot"),
        ("delete", json!({}), "name"),
    ] {
        body["select"] = json!({"label": "rack=r1"});
        let path = format!("bulk/machines/{verb}");
        assert_eq!(
            counts(&api, &format!("dry-run/{path}"), &body).await,
            [256, 0, 1, 43],
            "{verb}"
        );
        assert_eq!(counts(&api, &path, &body).await, [256, 0, 1, 43], "{verb}");
        let unchanged = if verb == "delete" { 0 } else { 256 };
        assert_eq!(
            counts(&api, &path, &body).await,
            [43, unchanged, 1, 0],
            "{verb}"
        );
        assert_eq!(
            api.names(&format!("labels.rack=r1 and {condition}")).await,
            "m1"
        );
        assert_eq!(
            api.names(&format!("labels.rack=r0 and {condition}"))
                .await
                .split(' ')
                .count(),
            300
        );
    }
}

#[tokio::test]
async fn each_object_has_its_outcome_and_a_selector_is_required() {
    let api = Api::with_machines(5).await;
    api.lock("m3").await;
    let path = "/api/v1/bulk/machines/delete";
    for body in [
        json!({}),
        json!({"select": {}}),
        json!({"select": {"where": ""}}),
        json!({"select": {"label": ""}}),
        json!({"select": {"where": "name"}, "dry_run": true}),
    ] {
        assert!(
            api.post(path, &body).await.status.is_client_error(),
            "{body}"
        );
    }
    let body = json!({"select": {"label": "rack=r1", "keys": ["m1", "m2", "m3", "m9"]}});
    let answer = api.post(path, &body).await.expect(200).json();
    assert_eq!(column(&answer, "outcome"), "done refused refused unchanged");
    assert_eq!(column(&answer, "code"), "- conflict locked -");
    assert_eq!(api.names("name").await, "m2 m3 m4 m5");
}

#[tokio::test]
async fn a_repeated_order_does_not_wipe_a_machine_that_has_finished() {
    let api = Api::with_machines(3).await;
    let path = "bulk/machines/install";
    let mut body = json!({"select": {"label": "rack=r1"}, "bootenv": "deb"});
    assert_eq!(counts(&api, path, &body).await, [2, 0, 0, 0]);
    api.finish_install("m1", InstallStatus::Done, "").await;
    assert_eq!(counts(&api, path, &body).await, [0, 2, 0, 0]);
    assert_eq!(api.names("phase=installed").await, "m1");
    body["reinstall"] = true.into();
    assert_eq!(counts(&api, path, &body).await, [1, 1, 0, 0]);
}

#[tokio::test]
async fn with_an_idempotency_key_each_object_is_changed_once() {
    let api = Api::with_machines(1).await;
    let body = json!({"select": {"where": "name"}, "bootenv": "deb"}).to_string();
    let order = || {
        api.call(
            "POST",
            "/api/v1/bulk/machines/install",
            &["idempotency-key: a"],
            body.clone(),
        )
    };
    order().await.expect(200);
    api.delete("/api/v1/machines/m1/install").await.expect(204);
    assert_eq!(column(&order().await.json(), "outcome"), "unchanged");
    assert_eq!(api.names("phase=cancelled").await, "m1");
}
