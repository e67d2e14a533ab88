//! The status of machines, the plan of an install, and maintenance.

mod flags;

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::column;

/// The answer to a bulk request for all machines that meet a condition.
async fn bulk(api: &Api, path: &str, condition: &str, mut body: Value) -> Value {
    body["select"] = json!({"where": condition});
    api.post(&format!("/api/v1/{path}"), &body)
        .await
        .expect(200)
        .json()
}

fn effects(answer: &Value) -> Vec<&str> {
    let items = answer["items"].as_array().unwrap().iter();
    items
        .map(|item| item["plan"]["effect"].as_str().unwrap())
        .collect()
}

#[tokio::test]
async fn a_cancelled_reinstall_leaves_the_machine_installed_and_a_bulk_install_skips_it() {
    let api = Api::with_machines(2).await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    let mut order = json!({"bootenv": "deb"});
    api.post("/api/v1/machines/m1/install?reinstall=true", &order)
        .await
        .expect(201);
    assert_eq!(api.names("status=pending and disk.contents=os").await, "m1");
    api.delete("/api/v1/machines/m1/install").await;
    assert_eq!(
        api.names("status=installed and phase=cancelled").await,
        "m1"
    );

    let single = api
        .post("/api/v1/dry-run/machines/m1/install?reinstall=true", &order)
        .await;
    assert_eq!(single.expect(200).json()["plan"][0]["effect"], "loses_os");
    let done = bulk(&api, "bulk/machines/install", "name~m*", order.clone()).await;
    assert_eq!(effects(&done), ["skipped", "new"]);
    assert_eq!(api.names("status=pending").await, "m2");
    order["reinstall"] = true.into();
    let foreseen = bulk(&api, "dry-run/bulk/machines/install", "name~m*", order).await;
    assert_eq!(effects(&foreseen), ["loses_os", "skipped"]);
}

#[tokio::test]
async fn a_failed_install_has_the_text_of_its_installer_without_secrets() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    api.finish_install(
        "m1",
        InstallStatus::Failed,
        "\ncannot reach http://ana:pw@proxy\nthe log",
    )
    .await;
    let found = api
        .get("/api/v1/search/machines?fields=status,status_reason")
        .await;
    let expected =
        json!({"status": "failed", "status_reason": "deb: cannot reach http://ana:<secure>@proxy"});
    assert_eq!(found.expect(200).json()["items"][0], expected);
}

#[tokio::test]
async fn a_selector_skips_a_machine_in_maintenance_and_its_name_does_not() {
    let api = Api::with_machines(2).await;
    for outcome in ["done", "unchanged"] {
        let started = bulk(
            &api,
            "bulk/machines/maintenance",
            "name=m1",
            json!({"reason": "DIMM"}),
        )
        .await;
        assert_eq!(column(&started, "outcome"), outcome);
    }
    assert_eq!(
        api.names("status=maintenance and status_reason=DIMM").await,
        "m1"
    );
    let labels = json!({"labels": {"seen": "yes"}});
    let labelled = bulk(
        &api,
        "bulk/machines/label",
        "status!=installed",
        labels.clone(),
    )
    .await;
    assert_eq!(labelled["items"][0]["reason"], "it is in maintenance");
    assert_eq!(api.names("labels.seen").await, "m2");
    bulk(&api, "bulk/machines/label", "status=maintenance", labels).await;
    assert_eq!(api.names("labels.seen").await, "m1 m2");

    api.install("m1").await;
    bulk(
        &api,
        "bulk/machines/maintenance",
        "name~m*",
        json!({"end": true}),
    )
    .await;
    assert_eq!(api.names("status=pending").await, "m1");
    let log = api
        .get("/api/v1/audit?kind=lifecycle&order=oldest")
        .await
        .expect(200)
        .json();
    assert_eq!(
        column(&log, "action"),
        "maintenance_started maintenance_ended"
    );
}

#[tokio::test]
async fn a_selector_skips_a_retired_machine_unless_it_asks_for_it_or_undoes_the_retirement() {
    let api = Api::with_machines(2).await;
    bulk(&api, "bulk/machines/retire", "name=m1", json!({})).await;
    for (path, body) in [
        (
            "dry-run/bulk/machines/label",
            json!({"labels": {"seen": "yes"}}),
        ),
        (
            "dry-run/bulk/machines/patch",
            json!({"patch": {"description": "old"}}),
        ),
        ("dry-run/bulk/machines/delete", json!({})),
        ("dry-run/bulk/machines/maintenance", json!({})),
    ] {
        let all = bulk(&api, path, "name~m*", body.clone()).await;
        assert_eq!(column(&all, "outcome"), "unchanged done", "{path}");
        assert_eq!(all["items"][0]["reason"], "it is retired", "{path}");
        let asked = bulk(&api, path, "status=retired", body).await;
        assert_eq!(column(&asked, "outcome"), "done", "{path}");
    }
    let named = json!({"select": {"keys": ["m1"]}, "labels": {"seen": "yes"}});
    api.post("/api/v1/bulk/machines/label", &named)
        .await
        .expect(200);
    assert_eq!(api.names("labels.seen").await, "m1");
    let undone = bulk(
        &api,
        "bulk/machines/retire",
        "name~m*",
        json!({"undo": true}),
    )
    .await;
    assert_eq!(column(&undone, "outcome"), "done unchanged");
}

#[tokio::test]
async fn maintenance_can_be_permitted_without_retirement() {
    let api = Api::with_machines(1).await;
    let technician = api
        .service_account(
            "tech",
            json!([{"verbs": ["write"], "kinds": ["machines"], "fields": ["maintenance"]}]),
        )
        .await;
    for (verb, outcome) in [("maintenance", "done"), ("retire", "refused")] {
        let answer = api
            .by(
                &technician,
                &format!("POST /bulk/machines/{verb}"),
                json!({"select": {"keys": ["m1"]}}),
            )
            .await;
        assert_eq!(column(&answer.expect(200).json(), "outcome"), outcome);
    }
}

#[tokio::test]
async fn only_a_condition_that_asks_for_them_reaches_machines_in_maintenance() {
    let api = Api::with_machines(1).await;
    bulk(&api, "bulk/machines/maintenance", "name=m1", json!({})).await;
    for (condition, asks) in [
        ("status=maintenance", true),
        (
            "(labels.rack=r1) and (status in (failed, \"maintenance\"))",
            true,
        ),
        ("maintenance.by=ana", true),
        ("maintenance!=null", true),
        ("status!=installed", false),
        ("status!=maintenance", false),
        ("not maintenance", false),
        ("retired or labels.rack=r1", false),
        ("labels.status=maintenance", false),
        ("labels.team=\"operations and maintenance\"", false),
        ("name~maintenance*", false),
    ] {
        let query = condition.replace(' ', "%20").replace('"', "%22");
        let skipped = api
            .get(&format!("/api/v1/skipped-machines?where={query}"))
            .await;
        assert_eq!(
            column(&skipped.expect(200).json(), "machine"),
            if asks { "" } else { "m1" },
            "{condition}"
        );
    }
}
