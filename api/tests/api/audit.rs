//! What the audit record says of orders to the cluster, backups and refusals.

mod jobs;

use std::net::SocketAddr;
use std::time::Duration;

use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::Request;
use futures::future::BoxFuture;
use muster_api::auth::Peer;
use muster_api::{App, audit};
use muster_raft::ClusterError;
use muster_site::node::{NodeServices, Question};
use muster_storage::NodeId;
use muster_storage::journal::Stream;
use muster_types::cluster::Diagnosis;
use serde_json::{Value, json};

use crate::common::Api;
use crate::nodes::{Three, sees_dead, until, voters};

const BACKUP: &str = "/api/v1/cluster/backup";
const PASSPHRASE: &str = "muster-passphrase: Y29ycmVjdCBob3JzZQ==";

/// Some fields of the entries that match a query, oldest first.
async fn entries(api: &Api, query: &str, fields: &[&str]) -> Value {
    let page = api
        .get(&format!("/api/v1/audit?order=oldest&limit=1000&{query}"))
        .await
        .expect(200)
        .json();
    let row = |entry: &Value| {
        Value::from_iter(
            fields
                .iter()
                .map(|it| entry.pointer(&format!("/{it}")).cloned()),
        )
    };
    page["items"].as_array().unwrap().iter().map(row).collect()
}

fn rule(verb: &str, kind: &str) -> Value {
    json!([{"verbs": [verb], "kinds": [kind]}])
}

/// A request with an unknown token, as if it came from this address.
async fn guess(api: &Api, address: &str) {
    let request = Request::get("/api/v1/machines")
        .header("authorization", "Bearer guessed")
        .extension(Peer::Remote)
        .extension(ConnectInfo(SocketAddr::new(address.parse().unwrap(), 4000)));
    api.send(request.body(Body::empty()).unwrap())
        .await
        .expect(401);
}

#[tokio::test(flavor = "multi_thread")]
async fn orders_through_a_follower_name_the_person() {
    let mut three = Three::start().await;
    let first = three.leader();
    let [leader, dead, follower] = [0, 1, 2].map(|i| three.nodes[(first + i) % 3].clone());
    let api = Api::on(follower.clone());
    let ann = api.service_account("ann", rule("admin", "cluster")).await;
    let (here, gone, led) = (follower.node_name(), dead.node_name(), leader.node_name());
    api.by(&ann, "POST /cluster/join-tokens", json!({"ttl_secs": 60}))
        .await
        .expect(201);
    api.by(&ann, "POST /cluster/rotate-keys", Value::Null)
        .await
        .expect(200);
    three.join().await;
    until("the new node votes", || voters(&leader) == 4).await;
    dead.stop().await;
    until("it is seen to be dead", || {
        sees_dead(&leader, dead.node_id())
    })
    .await;
    api.by(
        &ann,
        "POST /cluster/replace",
        json!({"dead": gone, "new": "n3"}),
    )
    .await
    .expect(204);
    // The leader passes this order on to the next one.
    api.by(&ann, &format!("DELETE /nodes/{led}"), Value::Null)
        .await
        .expect(204);

    let expected = [
        ("created", "join_token"),
        ("created", "key"),
        ("deleted", "key"),
        ("deleted", "node"),
        ("deleted", "node"),
    ];
    let expected = expected.map(|(action, kind)| [action, kind, "token", here]);
    assert_eq!(
        entries(
            &api,
            "actor=ann",
            &["action", "kind", "origin/proof", "origin/node"]
        )
        .await,
        json!(expected)
    );
    assert_eq!(
        entries(&api, "actor=ann&kind=node", &["key"]).await,
        json!([[gone], [led]])
    );
    three.stop().await;
}

#[tokio::test]
async fn orders_and_backups_are_recorded_first_and_failures_after() {
    let api = Api::new().await;
    let ann = api.service_account("ann", rule("admin", "*")).await;
    api.call("GET", BACKUP, &[&ann, PASSPHRASE], "")
        .await
        .expect(200);
    api.by(&ann, "POST /cluster/transfer", json!({}))
        .await
        .expect(409);
    api.by(&ann, "POST /nodes/1/fail", json!({"failure": "kill"}))
        .await
        .expect(409);
    let expected = json!([
        ["backup", "", null],
        ["cluster", "", "transfer leadership"],
        ["node", "solo", "kill for a drill"]
    ]);
    assert_eq!(
        entries(&api, "actor=ann", &["kind", "key", "detail"]).await,
        expected
    );

    api.call("GET", BACKUP, &[&ann, "muster-passphrase: c2hvcnQ="], "")
        .await
        .expect(422);
    audit::flush(&api.app).await;
    for (kind, why) in [("node", "cannot answer"), ("backup", "at least")] {
        let failed = entries(&api, &format!("outcome=failed&kind={kind}"), &["detail"]).await;
        assert!(failed.to_string().contains(why), "{failed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_quorum_only_root_goes_on_and_nothing_is_lost() {
    let mut three = Three::start().await;
    let api = Api::on(three.nodes[0].clone());
    let ann = api.service_account("ann", rule("secrets", "backups")).await;
    api.by(&ann, "GET /machines", Value::Null).await.expect(403);
    let auditor = api.service_account("auditor", rule("read", "*")).await;
    three.nodes[1].stop().await;
    three.nodes[2].stop().await;
    until("the quorum is lost", || !api.cluster.has_quorum()).await;
    let log = api
        .by(&auditor, "GET /nodes/n0/log?consistency=local", Value::Null)
        .await;
    assert!(log.problem(503).1.contains("audit log"));
    let backup = format!("{BACKUP}?consistency=local");
    api.call("GET", &backup, &[&ann, PASSPHRASE], "")
        .await
        .expect(503);
    api.call("GET", &backup, &[PASSPHRASE], "")
        .await
        .expect(200);
    audit::flush(&api.app).await;

    let api = api.working();
    three.restart(1, true).await;
    until("the acts are written", || refusals(&api) > 0).await;
    assert_eq!(
        entries(&api, "kind=backup&outcome=done", &["origin/proof", "count"]).await,
        json!([["socket", 1]])
    );
    assert_eq!(
        entries(&api, "outcome=refused", &["actor", "count"]).await,
        json!([["ann", 1]])
    );
    three.stop().await;
}

fn refusals(api: &Api) -> u64 {
    api.cluster.read(|it| it.journal_head(Stream::Refusals).0)
}

#[tokio::test]
async fn refusals_of_one_cause_get_one_entry_a_minute() {
    let api = Api::new().await.working();
    let eve = api.service_account("eve", rule("read", "leases")).await;
    let refuse = async |request: &str| api.by(&eve, request, Value::Null).await.expect(403);
    refuse("DELETE /machines/m0").await;
    until("the first one is written", || refusals(&api) == 1).await;
    for number in 1..=50 {
        refuse(&format!("DELETE /machines/m{number}")).await;
    }
    refuse("GET /history/templates/os/seed").await;
    until("another cause is written", || refusals(&api) > 1).await;
    assert_eq!(refusals(&api), 2);
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(60)).await;
    tokio::time::resume();
    until("the others are written", || refusals(&api) > 2).await;
    let expected = json!([
        ["deleted", "machine", "m0", 1],
        ["read", "template", "os/seed", 1],
        ["deleted", "machine", "m1", 50]
    ]);
    assert_eq!(
        entries(
            &api,
            "actor=eve&outcome=refused",
            &["action", "kind", "key", "count"]
        )
        .await,
        expected
    );
}

#[tokio::test]
async fn strangers_can_neither_fill_the_record_nor_crowd_out_users() {
    let api = Api::new().await;
    let eve = api.service_account("eve", rule("read", "leases")).await;
    for host in 1..=100 {
        guess(&api, &format!("2001:db8::{host}")).await;
    }
    for network in 1..=300 {
        guess(&api, &format!("2001:db8:{network}::1")).await;
    }
    api.by(&eve, "GET /users", Value::Null).await.expect(403);
    audit::flush(&api.app).await;
    let all = entries(
        &api,
        "outcome=refused",
        &["count", "action", "origin/address"],
    )
    .await;
    let rows = all.as_array().unwrap();
    assert_eq!(rows.len(), 50, "{all}");
    assert_eq!(
        rows.iter().map(|it| it[0].as_u64().unwrap()).sum::<u64>(),
        401
    );
    for row in [
        json!([100, "signed_on", "2001:db8::1"]),
        json!([253, "dropped", null]),
        json!([1, "read", null]),
    ] {
        assert!(rows.contains(&row), "no {row} in {all}");
    }
}

#[tokio::test]
async fn a_failed_write_leaves_a_short_entry_without_its_body() {
    let api = Api::new().await;
    let body = json!({"disabled": "hunter-2"});
    let failed = api
        .put(&format!("/api/v1/users/{}", "x".repeat(10_000)), &body)
        .await;
    assert!(failed.expect(422).text.contains("hunter-2"));
    api.put("/api/v1/profiles/web", &json!({"params": "hunter-2"}))
        .await
        .expect(422);
    audit::flush(&api.app).await;
    let text = entries(&api, "outcome=failed", &["key", "detail"])
        .await
        .to_string();
    assert!(
        text.contains("xxx") && text.contains("profiles/web: invalid"),
        "{text}"
    );
    assert!(text.len() < 1000 && !text.contains("hunter"), "{text}");
}

/// A node with one finding about the site, and one about a user.
struct Troubled;

impl NodeServices for Troubled {
    fn metrics(&self) -> String {
        String::new()
    }

    fn diagnose(&self, _: bool, _: bool) -> BoxFuture<'_, Diagnosis> {
        let found = json!([{"check": "disk"}, {"kind": "user", "key": "deployer"}]);
        Box::pin(async move {
            let all =
                json!({"findings": found, "cluster": {"unavailable": found, "doubtful": found}});
            serde_json::from_value(all).unwrap()
        })
    }

    fn ask(&self, _: NodeId, _: Question) -> BoxFuture<'_, Result<Value, ClusterError>> {
        Box::pin(async { Ok(json!([])) })
    }
}

#[tokio::test]
async fn diagnosis_and_logs_are_for_those_who_may_read_what_they_name() {
    let mut api = Api::new().await;
    api.router =
        muster_api::rest::router(App::new(api.cluster.clone(), Troubled, api.stop.clone()));
    api.put("/api/v1/users/viewer", &json!({"roles": ["viewer"]}))
        .await
        .expect(201);
    let users = [
        api.service_account("narrow", rule("read", "cluster")).await,
        api.token("viewer").await,
        api.service_account("auditor", rule("read", "*")).await,
    ];
    for (request, statuses) in [
        ("GET /diagnosis", [403, 200, 200]),
        ("GET /nodes/solo/facts", [403, 200, 200]),
        ("GET /nodes/solo/log", [403, 403, 200]),
    ] {
        for (user, status) in users.iter().zip(statuses) {
            api.by(user, request, Value::Null).await.expect(status);
        }
    }
    for (user, sees_users) in [(&users[1], false), (&users[2], true)] {
        let text = api.by(user, "GET /diagnosis", Value::Null).await.text;
        assert!(
            text.contains("disk") && text.contains("deployer") == sees_users,
            "{text}"
        );
    }
    assert_eq!(
        entries(&api, "kind=node&action=read", &["actor", "detail"]).await,
        json!([["auditor", "log"]])
    );
}

#[tokio::test]
async fn what_was_not_done_has_the_words_of_what_was() {
    let api = Api::new().await;
    api.put(
        "/api/v1/machines/m1",
        &json!({"macs": ["52:54:00:00:00:01"]}),
    )
    .await
    .expect(201);
    let viewer = api.service_account("eve", rule("read", "machines")).await;
    for request in [
        "DELETE /machines/m1",
        "DELETE /machines/m1/install",
        "PUT /machines/m2",
        "PATCH /machines/m1",
    ] {
        api.by(&viewer, request, json!({})).await.expect(403);
    }
    audit::flush(&api.app).await;
    for (query, expected) in [
        ("action=deleted", json!([["deleted", "machine"]])),
        (
            "action=delete&kind=machine",
            json!([["deleted", "machine"]]),
        ),
        ("action=cancelled", json!([["cancelled", "install"]])),
        (
            "action=install&kind=machines",
            json!([["cancelled", "install"]]),
        ),
        ("action=created", json!([["created", "machine"]])),
        ("action=write&key=m1", json!([["updated", "machine"]])),
    ] {
        let found = entries(
            &api,
            &format!("outcome=refused&{query}"),
            &["action", "kind"],
        )
        .await;
        assert_eq!(found, expected, "{query}");
    }
    api.get("/api/v1/audit?action=removed").await.expect(400);
}

#[tokio::test]
async fn tokens_are_named_by_id_and_never_shown() {
    let api = Api::new().await;
    let header = api.service_account("ci", rule("read", "machines")).await;
    let token = header.rsplit(' ').next().unwrap();
    let refusal = api
        .delete(&format!("/api/v1/users/{token}"))
        .await
        .expect(404);
    api.post("/api/v1/profiles", &json!({"name": token}))
        .await
        .expect(422);
    api.delete("/api/v1/users/ci/tokens").await.expect(204);
    api.by(&header, "GET /machines", Value::Null)
        .await
        .expect(401);
    audit::flush(&api.app).await;
    let found = entries(
        &api,
        "action=signed_on&outcome=refused",
        &["actor", "origin/token"],
    )
    .await;
    assert_eq!(
        found,
        json!([["ci", muster_types::bearer::token_id(token)]])
    );
    let record = api.get(&format!("/api/v1/audit?actor={token}")).await.text
        + &api.get("/api/v1/audit").await.text;
    assert!(record.contains("mst_<secure>") && !(record + &refusal.text).contains(token));
}
