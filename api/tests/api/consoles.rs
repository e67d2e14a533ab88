//! Who may use a serial console. No BMC is asked here; the stories do that.

use serde_json::{Value, json};

use crate::common::Api;

const MACHINE: &str = "/api/v1/machines/m1";

async fn site() -> Api {
    let api = Api::with_machines(1).await;
    let bmc =
        json!({"address": "ipmi://127.0.0.1:9", "user": "root", "password": "seven-green-herons"});
    api.patch(MACHINE, &json!({"bmc": bmc})).await.expect(200);
    api
}

/// Whether a user may watch, and type.
async fn is_let_in(api: &Api, user: &str) -> [bool; 2] {
    let input = json!({"client": uuid::Uuid::nil(), "sequence": 1, "keys": ""});
    let watched = api
        .by(user, "GET /machines/m1/console?connect=true", Value::Null)
        .await;
    let typed = api.by(user, "POST /machines/m1/console", input).await;
    [watched, typed].map(|answer| answer.status.is_success())
}

#[tokio::test]
async fn a_console_needs_its_own_permission_and_is_audited() {
    let api = site().await;
    let rules = |verbs: &[&str]| json!([{"verbs": verbs, "kinds": ["machines"]}]);
    let old = api.service_account("old", rules(&["admin", "power"])).await;
    assert_eq!(is_let_in(&api, &old).await, [false; 2]);
    let ana = api.service_account("ana", rules(&["console"])).await;
    for _ in 0..2 {
        assert_eq!(is_let_in(&api, &ana).await, [true; 2]);
    }
    let audit = api
        .get("/api/v1/audit?kind=console&outcome=done&order=oldest")
        .await
        .expect(200);
    assert_eq!(
        crate::common::rack::column(&audit.json(), "action"),
        "opened typed"
    );
    let bob = api.service_account("bob", rules(&["console"])).await;
    assert_eq!(is_let_in(&api, &bob).await, [true, false]);
    api.patch("/api/v1/users/ana", &json!({"roles": []}))
        .await
        .expect(200);
    assert_eq!(is_let_in(&api, &ana).await, [false; 2]);
}

#[tokio::test]
async fn the_console_goes_with_the_claim() {
    let api = site().await;
    let workflow = json!({"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]});
    let pool = json!({"kind": "pool", "name": "ci", "allow_unerased_disks": true});
    api.apply(&json!([workflow, pool])).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    let rules = json!([{"verbs": ["claim", "console"], "kinds": ["pools"]}]);
    let ana = api.service_account("ana", rules.clone()).await;
    let bob = api.service_account("bob", rules).await;
    api.by(&ana, "POST /claims", json!({"pool": "ci", "holder": "a"}))
        .await
        .expect(200);
    assert_eq!(is_let_in(&api, &ana).await, [true; 2]);
    assert_eq!(is_let_in(&api, &bob).await, [false; 2]);
    let transfer = json!({"holder": "a", "user": "bob"});
    api.post("/api/v1/claims/transfer?override_in_use=m1", &transfer)
        .await
        .expect(200);
    assert_eq!(is_let_in(&api, &ana).await, [false; 2]);
    assert_eq!(is_let_in(&api, &bob).await, [true; 2]);
    api.post(
        "/api/v1/claims/release?override_in_use=m1",
        &json!({"holder": "a"}),
    )
    .await
    .expect(200);
    assert_eq!(is_let_in(&api, &bob).await, [false; 2]);
}

#[tokio::test]
async fn a_host_key_needs_the_password_and_survives_the_put_of_an_older_program() {
    let api = site().await;
    let ssh = json!({"vendor": "dell", "host_key": "ssh-ed25519 AAAA"});
    let refused = api.patch(MACHINE, &json!({"bmc": {"ssh": ssh}})).await;
    assert!(
        refused.text.contains("needs the secret again"),
        "{}",
        refused.text
    );
    let patch = json!({"bmc": {"ssh": ssh, "password": "seven-green-herons"}});
    let mut machine = api.patch(MACHINE, &patch).await.expect(200).json();
    machine["bmc"].as_object_mut().unwrap().remove("ssh");
    api.put(MACHINE, &machine).await.expect(200);
    assert_eq!(api.get(MACHINE).await.json()["bmc"]["ssh"], ssh);
}
