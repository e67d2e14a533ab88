//! A claim gets new inputs, and keeps its machines.

use serde_json::{Value, json};

use crate::claims::{claimer, site};
use crate::common::Api;

const REBUILD: &str = "/api/v1/claims/rebuild";

/// `m1` and `m2` are claimed by `db`, with a param and user data. Returns the claim too.
async fn claimed() -> (Api, Value) {
    let api = site(2).await;
    let contents = r#"{% for name in ["motd", "user-data"] %}{{ params[name] | default(value="-") }} {% endfor %}"#;
    api.apply(&json!([{"kind": "template", "name": "all", "contents": contents}]))
        .await
        .expect(200);
    let order = json!({"pool": "ci", "holder": "db", "count": 2, "user_data": "#!one", "params": {"motd": "hi"}});
    let claim = api.post("/api/v1/claims", &order).await.expect(200).json();
    (api, claim)
}

async fn inputs(api: &Api) -> String {
    let rendered = api.get("/api/v1/machines/m1/render?template=all").await;
    rendered.expect(200).text.trim().to_owned()
}

#[tokio::test]
async fn inputs_that_are_left_out_stay_unless_all_are_replaced() {
    let (api, claim) = claimed().await;
    for (mut request, expected) in [
        (
            json!({"bootenv": "deb", "params": {"motd": "ho"}}),
            "ho #!one",
        ),
        (json!({"user_data": "#!two"}), "ho #!two"),
        (json!({"replace": true}), "- -"),
    ] {
        request["holder"] = "db".into();
        let rebuilt = api.post(REBUILD, &request).await.expect(200).json();
        assert_eq!(rebuilt["id"], claim["id"]);
        assert_eq!(inputs(&api).await, expected);
        let warnings = rebuilt["warnings"].to_string();
        assert_eq!(
            warnings.contains("secret `user-data`"),
            expected == "- -",
            "{warnings}"
        );
        assert_eq!(
            api.names("status=pending and claim.holder=db").await,
            "m1 m2"
        );
    }
    assert_eq!(api.get("/api/v1/jobs").await.json()["items"], json!([]));
}

#[tokio::test]
async fn a_wrong_rebuild_changes_nothing() {
    let (api, _) = claimed().await;
    api.patch("/api/v1/pools/ci", &json!({"claim_params": ["motd"]}))
        .await
        .expect(200);
    for (mut request, status) in [
        (json!({}), 422),
        (json!({"bootenv": "dbe"}), 404),
        (json!({"bootenv": "deb", "claim": 1}), 404),
        (json!({"bootenv": "deb", "machines": ["m1", "m3"]}), 409),
        (
            json!({"bootenv": "deb", "user_data": "#cloud-config\na: ["}),
            422,
        ),
        (json!({"bootenv": "deb", "params": {"other": 1}}), 422),
    ] {
        request["holder"] = "db".into();
        api.post(REBUILD, &request).await.problem(status);
    }
    let stranger = claimer(&api, "ben").await;
    api.by(
        &stranger,
        "POST /claims/rebuild",
        json!({"holder": "db", "bootenv": "deb"}),
    )
    .await
    .problem(404);
    assert_eq!(inputs(&api).await, "hi #!one");
    assert_eq!(api.names("status=pending").await, "");
}

#[tokio::test]
async fn a_machine_in_maintenance_is_left_out() {
    let (api, _) = claimed().await;
    api.post(
        "/api/v1/bulk/machines/maintenance",
        &json!({"select": {"keys": ["m2"]}}),
    )
    .await
    .expect(200);
    let rebuilt = api
        .post(REBUILD, &json!({"holder": "db", "bootenv": "deb"}))
        .await;
    assert_eq!(rebuilt.expect(200).json()["plan"][1]["effect"], "skipped");
    assert_eq!(api.names("phase=armed").await, "m1");
}

#[tokio::test]
async fn the_install_disk_cannot_change_even_if_it_is_a_secure_param() {
    let (api, _) = claimed().await;
    api.apply(&json!([{"kind": "param", "name": "install-disk", "secure": true}]))
        .await
        .expect(200);
    let request = json!({"holder": "db", "bootenv": "deb", "params": {"install-disk": "/dev/sdb"}});
    let refusal = api.post(REBUILD, &request).await.expect(422).text;
    assert!(refusal.contains("could erase a data disk"), "{refusal}");
}
