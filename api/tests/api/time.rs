//! A cluster whose time is in the future.

use muster_storage::Command;
use serde_json::json;

use crate::common::Api;

const HOUR: u64 = 3600;

#[tokio::test]
async fn an_administrator_sets_the_time_back_and_nothing_lasts_longer() {
    let api = Api::with_machines(1).await;
    let right = api.cluster.now();
    api.propose(Command::CorrectTime {
        to: right.plus_secs(8 * HOUR),
    })
    .await;
    api.lease(1, 99).await;
    let token = api.token("admin").await;
    let left = || {
        let now = api.cluster.now();
        api.cluster.read(|state| {
            let ends = [
                state
                    .lease([10, 77, 0, 99].into())
                    .unwrap()
                    .object
                    .expires_at,
                state.tokens().next().unwrap().expires_at,
            ];
            ends.map(|end| (end.secs_since(now) + HOUR / 2) / HOUR)
        })
    };
    let before = left();

    let answer = api
        .by(&token, "POST /cluster/correct-time", json!({}))
        .await
        .expect(200)
        .json();
    assert_ne!(answer["from"], answer["to"]);
    api.change("m1", json!({"description": "later"})).await;
    assert!(api.cluster.now() < right.plus_secs(HOUR));
    assert_eq!(left(), before);
    let again = api
        .by(&token, "POST /cluster/correct-time", json!({}))
        .await
        .expect(200)
        .json();
    assert_eq!(again["from"], again["to"]);
    let record = api
        .get("/api/v1/audit?kind=cluster&action=ordered")
        .await
        .expect(200);
    assert!(record.text.contains("set the time back"), "{}", record.text);
    api.get("/api/v1/audit/verify").await.expect(200);
}
