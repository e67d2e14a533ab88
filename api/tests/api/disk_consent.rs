//! Which machines the consent of a request covers.

use muster_storage::command::DiscoveryCommand;
use serde_json::json;

use crate::common::Api;
use crate::common::rack::{column, mac};

#[tokio::test]
async fn each_machine_of_a_bulk_request_is_held_to_its_own_reviewed_plan() {
    let api = Api::with_machines(3).await;
    let order = json!({"bootenv": "deb", "select": {"where": "name~m*"}});
    let path = "/api/v1/dry-run/bulk/machines/install";
    let foreseen = api.post(path, &order).await.expect(200).json();
    let digest = |item: usize| foreseen["items"][item]["plan"]["digest"].as_str().unwrap();
    let (first, last) = (digest(0), digest(2));
    let path = format!("/api/v1/bulk/machines/install?reviewed={first},{last}");
    let answer = api.post(&path, &order).await.expect(200).json();
    assert_eq!(column(&answer, "outcome"), "done refused done");
    assert_eq!(column(&answer, "code"), "- plan_changed -");
}

#[tokio::test]
async fn only_who_may_install_a_machine_gives_up_its_disks_through_another_one() {
    let api = Api::with_machines(2).await;
    // `m2` is the second NIC of `m1`, whose disk has data.
    let hardware = json!({"disks": [{"name": "sda", "serial": "OS", "size_mb": 480_000}],
        "cards": [{"name": "eth0", "mac": mac(1)}, {"name": "eth1", "mac": mac(2)}]});
    let report = json!({"mac": mac(1), "address": "10.77.0.90", "agent": "07".repeat(32), "hardware": hardware});
    let inventory = DiscoveryCommand::Inventory {
        machine: api.cluster.read(|state| state.machine("m1").unwrap().uuid),
        sighting: serde_json::from_value(report).unwrap(),
    };
    api.propose(inventory.into()).await;
    let install_as = async |user: &str, machines: &[&str]| {
        let rules = json!([
            {"verbs": ["install"], "kinds": ["machines"], "names": machines},
            {"verbs": ["use"], "kinds": ["bootenvs"]},
        ]);
        let user = api.service_account(user, rules).await;
        let request = "POST /machines/m2/install?give_up=OS";
        api.by(&user, request, json!({"bootenv": "deb"})).await
    };
    let (_, detail) = install_as("ana", &["m2"]).await.problem(403);
    assert!(
        detail.contains("same hardware") && !detail.contains("m1"),
        "{detail}"
    );
    install_as("bob", &["m1", "m2"]).await.expect(201);
}

#[tokio::test]
async fn an_offer_says_like_its_dry_run_why_the_release_that_it_starts_will_fail() {
    let api = Api::with_machines(1).await;
    let objects = json!([
        {"kind": "bootenv", "name": "ram", "kernel": "vmlinuz", "kernel_args": "{{ params.absent }}"},
        {"kind": "task", "name": "wipe", "script": "wipe", "destroys": true, "erases_disks": true},
        {"kind": "workflow", "name": "release", "steps": [{"boot": "ram"}, {"task": "wipe"}]},
    ]);
    api.apply(&objects).await.expect(200);
    api.report_disks(1, &["OS"]).await;
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    for prefix in ["/dry-run", ""] {
        let path = format!("/api/v1{prefix}/pooled/offer?reinstall=true");
        let answer = api.post(&path, &offer).await.expect(200).json();
        let problems = answer["release_problems"].to_string();
        assert!(problems.contains("bootenv `ram`"), "{prefix}: {answer}");
    }
}
