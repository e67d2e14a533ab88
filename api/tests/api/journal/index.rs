//! A search by key opens only the files that have the key.

use muster_storage::journal::{ActEnding, Stream};
use serde_json::{Value, json};

use super::{column, note, page, seal};
use crate::common::Api;

async fn history(api: &Api, key: &str) -> Value {
    let mut history = api
        .get(&format!("/api/v1/history/machines/{key}"))
        .await
        .expect(200)
        .json();
    history["revision"].take();
    history
}

#[tokio::test]
async fn the_index_finds_the_same_without_the_other_files() {
    let api = Api::with_machines(3).await;
    let mut others = Vec::new();
    for round in 0..4 {
        note(&api, round * 5 + 1, ActEnding::Done).await;
        api.change("m1", json!({"description": round.to_string()}))
            .await;
        api.change("m2", json!({"description": round.to_string()}))
            .await;
        seal(&api, Stream::Audit, |_| ()).await;
        note(&api, 10, ActEnding::Done).await;
        others.push(seal(&api, Stream::Audit, |_| ()).await);
    }
    api.delete("/api/v1/machines/m2").await;
    seal(&api, Stream::Audit, |_| ()).await;
    let answers = async || {
        let mut entries = page(&api, "key=m1").await;
        assert_eq!(column(&entries, "key").len(), 5);
        [
            entries["items"].take(),
            entries["lost"].take(),
            history(&api, "m1").await,
            history(&api, "52:54:00:00:00:02").await,
        ]
    };
    let unindexed = answers().await;
    api.app.audit_index.update(&api.cluster).await;
    for file in others {
        std::fs::remove_file(api.cluster.blobs().path(&file.sha256)).unwrap();
    }
    assert_eq!(answers().await, unindexed);
    let all = page(&api, "actor=ann").await;
    assert_ne!(all["lost"], unindexed[1]);
}
