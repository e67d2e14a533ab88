//! The interfaces of a machine, its primary address, and the conflicts of static addresses.

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::rack::{column, mac, url};
use crate::common::{Api, client};

fn fixed(host: u8) -> Value {
    json!({"ethernets": {"lan": {"addresses": [format!("10.77.0.{host}/24")]}}})
}

fn with_network(network: Value) -> Value {
    json!({"params": {"network": network}})
}

async fn listed_address(api: &Api, machine: &str) -> String {
    let condition = format!("name={machine}");
    let query = [("where", condition.as_str()), ("fields", "address")];
    let found = api.get(&url("search/machines", &query)).await;
    column(&found.expect(200).json(), "address")
}

/// The warnings of a change of a machine.
async fn warnings_of(api: &Api, machine: &str, change: Value) -> String {
    let path = format!("/api/v1/machines/{machine}");
    api.patch(&path, &change).await.expect(200).json()["warnings"].to_string()
}

fn is_leasable(api: &Api, host: u8) -> bool {
    let (stranger, address) = (client("52:54:00:09:09:09"), [10, 77, 0, host].into());
    api.cluster
        .read(|state| state.would_bind(&stranger, address, state.time()))
}

#[tokio::test]
async fn lists_and_templates_give_one_primary_address() {
    let api = Api::with_machines(0).await;
    let contents = "{{ machine.primary_address }} {{ machine.address }}";
    let objects = json!([
        {"kind": "machine", "name": "m1", "macs": [mac(1), mac(2)]},
        {"kind": "reservation", "address": "10.77.0.50", "mac": mac(2)},
        {"kind": "template", "name": "both", "contents": contents},
    ]);
    api.apply(&objects).await.expect(200);
    api.lease(1, 91).await;
    api.lease(2, 50).await;
    assert_eq!(listed_address(&api, "m1").await, "10.77.0.50");
    let rendered = api.get("/api/v1/machines/m1/render?template=both").await;
    let rendered = rendered.expect(200).text;
    assert!(rendered.contains("10.77.0.50 10.77.0.91"), "{rendered}");
}

#[tokio::test]
async fn a_static_address_replaces_the_lease_once_an_install_sets_it() {
    let api = Api::with_machines(1).await;
    api.lease(1, 91).await;
    api.change("m1", with_network(fixed(5))).await;
    assert_eq!(listed_address(&api, "m1").await, "10.77.0.91");
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    assert_eq!(listed_address(&api, "m1").await, "10.77.0.5");

    let by_address = api.get("/api/v1/machines/10.77.0.5").await;
    assert_eq!(by_address.expect(200).json()["name"], "m1");

    let rescue = json!([{"kind": "bootenv", "name": "rescue", "kernel": "vmlinuz"}]);
    api.apply(&rescue).await.expect(200);
    api.change("m1", json!({"bootenv": "rescue"})).await;
    assert_eq!(listed_address(&api, "m1").await, "10.77.0.91");
}

#[tokio::test]
async fn a_lease_is_shown_on_the_bond_that_asks_for_it() {
    let api = Api::with_machines(1).await;
    let network = json!({
        "ethernets": {"left": {"match": {"macaddress": mac(1)}}, "right": {"match": {"macaddress": mac(2)}}},
        "bonds": {"bond0": {"interfaces": ["left", "right"], "dhcp4": true}},
        "vlans": {"storage": {"id": 20, "link": "bond0", "addresses": ["10.1.0.5/24"], "gateway6": "2001:db8::1"}},
    });
    let change = json!({"macs": [mac(1), mac(2), mac(3)], "params": {"network": network}});
    api.change("m1", change).await;
    api.lease(2, 92).await;
    api.lease(3, 93).await;
    api.install("m1").await;
    let found = api.get("/api/v1/machines/m1/interfaces").await;
    let found = found.expect(200).json();
    assert_eq!(found["primary_address"], "10.77.0.92");
    let interfaces = found["interfaces"].as_array().unwrap().iter();
    let rows: Vec<String> = interfaces
        .map(|interface| {
            let addresses = column(&json!({"items": interface["addresses"]}), "address");
            format!("{} {addresses}", interface["name"].as_str().unwrap_or("-"))
        })
        .collect();
    let expected = [
        "bond0 10.77.0.92",
        "left ",
        "right ",
        "storage 10.1.0.5",
        "- 10.77.0.93",
    ];
    assert_eq!(rows, expected);
}

#[tokio::test]
async fn a_static_address_that_something_else_has_gets_a_warning() {
    let api = Api::with_machines(3).await;
    api.lease(3, 93).await;
    assert!(
        !warnings_of(&api, "m1", with_network(fixed(91)))
            .await
            .contains("static")
    );
    assert!(!is_leasable(&api, 91));
    for (host, words) in [
        (91, "also that of machine `m1`"),
        (93, "is leased to 52:54:00:00:00:03"),
    ] {
        let warnings = warnings_of(&api, "m2", with_network(fixed(host))).await;
        assert!(warnings.contains(words), "{warnings}");
    }
    for (path, host) in [("dry-run/machines", 93), ("machines", 91)] {
        let new = json!({"name": "new", "macs": [mac(8)], "params": {"network": fixed(host)}});
        let answer = api.post(&format!("/api/v1/{path}"), &new).await.text;
        assert!(answer.contains("the static address"), "{answer}");
    }
    api.delete("/api/v1/machines/new").await;
    let reservation = json!({"address": "10.77.0.91", "mac": mac(9)});
    let answer = api.post("/api/v1/reservations", &reservation).await.text;
    assert!(answer.contains("also that of machine `m1`"), "{answer}");

    let profile = json!([{"kind": "profile", "name": "rack", "params": {"network": fixed(7)}}]);
    api.apply(&profile).await.expect(200);
    let change = json!({"profiles": ["rack"], "params": {"network": null}});
    api.change("m1", change.clone()).await;
    assert!(is_leasable(&api, 92));
    let warnings = warnings_of(&api, "m2", change).await;
    assert!(
        warnings.contains("10.77.0.7 is also that of machine `m1`"),
        "{warnings}"
    );
}

#[tokio::test]
async fn no_install_configures_the_address_of_another_host() {
    let api = Api::with_machines(3).await;
    api.lease(3, 93).await;
    api.change("m1", with_network(fixed(5))).await;
    let order = json!({"bootenv": "deb"});
    for (host, words) in [
        (5, "also that of machine `m1`"),
        (93, "is leased to 52:54:00:00:00:03"),
    ] {
        api.change("m2", with_network(fixed(host))).await;
        let refusal = api.post("/api/v1/machines/m2/install", &order).await;
        let refusal = refusal.expect(422).text;
        assert!(refusal.contains(words), "{refusal}");
    }
    api.change("m2", with_network(fixed(6))).await;
    api.install("m2").await;
}

#[tokio::test]
async fn a_claim_reports_its_static_address_and_takes_none_from_others() {
    let api = Api::with_machines(4).await;
    let objects = json!([
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m1", "m2", "m3"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    api.change("m4", with_network(fixed(4))).await;
    for number in 1..=3 {
        api.lease(number, 90 + number as u8).await;
    }
    for (holder, host, reported, words) in [
        ("own", 5, "10.77.0.5", None),
        ("taken", 4, "10.77.0.92", Some("10.77.0.4 is also that of")),
        ("pooled", 100, "10.77.0.100", Some("is in a DHCP pool")),
    ] {
        let order = json!({"pool": "ci", "holder": holder, "bootenv": "deb", "params": {"network": fixed(host)}});
        if let Some(words) = words {
            let refusal = api.post("/api/v1/claims", &order).await.expect(422).text;
            assert!(refusal.contains(words), "{refusal}");
        }
        let claim = api.post("/api/v1/claims?force=true", &order).await;
        let claim = claim.expect(200).json();
        assert_eq!(claim["machines"][0]["address"], reported, "{claim}");
        let warnings = claim["warnings"].to_string();
        assert_eq!(
            warnings.contains("static address"),
            words.is_some(),
            "{warnings}"
        );
        assert!(warnings.contains(words.unwrap_or_default()), "{warnings}");
    }
    assert!(is_leasable(&api, 100));
}

#[tokio::test]
async fn the_static_addresses_of_a_team_block_no_pool_and_name_no_other_machine() {
    let api = Api::with_machines(2).await;
    let rules = json!([{"verbs": ["read", "write"], "kinds": ["machines"], "names": ["m1"]}]);
    let team = api.service_account("team", rules).await;
    api.change("m2", with_network(fixed(4))).await;
    let set = async |host| {
        let change = with_network(fixed(host));
        api.by(&team, "PATCH /machines/m1", change)
            .await
            .expect(200)
            .text
    };
    let answer = set(4).await;
    assert!(
        answer.contains("in use by another host") && !answer.contains("m2"),
        "{answer}"
    );
    assert_eq!(listed_address(&api, "m1").await, "-");

    assert!(set(100).await.contains("is in a DHCP pool"));
    api.change("m1", json!({"labels": {"seen": "yes"}})).await;
    assert!(is_leasable(&api, 100));
    api.change("m1", with_network(fixed(101))).await;
    assert!(!is_leasable(&api, 101));
}

#[tokio::test]
async fn the_change_of_a_mac_says_what_still_has_the_old_one() {
    let api = Api::with_machines(1).await;
    let reservation = json!([{"kind": "reservation", "address": "10.77.0.50", "mac": mac(1)}]);
    api.apply(&reservation).await.expect(200);
    let network = json!({"ethernets": {"lan": {"match": {"macaddress": mac(1)}, "dhcp4": true}}});
    api.change("m1", with_network(network)).await;
    api.lease(1, 50).await;
    let answer = api
        .patch("/api/v1/machines/m1", &json!({"macs": [mac(2)]}))
        .await;
    let answer = answer.expect(200).text;
    for words in [
        "muster reservations patch 10.77.0.50",
        "`network` still has the MAC",
    ] {
        assert!(answer.contains(words), "{answer}");
    }

    let change = json!({"mac": mac(2)});
    api.patch("/api/v1/reservations/10.77.0.50", &change)
        .await
        .expect(200);
    api.lease(2, 50).await;
}

async fn patch_text(api: &Api, path: &str, fields: Value) -> String {
    api.patch(&format!("/api/v1/{path}"), &fields)
        .await
        .expect(200)
        .text
}

#[tokio::test]
async fn a_mac_that_is_removed_in_a_second_step_is_named_until_the_network_is_corrected() {
    let api = Api::with_machines(1).await;
    let network = |number| {
        with_network(
            json!({"ethernets": {"lan": {"match": {"macaddress": mac(number)}, "dhcp4": true}}}),
        )
    };
    api.change("m1", network(1)).await;
    let stale = format!("`network` still has the MAC {}", mac(1));
    for (fields, warns, dangles) in [
        (json!({"macs": [mac(1), mac(2)]}), false, false),
        (json!({"macs": [mac(2)]}), true, true),
        (json!({"description": "later"}), false, true),
        (network(2), false, false),
    ] {
        let answer = patch_text(&api, "machines/m1", fields).await;
        assert_eq!(
            answer.matches(&stale).count(),
            usize::from(warns),
            "{answer}"
        );
        let for_doctor = api.cluster.read(|state| {
            muster_site::machine_references::dangling(state, state.machine("m1").unwrap())
        });
        assert_eq!(
            for_doctor.concat().contains(&stale),
            dangles,
            "{for_doctor:?}"
        );
    }
}

#[tokio::test]
async fn no_single_mac_is_advised_if_several_are_replaced() {
    let api = Api::with_machines(1).await;
    api.change("m1", json!({"macs": [mac(1), mac(2)]})).await;
    let reservation = |number| json!({"kind": "reservation", "address": format!("10.77.0.5{number}"), "mac": mac(number)});
    api.apply(&json!([reservation(1), reservation(2)]))
        .await
        .expect(200);
    let answer = patch_text(&api, "machines/m1", json!({"macs": [mac(3), mac(4)]})).await;
    assert_eq!(answer.matches("NEW_MAC").count(), 2, "{answer}");
}

#[tokio::test]
async fn a_reservation_outside_all_subnets_gives_way_to_a_lease() {
    let api = Api::with_machines(1).await;
    let reservation = json!([{"kind": "reservation", "address": "10.77.0.250", "machine": "m1"}]);
    api.apply(&reservation).await.expect(200);
    patch_text(
        &api,
        "subnets/lab",
        json!({"cidr": "10.77.0.0/25", "pools": ["10.77.0.100-10.77.0.120"]}),
    )
    .await;
    api.lease(1, 100).await;
    let addresses = api.cluster.read(|state| {
        let all = state.machine_addresses(state.machine("m1").unwrap(), api.cluster.now());
        Vec::from_iter(all.iter().map(|found| found.address.to_string()))
    });
    assert_eq!(addresses, ["10.77.0.100"]);
}

#[tokio::test]
async fn a_team_cannot_reserve_the_static_address_of_another_machine() {
    let api = Api::with_machines(2).await;
    let rules = json!([
        {"verbs": ["read", "write"], "kinds": ["machines"], "names": ["m1"]},
        {"verbs": ["read", "write"], "kinds": ["reservations"], "names": ["10.77.0.4", "10.77.0.5"]},
    ]);
    let team = api.service_account("team", rules).await;
    api.change("m2", with_network(fixed(4))).await;
    for (address, status) in [("10.77.0.4", 403), ("10.77.0.5", 201)] {
        let reservation = json!({"address": address, "machine": "m1"});
        api.by(&team, "POST /reservations", reservation)
            .await
            .expect(status);
    }
}

#[tokio::test]
async fn a_bond_of_nics_that_are_known_only_by_name_gets_a_warning() {
    let api = Api::with_machines(1).await;
    let network = json!({
        "ethernets": {"eno1": {}, "eno2": {}},
        "bonds": {"bond0": {"interfaces": ["eno1", "eno2"], "dhcp4": true}},
    });
    let change = json!({"macs": [mac(1), mac(2)], "params": {"network": network}});
    let warnings = warnings_of(&api, "m1", change).await;
    assert!(warnings.contains("member eno1 of bond0"), "{warnings}");
}

#[tokio::test]
async fn what_does_not_count_of_a_network_is_named_by_the_write_and_the_list() {
    let api = Api::with_machines(1).await;
    let nic = json!({"lan": {"match": {"macaddress": mac(1)}}});
    let addresses =
        Vec::from_iter((0..257).map(|at| format!("10.9.{}.{}/16", at / 200, 1 + at % 200)));
    for (network, words) in [
        (
            json!({"ethernets": nic, "bonds": {"bond0": {"interfaces": ["lan"], "dhcp4": true, "macaddress": mac(7)}}}),
            format!("add {} to the machine's `macs`", mac(7)),
        ),
        (
            json!({"ethernets": nic, "bridges": {"br0": {"interfaces": ["wan"]}}}),
            "br0 is built on wan".to_owned(),
        ),
        (
            json!({"ethernets": {"lan": {"addresses": addresses}}}),
            "more than 256 addresses".to_owned(),
        ),
    ] {
        api.change("m1", with_network(Value::Null)).await;
        let warnings = warnings_of(&api, "m1", with_network(network)).await;
        assert_eq!(warnings.matches(&words).count(), 1, "{warnings}");
        let listed = api.get("/api/v1/machines/m1/interfaces").await.text;
        assert!(listed.contains(&words), "{listed}");
    }
    let profile = json!({"params": {"network": {"ethernets": {"lan": {"addresses": addresses}}}}});
    let answer = api.put("/api/v1/profiles/wide", &profile).await.text;
    assert!(answer.contains("more than 256 addresses"), "{answer}");
}

#[tokio::test]
async fn the_addresses_of_a_team_stay_its_own_when_an_administrator_brings_them_back() {
    let api = Api::with_machines(1).await;
    let rules = json!([{"verbs": ["read", "write"], "kinds": ["machines"], "names": ["m1"]}]);
    let team = api.service_account("team", rules).await;
    let revert = async |version: &Value| {
        let to = json!({"to": version["revision"]});
        api.post("/api/v1/revert/machines/m1", &to)
            .await
            .expect(200);
    };
    let of_team = api
        .by(&team, "PATCH /machines/m1", with_network(fixed(100)))
        .await;
    let of_team = of_team.expect(200).json();
    let of_operator = api
        .patch("/api/v1/machines/m1", &with_network(fixed(101)))
        .await;
    let of_operator = of_operator.expect(200).json();

    revert(&of_team).await;
    assert!(is_leasable(&api, 100) && is_leasable(&api, 101));
    api.delete("/api/v1/machines/m1").await.expect(204);
    api.post("/api/v1/undelete/machines/m1", &json!({}))
        .await
        .expect(201);
    assert!(is_leasable(&api, 100));
    revert(&of_operator).await;
    assert!(!is_leasable(&api, 101));
}

#[tokio::test]
async fn of_equal_reservations_the_one_with_the_name_of_the_machine_is_primary() {
    let api = Api::with_machines(1).await;
    let objects = json!([
        {"kind": "subnet", "name": "front", "cidr": "10.77.5.0/24"},
        {"kind": "reservation", "address": "10.77.0.21", "mac": mac(1)},
        {"kind": "reservation", "address": "10.77.5.21", "mac": mac(1), "name": "m1"},
    ]);
    api.apply(&objects).await.expect(200);
    assert_eq!(listed_address(&api, "m1").await, "10.77.5.21");
}
