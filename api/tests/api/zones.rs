//! The names of hosts, as people and tools see them.

use muster_storage::Command;
use muster_storage::command::{Bind, DhcpClient};
use serde_json::{Value, json};

use crate::common::{Api, client};

fn mac(last: u8) -> String {
    format!("52:54:00:00:01:{last:02x}")
}

async fn site(objects: Value) -> Api {
    let api = Api::new().await;
    let base = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.109"]},
        {"kind": "zone", "name": "lab.example", "records": [{"name": "ntp", "value": "10.77.0.9"}]},
    ]);
    api.apply(&base).await.expect(200);
    api.apply(&objects).await.expect(200);
    api
}

/// Gives the address that ends with `last` to the MAC that does.
async fn lease(api: &Api, last: u8, hostname: Option<&str>) {
    let bind = Bind {
        client: DhcpClient {
            hostname: hostname.map(str::to_owned),
            ..client(&mac(last))
        },
        address: [10, 77, 0, last].into(),
        node: api.cluster.node_id(),
        sent: None,
    };
    api.propose(Command::Bind(Box::new(bind))).await;
}

#[tokio::test]
async fn names_come_in_pages_with_their_sources_and_reasons() {
    let api = site(json!([
        {"kind": "machine", "name": "off", "macs": [mac(1)]},
        {"kind": "machine", "name": "web", "macs": [mac(100)]},
        {"kind": "reservation", "address": "10.77.0.50", "mac": mac(2), "name": "leaf"},
    ]))
    .await;
    let sent = [Some("debian"), Some("pc"), Some("PC"), Some("ntp"), None];
    for (hostname, last) in sent.into_iter().zip(100..) {
        lease(&api, last, hostname).await;
    }
    let mut rows = Vec::new();
    let mut after = String::new();
    loop {
        let path = format!("/api/v1/zones/LAB.example./names?limit=2{after}");
        let page = api.get(&path).await.expect(200).json();
        for item in page["items"].as_array().unwrap() {
            let words = ["source", "key", "name", "note"].map(|field| item[field].as_str());
            rows.push(Vec::from_iter(words.into_iter().flatten()).join(" "));
        }
        match page["next"].as_str() {
            Some(next) => after = format!("&after={next}"),
            None => break,
        }
    }
    assert!(rows.remove(1).starts_with("node "));
    assert_eq!(
        rows,
        [
            "record 0 ntp.lab.example",
            "machine off it has no address in the subnets of the zone",
            "machine web web.lab.example",
            "reservation 10.77.0.50 leaf.lab.example",
            "client 10.77.0.100 it calls itself `debian`, but the site calls it `web`",
            "client 10.77.0.101 pc.lab.example",
            "client 10.77.0.102 the client at 10.77.0.101 had the name pc.lab.example first",
            "client 10.77.0.103 the site uses the name ntp.lab.example",
            "client 10.77.0.104 it has sent no host name, or has asked by option 81 to stay out of DNS",
        ]
    );

    for (name, kinds, status) in [
        ("narrow", json!(["zones", "machines", "reservations"]), 403),
        (
            "wide",
            json!(["zones", "machines", "reservations", "leases"]),
            200,
        ),
    ] {
        let service_account = api
            .service_account(name, json!([{"verbs": ["read"], "kinds": kinds}]))
            .await;
        let request = "GET /zones/lab.example/names";
        api.by(&service_account, request, Value::Null)
            .await
            .expect(status);
    }
}

#[tokio::test]
async fn a_search_finds_the_fixed_records_that_its_sender_may_read() {
    let records = json!([
        {"name": "WWW", "type": "CNAME", "value": "ntp.lab.example"},
        {"name": "mail", "value": "10.77.0.90"},
        {"name": "mail", "type": "AAAA", "value": "2001:db8::9"},
    ]);
    let api =
        site(json!([{"kind": "zone", "name": "other.example", "subnets": [], "records": records}]))
            .await;
    let rules = json!([
        {"verbs": ["read"], "kinds": ["zones"], "names": ["other.example"]},
        {"verbs": ["read"], "kinds": ["zones"], "fields": ["description"]},
    ]);
    let team = api.service_account("team", rules).await;
    let all = json!([{"verbs": ["read"], "kinds": ["zones"]}]);
    let all = api.service_account("all", all).await;
    let (ntp, www, mail) = ("ntp.lab.example", "www.other.example", "mail.other.example");
    for (user, query, names, has_more) in [
        (&all, "words=ntp", vec![ntp, www], false),
        (&all, "words=ntp&limit=1", vec![ntp], true),
        (&all, "words=Www.Other.Example.", vec![www], false),
        (&all, "words=ntp%20other", vec![www], false),
        (&all, "words=10.77.0.9", vec![ntp], false),
        (&all, "words=10.77.0.", vec![ntp, mail], false),
        (&all, "words=2001:DB8:0::9", vec![mail], false),
        (&team, "words=ntp", vec![www], false),
    ] {
        let request = format!("GET /search/zones/records?{query}");
        let found = api.by(user, &request, Value::Null).await.expect(200).json();
        let items = found["items"].as_array().unwrap().iter();
        let shown = Vec::from_iter(items.map(|it| it["name"].as_str().unwrap()));
        assert_eq!(shown, names, "{query}");
        assert_eq!(found["has_more"], has_more, "{query}");
    }
}

#[tokio::test]
async fn names_that_merge_or_loop_get_a_warning() {
    let api = site(json!([{"kind": "machine", "name": "web.a.org", "macs": [mac(1)]}])).await;
    let zone = |records: Value| json!({"kind": "zone", "name": "other.example", "subnets": [], "records": records});
    let alias = |name: &str, value: &str| json!({"name": name, "type": "CNAME", "value": value});
    let reserved = |last: u8| json!({"kind": "reservation", "address": "10.77.0.50", "mac": mac(last), "name": "web"});
    let (merges, loops) = ("is web.lab.example too", "leads in a circle");
    for (object, text, is_told) in [
        (reserved(1), merges, false),
        (reserved(2), merges, true),
        (
            json!({"kind": "machine", "name": "web.b.org", "macs": [mac(3)]}),
            merges,
            true,
        ),
        (
            zone(json!([alias("a", "b"), alias("b", "c")])),
            loops,
            false,
        ),
        (zone(json!([alias("a", "b"), alias("b", "a")])), loops, true),
        (zone(json!([alias("*", "nothing")])), loops, true),
        (
            zone(json!([{"name": "192.0.2.1", "type": "PTR", "value": "a"}])),
            "is in no subnet",
            true,
        ),
    ] {
        let said = api
            .apply(&json!([object]))
            .await
            .expect(200)
            .json()
            .to_string();
        assert_eq!(said.contains(text), is_told, "{object}: {said}");
    }
}

#[tokio::test]
async fn a_record_that_hides_a_machine_or_is_never_asked_for_gets_a_warning() {
    let machine = json!({"kind": "machine", "name": "Web1", "macs": [mac(1)]});
    let api = site(json!([machine])).await;
    let zone = |records: Value| json!({"kind": "zone", "name": "lab.example", "records": records});
    let text = |name: &str| json!({"name": name, "type": "TXT", "value": "rack12"});
    let address = json!({"name": "web1", "value": "10.77.0.5"});
    let pointer = json!({"name": "1.0.77.10.in-addr.arpa", "type": "PTR", "value": "gw"});
    let later = json!({"kind": "machine", "name": "web2", "macs": [mac(2)]});
    let hides = "no longer has the address of machine";
    for (object, part, is_told) in [
        (zone(json!([text("web1")])), hides, true),
        (zone(json!([text("web1"), address])), hides, false),
        (zone(json!([text("web2")])), hides, false),
        (later, hides, true),
        (zone(json!([pointer])), "the name `10.77.0.1`", true),
    ] {
        let said = api
            .apply(&json!([object]))
            .await
            .expect(200)
            .json()
            .to_string();
        assert_eq!(said.contains(part), is_told, "{object}: {said}");
    }
}

#[tokio::test]
async fn the_address_of_a_host_is_not_that_of_the_nic_that_asked_last() {
    let api = site(json!([
        {"kind": "machine", "name": "web", "macs": [mac(50), mac(101), mac(100)]},
        {"kind": "reservation", "address": "10.77.0.50", "mac": mac(50), "name": "web-storage"},
    ]))
    .await;
    for last in [101, 100, 50] {
        lease(&api, last, None).await;
    }
    let page = api.get("/api/v1/hosts").await.expect(200).json();
    assert_eq!(page["items"][0]["address"], "10.77.0.101");
}

#[tokio::test]
async fn the_address_of_a_host_is_one_that_a_zone_has() {
    let api = site(json!([
        {"kind": "subnet", "name": "storage", "cidr": "10.76.0.0/24"},
        {"kind": "zone", "name": "lab.example", "subnets": ["lab"]},
        {"kind": "machine", "name": "web", "macs": [mac(1), mac(2)]},
        {"kind": "reservation", "address": "10.76.0.50", "mac": mac(1)},
        {"kind": "reservation", "address": "10.77.0.50", "mac": mac(2)},
    ]))
    .await;
    let page = api.get("/api/v1/hosts").await.expect(200).json();
    assert_eq!(page["items"][0]["address"], "10.77.0.50");
}
