//! The names of machines: which ones they have, what refers to them, and how they sort.

use muster_raft::Cluster;
use muster_storage::Command;
use muster_storage::command::Bind;
use muster_storage::model::{RecordValue, Zone};
use muster_storage::schema::CURRENT;
use serde_json::{Value, json};

use crate::common::rack::mac;
use crate::common::{Api, client};

async fn site(objects: Value) -> Api {
    let api = Api::new().await;
    let base = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.109"]},
        {"kind": "zone", "name": "lab.example", "records": [{"name": "www", "type": "CNAME", "value": "web1"}]},
    ]);
    api.apply(&base).await.expect(200);
    api.apply(&objects).await.expect(200);
    api
}

fn machine(name: &str, number: usize) -> Value {
    json!({"kind": "machine", "name": name, "macs": [mac(number)]})
}

async fn lease(api: &Api, number: usize, last: u8) {
    let bind = Bind {
        client: client(&mac(number)),
        address: [10, 77, 0, last].into(),
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
}

/// One field of all items of a list, read in pages of two.
async fn column(api: &Api, path: &str, field: &str) -> Value {
    column_after(api, path, field, String::new()).await
}

async fn column_after(api: &Api, path: &str, field: &str, mut after: String) -> Value {
    let mut values = Vec::new();
    loop {
        let page = api.get(&format!("/api/v1/{path}limit=2{after}")).await;
        let page = page.expect(200).json();
        let items = page["items"].as_array().unwrap();
        values.extend(items.iter().map(|item| item[field].clone()));
        match page["next"].as_str() {
            Some(next) => after = format!("&after={next}"),
            None => return values.into(),
        }
    }
}

#[tokio::test]
async fn a_machine_has_the_names_of_its_os_and_of_dns_but_not_those_of_another() {
    let mut web = machine("web1", 1);
    web["params"] = json!({"domain": "corp.example"});
    let api = site(json!([
        web,
        machine("gpu_01", 2),
        machine("db.a.example", 3),
        machine("db.b.example", 4)
    ]))
    .await;
    lease(&api, 1, 101).await;
    lease(&api, 2, 102).await;
    assert_eq!(
        column(&api, "search/machines?fields=names&", "names").await,
        json!([
            ["db.a.example"],
            ["db.b.example"],
            [
                "gpu_01",
                "gpu-01",
                "gpu-01.lab.example",
                "gpu_01.lab.example"
            ],
            [
                "web1",
                "web1.corp.example",
                "web1.lab.example",
                "www.lab.example"
            ],
        ])
    );
}

#[tokio::test]
async fn a_cname_of_a_cname_is_a_name_too() {
    let records = json!([{"name": "w3", "type": "CNAME", "value": "www.lab.example."}]);
    let other = json!({"kind": "zone", "name": "other.example", "records": records});
    let api = site(json!([machine("web1", 1), other])).await;
    lease(&api, 1, 101).await;
    let names = column(&api, "search/machines?fields=names&", "names").await;
    assert!(names.to_string().contains("w3.other.example"), "{names}");
}

#[tokio::test]
async fn a_short_name_that_dns_gives_to_another_host_is_left_out() {
    let other =
        json!({"kind": "reservation", "address": "10.77.0.50", "mac": mac(2), "name": "db"});
    let api = site(json!([machine("db.a.example", 1), other])).await;
    assert_eq!(
        column(&api, "search/machines?fields=names&", "names").await,
        json!([["db.a.example"]])
    );
}

#[tokio::test]
async fn a_claim_gives_its_machine_no_name_in_another_domain() {
    let api = crate::claims::site(1).await;
    let claim =
        json!({"pool": "ci", "holder": "a", "count": 1, "params": {"domain": "corp.example"}});
    api.post("/api/v1/claims", &claim).await.expect(200);
    assert_eq!(
        column(&api, "search/machines?fields=names&", "names").await,
        json!([["m1"], ["m2"]])
    );
}

#[tokio::test]
async fn names_show_nothing_of_hidden_params_and_zones() {
    let mut web = machine("web1", 1);
    web["params"] = json!({"domain": "corp.example"});
    let api = site(json!([web])).await;
    lease(&api, 1, 101).await;
    let whole = json!({"verbs": ["read"], "kinds": ["machines"]});
    let labels = json!({"verbs": ["read"], "kinds": ["machines"], "fields": ["labels"]});
    let names_for = async |user: &str, rule: Value| {
        let header = api.service_account(user, json!([rule])).await;
        api.by(&header, "GET /search/machines?fields=names", Value::Null)
            .await
    };
    assert_eq!(
        names_for("whole", whole).await.expect(200).json()["items"][0]["names"],
        json!(["web1", "web1.corp.example", "web1.lab.example"])
    );
    let hidden = names_for("labels", labels).await.text;
    assert!(!hidden.contains(".example"), "{hidden}");
}

#[tokio::test]
async fn discovery_rules_are_listed_in_the_order_in_which_they_are_tried() {
    let rules = ["9-db", "10-web", "100-rest"]
        .map(|name| json!({"kind": "rule", "name": name, "match": {"model": name}}));
    let api = site(json!(rules)).await;
    assert_eq!(
        column(&api, "rules?", "name").await,
        json!(["10-web", "100-rest", "9-db"])
    );
}

#[tokio::test]
async fn a_reserved_address_is_not_the_machines_while_another_host_has_it() {
    let api = site(json!([machine("before", 1), machine("after", 2)])).await;
    lease(&api, 1, 100).await;
    let reservation = json!([{"kind": "reservation", "address": "10.77.0.100", "machine": "after", "name": "after"}]);
    api.apply(&reservation).await.expect(200);
    lease(&api, 2, 101).await;
    api.cluster.read(|state| {
        let (zone, now) = (state.get::<Zone>("lab.example").unwrap(), state.time());
        assert_eq!(
            state.records_of(zone, "after.lab.example", None, now),
            Some(vec![RecordValue::A([10, 77, 0, 101].into())])
        );
        let name = state.name_of_address(zone, [10, 77, 0, 100].into(), now);
        assert_eq!(name.as_deref(), Some("before.lab.example"));
    });
    let story = api.get("/api/v1/leases/after/why").await.expect(200).text;
    assert!(story.contains("10.77.0.100 is leased to "), "{story}");
    assert!(story.contains("(machine `before`) until "), "{story}");
}

#[tokio::test]
async fn an_os_can_rely_on_a_static_or_reserved_address_and_not_on_a_lease() {
    let mut fixed = machine("fixed", 1);
    let nic = json!({"match": {"macaddress": mac(1)}, "addresses": ["10.77.0.51/24"]});
    fixed["params"] = json!({"network": {"ethernets": {"lan": nic}}});
    let reservation = json!({"kind": "reservation", "address": "10.77.0.52", "mac": mac(2)});
    let api = site(json!([
        fixed,
        machine("reserved", 2),
        reservation,
        machine("leased", 3)
    ]))
    .await;
    for (number, last) in [(1, 101), (2, 52), (3, 103)] {
        lease(&api, number, last).await;
    }
    let lasting = ["fixed", "reserved", "leased"].map(|name| {
        api.cluster
            .read(|state| state.lasting_address(state.machine(name).unwrap(), state.time()))
    });
    assert_eq!(json!(lasting), json!(["10.77.0.51", "10.77.0.52", null]));
}

#[tokio::test]
async fn a_rename_is_refused_while_it_would_break_a_cname() {
    let api = site(json!([machine("web1.corp.example", 1)])).await;
    let rename = async |old: &str, new: &str| {
        let path = format!("/api/v1/machines/{old}/rename");
        api.post(&path, &json!({"name": new})).await
    };
    let (old, new) = ("web1.other.example", "web2.other.example");
    rename("web1.corp.example", old).await.expect(200);
    let refusal = rename(old, new).await.expect(409).text;
    assert!(refusal.contains("record `www.lab.example`"), "{refusal}");
    let records = json!({"records": [{"name": "www", "type": "CNAME", "value": "web2"}]});
    api.patch("/api/v1/zones/lab.example", &records)
        .await
        .expect(200);
    rename(old, new).await.expect(200);
    for (record_type, value) in [("MX", "10 web2"), ("SRV", "0 0 389 web2.lab.example.")] {
        let records = json!({"records": [{"name": "a", "type": record_type, "value": value}]});
        api.patch("/api/v1/zones/lab.example", &records)
            .await
            .expect(200);
        rename(new, old).await.expect(409);
    }
}

#[tokio::test]
async fn an_apply_renames_a_machine_only_if_its_cname_still_works_then() {
    let file = |names: [&str; 2]| {
        Value::from_iter(names.into_iter().zip(1..).map(|(name, number)| {
            let mut machine = machine(name, number);
            machine["labels"] = json!({"muster/source-id": format!("id-{number}")});
            machine
        }))
    };
    let api = site(file(["web1", "web2"])).await;
    for (wanted, got) in [
        (["db", "web2"], ["web1", "web2"]),
        (["web2", "web1"], ["web2", "web1"]),
    ] {
        api.apply(&file(wanted)).await.expect(200);
        assert_eq!(
            column(&api, "search/machines?sort=macs&", "name").await,
            json!(got)
        );
    }
    // The second rename is refused, so nobody would take the name that the first one frees.
    let records = ["web1", "web2"]
        .map(|to| json!({"name": format!("to-{to}"), "type": "CNAME", "value": to}));
    api.patch("/api/v1/zones/lab.example", &json!({"records": records}))
        .await
        .expect(200);
    api.apply(&file(["web3", "web2"])).await.expect(200);
    assert_eq!(
        column(&api, "search/machines?sort=macs&", "name").await,
        json!(["web2", "web1"])
    );
}

#[tokio::test]
async fn numbers_in_names_sort_by_their_value_on_all_pages() {
    let api = Api::with_machines(12).await;
    let names = |numbers: &[usize]| Value::from_iter(numbers.iter().map(|it| format!("m{it}")));
    let rising = Vec::from_iter(1..=12);
    let falling = Vec::from_iter((1..=12).rev());
    for (path, numbers) in [
        ("machines?", &rising[..]),
        ("hosts?", &rising[..]),
        ("search/machines?sort=name&", &rising[..]),
        ("search/machines?sort=macs&", &rising[..]),
        ("search/machines?sort=bootenv&", &rising[..]),
        ("search/machines?sort=-name&", &falling[..]),
        ("search/machines?label=rack=r0&", &[2, 4, 6, 8, 10, 12][..]),
    ] {
        assert_eq!(column(&api, path, "name").await, names(numbers), "{path}");
    }
    let body = json!({"select": {"keys": ["m10", "m2", "m1"], "after": "m1!"}, "patch": {"description": "new"}});
    let answer = api.post("/api/v1/dry-run/bulk/machines/patch", &body).await;
    let answer = answer.expect(200).json();
    let keys = answer["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| item["key"].clone());
    assert_eq!(Value::from_iter(keys), names(&[2, 10]));
}

#[tokio::test]
async fn a_list_goes_on_in_its_order_when_the_cluster_is_finalized_between_its_pages() {
    let api = Api::with_machines_on(Cluster::solo_at(9).await, 12).await;
    let mut begun = Vec::new();
    for path in ["machines?", "hosts?", "search/machines?sort=name&"] {
        let page = api.get(&format!("/api/v1/{path}limit=2")).await;
        let page = page.expect(200).json();
        assert_eq!(page["items"][1]["name"], "m10");
        begun.push((path, page["next"].as_str().unwrap().to_owned()));
    }
    // As a node of 0.8.0 writes it.
    begun.push(("machines?", "m10".to_owned()));
    let mut member = api.cluster.read(|it| it.members().next().unwrap().clone());
    member.max_schema = CURRENT;
    api.propose(Command::UpdateMember(Box::new(member))).await;
    api.propose(Command::RaiseSchema { to: CURRENT }).await;
    let rest = Value::from_iter([11, 12, 2, 3, 4, 5, 6, 7, 8, 9].map(|it| format!("m{it}")));
    for (path, next) in begun {
        let after = format!("&after={next}");
        assert_eq!(column_after(&api, path, "name", after).await, rest);
        assert_eq!(column(&api, path, "name").await[1], "m2");
    }
}
