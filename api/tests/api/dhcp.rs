//! The fields for DHCP and DNS that a PUT keeps, and who may use them.

use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::mac;

/// The kind and key of objects, the fields that old programs send, and those that they do not know.
fn objects() -> [(&'static str, &'static str, Value, Value); 4] {
    let class = json!({"name": "a", "match": {"macs": ["00:04:f2:*"]}, "ignore": true});
    [
        (
            "subnet",
            "lab",
            json!({"name": "lab", "cidr": "10.77.0.0/24"}),
            json!({"boot_data_for_all": true, "always_send": [150], "port_takeover": true}),
        ),
        (
            "machine",
            "m1",
            json!({"name": "m1", "macs": [mac(1)]}),
            json!({"next_server": "muster"}),
        ),
        (
            "reservation",
            "10.77.0.50",
            json!({"address": "10.77.0.50", "mac": mac(2)}),
            json!({"name": "leaf1", "lease_secs": 60, "options": {"67": "a.cfg", "3": ""}, "next_server": "10.77.0.9"}),
        ),
        (
            "settings",
            "cluster",
            json!({"name": "cluster"}),
            json!({"dhcp": {"options": {"42": "10.77.0.9"}, "classes": [class]}, "dns_forwarders": ["192.0.2.53"], "tftp_mtu": 1420, "reservations_without_quorum": true}),
        ),
    ]
}

fn path(kind: &str, key: &str) -> String {
    format!("/api/v1/{}s/{key}", kind.trim_end_matches('s'))
}

fn joined(parts: &[&Value]) -> Value {
    Value::Object(
        parts
            .iter()
            .flat_map(|it| it.as_object().unwrap().clone())
            .collect(),
    )
}

#[tokio::test]
async fn a_put_keeps_the_new_fields_and_an_apply_a_revert_or_a_patch_removes_them() {
    let api = Api::new().await;
    for (kind, key, old, new) in objects() {
        let (path, kind) = (path(kind, key), json!({"kind": kind}));
        let names = || new.as_object().unwrap().keys();
        let stored = async || {
            let object = api.get(&path).await.expect(200).json();
            Vec::from_iter(names().filter_map(|it| object.get(it).cloned()))
        };
        let whole = json!([joined(&[&kind, &old, &new])]);
        api.apply(&whole).await.expect(200);
        let written = stored().await;
        assert_eq!(written.len(), names().count(), "{path}");
        api.put(&path, &old).await.expect(200);
        assert_eq!(stored().await, written, "{path}");
        api.apply(&json!([joined(&[&kind, &old])]))
            .await
            .expect(200);
        assert_eq!(stored().await, [Value::Null; 0], "{path}");

        let revert = path.replace("/v1/", "/v1/revert/");
        let to = json!({"to": api.get(&path).await.json()["revision"]});
        api.apply(&whole).await.expect(200);
        api.post(&revert, &to).await.expect(200);
        assert_eq!(stored().await, [Value::Null; 0], "{path}");

        let nulls = Value::from_iter(names().map(|it| (it, Value::Null)));
        api.apply(&whole).await.expect(200);
        api.patch(&path, &nulls).await.expect(200);
        assert_eq!(stored().await, [Value::Null; 0], "{path}");
    }
}

#[tokio::test]
async fn settings_from_a_program_without_roles_keep_all_that_it_does_not_know() {
    let (api, path) = (Api::new().await, path("settings", "cluster"));
    let new = json!({"kind": "settings", "name": "cluster", "default_roles": [], "balancers": ["192.0.2.0/24"],
        "dhcp": {"options": {"interface-mtu": 9000}}});
    api.apply(&json!([new])).await.expect(200);
    let kept = api
        .put(&path, &json!({"lease_secs": 600}))
        .await
        .expect(200)
        .json();
    assert_eq!(
        (&kept["balancers"], &kept["dhcp"]["options"]),
        (&new["balancers"], &json!({"interface-mtu": "9000"}))
    );
}

#[tokio::test]
async fn mistakes_in_classes_options_and_zones_are_refused_with_their_field() {
    let api = Api::new().await;
    let site = |dhcp| json!({"kind": "settings", "name": "cluster", "dhcp": dhcp});
    let zone = |records| json!({"kind": "zone", "name": "lab.example", "records": records});
    let alias = json!({"name": "a", "type": "CNAME", "value": "b"});
    for (object, expected) in [
        (
            site(json!({"options": {"routers": "x"}})),
            "dhcp.options.routers",
        ),
        (
            site(json!({"classes": [{"name": "a", "pools": ["10.77.0.5"]}]})),
            "has pools",
        ),
        (
            site(json!({"classes": [{"name": "a", "match": {"classes": ["b"]}}, {"name": "b"}]})),
            "must stand before",
        ),
        (
            site(json!({"classes": [{"name": "a", "match": {"macs": ["52:54"]}}]})),
            "52:54:00:*",
        ),
        (
            json!({"kind": "reservation", "address": "10.77.0.5", "mac": mac(1), "name": "a b"}),
            "not a host name",
        ),
        (
            json!({"kind": "zone", "name": "lab.example."}),
            "without a dot",
        ),
        (
            zone(json!([{"name": "a", "value": "b"}])),
            "records[0].value",
        ),
        (
            zone(json!([{"name": "a.lab.example", "value": "10.77.0.5"}])),
            "has the zone in it",
        ),
        (
            zone(json!([alias, {"name": "A", "value": "10.77.0.5"}])),
            "CNAME and another record",
        ),
    ] {
        let (_, detail) = api.apply(&json!([object])).await.problem(422);
        assert!(detail.contains(expected), "{detail}");
    }
}

#[tokio::test]
async fn a_reservation_gives_no_more_power_over_a_machine_than_its_writer_has() {
    let api = Api::with_machines(1).await;
    api.put("/api/v1/templates/private", &json!({"contents": "x"}))
        .await
        .expect(201);
    let rule = |kinds| json!([{"verbs": ["read", "write"], "kinds": kinds}]);
    let addresses = api
        .service_account("addresses", rule(json!(["reservations"])))
        .await;
    let machines = api
        .service_account("machines", rule(json!(["reservations", "machines"])))
        .await;
    for (service_account, fields, status) in [
        (&addresses, json!({"name": "leaf1", "lease_secs": 60}), 201),
        (&addresses, json!({"options": {"67": "own.efi"}}), 403),
        (&addresses, json!({"next_server": "10.77.0.9"}), 403),
        (
            &machines,
            json!({"options": {"67": "{{ render(template='private') }}"}}),
            403,
        ),
        (&machines, json!({"options": {"67": "own.efi"}}), 200),
    ] {
        let body = joined(&[&json!({"mac": mac(1)}), &fields]);
        api.by(service_account, "PUT /reservations/10.77.0.50", body)
            .await
            .expect(status);
    }
}

#[tokio::test]
async fn a_comparison_needs_the_permission_to_read_all_that_an_answer_shows() {
    const KINDS: [&str; 5] = ["leases", "subnets", "reservations", "machines", "settings"];
    let api = Api::new().await;
    let compare = async |name: &str, rules, exchanges: usize| {
        let body = json!({"exchanges": vec![json!({"request": "010106"}); exchanges]});
        api.by(
            &api.service_account(name, rules).await,
            "POST /dhcp/compare",
            body,
        )
        .await
    };
    for lacking in KINDS {
        let others = Vec::from_iter(KINDS.into_iter().filter(|it| *it != lacking));
        compare(lacking, json!([{"verbs": ["read"], "kinds": others}]), 1)
            .await
            .expect(403);
    }
    let rack = json!([
        {"verbs": ["read"], "kinds": ["leases", "subnets", "reservations", "settings"]},
        {"verbs": ["read"], "kinds": ["machines"], "selector": {"rack": "r1"}},
    ]);
    compare("rack", rack, 1).await.expect(403);
    let all = json!([{"verbs": ["read"], "kinds": KINDS}]);
    compare("all", all.clone(), 1).await.expect(200);
    compare("many", all, 1001).await.expect(422);
}

#[tokio::test]
async fn a_put_without_ipxe_features_does_not_widen_a_class() {
    let api = Api::new().await;
    let subnet = |condition: Value| {
        let class = json!({"name": "web", "match": condition, "lease_secs": 60});
        json!({"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "classes": [class]})
    };
    let path = path("subnet", "lab");
    let narrow = subnet(json!({"ipxe_features": [19]}));
    api.apply(&json!([narrow])).await.expect(200);
    for (sent, stored) in [
        (json!({}), json!([19])),
        (json!({"ipxe_features": []}), Value::Null),
    ] {
        let written = api.put(&path, &subnet(sent)).await.expect(200).json();
        assert_eq!(written["classes"][0]["match"]["ipxe_features"], stored);
    }
}
