//! The story of a lease, as far as the cluster remembers it.

use crate::common::{Api, client};
use muster_storage::Command;
use muster_storage::command::Bind;
use serde_json::{Value, json};

const MAC: &str = "52:54:00:00:00:50";

#[tokio::test]
async fn a_lease_has_a_story() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
         "pools": ["10.77.0.100-10.77.0.109"]},
        {"kind": "machine", "name": "m1", "macs": [MAC]},
        {"kind": "reservation", "address": "10.77.0.50", "machine": "m1"},
    ]);
    api.apply(&objects).await.expect(200);
    let address = [10, 77, 0, 50].into();
    let bind = Bind {
        client: client(MAC),
        address,
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
    let release = Command::Release {
        client: Box::new(client(MAC)),
        address,
        sent: None,
    };
    api.propose(release).await;

    for key in ["10.77.0.50", MAC, "m1"] {
        let story = api.get(&format!("/api/v1/leases/{key}/why")).await;
        let story = story.expect(200).json();
        assert_eq!(story["leases"][0]["rule"], "reservation", "{story:#}");
        assert_eq!(story["leases"][0]["state"], "released");
        assert_eq!(story["reservations"][0]["machine"], "m1");
        let steps: Vec<&Value> = story["history"].as_array().unwrap().iter().collect();
        let told: Vec<_> = steps
            .iter()
            .map(|step| {
                [
                    &step["what"],
                    &step["address"],
                    &step["machine"],
                    &step["rule"],
                ]
            })
            .collect();
        let [address, machine, rule] = [json!("10.77.0.50"), json!("m1"), json!("reservation")];
        assert_eq!(
            told,
            [
                [&json!("bound"), &address, &machine, &rule],
                [&json!("released"), &address, &machine, &rule],
            ]
        );
        assert_eq!(steps[0]["actor"], "node:n1");
        assert!(story["history_since"].is_string(), "{story:#}");
    }
    let nobody = api.get("/api/v1/leases/10.77.0.101/why").await.expect(200);
    assert_eq!(nobody.json()["history"], json!([]));
}

#[tokio::test]
async fn an_import_needs_the_permission_to_write_all_leases_and_leaves_those_of_the_cluster() {
    let api = Api::with_machines(1).await;
    api.lease(1, 100).await;
    let lease = |host: u8| json!({"address": format!("10.77.0.{host}"), "mac": "52:54:00:99:00:01", "until_secs": u32::MAX});
    let body = json!({"leases": [lease(100), lease(101)]});
    let rule = json!({"verbs": ["read", "write"], "kinds": ["leases"], "selector": {"rack": "r1"}});
    let service_account = api.service_account("rack", json!([rule])).await;
    for path in ["/dry-run/import/leases", "/import/leases"] {
        api.by(&service_account, &format!("POST {path}"), body.clone())
            .await
            .expect(403);
        let answer = api
            .post(&format!("/api/v1{path}"), &body)
            .await
            .expect(200)
            .json();
        assert_eq!(
            [&answer["items"][0]["result"], &answer["items"][1]["result"]],
            ["taken", "new"]
        );
    }
    let many = json!({"leases": vec![lease(102); 1001]});
    api.post("/api/v1/import/leases", &many).await.expect(422);
}
