//! The list of unknown machines, by what the nodes have seen.

use std::sync::Arc;

use axum::body::Bytes;
use futures::FutureExt as _;
use muster_site::unknown_machines::{BootRequest, BootStage, Sighting};
use muster_storage::Timestamp;
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{column, mac};

/// The node has seen these MACs in the subnet `lab`, one after the other.
fn let_node_see(api: &Api, numbers: &[usize]) {
    let sightings = numbers.iter().zip(1..).map(|(number, secs)| {
        let request = BootRequest {
            mac: mac(*number).parse().unwrap(),
            address: None,
            network: [10, 77, 0, 0].into(),
            stage: BootStage::Dhcp,
        };
        Sighting::new(request, Timestamp(0).plus_secs(secs))
    });
    let answer = Bytes::from(serde_json::to_vec(&Vec::from_iter(sightings)).unwrap());
    api.cluster.answer_with(Arc::new(move |_: Bytes| {
        std::future::ready(Ok(answer.clone())).boxed()
    }));
}

async fn list(api: &Api) -> Value {
    api.get("/api/v1/unknown-machines").await.expect(200).json()
}

#[tokio::test]
async fn sightings_are_merged_and_the_newest_comes_first() {
    let api = Api::with_machines(1).await;
    assert_eq!(
        list(&api).await["items"],
        json!([]),
        "a node that cannot answer is left out"
    );
    let_node_see(&api, &[8, 7, 1, 8]);
    let page = list(&api).await;
    assert_eq!(column(&page, "mac"), [mac(8), mac(7)].join(" "));
    assert_eq!(column(&page, "boots"), "hold hold");
    let newest = &page["items"][0];
    assert_eq!(newest["times"], 2);
    assert!(newest["first_seen"].as_str() < newest["last_seen"].as_str());
}

#[tokio::test]
async fn a_typo_is_suspected_only_of_a_machine_that_has_never_booted() {
    let api = Api::with_machines(1).await;
    api.install("m1").await;
    let_node_see(&api, &[0x77, 0x10, 0xb001]);
    assert_eq!(column(&list(&api).await, "similar_to"), "m1 m1 -");
    api.finish_install("m1", InstallStatus::Done, "").await;
    assert_eq!(column(&list(&api).await, "similar_to"), "- - -");
}

#[tokio::test]
async fn the_list_needs_the_permission_to_read_all_machines() {
    let api = Api::with_machines(1).await;
    let team = api
        .service_account(
            "team",
            json!([{"verbs": ["read"], "kinds": ["machines"], "names": ["m1"]}]),
        )
        .await;
    api.by(&team, "GET /unknown-machines", Value::Null)
        .await
        .expect(403);
}

#[tokio::test]
async fn boot_explain_knows_of_discovery_without_a_lease() {
    let api = Api::with_machines(0).await;
    api.patch("/api/v1/subnets/lab", &json!({"discovery": true}))
        .await
        .expect(200);
    api.apply(
        &json!([{"kind": "subnet", "name": "office", "cidr": "192.0.2.0/24", "mode": "proxy"}]),
    )
    .await
    .expect(200);
    let_node_see(&api, &[7]);
    for (number, field, part) in [
        (7, "rule", "`discovery` of subnet `lab`"),
        (8, "summary", "with discovery, such as `lab`"),
    ] {
        let plan = api
            .get(&format!("/api/v1/boot/explain?mac={}", mac(number)))
            .await
            .expect(200)
            .json();
        assert!(plan[field].to_string().contains(part), "{plan}");
    }
}
