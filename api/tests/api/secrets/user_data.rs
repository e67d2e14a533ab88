//! User data is a secret text, however it is written.

use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::Object;
use serde_json::{Value, json};

use super::{M1, holds, machine, rendered};
use crate::common::Api;
use crate::common::rack::column;

const SCRIPT: &str = "#!/bin/sh\necho hunter2\n";
const DATA: &str = r#"{{ params["user-data"] }}"#;
const GLOBAL: &str = "/api/v1/profiles/global";

fn global(user_data: Value) -> Value {
    json!({"kind": "profile", "name": "global", "params": {"user-data": user_data}})
}

#[tokio::test]
async fn it_is_stored_as_a_secret_text_and_a_second_apply_changes_nothing() {
    let api = Api::with_machines(1).await;
    let rules = json!([{"verbs": ["write"], "kinds": ["*"]}]);
    let writer = api.service_account("ci", rules).await;
    for (given, stored) in [
        (json!(SCRIPT), SCRIPT),
        (
            json!({"password": "hunter2"}),
            "#cloud-config\npassword: hunter2\n",
        ),
    ] {
        let file = json!([global(given)]);
        api.by(&writer, "POST /apply", file.clone())
            .await
            .expect(200);
        assert!(!holds(&api, "hunter2"), "{stored}");
        assert_eq!(rendered(&api, DATA).await, stored);
        for again in [file, json!([global(json!("<secure>"))])] {
            let answer = api.by(&writer, "POST /apply", again).await;
            assert_eq!(column(&answer.expect(200).json(), "result"), "unchanged");
        }
    }
}

#[tokio::test]
async fn what_cannot_become_a_secret_text_is_refused() {
    let api = Api::new().await;
    let step = json!({"approve": "Sure?", "params": {"user-data": SCRIPT}});
    for (object, words) in [
        (global(json!(["a"])), "must be a text"),
        (global(json!({"pakages": ["git"]})), "write `packages`"),
        (global(json!("#cloud-config\nruncmd: [a\n")), "line"),
        (
            json!({"kind": "param", "name": "user-data", "default": SCRIPT}),
            "in plain text",
        ),
        (
            json!({"kind": "workflow", "name": "w", "steps": [step]}),
            "in plain text",
        ),
    ] {
        let (_, detail) = api.apply(&json!([object])).await.problem(422);
        assert!(detail.contains(words), "{words}: {detail}");
    }
}

#[tokio::test]
async fn a_map_in_plain_text_still_renders_and_only_its_secrets_show_it() {
    let api = Api::with_machines(1).await;
    let map = json!({"password": "hunter2"});
    let old = json!({"name": "global", "params": {"user-data": map}});
    api.propose(Command::Put {
        object: Object::Profile(serde_json::from_value(old).unwrap()),
        mode: PutMode::Create,
    })
    .await;
    let applied = api.apply(&json!([global(map.clone())])).await;
    assert_eq!(column(&applied.expect(200).json(), "result"), "unchanged");
    let mut read = api.get(GLOBAL).await.expect(200).json();
    read["description"] = "all".into();
    api.put(GLOBAL, &read).await.expect(200);
    let template = r#"{{ params["user-data"].password }}"#;
    assert_eq!(rendered(&api, template).await, "hunter2");
    let secrets = api.get("/api/v1/profile-secrets/global").await.expect(200);
    assert_eq!(secrets.json()["items"][0]["value"], map);

    let whole = rendered(&api, r#"{{ params["user-data"] | json }}"#).await;
    assert!(whole.contains("hunter2"), "{whole}");
    let rules = json!([{"verbs": ["render"], "kinds": ["*"]}]);
    let reader = api.service_account("ana", rules).await;
    for path in [
        "/profiles/global",
        "/search/profiles?fields=params.user-data.password",
        "/search/profiles?fields=params",
        "/history/profiles/global",
        "/machines/m1/params",
        "/machines/m1/render?template=t",
        "/hosts",
        "/events",
        "/audit",
    ] {
        let answer = api.by(&reader, &format!("GET {path}"), Value::Null).await;
        let text = answer.expect(200).text;
        assert!(!text.contains("hunter2"), "{path}: {text}");
    }
}

#[tokio::test]
async fn it_comes_back_with_the_secrets_of_a_deleted_machine() {
    let api = Api::new().await;
    api.put(M1, &machine(json!({"user-data": SCRIPT})))
        .await
        .expect(201);
    api.delete(M1).await.expect(204);
    let request = json!({"with_secrets": true});
    api.post("/api/v1/undelete/machines/m1", &request)
        .await
        .expect(201);
    assert_eq!(rendered(&api, DATA).await, SCRIPT);
    assert!(!holds(&api, "hunter2"));
}

#[tokio::test]
async fn the_checks_of_a_bootenv_see_its_format_and_not_its_contents() {
    let api = Api::with_machines(1).await;
    let objects = json!([
        {"kind": "template", "name": "checks", "contents": r#"error: {{ params["user-data"] | json }}"#},
        {"kind": "bootenv", "name": "picky", "kernel": "vmlinuz", "installs": true, "checks": "checks"},
    ]);
    api.apply(&objects).await.expect(200);
    for (given, format) in [
        (SCRIPT, "#cloud-config"),
        (
            r#"{"ignition": {"version": "3.4.0"}, "a": "hunter2"}"#,
            "ignition",
        ),
        ("version: v1alpha1\nmachine: {token: hunter2}\n", "v1alpha1"),
    ] {
        api.change("m1", json!({"params": {"user-data": given}}))
            .await;
        let install = json!({"bootenv": "picky"});
        let answer = api.post(&format!("{M1}/install"), &install).await;
        let (_, detail) = answer.problem(422);
        assert!(
            detail.contains(format) && !detail.contains("hunter2"),
            "{detail}"
        );
    }
}
