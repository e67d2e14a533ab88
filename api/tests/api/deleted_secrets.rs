//! The secrets of a deleted machine stay for a grace period.

use muster_site::prepare::open_secret;
use muster_storage::model::{InstallStatus, Object};
use serde_json::json;

use crate::common::Api;
use crate::common::rack::{column, machine};

const UNDELETE: &str = "/api/v1/undelete/machines/m1";

/// `m1` had a secure param and a BMC, and is deleted.
async fn site() -> Api {
    let api = Api::with_machines(1).await;
    let bmc = json!({"address": "192.0.2.9", "user": "root", "password": "only-copy"});
    api.change("m1", json!({"params": {"secret": "disk-key"}, "bmc": bmc}))
        .await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    api
}

/// The secure param and the BMC password of `m1`.
async fn secrets(api: &Api) -> [String; 2] {
    let params = api
        .get("/api/v1/machines/m1/secrets")
        .await
        .expect(200)
        .json();
    let stored = api
        .cluster
        .read(|state| Object::Machine(state.machine("m1").unwrap().clone()));
    [
        column(&params, "value"),
        open_secret(&api.cluster, &stored).unwrap(),
    ]
}

#[tokio::test]
async fn they_come_back_after_a_new_key_and_a_second_deletion_and_are_in_no_answer() {
    let api = site().await;
    api.post("/api/v1/cluster/rotate-keys", &json!({}))
        .await
        .expect(200);
    let without = api.post(UNDELETE, &json!({})).await.expect(201);
    assert!(without.text.contains("--with-secrets"), "{}", without.text);
    api.delete("/api/v1/machines/m1").await.expect(204);

    let request = json!({"with_secrets": true});
    let answers = [
        api.post("/api/v1/dry-run/undelete/machines/m1", &request)
            .await
            .expect(200),
        api.post(UNDELETE, &request).await.expect(201),
        api.get("/api/v1/deleted-secrets").await.expect(200),
        api.get("/api/v1/audit").await.expect(200),
    ];
    for text in answers.map(|answer| answer.text) {
        assert!(
            !text.contains("disk-key") && !text.contains("only-copy"),
            "{text}"
        );
    }
    assert_eq!(secrets(&api).await, ["disk-key", "only-copy"]);
}

#[tokio::test]
async fn a_machine_that_was_created_anew_keeps_its_own_secrets_unless_forced() {
    let api = site().await;
    api.apply(&json!([machine(1)])).await.expect(200);
    api.change("m1", json!({"params": {"secret": "newer"}}))
        .await;
    let request = json!({"with_secrets": true});
    api.post(UNDELETE, &request).await.expect(201);
    assert_eq!(secrets(&api).await, ["newer", "only-copy"]);
    api.post(&format!("{UNDELETE}?force=true"), &request)
        .await
        .expect(201);
    assert_eq!(secrets(&api).await, ["disk-key", "only-copy"]);
}

#[tokio::test]
async fn they_need_the_permission_for_secrets_and_are_gone_after_a_purge() {
    let api = site().await;
    let request = json!({"with_secrets": true});
    let writer = api
        .service_account(
            "ben",
            json!([{"verbs": ["write", "power"], "kinds": ["*"]}]),
        )
        .await;
    let (_, detail) = api
        .by(&writer, "POST /undelete/machines/m1", request.clone())
        .await
        .problem(403);
    assert!(detail.contains("`secrets`"), "{detail}");

    for status in [200, 404] {
        api.post(
            "/api/v1/deleted-secrets/purge",
            &json!({"machines": ["m1"]}),
        )
        .await
        .expect(status);
    }
    api.post(UNDELETE, &request).await.problem(409);
}

#[tokio::test]
async fn a_machine_that_was_created_anew_gets_its_os_back_with_its_secrets() {
    let api = Api::with_machines(1).await;
    api.change("m1", json!({"params": {"secret": "disk-key"}}))
        .await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    api.apply(&json!([machine(1)])).await.expect(200);
    assert_eq!(api.names("status=unknown").await, "m1");
    api.post(UNDELETE, &json!({"with_secrets": true}))
        .await
        .expect(201);
    assert_eq!(api.names("status=installed").await, "m1");
}
