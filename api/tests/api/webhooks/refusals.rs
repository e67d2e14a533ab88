//! Receivers that refuse events, chat services, and URLs that are secrets.

use std::time::{Duration, Instant};

use muster_storage::journal::Receiver;
use serde_json::{Value, json};

use super::receiver::{isolated, until};
use super::{HOOK, create, machine, problem, subscribe};

#[tokio::test]
#[ignore = "needs root"]
async fn no_single_event_holds_up_the_others() {
    let api = isolated().await.working();
    let mut receiver = subscribe(&api, "hook", json!({"events": ["machine", "template"]})).await;
    for (name, length, mac) in [
        ("huge", 300_000, "52:54:00:00:01:01"),
        ("large", 50_000, "52:54:00:00:01:02"),
    ] {
        let params = json!({"text": "x".repeat(length)});
        api.post(
            "/api/v1/machines",
            &json!({"name": name, "macs": [mac], "params": params}),
        )
        .await
        .expect(201);
    }
    assert_eq!(
        receiver.expect("machine.created huge").await["omitted"],
        json!(["object"])
    );
    assert!(receiver.call().await.answer(413)["data"]["object"].is_object());
    assert_eq!(
        receiver.expect("machine.created large").await["omitted"],
        json!(["object"])
    );

    machine(&api, 1, "r1").await;
    machine(&api, 2, "r1").await;
    let mut taken = Vec::new();
    while taken.len() < 2 {
        let call = receiver.call().await;
        match call.body.contains("\"m1\"") {
            true => drop(call.answer(400)),
            false => taken.push(call.answer(200)["type"].take()),
        }
    }
    assert_eq!(taken, ["gap", "machine.created"]);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_receiver_that_refuses_everything_loses_nothing() {
    let api = isolated().await.working();
    let mut receiver = subscribe(&api, "hook", json!({})).await;
    machine(&api, 1, "r1").await;
    while receiver.call().await.answer(400)["type"] != "gap" {}
    receiver.expect("machine.created m1").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_receiver_may_ask_for_a_pause_or_for_the_end() {
    let api = isolated().await.working();
    let mut receiver = subscribe(&api, "hook", json!({})).await;
    machine(&api, 1, "r1").await;
    let (call, asked_at) = (receiver.call().await, Instant::now());
    call.answer(429);
    let again = receiver.call().await;
    assert!(asked_at.elapsed() >= Duration::from_secs(3));
    again.answer(410);
    until(&api, "the problem of the 410", |state| {
        let delivery = state
            .delivery(&Receiver::Webhook("hook".to_owned()))
            .unwrap();
        delivery
            .problem
            .as_ref()
            .is_some_and(|it| it.contains("410"))
    })
    .await;
    assert!(problem(&api, "hook").await.contains("410"));
    assert!(receiver.is_quiet());
    api.patch(HOOK, &json!({"description": "it is back"}))
        .await
        .expect(200);
    receiver.expect("machine.created m1").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn chat_services_get_a_line_that_stays_text() {
    let api = isolated().await.working();
    let mut slack = subscribe(&api, "slack", json!({"format": "slack"})).await;
    let mut teams = subscribe(&api, "teams", json!({"format": "teams"})).await;
    machine(&api, 1, "r1").await;
    assert_eq!(
        slack.call().await.answer(200),
        json!({"text": "Muster: `machine.created m1 by admin`"})
    );
    let card = teams.call().await.answer(202);
    assert_eq!(
        card["attachments"][0]["content"]["body"][0]["inlines"][0]["text"],
        "Muster: machine.created m1 by admin"
    );
    api.patch("/api/v1/machines/m1", &json!({"params": {"`<!here>": 1}}))
        .await
        .expect(200);
    let line = slack.call().await.answer(200)["text"].take();
    assert_eq!(
        line,
        "Muster: `machine.updated m1 by admin: params.'&lt;!here&gt;`"
    );
}

#[tokio::test]
#[ignore = "needs root"]
async fn only_who_may_change_a_url_sees_its_path() {
    let api = isolated().await.working();
    let mut other = subscribe(&api, "other", json!({"events": ["webhook"]})).await;
    other.expect("webhook.created other").await;
    create(
        &api,
        "hook",
        "https://chat.example.org/services/hush?key=hush",
        json!({"events": ["lock"]}),
    )
    .await;
    let hidden = "https://chat.example.org/<secure>";
    assert_eq!(
        other.expect("webhook.created hook").await["object"]["url"],
        hidden
    );
    assert!(
        !api.get("/api/v1/audit")
            .await
            .expect(200)
            .text
            .contains("hush")
    );
    assert!(api.get(HOOK).await.text.contains("hush"));

    let reader = api
        .service_account(
            "reader",
            json!([{"verbs": ["read"], "kinds": ["webhooks"]}]),
        )
        .await;
    for path in [
        "/webhooks",
        "/webhooks/hook",
        "/search/webhooks?fields=url",
        "/history/webhooks/hook",
    ] {
        let text = api
            .by(&reader, &format!("GET {path}"), Value::Null)
            .await
            .expect(200)
            .text;
        assert!(
            text.contains(hidden) && !text.contains("hush"),
            "{path}: {text}"
        );
    }
    let guess = api
        .by(
            &reader,
            "GET /search/webhooks?where=url~*hush*",
            Value::Null,
        )
        .await;
    assert_eq!(guess.expect(200).json()["items"], json!([]));
    api.patch(HOOK, &json!({"url": hidden, "secret": "s"}))
        .await
        .expect(422);
}
