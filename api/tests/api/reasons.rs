//! Programs tell problems apart by fields.

use serde_json::{Value, json};

use crate::common::Api;

fn detail(problem: &Value) -> &str {
    problem["detail"].as_str().unwrap()
}

#[tokio::test]
async fn what_an_object_lacks_has_a_reason() {
    let api = Api::new().await;
    for (object, reason, words) in [
        (
            json!({"kind": "subnet", "name": "lab"}),
            "missing_field",
            "is missing",
        ),
        (
            json!({"kind": "user", "name": "ann", "password": "<secure>"}),
            "missing_secret",
            "is missing",
        ),
        (
            json!({"kind": "profile", "name": "p", "params": {"key": "<secure>"}}),
            "missing_secret",
            "<secure>",
        ),
    ] {
        let refusal = api.apply(&json!([object])).await.expect(422).json();
        let problem = &refusal["problems"][0];
        assert_eq!(problem["reason"], reason, "{refusal}");
        assert!(detail(problem).contains(words), "{refusal}");
    }
}

#[tokio::test]
async fn an_unknown_task_has_a_reason() {
    let api = Api::new().await;
    let machine = json!([{"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:01"]}]);
    api.apply(&machine).await.expect(200);
    let job = json!({"run": "nothing", "machines": ["m1"]});
    let problem = api.post("/api/v1/jobs", &job).await.expect(404).json();
    assert_eq!(problem["reason"], "unknown_task");
    assert!(detail(&problem).starts_with("no task"), "{problem}");
}

#[tokio::test]
async fn a_stored_value_that_a_pattern_no_longer_matches_still_applies_and_renders() {
    let api = Api::new().await;
    let machine = |owner: &str, description: &str| {
        json!([{"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:01"], "description": description,
            "params": {"owner": owner}}])
    };
    api.apply(&machine("jürgen", "old")).await.expect(200);
    let param = json!([
        {"kind": "param", "name": "owner", "schema": {"pattern": r"^(?!-)\w+$"}},
        {"kind": "template", "name": "motd", "contents": "{{ params.owner }}"},
    ]);
    api.post("/api/v1/apply?force=true", &param)
        .await
        .expect(200);

    api.apply(&param).await.expect(200);
    api.apply(&machine("jürgen", "new")).await.expect(200);
    let rendered = api.get("/api/v1/machines/m1/render?template=motd").await;
    assert_eq!(rendered.expect(200).text, "jürgen");
    api.apply(&machine("jörg", "new")).await.expect(422);
}

#[tokio::test]
async fn a_schema_that_does_not_fit_names_its_param() {
    let api = Api::new().await;
    let profile = json!([{"kind": "profile", "name": "p", "params": {"size": "large"}}]);
    api.apply(&profile).await.expect(200);
    let param = json!([{"kind": "param", "name": "size", "schema": {"type": "integer"}}]);
    let problem = api.apply(&param).await.expect(422).json();
    assert_eq!(problem["params"], json!(["size"]));
    assert!(
        detail(&problem).contains("`size` does not fit the values"),
        "{problem}"
    );
}
