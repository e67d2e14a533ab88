//! What the receiver of a webhook gets.

mod chat;
pub mod receiver;
mod refusals;
mod tenants;
mod written;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_storage::Command;
use muster_storage::command::Bind;
use muster_storage::journal::{self, JournalFile, Stream};
use ring::hmac;
use serde_json::{Value, json};

use crate::common::{Api, client};
use receiver::{HOST, Receiver, isolated, self_signed, until};

const HOOK: &str = "/api/v1/webhooks/hook";

/// Creates a webhook, by default for machines.
async fn create(api: &Api, name: &str, url: &str, more: Value) {
    let mut hook = json!({"name": name, "url": url, "secret": "s3cret", "events": ["machine"]});
    json_patch::merge(&mut hook, &more);
    api.post("/api/v1/webhooks", &hook).await.expect(201);
}

async fn subscribe(api: &Api, name: &str, more: Value) -> Receiver {
    let receiver = Receiver::new(None).await;
    create(api, name, &receiver.url, more).await;
    receiver
}

async fn machine(api: &Api, number: u8, rack: &str) {
    let machine = json!({"name": format!("m{number}"), "macs": [format!("52:54:00:00:00:{number:02x}")],
        "labels": {"rack": rack}, "params": {"pw": "hush"}});
    api.post("/api/v1/machines", &machine).await.expect(201);
}

/// Waits until a webhook shows a problem.
async fn problem(api: &Api, name: &str) -> String {
    let receiver = journal::Receiver::Webhook(name.to_owned());
    until(api, "a problem", |state| {
        state.delivery(&receiver).unwrap().problem.is_some()
    })
    .await;
    let shown = api.get(&format!("/api/v1/webhooks/{name}")).await.json();
    assert_eq!(shown["available"], false);
    shown["problems"].to_string()
}

/// Waits until the cluster knows that `hook` has got everything.
async fn caught_up(api: &Api) {
    until(api, "the position", |state| {
        let delivery = state
            .delivery(&journal::Receiver::Webhook("hook".to_owned()))
            .unwrap();
        delivery.problem.is_none()
            && delivery.through[&Stream::Audit] == state.journal_head(Stream::Audit).0
    })
    .await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn events_are_signed_and_have_no_secrets() {
    let api = isolated().await.working();
    api.put("/api/v1/params/pw", &json!({"secure": true}))
        .await
        .expect(201);
    machine(&api, 1, "r1").await;
    let plain = subscribe(&api, "plain", json!({})).await;
    let encoded = subscribe(&api, "encoded", json!({"secret": "whsec_czNjcmV0"})).await;
    machine(&api, 2, "r1").await;
    for mut receiver in [plain, encoded] {
        let call = receiver.call().await;
        let [id, at, signature] = ["id", "timestamp", "signature"].map(|it| {
            call.headers[format!("webhook-{it}")]
                .to_str()
                .unwrap()
                .to_owned()
        });
        let signed = hmac::sign(
            &hmac::Key::new(hmac::HMAC_SHA256, b"s3cret"),
            format!("{id}.{at}.{}", call.body).as_bytes(),
        );
        assert_eq!(signature, format!("v1,{}", STANDARD.encode(signed)));
        assert!(
            jiff::Timestamp::now()
                .as_second()
                .abs_diff(at.parse().unwrap())
                < 300
        );
        assert!(!call.body.contains("hush"));
        let event = call.answer(204);
        assert_eq!(
            [
                &event["id"],
                &event["type"],
                &event["data"]["actor"],
                &event["data"]["object"]["name"]
            ],
            [&id, "machine.created", "admin", "m2"]
        );
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn an_event_is_repeated_until_it_is_taken_and_the_next_node_goes_on() {
    let api = isolated().await.working();
    let mut receiver = subscribe(&api, "hook", json!({})).await;
    machine(&api, 1, "r1").await;
    machine(&api, 2, "r1").await;
    let first = receiver.call().await.answer(307);
    for _ in 0..2 {
        let again = receiver.call().await;
        assert_eq!(again.path, "/in");
        assert_eq!(again.answer(500), first);
    }
    let said = problem(&api, "hook").await;
    assert!(
        said.contains("the receiver answers") && !said.contains("inner page"),
        "{said}"
    );
    receiver.expect("machine.created m1").await;
    receiver.expect("machine.created m2").await;
    caught_up(&api).await;

    api.stop.cancel();
    let next = Api::on(api.cluster.clone());
    machine(&next, 3, "r1").await;
    let _next = next.working();
    receiver.expect("machine.created m3").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_receiver_that_hangs_delays_no_other_and_a_new_url_gets_what_it_missed() {
    let api = isolated().await.working();
    let mut slow = subscribe(&api, "hook", json!({})).await;
    let mut quick = subscribe(&api, "quick", json!({"events": "machines.deleted"})).await;
    machine(&api, 1, "r1").await;
    let hanging = slow.call().await;
    api.delete("/api/v1/machines/m1").await.expect(204);
    quick.expect("machine.deleted m1").await;
    assert!(slow.is_quiet());

    let mut moved = Receiver::new(None).await;
    api.patch(HOOK, &json!({"url": moved.url, "secret": "another"}))
        .await
        .expect(200);
    hanging.answer(500);
    moved.expect("machine.created m1").await;
    moved.expect("machine.deleted m1").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_webhook_sees_what_its_owner_may_read_now_and_ends_with_him() {
    let api = isolated().await.working();
    let rules = |rack: &str| json!([{"verbs": "read", "kinds": "machines", "selector": {"rack": rack}, "fields": "labels"}]);
    let token = api.service_account("cmdb", rules("r1")).await;
    let mut receiver = subscribe(&api, "hook", json!({"owner": "cmdb", "events": []})).await;
    machine(&api, 1, "r2").await;
    machine(&api, 2, "r1").await;
    let data = receiver.expect("machine.created m2").await;
    assert_eq!(data["object"]["labels"]["rack"], "r1");
    assert_eq!(
        [
            data.get("actor"),
            data.get("origin"),
            data["object"].get("params")
        ],
        [None; 3]
    );
    api.by(&token, "DELETE /machines/m2", Value::Null)
        .await
        .expect(403);
    muster_api::audit::flush(&api.app).await;

    const USER: &str = "/api/v1/users/cmdb";
    api.patch(USER, &json!({"disabled": true}))
        .await
        .expect(200);
    machine(&api, 3, "r1").await;
    machine(&api, 4, "r3").await;
    assert!(problem(&api, "hook").await.contains("disabled"));
    assert!(receiver.is_quiet());
    api.patch("/api/v1/roles/cmdb", &json!({"rules": rules("r3")}))
        .await
        .expect(200);
    api.patch(USER, &json!({"disabled": false}))
        .await
        .expect(200);
    receiver.expect("machine.created m4").await;
    api.delete(USER).await.expect(204);
    api.get(HOOK).await.expect(404);
}

#[tokio::test]
#[ignore = "needs root"]
async fn streams_come_in_one_order_and_leases_only_by_name() {
    let api = isolated().await;
    let token = api
        .service_account("reader", json!([{"verbs": "read", "kinds": "machines"}]))
        .await;
    let subnet = json!({"cidr": "10.77.0.0/24", "pools": ["10.77.0.100-10.77.0.109"]});
    api.put("/api/v1/subnets/lab", &subnet).await.expect(201);
    let mut named = subscribe(&api, "named", json!({"events": ["machine", "lease"]})).await;
    let mut all = subscribe(&api, "all", json!({"events": []})).await;
    machine(&api, 1, "r1").await;
    api.by(&token, "DELETE /machines/m1", Value::Null)
        .await
        .expect(403);
    muster_api::audit::flush(&api.app).await;
    let (client, address) = (client("52:54:00:00:00:01"), [10, 77, 0, 100].into());
    api.propose(Command::Bind(Box::new(Bind {
        client: client.clone(),
        address,
        node: api.cluster.node_id(),
        sent: None,
    })))
    .await;
    api.propose(Command::Release {
        client: Box::new(client),
        address,
        sent: None,
    })
    .await;
    machine(&api, 2, "r1").await;
    let _api = api.working();
    for event in [
        "machine.created m1",
        "lease.released 10.77.0.100",
        "machine.created m2",
    ] {
        named.expect(event).await;
    }
    for event in [
        "webhook.created all",
        "machine.created m1",
        "request.refused m1",
        "machine.created m2",
    ] {
        all.expect(event).await;
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_receiver_that_was_away_too_long_is_told_of_the_gap() {
    let api = isolated().await;
    api.apply(&json!([{"kind": "settings", "journal": {"audit_entries": 1}}]))
        .await
        .expect(200);
    let mut receiver = subscribe(&api, "hook", json!({})).await;
    machine(&api, 1, "r1").await;
    let stream = Stream::Audit;
    let file = api.cluster.read(|state| {
        let (last, chain) = state.journal_head(stream);
        let at = |number| state.tail(stream, number).next().unwrap().at;
        JournalFile {
            stream,
            first: 1,
            last,
            first_at: at(1),
            last_at: at(last),
            chain,
            sha256: chain,
            size: 1,
        }
    });
    let last = file.last;
    api.propose(Command::SealJournal(file)).await;
    machine(&api, 2, "r1").await;
    api.propose(Command::TrimJournal).await;
    let _api = api.working();
    let gap = receiver.expect("gap").await;
    assert_eq!([&gap["first"], &gap["last"]], [last - 1, last]);
    receiver.expect("machine.created m2").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn nothing_goes_to_a_name_of_loopback_or_to_a_wrong_certificate() {
    let api = isolated().await.working();
    let local = Receiver::new(None).await;
    create(
        &api,
        "loopback",
        &local.url.replace(HOST, "localhost"),
        json!({}),
    )
    .await;
    // Each webhook is named by a word of its problem.
    let mut refused = vec![("loopback", local)];
    for (word, (tls, ca)) in [
        ("expired", self_signed(HOST, 2001)),
        ("name", self_signed("10.77.0.8", 2999)),
        (
            "authority",
            (self_signed(HOST, 2999).0, self_signed(HOST, 2999).1),
        ),
    ] {
        let receiver = Receiver::new(Some(tls)).await;
        create(&api, word, &receiver.url, json!({"ca": ca})).await;
        refused.push((word, receiver));
    }
    let (tls, ca) = self_signed(HOST, 2999);
    let mut good = Receiver::new(Some(tls)).await;
    create(
        &api,
        "good",
        &good.url,
        json!({"ca": format!("\u{feff}{}", ca.replace('\n', "\r\n"))}),
    )
    .await;
    machine(&api, 1, "r1").await;
    good.expect("machine.created m1").await;
    for (word, receiver) in refused {
        let said = problem(&api, word).await;
        assert!(said.contains(word) && receiver.is_quiet(), "{word}: {said}");
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn an_idle_cluster_writes_nothing() {
    let api = isolated().await;
    let mut receiver = subscribe(&api, "hook", json!({})).await;
    machine(&api, 1, "r1").await;
    let cluster = api.cluster.clone();
    tokio::spawn(async move { muster_journal::webhooks::run(&cluster).await });
    receiver.expect("machine.created m1").await;
    caught_up(&api).await;
    let revision = || api.cluster.read(muster_storage::State::revision);
    let before = revision();
    // Longer than the pause between two writes of the position.
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    assert_eq!(revision(), before);
    assert!(receiver.is_quiet());
}

#[tokio::test]
#[ignore = "needs root"]
async fn orders_and_results_of_jobs_arrive() {
    let api = isolated().await.working();
    machine(&api, 1, "r1").await;
    api.post(
        "/api/v1/workflows",
        &json!({"name": "ask", "steps": [{"approve": "Sure?"}]}),
    )
    .await
    .expect(201);
    let mut receiver = subscribe(
        &api,
        "hook",
        json!({"events": ["job.ordered", "run.done", "job.done"]}),
    )
    .await;
    api.post("/api/v1/jobs", &json!({"run": "ask", "machines": ["m1"]}))
        .await
        .expect(200);
    api.post("/api/v1/jobs/1/steer", &json!({"action": "approve"}))
        .await
        .expect(200);
    for kind in ["job.ordered", "run.done", "job.done"] {
        assert_eq!(receiver.call().await.answer(204)["type"], kind);
    }
}
