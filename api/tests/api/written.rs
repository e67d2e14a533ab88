//! What people write, sent to the API as it is.

use crate::common::Api;
use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::{Mac, Object};
use serde_json::{Value, json};

#[tokio::test]
async fn what_is_sent_twice_is_refused() {
    let api = Api::new().await;
    let machine = r#"{"name": "m1", "macs": ["52:54:00:00:00:50"], "bootenv": "a",
        "bootenv": "b"}"#;
    let sent = api.call("POST", "/api/v1/machines", &[], machine).await;
    let (code, detail) = sent.problem(400);
    assert_eq!(code, "malformed");
    assert!(
        detail.contains("line 2: defined twice: `bootenv`"),
        "{detail}"
    );

    let one = json!({"kind": "profile", "name": "p", "params": {"a": 1}});
    let other = json!({"kind": "profile", "name": "p", "params": {"a": 2}});
    let twice = api.apply(&json!([one, other])).await;
    let (code, detail) = twice.problem(422);
    assert_eq!(code, "invalid");
    assert!(
        detail.contains("profile `p` is defined twice, as objects 1 and 2"),
        "{detail}"
    );
    api.get("/api/v1/profiles/p").await.expect(404);
    // There is one, with a name or without.
    for name in [json!({}), json!({"name": "cluster"})] {
        let mut one = json!({"kind": "settings", "lease_secs": 60});
        one.as_object_mut()
            .unwrap()
            .extend(name.as_object().unwrap().clone());
        let other = json!({"kind": "settings", "unknown_bootenv": "hold"});
        let (_, detail) = api.apply(&json!([one, other])).await.problem(422);
        assert!(
            detail.contains("settings `cluster` is defined twice"),
            "{detail}"
        );
    }
    api.apply(&json!([one, one])).await.expect(200);
}

#[tokio::test]
async fn macs_that_no_nic_has_are_refused_where_they_are_new() {
    let api = Api::new().await;
    let machine = |macs: Value| json!({"kind": "machine", "name": "m1", "macs": macs});
    for (macs, field) in [
        (json!(["00:00:00:00:00:00"]), "macs[0]"),
        (json!(["52:54:00:00:00:50", "ff:ff:ff:ff:ff:ff"]), "macs[1]"),
        (json!(["01:00:5e:00:00:01"]), "macs[0]"),
        (json!(["52:54:00:00:00:50", "5254.0000.0050"]), "macs[1]"),
    ] {
        let single = api.post("/api/v1/machines", &machine(macs.clone())).await;
        assert_eq!(single.expect(422).json()["field"], field);
        let bundle = api.apply(&json!([machine(macs)])).await.expect(422).json();
        assert_eq!(bundle["problems"][0]["field"], field);
    }
    let reservation = json!({"address": "10.0.0.9", "mac": "00-00-00-00-00-00"});
    api.post("/api/v1/reservations", &reservation)
        .await
        .expect(422);

    // As it was stored before the check came.
    let object: Object = serde_json::from_value(json!({"machine":
        {"name": "old", "macs": ["00:00:00:00:00:00"]}}))
    .unwrap();
    let mode = PutMode::Create;
    api.propose(Command::Put { object, mode }).await;
    let again = json!({"kind": "machine", "name": "old", "macs": ["00:00:00:00:00:00"],
        "labels": {"a": "b"}});
    let answer = api.apply(&json!([again])).await.expect(200).json();
    let warning = answer["warnings"][0].as_str().unwrap();
    let expected = "machine `old`: macs[0]: `00:00:00:00:00:00` has only zeros";
    assert!(warning.starts_with(expected), "{answer}");
    let more = json!({"macs": ["00:00:00:00:00:00", "ff:ff:ff:ff:ff:ff"]});
    api.patch("/api/v1/machines/old", &more).await.expect(422);
}

#[tokio::test]
async fn what_would_hide_another_part_of_an_object_is_refused() {
    let api = Api::new().await;
    for (object, field) in [
        (
            json!({"kind": "subnet", "name": "a", "cidr": "10.0.0.0/24",
                "options": {"42": "10.0.0.1", "ntp-servers": "10.0.0.2"}}),
            "options.ntp-servers",
        ),
        (
            json!({"kind": "bootenv", "name": "b", "files": [{"path": "x", "template": "y"},
                {"path": "x", "template": "z"}]}),
            "files[1].path",
        ),
    ] {
        let refused = api.apply(&json!([object])).await.expect(422).json();
        assert_eq!(refused["problems"][0]["field"], field, "{refused}");
    }
}

#[tokio::test]
async fn who_stands_against_others_is_named() {
    let api = Api::new().await;
    let machine =
        |name: &str| json!({"kind": "machine", "name": name, "macs": ["52:54:00:00:00:50"]});
    let subnet = |name: &str, cidr: &str| json!({"kind": "subnet", "name": name, "cidr": cidr});
    for (objects, expected) in [
        (
            json!([machine("a"), machine("b")]),
            "MAC 52:54:00:00:00:50 belongs to machine `a`",
        ),
        (
            json!([subnet("a", "10.0.0.0/16"), subnet("b", "10.0.1.0/24")]),
            "cidr 10.0.1.0/24 overlaps subnet `a`",
        ),
    ] {
        let refused = api.apply(&objects).await.expect(409).json();
        let problem = &refused["problems"][0];
        assert_eq!(
            (&problem["index"], &problem["key"]),
            (&json!(1), &json!("b"))
        );
        assert!(
            problem["detail"].as_str().unwrap().starts_with(expected),
            "{refused}"
        );
    }
}

#[tokio::test]
async fn all_that_is_wrong_is_listed() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "subnet", "name": "a", "cidr": "10.0.0.7/24"},
        {"kind": "subnet", "name": "b", "cidr": "fd00::/64", "routers": ["10.0.0.x"], "leas": 1},
        {"kind": "machine", "name": "m1", "params": {"n": "x"}},
        {"kind": "param", "name": "n", "schema": {"type": "integer"}, "default": "y"},
        {"kind": "host", "name": "h"},
        {"kind": "profile", "name": "fine"},
    ]);
    let answer = api.apply(&objects).await.expect(422).json();
    assert_eq!(answer["code"], "invalid");
    let problems = answer["problems"].as_array().unwrap();
    let told: Vec<(u64, &str, &str)> = problems
        .iter()
        .map(|it| {
            let text = |name| it[name].as_str().unwrap_or_default();
            (it["index"].as_u64().unwrap(), text("field"), text("code"))
        })
        .collect();
    let expected = [
        (0, "cidr", "invalid"),
        (1, "cidr", "invalid"),
        (1, "leas", "unknown_field"),
        (1, "routers[0]", "invalid"),
        (2, "macs", "invalid"),
        (3, "default", "invalid"),
        (4, "kind", "invalid"),
    ];
    let mut sorted = told.clone();
    sorted.sort_unstable();
    assert_eq!(sorted, expected, "{answer}");
    let known = problems.iter().find(|it| it["index"] == 2).unwrap();
    assert_eq!(
        (&known["kind"], &known["key"]),
        (&json!("machine"), &json!("m1"))
    );
    api.get("/api/v1/profiles/fine").await.expect(404);
}

#[tokio::test]
async fn what_is_clear_is_read_and_the_rest_is_shown() {
    let api = Api::new().await;
    let machine = json!({"name": 17, "macs": [525_400_123_456_u64], "labels": {"rack": 4}});
    let written = api
        .post("/api/v1/machines", &machine)
        .await
        .expect(201)
        .json();
    assert_eq!(written["name"], "17");
    assert_eq!(written["macs"], json!(["52:54:00:12:34:56"]));
    assert_eq!(written["labels"], json!({"rack": "4"}));
    let empty = json!({"labels": "", "bootenv": ""});
    let written = api
        .patch("/api/v1/machines/17", &empty)
        .await
        .expect(200)
        .json();
    assert_eq!(
        (&written["bootenv"], &written["labels"]),
        (&json!("local"), &Value::Null)
    );

    for (field, value, expected) in [
        (
            "cidr",
            json!("10.0.0.0/255.0.255.0"),
            "`10.0.0.0/255.0.255.0` is not an IPv4 network",
        ),
        ("cidr", json!("fd00::/64"), "`fd00::/64` is IPv6"),
        (
            "routers",
            json!("10.0.0.\u{200b}1"),
            "it contains U+200B, which is an invisible character",
        ),
        (
            "name",
            json!("\u{201c}a\u{201d}"),
            "it contains U+201C, which is a typographic quote",
        ),
        (
            "lease_secs",
            json!("3,600"),
            "found \"3,600\", but expected a whole number",
        ),
        ("domain_name", json!(1.5), "put the value in quotes"),
        (
            "na\u{ad}me",
            json!("a"),
            "it contains U+00AD, which is an invisible character",
        ),
    ] {
        let mut subnet = json!({"name": "a", "cidr": "10.0.0.0/24"});
        subnet[field] = value;
        let (_, detail) = api.post("/api/v1/subnets", &subnet).await.problem(422);
        assert!(detail.contains(expected), "{detail}");
    }
    let mac: Mac = "5254.0012.3456".parse().unwrap();
    let found = api
        .get("/api/v1/machines/5254.0012.3456")
        .await
        .expect(200)
        .json();
    assert_eq!(found["macs"], json!([mac]));
}

#[tokio::test]
async fn all_that_others_have_is_listed() {
    let api = Api::new().await;
    let machine = |name: &str, macs: &[u8]| {
        let macs = macs.iter().map(|mac| format!("52:54:00:00:00:{mac:02}"));
        json!({"kind": "machine", "name": name, "macs": macs.collect::<Vec<_>>()})
    };
    let subnet = |name: &str, cidr: &str| json!({"kind": "subnet", "name": name, "cidr": cidr});
    let known = json!([
        machine("m1", &[1, 2]),
        machine("m2", &[3]),
        machine("m3", &[4]),
        subnet("s1", "10.1.0.0/16"),
        subnet("s2", "10.2.0.0/16")
    ]);
    api.apply(&known).await.expect(200);
    let lock = json!({"reason": "mine"});
    api.put("/api/v1/machines/m3/lock", &lock).await.expect(200);
    let label = |mut machine: Value, revision: Value| {
        machine["labels"] = json!({"a": "b"});
        machine["revision"] = revision;
        machine
    };
    let mut routed = subnet("s5", "10.5.0.0/16");
    routed["routers"] = json!(["10.5.0.1"]);
    let file = json!([
        // Both NICs of one that has another name now.
        machine("n1", &[9, 1, 2]),
        machine("n2", &[3]),
        subnet("s3", "10.1.7.0/24"),
        subnet("s4", "10.0.0.0/8"),
        label(machine("m2", &[3]), json!(1)),
        label(machine("m3", &[4]), json!(1)),
        // Of what is in the file itself.
        machine("n3", &[9]),
        {"kind": "reservation", "address": "10.5.0.1", "machine": "n3"},
        routed,
        // What another one gives up is free.
        machine("m1", &[1, 2]),
    ]);
    let refused = api.apply(&file).await.json();
    let problems = refused["problems"].as_array().unwrap().iter();
    let told: Vec<(u64, &str)> = problems
        .map(|it| {
            (
                it["index"].as_u64().unwrap(),
                it["field"].as_str().unwrap_or_default(),
            )
        })
        .collect();
    let expected = [
        (0, "macs[1]"),
        (0, "macs[2]"),
        (1, "macs[0]"),
        (2, "cidr"),
        (3, "cidr"),
        (3, "cidr"),
        (4, "revision"),
        (5, "revision"),
        (5, ""),
    ];
    // An apply stores the reservation of a router's address, and only warns.
    assert_eq!(told, expected, "{refused}");
}

#[tokio::test]
async fn an_object_that_must_not_be_changed_is_named() {
    let api = Api::new().await;
    let machine = |name: &str, more: Value| {
        let mut machine = json!({"kind": "machine", "name": name,
            "macs": [format!("52:54:00:00:00:{name}")]});
        let more = more.as_object().unwrap().clone();
        machine.as_object_mut().unwrap().extend(more);
        machine
    };
    let both = json!([machine("01", json!({})), machine("02", json!({}))]);
    api.apply(&both).await.expect(200);
    let changed = |more| json!([machine("01", json!({})), machine("02", more)]);
    let label = json!({"labels": {"a": "b"}, "revision": 1});
    let stale = api.apply(&changed(label)).await.expect(412).json();
    let lock = json!({"reason": "mine"});
    api.put("/api/v1/machines/02/lock", &lock).await;
    let label = json!({"labels": {"a": "b"}});
    let locked = api.apply(&changed(label)).await.expect(423).json();
    for (answer, field) in [(stale, json!("revision")), (locked, Value::Null)] {
        let problem = &answer["problems"][0];
        let named = (&problem["index"], &problem["key"], &problem["field"]);
        assert_eq!(named, (&json!(1), &json!("02"), &field), "{answer}");
    }
}

#[tokio::test]
async fn a_name_without_a_value_is_as_if_it_was_not_there() {
    let api = Api::new().await;
    let nothing = json!({"router": null, "42": "10.0.0.7"});
    let subnet = json!({"kind": "subnet", "name": "s", "cidr": "10.0.0.0/24", "routers": ["10.0.0.1"],
        "options": nothing, "classes": [{"name": "a", "options": nothing}]});
    let machine = json!({"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:50"],
        "labels": {"rack": null, "owner": ""}, "loaders": {"bios": null, "uefi-x64": ""}});
    let stored = async |how: &str| {
        let subnet = api.get("/api/v1/subnets/s").await.expect(200).json();
        let options = json!({"42": "10.0.0.7"});
        assert_eq!(subnet["options"], options, "{how}");
        assert_eq!(subnet["classes"][0]["options"], options, "{how}");
        let machine = api.get("/api/v1/machines/m1").await.expect(200).json();
        assert_eq!(machine["labels"], json!({"owner": ""}), "{how}");
        assert_eq!(machine["loaders"], Value::Null, "{how}");
        api.delete("/api/v1/subnets/s").await.expect(204);
        api.delete("/api/v1/machines/m1").await.expect(204);
    };
    api.post("/api/v1/subnets", &subnet).await.expect(201);
    api.post("/api/v1/machines", &machine).await.expect(201);
    stored("POST").await;
    api.put("/api/v1/subnets/s", &subnet).await.expect(201);
    api.put("/api/v1/machines/m1", &machine).await.expect(201);
    stored("PUT").await;
    api.apply(&json!([subnet, machine])).await.expect(200);
    stored("apply").await;
}

#[tokio::test]
async fn what_is_sent_beside_objects_is_read_like_them() {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:50"], "labels": {"old": "1"}},
        {"kind": "bootenv", "name": "debian", "installs": true},
    ]);
    api.apply(&objects).await.expect(200);
    let labels = json!({"rack": 4, "spare": true, "old": null});
    api.patch("/api/v1/machines/m1/labels", &labels)
        .await
        .expect(204);
    let order = json!({"bootenv": "debian ", "attempts": "2"});
    api.post("/api/v1/machines/m1/install?force=true", &order)
        .await
        .expect(201);
    let machine = api.get("/api/v1/machines/m1").await.json();
    assert_eq!(machine["labels"], json!({"rack": "4", "spare": "true"}));
    assert_eq!(machine["install"]["attempts"], 2);
    api.delete("/api/v1/machines/m1/install").await.expect(204);
    let ticket = json!({"reason": 4711});
    let lock = api.put("/api/v1/machines/m1/lock", &ticket).await;
    assert_eq!(lock.expect(200).json()["reason"], "4711");
    let labels = json!({"rack": ["4"]});
    api.patch("/api/v1/machines/m1/labels", &labels)
        .await
        .problem(422);
}
