//! What the audit record says of jobs.

use muster_api::audit;
use muster_storage::command::{Admission, JobCommand};
use muster_storage::model::Sha256;
use serde_json::{Value, json};

use super::{entries, rule};
use crate::common::Api;

/// The machines `m1` and `m2`, and the workflow `ask`, which needs no agent.
async fn site() -> Api {
    let api = Api::with_machines(2).await;
    let workflow = json!({"name": "ask", "steps": [{"approve": "Sure?"}]});
    api.post("/api/v1/workflows", &workflow).await.expect(201);
    api
}

async fn order(api: &Api, params: Value) {
    let order = json!({"run": "ask", "machines": ["m1", "m2"], "params": params});
    api.post("/api/v1/jobs", &order).await.expect(200);
}

async fn approve(api: &Api) {
    let yes = json!({"action": "approve"});
    api.post("/api/v1/jobs/1/steer", &yes).await.expect(200);
}

#[tokio::test]
async fn an_order_has_its_plain_params_until_they_become_secure() {
    let api = site().await;
    let plain = json!([{"kind": "param", "name": "version"}]);
    api.apply(&plain).await.expect(200);
    order(&api, json!({"version": "1.2", "secret": "hunter2"})).await;
    let query = "kind=job&action=ordered";
    assert_eq!(
        entries(&api, query, &["object/params"]).await,
        json!([[{"version": "1.2", "secret": "<secure>"}]])
    );
    let secure = json!([{"kind": "param", "name": "version", "secure": true}]);
    api.apply(&secure).await.expect(200);
    let shown = entries(&api, query, &["object/params", "detail"]).await;
    assert!(!shown.to_string().contains("1.2"), "{shown}");
}

#[tokio::test]
async fn every_kind_of_token_is_masked() {
    let api = site().await;
    let secret = "0123456789abcdef".repeat(3);
    let own = ["mst_", "mmt_", "mbt_", "men_", "muster1-"].map(|it| format!("{it}{secret}"));
    let signed = format!("eyJ{secret}.eyJ{secret}.{secret}");
    let params = json!([{"kind": "param", "name": "own"}, {"kind": "param", "name": "signed"}]);
    api.apply(&params).await.expect(200);
    order(&api, json!({"own": own, "signed": signed})).await;
    let change = json!({"description": own.join(" ")});
    api.patch("/api/v1/machines/m1", &change).await.expect(200);
    let record = api.get("/api/v1/audit").await.expect(200).text;
    assert!(record.contains("men_<secure>") && !record.contains(&secret));
}

#[tokio::test]
async fn a_refused_order_is_an_order() {
    let api = site().await;
    let ann = api.service_account("ann", rule("read", "machines")).await;
    let order = json!({"run": "ask", "machines": ["m1"]});
    api.by(&ann, "POST /jobs", order).await.expect(403);
    audit::flush(&api.app).await;
    for query in ["actor=ann&outcome=refused", "kind=job&action=ordered"] {
        let found = entries(&api, query, &["action", "kind"]).await;
        assert_eq!(found, json!([["ordered", "job"]]), "{query}");
    }
}

#[tokio::test]
async fn an_enrollment_has_its_address() {
    let api = site().await;
    let machine = api.cluster.read(|it| it.machine("m1").unwrap().uuid);
    let token = Sha256([1; 32]);
    api.propose(JobCommand::Invite { machine, token }.into())
        .await;
    let enroll = JobCommand::Enroll {
        machine,
        by: Admission::Invitation(token),
        secret: token,
    };
    let address = "10.77.0.9".parse().ok();
    let written = api.cluster.write_from(machine, address, enroll).await;
    written.unwrap().unwrap();
    assert_eq!(
        entries(&api, "action=enrolled", &["origin/address", "origin/proof"]).await,
        json!([["10.77.0.9", "token"]])
    );
}

#[tokio::test]
async fn pages_have_the_results_of_machines() {
    let api = site().await;
    order(&api, json!({})).await;
    approve(&api).await;
    let path = "/api/v1/audit?kind=run&order=oldest&limit=1";
    let first = api.get(path).await.expect(200).json();
    let next = format!("{path}&after={}", first["next"].as_str().unwrap());
    let second = api.get(&next).await.expect(200).json();
    assert_eq!(
        json!([first["items"][0]["id"], second["items"][0]["id"]]),
        json!(["machines-1", "machines-2"])
    );
}

#[tokio::test]
async fn a_job_is_deleted_after_its_end_and_the_record_says_so() {
    let api = site().await;
    order(&api, json!({})).await;
    api.delete("/api/v1/jobs/1").await.expect(409);
    approve(&api).await;
    let tried = api.delete("/api/v1/dry-run/jobs/1").await.expect(200);
    assert_eq!(tried.json()["items"][0]["result"], "deleted");
    api.delete("/api/v1/jobs/1").await.expect(204);
    api.get("/api/v1/jobs/1").await.expect(404);
    assert_eq!(
        entries(&api, "kind=job&key=1&outcome=done", &["action"]).await,
        json!([["ordered"], ["asking"], ["approved"], ["done"], ["deleted"]])
    );
}
