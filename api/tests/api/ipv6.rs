//! What operators see of IPv6 subnets, and of the machines in them.

use std::net::Ipv6Addr;

use muster_storage::Command;
use muster_storage::command::DiscoveryCommand;
use muster_storage::model::{DiscoveryReport, Hardware, Revision, Seen, Sha256, TimelineStep};
use serde_json::{Value, json};

use crate::common::Api;
use crate::common::rack::{column, mac, machine, url};
use crate::impact;

/// The address of machine `mN` in the subnet `six`.
fn address(number: usize) -> String {
    format!("2001:db8:77:0:5054:ff:fe00:{number}")
}

fn six(changes: &Value) -> Value {
    let mut six = json!({"kind": "subnet6", "name": "six", "cidr": "2001:db8:77::/64"});
    json_patch::merge(&mut six, changes);
    six
}

/// `m1` has only IPv6, `m2` both families, and `m3` no address. The subnet `other` has no machines.
async fn site() -> Api {
    let api = Api::with_machines(3).await;
    let other = json!({"kind": "subnet6", "name": "other", "cidr": "2001:db8:78::/64"});
    api.apply(&json!([six(&json!({})), other]))
        .await
        .expect(200);
    api.lease(2, 100).await;
    let [first, second] = [1, 2].map(|number| address(number).parse().unwrap());
    for (name, step) in [
        ("m1", TimelineStep::Bound6 { address: first }),
        ("m2", TimelineStep::OsBound6 { address: second }),
    ] {
        saw(&api, name, step).await;
    }
    api
}

async fn saw(api: &Api, name: &str, step: TimelineStep) {
    let seen = vec![Seen {
        machine: api.cluster.read(|state| state.machine(name).unwrap().uuid),
        at: api.cluster.now(),
        step,
    }];
    let node = api.cluster.node_id();
    api.propose(Command::Saw { node, seen }).await;
}

fn bound4() -> TimelineStep {
    let address = [10, 77, 0, 101].into();
    TimelineStep::Bound { address }
}

async fn give_the_node_an_address(api: &Api) {
    let node = api.cluster.node_id();
    let mut member = api
        .cluster
        .read(|state| state.member(node).unwrap().clone());
    member.addresses6 = vec!["2001:db8:77::11".parse().unwrap()];
    api.propose(Command::UpdateMember(member.into())).await;
}

/// Lets the NIC with the number 9 report from the subnet `six`.
async fn discover(api: &Api) {
    api.apply(&json!([six(&json!({"discovery": true}))]))
        .await
        .expect(200);
    let source: Ipv6Addr = address(9).parse().unwrap();
    let (nic, agent) = (mac(9).parse().unwrap(), Sha256([7; 32]));
    let report = DiscoveryReport::new(nic, source.into(), agent, Hardware::default());
    api.propose(DiscoveryCommand::Found(report).into()).await;
}

async fn read(api: &Api, path: &str) -> Value {
    let (path, headers) = (format!("/api/v1/{path}"), ["accept: application/json"]);
    api.call("GET", &path, &headers, "")
        .await
        .expect(200)
        .json()
}

#[tokio::test]
async fn machines_are_selected_by_their_ipv6_addresses() {
    let api = site().await;
    for (condition, names) in [
        ("addresses6", "m1 m2"),
        ("addresses6 and not address", "m1"),
        ("addresses6 = 2001:DB8:77::5054:00ff:fe00:2", "m2"),
        ("addresses6 in 2001:db8:77::/64", "m1 m2"),
        (
            "addresses6 in (2001:db8:78::/64, 2001:db8:77:0:5054:ff:fe00:1)",
            "m1",
        ),
        ("addresses6 > 2001:db8:77:0:5054:ff:fe00:1", "m2"),
        ("address in 10.77.0.0/24", "m2"),
    ] {
        assert_eq!(api.names(condition).await, names, "{condition}");
    }
    for (condition, advice) in [
        ("address = 2001:db8:77::1", "the field `addresses6`"),
        ("address in 2001:db8:77::/64", "the field `addresses6`"),
        ("addresses6 in 10.77.0.0/24", "write an IPv6 address"),
    ] {
        let refused = api
            .get(&url("search/machines", &[("where", condition)]))
            .await;
        let (_, detail) = refused.problem(400);
        assert!(detail.contains(advice), "{condition}: {detail}");
    }
}

#[tokio::test]
async fn ipv6_addresses_have_fields_of_their_own() {
    let api = site().await;
    let hosts = read(&api, "hosts").await;
    assert_eq!(column(&hosts, "address"), "- 10.77.0.100 -");
    assert_eq!(hosts["items"][0]["addresses6"], json!([address(1)]));
    assert_eq!(hosts["items"][2].get("addresses6"), None);

    let timeline = read(&api, "machines/m1/timeline").await;
    assert_eq!(column(&timeline, "address6"), address(1));
    assert_eq!(column(&timeline, "address"), "-");

    let workflow = json!({"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]});
    let pool = json!({"kind": "pool", "name": "ci", "allow_unerased_disks": true});
    api.apply(&json!([workflow, pool])).await.expect(200);
    let offer = json!({"pool": "ci", "machines": [address(1)]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    let claim = api
        .post("/api/v1/claims", &json!({"pool": "ci", "holder": "web"}))
        .await;
    let claimed = &claim.expect(200).json()["machines"][0];
    assert_eq!(claimed["addresses6"], json!([address(1)]));
    assert_eq!(claimed["addresses"], json!([]));

    discover(&api).await;
    let found = read(&api, &format!("discovered/{}", address(9))).await;
    assert_eq!(
        (&found["address"], &found["address6"]),
        (&json!(""), &json!(address(9)))
    );
}

#[tokio::test]
async fn a_reader_of_some_fields_learns_no_ipv6_address() {
    let api = site().await;
    let rules = json!([{"verbs": ["read"], "kinds": ["machines"], "fields": ["labels"]}]);
    let reader = api.service_account("reader", rules).await;
    let get = async |path: &str| api.by(&reader, &format!("GET /{path}"), Value::Null).await;
    let found = get("search/machines?fields=name,addresses6")
        .await
        .expect(200)
        .json();
    assert_eq!(found["items"][0], json!({"name": "m1", "addresses6": null}));
    get(&format!("machines/{}", address(1))).await.expect(404);
    let answer = get(&format!("leases/{}", address(1))).await;
    assert!(!answer.text.contains("m1"), "{}", answer.text);
}

#[tokio::test]
async fn an_ipv6_address_leads_to_its_machine_and_not_to_a_lease() {
    let api = site().await;
    assert_eq!(
        read(&api, &format!("machines/{}", address(1))).await["name"],
        "m1"
    );
    let (_, detail) = api
        .get(&format!("/api/v1/machines/{}", address(9)))
        .await
        .problem(404);
    assert!(
        detail.contains("DHCPv6 gives this address to no machine"),
        "{detail}"
    );

    for (key, advice) in [
        (address(1), "`muster machines timeline m1`".to_owned()),
        (address(9), format!("`muster boot explain {}`", mac(9))),
        (
            "2001:db8:77::1".to_owned(),
            "`muster subnets6 list`".to_owned(),
        ),
    ] {
        for path in [
            format!("/api/v1/leases/{key}"),
            format!("/api/v1/leases/{key}/why"),
        ] {
            let (_, detail) = api.get(&path).await.problem(404);
            assert!(
                detail.contains("have no leases") && detail.contains(&advice),
                "{path}: {detail}"
            );
        }
    }
}

#[tokio::test]
async fn boot_explain_says_what_each_subnet_gives() {
    let api = site().await;
    let explain =
        async |key: &str| read(&api, &format!("boot/explain?machine={key}")).await["dhcp6"].clone();
    let refused = |answer: &Value, why: &str| {
        assert!(
            answer["address6"].is_null() && answer["why"].as_str().unwrap().contains(why),
            "{answer}"
        );
    };
    refused(&explain("m1").await[0], "no node has a global IPv6 address");

    give_the_node_an_address(&api).await;
    let expected = json!([
        {"subnet6": "six", "address6": address(1), "last_seen_here": true},
        {"subnet6": "other", "address6": "2001:db8:78:0:5054:ff:fe00:1"},
    ]);
    assert_eq!(explain("m1").await, expected);
    assert_eq!(read(&api, "leases/m1/why").await["dhcp6"], expected);
    assert_eq!(explain(&address(9)).await[1]["address6"], address(9));

    api.apply(&json!([six(&json!({"mode": "known-only"}))]))
        .await
        .expect(200);
    assert_eq!(explain("m1").await, expected);
    refused(&explain(&mac(9)).await[1], "`known-only`");
    api.apply(&json!([six(&json!({"mode": "off"}))]))
        .await
        .expect(200);
    refused(&explain("m1").await[0], "`off`");

    let without = Api::with_machines(1).await;
    assert_eq!(
        read(&without, "boot/explain?machine=m1").await.get("dhcp6"),
        None
    );
}

#[tokio::test]
async fn a_zone_lists_aaaa_records_on_pages_of_any_size() {
    let api = site().await;
    api.apply(&json!([{"kind": "zone", "name": "lab.example"}]))
        .await
        .expect(200);
    for limit in [1, 2, 100] {
        let (mut rows, mut after) = (Vec::new(), Some(String::new()));
        while let Some(cursor) = after {
            let page = read(
                &api,
                &format!("zones/lab.example/names?limit={limit}{cursor}"),
            )
            .await;
            let items = page["items"].as_array().unwrap().iter();
            let served =
                items.filter(|item| item["source"] == "machine" && item["name"].is_string());
            rows.extend(served.map(|item| json!([item["key"], item["type"], item["values"]])));
            after = page["next"].as_str().map(|next| format!("&after={next}"));
        }
        let expected = json!([
            ["m1", "AAAA", [address(1)]],
            ["m2", "A", ["10.77.0.100"]],
            ["m2", "AAAA", [address(2)]]
        ]);
        assert_eq!(Value::from(rows), expected, "{limit}");
    }
}

#[tokio::test]
async fn a_change_of_an_ipv6_subnet_says_who_loses_what() {
    let api = site().await;
    let patch = "PATCH /subnets6/six";
    let both = format!(
        "these machines lose their addresses: m1 ({}), m2 (",
        address(1)
    );
    impact::check(
        &api,
        &[
            (patch, json!({"mode": "off"}), &both),
            (
                patch,
                json!({"cidr": "2001:db8:79::/64"}),
                "with the new cidr, these machines",
            ),
            (
                "DELETE /subnets6/six",
                Value::Null,
                "without the subnet, these machines",
            ),
            (patch, json!({"mode": "known-only", "lease_secs": 60}), ""),
            ("DELETE /subnets6/other", Value::Null, ""),
        ],
    )
    .await;

    discover(&api).await;
    let virtual_ip =
        json!({"service_address": "2001:db8:77::10", "dns_servers": ["2001:db8:77::10"]});
    let zone = json!({"kind": "zone", "name": "lab.example"});
    api.apply(&json!([six(&virtual_ip), zone]))
        .await
        .expect(200);
    impact::check(
        &api,
        &[
            (
                patch,
                json!({"mode": "off"}),
                "lose their addresses and AAAA records: m1",
            ),
            (
                patch,
                json!({"mode": "known-only"}),
                "discovered machines lose their addresses: 52:54:00:00:00:09",
            ),
            (
                patch,
                json!({"service_address": null}),
                "2001:db8:77::10 get no answer; it is still in dns_servers",
            ),
            (
                "PATCH /zones/lab.example",
                json!({"subnets": ["lab", "other"]}),
                "the hosts in subnet6 `six` no longer",
            ),
        ],
    )
    .await;
}

#[tokio::test]
async fn a_prune_keeps_machines_with_addresses_and_their_subnet() {
    let api = site().await;
    let prune = async |objects: Value| {
        let answer = api
            .post("/api/v1/sets/default/apply?prune=true", &objects)
            .await;
        let answer = answer.expect(200).json();
        let items = answer["items"].as_array().unwrap().iter();
        let results = items.map(|item| {
            (
                item["key"].as_str().unwrap().to_owned(),
                item["result"].clone(),
            )
        });
        results.collect::<Value>()
    };
    let results = prune(json!([machine(2)])).await;
    for (key, result) in [
        ("m1", "kept"),
        ("six", "kept"),
        ("m3", "deleted"),
        ("other", "deleted"),
    ] {
        assert_eq!(results[key], result, "{key}: {results}");
    }
    // A subnet with another name takes over the prefix.
    let results = prune(json!([machine(2), six(&json!({"name": "new"}))])).await;
    assert_eq!(
        (&results["six"], &results["new"]),
        (&json!("deleted"), &json!("created"))
    );
    assert_eq!(api.names("addresses6").await, "m1 m2");
}

#[tokio::test]
async fn a_prune_keeps_what_only_firmware_has_used() {
    let api = site().await;
    let address = "2001:db8:78:0:5054:ff:fe00:3".parse().unwrap();
    saw(&api, "m3", bound4()).await;
    saw(&api, "m3", TimelineStep::Bound6 { address }).await;
    assert_eq!(api.names("addresses6").await, "m1 m2");
    let objects = json!([machine(2)]);
    api.post("/api/v1/sets/default/apply?prune=true", &objects)
        .await
        .expect(200);
    for path in ["subnets6/other", "machines/m3"] {
        read(&api, path).await;
    }
}

#[tokio::test]
async fn a_preview_has_the_family_of_the_last_boot_before_an_os_confirms_the_address() {
    let api = site().await;
    give_the_node_an_address(&api).await;
    let contents = "{% if ipv6 is defined %}{{ ipv6.address }}{% else %}IPv4{% endif %}";
    let template = json!({"kind": "template", "name": "t", "contents": contents});
    api.apply(&json!([template])).await.expect(200);
    let preview = async || {
        api.get("/api/v1/machines/m1/render?template=t")
            .await
            .expect(200)
            .text
    };
    let bound6 = TimelineStep::Bound6 {
        address: address(1).parse().unwrap(),
    };
    let script = TimelineStep::Script {
        boots: "local".into(),
        revision: Revision::new(1, 0),
        attempt: None,
        why: String::new(),
    };
    for step in [bound4(), bound6.clone(), script] {
        saw(&api, "m1", step).await;
    }
    assert_eq!(preview().await.trim(), "IPv4");

    saw(&api, "m1", bound6).await;
    assert_eq!(api.names("addresses6").await, "m2");
    assert_eq!(preview().await.trim(), address(1));
}

#[tokio::test]
async fn a_network_of_the_wrong_family_or_of_another_subnet_is_explained() {
    let api = site().await;
    for (kind, cidr, advice) in [
        ("subnet", "2001:db8:79::/64", "use the kind `subnet6`"),
        ("subnet6", "10.78.0.0/24", "is not an IPv6 network"),
        ("subnet6", "2001:db8:77::/64", "is that of subnet6 `six`"),
    ] {
        let answer = api
            .apply(&json!([{"kind": kind, "name": "new", "cidr": cidr}]))
            .await;
        let problem = &answer.json()["problems"][0];
        assert_eq!(problem["field"], "cidr", "{}", answer.text);
        assert!(
            problem["detail"].as_str().unwrap().contains(advice),
            "{problem}"
        );
    }
}

#[tokio::test]
async fn events_of_ipv6_subnets_are_chosen_by_either_word() {
    let api = site().await;
    for kind in ["subnet6", "subnets6"] {
        assert_eq!(
            column(&read(&api, &format!("events?kind={kind}")).await, "kind"),
            "subnet6 subnet6"
        );
    }
}

#[tokio::test]
async fn options_and_relay_interfaces_are_checked() {
    let api = Api::new().await;
    let other = json!({"kind": "subnet6", "name": "other", "cidr": "2001:db8:78::/64",
        "relay_interfaces": [{"interface_id": "vlan10"}]});
    api.apply(&json!([other])).await.expect(200);
    for (changes, advice) in [
        (
            json!({"options": {"routers": "a"}}),
            "is not a DHCPv6 option",
        ),
        (json!({"options": {"2": "a"}}), "is set by the server"),
        (json!({"options": {"82": 5}}), "seconds from 60 to 86400"),
        (
            json!({"options": {"64": "a.b, c.d"}}),
            "is not a domain name",
        ),
        (json!({"options": {"239": 3600}}), "has no known type"),
        (json!({"options": {"32": 3600}}), "is set by the server"),
        (json!({"options": {"23": "2001:db8::1"}}), "`dns_servers`"),
        (
            json!({"options": {"ntp-server": "10.77.0.1"}}),
            "IPv6 addresses or host names",
        ),
        (
            json!({"options": {"56": "a", "ntp-server": "a"}}),
            "keep one of them",
        ),
        (
            json!({"options": {"59": "a".repeat(800)}}),
            "do not fit into a reply",
        ),
        (
            json!({"options": {"59": "{{ machine.token }}"}}),
            "cannot use `machine.token`",
        ),
        (json!({"options": {"59": "{{ machine.name "}}), "options.59"),
        (json!({"relay_interfaces": [{}]}), "needs `interface_id`"),
        (
            json!({"relay_interfaces": [{"link_address": "2001:db8:77::1"}]}),
            "is not link-local",
        ),
        (
            json!({"relay_interfaces": [{"interface_id": "vlan10"}]}),
            "also in subnet6 `other`",
        ),
    ] {
        let answer = api.apply(&json!([six(&changes)])).await.json().to_string();
        assert!(answer.contains(advice), "{changes}: {answer}");
        api.get("/api/v1/subnets6/six").await.expect(404);
    }
}

#[tokio::test]
async fn an_option_is_the_same_by_its_name_and_by_its_dhcp6_number() {
    let api = Api::new().await;
    let first = json!({"42": "UTC", "31": ["2001:db8::1", "2001:db8::2"]});
    // In DHCPv4, `ntp-servers` is 42.
    let second = json!({"tzdb-timezone": "Europe/Oslo", "sntp-servers": "2001:db8::1", "ntp-servers": "ntp.a"});
    for options in [first, second] {
        api.apply(&json!([six(&json!({"options": options}))]))
            .await
            .expect(200);
    }
    assert_eq!(
        read(&api, "subnets6/six").await["options"],
        json!({"42": "Europe/Oslo", "31": "2001:db8::1", "ntp-servers": "ntp.a"})
    );
}
