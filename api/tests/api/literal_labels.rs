//! A `label` that is both a selector and the literal value of a machine's label.

use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{column, url};
use crate::common::stream::Stream;

/// The name of a label, its literal value, and a value that the selector finds.
const CASES: [(&str, &str, &str); 3] = [
    ("tags", "gpu,nvme", "gpu"),
    ("owner", "Smith, Ana", "Smith"),
    ("port", "eth[0]", "eth0"),
];

/// What the selectors find beside a rival. A range also matches its own text.
const SELECTED: [&str; 3] = ["m2", "m2", "m1 m2"];

/// `m1` has the literal values.
async fn site() -> Api {
    let api = Api::with_machines(2).await;
    for (name, literal, _) in CASES {
        api.change("m1", json!({"labels": {name: literal}})).await;
    }
    api
}

/// Makes the selectors find `m2`.
async fn add_rival(api: &Api) {
    for (name, _, selected) in CASES {
        api.change(
            "m2",
            json!({"labels": {name: selected, "nvme": "yes", "Ana": "yes"}}),
        )
        .await;
    }
}

fn labels() -> [String; 3] {
    CASES.map(|(name, literal, _)| format!("{name}={literal}"))
}

async fn read(api: &Api, path: &str, label: &str) -> Value {
    api.get(&url(path, &[("label", label)]))
        .await
        .expect(200)
        .json()
}

#[tokio::test]
async fn a_read_falls_back_to_the_literal_value_and_otherwise_warns() {
    let api = site().await;
    for (found, warns) in [(["m1"; 3], false), (SELECTED, true)] {
        for (label, found) in labels().into_iter().zip(found) {
            for path in ["machines", "search/machines"] {
                let page = read(&api, path, &label).await;
                assert_eq!(column(&page, "name"), found, "{path} {label}");
                assert_eq!(page["warnings"].is_array(), warns, "{page}");
            }
        }
        add_rival(&api).await;
    }
}

#[tokio::test]
async fn a_watch_falls_back_to_the_literal_value() {
    let api = site().await;
    let path = url(
        "watch",
        &[
            ("label", "tags=gpu,nvme"),
            ("kinds", "machine"),
            ("list", "true"),
        ],
    );
    let mut watch = Stream::open(&api, &path, None).await;
    assert_eq!(watch.keys(1).await.0, ["m1"]);
}

#[tokio::test]
async fn a_write_with_two_readings_is_refused_with_two_spellings_that_work() {
    let api = site().await;
    add_rival(&api).await;
    for (label, selected) in labels().into_iter().zip(SELECTED) {
        let refusal = api
            .post(
                "/api/v1/bulk/machines/delete",
                &json!({"select": {"label": label}}),
            )
            .await;
        let (_, detail) = refusal.problem(422);
        let (_, spellings) = detail.split_once("write label=").unwrap();
        let (literal, selector) = spellings
            .split_once(", and for the selector write where=")
            .unwrap();
        for (select, key) in [
            (json!({"label": literal}), "m1"),
            (json!({"where": selector}), selected),
        ] {
            let answer = api
                .post(
                    "/api/v1/dry-run/bulk/machines/delete",
                    &json!({"select": select}),
                )
                .await;
            assert_eq!(column(&answer.expect(200).json(), "key"), key, "{select}");
        }
    }
    assert_eq!(api.names("name").await, "m1 m2");
}

#[tokio::test]
async fn a_machine_that_the_caller_may_not_read_causes_no_doubt() {
    let api = site().await;
    add_rival(&api).await;
    let rule =
        json!({"verbs": ["write", "delete"], "kinds": ["machines"], "selector": {"rack": "r0"}});
    let team = api.robot("team", json!([rule])).await;
    let page = api
        .by(&team, "GET /machines?label=tags=gpu,nvme", Value::Null)
        .await
        .expect(200)
        .json();
    assert_eq!(page["warnings"], Value::Null);
    let select = json!({"select": {"label": "tags=gpu,nvme"}});
    api.by(&team, "POST /bulk/machines/delete", select)
        .await
        .expect(200);
    assert_eq!(api.names("name").await, "m1");
}
