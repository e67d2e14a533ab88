//! The field `bootenv` says what a machine boots now, and no write of its configuration disturbs an install or a job.

use muster_raft::Cluster;
use muster_storage::command::{JobCommand, JobOrder, Steering};
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::apply::{M1, ORDER, UNCHANGED, apply, became, m1, site};
use crate::common::Api;
use crate::common::rack::url;
use crate::common::stream::Stream;

/// The site file of `m1`.
fn file(rack: &str) -> Value {
    let bmc = json!({"address": "10.77.1.2", "user": "root", "password": "seven-green-herons"});
    m1(json!({"bootenv": "discover", "labels": {"rack": rack}, "bmc": bmc}))
}

async fn configured() -> Api {
    let api = site(Cluster::solo().await).await;
    api.call("PUT", "/api/v1/artifacts/vmlinuz", &[], "bytes")
        .await
        .expect(201);
    let objects = json!([
        {"kind": "bootenv", "name": "ram", "kernel": "vmlinuz"},
        {"kind": "workflow", "name": "look", "steps": [{"boot": "ram"}]},
        file("r1"),
    ]);
    api.apply(&objects).await.expect(200);
    api
}

/// Makes `m1` boot the installer `debian` by an install, or `ram` by a job.
async fn boot(api: &Api, bootenv: &str) {
    if bootenv == "debian" {
        let order = json!({"bootenv": bootenv});
        api.post(ORDER, &order).await.expect(201);
        return;
    }
    let uuid = api.cluster.read(|state| state.machine("m1").unwrap().uuid);
    let order = JobOrder {
        name: "look".into(),
        machines: vec![uuid],
        power: true,
        ..JobOrder::default()
    };
    api.propose(JobCommand::Order(order).into()).await;
}

fn stored(api: &Api) -> String {
    api.cluster
        .read(|state| state.machine("m1").unwrap().bootenv.clone())
}

#[tokio::test]
async fn a_patch_a_put_an_apply_and_a_diff_leave_an_install_and_a_job_alone() {
    for bootenv in ["debian", "ram"] {
        let api = configured().await;
        boot(&api, bootenv).await;
        let label = json!({"labels": {"owner": "ann"}});
        let patched = api.patch(M1, &label).await.expect(200).json();
        assert_eq!(patched["bootenv"], bootenv);

        let read = api.get(M1).await.json();
        api.put(M1, &read).await.expect(200);
        assert_eq!(became(&apply(&api, &read).await), UNCHANGED, "{bootenv}");
        assert_eq!(became(&apply(&api, &file("r1")).await), UNCHANGED);
        assert_eq!(api.get(M1).await.json()["revision"], read["revision"]);

        let moved = json!([file("r2")]);
        let diff = api.post("/api/v1/dry-run/apply", &moved).await;
        let diff = diff.expect(200).json();
        assert_eq!(became(&diff).1, ["labels.rack"], "{bootenv}");
        for side in ["before", "after"] {
            assert_eq!(diff["items"][0][side]["bootenv"], "discover", "{side}");
        }
        assert_eq!(became(&apply(&api, &file("r2")).await).1, ["labels.rack"]);

        assert_eq!(api.names(&format!("bootenv={bootenv}")).await, "m1");
        assert_eq!(api.names("bootenv=discover").await, "");
        assert_eq!(stored(&api), "discover");
    }
}

#[tokio::test]
async fn a_write_of_the_configured_bootenv_is_no_success_while_the_machine_boots_another() {
    for bootenv in ["debian", "ram"] {
        let api = configured().await;
        let before = api.get(M1).await.json();
        boot(&api, bootenv).await;
        for other in ["discover", "local"] {
            let change = json!({"bootenv": other});
            let (_, detail) = api.patch(M1, &change).await.problem(409);
            assert!(detail.contains(" cancel "), "{detail}");
        }
        assert_eq!(api.put(M1, &before).await.json()["code"], "stale");
        assert_eq!(api.get(M1).await.json()["bootenv"], bootenv);
    }
}

#[tokio::test]
async fn a_watch_and_the_history_show_what_a_machine_boots() {
    let api = configured().await;
    let query = [
        ("kinds", "machines"),
        ("where", "bootenv=debian"),
        ("list", "true"),
    ];
    let mut stream = Stream::open(&api, &url("watch", &query), None).await;
    assert_eq!(stream.next().await.unwrap().1["action"], "synced");
    boot(&api, "debian").await;
    api.delete("/api/v1/machines/m1/install").await.expect(204);
    for (action, bootenv) in [("updated", "debian"), ("left", "local")] {
        let (_, event) = stream.next().await.unwrap();
        assert_eq!(event["action"], action);
        assert_eq!(event["object"]["bootenv"], bootenv);
    }
    let history = api.get("/api/v1/history/machines/m1").await.json();
    let versions = history["items"].as_array().unwrap().iter();
    let bootenvs = Vec::from_iter(versions.map(|it| it["object"]["bootenv"].as_str().unwrap()));
    assert_eq!(bootenvs, ["local", "debian", "discover"]);
}

#[tokio::test]
async fn a_revert_does_not_bring_back_the_bootenv_of_a_job() {
    let api = configured().await;
    boot(&api, "ram").await;
    let during = json!({"to": api.get(M1).await.json()["revision"]});
    let cancel = JobCommand::Steer {
        job: 1,
        how: Steering::Cancel,
        machines: Vec::new(),
    };
    api.propose(cancel.into()).await;
    let reverted = api.post("/api/v1/revert/machines/m1", &during).await;
    assert_eq!(reverted.expect(200).json()["bootenv"], "discover");
}

#[tokio::test]
async fn an_export_in_between_does_not_let_the_unchanged_file_undo_an_install() {
    let api = configured().await;
    boot(&api, "debian").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    let mut export = file("r1");
    export["bootenv"] = "local".into();
    let headers = ["muster-export: true", "content-type: application/json"];
    api.call(
        "POST",
        "/api/v1/apply",
        &headers,
        json!([export]).to_string(),
    )
    .await
    .expect(200);
    assert_eq!(became(&apply(&api, &file("r1")).await), UNCHANGED);
    assert_eq!(stored(&api), "local");
}

#[tokio::test]
async fn the_unchanged_file_applies_after_a_release() {
    let api = configured().await;
    let objects = json!([
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    boot(&api, "debian").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    api.post("/api/v1/pooled/offer?reinstall=true", &offer)
        .await
        .expect(200);
    assert_eq!(became(&apply(&api, &file("r1")).await), UNCHANGED);
    api.post("/api/v1/jobs/1/steer", &json!({"action": "approve"}))
        .await
        .expect(200);
    assert_eq!(became(&apply(&api, &file("r1")).await), UNCHANGED);
    assert_eq!(stored(&api), "local");
}
