//! Writes are held to their dry runs, and none ignores `reviewed` or `unchanged_since`.

use muster_raft::Cluster;
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::claims::{claimer, phases, site};
use crate::common::rack::{column, mac};
use crate::common::{Api, RouterAnswer};

async fn plan(api: &Api, path: &str, body: &Value) -> Value {
    let answer = api.post(&format!("/api/v1/dry-run/{path}"), body).await;
    answer.expect(200).json()["plan"].take()
}

async fn send(api: &Api, path: &str, body: &Value, plan: &Value) -> RouterAnswer {
    let digest = plan[0]["digest"].as_str().unwrap();
    api.post(&format!("/api/v1/{path}?reviewed={digest}"), body)
        .await
}

#[tokio::test]
async fn a_claim_takes_the_disk_of_its_dry_run_or_none() {
    let api = site(1).await;
    let installer =
        json!({"kind": "bootenv", "name": "deb", "partial": true, "takes_install_disk": true});
    api.apply(&json!([installer])).await.expect(200);
    api.report_disks(1, &["OS", "DATA"]).await;
    let install_on = async |serial: &str| {
        let params = json!({"install-disk": {"serial": serial}});
        api.change("m1", json!({"params": params})).await;
    };
    let order = json!({"pool": "ci", "holder": "a", "bootenv": "deb"});
    install_on("OS").await;
    let shown = plan(&api, "claims", &order).await;
    assert_eq!(shown[0]["erases"], json!(["OS"]));
    install_on("DATA").await;
    let stale = send(&api, "claims", &order, &shown).await;
    assert_eq!(stale.problem(409).0, "plan_changed");
    assert_eq!(phases(&api).await, "free");
    install_on("OS").await;
    send(&api, "claims", &order, &shown).await.expect(200);
}

#[tokio::test]
async fn a_tenant_whose_machine_is_gone_learns_nothing_of_the_next_one() {
    let api = site(2).await;
    let ana = claimer(&api, "ana").await;
    let order = json!({"pool": "ci", "holder": "a"});
    let shown = api.by(&ana, "POST /dry-run/claims", order.clone()).await;
    let shown = shown.expect(200).json()["plan"].take();
    assert_eq!(column(&json!({"items": shown}), "machine"), "m1");
    assert_eq!(shown[0]["erases"], json!([]));
    let quicker = json!({"pool": "ci", "holder": "b"});
    api.post("/api/v1/claims", &quicker).await.expect(200);
    let digest = shown[0]["digest"].as_str().unwrap();
    let request = format!("POST /claims?reviewed={digest}");
    let (code, detail) = api.by(&ana, &request, order).await.problem(409);
    assert_eq!(code, "plan_changed");
    assert!(!detail.contains("m1") && !detail.contains("m2"), "{detail}");
    assert_eq!(phases(&api).await, "held free");
}

#[tokio::test]
async fn a_release_erases_the_disks_of_its_dry_run_or_none() {
    let api = site(1).await;
    let objects = json!([
        {"kind": "task", "name": "wipe", "script": "wipe", "destroys": true, "erases_disks": true},
        {"kind": "workflow", "name": "release", "steps": [{"task": "wipe"}]},
    ]);
    api.apply(&objects).await.expect(200);
    api.report_disks(1, &["OS"]).await;
    let order = json!({"pool": "ci", "holder": "a"});
    api.post("/api/v1/claims", &order).await.expect(200);
    let (path, release) = ("claims/release", json!({"holder": "a"}));
    let first = plan(&api, path, &release).await;
    assert_eq!(first[0]["erases"], json!(["OS"]));
    api.report_disks(1, &["OS", "DATA"]).await;
    let stale = send(&api, path, &release, &first).await;
    assert_eq!(stale.problem(409).0, "plan_changed");
    assert_eq!(phases(&api).await, "held");
    let second = plan(&api, path, &release).await;
    assert_eq!(second[0]["erases"], json!(["DATA", "OS"]));
    send(&api, path, &release, &second).await.expect(200);
}

#[tokio::test]
async fn a_release_is_held_to_its_machines_before_the_cluster_is_finalized() {
    let api = Api::with_machines_on(Cluster::solo_at(9).await, 2).await;
    let objects = json!([
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m1", "m2"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    let hold = async |count: u32| {
        let order = json!({"pool": "ci", "holder": "a", "count": count});
        api.post("/api/v1/claims", &order).await.expect(200);
    };
    let (path, release) = ("claims/release", json!({"holder": "a"}));
    hold(1).await;
    let shown = plan(&api, path, &release).await;
    hold(2).await;
    let stale = send(&api, path, &release, &shown).await;
    assert_eq!(stale.problem(409).0, "plan_changed");
    assert_eq!(phases(&api).await, "held held");
}

#[tokio::test]
async fn a_write_that_erases_nothing_takes_only_the_digest_of_the_empty_plan() {
    let api = site(1).await;
    let profile = json!({"name": "web"});
    let path = "/api/v1/profiles?reviewed=3f9a1c0b7d2e";
    let refused = api.post(path, &profile).await;
    assert_eq!(refused.problem(409).0, "plan_changed");
    let path = "/api/v1/artifacts/notes?reviewed=3f9a1c0b7d2e";
    let without_plan = api.call("PUT", path, &[], "text").await;
    assert_eq!(without_plan.problem(400).0, "malformed");
    api.post("/api/v1/profiles?reviewed=none", &profile)
        .await
        .expect(201);
}

#[tokio::test]
async fn an_exclusive_creation_takes_over_no_claim_and_loses_its_own_to_none() {
    let api = site(1).await;
    let create = async |creation: u128, is_exclusive: bool| {
        let creation = uuid::Uuid::from_u128(creation);
        let order = json!({"pool": "ci", "holder": "web", "creation": creation});
        let header = format!("muster-exclusive-creation: {is_exclusive}");
        api.by(&header, "POST /claims", order).await
    };
    let first = create(1, true).await.expect(200).json();
    for is_exclusive in [true, false] {
        assert_eq!(create(2, is_exclusive).await.problem(409).0, "exists");
    }
    assert_eq!(create(1, true).await.expect(200).json()["id"], first["id"]);
}

#[tokio::test]
async fn a_write_is_refused_if_its_object_has_changed_since_its_review() {
    let api = Api::with_machines(2).await;
    let first = api.get("/api/v1/machines/m1").await.json()["revision"].take();
    for (at, (request, body)) in [
        ("PATCH /machines/m1", json!({"labels": {"a": "b"}})),
        ("POST /revert/machines/m1", json!({"to": first})),
        ("PUT /machines/m1/lock", json!({"reason": "mine"})),
        ("POST /machines/m1/install", json!({"bootenv": "deb"})),
        ("DELETE /machines/m1", Value::Null),
    ]
    .into_iter()
    .enumerate()
    {
        let reviewed = api.revision();
        api.change("m1", json!({"description": at.to_string()}))
            .await;
        let (root, changed) = (api.token("admin").await, api.revision());
        let stale = format!("{request}?unchanged_since={reviewed}");
        let (code, detail) = api.by(&root, &stale, body.clone()).await.problem(409);
        assert_eq!(code, "plan_changed", "{request}: {detail}");

        api.change("m2", json!({"description": at.to_string()}))
            .await;
        let present = format!("{request}?unchanged_since={changed}").replacen('/', "/dry-run/", 1);
        api.by(&root, &present, body).await.expect(200);
    }
    let delete = format!("/api/v1/machines/m1?unchanged_since={}", api.revision());
    assert!(api.delete(&delete).await.status.is_success());
}

#[tokio::test]
async fn a_bulk_request_leaves_the_machine_that_has_changed_since_its_review() {
    let api = Api::with_machines(2).await;
    let reviewed = api.revision();
    api.change("m1", json!({"description": "needed"})).await;
    let path = format!("/api/v1/bulk/machines/delete?unchanged_since={reviewed}");
    let body = json!({"select": {"keys": ["m1", "m2"]}});
    let answer = api.post(&path, &body).await.expect(200).json();
    assert_eq!(column(&answer, "outcome"), "refused done");
    assert_eq!(column(&answer, "code"), "plan_changed -");
}

#[tokio::test]
async fn an_install_and_a_job_are_refused_if_what_they_use_has_changed() {
    let api = Api::with_machines(1).await;
    let used = json!([
        {"kind": "profile", "name": "web"},
        {"kind": "task", "name": "hello", "script": "true\n"},
        {"kind": "workflow", "name": "inner", "steps": [{"task": "hello"}]},
        {"kind": "workflow", "name": "outer", "steps": [{"workflow": "inner"}]},
    ]);
    api.apply(&used).await.expect(200);
    api.change("m1", json!({"profiles": ["web"]})).await;
    crate::liveness::enroll(&api, "m1").await;
    let install = json!({"bootenv": "deb"});
    let job = json!({"run": "outer", "machines": ["m1"]});
    for (object, named, path, body) in [
        (
            "profiles/web",
            "profile `web`",
            "machines/m1/install",
            install,
        ),
        ("tasks/hello", "task `hello`", "jobs", job),
    ] {
        let path = format!("/api/v1/{path}?unchanged_since={}", api.revision());
        let change = json!({"description": "changed"});
        api.patch(&format!("/api/v1/{object}"), &change)
            .await
            .expect(200);
        let (code, detail) = api.post(&path, &body).await.problem(409);
        assert_eq!(code, "plan_changed", "{object}: {detail}");
        assert!(detail.starts_with(named), "{detail}");
    }
}

#[tokio::test]
async fn an_apply_that_changes_and_renames_a_machine_does_not_refuse_its_own_write() {
    let api = Api::new().await;
    let file = |name: &str| {
        let labels = json!({"muster/source-id": "netbox-1"});
        json!([{"kind": "machine", "name": name, "macs": [mac(1)], "labels": labels, "description": name}])
    };
    api.apply(&file("m1")).await.expect(200);
    let path = format!("/api/v1/apply?unchanged_since={}", api.revision());
    api.post(&path, &file("web1")).await.expect(200);
    api.get("/api/v1/machines/web1").await.expect(200);
}

#[tokio::test]
async fn a_refusal_says_which_of_its_words_name_a_parameter() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    let order = json!({"bootenv": "deb"});
    let answer = api.post("/api/v1/machines/m1/install", &order).await;
    let problem = answer.expect(409).json();
    assert_eq!(problem["advice"], ". To erase that, add `reinstall=true`");
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.ends_with(problem["advice"].as_str().unwrap()));
}

#[tokio::test]
async fn a_claim_that_has_got_another_user_since_its_review_is_left_alone() {
    let api = site(1).await;
    let ana = claimer(&api, "ana").await;
    claimer(&api, "bob").await;
    let order = json!({"pool": "ci", "holder": "a"});
    api.by(&ana, "POST /claims", order).await.expect(200);
    let reviewed = api.revision();
    let transfer = json!({"holder": "a", "user": "bob"});
    let path = "/api/v1/claims/transfer?override_in_use=m1";
    api.post(path, &transfer).await.expect(200);
    for (action, body) in [
        (
            "extend",
            json!({"pool": "ci", "holder": "a", "ttl_secs": 3600}),
        ),
        ("transfer", json!({"holder": "a", "user": "ana"})),
        ("rebuild", json!({"holder": "a", "bootenv": "deb"})),
    ] {
        let path = format!("/api/v1/claims/{action}?override_in_use=m1&unchanged_since={reviewed}");
        let (code, detail) = api.post(&path, &body).await.problem(409);
        assert_eq!(code, "plan_changed", "{action}: {detail}");
    }
}

#[tokio::test]
async fn an_agent_that_has_enrolled_since_the_review_is_not_dismissed() {
    let api = Api::with_machines(1).await;
    let reviewed = api.revision();
    crate::liveness::enroll(&api, "m1").await;
    let stale = format!("/api/v1/machines/m1/agent?unchanged_since={reviewed}");
    assert_eq!(api.delete(&stale).await.problem(409).0, "plan_changed");
}
