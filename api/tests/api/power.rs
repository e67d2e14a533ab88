//! Who may switch machines, name their BMCs, and write rules. No BMC is asked here.

use serde_json::{Value, json};

use crate::common::Api;

const PASSWORD: &str = "seven-green-herons";

fn bmc(number: u8) -> Value {
    json!({"address": format!("ipmi://127.0.0.{number}:9"), "user": "root", "password": PASSWORD})
}

/// The machines `m1` and `m2`, in racks of their own, with BMCs.
pub async fn site() -> Api {
    let api = Api::new().await;
    api.call("PUT", "/api/v1/artifacts/kernel", &[], "x")
        .await
        .expect(201);
    let machine = |n: u8| {
        json!({"kind": "machine", "name": format!("m{n}"), "macs": [format!("52:54:00:00:00:0{n}")],
               "labels": {"rack": format!("r{n}")}, "bmc": bmc(n)})
    };
    let bootenv = json!({"kind": "bootenv", "name": "it", "kernel": "kernel", "installs": true});
    api.apply(&json!([machine(1), machine(2), bootenv]))
        .await
        .expect(200);
    api
}

async fn order_of(api: &Api, machine: &str) -> Value {
    api.get(&format!("/api/v1/machines/{machine}/power"))
        .await
        .expect(200)
        .json()["order"]
        .clone()
}

#[tokio::test]
async fn no_permission_of_an_earlier_version_switches_a_machine() {
    let api = site().await;
    let rules = json!([{"verbs": ["admin"], "kinds": ["machines", "bootenvs"]}]);
    let old = api.service_account("old", rules).await;
    let all = json!({"select": {"keys": ["m1"]}, "action": "off"});
    for (request, body) in [
        ("POST /machines/m1/power", json!({"action": "off"})),
        (
            "POST /machines/m1/install",
            json!({"bootenv": "it", "power": true}),
        ),
        ("PUT /machines/m1/bmc", bmc(1)),
        ("PATCH /machines/m1", json!({"bmc": {"user": "other"}})),
        ("PATCH /machines/m1", json!({"bmc": null})),
        (
            "PUT /machines/m3",
            json!({"macs": ["52:54:00:00:00:03"], "bmc": bmc(3)}),
        ),
        ("POST /cluster/resume", json!({})),
    ] {
        let answer = api.by(&old, request, body).await;
        assert_eq!(answer.status, 403, "{request}: {}", answer.text);
    }
    let answer = api.by(&old, "POST /bulk/machines/power", all).await;
    assert!(answer.text.contains("power"), "{}", answer.text);
    api.by(&old, "POST /machines/m1/install", json!({"bootenv": "it"}))
        .await
        .expect(201);
    assert_eq!(order_of(&api, "m1").await, Value::Null);
}

#[tokio::test]
async fn the_permission_holds_only_for_its_machines() {
    let api = site().await;
    let rules = json!([{"verbs": ["read"], "kinds": ["machines"]}, {"verbs": ["power"], "kinds": ["machines"], "names": ["m1"]}]);
    let night = api.service_account("night", rules).await;
    for (machine, status) in [("m1", 201), ("m2", 403)] {
        let request = format!("POST /machines/{machine}/power");
        api.by(&night, &request, json!({"action": "cycle"}))
            .await
            .expect(status);
    }
    assert_eq!(order_of(&api, "m1").await["ordered_by"], "night");
    assert_eq!(order_of(&api, "m2").await, Value::Null);
}

#[tokio::test]
async fn a_program_that_knows_no_bmcs_keeps_them() {
    let api = site().await;
    let machine = json!({"macs": ["52:54:00:00:00:01"], "description": "new"});
    let written = api.put("/api/v1/machines/m1", &machine).await.expect(200);
    assert_eq!(written.json()["bmc"]["user"], "root");
    // What was read can be written back.
    let again = api
        .put("/api/v1/machines/m1", &written.json())
        .await
        .expect(200);
    assert_eq!(again.json()["revision"], written.json()["revision"]);
}

#[tokio::test]
async fn the_password_shows_nowhere() {
    let api = site().await;
    let template = json!({"contents": "{{ machine | json }} {{ params | json }}"});
    api.put("/api/v1/templates/all", &template)
        .await
        .expect(201);
    let changed = json!({"bmc": {"password": format!("{PASSWORD}-2")}});
    let mut answers = vec![api.patch("/api/v1/dry-run/machines/m1", &changed).await];
    for path in [
        "machines",
        "machines/m1/secrets",
        "machines/m1/render?template=all",
        "history/machines/m1",
        "audit",
    ] {
        answers.push(api.get(&format!("/api/v1/{path}")).await);
    }
    for answer in answers {
        assert!(
            answer.status.is_success() && !answer.text.contains(PASSWORD),
            "{}",
            answer.text
        );
    }
}

#[tokio::test]
async fn only_administrators_write_rules() {
    let api = site().await;
    let rules = json!([{"verbs": ["admin"], "kinds": ["rules", "machines", "profiles"]}]);
    let nearly = api.service_account("nearly", rules).await;
    api.by(&nearly, "PUT /rules/all", json!({}))
        .await
        .expect(403);
    api.put("/api/v1/rules/all", &json!({})).await.expect(201);
}

#[tokio::test]
async fn machines_with_the_same_bmc_are_not_switched() {
    let api = site().await;
    let same = json!({"bmc": {"address": "127.0.0.1:9", "password": PASSWORD}});
    api.patch("/api/v1/machines/m2", &same).await.expect(200);
    let off = json!({"action": "off"});
    let (_, why) = api
        .post("/api/v1/machines/m1/power", &off)
        .await
        .problem(409);
    assert!(why.contains("the same BMC"), "{why}");
    api.delete("/api/v1/machines/m2").await.expect(204);
    api.post("/api/v1/machines/m1/power", &off)
        .await
        .expect(201);
}

fn update() -> Value {
    json!({"artifact": "kernel", "component": "bios", "version": "2"})
}

#[tokio::test]
async fn what_needs_redfish_is_refused_at_once_for_ipmi() {
    let api = site().await;
    let install = json!({"bootenv": "it", "virtual_media": true});
    for (path, body) in [
        ("/api/v1/machines/m1/install", install),
        ("/api/v1/machines/m1/firmware/update", update()),
        ("/api/v1/dry-run/machines/m1/firmware/update", update()),
    ] {
        let (_, why) = api.post(path, &body).await.problem(409);
        assert!(why.contains("needs Redfish"), "{path}: {why}");
    }
    api.get("/api/v1/machines/m1/install").await.expect(404);
    assert_eq!(order_of(&api, "m1").await, Value::Null);
}

#[tokio::test]
async fn a_dry_run_lists_the_power_of_a_machine_once() {
    let api = site().await;
    let on = json!({"action": "on"});
    api.post("/api/v1/machines/m1/power", &on).await.expect(201);
    let unset = json!({"bmc": null});
    let answer = api.patch("/api/v1/dry-run/machines/m1", &unset).await;
    let report = answer.expect(200).json();
    let items = report["items"].as_array().unwrap();
    let of_power = items.iter().filter(|item| item["kind"] == "power");
    assert_eq!(of_power.count(), 1, "{report}");
}
