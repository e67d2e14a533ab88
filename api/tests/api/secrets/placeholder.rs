//! A person who edits a hidden secret does not replace it by a text with the placeholder in it.

use serde_json::json;

use super::{M1, machine, rendered};
use crate::common::Api;

const TYPED: &str = "<secure>typed-behind";

async fn with_secret() -> Api {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "param", "name": "pw", "secure": true},
        {"kind": "workflow", "name": "ask", "steps": [{"approve": "Sure?"}]},
        {"kind": "user", "name": "eve", "roles": ["viewer"], "password": "correct horse"},
    ]);
    api.apply(&objects).await.expect(200);
    api.put(M1, &machine(json!({"pw": "s3cret"})))
        .await
        .expect(201);
    api
}

#[tokio::test]
async fn a_new_secret_with_the_placeholder_is_refused_by_every_way_in() {
    let api = with_secret().await;
    let bmc = json!({"address": "10.0.0.9", "user": "root", "password": TYPED});
    let webhook =
        json!({"url": "https://hooks.example/a", "secret": "s3cret", "headers": {"X-Key": TYPED}});
    let job = json!({"run": "ask", "machines": ["m1"], "params": {"pw": TYPED}});
    let password = json!({"password": TYPED});
    let answers = [
        api.put(M1, &machine(json!({"pw": TYPED}))).await,
        api.patch(
            M1,
            &json!({"params": {"pw": {"keys": ["new", "<secure>"]}}}),
        )
        .await,
        api.patch(M1, &json!({"bmc": bmc})).await,
        api.patch("/api/v1/params/pw", &json!({"default": TYPED}))
            .await,
        api.put("/api/v1/webhooks/w", &webhook).await,
        api.post("/api/v1/jobs", &job).await,
        api.patch("/api/v1/users/eve", &password).await,
        api.put("/api/v1/users/eve/password", &password).await,
    ];
    for (number, answer) in answers.into_iter().enumerate() {
        let (_, detail) = answer.problem(422);
        assert!(detail.contains("contains `<secure>`"), "{number}: {detail}");
        assert!(!detail.contains("typed-behind"), "{number}: {detail}");
    }
    assert_eq!(rendered(&api, "{{ params.pw }}").await, "s3cret");
}

#[tokio::test]
async fn an_element_of_xml_is_no_placeholder() {
    let api = with_secret().await;
    let xml = "<cookie-config><secure>true</secure></cookie-config>";
    api.put(M1, &machine(json!({"pw": xml}))).await.expect(200);
    assert_eq!(rendered(&api, "{{ params.pw }}").await, xml);
}

#[tokio::test]
async fn a_stored_value_with_the_placeholder_can_still_become_a_secret() {
    let api = Api::new().await;
    api.put(M1, &machine(json!({"note": TYPED})))
        .await
        .expect(201);
    let secure = json!({"name": "note", "secure": true});
    api.post("/api/v1/params", &secure).await.expect(201);

    let stored = api.get(M1).await.expect(200).json();
    assert_eq!(stored["params"]["note"], "<secure>");
    api.put(M1, &machine(json!({"note": TYPED})))
        .await
        .expect(200);
    assert_eq!(rendered(&api, "{{ params.note }}").await, TYPED);
}
