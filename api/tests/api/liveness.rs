//! Whether agents live, by what the nodes have heard.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Bytes;
use futures::FutureExt as _;
use muster_site::liveness::Heard;
use muster_storage::State;
use muster_storage::command::{Admission, JobCommand};
use muster_storage::model::Sha256;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::common::Api;

fn uuid(api: &Api, name: &str) -> Uuid {
    api.cluster.read(|it| it.machine(name).unwrap().uuid)
}

/// Gives a machine an agent, which never calls.
pub async fn enroll(api: &Api, name: &str) {
    let machine = uuid(api, name);
    let token = Sha256([1; 32]);
    api.propose(JobCommand::Invite { machine, token }.into())
        .await;
    let enroll = JobCommand::Enroll {
        machine,
        by: Admission::Invitation(token),
        secret: token,
    };
    api.propose(enroll.into()).await;
}

/// `m1` to `m3` have agents, and `m4` has none.
async fn site() -> Api {
    let api = Api::with_machines(4).await;
    for name in ["m1", "m2", "m3"] {
        enroll(&api, name).await;
    }
    api
}

/// The node has just heard `m1`, `m2` an hour ago, and `m3` never. Without `calm_secs` it does not know the question.
pub fn let_node_answer(api: &Api, calm_secs: Option<u64>) {
    let millis_ago = BTreeMap::from([(uuid(api, "m1"), 40_000), (uuid(api, "m2"), 3_600_000)]);
    let heard = calm_secs.map(|calm_secs| Heard {
        calm_secs,
        millis_ago,
    });
    let answer = heard.map(|it| Bytes::from(serde_json::to_vec(&it).unwrap()));
    let answer = answer.ok_or_else(|| "it does not know the question".to_owned());
    api.cluster.answer_with(Arc::new(move |_: Bytes| {
        std::future::ready(answer.clone()).boxed()
    }));
}

/// One field of the machines that a query finds.
async fn found(api: &Api, field: &str, query: &str) -> Value {
    let path = format!("/api/v1/search/machines?fields={field}{query}");
    let page = api.get(&path).await.expect(200).json();
    let items = page["items"].as_array().unwrap();
    items.iter().map(|it| it[field].clone()).collect()
}

#[tokio::test]
async fn an_agent_is_silent_only_if_no_call_can_have_been_missed() {
    let api = site().await;
    let before = api.cluster.read(State::revision);
    for (calm_secs, states) in [
        (Some(600), json!(["live", "silent", "silent", null])),
        (Some(5), json!(["live", "unknown", "unknown", null])),
        (None, json!(["unknown", "unknown", "unknown", null])),
    ] {
        let_node_answer(&api, calm_secs);
        assert_eq!(found(&api, "agent.state", "").await, states);
    }
    assert_eq!(api.cluster.read(State::revision), before);
}

#[tokio::test]
async fn searches_waits_and_orders_know_which_agents_live() {
    let api = site().await;
    let_node_answer(&api, Some(600));
    for (condition, names) in [
        ("agent", json!(["m1", "m2", "m3"])),
        ("agent.state%3Dsilent", json!(["m2", "m3"])),
        ("agent.last_heard_at", json!(["m1", "m2"])),
    ] {
        let query = format!("&where={condition}");
        assert_eq!(found(&api, "name", &query).await, names, "{condition}");
    }
    let agent = api.get("/api/v1/machines/m2/agent").await.expect(200);
    assert_eq!(agent.json()["state"], "silent");
    let wait = "/api/v1/wait/machines/m1?for=agent.state%3Dlive&timeout_secs=0";
    api.get(wait).await.expect(200);

    let order = json!({"command": ["true"], "machines": ["m1", "m2", "m3"]});
    let job = api.post("/api/v1/dry-run/exec", &order).await.expect(200);
    let warnings = job.json()["warnings"].to_string();
    assert!(warnings.contains("silent on m2 (last heard "), "{warnings}");
    assert!(
        warnings.contains("m3") && !warnings.contains("m1"),
        "{warnings}"
    );
}
