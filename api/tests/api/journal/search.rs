//! `GET /audit`: filters, pages, and who sees what.

use muster_storage::Command;
use muster_storage::journal::{Act, ActEnding, Origin, Stream};
use serde_json::{Value, json};

use super::{act, column, note, page, pass, seal};
use crate::common::Api;

#[tokio::test]
async fn pages_merge_both_streams_and_end_although_writes_go_on() {
    for order in ["oldest", "newest"] {
        let api = Api::new().await;
        let mut keys: Vec<String> = (0..20).map(|n| format!("n{n}")).collect();
        for (n, key) in keys.iter().enumerate() {
            let outcome = if n % 3 == 0 {
                ActEnding::Refused
            } else {
                ActEnding::Done
            };
            api.propose(Command::Note(vec![act("ann", key, outcome)]))
                .await;
            if n % 7 == 6 {
                seal(&api, Stream::Audit, |_| ()).await;
                seal(&api, Stream::Refusals, |_| ()).await;
            }
        }
        if order == "newest" {
            keys.reverse();
        }
        let mut after = Some(String::new());
        for expected in keys.chunks(4) {
            let page = page(
                &api,
                &format!("actor=ann&limit=4&order={order}{}", after.unwrap()),
            )
            .await;
            assert_eq!(column(&page, "key"), expected, "{order}");
            after = page["next"].as_str().map(|next| format!("&after={next}"));
            note(&api, 1, ActEnding::Done).await;
        }
        assert_eq!(after, None);
    }
}

#[tokio::test]
async fn filters_choose_entries_and_typing_errors_are_refused() {
    let api = Api::new().await;
    let sudo = Origin {
        login: Some("zoë".into()),
        ..Origin::default()
    };
    let first = Act {
        origin: Some(sudo),
        ..act("admin", "a", ActEnding::Done)
    };
    api.propose(Command::Note(vec![
        first,
        act("ann", "zoë", ActEnding::Failed),
    ]))
    .await;
    seal(&api, Stream::Audit, |_| ()).await;
    let between = pass(&api, 60).await.to_string();
    pass(&api, 60).await;
    let install = Act {
        kind: "install".into(),
        ..act("anna", "a", ActEnding::Done)
    };
    api.propose(Command::Note(vec![
        install,
        act("bob", "ab", ActEnding::Refused),
    ]))
    .await;
    for (query, actors) in [
        ("actor=ann", "ann"),
        ("actor=zo%C3%AB", "admin"),
        ("key=a", "admin anna"),
        ("key=.*", ""),
        ("kind=Nodes&key=a", "admin"),
        ("kind=install", "anna"),
        ("kind=media", ""),
        ("outcome=failed", "ann"),
        (&format!("since={between}"), "anna bob"),
        (
            &format!("until={}", between.replace('Z', "+00:00")),
            "admin ann",
        ),
    ] {
        let page = page(&api, &format!("action=ordered&order=oldest&{query}")).await;
        assert_eq!(column(&page, "actor").join(" "), actors, "{query}");
    }
    for (query, advice) in [
        ("kind=machnie", "did you mean `machine`"),
        ("since=2026-12-22", "with its zone"),
        (
            "since=2026-02-01T00:00:00Z&until=2026-01-01T00:00:00Z",
            "later than",
        ),
        ("after=17", "previous page"),
        (&format!("key={}", "k".repeat(600)), "at most"),
    ] {
        let (_, detail) = api
            .get(&format!("/api/v1/audit?{query}"))
            .await
            .problem(400);
        assert!(detail.contains(advice), "{query}: {detail}");
    }
}

#[tokio::test]
async fn a_read_is_recorded_once_and_no_cursor_avoids_that() {
    let api = Api::new().await;
    let rules = json!([{"verbs": ["read"], "kinds": ["*"]}]);
    let (eve, max) = (
        api.service_account("eve", rules.clone()).await,
        api.service_account("max", rules).await,
    );
    // To the start of an hour, because each hour is recorded.
    pass(&api, 3600 - api.cluster.now().0 / 1000 % 3600).await;
    let read = async |who: &str, query: &str| {
        api.by(who, &format!("GET /audit?limit=1{query}"), Value::Null)
            .await
            .expect(200)
            .json()
    };
    let reads = async |name: &str| {
        column(&page(&api, &format!("kind=audit&actor={name}")).await, "id").len()
    };
    let after = format!("&after={}", read(&eve, "").await["next"].as_str().unwrap());
    read(&eve, &after).await;
    assert_eq!(reads("eve").await, 1);
    read(&eve, "&after=5.0.999999.00").await;
    read(&eve, &format!("{after}&kind=user")).await;
    read(&max, &after).await;
    assert_eq!((reads("eve").await, reads("max").await), (3, 1));
}

#[tokio::test]
async fn a_difference_shows_no_secret_and_nothing_that_may_not_be_read() {
    let api = Api::new().await;
    let site = json!([
        {"kind": "param", "name": "pin", "secure": true},
        {"kind": "machine", "name": "other", "macs": ["52:54:00:00:00:02"], "labels": {"rack": "r2"}},
        {"kind": "machine", "name": "web1", "macs": ["52:54:00:00:00:01"], "labels": {"rack": "r1"},
            "params": {"pin": "first-pin", "motd": "hello"}},
    ]);
    api.apply(&site).await.expect(200);
    let patch = json!({"labels": {"a.b": "c"}, "params": {"pin": "second-pin", "motd": "goodbye"}});
    api.patch("/api/v1/machines/web1", &patch).await.expect(200);
    let all = page(&api, "").await;
    let label = json!({"field": "labels.a.b", "before": null, "after": "c"});
    let changes = json!([label, {"field": "params.motd", "before": "hello", "after": "goodbye"},
        {"field": "params.pin", "before": "<secure>", "after": "<secure>"}]);
    assert_eq!(all["items"][0]["changes"], changes);
    assert_eq!(column(&all, "previous")[0], column(&all, "digest")[1]);
    assert!(!all.to_string().contains("-pin") && all["partial"] == false);

    let rack = json!({"verbs": ["read"], "kinds": ["machines"], "selector": {"rack": "r1"}, "fields": ["labels.*"]});
    let narrow = api
        .service_account(
            "narrow",
            json!([rack, {"verbs": ["read"], "kinds": ["audit"]}]),
        )
        .await;
    let seen = api
        .by(&narrow, "GET /audit?kind=machines&limit=2", Value::Null)
        .await
        .expect(200);
    assert_eq!(seen.json()["items"][0]["changes"], json!([label]));
    assert!(seen.json()["next"].is_null() && seen.json()["partial"] == true);
    for hidden in ["other", "motd", "hello", "digest"] {
        assert!(!seen.text.contains(hidden), "{hidden}: {}", seen.text);
    }
    let outsider = api.service_account("outsider", json!([rack])).await;
    for request in ["GET /audit", "GET /audit/verify"] {
        api.by(&outsider, request, Value::Null).await.problem(403);
    }
}

#[tokio::test]
async fn a_search_that_is_followed_is_recorded_once() {
    let api = Api::new().await;
    let read = async |query: &str| {
        api.get(&format!("/api/v1/audit?{query}"))
            .await
            .expect(200)
            .json()
    };
    let hour = || api.cluster.now().0 / 3_600_000;
    let (begun, first) = (hour(), read("kind=machine").await);
    let again = first["again"].as_str().unwrap();
    for _ in 0..3 {
        read(&format!("kind=machine&again={again}")).await;
    }
    // The proof is worth nothing for another search.
    read(&format!("kind=subnet&again={again}")).await;
    let details = column(&read("kind=audit").await, "detail");
    let count = |kind| {
        details
            .iter()
            .filter(|it| it.to_string().contains(kind))
            .count()
    };
    assert_eq!(count("subnet"), 1);
    assert!(count("machine") == 1 || hour() != begun, "{details:?}");
}
