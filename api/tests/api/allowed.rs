//! A client asks what its user may do, and whether a write would change anything.

use serde_json::{Value, json};

use crate::claims::{KEY, claimer, site};
use crate::common::Api;

async fn allowed_on(api: &Api, user: &str, kind: &str) -> Option<Value> {
    let answer = api.by(user, "GET /whoami/permissions", Value::Null).await;
    let answer = answer.expect(200).json();
    let mut items = answer["items"].as_array().unwrap().iter();
    items.find(|item| item["kind"] == kind).cloned()
}

#[tokio::test]
async fn a_limited_verb_lists_the_objects_on_which_it_is_allowed() {
    let api = Api::with_machines(3).await;
    let rules = json!([
        {"verbs": ["read"], "kinds": ["machines"]},
        {"verbs": ["power"], "kinds": ["machines"], "selector": {"rack": "r1"}},
        {"verbs": ["delete"], "kinds": ["machines"], "names": ["web-*"]},
    ]);
    let team = api.service_account("team", rules).await;
    assert_eq!(
        allowed_on(&api, &team, "machines").await.unwrap(),
        json!({"kind": "machines", "on_all": ["read"], "on_some": {"power": ["m1", "m3"], "delete": []}})
    );
    assert_eq!(allowed_on(&api, &team, "subnets").await, None);
}

#[tokio::test]
async fn a_holder_may_install_the_machines_of_its_claim() {
    let api = site(1).await;
    let holder = claimer(&api, "ana").await;
    let installable = async || {
        let machines = allowed_on(&api, &holder, "machines").await;
        machines.unwrap()["on_some"]["install"].take()
    };
    assert_eq!(installable().await, json!([]));
    let claim = json!({"pool": "ci", "holder": "ana"});
    assert!(
        api.by(&holder, "POST /claims", claim)
            .await
            .status
            .is_success()
    );
    assert_eq!(installable().await, json!(["m1"]));
}

#[tokio::test]
async fn no_hidden_machine_is_named() {
    let api = site(2).await;
    let rules = json!([
        {"verbs": ["write", "install", "power", "run"], "kinds": ["machines"], "selector": {"rack": "r1"}},
        {"verbs": ["write"], "kinds": ["pools"]},
    ]);
    let team = api.service_account("team", rules).await;
    let claim = json!({"pool": "ci", "holder": "both", "count": 2});
    api.post("/api/v1/claims", &claim).await.expect(200);
    let answer = api.by(&team, "GET /whoami/permissions", Value::Null).await;
    let text = answer.expect(200).json().to_string();
    assert!(text.contains("m1") && !text.contains("m2"), "{text}");
}

#[tokio::test]
async fn a_write_that_is_limited_to_fields_says_which() {
    let api = Api::with_machines(2).await;
    let rules = json!([
        {"verbs": ["write"], "kinds": ["machines"], "selector": {"rack": "r1"}, "fields": ["params.motd"]},
    ]);
    let team = api.service_account("team", rules).await;
    for (kind, on_some) in [
        ("machines.params", json!({"write": ["m1"]})),
        ("machines.labels", json!({})),
        ("machines.*", json!({})),
    ] {
        assert_eq!(
            allowed_on(&api, &team, kind).await.unwrap(),
            json!({"kind": kind, "on_all": [], "on_some": on_some})
        );
    }
}

#[tokio::test]
async fn the_actions_on_a_claim_follow_its_transfer() {
    let api = site(2).await;
    let (ana, bob) = (claimer(&api, "ana").await, claimer(&api, "bob").await);
    let actions = async |user: &str| {
        let pooled = allowed_on(&api, user, "pooled").await;
        pooled.unwrap()["on_some"].take()
    };
    let on = |held: &[&str]| json!({"offer": [], "withdraw": [], "transfer": [], "release": held, "extend": held, "rebuild": held});
    let claim = json!({"pool": "ci", "holder": "a"});
    api.by(&ana, "POST /claims", claim).await.expect(200);
    assert_eq!(actions(&ana).await, on(&["m1"]));
    assert_eq!(actions(&bob).await, on(&[]));

    let transfer = json!({"holder": "a", "user": "bob", "ssh_keys": [KEY]});
    api.post("/api/v1/claims/transfer?override_in_use=m1", &transfer)
        .await
        .expect(200);
    assert_eq!(actions(&ana).await, on(&[]));
    assert_eq!(actions(&bob).await, on(&["m1"]));
}

#[tokio::test]
async fn a_dry_run_says_that_it_changes_what_its_sender_cannot_see() {
    let api = Api::with_machines(1).await;
    let user = json!({"name": "ana", "roles": [], "password": "the first password"});
    api.post("/api/v1/users", &user).await.expect(201);
    // `ana:the first password`
    let ana = "authorization: Basic YW5hOnRoZSBmaXJzdCBwYXNzd29yZA==";
    let new = json!({"password": "the second password"});
    let answer = api.by(ana, "PUT /dry-run/users/ana/password", new).await;
    assert_eq!(answer.expect(200).json()["has_changes"], true);

    let same = json!({"labels": {"rack": "r1"}});
    let answer = api.patch("/api/v1/dry-run/machines/m1", &same).await;
    assert_eq!(answer.expect(200).json()["has_changes"], false);
}
