//! The first site file. The node of these tests has no networks, so nothing is probed.

use serde_json::{Value, json};

use crate::common::rack::column;
use crate::common::{Api, RouterAnswer};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG";
const POOL: &str = "192.0.2.128-192.0.2.191";

fn answers() -> Value {
    json!({"name": "office", "cidr": "192.0.2.0/24", "mode": "full", "pool": POOL, "router": "192.0.2.1",
           "dns_servers": ["192.0.2.2"], "ssh_keys": [KEY], "protect_in_use": true})
}

/// Asks for the file with one answer replaced.
async fn site_file(api: &Api, field: &str, value: Value) -> RouterAnswer {
    let mut answers = answers();
    answers[field] = value;
    api.post("/api/v1/setup/site-file", &answers).await
}

async fn applied(field: &str, value: Value) -> Api {
    let api = Api::new().await;
    let revision = api.revision();
    let file = site_file(&api, field, value).await.expect(200).json();
    assert_eq!(api.revision(), revision, "making the file writes nothing");
    let text = file["text"].as_str().unwrap().to_owned();
    api.call(
        "POST",
        "/api/v1/apply",
        &["content-type: application/yaml"],
        text,
    )
    .await
    .expect(200);
    api
}

async fn read(api: &Api, path: &str) -> Value {
    api.get(&format!("/api/v1/{path}")).await.expect(200).json()
}

async fn keys(api: &Api) -> Value {
    read(api, "profiles/global").await["params"][muster_input::params::ssh_keys::PARAM].clone()
}

#[tokio::test]
async fn the_site_file_applies_in_both_modes() {
    for mode in ["proxy", "full"] {
        let api = applied("mode", json!(mode)).await;
        let subnet = read(&api, "subnets/office").await;
        assert_eq!(subnet["mode"], mode);
        for (field, value) in [
            ("pools", POOL),
            ("routers", "192.0.2.1"),
            ("dns_servers", "192.0.2.2"),
        ] {
            let expected = (mode == "full").then_some(value);
            assert_eq!(subnet[field][0].as_str(), expected, "{mode}: {field}");
        }
        assert_eq!(keys(&api).await, json!([KEY]));
    }
}

#[tokio::test]
async fn what_a_user_typed_stays_text() {
    for name in ["null", "010"] {
        let api = applied("name", json!(name)).await;
        assert_eq!(column(&read(&api, "subnets").await, "name"), name);
    }
    let commented = json!([format!("{KEY} ana: laptop #2")]);
    let api = applied("ssh_keys", commented.clone()).await;
    assert_eq!(keys(&api).await, commented);
}

#[tokio::test]
async fn answers_that_could_not_be_applied_are_refused() {
    let api = Api::with_machines(0).await;
    for (field, value) in [
        ("name", json!("lab")),
        ("name", json!("a\n---\nkind: user")),
        ("cidr", json!("office")),
        ("pool", Value::Null),
        ("unknown_bootenv", json!("deb")),
        ("pool", json!("198.51.100.1-198.51.100.9")),
        ("ssh_keys", json!(["no key"])),
    ] {
        let answer = site_file(&api, field, value.clone()).await;
        assert_eq!(answer.json()["code"], "invalid", "{value}: {}", answer.text);
        assert!(answer.text.contains(field), "{value}: {}", answer.text);
    }
}

#[tokio::test]
async fn the_setup_needs_write_on_all_subnets() {
    let api = Api::new().await;
    for (user, rule, status) in [
        (
            "reader",
            json!({"verbs": ["read"], "kinds": ["subnets"]}),
            403,
        ),
        (
            "team",
            json!({"verbs": ["write"], "kinds": ["subnets"], "names": ["office"]}),
            403,
        ),
        (
            "network",
            json!({"verbs": ["write"], "kinds": ["subnets"]}),
            200,
        ),
    ] {
        let header = api.service_account(user, json!([rule])).await;
        for (request, body) in [
            ("GET /setup/networks", Value::Null),
            ("POST /setup/site-file", answers()),
        ] {
            let answer = api.by(&header, request, body).await;
            assert_eq!(answer.status, status, "{user}, {request}: {}", answer.text);
        }
    }
}

#[tokio::test]
async fn the_answer_about_unknown_machines_does_not_hinder_discovery() {
    const EXPLAIN: &str = "boot/explain?mac=52:54:00:00:00:99";
    let api = applied("unknown_bootenv", json!("local")).await;
    assert_eq!(read(&api, EXPLAIN).await["target"], "local");
    api.patch("/api/v1/subnets/office", &json!({"discovery": true}))
        .await
        .expect(200);
    let rule = read(&api, EXPLAIN).await["rule"].to_string();
    assert!(rule.contains("`discovery` of subnet `office`"), "{rule}");
}
