//! The first site file. The node of these tests has no networks, so nothing is probed.

use serde_json::{Value, json};

use crate::common::rack::column;
use crate::common::{Api, RouterAnswer};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG";
const SITE_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl ana";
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
    applied_to(Api::new().await, field, value).await
}

async fn applied_to(api: Api, field: &str, value: Value) -> Api {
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

/// A site whose first file has a key, another param and a setting.
async fn running_site() -> Api {
    let api = Api::new().await;
    let params = json!({"ssh_authorized_keys": [SITE_KEY], "motd": "hello"});
    let objects = json!([
        {"kind": "profile", "name": "global", "params": params},
        {"kind": "settings", "tftp_mtu": 1420},
    ]);
    api.apply(&objects).await.expect(200);
    api
}

#[tokio::test]
async fn a_second_network_keeps_the_keys_params_and_settings_of_the_site() {
    for (field, value, expected) in [
        ("ssh_keys", json!([]), json!([SITE_KEY])),
        ("ssh_keys", json!([SITE_KEY]), json!([SITE_KEY])),
        ("ssh_keys", json!([KEY, SITE_KEY]), json!([SITE_KEY, KEY])),
        ("unknown_bootenv", json!("local"), json!([SITE_KEY, KEY])),
    ] {
        let api = running_site().await;
        let shown = read(&api, "setup/networks").await;
        assert_eq!(shown["site_keys"], json!([SITE_KEY]));
        let api = applied_to(api, field, value.clone()).await;
        assert_eq!(keys(&api).await, expected, "{value}");
        let global = read(&api, "profiles/global").await;
        assert_eq!(global["params"]["motd"], "hello", "{value}");
        let settings = read(&api, "settings/cluster").await;
        assert_eq!(settings["tftp_mtu"], 1420, "{value}");
    }
}

#[tokio::test]
async fn keys_that_a_user_may_not_read_are_neither_shown_nor_replaced() {
    let api = running_site().await;
    let rule = json!({"verbs": ["write"], "kinds": ["subnets"]});
    let user = api.service_account("network", json!([rule])).await;
    for (request, body, status) in [
        ("GET /setup/networks", Value::Null, 200),
        ("POST /setup/site-file", answers(), 403),
    ] {
        let answer = api.by(&user, request, body).await.expect(status);
        assert!(!answer.text.contains(SITE_KEY), "{}", answer.text);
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
