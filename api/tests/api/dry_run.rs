//! A dry run says what the write then does, is refused when the write is, and changes nothing.

use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{column, mac, machine};

#[tokio::test]
async fn each_write_has_a_dry_run() {
    let api = Api::with_machines(3).await;
    api.lease(3, 100).await;
    let none = || Value::Null;
    for (method, path, body, expected) in [
        ("POST", "machines", machine(9), "machine: created"),
        ("POST", "machines", machine(9), "exists"),
        ("PUT", "machines/m8", json!({"macs": [mac(1)]}), "conflict"),
        (
            "PATCH",
            "machines/m9",
            json!({"labels": {"a": "b"}}),
            "machine: changed",
        ),
        (
            "PATCH",
            "machines/m9/labels",
            json!({"a": null}),
            "machine: changed",
        ),
        ("DELETE", "machines/m9", none(), "machine: deleted"),
        (
            "POST",
            "machines/m1/install",
            json!({"bootenv": "deb"}),
            "machine install: changed created",
        ),
        ("DELETE", "bootenvs/deb", none(), "in_use"),
        (
            "PATCH",
            "bootenvs/deb",
            json!({"kernel_args": "{{ nothing }}"}),
            "unrenderable",
        ),
        (
            "DELETE",
            "machines/m1/install",
            none(),
            "machine install: changed changed",
        ),
        ("PUT", "machines/m2/lock", json!({}), "lock: created"),
        ("DELETE", "machines/m2", none(), "locked"),
        ("DELETE", "machines/m2/lock", none(), "lock: deleted"),
        ("DELETE", "leases/10.77.0.100", none(), "lease: changed"),
        (
            "PATCH",
            "artifacts/vmlinuz",
            json!({"description": "new"}),
            "artifact: changed",
        ),
        (
            "PUT",
            "users/admin/password",
            json!({"password": "hunter2 again"}),
            "user: changed",
        ),
        ("DELETE", "sets/default", none(), "set: deleted"),
        ("POST", "apply", json!([machine(7)]), "machine: created"),
    ] {
        let before = api.revision();
        let key = format!("idempotency-key: {before}-{path}");
        let send = async |prefix| {
            api.call(
                method,
                &format!("/api/v1{prefix}/{path}"),
                &[&key],
                body.to_string(),
            )
            .await
        };
        let dry = send("/dry-run").await;
        assert_eq!(api.revision(), before, "{method} {path}");
        let real = send("").await;
        if real.status.is_success() {
            let dry = dry.expect(200).json();
            assert_eq!(
                format!("{}: {}", column(&dry, "kind"), column(&dry, "result")),
                expected,
                "{method} {path}"
            );
        } else {
            assert_eq!(real.json()["code"], expected, "{method} {path}");
            assert_eq!(dry.text, real.text);
        }
    }
}

#[tokio::test]
async fn a_dry_run_has_the_difference_and_the_trial_renders_but_no_secret() {
    let api = Api::with_machines(1).await;
    api.change("m1", json!({"params": {"secret": "hunter1"}}))
        .await;
    api.install("m1").await;
    let patch = json!({"labels": {"rack": null}, "params": {"secret": "hunter2"}});
    let answer = api
        .patch("/api/v1/dry-run/machines/m1?force=true", &patch)
        .await
        .expect(200);
    assert!(!answer.text.contains("hunter"), "{}", answer.text);
    let answer = answer.json();
    let item = &answer["items"][0];
    assert_eq!(item["fields"], json!(["labels.rack", "params.secret"]));
    assert_eq!(item["before"]["labels"]["rack"], "r1");
    assert_eq!(item["after"]["labels"], json!({"slot": "1"}));
    assert_eq!(answer["trial"]["failures"][0]["machine"], "m1");
}

#[tokio::test]
async fn what_has_no_dry_run_is_not_done() {
    let api = Api::new().await;
    let before = api.revision();
    api.call("PUT", "/api/v1/dry-run/artifacts/a", &[], "bytes")
        .await
        .problem(405);
    api.post("/api/v1/dry-run/cluster/rotate-keys", &json!({}))
        .await
        .problem(404);
    assert_eq!(api.revision(), before);
}

#[tokio::test]
async fn the_dry_run_of_a_dismissal_names_the_agent_and_leaves_it() {
    let api = Api::with_machines(1).await;
    crate::liveness::enroll(&api, "m1").await;
    let before = api.revision();
    let shown = api.delete("/api/v1/dry-run/machines/m1/agent").await;
    let shown = shown.expect(200).json();
    assert_eq!(column(&shown, "kind"), "agent");
    assert_eq!(column(&shown, "key"), "m1");
    assert_eq!(api.revision(), before);
}
