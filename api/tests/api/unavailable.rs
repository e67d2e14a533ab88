//! Jobs that run without their unavailable machines.

use std::sync::Arc;

use axum::body::Bytes;
use futures::FutureExt as _;
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};

use crate::common::Api;
use crate::common::rack::{column, mac};
use crate::liveness::{enroll, let_node_answer};

/// Six machines, of which `m6` has no agent, and the task `t`.
async fn site() -> Api {
    let api = Api::with_machines(6).await;
    for name in ["m1", "m2", "m3", "m4", "m5"] {
        enroll(&api, name).await;
    }
    let task = json!({"name": "t", "script": "true"});
    api.post("/api/v1/tasks", &task).await.expect(201);
    api
}

fn order(run: &str, machines: &[&str]) -> Value {
    json!({"run": run, "machines": machines, "skip_unavailable": true})
}

/// Each skipped machine with its reason.
fn skipped(job: &Value) -> String {
    let entries = job["skipped"].as_array().into_iter().flatten();
    let pairs = entries.map(|entry| format!("{}={}", entry["machine"], entry["reason"]));
    Vec::from_iter(pairs).join(" ").replace('"', "")
}

async fn machines_of(api: &Api, job: &Value) -> String {
    let path = format!("/api/v1/jobs/{}/machines", job["id"]);
    column(&api.get(&path).await.expect(200).json(), "machine")
}

#[tokio::test]
async fn each_skipped_machine_is_listed_with_its_reason() {
    let api = site().await;
    api.lock("m2").await;
    api.install("m3").await;
    api.post("/api/v1/jobs", &order("t", &["m4"]))
        .await
        .expect(200);
    let all = ["m6", "m5", "m4", "m3", &mac(2), "m2", "m1"];

    let strict = json!({"run": "t", "machines": all});
    let (_, detail) = api.post("/api/v1/jobs", &strict).await.problem(409);
    assert!(detail.ends_with("with skip_unavailable."), "{detail}");

    let command =
        json!({"command": ["echo job.machines"], "machines": all, "skip_unavailable": true});
    let mut job = Value::Null;
    for (path, body) in [
        ("/api/v1/dry-run/exec", command),
        ("/api/v1/dry-run/jobs", order("t", &all)),
        ("/api/v1/jobs", order("t", &all)),
    ] {
        job = api.post(path, &body).await.expect(200).json();
        let expected = "m2=locked m3=installing m4=in_job m6=no_agent";
        assert_eq!(skipped(&job), expected, "{path}");
    }
    let locked = &job["skipped"][0];
    assert_eq!(locked["keys"], json!([mac(2), "m2"]));
    assert_eq!(
        locked["detail"],
        "it is locked; run `muster machines unlock m2`"
    );
    assert_eq!(machines_of(&api, &job).await, "m1 m5");

    let (_, detail) = api
        .post("/api/v1/jobs", &order("t", &all))
        .await
        .problem(409);
    assert!(detail.starts_with("no machine is available"), "{detail}");
    assert!(detail.contains("m2: it is locked"), "{detail}");
}

#[tokio::test]
async fn a_silent_agent_counts_only_if_it_is_certain_and_needed() {
    let api = site().await;
    let workflow = json!({"name": "install", "steps": [{"install": "deb"}]});
    api.post("/api/v1/workflows", &workflow).await.expect(201);
    for (calm_secs, run, expected) in [
        (600, "t", "m2=agent_silent"),
        (5, "t", ""),
        (600, "install", ""),
    ] {
        let_node_answer(&api, Some(calm_secs));
        let body = order(run, &["m1", "m2"]);
        let job = api.post("/api/v1/dry-run/jobs", &body).await.expect(200);
        assert_eq!(skipped(&job.json()), expected, "{calm_secs} {run}");
    }
    let (_, detail) = api
        .post("/api/v1/jobs", &order("t", &["m2"]))
        .await
        .problem(409);
    assert!(detail.contains("m2: its agent is silent"), "{detail}");
}

#[tokio::test]
async fn skipping_hides_no_other_error() {
    let api = site().await;
    let task = json!({"name": "needy", "script": "true", "needs": ["port"]});
    api.post("/api/v1/tasks", &task).await.expect(201);
    api.change("m1", json!({"labels": {"team": "a"}})).await;
    api.lock("m2").await;
    for (body, status, part) in [
        (order("t", &["m1", "m2", "m99"]), 404, "m99"),
        (order("typo", &["m1", "m2"]), 404, "typo"),
        (order("needy", &["m1", "m2"]), 409, "needs param `port`"),
    ] {
        let (_, detail) = api.post("/api/v1/jobs", &body).await.problem(status);
        assert!(detail.contains(part), "{detail}");
    }
    let rules = json!([
        {"verbs": ["read"], "kinds": ["machines"]},
        {"verbs": ["read", "use"], "kinds": ["tasks"]},
        {"verbs": ["run"], "kinds": ["machines"], "selector": {"team": "a"}},
    ]);
    let ann = api.service_account("ann", rules).await;
    for (machines, status) in [(&["m1", "m2"][..], 403), (&["m1"][..], 200)] {
        let answer = api.by(&ann, "POST /jobs", order("t", machines)).await;
        answer.expect(status);
    }
}

#[tokio::test]
async fn a_step_that_depends_on_the_whole_selection_is_refused_by_name() {
    let api = site().await;
    let objects = json!([
        {"kind": "template", "name": "peers", "contents": "{{ job.machines | length }}"},
        {"kind": "task", "name": "count", "script": "echo {% include \"peers\" %}"},
        {"kind": "task", "name": "ring", "groups": {"all": "rack=r1"},
            "script": "{% for peer in groups.all %}{{ peer.in_job }}{% endfor %}"},
        {"kind": "workflow", "name": "inner", "steps": [{"task": "t"}, {"task": "t", "one": true}]},
        {"kind": "workflow", "name": "outer", "steps": [{"workflow": "inner"}]},
        {"kind": "workflow", "name": "roles", "steps": [{"task": "t"}], "always": [{"task": "t", "on": {"role": "db"}}]},
    ]);
    api.apply(&objects).await.expect(200);
    for (run, part) in [
        ("outer", "step 2 (t) of workflow `inner` has `one`"),
        ("roles", "`always` step 1 (t) of workflow `roles` has `on`"),
        ("count", "task `count` reads"),
        ("ring", "task `ring` reads"),
    ] {
        // Also while all are available, so that it does not show only on the first busy night.
        for machines in [["m1", "m6"], ["m1", "m2"]] {
            let answer = api.post("/api/v1/jobs", &order(run, &machines)).await;
            let (_, detail) = answer.problem(422);
            assert!(detail.contains(part), "{detail}");
        }
    }
}

/// The node asks about agents after each of its two checks. The machine is locked while it waits for an answer.
#[tokio::test]
async fn a_machine_that_becomes_busy_after_the_check_is_skipped_too() {
    for check in 0..2 {
        let api = site().await;
        let (asked, mut questions) = mpsc::unbounded_channel();
        api.cluster.answer_with(Arc::new(move |_: Bytes| {
            let (answer, answered) = oneshot::channel::<()>();
            let _ = asked.send(answer);
            answered.map(|_| Err("no answer".to_owned())).boxed()
        }));
        let interfere = async move |api: &Api| {
            for _ in 0..check {
                questions.recv().await;
            }
            let _unanswered = questions.recv().await;
            api.lock("m2").await;
            drop(questions);
        };
        let body = order("t", &["m1", "m2"]).to_string();
        let request = api.call("POST", "/api/v1/jobs", &["idempotency-key: a"], body);
        let (answer, ()) = tokio::join!(request, interfere(&api));
        let job = answer.expect(200).json();
        assert_eq!(skipped(&job), "m2=locked", "{check}");
        assert_eq!(machines_of(&api, &job).await, "m1");
    }
}

#[tokio::test]
async fn a_repeated_request_lists_the_same_machines() {
    let api = site().await;
    for _ in 0..2 {
        let body = order("t", &["m1", "m6"]).to_string();
        let answer = api.call("POST", "/api/v1/jobs", &["idempotency-key: a"], body);
        let job = answer.await.expect(200).json();
        assert_eq!(
            (&job["id"], skipped(&job).as_str()),
            (&json!(1), "m6=no_agent")
        );
    }
}

#[tokio::test]
async fn the_job_records_that_it_has_left_out_a_machine_in_maintenance() {
    let api = site().await;
    api.post(
        "/api/v1/bulk/machines/maintenance",
        &json!({"select": {"keys": ["m2"]}}),
    )
    .await
    .expect(200);
    let mut request = order("t", &["m1", "m2", "m3"]);
    request["skip"] = json!(["m3"]);
    api.post("/api/v1/jobs", &request).await.expect(200);
    assert_eq!(
        skipped(&api.get("/api/v1/jobs/1").await.json()),
        "m2=maintenance m3=unknown"
    );

    let by_name = api
        .post("/api/v1/jobs", &json!({"run": "t", "machines": ["m2"]}))
        .await;
    assert_eq!(machines_of(&api, &by_name.expect(200).json()).await, "m2");
}
