//! What the webhook of somebody who claims machines gets.

use serde_json::{Value, json};

use super::receiver::{Receiver, isolated};
use super::{machine, subscribe};
use crate::common::Api;
use crate::common::rack::column;

/// The pool `ci` with the machine `m1`. A release has nothing to do, and ends at once.
async fn site() -> Api {
    let api = isolated().await;
    machine(&api, 1, "r1").await;
    let steps = json!([{"approve": "Clean?", "when": "machine.name == \"other\""}]);
    let workflow = json!({"kind": "workflow", "name": "release", "steps": steps});
    let pool = json!({"kind": "pool", "name": "ci", "allow_unerased_disks": true});
    api.apply(&json!([workflow, pool])).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    api
}

/// The token of a new user who may claim, and a webhook of that user.
async fn tenant(api: &Api, name: &str) -> (String, Receiver) {
    let rules = json!([{"verbs": ["claim"], "kinds": ["pools"], "names": ["ci"]}]);
    let token = api.service_account(name, rules).await;
    let events = ["claim", "machine", "lock", "job"];
    let receiver = subscribe(api, name, json!({"owner": name, "events": events})).await;
    (token, receiver)
}

async fn claim(api: &Api, token: &str, holder: &str) {
    let order = json!({"pool": "ci", "holder": holder});
    api.by(token, "POST /claims", order).await.expect(200);
}

async fn release(api: &Api, token: &str, holder: &str) {
    let order = json!({"holder": holder});
    api.by(token, "POST /claims/release", order)
        .await
        .expect(200);
}

/// The kinds of the events about machines that a user can list.
async fn listed(api: &Api, token: &str) -> String {
    let request = "GET /events?kind=claim,machine,lock,job";
    let events = api.by(token, request, Value::Null).await;
    column(&events.expect(200).json(), "kind")
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_tenant_hears_of_its_machine_from_the_claim_to_the_release() {
    let api = site().await.working();
    let (ana, mut of_ana) = tenant(&api, "ana").await;
    let (bob, mut of_bob) = tenant(&api, "bob").await;
    claim(&api, &ana, "a").await;
    of_ana.expect("claim.claimed m1").await;
    api.change("m1", json!({"description": "of ana"})).await;
    let updated = of_ana.expect("machine.updated m1").await;
    assert_eq!(updated["object"]["description"], "of ana");
    release(&api, &ana, "a").await;
    let released = of_ana.expect("claim.released m1").await;
    assert_eq!(released["object"]["holder"], "a");

    claim(&api, &bob, "b").await;
    of_bob.expect("claim.claimed m1").await;
    api.change("m1", json!({"description": "of bob"})).await;
    of_bob.expect("machine.updated m1").await;
    release(&api, &bob, "b").await;
    claim(&api, &ana, "again").await;
    let next = of_ana.expect("claim.claimed m1").await;
    assert_eq!(next["object"]["holder"], "again");
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_webhook_that_is_behind_gets_what_its_owner_can_list() {
    let api = site().await;
    let (ana, mut of_ana) = tenant(&api, "ana").await;
    let (bob, mut of_bob) = tenant(&api, "bob").await;
    claim(&api, &ana, "a").await;
    api.change("m1", json!({"description": "of ana"})).await;
    release(&api, &ana, "a").await;
    claim(&api, &bob, "b").await;
    api.lock("m1").await;
    assert_eq!(listed(&api, &ana).await, "claim claim");
    assert_eq!(listed(&api, &bob).await, "claim lock");

    let _api = api.working();
    of_ana.expect("claim.claimed m1").await;
    of_ana.expect("claim.released m1").await;
    let claimed = of_bob.expect("claim.claimed m1").await;
    assert_eq!(claimed["object"]["holder"], "b");
    of_bob.expect("lock.created m1").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_machine_that_takes_the_name_of_another_does_not_bring_its_events() {
    let api = site().await;
    machine(&api, 2, "r1").await;
    let (ana, mut of_ana) = tenant(&api, "ana").await;
    claim(&api, &ana, "a").await;
    api.lock("m2").await;
    api.delete("/api/v1/machines/m2/lock").await.expect(204);
    for (old, new) in [("m2", "other"), ("m1", "m2")] {
        let path = format!("/api/v1/machines/{old}/rename");
        api.post(&path, &json!({"name": new})).await.expect(200);
    }
    let _api = api.working();
    of_ana.expect("claim.claimed m1").await;
    of_ana.expect("machine.updated m2").await;
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_new_user_does_not_read_the_claims_of_a_deleted_one_with_its_name() {
    let api = site().await;
    let (former, _receiver) = tenant(&api, "ana").await;
    claim(&api, &former, "a").await;
    release(&api, &former, "a").await;
    api.delete("/api/v1/users/ana").await.expect(204);
    let (new, _receiver) = tenant(&api, "ana").await;
    assert_eq!(listed(&api, &new).await, "");
}
