//! What people are told about an install that does not start, or has failed.

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::machine;

#[tokio::test]
async fn a_rack_with_an_installing_bootenv_gets_one_warning() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    let rack = (2..=5).map(|number| {
        let mut machine = machine(number);
        machine["bootenv"] = json!("deb");
        machine
    });
    let answer = api.apply(&rack.collect()).await.expect(200).json();
    assert_eq!(answer["warnings"].as_array().unwrap().len(), 1, "{answer}");
    for part in ["muster machines install m2 --bootenv deb", "3 more"] {
        assert!(answer["warnings"].to_string().contains(part), "{answer}");
    }
    for (name, is_warned) in [("m1", false), ("m2", true)] {
        let answer = api
            .patch(
                &format!("/api/v1/machines/{name}"),
                &json!({"bootenv": "deb"}),
            )
            .await
            .expect(200);
        assert_eq!(
            answer.text.contains("starts no install"),
            is_warned,
            "{}",
            answer.text
        );
    }
}

#[tokio::test]
async fn a_lock_is_named_before_what_the_bootenv_lacks() {
    let api = Api::with_machines(1).await;
    api.patch("/api/v1/bootenvs/deb", &json!({"kernel": "missing"}))
        .await
        .expect(200);
    api.lock("m1").await;
    let answer = api
        .post("/api/v1/machines/m1/install", &json!({"bootenv": "deb"}))
        .await;
    assert!(answer.text.contains("is locked"), "{}", answer.text);
    let advice = ", with `muster machines unlock m1`";
    let problem = answer.json();
    assert_eq!(problem["advice"], advice);
    let detail = problem["detail"].as_str().unwrap();
    assert!(
        detail.ends_with(&format!("; unlock it first{advice}")),
        "{detail}"
    );
}

#[tokio::test]
async fn the_timeline_has_the_installers_reason_for_who_may_read_its_report() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Failed, "\n2 disks found\nits log")
        .await;
    let rules = json!([{"verbs": ["read"], "kinds": ["machines"], "fields": ["timeline"]}]);
    let reader = api.service_account("reader", rules).await;
    for path in ["/machines/m1/timeline", "/boots"] {
        let whole = api.get(&format!("/api/v1{path}")).await.expect(200).text;
        assert!(whole.contains("\"2 disks found\""), "{whole}");
        let part = api
            .by(&reader, &format!("GET {path}"), Value::Null)
            .await
            .expect(200)
            .text;
        assert!(
            part.contains("said so") && !part.contains("disks"),
            "{part}"
        );
    }
}
