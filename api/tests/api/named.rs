//! Machines are found by whatever is known of them.

use crate::common::{Api, client};
use muster_storage::Command;
use muster_storage::command::Bind;
use serde_json::json;

const MAC: &str = "52:54:00:00:00:50";

#[tokio::test]
async fn a_machine_is_known_by_name_uuid_mac_and_address() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
         "pools": ["10.77.0.100-10.77.0.109"]},
        {"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:4f", MAC]},
        {"kind": "machine", "name": "m2", "macs": ["52:54:00:00:00:51"]},
        {"kind": "reservation", "address": "10.77.0.51", "machine": "m2"},
        {"kind": "template", "name": "t", "contents": "{{ machine.name }}"},
    ]);
    api.apply(&objects).await.expect(200);
    let bind = |mac, last| {
        let bind = Bind {
            client: client(mac),
            address: [10, 77, 0, last].into(),
            node: api.cluster.node_id(),
            sent: None,
        };
        api.propose(Command::Bind(Box::new(bind)))
    };
    bind(MAC, 100).await;
    // One that is not registered.
    bind("52:54:00:00:00:99", 101).await;
    let machine = api.get("/api/v1/machines/m1").await.json();
    let uuid = machine["uuid"].as_str().unwrap();
    let short = uuid.replace('-', "").to_uppercase();
    for key in ["m1", uuid, &short, MAC, "52-54-00-00-00-4F", "10.77.0.100"] {
        let path = format!("/api/v1/machines/{key}");
        assert_eq!(api.get(&path).await.expect(200).json()["name"], "m1");
        let text = api.get(&format!("{path}/render?template=t")).await;
        assert_eq!(text.expect(200).text, "m1");
        for part in ["params", "timeline"] {
            api.get(&format!("{path}/{part}")).await.expect(200);
        }
        let labels = json!({"by": key.replace(':', "-")});
        api.patch(&format!("{path}/labels"), &labels)
            .await
            .expect(204);
        let told = api
            .get(&format!("/api/v1/boot/explain?machine={key}"))
            .await
            .expect(200)
            .json();
        assert_eq!(told["machine"], "m1", "{key}");
        // By the NIC that has an address, unless another one is named.
        let nic = if key.ends_with("-4F") {
            "52:54:00:00:00:4f"
        } else {
            MAC
        };
        assert_eq!(told["mac"], nic, "{key}");
    }
    let reserved = api.get("/api/v1/machines/10.77.0.51").await.expect(200);
    assert_eq!(reserved.json()["name"], "m2");
    api.get("/api/v1/machines/10.77.0.101").await.problem(404);
    for unregistered in ["10.77.0.101", "52:54:00:00:00:99"] {
        let path = format!("/api/v1/boot/explain?machine={unregistered}");
        let told = api.get(&path).await.expect(200).json();
        assert_eq!(told["mac"], "52:54:00:00:00:99");
        assert_eq!(told["machine"], json!(null));
    }
    api.get("/api/v1/boot/explain?machine=m3")
        .await
        .problem(404);
    api.get("/api/v1/boot/explain").await.problem(400);
}

/// Machine `m1`, for which 10.77.0.50 is kept.
async fn with_reservation() -> Api {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24"},
        {"kind": "machine", "name": "m1", "macs": [MAC]},
        {"kind": "reservation", "address": "10.77.0.50", "machine": "m1"},
    ]);
    api.apply(&objects).await.expect(200);
    api
}

#[tokio::test]
async fn a_name_comes_before_an_address() {
    let api = with_reservation().await;
    let path = "/api/v1/machines/10.77.0.50";
    assert_eq!(api.get(path).await.json()["name"], "m1");
    // Makes a new machine of that name, and leaves the other one as it is.
    api.put(path, &json!({"macs": ["52:54:00:00:00:51"]}))
        .await
        .expect(201);
    assert_eq!(api.get(path).await.json()["name"], "10.77.0.50");
    api.delete(path).await.expect(204);
    api.get("/api/v1/machines/m1").await.expect(200);
}

#[tokio::test]
async fn a_machine_is_written_by_its_address() {
    let api = with_reservation().await;
    for key in ["10.77.0.50", MAC] {
        let path = format!("/api/v1/machines/{key}");
        let mut machine = api.get(&path).await.json();
        machine["params"] = json!({"by": key});
        let written = api.put(&path, &machine).await.expect(200).json();
        assert_eq!(written["name"], "m1");
        assert_eq!(written["params"]["by"], key);
    }
}

#[tokio::test]
async fn the_story_of_a_machine_is_that_of_the_nic_it_boots_by() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
         "pools": ["10.77.0.100-10.77.0.109"]},
        {"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:4f", MAC]},
    ]);
    api.apply(&objects).await.expect(200);
    let bind = Bind {
        client: client(MAC),
        address: [10, 77, 0, 100].into(),
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
    let story = api.get("/api/v1/leases/m1/why").await.expect(200).json();
    assert_eq!(story["leases"][0]["address"], "10.77.0.100");
    let (_, detail) = api.get("/api/v1/leases/m2/why").await.problem(400);
    assert!(detail.ends_with("did you mean `m1`?"), "{detail}");
}

#[tokio::test]
async fn who_errs_in_a_name_is_told_the_nearest() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "machine", "name": "r1-u02", "macs": [MAC]},
        {"kind": "template", "name": "preseed.cfg", "contents": "x"},
    ]);
    api.apply(&objects).await.expect(200);
    for (path, hint) in [
        ("machines/r1-u2", "did you mean `r1-u02`?"),
        ("machines/R1-U02/params", "did you mean `r1-u02`?"),
        ("machines/r1-u02/render?template=preseed", "`preseed.cfg`?"),
        ("boot/explain?machine=r1-u2", "did you mean `r1-u02`?"),
        ("machines/10.77.0.9", "no machine has this address"),
        ("machines/52:54:00:00:00:99", "no machine has this MAC"),
        ("templates/preseed", "did you mean `preseed.cfg`?"),
        ("templates/other", "template `other` does not exist"),
    ] {
        let (_, detail) = api.get(&format!("/api/v1/{path}")).await.problem(404);
        assert!(detail.contains(hint), "{path}: {detail}");
    }
    let (_, detail) = api.delete("/api/v1/machines/r1-u2").await.problem(404);
    assert!(detail.ends_with("did you mean `r1-u02`?"), "{detail}");
}
