//! Machines as other tools get them.

use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{column, mac};

#[tokio::test]
async fn hosts_come_in_pages_with_what_their_reader_may_read() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24"},
        {"kind": "param", "name": "key", "secure": true},
        {"kind": "profile", "name": "web", "params": {"port": 80, "key": "seven-green-herons"}},
        {"kind": "machine", "name": "a", "macs": [mac(1)], "profiles": ["web"], "params": {"own": 1}, "labels": {"rack": "r1"}},
        {"kind": "machine", "name": "b", "macs": [mac(2)]},
        {"kind": "reservation", "address": "10.77.0.50", "machine": "a"},
        {"kind": "workflow", "name": "ask", "steps": [{"approve": "Clean"}]},
        {"kind": "pool", "name": "ci", "release_workflow": "ask", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["a"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    let page = api.get("/api/v1/hosts?limit=1").await.expect(200).json();
    assert_eq!(page["items"][0]["pool"], "ci");
    assert_eq!(page["items"][0]["params"], json!({"own": 1, "port": 80}));
    assert_eq!(
        (&page["items"][0]["address"], &page["next"]),
        (&json!("10.77.0.50"), &json!("a!"))
    );
    let page = api
        .get("/api/v1/hosts?limit=1&after=a!")
        .await
        .expect(200)
        .json();
    assert_eq!(
        (column(&page, "name").as_str(), &page["next"]),
        ("b", &Value::Null)
    );

    let rule = json!({"verbs": ["read"], "kinds": ["machines"], "selector": {"rack": "r1"}, "fields": ["params.*"]});
    let service_account = api.service_account("narrow", json!([rule])).await;
    let page = api
        .by(&service_account, "GET /hosts", Value::Null)
        .await
        .expect(200)
        .json();
    let (host, none) = (&page["items"][0], json!({}));
    assert_eq!(column(&page, "name"), "a");
    assert_eq!(host["pool"], Value::Null);
    assert_eq!(
        (&host["params"], &host["labels"], &host["address"]),
        (&json!({"own": 1}), &none, &Value::Null)
    );
}

#[tokio::test]
async fn only_its_user_gets_the_params_of_a_claim() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "machine", "name": "a", "macs": [mac(1)], "params": {"port": 80}},
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["a"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    let claim = json!({"pool": "ci", "holder": "web", "params": {"port": 81}});
    api.post("/api/v1/claims", &claim).await.expect(200);
    let other = api
        .service_account("ops", json!([{"verbs": ["read"], "kinds": ["machines"]}]))
        .await;
    for (token, port) in [(api.token("admin").await, 81), (other, 80)] {
        let page = api.by(&token, "GET /hosts", Value::Null).await.json();
        let host = &page["items"][0];
        assert_eq!(host["params"]["port"], port);
        assert_eq!(host["site_params"], json!({"port": 80}));
        assert_eq!(host["tenant_params"], Value::Null);
        assert!(host["status"].is_string(), "{host}");
    }
}
