//! The headers that a webhook adds to its requests.

use muster_storage::model::Webhook;
use serde_json::{Value, json};

use crate::common::Api;
use crate::secrets::holds;
use crate::webhooks::receiver::{Receiver, isolated};

const HOOK: &str = "/api/v1/webhooks/hook";
const TOKEN: &str = "Bearer hush";

fn hook(host: &str, headers: Option<Value>) -> Value {
    let mut hook = json!({"kind": "webhook", "name": "hook", "url": format!("http://{host}:9/"), "secret": "s3cret"});
    if let Some(headers) = headers {
        hook["headers"] = headers;
    }
    hook
}

/// A cluster with a webhook that sends a token.
async fn site() -> Api {
    let api = Api::new().await;
    let file = json!([hook("localhost", Some(json!({"Authorization": TOKEN})))]);
    api.apply(&file).await.expect(200);
    api
}

/// The stored headers, decrypted.
fn stored(api: &Api) -> Value {
    let webhook = api
        .cluster
        .read(|state| state.get::<Webhook>("hook").cloned());
    let headers = muster_site::prepare::open_headers(&api.cluster, &webhook.unwrap());
    Value::from_iter(headers.unwrap())
}

#[tokio::test]
#[ignore = "needs root"]
async fn the_receiver_gets_them_beside_the_signature() {
    let api = isolated().await.working();
    let mut receiver = Receiver::new(None).await;
    let headers = json!({"Authorization": TOKEN, "secret": 7, "User-Agent": "ours"});
    let hook =
        json!({"url": receiver.url, "secret": "s3cret", "events": ["webhook"], "headers": headers});
    api.put(HOOK, &hook).await.expect(201);
    let call = receiver.call().await;
    for (name, value) in [
        ("authorization", TOKEN),
        ("secret", "7"),
        ("user-agent", "ours"),
    ] {
        assert_eq!(Vec::from_iter(call.headers.get_all(name)), [value]);
    }
    assert!(call.headers.contains_key("webhook-signature"));
    assert!(!call.body.contains("hush"), "{}", call.body);
}

#[tokio::test]
async fn values_are_sealed_and_shown_nowhere() {
    let api = site().await;
    let second = json!({"headers": {"X-Token": "hush-2"}});
    let dry_run = api.patch("/api/v1/dry-run/webhooks/hook", &second).await;
    assert!(!dry_run.expect(200).text.contains("hush"));
    let shown = api.patch(HOOK, &second).await.expect(200).json();
    let hidden = json!({"Authorization": "<secure>", "X-Token": "<secure>"});
    assert_eq!(
        (&shown["headers"], shown.get("headers_sealed")),
        (&hidden, None)
    );
    api.post("/api/v1/cluster/rotate-keys", &json!({}))
        .await
        .expect(200);
    for path in ["webhooks", "audit", "history/webhooks/hook"] {
        let text = api.get(&format!("/api/v1/{path}")).await.expect(200).text;
        let has_value = text.contains("hush") || text.contains("_sealed");
        assert!(text.contains("X-Token") && !has_value, "{path}: {text}");
    }
    assert!(!holds(&api, "hush"));
    let expected = json!({"Authorization": TOKEN, "X-Token": "hush-2"});
    assert_eq!(stored(&api), expected);
}

#[tokio::test]
async fn an_apply_changes_only_the_headers_that_differ() {
    let api = site().await;
    api.patch(HOOK, &json!({"headers": {"X-Other": "theirs"}}))
        .await
        .expect(200);
    for (headers, changed) in [
        (json!({"Authorization": TOKEN}), json!([])),
        (json!({"Authorization": "<secure>"}), json!([])),
        (
            json!({"Authorization": "new"}),
            json!(["headers.Authorization"]),
        ),
        (
            json!({"X-Key": "k"}),
            json!(["headers.Authorization", "headers.X-Key"]),
        ),
    ] {
        let file = json!([hook("localhost", Some(headers))]);
        let answer = api.apply(&file).await.expect(200).json();
        assert_eq!(answer["items"][0]["fields"], changed, "{file}");
        assert_eq!(
            answer["items"][0]["result"] == "unchanged",
            changed == json!([])
        );
    }
    assert_eq!(stored(&api), json!({"X-Key": "k", "X-Other": "theirs"}));
}

#[tokio::test]
async fn a_put_that_does_not_know_them_keeps_them() {
    let api = site().await;
    api.put(HOOK, &hook("localhost", None)).await.expect(200);
    let read = api.get(HOOK).await.json();
    api.put(HOOK, &read).await.expect(200);
    assert_eq!(stored(&api), json!({"Authorization": TOKEN}));
    let without = hook("localhost", Some(json!({})));
    api.put(HOOK, &without).await.expect(200);
    assert_eq!(stored(&api), json!({}));
}

#[tokio::test]
async fn they_never_follow_the_webhook_to_another_url() {
    let api = site().await;
    let first = api.get(HOOK).await.json()["revision"].take();
    let hidden = hook(
        "other.localhost",
        Some(json!({"Authorization": "<secure>"})),
    );
    let silent = hook("other.localhost", None);
    for answer in [
        api.put(HOOK, &hidden).await,
        api.put(HOOK, &silent).await,
        api.patch(HOOK, &silent).await,
        api.apply(&json!([hidden])).await,
        api.post("/api/v1/sets/other/apply", &json!([silent])).await,
    ] {
        let (_, detail) = answer.problem(422);
        assert!(
            detail.contains("headers.Authorization: is missing; a new `url`"),
            "{detail}"
        );
    }

    let moved = hook("other.localhost", Some(json!({"Authorization": "second"})));
    api.put(HOOK, &moved).await.expect(200);
    let back = json!({"to": first, "secret": "s3cret"});
    let reverted = api.post("/api/v1/revert/webhooks/hook", &back).await;
    assert!(
        reverted
            .expect(200)
            .text
            .contains("`headers.Authorization` is gone")
    );
    assert_eq!(stored(&api), json!({}));
}

#[tokio::test]
async fn a_revert_to_the_same_url_keeps_the_present_ones() {
    let api = site().await;
    let first = api.get(HOOK).await.json()["revision"].take();
    let change = json!({"description": "later", "headers": {"Authorization": "second"}});
    api.patch(HOOK, &change).await.expect(200);
    api.post("/api/v1/revert/webhooks/hook", &json!({"to": first}))
        .await
        .expect(200);
    assert_eq!(stored(&api), json!({"Authorization": "second"}));
}

#[tokio::test]
async fn wrong_ones_are_refused_without_their_values() {
    let api = site().await;
    let many = Value::from_iter((0..17).map(|number| (format!("X-{number}"), "hush")));
    for (headers, said) in [
        (json!({"Webhook-Signature": "hush"}), "is reserved"),
        (json!({"content-length": "hush"}), "is reserved"),
        (json!({"Transfer-Encoding": "hush"}), "is reserved"),
        (json!({"HOST": "hush"}), "is reserved"),
        (json!({"Authorization: hush": "x"}), "NAME: VALUE"),
        (json!({"X-A": "hush\r\nX-B: 1"}), "line breaks"),
        (json!({"X-A": "hush é"}), "ASCII"),
        (json!({"X-A": ""}), "ASCII"),
        (json!({"X-A": "hush".repeat(2001)}), "1 to 8000"),
        (json!({"X-A": ["hush"]}), "must be a string"),
        (json!({"X-A": "<secure>"}), "none is stored"),
        (json!({"authorization": "hush"}), "twice"),
        (json!("Authorization: hush"), "must be a map"),
        (many, "at most 16"),
    ] {
        let wrong = hook("localhost", Some(headers));
        for answer in [
            api.patch(HOOK, &wrong).await,
            api.post("/api/v1/sets/other/apply", &json!([wrong])).await,
        ] {
            let text = answer.expect(422).text;
            assert!(
                text.contains(said) && !text.contains("hush"),
                "{said}: {text}"
            );
        }
    }
}
