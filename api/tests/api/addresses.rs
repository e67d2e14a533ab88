//! Addresses that the site uses itself: nobody is given them, whichever way and in whichever order that is
//! written.

use crate::common::{Api, client};
use muster_storage::Command;
use muster_storage::command::Bind;
use serde_json::{Value, json};

fn subnet(more: &Value) -> Value {
    let mut subnet = json!({"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
        "pools": ["10.77.0.100-10.77.0.109"]});
    for (name, value) in more.as_object().unwrap() {
        subnet[name] = value.clone();
    }
    subnet
}

fn reservation(address: &str, last: u8) -> Value {
    let mac = format!("52:54:00:00:00:{last:02x}");
    json!({"kind": "reservation", "address": address, "mac": mac})
}

#[tokio::test]
async fn only_an_apply_stores_a_reservation_of_what_the_site_uses() {
    let api = Api::new().await;
    let with_router =
        subnet(&json!({"routers": ["10.77.0.1"], "options": {"Router": "10.77.0.2"}}));
    let path = |address: &str| format!("/api/v1/reservations/{address}");
    for address in ["10.77.0.0", "10.77.0.1", "10.77.0.2", "10.77.0.255"] {
        let wanted = reservation(address, 1);
        // People are told each time, and it can be written again as it is.
        for bundle in [
            json!([wanted, with_router]),
            json!([reservation(address, 3)]),
            json!([wanted]),
            json!([wanted]),
        ] {
            let answer = api.apply(&bundle).await.expect(200).json();
            let told = answer["warnings"].to_string();
            assert!(told.contains("no client gets it"), "{told}");
        }
        let read = api.get(&path(address)).await.expect(200).json();
        assert_eq!(read["available"], false, "{read:#}");
        api.put(&path(address), &wanted).await.expect(200);
        let other = json!({"mac": "52:54:00:00:00:02"});
        api.patch(&path(address), &other).await.problem(422);
        api.delete(&path(address)).await;
        let (_, detail) = api.post("/api/v1/reservations", &wanted).await.problem(422);
        assert!(detail.contains("reserve another one"), "{detail}");
        api.put(&path(address), &wanted).await.problem(422);
        api.delete("/api/v1/subnets/lab").await;
    }
}

/// What keeps an address that nobody has, and until when.
#[tokio::test]
async fn a_lease_tells_why_its_address_is_kept() {
    let api = Api::new().await;
    api.apply(&json!([subnet(&json!({}))])).await.expect(200);
    let client = client("52:54:00:00:00:50");
    let address = [10, 77, 0, 100].into();
    let path = "/api/v1/leases/10.77.0.100";
    let bind = Bind {
        client: client.clone(),
        address,
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
    let bound = api.get(path).await.expect(200).json();
    assert_eq!(bound["kept"], Value::Null);
    // This node confirms it without a write, and then hears from another that it was given back.
    api.cluster.read(|state| {
        let lease = &state.lease(address).unwrap().object;
        api.cluster.promise(lease, 600);
    });
    let client = Box::new(client);
    let release = Command::Release {
        client: client.clone(),
        address,
        sent: None,
    };
    api.propose(release).await;
    let kept = api.get(path).await.expect(200).json()["kept"].clone();
    assert_eq!(
        kept["why"],
        json!(["node `solo` confirmed the address to its client shortly before the return"])
    );
    assert!(kept["until"].is_string(), "{kept}");
}
