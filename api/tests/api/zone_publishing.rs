//! The settings with which a zone publishes: who may write them, what is refused, and where the secret shows.

use serde_json::{Value, json};

use crate::common::Api;

const PATH: &str = "/api/v1/zones/lab.example";
const SECRET: &str = "c2V2ZW4gZ3JlZW4gaGVyb25z";

async fn site() -> Api {
    let api = Api::new().await;
    let zone =
        json!({"update_servers": ["192.0.2.53"], "tsig_key": "muster", "tsig_secret": SECRET});
    api.put(PATH, &zone).await.expect(201);
    api
}

#[tokio::test]
async fn wrong_settings_are_refused_without_quoting_the_secret() {
    let api = site().await;
    for (field, value, words) in [
        (
            "update_servers",
            json!(["ns.example.org"]),
            "not the address of a server",
        ),
        (
            "update_servers",
            json!(["192.0.2.53:0"]),
            "not the address of a server",
        ),
        ("update_servers", json!(["127.0.0.1"]), "loopback"),
        ("update_servers", json!([]), "set it to null"),
        ("tsig_key", Value::Null, "is required"),
        (
            "tsig_key",
            json!("muster:hush="),
            "belongs in `tsig_secret`",
        ),
        ("tsig_algorithm", json!("hmac-md5"), "hmac-sha256"),
        ("tsig_secret", json!("hush hush"), "Base64"),
        ("tsig_secret", json!(["hush"]), "tsig_secret"),
    ] {
        let mut patch = json!({"tsig_secret": SECRET});
        patch[field] = value;
        let answer = api.patch(PATH, &patch).await.expect(422).text;
        assert!(
            answer.contains(words) && !answer.contains("hush"),
            "{patch}: {answer}"
        );
    }
    let keyless = json!({"update_servers": ["192.0.2.53"], "tsig_key": "muster"});
    let answer = api.put("/api/v1/zones/other.example", &keyless).await;
    assert_eq!(answer.expect(422).json()["field"], "tsig_secret");
}

#[tokio::test]
async fn the_secret_is_hidden_and_goes_to_no_new_server() {
    let api = site().await;
    api.post("/api/v1/cluster/rotate-keys", &json!({}))
        .await
        .expect(200);
    let changed = api.patch(PATH, &json!({"publish": "forward"})).await;
    assert_eq!(changed.expect(200).json()["tsig_secret"], "<secure>");
    for path in ["zones", "search/zones", "audit"] {
        let shown = api.get(&format!("/api/v1/{path}")).await.expect(200).text;
        let has_secret = shown.contains(SECRET) || shown.contains("tsig_secret_sealed");
        assert!(shown.contains("lab.example") && !has_secret, "{shown}");
    }
    let moved = api
        .patch(PATH, &json!({"update_servers": ["192.0.2.54"]}))
        .await;
    assert!(
        moved.text.contains("needs the secret again"),
        "{}",
        moved.text
    );
    let off = json!({"update_servers": null, "tsig_secret": null});
    assert_eq!(
        api.patch(PATH, &off)
            .await
            .expect(200)
            .json()
            .get("tsig_secret"),
        None
    );
}

#[tokio::test]
async fn a_delete_says_that_published_records_stay() {
    let api = site().await;
    for (mode, is_said) in [("all", true), ("paused", true), ("withdraw", false)] {
        api.patch(PATH, &json!({"publish": mode})).await.expect(200);
        let answer = api.delete("/api/v1/dry-run/zones/lab.example").await.text;
        let advice = "stay on 192.0.2.53; to remove them, first set `publish: withdraw`";
        assert_eq!(answer.contains(advice), is_said, "{mode}: {answer}");
    }
}

#[tokio::test]
async fn the_put_of_an_older_program_keeps_the_settings() {
    let api = site().await;
    let zone = api
        .put(PATH, &json!({"ttl_secs": 300}))
        .await
        .expect(200)
        .json();
    let kept = ["update_servers", "tsig_key", "tsig_secret"].map(|field| &zone[field]);
    assert_eq!(json!(kept), json!([["192.0.2.53"], "muster", "<secure>"]));
}

#[tokio::test]
async fn a_file_applies_again_without_a_change_and_can_end_the_publishing() {
    let api = Api::new().await;
    let plain = json!([{"kind": "zone", "name": "lab.example"}]);
    let mut site = json!([{"kind": "zone", "name": "lab.example", "update_servers": ["192.0.2.53"], "tsig_key": "muster"}]);
    let mut revisions = Vec::new();
    for secret in [SECRET, SECRET, "<secure>"] {
        site[0]["tsig_secret"] = secret.into();
        api.apply(&site).await.expect(200);
        revisions.push(api.get(PATH).await.json()["revision"].clone());
    }
    assert!(
        revisions.iter().all(|revision| *revision == revisions[0]),
        "{revisions:?}"
    );
    api.apply(&plain).await.expect(200);
    let zone = api.get(PATH).await.json();
    assert_eq!(
        [zone.get("update_servers"), zone.get("tsig_secret")],
        [None, None]
    );
}

#[tokio::test]
async fn only_administrators_decide_where_a_zone_publishes() {
    let api = site().await;
    let writer = api
        .service_account("writer", json!([{"verbs": ["admin"], "kinds": ["zones"]}]))
        .await;
    let own =
        json!({"update_servers": ["192.0.2.54"], "tsig_key": "muster", "tsig_secret": SECRET});
    for (request, body, status) in [
        ("PATCH /zones/lab.example", json!({"ttl_secs": 300}), 200),
        (
            "PATCH /zones/lab.example",
            json!({"publish": "withdraw"}),
            403,
        ),
        ("PATCH /zones/lab.example", own.clone(), 403),
        ("PUT /zones/other.example", own, 403),
        ("DELETE /zones/lab.example", Value::Null, 403),
        ("PUT /zones/other.example", json!({}), 201),
    ] {
        api.by(&writer, request, body).await.expect(status);
    }
}

#[tokio::test]
async fn only_an_administrator_adopts_names_or_asks_the_server() {
    let api = site().await;
    let rules = json!([{"verbs": ["read", "write"], "kinds": ["zones", "machines", "reservations", "leases"]}]);
    let team = api.service_account("team", rules).await;
    api.by(
        &team,
        "PATCH /zones/lab.example",
        json!({"adopt_names": true}),
    )
    .await
    .expect(403);
    api.by(&team, "GET /zones/lab.example/handover", Value::Null)
        .await
        .expect(403);
    api.put("/api/v1/zones/plain.example", &json!({}))
        .await
        .expect(201);
    let answer = api.get("/api/v1/zones/plain.example/handover").await;
    assert!(answer.expect(409).text.contains("has no DNS server"));
}

#[tokio::test]
async fn a_team_does_not_get_the_name_that_the_os_of_another_machine_has() {
    let api = site().await;
    let gpu = json!({"macs": ["52:54:00:00:00:01"]});
    api.put("/api/v1/machines/gpu_01", &gpu).await.expect(201);
    let rules = json!([{"verbs": ["read", "write"], "kinds": ["machines"], "names": ["gpu-*"]}]);
    let team = api.service_account("team", rules).await;
    let own = json!({"macs": ["52:54:00:00:00:02"]});
    api.by(&team, "PUT /machines/gpu-01", own.clone())
        .await
        .expect(403);
    api.by(&team, "PUT /machines/gpu-02", own).await.expect(201);
}
