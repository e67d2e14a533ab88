//! Sets, pruning, and conditions inside bundles.

use serde_json::{Value, json};

use crate::common::rack::{column, mac, machine};
use crate::common::{Api, RouterAnswer};

async fn prune(api: &Api, set: &str, objects: Value) -> RouterAnswer {
    api.post(&format!("/api/v1/sets/{set}/apply?prune=true"), &objects)
        .await
}

/// The keys of the objects with this result, sorted.
fn with(answer: &Value, result: &str) -> String {
    let items = answer["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["result"] == result);
    let mut keys: Vec<&str> = items.map(|it| it["key"].as_str().unwrap()).collect();
    keys.sort_unstable();
    keys.join(" ")
}

fn labelled(labels: Value) -> Value {
    json!([{"kind": "machine", "name": "m1", "labels": labels}])
}

#[tokio::test]
async fn two_sets_share_an_object_but_not_a_field() {
    let api = Api::with_machines(0).await;
    prune(&api, "site", json!([machine(1)])).await.expect(200);
    prune(&api, "team", labelled(json!({"owner": "db", "rack": "r1"})))
        .await
        .expect(200);
    for _ in ["before the keys are rotated", "after"] {
        let (_, detail) = prune(&api, "team", labelled(json!({"rack": "r2"})))
            .await
            .problem(409);
        for part in ["`m1`", "labels.rack", "`site`", "`team`"] {
            assert!(detail.contains(part), "{detail}");
        }
        prune(&api, "team", labelled(json!({"slot": null})))
            .await
            .problem(409);
        assert!(
            api.post("/api/v1/cluster/rotate-keys", &json!({}))
                .await
                .status
                .is_success()
        );
    }
    let again = prune(&api, "site", json!([machine(1)]))
        .await
        .expect(200)
        .json();
    assert_eq!(column(&again, "result"), "unchanged");

    // The machine stays in the other set, without the fields of this one.
    let left = prune(&api, "team", json!([machine(2)]))
        .await
        .expect(200)
        .json();
    assert_eq!(with(&left, "changed"), "m1");
    assert_eq!(
        api.get("/api/v1/machines/m1").await.json()["labels"],
        machine(1)["labels"]
    );
    assert_eq!(
        column(&api.get("/api/v1/sets/team").await.json(), "key"),
        "m2"
    );

    api.delete("/api/v1/sets/site").await.expect(204);
    prune(&api, "team", labelled(json!({"rack": "r2"})))
        .await
        .expect(200);
    assert_eq!(
        column(&api.get("/api/v1/sets").await.json(), "name"),
        "default team"
    );
}

#[tokio::test]
async fn pruning_keeps_what_is_in_use_and_what_that_needs() {
    let api = Api::with_machines(0).await;
    let mut site: Vec<Value> = (1..=6).map(machine).collect();
    site[0]["profiles"] = json!(["needed"]);
    site[4]["profiles"] = json!(["unused"]);
    site.extend(["needed", "unused"].map(|name| json!({"kind": "profile", "name": name})));
    site.extend([1, 5].map(|it| json!({"kind": "reservation", "address": format!("10.77.0.5{it}"), "machine": format!("m{it}")})));
    prune(&api, "site", site.into()).await.expect(200);
    api.post("/api/v1/machines", &machine(7)).await.expect(201);
    api.lock("m1").await;
    api.install("m2").await;
    api.lease(3, 100).await;
    api.patch("/api/v1/subnets/lab", &json!({"match": "client-id"}))
        .await
        .expect(200);
    api.lease(4, 101).await;

    // Machine m6 gets another name.
    let files = json!([{"kind": "machine", "name": "new", "macs": [mac(6)]}]);
    for prefix in ["/dry-run", ""] {
        let answer = api
            .post(
                &format!("/api/v1{prefix}/sets/site/apply?prune=true"),
                &files,
            )
            .await
            .expect(200)
            .json();
        assert_eq!(with(&answer, "deleted"), "10.77.0.55 m5 m6 unused");
        assert_eq!(with(&answer, "kept"), "10.77.0.51 m1 m2 m3 m4 needed");
    }
    assert_eq!(api.names("name").await, "m1 m2 m3 m4 m7 new");
    api.delete("/api/v1/machines/m1/lock").await.expect(204);
    let later = prune(&api, "site", files).await.expect(200).json();
    assert_eq!(with(&later, "deleted"), "10.77.0.51 m1 needed");
}

#[tokio::test]
async fn pruning_refuses_empty_input_and_more_than_ten_deletions() {
    let api = Api::new().await;
    prune(&api, "site", (1..=12).map(machine).collect())
        .await
        .expect(200);
    let before = api.revision();
    prune(&api, "site", json!([])).await.problem(422);
    assert_eq!(
        prune(&api, "site", json!([machine(1)]))
            .await
            .problem(409)
            .0,
        "too_many_deletions"
    );
    assert_eq!(api.revision(), before);
    prune(&api, "site", json!([machine(1), machine(2)]))
        .await
        .expect(200);
    assert_eq!(api.names("name").await, "m1 m2");
}

#[tokio::test]
async fn a_bundle_is_written_only_if_all_its_conditions_hold() {
    let api = Api::with_machines(1).await;
    let revision = api.get("/api/v1/machines/m1").await.json()["revision"].take();
    let bundle = |condition| {
        let mut objects = json!([machine(1), machine(2)]);
        objects[0]["if"] = condition;
        objects[1]["if"] = json!({"exists": false});
        objects
    };
    for condition in [
        json!({"exists": false}),
        json!({"revision": 1}),
        json!({"where": "labels.rack=r0"}),
    ] {
        let (_, detail) = api.apply(&bundle(condition)).await.problem(412);
        assert!(detail.contains("`m1`"), "{detail}");
    }
    api.apply(&bundle(json!({"exist": true})))
        .await
        .problem(422);
    assert_eq!(api.names("name").await, "m1");
    let met = bundle(json!({"revision": revision, "where": "labels.rack=r1"}));
    for _ in ["first", "repeated"] {
        api.call(
            "POST",
            "/api/v1/apply",
            &["idempotency-key: a"],
            met.to_string(),
        )
        .await
        .expect(200);
    }
    api.apply(&met).await.problem(412);
}

#[tokio::test]
async fn pruning_deletes_nothing_that_the_set_only_added_to() {
    let api = Api::new().await;
    api.post("/api/v1/machines", &machine(1)).await.expect(201);
    prune(&api, "site", json!([machine(2)])).await.expect(200);
    api.post("/api/v1/machines", &machine(3)).await.expect(201);
    for name in ["m2", "m3"] {
        let mut copy = api.get(&format!("/api/v1/machines/{name}")).await.json();
        copy["labels"]["rack"] = "edited".into();
        copy["macs"] = json!([mac(name.as_bytes()[1].into())]);
        api.apply(&json!([copy])).await.expect(200);
    }
    api.apply(&labelled(json!({"owner": "db"})))
        .await
        .expect(200);
    api.apply(&json!([{"kind": "settings", "lease_secs": 999}]))
        .await
        .expect(200);
    api.patch("/api/v1/settings/cluster", &json!({"install_attempts": 7}))
        .await
        .expect(200);

    prune(&api, "default", json!([machine(4)]))
        .await
        .expect(200);
    assert_eq!(api.names("not labels.owner").await, "m1 m2 m3 m4");
    let settings = api.get("/api/v1/settings/cluster").await.json();
    assert_eq!(
        [&settings["lease_secs"], &settings["install_attempts"]],
        [3600, 7]
    );
}

#[tokio::test]
async fn a_machine_that_stays_keeps_its_subnet_until_another_one_takes_over() {
    let api = Api::with_machines(1).await;
    api.lease(1, 100).await;
    let answer = prune(&api, "default", json!([machine(2)]))
        .await
        .expect(200)
        .json();
    assert_eq!(with(&answer, "kept"), "lab m1");
    let renamed = json!([{"kind": "subnet", "name": "new", "cidr": "10.77.0.0/24"}]);
    let answer = prune(&api, "default", renamed).await.expect(200).json();
    assert_eq!(with(&answer, "deleted"), "lab m2");
}
