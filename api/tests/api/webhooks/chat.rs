//! Each line for a chat names its subject and its cause.

use muster_storage::Command;
use muster_storage::command::Bind;
use muster_storage::model::{Alert, AlertKind};
use serde_json::{Value, json};

use super::receiver::{Receiver, isolated};
use super::{machine, subscribe};
use crate::common::{Api, client};

/// The machine `m1`, and a webhook for Slack with these events.
async fn site(events: &[&str]) -> (Api, Receiver) {
    let api = isolated().await.working();
    machine(&api, 1, "r1").await;
    let slack = subscribe(&api, "slack", json!({"format": "slack", "events": events})).await;
    (api, slack)
}

/// The next line, without the frame that all have.
async fn line(slack: &mut Receiver) -> String {
    let message = slack.call().await.answer(200);
    let text = message["text"].as_str().unwrap();
    let framed = text.strip_prefix("Muster: `").unwrap();
    framed.strip_suffix('`').unwrap().to_owned()
}

async fn run_workflow(api: &Api, question: &str) {
    let workflow = json!({"name": "ask", "steps": [{"approve": question}]});
    api.post("/api/v1/workflows", &workflow).await.expect(201);
    let order = json!({"run": "ask", "machines": ["m1"]});
    api.post("/api/v1/jobs", &order).await.expect(200);
}

/// An alert of each kind about this machine, with the end of its line.
fn alerts(machine: uuid::Uuid) -> Vec<(Value, &'static str)> {
    let mac = "52:54:00:00:00:09";
    vec![
        (
            json!({"foreign_server": {"subnet": "lab", "server": "10.77.0.3", "client": mac}}),
            ": the unknown DHCP server 10.77.0.3 has answered 52:54:00:00:00:09 in subnet lab",
        ),
        (
            json!({"address_in_use": {"subnet": "lab", "address": "10.77.0.4", "by": null}}),
            ": a host uses 10.77.0.4 in subnet lab without a lease",
        ),
        (
            json!({"minority": {"since": 0, "until": 9000}}),
            ": node solo had no quorum from 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:09.000Z",
        ),
        (
            json!({"install_failed": {"machine": machine, "bootenv": "deb", "attempts": 1, "why": "no disk"}}),
            " m1: bootenv deb: no disk",
        ),
        (
            json!({"boot_stalled": {"machine": machine, "bootenv": "deb", "since": 0}}),
            " m1: bootenv deb: no progress since 1970-01-01T00:00:00.000Z",
        ),
        (
            json!({"artifact_damaged": {"sha256": "07".repeat(32), "problem": "it is too short"}}),
            ": artifact 0707070707070707070707070707070707070707070707070707070707070707 on node solo: it is too short",
        ),
        (
            json!({"node_copied": {"member": "n2", "address": "10.77.0.12", "copy": "10.77.0.22"}}),
            ": a copy of node n2 (10.77.0.12) was started at 10.77.0.22, and was refused",
        ),
        (
            json!({"power_failed": {"machine": machine, "action": "on", "why": "no answer"}}),
            " m1: on: no answer",
        ),
        (
            json!({"job_paused": {"job": 7, "machine": machine, "why": "`wipe` failed on m1:\n<!here>"}}),
            " m1: job 7: 'wipe' failed on m1: &lt;!here&gt;",
        ),
        (
            json!({"wrong_host": {"machine": machine, "why": "another serial"}}),
            " m1: another serial",
        ),
        (
            json!({"claim_expiring": {"machine": machine, "holder": "a", "pool": "ci", "user": "ana", "at": 0}}),
            " m1: pool ci, holder a: the claim of user ana expires at 1970-01-01T00:00:00.000Z",
        ),
        (
            json!({"hardware_fault": {"machine": machine, "report": {"level": "critical", "faults": ["Fan 2"]}}}),
            " m1: health is critical: Fan 2",
        ),
        (
            json!({"address_declined": {"subnet": "six", "address": "fd00::9", "client": mac}}),
            ": 52:54:00:00:00:09 has found its address fd00::9 in use in subnet6 six",
        ),
        (
            json!({"release_failed": {"machine": machine, "pool": "ci", "why": "job 7: no disk"}}),
            " m1: pool ci: job 7: no disk",
        ),
    ]
}

#[tokio::test]
#[ignore = "needs root"]
async fn every_alert_says_what_is_wrong() {
    let (api, mut slack) = site(&["alert"]).await;
    let machine = api.cluster.read(|state| state.machine("m1").unwrap().uuid);
    let alerts = alerts(machine);
    assert_eq!(alerts.len(), AlertKind::LABELS.len());
    for (trouble, _) in &alerts {
        let alert = Alert {
            node: api.cluster.node_id(),
            trouble: serde_json::from_value(trouble.clone()).unwrap(),
        };
        let command = Command::Alert(Box::new(alert));
        api.propose_as(&format!("machine:{machine}"), command).await;
    }
    for (label, (_, said)) in AlertKind::LABELS.into_iter().zip(alerts) {
        assert_eq!(line(&mut slack).await, format!("alert.{label}{said}"));
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_job_has_its_name_its_question_and_the_cause_of_a_pause() {
    let (api, mut slack) = site(&["job", "run"]).await;
    run_workflow(&api, "Sure?").await;
    for action in ["pause", "resume", "approve"] {
        let steering = json!({"action": action});
        api.post("/api/v1/jobs/1/steer", &steering)
            .await
            .expect(200);
    }
    for expected in [
        "run.asking m1 by admin: job 1, approve: Sure?",
        "job.ordered 1 by admin: ask on m1",
        "job.asking 1 (ask) by admin: Sure? (on m1)",
        "job.paused 1 (ask) by admin: admin paused it",
        "job.resumed 1 (ask) by admin",
        "run.done m1 by admin: job 1, approve: Sure?: admin approved it",
        "job.approved 1 (ask) by admin",
        "job.done 1 (ask) by admin",
    ] {
        assert_eq!(line(&mut slack).await, expected);
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn installs_leases_and_refusals_say_whom_they_are_about_and_why() {
    let (api, mut slack) = site(&["install.cancelled", "lease", "request"]).await;
    api.call("PUT", "/api/v1/artifacts/k", &[], "kernel")
        .await
        .expect(201);
    let objects = json!([
        {"kind": "bootenv", "name": "deb", "kernel": "k", "installs": true},
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.109"]},
    ]);
    api.apply(&objects).await.expect(200);
    api.install("m1").await;
    api.delete("/api/v1/machines/m1/install").await.expect(204);
    assert_eq!(
        line(&mut slack).await,
        "install.cancelled m1 by admin: bootenv deb: admin cancelled it"
    );

    let (client, address) = (client("52:54:00:00:00:01"), [10, 77, 0, 100].into());
    let bind = Bind {
        client: client.clone(),
        address,
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
    let client = Box::new(client);
    api.propose(Command::Release {
        client,
        address,
        sent: None,
    })
    .await;
    assert_eq!(
        line(&mut slack).await,
        "lease.released 10.77.0.100: client 52:54:00:00:00:01, machine m1, subnet lab"
    );

    let rules = json!([{"verbs": "read", "kinds": "machines"}]);
    let reader = api.service_account("reader", rules).await;
    api.by(&reader, "DELETE /machines/m1", Value::Null)
        .await
        .expect(403);
    muster_api::audit::flush(&api.app).await;
    let refused = line(&mut slack).await;
    assert!(
        refused.starts_with("request.refused machine m1 by reader")
            && refused.contains(": DELETE /api/v1/machines/m1: "),
        "{refused}"
    );
}

#[tokio::test]
#[ignore = "needs root"]
async fn teams_formats_no_date_in_a_question() {
    let (api, _slack) = site(&["lock"]).await;
    let hook = json!({"format": "teams", "events": ["job.asking"]});
    let mut teams = subscribe(&api, "teams", hook).await;
    run_workflow(&api, "By {{DATE(2030-01-01T00:00:00Z)}}?").await;
    let card = teams.call().await.answer(202);
    assert_eq!(
        card["attachments"][0]["content"]["body"][0]["inlines"][0]["text"],
        "Muster: job.asking 1 (ask) by admin: By {{ DATE(2030-01-01T00:00:00Z)}}? (on m1)"
    );
}
