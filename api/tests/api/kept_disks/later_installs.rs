//! Installs that are requested now and begin later: in a job, or after the claim workflow of a pool.

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use super::{LOSS, assert_only, erasing, installed, param, warnings, warnings_in};
use crate::common::Api;
use crate::common::rack::machine;
use crate::install_guards::layout;

const LOSS_IN_JOB: &str = "machine `m1`: its pending install in job 1 would erase disk `DATA`";
const LOSS_AFTER_CLAIM: &str =
    "machine `m1`: its pending install after the claim workflow would erase disk `DATA`";
const CHANGE_DEFAULT: &str = "PATCH /params/install-storage";

fn workflow(name: &str, steps: &Value) -> Value {
    json!({"kind": "workflow", "name": name, "steps": steps})
}

/// The workflow `redo` installs after a person has said yes.
fn site_with_workflow() -> Value {
    let steps = json!([{"approve": "Now?"}, {"install": "deb"}]);
    json!([param(&layout()), workflow("redo", &steps)])
}

fn order(machines: usize) -> Value {
    let names = Vec::from_iter((1..=machines).map(|number| format!("m{number}")));
    json!({"run": "redo", "machines": names, "at_once": 1})
}

async fn steer(api: &Api, action: &str) {
    api.post("/api/v1/jobs/1/steer", &json!({"action": action}))
        .await
        .expect(200);
}

async fn erase_by_default(api: &Api) -> [Vec<String>; 2] {
    warnings(api, CHANGE_DEFAULT, &json!({"default": erasing()})).await
}

#[tokio::test]
async fn a_change_is_warned_of_for_the_machines_that_wait_in_a_job() {
    let api = installed(2, &site_with_workflow()).await;
    let told = warnings(&api, "POST /jobs", &order(2)).await;
    assert!(told.concat().is_empty(), "{told:?}");
    // `m1` begins its install, and `m2` waits for its place.
    steer(&api, "approve").await;
    for told in erase_by_default(&api).await {
        assert_only(&told[..1], LOSS, CHANGE_DEFAULT);
        assert_only(&told[1..], &LOSS_IN_JOB.replace("m1", "m2"), CHANGE_DEFAULT);
    }
}

#[tokio::test]
async fn a_job_that_was_cancelled_or_has_installed_gets_no_warning() {
    let steps = json!([{"install": "deb"}, {"approve": "Good?"}]);
    let objects = json!([param(&layout()), workflow("redo", &steps)]);
    for is_cancelled in [true, false] {
        let api = installed(1, &objects).await;
        api.post("/api/v1/jobs", &order(1)).await.expect(200);
        match is_cancelled {
            true => steer(&api, "cancel").await,
            false => api.finish_install("m1", InstallStatus::Done, "").await,
        }
        let told = erase_by_default(&api).await;
        assert!(told.concat().is_empty(), "{told:?}");
    }
}

#[tokio::test]
async fn a_disk_that_a_waiting_install_would_adopt_is_warned_of() {
    let api = installed(0, &site_with_workflow()).await;
    api.apply(&json!([machine(1)])).await.expect(200);
    api.post("/api/v1/jobs", &order(1)).await.expect(200);
    for told in erase_by_default(&api).await {
        let warning = "machine `m1`: its pending install in job 1 may no longer keep";
        assert_only(&told, warning, CHANGE_DEFAULT);
    }
}

#[tokio::test]
async fn a_bootenv_that_is_replaced_while_a_job_waits_is_warned_of() {
    let api = installed(1, &site_with_workflow()).await;
    api.post("/api/v1/jobs", &order(1)).await.expect(200);
    for path in ["/api/v1/workflows/redo", "/api/v1/bootenvs/deb"] {
        api.delete(path).await.expect(204);
    }
    let other =
        json!({"name": "deb", "kernel": "vmlinuz", "installs": true, "takes_layout": false});
    for told in warnings(&api, "POST /bootenvs", &other).await {
        assert_only(&told, &LOSS_IN_JOB.replace("would", "may"), "the bootenv");
    }
}

/// The bootenvs of a job are tried only for its first 50 machines, and `m9` is the last by name.
#[tokio::test]
async fn the_request_of_a_large_job_is_warned_of_for_its_last_machine() {
    let api = installed(52, &site_with_workflow()).await;
    api.change("m9", json!({"params": {"install-storage": erasing()}}))
        .await;
    for told in warnings(&api, "POST /jobs", &order(52)).await {
        assert_only(&told, &LOSS_IN_JOB.replace("m1", "m9"), "the job");
    }
}

#[tokio::test]
async fn a_layout_among_the_params_of_a_job_is_said_to_have_no_effect() {
    let api = installed(1, &site_with_workflow()).await;
    let mut order = order(1);
    order["params"] = json!({"install-storage": layout()});
    let job = api.post("/api/v1/jobs", &order).await.expect(200).json();
    let told = job["warnings"].to_string();
    assert!(told.contains("`install-storage` has no effect"), "{told}");
}

#[tokio::test]
async fn the_plan_of_a_machine_is_that_of_the_install_that_was_warned_of() {
    let other = json!({"kind": "bootenv", "name": "other", "kernel": "vmlinuz", "installs": true});
    let steps = json!([{"install": "deb"}, {"install": "other"}]);
    let objects = json!([param(&layout()), other, workflow("redo", &steps)]);
    let api = installed(1, &objects).await;
    for told in warnings(&api, "POST /jobs", &order(1)).await {
        assert_only(&told, &LOSS_IN_JOB.replace("would", "may"), "the job");
    }
    let plan = api.get("/api/v1/machines/m1/storage").await.expect(200);
    assert!(plan.text.contains("`other` does not say"), "{}", plan.text);
}

/// `m1` is free in the pool `ci`, which hands on its kept disk.
async fn pooled(claim_workflow: Option<&str>) -> Api {
    let ask = workflow("ask", &json!([{"approve": "Ready?"}]));
    let api = installed(1, &json!([param(&layout()), ask])).await;
    let pool = json!({"kind": "pool", "name": "ci", "release_workflow": "ask",
        "claim_workflow": claim_workflow, "allow_unerased_disks": true});
    api.apply(&json!([pool])).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    api
}

fn claim(params: &Value) -> Value {
    json!({"pool": "ci", "holder": "db", "bootenv": "deb", "params": params})
}

#[tokio::test]
async fn a_change_is_warned_of_while_a_claim_is_prepared_unless_the_claim_has_its_own_layout() {
    for has_own_layout in [false, true] {
        let api = pooled(Some("ask")).await;
        let params = match has_own_layout {
            true => json!({"install-storage": layout()}),
            false => json!({}),
        };
        api.post("/api/v1/claims", &claim(&params))
            .await
            .expect(200);
        for told in erase_by_default(&api).await {
            match has_own_layout {
                true => assert!(told.is_empty(), "{told:?}"),
                false => assert_only(&told, LOSS_AFTER_CLAIM, CHANGE_DEFAULT),
            }
        }
    }
}

#[tokio::test]
async fn a_claim_whose_workflow_was_cancelled_gets_no_warning() {
    let api = pooled(Some("ask")).await;
    api.post("/api/v1/claims", &claim(&json!({})))
        .await
        .expect(200);
    steer(&api, "cancel").await;
    let told = erase_by_default(&api).await;
    assert!(told.concat().is_empty(), "{told:?}");
}

#[tokio::test]
async fn a_claim_and_its_rebuild_are_warned_of_with_the_layout_of_the_claim() {
    let erasing_claim = claim(&json!({"install-storage": erasing()}));
    let api = pooled(Some("ask")).await;
    for told in warnings(&api, "POST /claims", &erasing_claim).await {
        assert_only(&told, LOSS_AFTER_CLAIM, "the claim with a workflow");
    }
    let plan = api.get("/api/v1/machines/m1/storage").await.expect(200);
    assert!(!plan.text.contains("\"keep\""), "{}", plan.text);
    let api = pooled(None).await;
    for (request, body) in [
        ("POST /claims", erasing_claim),
        ("POST /claims/rebuild", json!({"holder": "db"})),
    ] {
        for told in warnings(&api, request, &body).await {
            assert_only(&told, LOSS, request);
        }
    }
}

#[tokio::test]
async fn a_tenant_is_told_which_disk_its_own_claim_erases() {
    let api = pooled(None).await;
    let rules = json!([
        {"verbs": ["claim"], "kinds": ["pools"]},
        {"verbs": ["use"], "kinds": ["bootenvs"]},
    ]);
    let tenant = api.service_account("ana", rules).await;
    let order = claim(&json!({"install-storage": erasing()}));
    let answer = api.by(&tenant, "POST /claims", order).await;
    assert_only(&warnings_in(&answer), LOSS, "the claim");
}

#[tokio::test]
async fn the_plan_of_a_claim_that_is_prepared_has_its_passphrase_and_needs_the_permission_for_its_layout()
 {
    const PLAN: &str = "GET /machines/m1/storage";
    let api = pooled(Some("ask")).await;
    let passphrase = json!([{"kind": "param", "name": "install-passphrase", "secure": true}]);
    api.apply(&passphrase).await.expect(200);
    let rules = json!([
        {"verbs": ["read"], "kinds": ["machines"], "fields": ["hardware"]},
        {"verbs": ["read"], "kinds": ["params"]},
    ]);
    let reader = api.service_account("hardware", rules).await;
    api.patch("/api/v1/params/install-storage", &json!({"default": null}))
        .await
        .expect(200);
    api.by(&reader, PLAN, Value::Null).await.expect(200);

    let mut encrypted = layout();
    encrypted[0]["encrypt"] = true.into();
    let params = json!({"install-storage": encrypted, "install-passphrase": "long enough"});
    api.post("/api/v1/claims", &claim(&params))
        .await
        .expect(200);
    api.by(&reader, PLAN, Value::Null).await.expect(403);
    let plan = api.get("/api/v1/machines/m1/storage").await.expect(200);
    assert!(plan.text.contains("root_crypt"), "{}", plan.text);
}
