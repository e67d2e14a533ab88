//! Writes by users with few permissions: every way in gives one answer, and none tells of what is hidden.

mod fields;
mod files;
mod hidden;
mod secrets;
mod teams;

use serde_json::{Value, json};

use crate::common::rack::{column, machine};
use crate::common::{Api, RouterAnswer};

const NONE: Value = Value::Null;

/// A rule for the machines with odd numbers.
fn in_rack(verbs: &[&str]) -> Value {
    json!({"verbs": verbs, "kinds": ["machines"], "selector": {"rack": "r1"}})
}

fn rule(verb: &str, kinds: &[&str]) -> Value {
    json!({"verbs": [verb], "kinds": kinds})
}

/// The text of an answer that has this status, and none of these words.
fn silent(answer: RouterAnswer, status: u16, words: &[&str]) -> String {
    let text = answer.expect(status).text;
    for word in words {
        assert!(!text.contains(word), "{word}: {text}");
    }
    text
}

/// The same change of a machine by PATCH, bundle and bulk.
fn ways(name: &str, changes: &Value, prefix: &str) -> [(String, Value); 3] {
    let mut object = changes.clone();
    object["kind"] = "machine".into();
    object["name"] = name.into();
    [
        (format!("PATCH {prefix}/machines/{name}"), changes.clone()),
        (format!("POST {prefix}/apply"), json!([object])),
        (
            format!("POST {prefix}/bulk/machines/patch"),
            json!({"select": {"keys": [name]}, "patch": changes}),
        ),
    ]
}

/// The code of a refusal, also inside the answer of a bulk call.
fn verdict(answer: &RouterAnswer) -> String {
    let body = answer.json();
    body["code"]
        .as_str()
        .or(body["items"][0]["code"].as_str())
        .unwrap_or("allowed")
        .to_owned()
}

#[tokio::test]
async fn one_act_has_one_answer_by_every_way_in() {
    let api = Api::with_machines(2).await;
    let mut some = in_rack(&["write"]);
    some["fields"] = json!(["labels.*", "params.motd", "bootenv"]);
    let user = api
        .service_account("motd", json!([rule("read", &["machines"]), some]))
        .await;
    let original = api.get("/api/v1/machines/m1").await.json();
    for (name, changes, expected) in [
        ("m1", json!({"params": {"motd": "hello"}}), "allowed"),
        ("m1", json!({"labels": {"owner": "db"}}), "allowed"),
        ("m1", json!({"params": {"other": 1}}), "forbidden"),
        ("m1", json!({"labels": {"rack": "r0"}}), "forbidden"),
        ("m1", json!({"bootenv": "deb"}), "forbidden"),
        ("m2", json!({"params": {"motd": "hello"}}), "forbidden"),
        ("m2", json!({"labels": {"slot": "2"}}), "forbidden"),
    ] {
        for (request, body) in [ways(name, &changes, "/dry-run"), ways(name, &changes, "")].concat()
        {
            let answer = api.by(&user, &request, body).await;
            assert_eq!(
                verdict(&answer),
                expected,
                "{request} {changes}: {}",
                answer.text
            );
            let now = api.get("/api/v1/machines/m1").await.json();
            let is_changed = ["params", "labels", "bootenv"]
                .iter()
                .any(|it| now[it] != original[it]);
            assert_eq!(
                is_changed,
                expected == "allowed" && !request.contains("dry-run"),
                "{request} {changes}"
            );
            api.put("/api/v1/machines/m1", &machine(1))
                .await
                .expect(200);
        }
    }
}

#[tokio::test]
async fn a_service_account_installs_its_rack_and_its_refusals_are_recorded() {
    let api = Api::with_machines(4).await;
    let user = api
        .service_account(
            "deploy",
            json!([
                in_rack(&["install"]),
                rule("read", &["machines"]),
                rule("use", &["bootenvs"])
            ]),
        )
        .await;
    api.by(
        &user,
        "POST /machines/m1/install",
        json!({"bootenv": "deb"}),
    )
    .await
    .expect(201);
    api.install("m2").await;
    let all = json!({"select": {"label": "rack"}, "bootenv": "deb"});
    let answer = api
        .by(&user, "POST /bulk/machines/install", all)
        .await
        .expect(200)
        .json();
    assert_eq!(column(&answer, "outcome"), "unchanged refused done refused");
    muster_api::audit::flush(&api.app).await;
    let record = api
        .get("/api/v1/audit?actor=deploy&outcome=refused")
        .await
        .expect(200)
        .text;
    assert!(record.contains("m2"), "{record}");
    api.by(&user, "DELETE /machines/m2/install", NONE)
        .await
        .expect(403);
    api.by(&user, "DELETE /machines/m1/install", NONE)
        .await
        .expect(204);
}

#[tokio::test]
async fn permissions_come_before_trials_and_other_checks() {
    let api = Api::with_machines(2).await;
    api.install("m2").await;
    let user = api
        .service_account(
            "team",
            json!([in_rack(&["write"]), rule("write", &["bootenvs"])]),
        )
        .await;
    for arguments in ["{{ params.nothing }}", "{{ unclosed"] {
        let broken = json!({"kind": "bootenv", "name": "deb", "kernel_args": arguments});
        api.patch("/api/v1/bootenvs/deb", &broken).await.expect(422);
        silent(
            api.by(&user, "PATCH /bootenvs/deb", broken.clone()).await,
            403,
            &["m2"],
        );
        silent(
            api.by(&user, "POST /apply", json!([broken, {"kind": "nothing"}]))
                .await,
            403,
            &["m2"],
        );
    }
    let short = json!([{"kind": "user", "name": "eve", "password": ""}]);
    api.by(&user, "POST /apply", short).await.expect(403);
}

#[tokio::test]
async fn a_repeated_delete_gets_its_first_answer() {
    let api = Api::with_machines(1).await;
    let user = api
        .service_account("team", json!([in_rack(&["delete"])]))
        .await;
    for _ in 0..2 {
        api.call(
            "DELETE",
            "/api/v1/machines/m1",
            &[&user, "idempotency-key: once"],
            "",
        )
        .await
        .expect(204);
    }
    api.by(&user, "DELETE /machines/m1", NONE).await.expect(404);
}

#[tokio::test]
async fn what_the_cluster_completes_is_no_change_and_removed_roles_are_gone() {
    let api = Api::new().await;
    let mut site = json!([
        {"kind": "user", "name": "bot", "roles": ["viewer"]},
        {"kind": "user", "name": "eve", "password": "correct horse battery"},
        {"kind": "webhook", "name": "chat", "url": "http://localhost:9/x", "events": ["machine"], "secret": "a secret that is long enough to sign"},
    ]);
    let results = async |site: &Value| column(&api.apply(site).await.expect(200).json(), "result");
    let roles = async || api.get("/api/v1/users/bot").await.json()["roles"].take();
    assert_eq!(results(&site).await, "created created created");
    assert_eq!(results(&site).await, "unchanged unchanged unchanged");

    api.put(
        "/api/v1/users/bot",
        &json!({"description": "from a program that knows no roles"}),
    )
    .await
    .expect(200);
    assert_eq!(roles().await, json!(["viewer"]));
    api.patch("/api/v1/users/bot", &json!({"roles": null}))
        .await
        .expect(200);
    assert_eq!(roles().await, json!([]));

    assert_eq!(results(&site).await, "changed unchanged unchanged");
    site[0]["roles"] = NONE;
    site[2]["secret"] = "another secret that is long enough".into();
    let answer = api.apply(&site).await.expect(200).json();
    assert_eq!(answer["items"][2]["fields"], json!(["secret"]));
    assert_eq!(roles().await, json!([]));
    assert_eq!(results(&site).await, "unchanged unchanged unchanged");
}
