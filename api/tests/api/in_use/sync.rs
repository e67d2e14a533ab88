//! A set follows an inventory while its machines are in use.

use serde_json::{Value, json};

use super::{site, warnings};
use crate::common::Api;
use crate::common::rack::{column, mac};

const SYNC: &str = "/api/v1/sets/netbox/apply?prune=true";
const DRY_SYNC: &str = "/api/v1/dry-run/sets/netbox/apply?prune=true";

/// The machines `m1`, `m2` and so on with these MACs. Each is followed by its reservation.
fn inventory(macs: &[usize]) -> Value {
    let objects = macs.iter().zip(1..).flat_map(|(nic, number)| [
        json!({"kind": "machine", "name": format!("m{number}"), "macs": [mac(*nic)], "labels": {"muster/source-id": format!("d{number}")}}),
        json!({"kind": "reservation", "address": format!("10.77.0.5{number}"), "mac": mac(*nic)}),
    ]);
    objects.collect()
}

async fn synced(macs: &[usize]) -> Api {
    let api = site().await;
    api.post(SYNC, &inventory(macs)).await.expect(200);
    api.delete("/api/v1/sets/default").await.expect(204);
    api
}

async fn assert_macs(api: &Api, macs: &[usize]) {
    for (nic, number) in macs.iter().zip(1..) {
        let machine = api.get(&format!("/api/v1/machines/{}", mac(*nic))).await;
        assert_eq!(machine.json()["name"], format!("m{number}"));
        let reservation = api
            .get(&format!("/api/v1/reservations/10.77.0.5{number}"))
            .await;
        assert_eq!(reservation.json()["mac"], mac(*nic));
    }
}

#[tokio::test]
async fn a_protected_machine_is_skipped_with_all_that_depends_on_its_change() {
    let api = synced(&[1, 2, 3]).await;
    let mut files = inventory(&[8, 1, 9, 2]);
    files[1]["address"] = "10.77.0.61".into();
    files[2]["name"] = "renamed".into();
    assert_eq!(api.post(SYNC, &files).await.problem(409).0, "protected");
    for path in [DRY_SYNC, SYNC] {
        let mut answer = api
            .post(&format!("{path}&skip_protected=true"), &files)
            .await
            .expect(200)
            .json();
        answer["items"]
            .as_array_mut()
            .unwrap()
            .retain(|item| item["skipped"] == true && item["kind"] == "machine");
        assert_eq!(column(&answer, "key"), "m1 m2 m4");
    }
    assert_macs(&api, &[1, 2, 9]).await;
    for absent in [
        "machines/m4",
        "reservations/10.77.0.54",
        "reservations/10.77.0.61",
    ] {
        api.get(&format!("/api/v1/{absent}")).await.expect(404);
    }
    api.post(
        &format!("{SYNC}&skip_protected=true&override_in_use=m1"),
        &inventory(&[8, 1, 9, 2]),
    )
    .await
    .expect(200);
    assert_macs(&api, &[8, 1, 9, 2]).await;
}

#[tokio::test]
async fn machines_swap_their_macs_in_one_apply_unless_one_is_locked() {
    let api = synced(&[1, 2, 3]).await;
    let rule = json!({"verbs": ["read", "write"], "kinds": ["machines", "reservations"]});
    let service_account = api.service_account("sync", json!([rule])).await;
    for (prefix, expected) in [("/dry-run", [1, 2, 3]), ("", [2, 3, 1])] {
        let answer = api
            .by(
                &service_account,
                &format!("POST {prefix}/sets/netbox/apply?override_in_use=m1"),
                inventory(&[2, 3, 1]),
            )
            .await;
        assert!(warnings(answer).contains("takes a MAC away"));
        assert_macs(&api, &expected).await;
    }
    api.lock("m2").await;
    let mut files = inventory(&[3, 2, 1]);
    // With a source id, the locked machine would be left out of the bundle.
    files[2]["labels"] = json!({});
    let refusal = api
        .post(&format!("{SYNC}&override_in_use=m1"), &files)
        .await
        .expect(423);
    assert!(!refusal.text.contains("belongs to"), "{}", refusal.text);
    assert_macs(&api, &[2, 3, 1]).await;
}

#[tokio::test]
async fn no_claim_gets_a_machine_while_it_is_missing_from_the_files() {
    let api = synced(&[1, 2]).await;
    api.post(
        "/api/v1/pooled/offer",
        &json!({"pool": "ci", "machines": ["m2"]}),
    )
    .await
    .expect(200);
    let claim = json!({"pool": "ci", "holder": "web"});
    for (macs, status) in [(&[1][..], 409), (&[1], 409), (&[1, 2], 200)] {
        api.post(SYNC, &inventory(macs)).await.expect(200);
        api.post("/api/v1/claims", &claim).await.expect(status);
    }
}

#[tokio::test]
async fn a_prune_and_the_return_of_a_machine_say_where_its_secrets_are() {
    let api = synced(&[1, 2]).await;
    let secret = json!({"params": {"secret": "disk-key"}});
    api.change("m2", secret.clone()).await;
    for (macs, expected) in [(&[1][..], "kept until"), (&[1, 2], "still kept")] {
        for path in [DRY_SYNC, SYNC] {
            let told = warnings(api.post(path, &inventory(macs)).await);
            assert!(
                told.contains(expected) && told.contains("undelete machine m2 --with-secrets"),
                "{told}"
            );
        }
    }
    api.change("m2", secret).await;
    api.patch(
        "/api/v1/settings/cluster",
        &json!({"deleted_secrets_days": 0}),
    )
    .await
    .expect(200);
    assert!(warnings(api.post(DRY_SYNC, &inventory(&[1])).await).contains("are lost"));
}
