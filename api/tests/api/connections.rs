//! When a client can use its connection again.

use serde_json::json;

use crate::common::Api;

#[tokio::test]
async fn a_refusal_before_the_body_is_read_says_that_the_connection_ends() {
    let api = Api::new().await;
    let early = api.post("/api/v1/profiles?x=1", &json!({})).await;
    assert_eq!(early.expect(400).header("connection"), "close");
    let late = api.post("/api/v1/profiles", &json!({})).await;
    assert!(!late.expect(422).headers.contains_key("connection"));
}
