//! Only who may read a secret learns from a write whether it has some value.

use serde_json::{Value, json};

use super::{NONE, rule, ways};
use crate::common::Api;
use crate::common::rack::{mac, machine};

/// Requests that compare the secret of `m1` with a guess.
fn guesses(guess: &str) -> Vec<(String, Value)> {
    let params = json!({"secret": guess});
    let probe =
        format!("{{% if params.secret == '{guess}' %}}{{{{ params.nothing }}}}{{% endif %}}");
    let others = [
        (
            "PATCH /dry-run/machines/m1",
            json!({"revision": 1, "params": params}),
        ),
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
