//! What is left out of a user or a role never gives more than was meant.

use serde_json::{Value, json};

use crate::common::Api;

const JOE: &str = "/api/v1/users/joe";

#[tokio::test]
async fn only_a_new_user_with_roles_and_no_password_is_a_service_account() {
    let api = Api::new().await;
    let people = [
        json!({"password": ""}),
        json!({"password": "<secure>"}),
        json!({"robot": false}),
        json!({}),
    ];
    for person in &people {
        let (_, detail) = api.put(JOE, person).await.problem(422);
        assert!(
            detail.contains("password: is missing"),
            "{person}: {detail}"
        );
    }
    assert_eq!(
        api.put(JOE, &json!({"roles": []})).await.expect(201).json()["robot"],
        true
    );
    let stored = api
        .put(JOE, &json!({"password": "long enough"}))
        .await
        .expect(200)
        .json();
    assert_eq!(stored["robot"], false);
    for same in people.iter().chain([&stored]) {
        assert_eq!(
            api.put(JOE, same).await.expect(200).json(),
            stored,
            "{same}"
        );
    }
}

#[tokio::test]
async fn an_empty_or_misspelled_limit_of_a_rule_is_refused() {
    const ROLE: &str = "/api/v1/roles/r";
    let api = Api::new().await;
    let role = |field: &str, value: &Value| {
        let mut rule = json!({"verbs": "read, write", "kinds": "machines"});
        rule[field] = value.clone();
        json!({"kind": "role", "name": "r", "rules": [rule]})
    };
    let stored = api
        .put(ROLE, &role("selector", &json!("rack=r1, row = a")))
        .await
        .expect(201)
        .json();
    assert_eq!(
        stored["rules"],
        json!([{"verbs": ["read", "write"], "kinds": ["machines"], "selector": {"rack": "r1", "row": "a"}}])
    );
    let mut cases = vec![
        (
            "selector",
            json!({"rack": null, "row": "a"}),
            "selector.rack",
        ),
        ("selector", json!("rack=,row=a"), "exact values"),
        ("selector", json!("rack!=r1"), "exact values"),
        ("selector", json!("rack=r1,rack=r2"), "twice"),
        ("Selector", json!(null), "is empty"),
        ("kinds", json!("machnes"), "did you mean `machines`?"),
        ("kinds", json!("tokens"), "belong to `users`"),
        ("fields", json!("lables.*"), "did you mean `labels`?"),
    ];
    for field in ["selector", "names", "fields"] {
        cases.extend(
            [json!(null), json!(" "), json!([]), json!([null]), json!({})]
                .map(|empty| (field, empty, field)),
        );
    }
    for (field, value, said) in cases {
        let wrong = role(field, &value);
        for answer in [
            api.put(ROLE, &wrong).await,
            api.patch(ROLE, &wrong).await,
            api.apply(&json!([wrong])).await,
        ] {
            assert!(
                answer.status == 422 && answer.text.contains(said),
                "{wrong}: {}",
                answer.text
            );
        }
    }
}
