//! Secrets do not go back in time.

use super::*;

#[tokio::test]
async fn secrets_are_not_in_the_history_and_do_not_go_back() {
    let api = site().await;
    // These become secrets only later.
    let first = change(
        &api,
        M1,
        json!({"params": {"kept": "hunter-1", "gone": "hunter-2"}}),
    )
    .await;
    let params =
        ["kept", "gone", "added"].map(|it| json!({"kind": "param", "name": it, "secure": true}));
    api.apply(&json!(params)).await.expect(200);
    change(&api, M1, json!({"description": "x", "params": {"kept": "hunter-3", "gone": null, "added": "hunter-4"}})).await;
    let dry = api
        .post("/api/v1/dry-run/revert/machines/m1", &json!({"to": first}))
        .await
        .expect(200)
        .json();
    let reverted = revert(&api, M1, &first).await.expect(200).json();
    warns(&dry, "params.gone");
    warns(&reverted, "params.gone");
    assert_eq!(
        column(&read(&api, "machines/m1/secrets").await, "/value"),
        json!(["hunter-4", "hunter-3"])
    );
    for shown in [dry, reverted, history(&api, M1).await] {
        assert!(!shown.to_string().contains("hunter"), "{shown}");
    }
    let back = delete_and_undelete(&api, M1).await.expect(201).json();
    assert_eq!(back["params"], json!({}));
    warns(&back, "params.kept");

    let first = change(&api, "params/kept", json!({"default": "hunter-5"})).await;
    change(
        &api,
        "params/kept",
        json!({"default": "hunter-6", "description": "x"}),
    )
    .await;
    revert(&api, "params/kept", &first).await.expect(200);
    assert_eq!(
        column(&read(&api, "machines/m1/secrets").await, "/value"),
        json!(["hunter-6"])
    );
    warns(
        &delete_and_undelete(&api, "params/kept")
            .await
            .expect(201)
            .json(),
        "`default`",
    );
}

#[tokio::test]
async fn old_passwords_and_tokens_stay_dead() {
    use base64::prelude::{BASE64_STANDARD, Engine as _};
    let api = Api::new().await;
    let passwords = ["the first long password", "the second long password"];
    let user = json!({"password": passwords[0], "roles": ["viewer"]});
    let first = api.put("/api/v1/users/ann", &user).await.expect(201).json();
    change(
        &api,
        "users/ann",
        json!({"password": passwords[1], "roles": []}),
    )
    .await;
    revert(&api, "users/ann", &first["revision"])
        .await
        .expect(200);
    let [old, new] = passwords.map(|it| {
        format!(
            "authorization: Basic {}",
            BASE64_STANDARD.encode(format!("ann:{it}"))
        )
    });
    let token = api.token("ann").await;
    for (header, status) in [(&new, 200), (&token, 200), (&old, 401)] {
        api.by(header, "GET /machines", Value::Null)
            .await
            .expect(status);
    }
    warns(
        &delete_and_undelete(&api, "users/ann")
            .await
            .expect(201)
            .json(),
        "muster users passwd ann",
    );
    for header in [&token, &new] {
        api.by(header, "GET /machines", Value::Null)
            .await
            .expect(401);
    }
    assert!(
        !history(&api, "users/ann")
            .await
            .to_string()
            .contains("argon2")
    );
}

#[tokio::test]
async fn the_secret_of_a_webhook_never_goes_to_an_earlier_url() {
    let (api, secret) = (Api::new().await, "a-long-secret-for-the-hook");
    let hook = |path: &str| json!({"url": format!("http://localhost:9/{path}"), "secret": secret});
    let first = api
        .put("/api/v1/webhooks/w", &hook("old"))
        .await
        .expect(201)
        .json()["revision"]
        .take();
    let moved = change(&api, "webhooks/w", hook("new")).await;
    change(&api, "webhooks/w", json!({"description": "x"})).await;
    revert(&api, "webhooks/w", &moved).await.expect(200);
    revert(&api, "webhooks/w", &first).await.problem(422);
    let again = api
        .post(
            "/api/v1/revert/webhooks/w",
            &json!({"to": first, "secret": secret}),
        )
        .await;
    assert_eq!(again.expect(200).json()["url"], "http://localhost:9/old");
    assert!(
        !history(&api, "webhooks/w")
            .await
            .to_string()
            .contains(secret)
    );
}
