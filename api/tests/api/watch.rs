//! Watches and waits.

use futures::poll;
use muster_storage::Command;
use muster_storage::model::{Seen, TimelineStep};
use serde_json::json;

use crate::common::Api;
use crate::common::rack::url;
use crate::common::stream::Stream;

/// Checks the next events. Returns the id of the last one.
async fn expect(stream: &mut Stream, events: &[&str]) -> Option<String> {
    let mut last = None;
    for expected in events {
        let (id, event) = stream.next().await.unwrap();
        let object = &event["object"];
        let words = [
            &event["action"],
            &event["kind"],
            &object["name"],
            &object["machine"],
            &object["fact"],
        ];
        assert_eq!(
            words
                .iter()
                .filter_map(|it| it.as_str())
                .collect::<Vec<_>>()
                .join(" "),
            *expected
        );
        last = id;
    }
    last
}

#[tokio::test]
async fn a_rack_is_listed_followed_and_resumed() {
    let api = Api::with_machines(3).await;
    let path = url(
        "watch",
        &[
            ("kinds", "machines,lock,subnet"),
            ("label", "rack=r1"),
            ("list", "true"),
        ],
    );
    let mut stream = Stream::open(&api, &path, None).await;
    assert_eq!(
        expect(
            &mut stream,
            &[
                "listed machine m1",
                "listed machine m3",
                "listed subnet lab"
            ]
        )
        .await,
        None
    );
    let synced = expect(&mut stream, &["synced"]).await;
    api.lock("m2").await;
    api.lock("m3").await;
    api.change("m1", json!({"labels": {"rack": "r0"}})).await;
    api.lock("m1").await;
    api.delete("/api/v1/machines/m3/lock").await.expect(204);
    api.delete("/api/v1/machines/m3").await.expect(204);
    for mut stream in [stream, Stream::open(&api, &path, synced.as_deref()).await] {
        let mut seen = Vec::new();
        for _ in 0..4 {
            seen.push(stream.next().await.unwrap().1);
        }
        let seen: Vec<_> = seen
            .iter()
            .map(|it| json!([it["action"], it["kind"]]))
            .collect();
        assert_eq!(
            json!(seen),
            json!([
                ["created", "lock"],
                ["left", "machine"],
                ["deleted", "lock"],
                ["deleted", "machine"]
            ])
        );
    }
    let mut locks = Stream::open(&api, "/api/v1/watch?kinds=install,lock&list=true", None).await;
    expect(&mut locks, &["listed lock m1", "listed lock m2", "synced"]).await;
    let (_, detail) = api.get("/api/v1/watch?kinds=machnie").await.problem(400);
    assert!(detail.contains("did you mean `machine`?"), "{detail}");
}

#[tokio::test]
async fn steps_of_boots_are_followed_for_one_machine_a_rack_or_all() {
    let api = Api::with_machines(3).await;
    let mut streams = Vec::new();
    for (query, first) in [
        ("", "m2"),
        ("&label=rack=r1", "m1"),
        ("&machine=52:54:00:00:00:03", "m3"),
    ] {
        streams.push((
            Stream::open(&api, &format!("/api/v1/watch?kinds=step{query}"), None).await,
            first,
        ));
    }
    let seen = ["m2", "m1", "m3"].map(|name| Seen {
        machine: api.cluster.read(|state| state.machine(name).unwrap().uuid),
        at: api.cluster.now(),
        step: TimelineStep::Kernel {
            path: "vmlinuz".to_owned(),
        },
    });
    api.propose(Command::Saw {
        node: api.cluster.node_id(),
        seen: seen.into(),
    })
    .await;
    for (mut stream, first) in streams {
        expect(&mut stream, &[&format!("created step {first} kernel")]).await;
    }
}

#[tokio::test]
async fn a_wait_ends_with_its_condition_its_time_or_its_node() {
    let api = Api::with_machines(1).await;
    let wait = async |key: &str, condition, secs| {
        // Without a round to the leader, the first poll already checks the condition.
        let query = [
            ("for", condition),
            ("timeout_secs", secs),
            ("consistency", "local"),
        ];
        api.get(&url(&format!("wait/machines/{key}"), &query)).await
    };
    let unmet = wait("m1", "bootenv=deb", "0").await.expect(409).json();
    assert_eq!(unmet["values"], json!({"bootenv": "local"}));
    wait("m2", "locked", "60").await.problem(404);
    let mut waits = [("m1", "phase=armed"), ("m1", "deleted"), ("m2", "exists")]
        .map(|(key, it)| Box::pin(wait(key, it, "60")));
    for wait in &mut waits {
        assert!(poll!(wait).is_pending());
    }
    let [armed, deleted, exists] = waits;
    api.install("m1").await;
    assert_eq!(armed.await.expect(200).json()["object"]["bootenv"], "deb");
    api.delete("/api/v1/machines/m1").await.expect(204);
    deleted.await.expect(200);
    api.stop.cancel();
    exists.await.problem(503);
}
