//! Which machines the consent of a request covers.

use serde_json::json;

use crate::common::Api;
use crate::common::rack::column;

#[tokio::test]
async fn each_machine_of_a_bulk_request_is_held_to_its_own_reviewed_plan() {
    let api = Api::with_machines(3).await;
    let order = json!({"bootenv": "deb", "select": {"where": "name~m*"}});
    let path = "/api/v1/dry-run/bulk/machines/install";
    let foreseen = api.post(path, &order).await.expect(200).json();
    let digest = |item: usize| foreseen["items"][item]["plan"]["digest"].as_str().unwrap();
    let (first, last) = (digest(0), digest(2));
    let path = format!("/api/v1/bulk/machines/install?reviewed={first},{last}");
    let answer = api.post(&path, &order).await.expect(200).json();
    assert_eq!(column(&answer, "outcome"), "done refused done");
    assert_eq!(column(&answer, "code"), "- plan_changed -");
}
