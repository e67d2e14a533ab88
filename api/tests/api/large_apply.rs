//! An apply or an import with more changes than one log entry holds.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_storage::Command;
use muster_storage::model::Machine;
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{mac, machine};
use crate::nodes::until;

const COUNT: usize = Command::MANY_MAX + 1;
const PRUNE: &str = "/api/v1/sets/site/apply?prune=true&max_deletions=100";

fn results(answer: &Value, result: &str) -> usize {
    let items = answer["items"].as_array().unwrap().iter();
    items.filter(|it| it["result"] == result).count()
}

fn machines(api: &Api) -> usize {
    api.cluster.read(|state| state.all::<Machine>().count())
}

#[tokio::test(flavor = "multi_thread")]
async fn all_is_checked_before_the_first_step() {
    let api = Api::new().await;
    let mut site: Vec<Value> = (1..=COUNT).map(machine).collect();
    site.push(json!({"kind": "machine", "name": "twin", "macs": [mac(1)]}));
    let (_, detail) = api.apply(&site.into()).await.problem(409);
    assert!(detail.contains("belongs to machine `m1`"), "{detail}");
    assert_eq!(machines(&api), 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn deletions_come_last_and_a_second_run_does_the_rest() {
    let api = Api::new().await;
    let old = json!([
        {"kind": "machine", "name": "gone", "macs": [mac(COUNT + 1)]},
        {"kind": "machine", "name": "renamed", "macs": [mac(1)]},
    ]);
    api.post(PRUNE, &old).await.expect(200);
    let reservation = json!({"kind": "reservation", "address": "10.77.0.9", "machine": "m1"});
    let site: Value = (1..=COUNT).map(machine).chain([reservation]).collect();

    // The client leaves after the first step.
    let first_step = until("the first step is written", || machines(&api) > 2);
    tokio::select! {
        answer = api.post(PRUNE, &site) => panic!("there was only one step: {}", answer.status),
        _ = first_step => {}
    }
    let (written, has_old) = api.cluster.read(|state| {
        (
            state.all::<Machine>().count(),
            state.machine("gone").is_some(),
        )
    });
    assert!(written > 2 && (has_old || written >= COUNT), "{written}");

    let answer = api.post(PRUNE, &site).await.expect(200).json();
    assert!(results(&answer, "unchanged") >= written - 2);
    assert_eq!(machines(&api), COUNT);
    let owner = api.get("/api/v1/machines/10.77.0.9").await.expect(200);
    assert_eq!(owner.json()["name"], "m1");
    api.get("/api/v1/machines/renamed").await.expect(404);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_retry_of_an_interrupted_import_writes_the_rest() {
    let api = Api::new().await;
    let rows = (1..=COUNT).map(|number| format!("m{number},{}\n", mac(number)));
    let sheet = format!("name,mac\n{}", String::from_iter(rows));
    let body = json!({"file": STANDARD.encode(sheet)});
    let import = || {
        api.by(
            "idempotency-key: abc",
            "POST /import/machines",
            body.clone(),
        )
    };

    // The client leaves after the first part.
    tokio::select! {
        answer = import() => panic!("there was only one part: {}", answer.status),
        _ = until("the first part is written", || machines(&api) > 0) => {}
    }
    import().await.expect(200);
    assert_eq!(machines(&api), COUNT);
}

/// The old address is deleted in the first part, and the new one is written in the second.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_row_of_an_import_can_have_writes_in_two_parts() {
    const ROWS: usize = Command::MANY_MAX / 4 + 1;
    let api = Api::new().await;
    let subnet = json!([{"kind": "subnet", "name": "lab", "cidr": "10.9.0.0/16"}]);
    api.apply(&subnet).await.expect(200);
    let row = |number: usize, address: &str| format!("m{number},{},{address}\n", mac(number));
    let address = |number: usize| format!("10.9.{}.{}", number / 200, number % 200 + 1);
    let others = String::from_iter((1..ROWS).map(|number| row(number, &address(number))));
    for last in ["10.9.99.1", "10.9.99.2"] {
        let sheet = format!("name,mac,ip\n{others}{}", row(ROWS, last));
        let body = json!({"file": STANDARD.encode(sheet)});
        let key = format!("idempotency-key: {last}");
        api.by(&key, "POST /import/machines", body)
            .await
            .expect(200);
        api.get(&format!("/api/v1/reservations/{last}"))
            .await
            .expect(200);
    }
}
