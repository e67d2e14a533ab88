//! Conditions of requests: they cover all that is shown of an object, and hold wherever they are sent.

use crate::common::{Api, RouterAnswer};
use muster_storage::Command;
use muster_storage::model::{Attempt, Revision};
use serde_json::{Value, json};

const M1: &str = "/api/v1/machines/m1";

async fn site() -> Api {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:50"]},
        {"kind": "bootenv", "name": "install", "installs": true},
    ]);
    api.apply(&objects).await.expect(200);
    api
}

async fn tag(api: &Api) -> String {
    api.get(M1).await.expect(200).header("etag").to_owned()
}

async fn conditional(api: &Api, method: &str, path: &str, tag: &str, body: &Value) -> RouterAnswer {
    let condition = format!("If-Match: {tag}");
    api.call(method, path, &[&condition], body.to_string())
        .await
}

#[tokio::test]
async fn a_tag_changes_with_all_that_is_shown() {
    let api = site().await;
    let (lock, install) = (format!("{M1}/lock"), format!("{M1}/install"));
    // The bootenv has no kernel.
    let forced = format!("{install}?force=true");
    let mut before = tag(&api).await;
    // Whoever has the object as it is gets no body; after each step everybody gets the new one.
    let mut next = async || {
        let known = format!("If-None-Match: {before}");
        let answer = api.call("GET", M1, &[&known], "").await.expect(200);
        let now = answer.header("etag").to_owned();
        let known = format!("If-None-Match: \"x\", W/{now}");
        let unchanged = api.call("GET", M1, &[&known], "").await.expect(304);
        assert_eq!(unchanged.header("etag"), now);
        assert_eq!(unchanged.text, "");
        before = now;
    };
    api.put(&lock, &json!({"reason": "mine"})).await.expect(200);
    next().await;
    api.put(&lock, &json!({"reason": "ours"})).await.expect(200);
    next().await;
    api.delete(&lock).await.expect(204);
    next().await;
    let order = json!({"bootenv": "install"});
    let order = api.post(&forced, &order).await.expect(201).json();
    next().await;
    let uuid = order["uuid"].as_str().unwrap().parse().unwrap();
    api.propose(Command::OpenAttempt {
        machine: uuid,
        read: Attempt {
            order: Revision(order["order"].as_u64().unwrap()),
            number: 0,
        },
        started: false,
        node: api.cluster.node_id(),
    })
    .await;
    next().await;
    api.delete(&install).await.expect(204);
    next().await;
    api.patch(&format!("{M1}/labels"), &json!({"rack": "1"}))
        .await
        .expect(204);
    next().await;
    // What is wrong with it is shown as well.
    api.patch(M1, &json!({"bootenv": "install"}))
        .await
        .expect(200);
    next().await;
    api.put(
        "/api/v1/bootenvs/install?force=true",
        &json!({"kernel": "none"}),
    )
    .await
    .expect(200);
    next().await;
}

#[tokio::test]
async fn a_tag_from_before_stops_every_write() {
    let api = site().await;
    // Whoever creates rests on nothing that was read.
    let again = json!({"name": "m1", "macs": ["52:54:00:00:00:50"], "revision": 1});
    let answer = api.post("/api/v1/machines", &again).await;
    assert_eq!(answer.problem(409).0, "exists");
    let old = tag(&api).await;
    api.put(&format!("{M1}/lock"), &json!({"reason": "mine"}))
        .await
        .expect(200);
    let writes = [
        ("PUT", "/lock", json!({"reason": "yours"})),
        ("DELETE", "/lock", json!({})),
        ("PATCH", "/labels", json!({"rack": "1"})),
        ("POST", "/install?force=true", json!({"bootenv": "install"})),
        ("DELETE", "/install", json!({})),
        ("PATCH", "", json!({"params": {"a": 1}})),
        ("PUT", "", json!({"macs": ["52:54:00:00:00:51"]})),
        ("DELETE", "", json!({})),
    ];
    for (method, what, body) in &writes {
        let path = format!("{M1}{what}");
        let answer = conditional(&api, method, &path, &old, body).await;
        assert_eq!(answer.problem(412).0, "stale", "{method} {what}");
    }
    let lock = format!("{M1}/lock");
    let absent = ["If-None-Match: *"];
    let body = json!({"reason": "yours"}).to_string();
    api.call("PUT", &lock, &absent, body).await.problem(412);
    let shown = api.get(M1).await.json();
    assert_eq!(shown["locked"]["reason"], "mine");
    // With what is shown now each is done, as far as it can be.
    let unlock = format!("{M1}/lock");
    conditional(&api, "DELETE", &unlock, &tag(&api).await, &json!({}))
        .await
        .expect(204);
    for (method, what, body) in &writes[2..] {
        let path = format!("{M1}{what}");
        let now = tag(&api).await;
        let answer = conditional(&api, method, &path, &now, body).await;
        assert!(
            answer.status.is_success(),
            "{method} {what}: {}",
            answer.text
        );
    }
}

#[tokio::test]
async fn a_revision_alone_is_a_condition_on_the_record() {
    let api = site().await;
    let revision = api.get(M1).await.json()["revision"].to_string();
    api.put(&format!("{M1}/lock"), &json!({})).await.expect(200);
    let unlock = format!("{M1}/lock");
    let quoted = format!("\"{revision}\"");
    conditional(&api, "DELETE", &unlock, &quoted, &json!({}))
        .await
        .expect(204);
    conditional(&api, "PATCH", M1, &quoted, &json!({"params": {"a": 1}}))
        .await
        .expect(200);
    conditional(&api, "DELETE", M1, &quoted, &json!({}))
        .await
        .problem(412);
}

#[tokio::test]
async fn a_condition_is_heeded_or_refused() {
    let api = site().await;
    let bundle = json!([{"kind": "template", "name": "t", "contents": "x"}]);
    let answer = conditional(&api, "POST", "/api/v1/apply", "\"1\"", &bundle).await;
    let (_, detail) = answer.problem(400);
    assert!(detail.contains("`revision`"), "{detail}");
    api.get("/api/v1/templates/t").await.problem(404);
    let password = json!({"password": "x password"});
    let path = "/api/v1/users/admin/password";
    conditional(&api, "PUT", path, "\"1\"", &password)
        .await
        .problem(412);
    conditional(&api, "DELETE", "/api/v1/nodes/solo", "\"1\"", &json!({}))
        .await
        .problem(412);
    for method in ["PATCH", "DELETE"] {
        api.call(method, M1, &["If-None-Match: *"], "{}")
            .await
            .problem(412);
    }
    api.call("GET", M1, &["If-Match: \"1\""], "")
        .await
        .problem(412);
}

#[tokio::test]
async fn an_object_that_says_its_revision_is_not_written_over_a_newer_one() {
    let api = site().await;
    let mut read = api.get(M1).await.json();
    api.patch(M1, &json!({"params": {"theirs": 1}}))
        .await
        .expect(200);
    read["params"] = json!({"mine": 1});
    for attempt in ["PUT", "apply", "PATCH"] {
        let answer = match attempt {
            "PUT" => api.put(M1, &read).await,
            "PATCH" => api.patch(M1, &read).await,
            _ => api.apply(&json!([read])).await,
        };
        let (code, _) = answer.problem(412);
        assert_eq!(code, "stale", "{attempt}");
    }
    assert_eq!(api.get(M1).await.json()["params"], json!({"theirs": 1}));

    let mut read = api.get(M1).await.json();
    read["params"] = json!({"mine": 1});
    api.put(M1, &read).await.expect(200);
    // Two clients that each add 1 to a counter send the same.
    api.put(M1, &read).await.problem(412);
    api.patch(M1, &read).await.problem(412);
    api.apply(&json!([read])).await.problem(412);
    // Nothing is lost when it is gone, as in another cluster.
    api.delete(M1).await.expect(204);
    api.apply(&json!([read])).await.expect(200);
    assert_eq!(api.get(M1).await.json()["params"], json!({"mine": 1}));
    read["revision"] = json!("soon");
    api.put(M1, &read).await.problem(422);
}

#[tokio::test]
async fn an_edited_copy_is_written_once_even_if_the_result_would_be_the_same() {
    for way in ["apply", "PUT", "PATCH"] {
        let api = site().await;
        let objects = json!([
            {"kind": "param", "name": "pw", "secure": true, "default": "old"},
            {"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:50"], "params": {"pw": "old"}},
            {"kind": "profile", "name": "p", "params": {"pw": "old"}},
            {"kind": "user", "name": "ann", "password": "old password"},
        ]);
        api.apply(&objects).await.expect(200);
        let write = async |path: &str, copy: &Value| match way {
            "PUT" => api.put(path, copy).await,
            "PATCH" => api.patch(path, copy).await,
            _ => api.apply(&json!([copy])).await,
        };
        for (path, field) in [
            (M1, "/params/pw"),
            ("/api/v1/profiles/p", "/params/pw"),
            ("/api/v1/params/pw", "/default"),
            ("/api/v1/users/ann", "/password"),
        ] {
            let mut copy = api.get(path).await.expect(200).json();
            if path.ends_with("ann") {
                copy["password"] = Value::Null;
            }
            // Also one with names in it.
            *copy.pointer_mut(field).unwrap() = match field {
                "/password" => "new password".into(),
                _ => json!({"root": "new"}),
            };
            write(path, &copy).await.expect(200);
            let now = api.get(path).await.json();
            assert_ne!(now["revision"], copy["revision"], "{way} {path}");
            write(path, &copy).await.problem(412);
            assert_eq!(api.get(path).await.json(), now, "{way} {path}");
            // Another one is a change of what is newer.
            *copy.pointer_mut(field).unwrap() = "something else".into();
            assert_eq!(
                write(path, &copy).await.problem(412).0,
                "stale",
                "{way} {path}"
            );
        }
        // What the cluster adds need not be there.
        let mut copy = api.get(M1).await.json();
        copy.as_object_mut().unwrap().remove("uuid");
        write(M1, &copy).await.expect(200);
    }
}

#[tokio::test]
async fn no_condition_is_passed_over() {
    let api = site().await;
    let bundle = json!([{"kind": "machine", "name": "m1", "labels": {"a": "b"}}]).to_string();
    for (method, path, condition) in [
        ("POST", "/api/v1/apply", "If-None-Match: *"),
        ("POST", "/api/v1/uploads", "If-None-Match: *"),
        (
            "DELETE",
            M1,
            "If-Unmodified-Since: Mon, 01 Jan 2024 00:00:00 GMT",
        ),
        ("PATCH", M1, "If-Match: "),
        ("PATCH", M1, "If-None-Match: "),
    ] {
        let answer = api.call(method, path, &[condition], bundle.clone()).await;
        assert_eq!(answer.problem(400).0, "malformed", "{method} {condition}");
    }
    // In as many lines as somebody likes.
    let now = format!("If-None-Match: {}", tag(&api).await);
    for lines in [
        ["If-None-Match: \"x\"", &now],
        [&now, "If-None-Match: \"x\""],
    ] {
        api.call("PATCH", M1, &lines, "{}").await.problem(412);
        api.call("GET", M1, &lines, "").await.expect(304);
    }
    let now = format!("If-Match: {}", tag(&api).await);
    let lines = ["If-Match: \"x\"", &now];
    api.call("PATCH", M1, &lines, "{}").await.expect(200);
    // What only makes new objects keeps that condition by itself.
    let new = json!({"name": "m2", "macs": ["52:54:00:00:00:52"]}).to_string();
    let unless_there = ["If-None-Match: *"];
    api.call("POST", "/api/v1/machines", &unless_there, new)
        .await
        .expect(201);
}

#[tokio::test]
async fn of_many_who_lock_what_they_saw_unlocked_one_does() {
    let api = site().await;
    let free = tag(&api).await;
    let lock = format!("{M1}/lock");
    let attempts = (0..8).map(async |number| {
        let reason = json!({"reason": format!("mine, {number}")});
        conditional(&api, "PUT", &lock, &free, &reason).await.status
    });
    let answers = futures::future::join_all(attempts).await;
    let done = answers.iter().filter(|status| status.is_success());
    assert_eq!(done.count(), 1, "{answers:?}");
}
