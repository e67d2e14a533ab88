//! Power drivers: who may write and use them, and what is refused. Only the modules below call one.

mod hook;
mod proxmox;
mod service;

use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::mac;

const SECRET: &str = "seven-green-herons";

/// The machines `m1` and `m2` of two teams on the hook `plugs`, and `m3` with Wake-on-LAN.
async fn site() -> Api {
    let api = Api::new().await;
    let machine = |number: usize, driver: &str, id: &str| json!({"kind": "machine", "name": format!("m{number}"), "macs": [mac(number)], "bmc": {"driver": driver, "address": id}});
    let url = "https://localhost:9/classified/{id}";
    let objects = json!([
        {"kind": "driver", "name": "plugs", "protocol": "hook", "on_url": url, "off_url": url, "query_url": url, "secret": SECRET},
        {"kind": "driver", "name": "lab", "protocol": "wol"},
        machine(1, "plugs", "a-1"), machine(2, "plugs", "a-2"), machine(3, "lab", &mac(3)),
    ]);
    api.apply(&objects).await.expect(200);
    api
}

/// A team that has `m1`, and this verb on these kinds.
async fn team(api: &Api, name: &str, verb: &str, kind: &str) -> String {
    let rules = json!([{"verbs": ["write", "power"], "kinds": ["machines"], "names": ["m1"]}, {"verbs": [verb], "kinds": [kind]}]);
    api.service_account(name, rules).await
}

async fn refusal(api: &Api, machine: &str, action: &str) -> String {
    let answer = api
        .post(
            &format!("/api/v1/machines/{machine}/power"),
            &json!({"action": action}),
        )
        .await;
    answer.expect(409).text
}

#[tokio::test]
async fn a_wrong_driver_is_refused_with_the_reason() {
    let api = site().await;
    for (field, value, words) in [
        ("on_url", "https://127.0.0.1:9/{id}", "loopback"),
        (
            "off_url",
            "https://ann:pw@localhost:9/{id}",
            "user or a password",
        ),
        ("query_url", "http://localhost:9/{id}", "allow_http"),
        (
            "on_url",
            "https://a{id}.localhost:9/",
            "only after the host",
        ),
        ("on_url", "https://localhost:9/on", "same for all machines"),
        ("on_pattern", "(", "regular expression"),
        ("url", "https://localhost:9/{id}", "not for this protocol"),
        ("ca", "none", "no certificate"),
    ] {
        let answer = api
            .patch(
                "/api/v1/drivers/plugs",
                &json!({field: value, "secret": SECRET}),
            )
            .await;
        assert!(answer.text.contains(words), "{value}: {}", answer.text);
        assert_eq!(answer.json()["field"], field, "{value}");
    }
    for (user, words) in [
        ("power", "whole id"),
        ("muster@pve!power=hush", "belongs in `secret`"),
    ] {
        let driver = json!({"protocol": "proxmox", "url": "https://localhost:9", "user": user, "secret": SECRET});
        let answer = api.put("/api/v1/drivers/pve", &driver).await;
        assert!(answer.text.contains(words), "{}", answer.text);
    }
}

#[tokio::test]
async fn the_secret_is_hidden_and_goes_to_no_new_url() {
    let api = site().await;
    let path = "/api/v1/drivers/plugs";
    let changed = api.patch(path, &json!({"description": "new"})).await;
    assert_eq!(changed.expect(200).json()["secret"], "<secure>");
    let moved = api
        .patch(path, &json!({"off_url": "https://localhost:9/other/{id}"}))
        .await;
    assert!(
        moved.text.contains("needs the secret again"),
        "{}",
        moved.text
    );
    api.delete(path).await.expect(409);
}

#[tokio::test]
async fn only_administrators_write_drivers_and_their_users_see_no_paths() {
    let api = site().await;
    let writer = team(&api, "writer", "admin", "drivers").await;
    api.by(&writer, "PUT /drivers/new", json!({"protocol": "wol"}))
        .await
        .expect(403);
    api.by(&writer, "PATCH /drivers/plugs", json!({"allow_http": true}))
        .await
        .expect(403);
    let user = team(&api, "team", "use", "drivers").await;
    for request in ["GET /drivers/plugs", "GET /drivers", "GET /search/drivers"] {
        let shown = api.by(&user, request, Value::Null).await.expect(200).text;
        assert!(
            shown.contains("plugs") && !shown.contains("classified"),
            "{shown}"
        );
    }
}

#[tokio::test]
async fn a_team_needs_use_and_cannot_take_the_outlet_of_another() {
    let api = site().await;
    let user = team(&api, "team", "use", "drivers").await;
    let older = team(&api, "older", "use", "*").await;
    for (who, id, status) in [
        (&older, "a-3", 403),
        (&user, "a-2", 403),
        (&user, "A/02", 403),
        (&user, "a-3/../a-2", 422),
        (&user, "a-3", 200),
    ] {
        let answer = api
            .by(who, "PATCH /machines/m1", json!({"bmc": {"address": id}}))
            .await;
        assert_eq!(answer.status, status, "{id}: {}", answer.text);
    }
    api.by(&older, "POST /machines/m1/power", json!({"action": "on"}))
        .await
        .expect(201);
}

#[tokio::test]
async fn what_a_driver_cannot_do_is_refused_when_it_is_requested() {
    let api = site().await;
    assert!(
        refusal(&api, "m1", "shutdown")
            .await
            .contains("a hook cannot")
    );
    for action in ["off", "cycle", "reset", "shutdown"] {
        assert!(
            refusal(&api, "m3", action)
                .await
                .contains("only power a machine on"),
            "{action}"
        );
    }
    for part in ["health", "bmc-events", "bios", "console"] {
        let answer = api.get(&format!("/api/v1/machines/m3/{part}")).await;
        assert!(
            answer.text.contains("only a power driver"),
            "{part}: {}",
            answer.text
        );
    }
}

#[tokio::test]
async fn an_id_that_may_be_another_machine_is_not_powered() {
    let api = site().await;
    api.change("m3", json!({"bmc": {"address": mac(1)}})).await;
    let only_other = json!({"ids": [mac(1)]});
    api.patch("/api/v1/drivers/lab", &only_other)
        .await
        .expect(200);
    assert!(refusal(&api, "m3", "on").await.contains("own MACs"));
    api.change("m1", json!({"bmc": {"address": "a-2"}})).await;
    assert!(
        refusal(&api, "m1", "on")
            .await
            .contains("another machine has the same")
    );
    api.patch("/api/v1/drivers/plugs", &json!({"ids": ["a-1"]}))
        .await
        .expect(200);
    assert!(
        refusal(&api, "m1", "on")
            .await
            .contains("not among the `ids`")
    );
}

#[tokio::test]
async fn a_machine_has_a_driver_or_a_login() {
    let api = site().await;
    let both = api
        .patch("/api/v1/machines/m1", &json!({"bmc": {"password": SECRET}}))
        .await;
    assert!(both.text.contains("only for a BMC"), "{}", both.text);
    // This MAC has no lease, so nobody is called.
    let bmc = json!({"address": mac(9), "user": "root", "password": SECRET});
    api.put("/api/v1/machines/m1/bmc", &bmc).await.expect(200);
    assert_eq!(
        api.get("/api/v1/machines/m1").await.json()["bmc"]["driver"],
        Value::Null
    );
    api.change(
        "m1",
        json!({"bmc": {"driver": "plugs", "user": null, "password": null}}),
    )
    .await;
    assert_eq!(
        api.get("/api/v1/machines/m1").await.json()["bmc"]["password"],
        Value::Null
    );
}
