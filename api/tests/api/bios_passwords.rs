//! A password in `bios-settings` is encrypted, and the other settings work as before.

use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::Object;
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::mac;

const MACHINE: &str = "/api/v1/machines/m1";

fn params(settings: Value) -> Value {
    json!({"params": {"bios-settings": settings}})
}

async fn site() -> Api {
    let api = Api::with_machines(1).await;
    let template = json!([{"kind": "template", "name": "t", "contents": r#"{{ params["bios-settings"] | json }}"#}]);
    api.apply(&template).await.expect(200);
    api.patch(
        MACHINE,
        &params(json!({"AdminPassword": "hush", "Sriov": "On"})),
    )
    .await
    .expect(200);
    api
}

/// The settings that templates of `m1` get. None of the passwords may be stored in plain text.
async fn rendered(api: &Api) -> Value {
    let stored = api
        .cluster
        .read(|state| json!([state.machine("m1"), state.profile("global")]).to_string());
    assert!(!stored.contains("hush"), "{stored}");
    api.get(&format!("{MACHINE}/render?template=t"))
        .await
        .expect(200)
        .json()
}

#[tokio::test]
async fn patches_and_edits_keep_the_password_until_they_remove_it() {
    let api = site().await;
    api.patch(MACHINE, &params(json!({"Sriov": "Off"})))
        .await
        .expect(200);
    let shown = api.get(MACHINE).await.json();
    assert_eq!(
        shown["params"],
        json!({"bios-settings": {"AdminPassword": "<secure>", "Sriov": "Off"}})
    );
    api.put(MACHINE, &shown).await.expect(200);
    assert_eq!(
        rendered(&api).await,
        json!({"AdminPassword": "hush", "Sriov": "Off"})
    );

    api.patch(MACHINE, &params(json!({"SysPwd": "<secure>"})))
        .await
        .problem(422);
    api.patch(MACHINE, &params(json!({"AdminPassword": null})))
        .await
        .expect(200);
    assert_eq!(rendered(&api).await, json!({"Sriov": "Off"}));
}

#[tokio::test]
async fn two_sets_share_the_settings_and_a_machine_overrides_them_all() {
    let api = site().await;
    let apply = async |set: &str, settings: Value| {
        let profile =
            json!([{"kind": "profile", "name": "global", "params": {"bios-settings": settings}}]);
        api.post(&format!("/api/v1/sets/{set}/apply"), &profile)
            .await
            .expect(200);
        api.cluster.read(|state| state.profile("global").cloned())
    };
    apply("security", json!({"SysPwd": "hush too"})).await;
    let stored = apply("tuning", json!({"Cores": 8})).await;
    assert_eq!(
        apply("security", json!({"SysPwd": "hush too"})).await,
        stored
    );
    assert_eq!(
        rendered(&api).await,
        json!({"AdminPassword": "hush", "Sriov": "On"})
    );

    api.patch(MACHINE, &params(Value::Null)).await.expect(200);
    assert_eq!(
        rendered(&api).await,
        json!({"SysPwd": "hush too", "Cores": 8})
    );
    apply("security", json!({"Tpm": "On"})).await;
    assert_eq!(rendered(&api).await, json!({"Tpm": "On", "Cores": 8}));
}

#[tokio::test]
async fn the_password_outlasts_a_deletion_and_the_encryption_of_the_whole_param() {
    let api = site().await;
    let undelete = "/api/v1/undelete/machines/m1";
    api.delete(MACHINE).await;
    api.post(undelete, &json!({})).await.expect(201);
    assert_eq!(rendered(&api).await, json!({"Sriov": "On"}));

    api.post(undelete, &json!({"with_secrets": true}))
        .await
        .expect(201);
    api.apply(&json!([{"kind": "param", "name": "bios-settings", "secure": true}]))
        .await
        .expect(200);
    assert_eq!(
        rendered(&api).await,
        json!({"AdminPassword": "hush", "Sriov": "On"})
    );
}

#[tokio::test]
async fn neither_a_schema_nor_a_revert_takes_the_placeholder_for_the_password() {
    let api = site().await;
    let schema = json!({"additionalProperties": {"type": "string", "maxLength": 6}});
    api.apply(&json!([{"kind": "param", "name": "bios-settings", "schema": schema}]))
        .await
        .expect(200);
    let before = api.get(MACHINE).await.json()["revision"].clone();
    api.patch(MACHINE, &params(json!({"SysPwd": "hush, too long"})))
        .await
        .problem(422);
    api.patch(
        MACHINE,
        &params(json!({"SysPwd": "hush 2", "Sriov": "Off"})),
    )
    .await
    .expect(200);
    api.post("/api/v1/revert/machines/m1", &json!({"to": before}))
        .await
        .expect(200);
    assert_eq!(
        rendered(&api).await,
        json!({"AdminPassword": "hush", "SysPwd": "hush 2", "Sriov": "On"})
    );
}

#[tokio::test]
async fn a_password_of_an_older_version_is_encrypted_only_when_the_settings_change() {
    let api = site().await;
    let old = json!({"name": "global", "params": {"bios-settings": {"SysPwd": "hush"}}});
    let object = Object::Profile(serde_json::from_value(old).unwrap());
    api.propose(Command::Put {
        object,
        mode: PutMode::Create,
    })
    .await;
    for (patch, expected) in [
        (json!({"description": "all"}), "hush"),
        (params(json!({"Cores": 8})), "<secure>"),
    ] {
        let profile = api
            .patch("/api/v1/profiles/global", &patch)
            .await
            .expect(200)
            .json();
        assert_eq!(profile["params"]["bios-settings"]["SysPwd"], expected);
    }
}

#[tokio::test]
async fn a_new_password_that_cannot_be_encrypted_is_refused() {
    let api = site().await;
    let profile =
        |settings| json!({"kind": "profile", "name": "p", "params": {"bios-settings": settings}});
    for object in [
        profile(json!({"UserPass": "hush"})),
        profile(json!({"Security": {"SysPwd": "hush"}})),
        profile(json!("SysPwd=hush")),
        json!({"kind": "param", "name": "bios-settings", "default": {"SysPwd": "hush"}}),
    ] {
        let refusal = api.apply(&json!([object])).await.expect(422).text;
        assert!(
            refusal.contains("stored unencrypted") && !refusal.contains("hush"),
            "{object}: {refusal}"
        );
    }
    let harmless =
        profile(json!({"MemTestPass": "Auto", "Security": {"PasswordStatus": "Locked"}}));
    api.apply(&json!([harmless])).await.expect(200);
}

#[tokio::test]
async fn a_claim_or_a_job_takes_a_password_only_if_the_param_is_secure() {
    let api = crate::claims::site(1).await;
    let given = json!({"bios-settings": {"SysPwd": "hush"}});
    let claim = json!({"pool": "ci", "holder": "db", "params": given});
    let job = json!({"run": "release", "machines": ["m2"], "params": given});
    let requests = [("/api/v1/claims", claim), ("/api/v1/jobs", job)];
    for (path, body) in &requests {
        let refusal = api.post(path, body).await.expect(422).text;
        assert!(
            refusal.contains("stored unencrypted") && !refusal.contains("hush"),
            "{path}: {refusal}"
        );
    }
    api.apply(&json!([{"kind": "param", "name": "bios-settings", "secure": true}]))
        .await
        .expect(200);
    for (path, body) in &requests {
        api.post(path, body).await.expect(200);
    }
}

#[tokio::test]
async fn a_stored_unencrypted_password_may_stay_and_is_hidden_from_readers() {
    let api = site().await;
    let machine = json!({"name": "m1", "macs": [mac(1)],
        "params": {"bios-settings": {"UserPass": "hush", "Sriov": "Enabled"}}});
    api.propose(Command::Put {
        object: Object::Machine(serde_json::from_value(machine).unwrap()),
        mode: PutMode::Replace,
    })
    .await;
    let patched = api.patch(MACHINE, &params(json!({"Cores": "On"}))).await;
    let answer = patched.expect(200).text;
    assert!(answer.contains("stored unencrypted"), "{answer}");
    let rules = json!([{"verbs": ["read"], "kinds": ["machines"]}]);
    let reader = api.service_account("reader", rules).await;
    let shown = api
        .by(&reader, "GET /machines/m1", Value::Null)
        .await
        .json();
    assert_eq!(shown["params"]["bios-settings"]["UserPass"], "<secure>");

    let schema = json!({"additionalProperties": {"enum": ["On", "Off"]}});
    let param = json!({"name": "bios-settings", "schema": schema});
    let object = Object::Param(serde_json::from_value(param).unwrap());
    api.propose(Command::Put {
        object,
        mode: PutMode::Create,
    })
    .await;
    // Whether the value fits would tell something of the password.
    assert_eq!(api.get(MACHINE).await.json()["problems"], json!([]));
    let patched = api.patch(MACHINE, &params(json!({"Cores": "Off"}))).await;
    let (_, refusal) = patched.problem(422);
    for (word, is_shown) in [("UserPass", true), ("Enabled", true), ("hush", false)] {
        assert_eq!(refusal.contains(word), is_shown, "{word}: {refusal}");
    }
}
