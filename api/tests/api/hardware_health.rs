//! Searches by health and firmware, and who may read them. No BMC is asked here.

use muster_storage::Command;
use serde_json::{Value, json};

use crate::power::site;

#[tokio::test]
async fn machines_are_found_by_health_and_firmware() {
    let api = site().await;
    let machine = api.get("/api/v1/machines/m1").await.expect(200).json();
    let reading = json!({
        "machine": machine["uuid"],
        "address": machine["bmc"]["address"],
        "report": {"level": "critical", "faults": ["Storage"]},
        "firmware": {"model": "R750", "components": [{"id": "bios", "name": "BIOS", "version": "1.8.2"}]},
    });
    let command = json!({"power": {"saw_health": {"node": 1, "readings": [reading]}}});
    api.propose(serde_json::from_value::<Command>(command).unwrap())
        .await;
    for condition in [
        "health.status%3Dcritical",
        "firmware.bios%3D1.8.2",
        "firmware.components.version%3D1.8.2",
    ] {
        let path = format!("/api/v1/search/machines?where={condition}");
        let found = api.get(&path).await.expect(200).json();
        assert_eq!(found["items"][0]["name"], "m1", "{condition}");
        assert_eq!(found["items"][1], Value::Null, "{condition}");
    }
    let health = api
        .get("/api/v1/machines/m1/health")
        .await
        .expect(200)
        .json();
    assert_eq!(health["faults"], json!(["Storage"]));
}

#[tokio::test]
async fn reads_need_their_field_and_the_locator_needs_power() {
    let api = site().await;
    let rules = json!([
        {"verbs": ["read"], "kinds": ["machines"], "fields": ["firmware"]},
        {"verbs": ["power"], "kinds": ["machines"], "names": ["m1"]},
    ]);
    let user = api.service_account("night", rules).await;
    for (request, body, status) in [
        ("GET /machines/m2/firmware", Value::Null, 200),
        ("GET /machines/m2/health", Value::Null, 403),
        ("GET /machines/m2/bmc-events", Value::Null, 403),
        ("POST /machines/m2/locate", json!({"lit": true}), 403),
        (
            "POST /dry-run/machines/m1/locate",
            json!({"lit": true}),
            200,
        ),
    ] {
        let answer = api.by(&user, request, body).await;
        assert_eq!(answer.status, status, "{request}: {}", answer.text);
    }
}
