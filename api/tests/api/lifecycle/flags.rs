//! The flag beside the status of a machine.

use muster_storage::command::{JobCommand, JobOrder};
use muster_storage::model::{Seen, TimelineStep};
use muster_storage::{Command, Revision};
use serde_json::{Value, json};

use super::bulk;
use crate::common::Api;

const SEARCH: &str = "/search/machines?fields=status_flag";

async fn flag(api: &Api) -> Value {
    let found = api.get(&format!("/api/v1{SEARCH}")).await;
    found.expect(200).json()["items"][0]["status_flag"].take()
}

async fn see(api: &Api, step: TimelineStep) {
    let machine = api.cluster.read(|state| state.machine("m1").unwrap().uuid);
    let (node, at) = (api.cluster.node_id(), api.cluster.now());
    let seen = vec![Seen { machine, at, step }];
    api.propose(Command::Saw { node, seen }).await;
}

fn script(boots: &str, why: &str) -> TimelineStep {
    TimelineStep::Script {
        boots: boots.into(),
        revision: Revision(0),
        attempt: None,
        why: why.into(),
    }
}

#[tokio::test]
async fn the_flag_follows_the_last_step_of_a_boot() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    let address = [10, 77, 0, 9].into();
    for (step, expected) in [
        (script("hold", ""), Some("waiting")),
        (script("deb", ""), None),
        (script("deb", "a template fails"), Some("waiting")),
        (TimelineStep::ExternallyBound { address }, Some("waiting")),
        (TimelineStep::Stalled, Some("late")),
        (TimelineStep::Offered { address }, None),
    ] {
        see(&api, step.clone()).await;
        assert_eq!(flag(&api).await.as_str(), expected, "{step:?}");
    }
}

#[tokio::test]
async fn a_stall_before_an_install_request_does_not_make_the_machine_late() {
    let api = Api::with_machines(1).await;
    let live = json!([{"kind": "bootenv", "name": "live", "kernel": "vmlinuz"}]);
    api.apply(&live).await.expect(200);
    api.change("m1", json!({"bootenv": "live"})).await;
    see(&api, script("live", "")).await;
    see(&api, TimelineStep::Stalled).await;
    assert_eq!(api.names("status_flag=late").await, "m1");
    let to = api.cluster.now().plus_secs(600);
    api.propose(Command::CorrectTime { to }).await;
    api.install("m1").await;
    assert_eq!(flag(&api).await, Value::Null);
}

#[tokio::test]
async fn the_most_urgent_flag_counts_of_those_that_a_role_may_read() {
    let api = Api::with_machines(1).await;
    let objects = json!([
        {"kind": "bootenv", "name": "bare", "kernel": "missing"},
        {"kind": "workflow", "name": "ask", "steps": [{"approve": "Sure?"}]},
    ]);
    api.apply(&objects).await.expect(200);
    for (bootenv, expected) in [("bare", "broken"), ("hold", "waiting")] {
        api.change("m1", json!({"bootenv": bootenv})).await;
        assert_eq!(flag(&api).await, expected);
    }
    let order = JobOrder {
        name: "ask".into(),
        machines: vec![api.cluster.read(|state| state.machine("m1").unwrap().uuid)],
        ..JobOrder::default()
    };
    api.propose(JobCommand::Order(order).into()).await;
    for (field, expected) in [
        ("timeline", None),
        ("bootenv", Some("waiting")),
        ("labels", None),
    ] {
        let rules = json!([{"verbs": ["read"], "kinds": ["machines"], "fields": [field]}]);
        let reader = api.service_account(field, rules).await;
        let answer = api.by(&reader, &format!("GET {SEARCH}"), Value::Null).await;
        let found = answer.expect(200).json();
        assert_eq!(
            found["items"][0]["status_flag"].as_str(),
            expected,
            "{field}"
        );
    }
    assert_eq!(flag(&api).await, "asking");
    bulk(&api, "bulk/machines/maintenance", "name=m1", json!({})).await;
    assert_eq!(flag(&api).await, Value::Null);
}
