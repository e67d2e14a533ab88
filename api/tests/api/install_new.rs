//! An install that creates its machine.

use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{column, mac};

const INSTALL: &str = "/api/v1/machines/web1/install";

/// `plain` installs any machine, and `deb` only one with a rack.
async fn site() -> Api {
    let api = Api::with_machines(1).await;
    let plain = json!([{"kind": "bootenv", "name": "plain", "kernel": "vmlinuz", "installs": true,
        "kernel_args": "host={{ machine.name }}"}]);
    api.apply(&plain).await.expect(200);
    api
}

fn order(number: usize) -> Value {
    json!({"bootenv": "plain", "macs": [mac(number)]})
}

#[tokio::test]
async fn the_machine_is_created_once_and_installed() {
    let api = site().await;
    for _ in 0..2 {
        let answer = api
            .call(
                "POST",
                INSTALL,
                &["idempotency-key: first"],
                order(9).to_string(),
            )
            .await;
        assert_eq!(answer.expect(201).json()["machine"], "web1");
    }
    assert_eq!(
        api.names(&format!("status=pending and macs={}", mac(9)))
            .await,
        "web1"
    );
    let audit = api
        .get("/api/v1/audit?order=oldest&limit=1000")
        .await
        .expect(200)
        .json();
    assert!(
        column(&audit, "kind").ends_with("machine install"),
        "{audit}"
    );

    api.post(INSTALL, &order(9)).await.problem(409);
    api.delete(INSTALL).await.expect(204);
    let (_, detail) = api.post(INSTALL, &order(8)).await.problem(409);
    assert!(detail.contains("does not have the MAC"), "{detail}");
    api.post(INSTALL, &order(9)).await.expect(201);
}

#[tokio::test]
async fn a_refused_install_leaves_no_machine() {
    let api = site().await;
    for (field, value) in [
        ("bootenv", json!("none")),
        ("bootenv", json!("deb")),
        ("attempts", json!(0)),
        ("power", json!(true)),
        ("macs", json!([mac(1)])),
        ("macs", json!([])),
    ] {
        let mut order = order(9);
        order[field] = value;
        let answer = api.post(INSTALL, &order).await;
        assert!(answer.status.is_client_error(), "{order}: {}", answer.text);
        api.get("/api/v1/machines/web1").await.expect(404);
    }
}

#[tokio::test]
async fn the_dry_run_shows_the_machine_and_its_install() {
    let api = site().await;
    let answer = api
        .post("/api/v1/dry-run/machines/web1/install", &order(9))
        .await
        .expect(200)
        .json();
    assert_eq!(column(&answer, "kind"), "machine install");
    assert_eq!(column(&answer, "result"), "created created");
    assert_eq!(answer["plan"][0]["machine"], "web1");
    assert_eq!(answer["plan"][0]["effect"], "new");
    assert_eq!(answer["warnings"], json!([]));
    api.get("/api/v1/machines/web1").await.expect(404);
}

#[tokio::test]
async fn it_needs_the_permissions_to_write_and_to_install() {
    let api = site().await;
    for (user, verbs, status) in [
        ("writer", json!(["write"]), 403),
        ("installer", json!(["install"]), 403),
        ("both", json!(["write", "install"]), 201),
    ] {
        api.get("/api/v1/machines/web1").await.expect(404);
        let rules = json!([{"verbs": verbs, "kinds": ["machines"]}, {"verbs": ["read"], "kinds": ["machines"]}, {"verbs": ["read", "use"], "kinds": ["bootenvs"]}]);
        let header = api.service_account(user, rules).await;
        api.by(&header, "POST /machines/web1/install", order(9))
            .await
            .expect(status);
    }
}

#[tokio::test]
async fn a_mirror_with_a_host_name_needs_dns_servers() {
    let api = site().await;
    let objects = json!([
        {"kind": "medium", "name": "os", "system": "os", "files": {"k": "vmlinuz"}, "boot": {"kernel": "k"}, "mirror": "http://mirror.example.org/os"},
        {"kind": "bootenv", "name": "os", "system": "os", "installs": true},
    ]);
    api.apply(&objects).await.expect(200);
    for (servers, warns) in [(json!([]), true), (json!(["10.77.0.1"]), false)] {
        api.patch("/api/v1/subnets/lab", &json!({"dns_servers": servers}))
            .await
            .expect(200);
        let answer = api
            .post("/api/v1/machines/m1/install", &json!({"bootenv": "os"}))
            .await
            .expect(201)
            .text;
        assert_eq!(answer.contains("has no DNS servers"), warns, "{answer}");
        api.delete("/api/v1/machines/m1/install").await.expect(204);
    }
}
