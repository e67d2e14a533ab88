//! A param that is no longer secure is an ordinary one again. Only the values from before stay hidden.

use serde_json::json;

use crate::common::Api;

const PARAM: &str = "/api/v1/params/room";
const PROFILE: &str = "/api/v1/profiles/p";

#[tokio::test]
async fn later_values_are_shown_kept_and_reverted_to() {
    let api = Api::new().await;
    let room = |value| json!({"params": {"room": value}});
    api.put(PROFILE, &room("vault")).await.expect(201);
    api.delete(PROFILE).await.expect(204);
    api.put(PARAM, &json!({"secure": true})).await.expect(201);
    api.put(PARAM, &json!({"default": "hall"}))
        .await
        .expect(200);
    let first = api.put(PROFILE, &room("attic")).await.expect(201).json();

    let note = json!({"description": "x"});
    assert_eq!(
        api.patch(PARAM, &note).await.expect(200).json()["default"],
        "hall"
    );
    assert_eq!(
        api.patch(PROFILE, &note).await.expect(200).json()["params"]["room"],
        "attic"
    );
    api.patch(PROFILE, &room("cellar")).await.expect(200);
    let reverted = api
        .post(
            "/api/v1/revert/profiles/p",
            &json!({"to": first["revision"]}),
        )
        .await;
    assert_eq!(reverted.expect(200).json()["params"]["room"], "attic");
    for path in ["history/profiles/p", "audit", "events"] {
        let (path, json) = (format!("/api/v1/{path}"), ["accept: application/json"]);
        let past = api.call("GET", &path, &json, "").await.expect(200).text;
        assert!(
            past.contains("cellar") && !past.contains("vault"),
            "{path}: {past}"
        );
    }
}

#[tokio::test]
async fn the_history_of_content_hides_a_default_that_became_secret() {
    let api = Api::new().await;
    for (param, status) in [
        (json!({"name": "pin", "default": "sesame"}), 201),
        (json!({"name": "pin", "secure": true}), 200),
    ] {
        let content = json!({"version": "1.0.0", "declares": [param]});
        api.put("/api/v1/content/c", &content).await.expect(status);
    }
    let past = api.get("/api/v1/history/content/c").await.expect(200).text;
    assert!(
        past.contains("<secure>") && !past.contains("sesame"),
        "{past}"
    );
}
