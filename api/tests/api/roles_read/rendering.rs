//! Rendered texts, params and secrets have only what their reader may read. Reads of secrets are recorded.

use serde_json::{Value, json};

use super::{User, rack, rule};
use crate::common::rack::column;
use crate::common::{Api, RouterAnswer};

const RENDER: &str = "/machines/m1/render?template=";

/// Machine `m1` has a secret of its own, one from a profile, and one by default.
async fn site() -> Api {
    let api = Api::with_machines(1).await;
    let objects = json!([
        {"kind": "param", "name": "shared", "secure": true},
        {"kind": "param", "name": "login", "secure": true, "default": {"user": "s3cret-user", "s3cret-key": 1},
            "schema": {"type": "object", "properties": {"user": {"type": "string"}}}},
        {"kind": "profile", "name": "p", "params": {"shared": "s3cret-shared", "color": "private"}},
        {"kind": "template", "name": "all", "contents": "{{ params | json }}"},
        {"kind": "template", "name": "inner", "contents": "private"},
        {"kind": "template", "name": "a-include", "contents": "{% include 'inner' %}"},
        {"kind": "template", "name": "a-hook", "contents": "{{ render(template='in' ~ 'ner') }}"},
    ]);
    api.apply(&objects).await.expect(200);
    api.change(
        "m1",
        json!({"profiles": ["p"], "params": {"secret": "s3cret-own"}}),
    )
    .await;
    api
}

async fn draft(user: &User<'_>, contents: &str) -> RouterAnswer {
    user.api
        .by(
            &user.header,
            &format!("POST {RENDER}draft"),
            json!({"contents": contents}),
        )
        .await
}

async fn recorded(api: &Api) -> Value {
    api.get("/api/v1/audit?kind=secret&outcome=done&order=oldest")
        .await
        .expect(200)
        .json()
}

#[tokio::test]
async fn a_template_cannot_tell_anything_about_a_secret_that_may_not_be_read() {
    let api = site().await;
    let operator = User::with_role(&api, "operator").await;
    for (contents, text) in [
        (
            "{{ params.secret }} {{ params.shared | upper }}",
            "<secure> <SECURE>",
        ),
        (
            "{{ params.secret == 's3cret-own' }} {{ params.secret | length }}",
            "false 8",
        ),
        ("{{ params.login | json }}", r#"{"user":"<secure>"}"#),
        ("{{ machine.token }}", "<token>"),
    ] {
        assert_eq!(draft(&operator, contents).await.expect(200).text, text);
    }
    assert!(
        !draft(&operator, "{{ params.secret | int }}")
            .await
            .expect(422)
            .text
            .contains("s3cret")
    );
    operator.get("/machines/m1/secrets").await.expect(403);
    assert_eq!(recorded(&api).await["items"], json!([]));
}

#[tokio::test]
async fn hidden_templates_and_profiles_are_not_rendered() {
    let api = site().await;
    let rules = json!([rule("render", &["machines"]), {"verbs": ["read"], "kinds": ["templates"], "names": ["a*"]}]);
    let user = User::new(&api, "few", rules).await;
    for (template, status) in [
        ("all", 200),
        ("inner", 404),
        ("a-include", 422),
        ("a-hook", 422),
    ] {
        let path = format!("{RENDER}{template}");
        assert!(
            api.get(&format!("/api/v1{path}"))
                .await
                .expect(200)
                .text
                .contains("private")
        );
        let text = user.get(&path).await.expect(status).text;
        assert!(
            !text.contains("private") && !text.contains("shared"),
            "{text}"
        );
    }
    draft(&user, "text").await.expect(403);
    assert_eq!(user.column("/machines/m1/params", "name").await, "secret");
}

#[tokio::test]
async fn rendered_text_needs_the_permission_on_that_machine() {
    let api = site().await;
    api.install("m1").await;
    let rules = json!([rule("read", &["*"]), {"verbs": ["render"], "kinds": ["machines"], "selector": {"rack": "r0"}}]);
    let other = User::new(&api, "other", rules).await;
    other.get(&format!("{RENDER}all")).await.expect(403);
    draft(&other, "text").await.expect(403);
    let explained = other.json("/boot/explain?machine=m1").await;
    assert_eq!(explained["kernel_args"], Value::Null);
    assert!(
        explained["kernel_args_withheld"]
            .as_str()
            .unwrap()
            .contains("`render`")
    );
    let operator = User::with_role(&api, "operator").await;
    assert_eq!(
        operator.json("/boot/explain?machine=m1").await["kernel_args"],
        "rack=r1"
    );
}

#[tokio::test]
async fn the_secrets_of_a_profile_need_the_permission_on_it_and_each_read_is_recorded() {
    let api = site().await;
    let rules = json!([
        rule("read", &["profiles"]),
        {"verbs": ["secrets"], "kinds": ["profiles"], "names": ["other"]}
    ]);
    let other = User::new(&api, "other", rules).await;
    other.get("/profile-secrets/p").await.expect(403);

    let own = User::new(&api, "own", json!([rule("secrets", &["profiles"])])).await;
    let answer = own.get("/profile-secrets/p").await.expect(200);
    assert_eq!(column(&answer.json(), "value"), "s3cret-shared");
    assert_eq!(answer.header("cache-control"), "no-store");
    own.get("/profile-secrets/p?param=color").await.expect(404);

    let record = recorded(&api).await;
    assert_eq!(column(&record, "key"), "profiles/p");
    assert_eq!(column(&record, "detail"), "params shared");
}

#[tokio::test]
async fn a_secret_needs_the_permission_on_its_owner_too_and_each_read_is_recorded() {
    let api = site().await;
    let rules = json!([
        rule("admin", &["machines"]),
        rule("read", &["profiles", "templates"])
    ]);
    let own = User::new(&api, "own", rules).await;
    let answer = own.get("/machines/m1/secrets").await.expect(200);
    assert_eq!(column(&answer.json(), "value"), "s3cret-own <secure>");
    assert_eq!(answer.header("cache-control"), "no-store");
    for (param, status) in [("shared", 403), ("login", 404), ("color", 404)] {
        own.get(&format!("/machines/m1/secrets?param={param}"))
            .await
            .expect(status);
    }
    assert_eq!(
        draft(&own, "{{ params.secret }} {{ params.shared }}")
            .await
            .text,
        "s3cret-own <secure>"
    );
    let both = User::new(
        &api,
        "both",
        json!([rule("secrets", &["machines", "profiles"])]),
    )
    .await;
    assert_eq!(
        both.column("/machines/m1/secrets?param=shared", "value")
            .await,
        "s3cret-shared"
    );

    let record = recorded(&api).await;
    assert_eq!(column(&record, "actor"), "own own both");
    assert_eq!(column(&record, "key"), "m1 m1 m1");
    assert_eq!(
        column(&record, "detail"),
        "params secret rendered with params secret params shared"
    );
    assert!(!record.to_string().contains("s3cret"));
    for (name, keys) in [("r0", ""), ("r1", "m1 m1 m1")] {
        let auditor = User::new(&api, name, json!([rule("read", &["audit"]), rack(name)[0]])).await;
        assert_eq!(
            auditor
                .column("/audit?kind=secret&outcome=done", "key")
                .await,
            keys
        );
    }
}
