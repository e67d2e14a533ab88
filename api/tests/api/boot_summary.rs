//! The short answer of `boot explain`, and who may read why a machine waits.

use muster_site::visible::HIDDEN_REASON;
use muster_storage::model::{Seen, TimelineStep};
use muster_storage::{Command, Revision};
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::mac;

const WHY: &str = "the template payroll is broken";

async fn explain(api: &Api, number: usize) -> Value {
    let path = format!("/api/v1/boot/explain?mac={}", mac(number));
    api.get(&path).await.expect(200).json()
}

/// Machine `m1` has a pending install, and was told to wait.
async fn waiting() -> Api {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    let seen = vec![Seen {
        machine: api.cluster.read(|state| state.machine("m1").unwrap().uuid),
        at: api.cluster.now(),
        step: TimelineStep::Script {
            boots: "hold".into(),
            revision: Revision(0),
            attempt: None,
            why: WHY.into(),
        },
    }];
    let node = api.cluster.node_id();
    api.propose(Command::Saw { node, seen }).await;
    api
}

#[tokio::test]
async fn the_summary_says_what_a_machine_does_next() {
    let api = Api::with_machines(2).await;
    api.install("m2").await;
    for (number, summary) in [
        (1, "m1 boots from its disk, because no install is pending"),
        (2, "m2 installs deb at its next network boot"),
    ] {
        assert_eq!(explain(&api, number).await["summary"], summary);
    }
}

#[tokio::test]
async fn the_summary_for_an_unknown_mac_has_its_command_in_one_line() {
    let plan = explain(&Api::new().await, 1).await;
    assert_eq!(plan["reason_code"], "unregistered");
    let summary = plan["summary"].as_str().unwrap();
    for part in ["waits, because", "machines install NAME --mac"] {
        assert!(summary.contains(part), "{summary}");
    }
    assert_eq!(summary.lines().count(), 1);
}

#[tokio::test]
async fn the_last_wait_is_told_until_the_machine_changes() {
    let api = waiting().await;
    let plan = explain(&api, 1).await;
    assert_eq!(plan["last_wait"], WHY);
    assert!(plan["summary"].as_str().unwrap().contains(WHY), "{plan}");
    let to = api.cluster.now().plus_secs(600);
    api.propose(Command::CorrectTime { to }).await;
    api.change("m1", json!({"description": "fixed"})).await;
    assert_eq!(explain(&api, 1).await["last_wait"], Value::Null);
}

#[tokio::test]
async fn a_reason_is_hidden_from_those_who_read_only_machines() {
    let api = waiting().await;
    let reader = api
        .service_account(
            "reader",
            json!([{"verbs": ["read"], "kinds": ["machines"]}]),
        )
        .await;
    for path in [
        "/boot/explain?machine=m1",
        "/machines/m1/timeline",
        "/boots",
    ] {
        let whole = api.get(&format!("/api/v1{path}")).await.expect(200).text;
        assert!(whole.contains(WHY), "{path}: {whole}");
        let answer = api.by(&reader, &format!("GET {path}"), Value::Null).await;
        let text = answer.expect(200).text;
        assert!(
            text.contains(HIDDEN_REASON) && !text.contains("payroll"),
            "{path}: {text}"
        );
    }
}
