//! A password in a URL is stored in plain text, and only the permission `secrets` shows it.

use serde_json::{Value, json};

use super::{M1, rendered};
use crate::common::Api;
use crate::common::rack::column;

const URL: &str = "http://ana:hunter2@mirror/a";
const SHOWN: &str = "http://ana:<secure>@mirror/a";

/// The header of a user who may write and render, but not read secrets.
async fn site() -> (Api, String) {
    let api = Api::with_machines(1).await;
    let params = json!({"repo": URL, "own-proxy": "ana:hunter2@proxy:3128"});
    api.change("m1", json!({"description": URL, "params": params}))
        .await;
    let contents = format!("curl {URL} {{{{ params.repo | upper }}}}");
    api.put("/api/v1/templates/own", &json!({"contents": contents}))
        .await
        .expect(201);
    let rules = json!([{"verbs": ["write", "render"], "kinds": ["*"]}]);
    let user = api.service_account("ben", rules).await;
    (api, user)
}

#[tokio::test]
async fn no_answer_has_it_without_the_permission() {
    let (api, user) = site().await;
    for (path, is_shown_to_admin) in [
        ("/machines", true),
        ("/machines/m1", true),
        ("/machines/m1/params", true),
        ("/machines/m1/render?template=own", true),
        ("/search/machines?fields=params.repo", true),
        ("/search/machines?fields=description", true),
        ("/templates/own", true),
        ("/hosts", true),
        ("/history/machines/m1", false),
        ("/events", false),
        ("/audit", false),
    ] {
        let answer = api.by(&user, &format!("GET {path}"), Value::Null).await;
        let text = answer.expect(200).text.to_lowercase();
        assert!(!text.contains("hunter2"), "{path}: {text}");
        if is_shown_to_admin {
            let whole = api.get(&format!("/api/v1{path}")).await.expect(200).text;
            assert!(whole.contains("hunter2"), "{path}: {whole}");
        }
    }
}

#[tokio::test]
async fn a_selector_does_not_match_it() {
    let (api, user) = site().await;
    for field in ["params.repo", "description"] {
        assert_eq!(api.names(&format!("{field}~*hunter*")).await, "m1");
        for (pattern, found) in [("*hunter*", ""), ("*mirror*", "m1")] {
            let request = format!("GET /search/machines?where={field}~{pattern}");
            let answer = api.by(&user, &request, Value::Null).await.expect(200);
            assert_eq!(column(&answer.json(), "name"), found, "{request}");
        }
    }
}

#[tokio::test]
async fn an_edit_neither_loses_nor_moves_it() {
    let (api, user) = site().await;
    let read = api.by(&user, "GET /machines/m1", Value::Null).await;
    let mut machine = read.expect(200).json();
    assert_eq!(machine["params"]["repo"], SHOWN);
    machine["labels"]["row"] = "a".into();
    let written = api.by(&user, "PUT /machines/m1", machine).await;
    let mut machine = written.expect(200).json();
    assert_eq!(rendered(&api, "{{ params.repo }}").await, URL);

    machine["params"]["repo"] = SHOWN.replace("mirror", "other").into();
    api.by(&user, "PUT /machines/m1", machine)
        .await
        .problem(422);
    let copy = json!([{"op": "copy", "from": "/params/own-proxy", "path": "/params/note"}]);
    let headers = [user.as_str(), "content-type: application/json-patch+json"];
    let copied = api.call("PATCH", M1, &headers, copy.to_string()).await;
    let text = copied.expect(200).text;
    assert!(!text.contains("hunter2"), "{text}");
    let proxy = rendered(&api, r#"{{ params["own-proxy"] }}"#).await;
    assert_eq!(proxy, "ana:hunter2@proxy:3128");
}
