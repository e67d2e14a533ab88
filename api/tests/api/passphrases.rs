//! The passphrase of an install can be read for as long as it may open a disk.

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::claims::{self, claimer};
use crate::common::Api;
use crate::common::rack::{column, machine};

const FIRST: &str = "seven-green-herons";
const READ: &str = "GET /machines/m1/passphrases";

/// `m1` is installed with a passphrase of its own, or else with that of its profile `db`.
async fn site(is_own: bool) -> Api {
    let api = Api::with_machines(1).await;
    let params = json!({"install-passphrase": FIRST});
    let objects = json!([
        {"kind": "param", "name": "install-passphrase", "secure": true},
        {"kind": "profile", "name": "db", "params": params},
    ]);
    api.apply(&objects).await.expect(200);
    let fields = match is_own {
        true => json!({"params": params}),
        false => json!({"profiles": ["db"]}),
    };
    api.change("m1", fields).await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    api
}

async fn passphrases(api: &Api, machine: &str) -> String {
    let path = format!("/api/v1/machines/{machine}/passphrases");
    column(&api.get(&path).await.expect(200).json(), "passphrase")
}

async fn unset(api: &Api) {
    api.change("m1", json!({"params": {"install-passphrase": null}}))
        .await;
}

async fn rotate_keys(api: &Api) {
    api.post("/api/v1/cluster/rotate-keys?force=true", &json!({}))
        .await
        .expect(200);
}

#[tokio::test]
async fn it_outlasts_its_param_a_rename_new_keys_and_a_deletion_until_a_purge() {
    let api = site(true).await;
    unset(&api).await;
    api.post("/api/v1/machines/m1/rename", &json!({"name": "web"}))
        .await
        .expect(200);
    rotate_keys(&api).await;
    assert_eq!(passphrases(&api, "web").await, FIRST);

    api.delete("/api/v1/machines/web").await.expect(204);
    rotate_keys(&api).await;
    assert_eq!(passphrases(&api, "web").await, FIRST);

    let purge = json!({"machines": ["web"]});
    api.post("/api/v1/deleted-secrets/purge", &purge)
        .await
        .expect(200);
    assert_eq!(passphrases(&api, "web").await, "");
}

#[tokio::test]
async fn a_new_key_does_not_make_two_of_one_passphrase() {
    let api = site(false).await;
    rotate_keys(&api).await;
    let is_same = api.cluster.read(|state| {
        let uuid = state.machine("m1").unwrap().uuid;
        let kept = state.lifecycle(uuid).passphrases[0].sealed.clone();
        kept == state.present_passphrase(uuid).unwrap().sealed
    });
    assert!(is_same);
}

#[tokio::test]
async fn it_needs_the_permission_on_the_machine_and_on_its_profile() {
    let api = site(false).await;
    api.change("m1", json!({"profiles": []})).await;
    let rules = json!([{"verbs": ["read"], "kinds": ["*"]}]);
    let viewer = api.service_account("ann", rules).await;
    api.by(&viewer, READ, Value::Null).await.expect(403);
    for (name, kinds, expected) in [
        ("narrow", json!(["machines"]), "<secure>"),
        ("wide", json!(["machines", "profiles"]), FIRST),
    ] {
        let rules = json!([{"verbs": ["secrets"], "kinds": kinds}]);
        let reader = api.service_account(name, rules).await;
        let answer = api.by(&reader, READ, Value::Null).await.expect(200);
        assert_eq!(column(&answer.json(), "passphrase"), expected, "{name}");
    }
    let audit = api.get("/api/v1/audit").await.expect(200).text;
    assert!(audit.contains("disk passphrases from"), "{audit}");
    assert!(!audit.contains(FIRST), "{audit}");
}

#[tokio::test]
async fn who_gets_the_hardware_of_a_deleted_machine_does_not_get_its_passphrase() {
    let api = site(true).await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    api.post("/api/v1/undelete/machines/m1", &json!({}))
        .await
        .expect(201);
    api.post("/api/v1/machines/m1/rename", &json!({"name": "web"}))
        .await
        .expect(200);
    assert_eq!(passphrases(&api, "web").await, FIRST);

    let rules = json!([{"verbs": ["secrets"], "kinds": ["machines"], "names": ["web"]}]);
    let reader = api.service_account("ann", rules).await;
    let request = "GET /machines/web/passphrases";
    let answer = api.by(&reader, request, Value::Null).await.expect(200);
    assert_eq!(column(&answer.json(), "passphrase"), "");
}

#[tokio::test]
async fn a_machine_that_was_created_anew_gets_it_back_for_good() {
    let api = site(true).await;
    unset(&api).await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    api.apply(&json!([machine(1)])).await.expect(200);
    let request = json!({"with_secrets": true});
    api.post("/api/v1/undelete/machines/m1", &request)
        .await
        .expect(201);
    let deleted = api.get("/api/v1/deleted-secrets").await.expect(200);
    assert_eq!(column(&deleted.json(), "machine"), "");
    assert_eq!(passphrases(&api, "m1").await, FIRST);
}

#[tokio::test]
async fn the_new_user_of_a_claim_rebuilds_only_with_another_passphrase() {
    let api = claims::site(1).await;
    let param = json!([{"kind": "param", "name": "install-passphrase", "secure": true}]);
    api.apply(&param).await.expect(200);
    claimer(&api, "bob").await;
    let params = json!({"install-passphrase": FIRST});
    let order = json!({"pool": "ci", "holder": "a", "bootenv": "deb", "params": params});
    api.post("/api/v1/claims", &order).await.expect(200);
    api.finish_install("m1", InstallStatus::Done, "").await;
    let transfer = json!({"holder": "a", "user": "bob"});
    api.post("/api/v1/claims/transfer?override_in_use=m1", &transfer)
        .await
        .expect(200);
    assert_eq!(passphrases(&api, "m1").await, FIRST);

    let rebuild = async |params: Value| {
        let path = "/api/v1/claims/rebuild?force=true&override_in_use=m1&give_up=m1";
        api.post(path, &json!({"holder": "a", "params": params}))
            .await
    };
    let (_, detail) = rebuild(json!({})).await.problem(409);
    assert!(detail.contains("needs a new one"), "{detail}");
    let (_, detail) = rebuild(params).await.problem(422);
    assert!(detail.contains("choose another one"), "{detail}");
    let other = json!({"install-passphrase": "nine-grey-cranes"});
    rebuild(other).await.expect(200);
}
