//! A change says whom it hurts, whichever way it comes.

use std::net::Ipv4Addr;

use muster_storage::Command;
use muster_storage::command::Bind;
use serde_json::{Value, json};

use crate::common::rack::mac;
use crate::common::{Api, client};

fn lab(changes: &Value) -> Value {
    let mut lab = json!({"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
        "pools": ["10.77.0.100-10.77.0.199"], "dns_servers": ["10.77.0.10"]});
    json_patch::merge(&mut lab, changes);
    lab
}

/// A subnet with three clients in its pool, a zone, forwarders and a virtual IP.
async fn site() -> Api {
    let api = Api::new().await;
    let zone = json!({"kind": "zone", "name": "lab.example"});
    api.apply(&json!([lab(&json!({})), zone])).await.expect(200);
    let settings =
        json!({"service_addresses": ["10.77.0.10/24"], "dns_forwarders": ["192.0.2.53"]});
    api.patch("/api/v1/settings/cluster", &settings)
        .await
        .expect(200);
    for (number, host) in [(1, 100), (2, 150), (3, 151)] {
        api.lease(number, host).await;
    }
    api
}

/// What the dry run of `METHOD /path` says of whom it hurts. The warnings begin with the same.
async fn hurts(api: &Api, request: &str, body: &Value) -> String {
    let (method, path) = request.split_once(' ').unwrap();
    let body = match body {
        Value::Null => String::new(),
        body => body.to_string(),
    };
    let path = format!("/api/v1/dry-run{path}");
    let answer = api.call(method, &path, &[], body).await.expect(200).json();
    let hurts = answer["hurts"].as_array().cloned().unwrap_or_default();
    let warnings = answer["warnings"].as_array().unwrap();
    assert!(warnings.starts_with(&hurts), "{answer}");
    Vec::from_iter(hurts.iter().filter_map(Value::as_str)).join("\n")
}

/// Checks the dry runs of requests. An empty text means that nobody is hurt.
pub async fn check(api: &Api, cases: &[(&str, Value, &str)]) {
    for (request, body, expected) in cases {
        let said = hurts(api, request, body).await;
        assert!(said.contains(*expected), "{request} {body}: {said}");
        assert_eq!(said.is_empty(), expected.is_empty(), "{request}: {said}");
    }
}

#[tokio::test]
async fn a_subnet_names_the_clients_that_cannot_renew() {
    let (patch, prune) = ("PATCH /subnets/lab", "POST /sets/default/apply?prune=true");
    let small = json!({"pools": ["10.77.0.100-10.77.0.120"]});
    let two = "with the new pools, 2 clients cannot renew their leases: 10.77.0.150 (";
    let all = "3 clients cannot renew their leases: 10.77.0.100 (";
    let in_class = json!({"pools": ["10.77.0.100-10.77.0.120"], "classes": [{"name": "pxe",
        "match": {"vendor_classes": ["PXEClient*"]}, "pools": ["10.77.0.150-10.77.0.160"]}]});
    let narrow = json!({"cidr": "10.77.0.0/25", "pools": ["10.77.0.100-10.77.0.120"]});
    let reserved_only = json!([lab(&json!({"mode": "reserved-only"})),
        {"kind": "reservation", "address": "10.77.0.100", "mac": mac(1)}]);
    let zone = json!({"kind": "zone", "name": "lab.example"});
    let cases = [
        ("DELETE /subnets/lab", Value::Null, all),
        (patch, small.clone(), two),
        ("PUT /subnets/lab", lab(&small), two),
        ("POST /apply", json!([lab(&small)]), two),
        (patch, narrow, "with the new cidr and pools, 2 clients"),
        (patch, json!({"mode": "off"}), all),
        (patch, json!({"mode": "proxy"}), all),
        (patch, json!({"mode": "reserved-only"}), all),
        ("POST /apply", reserved_only, "mode, 2 clients"),
        (patch, json!({"match": "mac"}), all),
        (prune, json!([zone]), all),
        (prune, json!([zone, lab(&json!({"name": "renamed"}))]), ""),
        (patch, json!({"pools": ["10.77.0.100-10.77.0.151"]}), ""),
        (patch, in_class, ""),
        (patch, json!({"lease_secs": 600}), ""),
    ];
    check(&site().await, &cases).await;
}

#[tokio::test]
async fn all_clients_of_a_large_subnet_are_counted() {
    let api = Api::new().await;
    let wide = json!({"cidr": "10.77.0.0/16", "pools": ["10.77.1.0-10.77.9.0"]});
    api.apply(&json!([lab(&wide)])).await.expect(200);
    let addresses = (Ipv4Addr::new(10, 77, 1, 0).to_bits()..).map(Ipv4Addr::from_bits);
    for (number, address) in addresses.take(1100).enumerate() {
        let bind = Bind {
            client: client(&mac(number)),
            address,
            node: api.cluster.node_id(),
            sent: None,
        };
        api.propose(Command::Bind(Box::new(bind))).await;
    }
    let all = "1100 clients cannot renew their leases: 10.77.1.0 (";
    check(&api, &[("DELETE /subnets/lab", Value::Null, all)]).await;
}

#[tokio::test]
async fn real_writes_bulk_writes_and_reverts_say_it_too() {
    let api = site().await;
    let lost = "2 clients cannot renew";
    let small = json!({"pools": ["10.77.0.100-10.77.0.120"]});
    let patched = api.patch("/api/v1/subnets/lab", &small).await.expect(200);
    assert!(patched.text.contains(lost), "{}", patched.text);

    let widened = api.apply(&json!([lab(&json!({}))])).await.expect(200);
    assert_eq!(widened.json()["hurts"], Value::Null);
    let back = json!({"to": patched.json()["revision"]});
    check(&api, &[("POST /revert/subnets/lab", back, lost)]).await;

    let applied = api.apply(&json!([lab(&small)])).await.expect(200);
    assert!(applied.text.contains(lost), "{}", applied.text);

    let select = json!({"select": {"keys": ["lab"]}});
    let deleted = api.post("/api/v1/bulk/subnets/delete", &select).await;
    let text = deleted.expect(200).text;
    assert!(text.contains("1 client cannot renew its lease"), "{text}");
}

#[tokio::test]
async fn a_reservation_names_the_client_that_has_its_address() {
    let api = site().await;
    let reservation = |host: u8, number: usize| {
        let address = format!("10.77.0.{host}");
        json!({"kind": "reservation", "address": address, "mac": mac(number)})
    };
    let all = [reservation(50, 5), reservation(60, 6), reservation(100, 1)];
    api.apply(&json!(all)).await.expect(200);
    api.lease(5, 50).await;
    let another = "is kept for another client";
    let cases = [
        (
            "DELETE /reservations/10.77.0.50",
            Value::Null,
            "cannot renew its lease without the reservation",
        ),
        (
            "DELETE /reservations/10.77.0.100",
            Value::Null,
            "no longer kept for it",
        ),
        ("DELETE /reservations/10.77.0.60", Value::Null, ""),
        ("PUT /reservations/10.77.0.50", reservation(50, 7), another),
        ("POST /reservations", reservation(150, 7), another),
        ("POST /reservations", reservation(150, 2), ""),
        ("PATCH /reservations/10.77.0.50", json!({"name": "a"}), ""),
    ];
    check(&api, &cases).await;
}

#[tokio::test]
async fn settings_and_zones_say_what_no_longer_answers() {
    let settings = "PATCH /settings/cluster";
    let named = "use 10.77.0.10 get no answer; it is still in dns_servers of subnet `lab`";
    let hosts = "the hosts in subnet `lab` no longer resolve";
    let cases = [
        (settings, json!({"service_addresses": []}), named),
        (
            settings,
            json!({"service_addresses": ["10.77.0.11/24"]}),
            named,
        ),
        ("DELETE /settings/cluster", Value::Null, named),
        (
            settings,
            json!({"dns_forwarders": []}),
            "the clients in subnet `lab` cannot resolve",
        ),
        (settings, json!({"dns_forwarders": ["192.0.2.54"]}), ""),
        ("PUT /settings/cluster", json!({"lease_secs": 600}), ""),
        ("DELETE /zones/lab.example", Value::Null, hosts),
        ("PATCH /zones/lab.example", json!({"subnets": []}), hosts),
        ("PATCH /zones/lab.example", json!({"subnets": ["lab"]}), ""),
    ];
    check(&site().await, &cases).await;
}

#[tokio::test]
async fn removing_a_class_of_the_site_names_the_subnets_that_need_it() {
    let api = Api::new().await;
    let of_site = |names: &[&str]| {
        let classes = names
            .iter()
            .map(|name| json!({"name": name, "match": {"user_classes": [name]}}));
        json!({"dhcp": {"classes": Vec::from_iter(classes)}})
    };
    api.patch("/api/v1/settings/cluster", &of_site(&["cameras", "phones"]))
        .await
        .expect(200);
    let classes = json!({"classes": [{"name": "doors", "match": {"classes": ["cameras"]}}]});
    api.apply(&json!([lab(&classes)])).await.expect(200);
    let (settings, named) = ("PATCH /settings/cluster", "still named in subnet `lab`");
    let cases = [
        (settings, of_site(&["phones"]), named),
        (settings, of_site(&["cameras"]), ""),
        ("DELETE /settings/cluster", Value::Null, named),
    ];
    check(&api, &cases).await;
}

#[tokio::test]
async fn hidden_clients_are_neither_named_nor_counted() {
    let api = site().await;
    let rules = json!([{"verbs": ["read", "write", "delete"], "kinds": ["subnets"]}]);
    let service_account = api.service_account("network", rules).await;
    let answer = api.by(&service_account, "DELETE /dry-run/subnets/lab", Value::Null);
    assert_eq!(
        answer.await.expect(200).json()["hurts"],
        json!(["subnet `lab`: without the subnet, clients cannot renew their leases"])
    );
}

#[tokio::test]
async fn an_apply_says_what_it_removes_of_another_file() {
    let both = json!({"a": 1, "b": 2});
    let of_first = "this removes params.b, which file `a.yaml` has set";
    for (first, second, set, expected) in [
        ("a.yaml", "b.yaml", "default", Some(of_first)),
        ("a.yaml", "-", "default", Some(of_first)),
        ("a.yaml", "a.yaml", "default", None),
        ("-", "b.yaml", "default", None),
        ("a.yaml", "b.yaml", "other", None),
    ] {
        let api = Api::new().await;
        apply(&api, first, "default", json!({"params": both})).await;
        let said = apply(&api, second, set, json!({"params": {"a": 1}})).await;
        match expected {
            Some(text) => assert!(said.contains(text) && said.contains("--set"), "{said}"),
            None => assert_eq!(said, "", "{first}, then {second} in {set}"),
        }
    }
}

#[tokio::test]
async fn only_its_own_file_deletes_a_secret_by_leaving_it_out() {
    let api = Api::new().await;
    let secure = json!([{"kind": "param", "name": "pw", "secure": true}]);
    api.apply(&secure).await.expect(200);
    apply(&api, "a.yaml", "default", json!({"params": {"pw": "hush"}})).await;
    let secret = async || api.get("/api/v1/profiles/p").await.json()["params"]["pw"].clone();

    let other = json!([{"kind": "profile", "name": "p", "params": {"a": 1}}]);
    let answer = api.by("muster-files: b.yaml=1", "POST /sets/default/apply", other);
    let (_, detail) = answer.await.problem(409);
    assert!(
        detail.contains("the secret that file `a.yaml` has set"),
        "{detail}"
    );
    assert_eq!(secret().await, "<secure>");

    apply(&api, "a.yaml", "default", json!({"params": {"a": 1}})).await;
    assert_eq!(secret().await, Value::Null);
}

#[tokio::test]
async fn the_same_objects_from_a_file_of_another_name_write_nothing() {
    let api = Api::new().await;
    apply(&api, "a.yaml", "default", json!({"description": "a"})).await;
    apply(&api, "b.yaml", "default", json!({"description": "a"})).await;
    let said = apply(&api, "c.yaml", "default", json!({})).await;
    assert!(said.contains("which file `a.yaml` has set"), "{said}");
}

/// So it is for what was applied before the cluster remembered names.
#[tokio::test]
async fn a_file_without_a_name_is_another_one_if_they_share_no_field() {
    let api = Api::new().await;
    apply(&api, "-", "default", json!({"params": {"a": 1}})).await;
    let said = apply(&api, "b.yaml", "default", json!({"description": "b"})).await;
    assert!(said.contains("params.a, which an earlier file"), "{said}");
}

/// Applies a profile from a file. Returns the first thing that is said of whom it hurts.
async fn apply(api: &Api, file: &str, set: &str, mut fields: Value) -> String {
    json_patch::merge(&mut fields, &json!({"kind": "profile", "name": "p"}));
    let header = format!("muster-files: {file}=1");
    let request = format!("POST /sets/{set}/apply");
    let answer = api.by(&header, &request, json!([fields])).await;
    let answer = answer.expect(200).json();
    answer["hurts"][0].as_str().unwrap_or_default().to_owned()
}
