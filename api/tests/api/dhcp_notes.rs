//! What people are told when DHCP does not do what they may expect.

use muster_site::visible::HIDDEN_REASON;
use muster_storage::Command;
use muster_storage::command::{Bind, DhcpClient};
use muster_storage::model::Octets;
use serde_json::{Value, json};

use crate::common::rack::mac;
use crate::common::{Api, client};

const SENT_AWAY: &str = "DHCP sends it to another boot server: `next_server` of subnet `lab` names 10.77.0.9; to boot \
                         it from this cluster, run `muster machines patch m1 -p 'next_server: muster'`";

async fn change_lab(api: &Api, fields: Value) {
    api.patch("/api/v1/subnets/lab", &fields).await.expect(200);
}

/// Machine `m1`, in a subnet that still names the old boot server.
async fn migrating() -> Api {
    let api = Api::with_machines(1).await;
    change_lab(
        &api,
        json!({"next_server": "10.77.0.9", "options": {"67": "old.efi"}}),
    )
    .await;
    api
}

async fn explain(api: &Api) -> Value {
    api.get("/api/v1/boot/explain?machine=m1")
        .await
        .expect(200)
        .json()
}

async fn warnings_of_dry_run(api: &Api) -> Value {
    let order = json!({"bootenv": "deb"});
    let answer = api
        .post("/api/v1/dry-run/machines/m1/install", &order)
        .await;
    answer.expect(200).json()["warnings"].clone()
}

#[tokio::test]
async fn explain_says_that_dhcp_sends_a_machine_elsewhere_until_the_remedy_is_applied() {
    let api = migrating().await;
    api.install("m1").await;
    let plan = explain(&api).await;
    let installs = "m1 installs deb at its next network boot";
    assert_eq!(plan["summary"], format!("{installs}, but {SENT_AWAY}"));
    assert_eq!(
        plan["dhcp_notes"],
        json!([{"code": "other_boot_server", "text": SENT_AWAY}])
    );
    assert_eq!(plan["uefi_loader"], "old.efi");

    api.change("m1", json!({"next_server": "muster"})).await;
    let plan = explain(&api).await;
    assert_eq!(
        (&plan["summary"], &plan["dhcp_notes"]),
        (&json!(installs), &Value::Null)
    );
}

#[tokio::test]
async fn every_way_to_request_an_install_warns() {
    let order = json!({"bootenv": "deb"});
    let of_many = json!({"bootenv": "deb", "select": {"label": "rack=r1"}});
    for (path, body) in [
        ("machines/m1/install", &order),
        ("machines/m1/install?force=true", &order),
        ("dry-run/machines/m1/install", &order),
        ("bulk/machines/install", &of_many),
        ("dry-run/bulk/machines/install", &of_many),
    ] {
        let answer = migrating()
            .await
            .post(&format!("/api/v1/{path}"), body)
            .await;
        let warning = format!("machine `m1`: {SENT_AWAY}");
        assert!(answer.text.contains(&warning), "{path}: {}", answer.text);
    }
}

#[tokio::test]
async fn the_warning_is_for_the_bootenv_of_the_install() {
    let api = migrating().await;
    let own = api.cluster.advertise().to_string();
    let class = json!({"name": "moved", "match": {"bootenvs": ["deb"]}, "next_server": own});
    change_lab(&api, json!({"classes": [class]})).await;
    assert_eq!(explain(&api).await["dhcp_notes"][0]["text"], SENT_AWAY);
    assert_eq!(warnings_of_dry_run(&api).await, json!([]));
}

#[tokio::test]
async fn a_warning_that_depends_on_the_firmware_or_the_network_says_so() {
    let api = Api::with_machines(1).await;
    let class =
        json!({"name": "bios", "match": {"architectures": [0]}, "next_server": "10.77.0.9"});
    let old = json!({"kind": "subnet", "name": "old", "cidr": "10.78.0.0/24", "classes": [class]});
    api.apply(&json!([old])).await.expect(200);
    let warnings = warnings_of_dry_run(&api).await.to_string();
    let expected = format!(
        "if it boots by BIOS PXE with {} in subnet `old`, DHCP sends it to another boot server: `next_server` of class `bios`",
        mac(1)
    );
    assert!(warnings.contains(&expected), "{warnings}");
    api.lease(1, 100).await;
    assert_eq!(warnings_of_dry_run(&api).await, json!([]));
}

#[tokio::test]
async fn the_other_server_is_hidden_from_those_who_read_only_machines() {
    let api = migrating().await;
    let rules = json!([{"verbs": ["read"], "kinds": ["machines"]}]);
    let reader = api.service_account("reader", rules).await;
    let answer = api
        .by(&reader, "GET /boot/explain?machine=m1", Value::Null)
        .await;
    let text = answer.expect(200).text;
    assert!(
        text.contains("another boot server") && text.contains(HIDDEN_REASON),
        "{text}"
    );
    assert!(
        !text.contains("10.77.0.9") && !text.contains("old.efi"),
        "{text}"
    );
}

#[tokio::test]
async fn the_holder_of_a_port_is_named() {
    let api = Api::with_machines(1).await;
    let reservation = json!({"kind": "reservation", "address": "10.77.0.50", "circuit_id": "Gi7"});
    api.apply(&json!([reservation])).await.expect(200);
    let note = async |key: &str| {
        let story = api
            .get(&format!("/api/v1/leases/{key}/why"))
            .await
            .expect(200)
            .json();
        story["notes"][0]["text"].as_str().unwrap().to_owned()
    };
    let reserved = "10.77.0.50 is reserved for port `Gi7`, and";
    assert_eq!(
        note("10.77.0.50").await,
        format!("{reserved} nobody holds it")
    );
    let bind = Bind {
        client: DhcpClient {
            relay: Some(Octets(b"\x01\x03Gi7".to_vec())),
            ..client(&mac(1))
        },
        address: [10, 77, 0, 50].into(),
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
    let held = note("10.77.0.50").await;
    assert!(
        held.starts_with(&format!("{reserved} {} (machine `m1`) holds it", mac(1))),
        "{held}"
    );
    assert_eq!(note("m1").await, held);
    assert_eq!(explain(&api).await["dhcp_notes"][0]["text"], held);
}

#[tokio::test]
async fn apply_names_the_options_that_proxy_mode_does_not_send() {
    let api = Api::new().await;
    let options =
        json!({"17": "/root", "42": "10.77.0.9", "43": "0x01", "209": "a", "211": 5, "6": ""});
    let class = json!({"name": "a", "options": {"43": "0x01", "67": "a.0", "interface-mtu": 9000}});
    let ntp = json!({"42": "10.77.0.9"});
    let mut site = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "mode": "proxy", "options": options, "classes": [class]},
        {"kind": "reservation", "address": "10.77.0.50", "mac": mac(2), "options": ntp},
        {"kind": "machine", "name": "m1", "macs": [mac(1)], "options": ntp},
        {"kind": "settings", "name": "cluster", "dhcp": {"options": ntp}},
    ]);
    let text = api.apply(&site).await.expect(200).text;
    for fields in [
        "subnet `lab`: options.42, options.43, classes[0].options.interface-mtu",
        "reservation `10.77.0.50`: options.42",
        "machine `m1`: options.42",
        "settings `cluster`: dhcp.options.42",
    ] {
        assert!(
            text.contains(&format!("{fields}: not sent in proxy mode")),
            "{fields}: {text}"
        );
    }
    site[0]["mode"] = json!("reserved-only");
    let text = api.apply(&site).await.expect(200).text;
    assert!(!text.contains("not sent in proxy mode"), "{text}");
}

#[tokio::test]
async fn always_send_takes_only_options_that_need_no_request() {
    let api = Api::with_machines(0).await;
    for (key, expected) in [
        ("tftp", "is not a DHCP option"),
        ("54", "set by the DHCP server"),
        ("108", "RFC 8925"),
    ] {
        let answer = api
            .patch("/api/v1/subnets/lab", &json!({"always_send": ["150", key]}))
            .await;
        let text = answer.expect(422).text;
        assert!(
            text.contains("always_send[1]") && text.contains(expected),
            "{text}"
        );
    }
}

#[tokio::test]
async fn a_note_names_the_host_of_a_url_without_its_credentials() {
    let api = migrating().await;
    let file = json!({"options": {"67": "http://hush@10.77.0.8/old.efi"}});
    change_lab(&api, file).await;
    api.install("m1").await;
    let notes = explain(&api).await["dhcp_notes"].to_string();
    assert!(
        notes.contains("names 10.77.0.8") && !notes.contains("hush"),
        "{notes}"
    );
}
