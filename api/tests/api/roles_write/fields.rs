//! Fields that the writer may not read.

use serde_json::{Value, json};

use super::{NONE, silent, verdict, ways};
use crate::common::Api;

const UNREADABLE: &[&str] = &["payroll", "52:54:00", "purpose", "slot"];

/// A site, and a user who has nothing but `params.motd` and `options` of machines.
async fn site() -> (Api, String) {
    let api = Api::with_machines(1).await;
    api.change(
        "m1",
        json!({"description": "payroll", "params": {"purpose": "payroll", "secret": "s"}}),
    )
    .await;
    let rules =
        json!([{"verbs": ["write"], "kinds": ["machines"], "fields": ["params.motd", "options"]}]);
    let user = api.service_account("motd", rules).await;
    (api, user)
}

#[tokio::test]
async fn they_are_in_no_answer_and_stay_as_they_are() {
    let (api, user) = site().await;
    let before = api.get("/api/v1/machines/m1").await.json();
    for (request, body) in ["/dry-run", ""]
        .into_iter()
        .flat_map(|it| ways("m1", &json!({"params": {"motd": "a"}}), it))
    {
        let answer = api.by(&user, &request, body).await;
        assert_eq!(verdict(&answer), "allowed", "{request}: {}", answer.text);
        silent(answer, 200, UNREADABLE);
    }
    let read = api.by(&user, "GET /machines/m1", NONE).await;
    let (tag, mut edited) = (format!("if-match: {}", read.header("etag")), read.json());
    silent(read, 200, UNREADABLE);
    edited["params"]["motd"] = "b".into();
    silent(
        api.call(
            "PUT",
            "/api/v1/machines/m1",
            &[&user, &tag],
            edited.to_string(),
        )
        .await,
        200,
        UNREADABLE,
    );

    let whole = api.get("/api/v1/machines/m1").await;
    assert_ne!(
        whole.header("etag"),
        api.by(&user, "GET /machines/m1", NONE).await.header("etag")
    );
    let after = whole.json();
    assert_eq!(
        after["params"],
        json!({"motd": "b", "purpose": "payroll", "secret": "<secure>"})
    );
    for field in ["description", "macs", "labels", "uuid"] {
        assert_eq!(after[field], before[field], "{field}");
    }
    for part in ["install", "report", "timeline"] {
        api.by(&user, &format!("GET /machines/m1/{part}"), NONE)
            .await
            .expect(403);
    }
    api.put("/api/v1/machines/m1/lock", &json!({"reason": "payroll"}))
        .await
        .expect(200);
    silent(
        api.by(
            &user,
            "PATCH /machines/m1",
            json!({"params": {"motd": "c"}}),
        )
        .await,
        423,
        UNREADABLE,
    );
}

#[tokio::test]
async fn a_right_guess_gets_the_answer_of_a_wrong_one() {
    let (api, user) = site().await;
    let operate = async |operation: Value| {
        let headers = [user.as_str(), "content-type: application/json-patch+json"];
        api.call(
            "PATCH",
            "/api/v1/machines/m1",
            &headers,
            json!([operation]).to_string(),
        )
        .await
    };
    for (guess, slot) in [("payroll", "1"), ("other", "2")] {
        let condition = format!("description={guess}");
        let mut requests = [
            json!({"description": guess}),
            json!({"params": {"purpose": guess}}),
        ]
        .map(|it| ways("m1", &it, ""))
        .concat();
        requests.extend(
            [
                ("PUT /machines/m1", json!({"description": guess})),
                ("PATCH /machines/m1/labels", json!({"slot": slot})),
                (
                    "POST /bulk/machines/label",
                    json!({"select": {"keys": ["m1"]}, "labels": {"slot": slot}}),
                ),
                (
                    "POST /bulk/machines/patch",
                    json!({"select": {"keys": ["m1"], "where": condition}, "patch": {}}),
                ),
                (
                    "POST /apply",
                    json!([{"kind": "machine", "name": "m1", "if": {"where": condition}}]),
                ),
            ]
            .map(|(request, body)| (request.to_owned(), body)),
        );
        for (request, body) in requests {
            assert_eq!(
                verdict(&api.by(&user, &request, body).await),
                "forbidden",
                "{request} {guess}"
            );
        }
        operate(json!({"op": "test", "path": "/description", "value": guess}))
            .await
            .expect(422);
        operate(json!({"op": "add", "path": "/description", "value": guess}))
            .await
            .expect(403);
        let probe =
            format!("{{% if params.purpose == '{guess}' %}}{{{{ params.nothing }}}}{{% endif %}}x");
        api.by(
            &user,
            "PATCH /dry-run/machines/m1",
            json!({"options": {"15": probe}}),
        )
        .await
        .expect(200);
    }
    operate(json!({"op": "copy", "from": "/params/purpose", "path": "/params/motd"}))
        .await
        .expect(422);
    operate(json!({"op": "add", "path": "/params/motd", "value": "a"}))
        .await
        .expect(200);
}
