//! Versions of objects, revert, undelete, and who had an address.

mod secrets;

use muster_storage::command::Bind;
use muster_storage::journal::Stream;
use muster_storage::model::ObjectKind;
use muster_storage::{Command, State, Timestamp};
use serde_json::{Value, json};

use crate::common::{Api, RouterAnswer, client};
use crate::nodes::until;

const MAC: &str = "52:54:00:00:00:50";
const M1: &str = "machines/m1";

async fn site() -> Api {
    let api = Api::new().await;
    let machine = json!({"kind": "machine", "name": "m1", "macs": [MAC], "labels": {"rack": "r1"}});
    api.apply(&json!([machine])).await.expect(200);
    api
}

async fn read(api: &Api, path: &str) -> Value {
    api.get(&format!("/api/v1/{path}")).await.expect(200).json()
}

/// Patches an object, and returns its new revision.
async fn change(api: &Api, object: &str, patch: Value) -> Value {
    let changed = api.patch(&format!("/api/v1/{object}"), &patch).await;
    changed.expect(200).json()["revision"].take()
}

async fn revert(api: &Api, object: &str, to: &Value) -> RouterAnswer {
    api.post(&format!("/api/v1/revert/{object}"), &json!({"to": to}))
        .await
}

async fn delete_and_undelete(api: &Api, object: &str) -> RouterAnswer {
    api.delete(&format!("/api/v1/{object}")).await.expect(204);
    api.post(&format!("/api/v1/undelete/{object}"), &json!({}))
        .await
}

fn column(page: &Value, pointer: &str) -> Value {
    let items = page["items"].as_array().unwrap().iter();
    items.map(|it| it.pointer(pointer).cloned()).collect()
}

/// The history, after checking that pages of one version give the same.
async fn history(api: &Api, object: &str) -> Value {
    let whole = read(api, &format!("history/{object}")).await;
    let mut after = Some(String::new());
    for version in whole["items"].as_array().unwrap() {
        let page = read(api, &format!("history/{object}?limit=1{}", after.unwrap())).await;
        assert_eq!(page["items"], json!([version]));
        after = page["next"].as_str().map(|it| format!("&after={it}"));
    }
    assert_eq!(after, None);
    whole
}

fn warns(answer: &Value, part: &str) {
    assert!(
        answer["warnings"].to_string().contains(part),
        "no {part} in {answer}"
    );
}

/// Lets days pass, so that the tail of a stream is sealed.
async fn seal(api: &Api, stream: Stream) {
    pass(api, 2 * 86_400).await;
    let work = tokio::spawn(api.app.clone().work());
    until("the tail is sealed", || {
        api.cluster.read(|it| it.tail_octets(stream) == 0)
    })
    .await;
    work.abort();
}

async fn pass(api: &Api, secs: u64) {
    let to = api.cluster.now().plus_secs(secs);
    api.propose(Command::CorrectTime { to }).await;
}

#[tokio::test]
async fn a_deleted_machine_is_found_in_sealed_files_and_comes_back() {
    let api = site().await;
    let others = json!([{"kind": "profile", "name": "m1", "description": "machine"},
        {"kind": "machine", "name": "m10", "macs": ["52:54:00:00:00:51"]}]);
    api.apply(&others).await.expect(200);
    change(&api, M1, json!({"labels": {"rack": "r2"}})).await;
    let before = read(&api, M1).await;
    seal(&api, Stream::Audit).await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    for key in ["m1", MAC, before["uuid"].as_str().unwrap()] {
        let page = history(&api, &format!("machines/{key}")).await;
        assert_eq!(
            column(&page, "/action"),
            json!(["deleted", "updated", "created"])
        );
        assert_eq!(column(&page, "/fields"), json!([[], ["labels.rack"], []]));
        assert_eq!(
            column(&page, "/before/labels/rack"),
            json!([null, "r1", null])
        );
    }
    api.get("/api/v1/history/machines/m1?after=x")
        .await
        .problem(400);
    let dry = api
        .post("/api/v1/dry-run/undelete/machines/m1", &json!({}))
        .await;
    assert_eq!(
        column(&dry.expect(200).json(), "/result"),
        json!(["created"])
    );
    // A request that is sent again gets its first answer.
    for (key, status) in [("a", 201), ("a", 201), ("b", 409)] {
        let (header, request) = (
            format!("idempotency-key: {key}"),
            format!("POST /undelete/machines/{MAC}"),
        );
        api.by(&header, &request, json!({})).await.expect(status);
    }
    let after = read(&api, M1).await;
    assert_eq!(
        (&after["uuid"], &after["labels"]),
        (&before["uuid"], &before["labels"])
    );
}

#[tokio::test]
async fn a_revert_is_an_ordinary_write() {
    let api = site().await;
    let good = change(&api, M1, json!({"description": "good"})).await;
    let bad = change(
        &api,
        M1,
        json!({"description": "bad", "params": {"extra": 1}}),
    )
    .await;
    let dry = api
        .post("/api/v1/dry-run/revert/machines/m1", &json!({"to": good}))
        .await;
    assert_eq!(
        column(&dry.expect(200).json(), "/after/description"),
        json!(["good"])
    );
    let outdated = format!("if-match: \"{good}\"");
    api.by(&outdated, "POST /revert/machines/m1", json!({"to": good}))
        .await
        .problem(412);
    revert(&api, M1, &json!(good.as_u64().unwrap() + 1))
        .await
        .problem(422);
    assert_eq!(read(&api, M1).await["revision"], bad);

    let reverted = revert(&api, M1, &good).await.expect(200).json();
    assert_eq!(reverted["params"], json!({}));
    revert(&api, M1, &good).await.expect(200);
    let page = history(&api, M1).await;
    assert_eq!(
        column(&page, "/object/description"),
        json!(["good", "bad", "good", null])
    );
    let (machine, reason) = (
        reverted["uuid"].as_str().unwrap().parse().unwrap(),
        "in use".into(),
    );
    api.propose(Command::LockMachine { machine, reason }).await;
    revert(&api, M1, &bad).await.problem(423);
}

#[tokio::test]
async fn objects_of_many_kinds_come_back_as_they_were() {
    let api = site().await;
    for object in [
        json!({"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.109"]}),
        json!({"kind": "reservation", "address": "10.77.0.50", "machine": "m1"}),
        json!({"kind": "template", "name": "os/seed", "contents": "{{ machine.name }}\n"}),
        json!({"kind": "param", "name": "size", "schema": {"type": "integer"}, "default": 3}),
        json!({"kind": "bootenv", "name": "live"}),
        json!({"kind": "role", "name": "r", "rules": [{"verbs": ["read"], "kinds": ["leases"]}]}),
        json!({"kind": "user", "name": "bot", "roles": ["r"]}),
    ] {
        api.apply(&json!([object])).await.expect(200);
        let kind: ObjectKind = object["kind"].as_str().unwrap().parse().unwrap();
        let key = object[kind.key_field()].as_str().unwrap();
        let stored = || {
            api.cluster
                .read(|it| it.object(kind, key).cloned())
                .unwrap()
        };
        let (first, path) = (stored(), format!("{}/{key}", kind.plural()));
        delete_and_undelete(&api, &path).await.expect(201);
        assert_eq!(stored().object, first.object);
        change(&api, &path, json!({"description": "other"})).await;
        revert(&api, &path, &json!(first.revision.0))
            .await
            .expect(200);
        assert_eq!(stored().object, first.object);
    }
}

#[tokio::test]
async fn going_back_neither_ends_nor_starts_an_install() {
    let api = site().await;
    api.call("PUT", "/api/v1/artifacts/kernel", &[], "bytes")
        .await
        .expect(201);
    api.put(
        "/api/v1/bootenvs/deb",
        &json!({"kernel": "kernel", "installs": true}),
    )
    .await
    .expect(201);
    let (install, order) = ("/api/v1/machines/m1/install", json!({"bootenv": "deb"}));
    let before = change(&api, M1, json!({"description": "before"})).await;
    api.post(install, &order).await.expect(201);
    let during = change(&api, M1, json!({"description": "during"})).await;
    let boot = |answer: RouterAnswer| {
        let it = answer.json();
        warns(&it, "the bootenv is");
        json!([it["description"], it["bootenv"], it["install"]["phase"]])
    };
    assert_eq!(
        boot(revert(&api, M1, &before).await),
        json!(["before", "deb", "armed"])
    );
    assert!(api.delete(install).await.status.is_success());
    assert_eq!(
        boot(revert(&api, M1, &during).await),
        json!(["during", "local", "cancelled"])
    );
    api.post(install, &order).await.expect(201);
    assert_eq!(
        boot(delete_and_undelete(&api, M1).await),
        json!(["during", "local", null])
    );
}

#[tokio::test]
async fn an_artifact_comes_back_only_with_its_bytes() {
    let api = Api::new().await;
    let upload = |bytes: &'static str| api.call("PUT", "/api/v1/artifacts/os/k", &[], bytes);
    let (one, two) = (upload("one").await.json(), upload("two").await.json());
    revert(&api, "artifacts/os/k", &one["revision"])
        .await
        .expect(200);
    let back = delete_and_undelete(&api, "artifacts/os/k").await;
    assert_eq!(back.expect(201).json()["sha256"], one["sha256"]);
    api.cluster
        .blobs()
        .remove(&two["sha256"].as_str().unwrap().parse().unwrap())
        .unwrap();
    let (_, why) = revert(&api, "artifacts/os/k", &two["revision"])
        .await
        .problem(409);
    assert!(why.contains("muster artifacts upload"), "{why}");
}

#[tokio::test]
async fn the_past_needs_the_same_permissions_as_the_present() {
    let api = site().await;
    let foreign = change(&api, M1, json!({"description": "private"})).await;
    let own = change(
        &api,
        M1,
        json!({"description": "a", "labels": {"rack": "r2"}}),
    )
    .await;
    let last = change(&api, M1, json!({"description": "b"})).await;
    let rack = |rack: &str| json!([{"verbs": ["write"], "kinds": ["machines"], "selector": {"rack": rack}}]);
    let (former, owner) = (
        api.service_account("former", rack("r1")).await,
        api.service_account("owner", rack("r2")).await,
    );
    let labels = json!({"verbs": ["write"], "kinds": ["machines"], "fields": ["labels.*"]});
    let narrow = api.service_account("narrow", json!([labels])).await;
    let reader = api
        .service_account(
            "reader",
            json!([labels, {"verbs": ["read"], "kinds": ["machines"]}]),
        )
        .await;

    let seen = api
        .by(&owner, "GET /history/machines/m1", Value::Null)
        .await
        .expect(200);
    assert_eq!(column(&seen.json(), "/revision"), json!([last, own]));
    assert!(
        !seen.text.contains("private") && !seen.text.contains("origin"),
        "{}",
        seen.text
    );
    let seen = api
        .by(&narrow, "GET /history/machines/m1", Value::Null)
        .await
        .expect(200);
    assert!(
        seen.text.contains("labels.rack") && !seen.text.contains("description"),
        "{}",
        seen.text
    );
    for (user, to, status) in [
        (&former, &foreign, 404),
        (&owner, &foreign, 422),
        (&narrow, &last, 403),
        (&reader, &own, 403),
        (&owner, &own, 200),
    ] {
        for request in [
            "POST /dry-run/revert/machines/m1",
            "POST /revert/machines/m1",
        ] {
            api.by(user, request, json!({"to": to}))
                .await
                .expect(status);
        }
    }
    let newest = history(&api, M1).await["items"][0].take();
    assert_eq!(
        json!([newest["actor"], newest["origin"]["proof"]]),
        json!(["owner", "token"])
    );

    let is_hidden = async || {
        for (request, body) in [("GET /history", Value::Null), ("POST /undelete", json!({}))] {
            let ask = async |key: &str| {
                let answer = api
                    .by(&former, &format!("{request}/machines/{key}"), body.clone())
                    .await;
                answer.expect(404).text.replace(key, "KEY")
            };
            assert_eq!(ask("m1").await, ask("m2").await);
            assert_eq!(ask(MAC).await, ask("52:54:00:00:00:99").await);
        }
    };
    is_hidden().await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    is_hidden().await;
    for (user, status) in [(&reader, 403), (&owner, 201)] {
        api.by(user, "POST /undelete/machines/m1", json!({}))
            .await
            .expect(status);
    }
}

#[tokio::test]
async fn the_record_tells_who_had_an_address_and_when_it_does_not_know() {
    let api = site().await;
    let subnet = json!({"cidr": "10.77.0.0/24", "pools": ["10.77.0.200-10.77.0.209"]});
    api.put("/api/v1/subnets/lab", &subnet).await.expect(201);
    let (address, node) = ([10, 77, 0, 200].into(), api.cluster.node_id());
    let step = async |command| {
        api.propose(command).await;
        let time = api.cluster.read(State::time);
        until("a later time", || api.cluster.now().0 > time.0 + 1).await;
        time
    };
    let bind = |hostname: &str| {
        let mut client = client(MAC);
        client.hostname = Some(hostname.to_owned());
        step(Command::Bind(Box::new(Bind {
            client,
            address,
            node,
            sent: None,
        })))
    };
    let release = || {
        step(Command::Release {
            client: Box::new(client(MAC)),
            address,
            sent: None,
        })
    };
    let times = [
        (step(Command::Expire).await, None),
        (bind("first").await, Some("first")),
        (release().await, None),
        (bind("second").await, Some("second")),
        (bind("second").await, Some("second")),
        (release().await, None),
        (bind("third").await, Some("third")),
    ];
    let path = |time: Timestamp| format!("leases/{address}/at?time={time}");
    let check = async || {
        for (time, hostname) in times {
            let answer = read(&api, &path(time)).await;
            assert_eq!(answer["lease"]["hostname"].as_str(), hostname, "{answer}");
            assert_eq!(answer["lease"]["machine"].as_str(), hostname.map(|_| "m1"));
        }
    };
    check().await;
    let running = read(&api, &format!("leases/{address}")).await;
    assert!(running["promised_until"].is_string(), "{running}");
    for (time, expiry) in [
        (times[6].0, &running["promised_until"]),
        (times[1].0, &Value::Null),
    ] {
        let answer = read(&api, &path(time)).await;
        assert_eq!(&answer["lease"]["promised_until"], expiry, "{answer}");
    }
    release().await;
    seal(&api, Stream::Leases).await;
    check().await;

    let first = path(times[1].0);
    for (rack, mac) in [("r1", Some(MAC)), ("r2", None)] {
        let service_account = api
            .service_account(
                rack,
                json!([{"verbs": ["read"], "kinds": ["leases"], "selector": {"rack": rack}}]),
            )
            .await;
        let answer = api
            .by(&service_account, &format!("GET /{first}"), Value::Null)
            .await
            .expect(200)
            .json();
        assert_eq!(
            json!([
                answer["lease"]["mac"],
                answer["lease"]["machine"],
                answer["partial"]
            ]),
            json!([mac, null, true])
        );
    }
    for (time, status) in [
        (Timestamp(1000), 410),
        (api.cluster.now().plus_secs(3600), 400),
    ] {
        api.get(&format!("/api/v1/{}", path(time)))
            .await
            .problem(status);
    }

    // Neither a lost file nor one that is no longer kept means that nobody had the address.
    let file = api
        .cluster
        .read(|it| it.journal_files(Stream::Leases).next().cloned());
    api.cluster.blobs().remove(&file.unwrap().sha256).unwrap();
    api.get(&format!("/api/v1/{first}")).await.problem(410);
    // A longer step is a jump, which makes no file older.
    for _ in 0..15 {
        pass(&api, 28 * 86_400).await;
    }
    bind("fourth").await;
    release().await;
    api.propose(Command::TrimJournal).await;
    let (_, why) = api.get(&format!("/api/v1/{first}")).await.problem(410);
    assert!(why.contains("goes back only"), "{why}");
}
