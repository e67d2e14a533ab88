//! Only who may read a secret learns from a write whether it has some value.

use muster_storage::Command;
use muster_storage::command::PutMode;
use serde_json::{Value, json};

use super::{NONE, rule, verdict, ways};
use crate::common::Api;
use crate::common::rack::{column, mac, machine};

/// Requests that compare the secret of `m1` with a guess.
fn guesses(guess: &str) -> Vec<(String, Value)> {
    let params = json!({"secret": guess});
    let probe =
        format!("{{% if params.secret == '{guess}' %}}{{{{ params.nothing }}}}{{% endif %}}");
    let others = [
        (
            "POST /dry-run/sets/other/apply",
            json!([{"kind": "machine", "name": "m1", "params": params}]),
        ),
        (
            "PATCH /dry-run/params/secret",
            json!({"schema": {"const": guess}}),
        ),
        ("PATCH /dry-run/templates/file", json!({"contents": probe})),
    ];
    let others = others.map(|(request, body)| (request.to_owned(), body));
    ways(
        "m1",
        &json!({"macs": [mac(1)], "params": params}),
        "/dry-run",
    )
    .into_iter()
    .chain(others)
    .collect()
}

#[tokio::test]
async fn a_guess_is_confirmed_only_with_the_permission_to_secrets() {
    let api = Api::with_machines(1).await;
    let mut own = machine(1);
    own["params"] = json!({"secret": "hunter2"});
    own["bootenv"] = "live".into();
    let live = json!({"kind": "bootenv", "name": "live", "kernel": "vmlinuz", "files": [{"path": "a", "template": "file"}]});
    api.apply(&json!([own, live, {"kind": "template", "name": "file", "contents": "{{ params.secret }}"}])).await.expect(200);
    for (verb, can_tell) in [("render", false), ("secrets", true)] {
        let user = api
            .service_account(verb, json!([rule("write", &["*"]), rule(verb, &["*"])]))
            .await;
        let answer = async |(request, body): (String, Value), guess: &str| {
            let mut answer = api.by(&user, &request, body).await.json();
            answer["revision"] = NONE;
            answer.to_string().replace(guess, "GUESS")
        };
        for (right, wrong) in guesses("hunter2").into_iter().zip(guesses("hunter3")) {
            let request = right.0.clone();
            let (right, wrong) = (
                answer(right, "hunter2").await,
                answer(wrong, "hunter3").await,
            );
            assert_eq!(
                right != wrong,
                can_tell,
                "{verb} {request}:\n{right}\n{wrong}"
            );
        }
    }
}

#[tokio::test]
async fn a_dry_run_confirms_no_guess_of_a_secret_in_plain_text() {
    for (param, value) in [
        ("user-data", "#!/bin/GUESS"),
        ("repo", "http://ana:GUESS@git/a"),
    ] {
        let api = Api::with_machines(1).await;
        let changes = |guess: &str| json!({"macs": [mac(1)], "params": {param: value.replace("GUESS", guess)}});
        // No request stores user data like this any more.
        let mut stored = changes("hunter2");
        stored["name"] = "m1".into();
        let object = serde_json::from_value(json!({"machine": stored})).unwrap();
        let mode = PutMode::Apply;
        api.propose(Command::Put { object, mode }).await;
        let requests = |guess: &str| {
            let put = ("PUT /dry-run/machines/m1".to_owned(), changes(guess));
            ways("m1", &changes(guess), "/dry-run")
                .into_iter()
                .chain([put])
        };
        for (verb, can_tell) in [("render", false), ("secrets", true)] {
            let user = api
                .service_account(verb, json!([rule("write", &["*"]), rule(verb, &["*"])]))
                .await;
            let answer = async |(request, body): (String, Value)| {
                let mut answer = api.by(&user, &request, body).await.expect(200).json();
                answer["revision"] = NONE;
                answer
            };
            for (right, wrong) in requests("hunter2").zip(requests("hunter3")) {
                let request = right.0.clone();
                let (right, wrong) = (answer(right).await, answer(wrong).await);
                assert_eq!(
                    right != wrong,
                    can_tell,
                    "{verb} {request}:\n{right}\n{wrong}"
                );
            }
        }
    }
}

/// A site file that gives `m1` this secret.
fn file(param: &str, value: &str) -> Value {
    let mut own = machine(1);
    own["params"] = json!({param: value});
    json!([own])
}

/// The service account has applied the secret `#!right`, and may not read it.
async fn applied(param: &str) -> (Api, String) {
    let api = Api::with_machines(1).await;
    let writer = api
        .service_account("ci", json!([rule("write", &["*"])]))
        .await;
    api.by(&writer, "POST /apply", file(param, "#!right"))
        .await
        .expect(200);
    (api, writer)
}

#[tokio::test]
async fn an_unchanged_apply_writes_nothing_and_a_wrong_guess_replaces_the_secret() {
    for param in ["secret", "user-data"] {
        let (api, writer) = applied(param).await;
        let result = async |request: &str, guess: &str| {
            let answer = api.by(&writer, request, file(param, guess)).await;
            column(&answer.expect(200).json(), "result")
        };
        let revision = async || api.get("/api/v1/machines/m1").await.json()["revision"].clone();
        for guess in ["#!right", "#!wrong"] {
            assert_eq!(
                result("POST /dry-run/apply", guess).await,
                "changed",
                "{param}"
            );
        }
        let before = revision().await;
        assert_eq!(
            result("POST /apply", "#!right").await,
            "unchanged",
            "{param}"
        );
        assert_eq!(revision().await, before, "{param}");
        assert_eq!(result("POST /apply", "#!wrong").await, "changed", "{param}");
        assert_eq!(result("POST /apply", "#!right").await, "changed", "{param}");
    }
}

#[tokio::test]
async fn an_apply_that_cannot_replace_a_secret_does_not_confirm_a_guess() {
    for param in ["secret", "user-data"] {
        let (api, writer) = applied(param).await;
        api.lock("m1").await;
        for guess in ["#!right", "#!wrong"] {
            let answer = api.by(&writer, "POST /apply", file(param, guess)).await;
            let (_, detail) = answer.problem(423);
            assert!(detail.contains("locked"), "{param} {guess}: {detail}");
        }
    }
}

#[tokio::test]
async fn a_refused_write_confirms_no_guess_of_a_secret_in_plain_text() {
    for (param, value) in [
        ("user-data", "#!/bin/GUESS"),
        ("repo", "http://ana:GUESS@git/a"),
    ] {
        let api = Api::with_machines(1).await;
        let changes = |guess: &str| json!({"macs": [mac(1)], "params": {param: value.replace("GUESS", guess)}});
        let mut stored = changes("hunter2");
        stored["name"] = "m1".into();
        let object = serde_json::from_value(json!({"machine": stored})).unwrap();
        let mode = PutMode::Apply;
        api.propose(Command::Put { object, mode }).await;
        api.lock("m1").await;
        let writer = api
            .service_account("ci", json!([rule("write", &["*"])]))
            .await;
        for guess in ["hunter2", "hunter3"] {
            let put = ("PUT /machines/m1".to_owned(), changes(guess));
            for (request, body) in ways("m1", &changes(guess), "").into_iter().chain([put]) {
                let answer = api.by(&writer, &request, body).await;
                assert_eq!(verdict(&answer), "locked", "{request} {param} {guess}");
            }
            let [_, (_, objects), _] = ways("m1", &changes(guess), "");
            let answer = api
                .by(&writer, "POST /apply?skip_protected=true", objects)
                .await;
            assert_ne!(verdict(&answer), "allowed", "{param} {guess}");
        }
    }
}

/// The path of an object that has user data in plain text outside of its params, and its kind and fields.
fn outside_params(user_data: &Value) -> [(&'static str, &'static str, Value); 3] {
    let plain = json!({"approve": "Sure?"});
    let step = json!({"approve": "Sure?", "params": {"user-data": user_data}});
    let param = json!({"name": "user-data", "default": user_data});
    let steps = json!({"name": "w", "steps": [plain, step]});
    let always = json!({"name": "w", "steps": [plain], "always": [{"reboot": true, "params": step["params"]}]});
    [
        ("params/user-data", "param", param),
        ("workflows/w", "workflow", steps),
        ("workflows/w", "workflow", always),
    ]
}

/// Stores such an object as 0.8.0 did. Also returns the token of a writer who may not read it.
async fn with_old(kind: &str, fields: &Value) -> (Api, String) {
    let api = Api::new().await;
    let object = serde_json::from_value(json!({kind: fields})).unwrap();
    let mode = PutMode::Apply;
    api.propose(Command::Put { object, mode }).await;
    let rules = json!([rule("write", &["*", "workflows"])]);
    let writer = api.service_account("ci", rules).await;
    (api, writer)
}

fn site_file(kind: &str, fields: &Value) -> Value {
    let mut object = fields.clone();
    object["kind"] = kind.into();
    json!([object])
}

#[tokio::test]
async fn a_dry_run_confirms_no_guess_of_user_data_in_a_default_or_a_step() {
    for [right, wrong] in [
        ["#!/bin/hunter2", "#!/bin/hunter3"].map(Value::from),
        ["hunter2", "hunter3"].map(|it| json!({"password": it})),
    ] {
        let pairs = outside_params(&right)
            .into_iter()
            .zip(outside_params(&wrong));
        for ((path, kind, right), (_, _, wrong)) in pairs {
            let (api, writer) = with_old(kind, &right).await;
            let answers = async |fields: &Value| {
                let mut all = Vec::new();
                for (request, body) in [
                    (format!("PUT /dry-run/{path}"), fields.clone()),
                    (format!("PATCH /dry-run/{path}"), fields.clone()),
                    ("POST /dry-run/apply".to_owned(), site_file(kind, fields)),
                ] {
                    let mut answer = api.by(&writer, &request, body).await.expect(200).json();
                    assert_eq!(column(&answer, "result"), "changed", "{request} {fields}");
                    answer["revision"] = NONE;
                    all.push(answer);
                }
                all
            };
            assert_eq!(answers(&right).await, answers(&wrong).await, "{path}");
        }
    }
}

#[tokio::test]
async fn an_unchanged_default_or_step_applies_and_a_wrong_guess_replaces_its_user_data() {
    let [right, wrong] = ["#!right", "#!wrong"].map(|it| outside_params(&it.into()));
    for ((_, kind, right), (_, _, wrong)) in right.into_iter().zip(wrong) {
        let (api, writer) = with_old(kind, &right).await;
        for (fields, result) in [
            (&right, "unchanged"),
            (&wrong, "changed"),
            (&right, "changed"),
        ] {
            let answer = api
                .by(&writer, "POST /apply", site_file(kind, fields))
                .await;
            assert_eq!(
                column(&answer.expect(200).json(), "result"),
                result,
                "{fields}"
            );
        }
    }
}

#[tokio::test]
async fn a_step_gets_no_more_user_data_and_does_not_lose_what_is_hidden() {
    let step = |user_data: &str| json!({"approve": "Sure?", "params": {"user-data": user_data}});
    let old = json!({"name": "w", "steps": [step("#!right")]});
    let (api, writer) = with_old("workflow", &old).await;
    for steps in [
        json!([step("#!right"), step("#!right")]),
        json!([step("#!wrong"), step("#!wrong")]),
        json!([{"approve": "First?"}, step("<secure>")]),
    ] {
        let answer = api
            .by(&writer, "PATCH /workflows/w", json!({"steps": steps}))
            .await;
        answer.problem(422);
    }
}

#[tokio::test]
async fn a_schema_confirms_no_guess_of_a_default_that_stays() {
    for (name, value) in [
        ("user-data", "#!/bin/GUESS"),
        ("repo", "http://ana:GUESS@git/a"),
    ] {
        let old = json!({"name": name, "default": value.replace("GUESS", "hunter2")});
        let (api, writer) = with_old("param", &old).await;
        for guess in ["hunter2", "hunter3"] {
            let request = format!("PATCH /dry-run/params/{name}");
            let changes = json!({"schema": {"pattern": guess}});
            api.by(&writer, &request, changes).await.expect(200);
        }
    }
}

#[tokio::test]
async fn the_problems_of_an_object_confirm_no_guess_in_a_schema() {
    let old = json!({"name": "p", "params": {"repo": "http://ana:hunter2@git/a"}});
    let (api, writer) = with_old("profile", &old).await;
    for guess in ["hunter2", "hunter3"] {
        let param = json!({"name": "repo", "schema": {"pattern": guess}});
        let declared = api.by(&writer, "POST /apply", site_file("param", &param));
        declared.await.expect(200);
        let shown = api.by(&writer, "GET /profiles/p", NONE).await;
        assert_eq!(shown.expect(200).json()["available"], true, "{guess}");
    }
}

#[tokio::test]
async fn the_dry_run_of_a_content_pack_confirms_no_guess() {
    let pack = |password: &str| {
        let repo = json!({"name": "repo", "default": format!("http://ana:{password}@git/a")});
        json!({"content": [{"name": "ours", "version": "1.0.0", "declares": [repo]}]})
    };
    let api = Api::new().await;
    let installed = api.post("/api/v1/apply/content", &pack("hunter2")).await;
    installed.expect(200);
    let rules = json!([rule("write", &["*"])]);
    let writer = api.service_account("ci", rules).await;
    let answer = async |guess| {
        let answer = api.by(&writer, "POST /dry-run/apply/content", pack(guess));
        answer.await.expect(200).json()["items"].take()
    };
    assert_eq!(answer("hunter2").await, answer("hunter3").await);
}
