//! What the command line and the provider of 0.5.0 get in place of what they cannot read.

use muster_storage::Command;
use muster_storage::model::{Install, Status, Verdict};
use serde_json::{Value, json};

use crate::common::Api;

const OLD: &[&str] = &["accept: application/json"];
const NEW: &[&str] = &["accept: application/json", "user-agent: muster/0.6.0"];

async fn list(api: &Api, name: &str, client: &[&str]) -> Value {
    let path = format!("/api/v1/{name}");
    api.call("GET", &path, client, "").await.expect(200).json()
}

async fn site_with_newer_fields() -> Api {
    let api = Api::with_machines(1).await;
    let initrds = json!([{"name": "extra", "source": "artifact", "path": "vmlinuz"}]);
    let pack = json!({"name": "os", "version": "1.0.0",
        "declares": [{"name": "member", "purpose": {"text": "a member of"}}],
        "workflows": [{"name": "update", "always": [{"power": "shutdown"}],
            "steps": [{"firmware": {"artifact": "$image", "component": "bios", "version": "2"}}]}],
        "templates": [{"name": "config", "contents": "text"}],
        "tasks": [{"name": "join", "script": "true", "profile": "global", "locks_profile": true}],
        "bootenvs": [{"name": "os", "kernel": "vmlinuz", "installs": true, "named_initrds": initrds,
            "files": [{"path": "config", "template": "config"}], "final_file": "config"}]});
    let order = json!({"content": [pack]});
    api.post("/api/v1/apply/content", &order).await.expect(200);
    let own =
        json!({"kind": "bootenv", "name": "own", "kernel": "vmlinuz", "named_initrds": initrds});
    api.apply(&json!([own])).await.expect(200);
    api
}

#[tokio::test]
async fn applying_an_old_export_keeps_the_newer_fields() {
    let api = site_with_newer_fields().await;
    let before = list(&api, "content", NEW).await;
    let mut exported = list(&api, "content", OLD).await["items"][0].clone();
    exported["kind"] = "content".into();
    exported.as_object_mut().unwrap().remove("revision");
    api.apply(&json!([exported])).await.expect(200);
    let after = list(&api, "content", NEW).await;
    for name in ["bootenvs", "declares", "tasks", "workflows"] {
        assert_eq!(after["items"][0][name], before["items"][0][name]);
    }

    exported["version"] = "1.1.0".into();
    exported["workflows"] = json!([]);
    api.apply(&json!([exported])).await.expect(200);
    let page = list(&api, "content", NEW).await.to_string();
    assert!(!page.contains("final_file"), "{page}");
}

#[tokio::test]
async fn only_content_packs_lose_their_newer_fields() {
    let api = site_with_newer_fields().await;
    for (name, field, for_old, for_new) in [
        ("content", "purpose", 0, 1),
        ("content", "firmware", 0, 1),
        ("content", "shutdown", 0, 1),
        ("content", "locks_profile", 0, 1),
        ("content", "named_initrds", 0, 1),
        ("content", "final_file", 0, 1),
        ("bootenvs", "final_file", 0, 1),
        ("bootenvs", "named_initrds", 1, 2),
    ] {
        for (client, expected) in [(OLD, for_old), (NEW, for_new)] {
            let page = list(&api, name, client).await.to_string();
            assert_eq!(page.matches(field).count(), expected, "{field}: {page}");
        }
    }
}

fn install(api: &Api) -> Install {
    let found = api
        .cluster
        .read(|state| state.install(state.machine("m1")?.uuid).cloned());
    found.unwrap()
}

async fn claimed_install(api: &Api, client: &[&str]) -> Value {
    list(api, "claims", client).await["items"][0]["machines"][0]["install"].clone()
}

#[tokio::test]
async fn an_unconfirmed_install_leaves_nothing_to_wait_for() {
    let api = Api::with_machines(1).await;
    let release =
        json!([{"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]}]);
    api.apply(&release).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    let claim = json!({"pool": "ci", "holder": "web", "bootenv": "deb"});
    api.post("/api/v1/claims", &claim).await.expect(200);
    let armed = install(&api);
    let open = Command::OpenAttempt {
        machine: armed.machine,
        read: armed.present(),
        started: armed.started,
        node: api.cluster.node_id(),
    };
    api.propose(open).await;
    assert_eq!(claimed_install(&api, OLD).await["phase"], "open");

    let verdict = Verdict {
        attempt: install(&api).present(),
        status: Status::Unconfirmed,
    };
    let end = Command::Report {
        machine: armed.machine,
        body: String::new(),
        verdict: Some(verdict),
        node: None,
    };
    api.propose(end).await;
    assert_eq!(claimed_install(&api, OLD).await, Value::Null);
    assert_eq!(claimed_install(&api, NEW).await["phase"], "unconfirmed");
}
