//! What the answers say about machines in use, and what the API keeps from being undone by accident.

mod sync;

use muster_storage::Command;
use muster_storage::command::{JobCommand, JobOrder, PutMode};
use muster_storage::model::Object;
use serde_json::{Value, json};

use crate::common::rack::{column, machine, url};
use crate::common::{Api, RouterAnswer};

const MEMBER: &str = "is a member of `prod`";

/// Three machines, of which `m1` has a purpose.
async fn site() -> Api {
    let api = Api::with_machines(3).await;
    let objects = json!([
        {"kind": "param", "name": "member", "purpose": {"text": "a member of", "labels": ["cluster"]}},
        {"kind": "bootenv", "name": "ram", "kernel": "vmlinuz"},
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    api.change(
        "m1",
        json!({"params": {"member": "prod"}, "labels": {"cluster": "prod"}}),
    )
    .await;
    api
}

fn warnings(answer: RouterAnswer) -> String {
    assert!(answer.status.is_success(), "{}", answer.json());
    answer.json()["warnings"].to_string()
}

#[tokio::test]
async fn each_way_to_harm_a_machine_names_its_use_and_needs_an_override() {
    let api = site().await;
    let mut rescued = machine(1);
    rescued["bootenv"] = "ram".into();
    let requests = [
        ("POST", "machines/m1/install", json!({"bootenv": "deb"})),
        ("PATCH", "machines/m1", json!({"bootenv": "ram"})),
        ("POST", "apply", json!([rescued])),
        (
            "POST",
            "pooled/offer",
            json!({"pool": "ci", "machines": ["m1"]}),
        ),
        ("DELETE", "machines/m1", Value::Null),
    ];
    let token = api.token("admin").await;
    let try_out = async |(method, path, body): &(&str, &str, Value), query: &str| {
        api.by(
            &token,
            &format!("{method} /dry-run/{path}{query}"),
            body.clone(),
        )
        .await
    };
    for request in &requests {
        for query in ["", "?force=true", "?override_in_use=m2"] {
            let (code, detail) = try_out(request, query).await.problem(409);
            assert_eq!(code, "protected", "{request:?}");
            assert!(
                detail.contains(MEMBER) && detail.contains("override_in_use=m1"),
                "{detail}"
            );
        }
        assert!(warnings(try_out(request, "?override_in_use=m2,m1").await).contains(MEMBER));
    }
    let order = api
        .post(
            "/api/v1/machines/m1/install?override_in_use=m1",
            &requests[0].2,
        )
        .await;
    assert!(warnings(order).contains(MEMBER));
    let audit = api.get("/api/v1/audit").await.json().to_string();
    assert!(audit.contains("has overridden"), "{audit}");
}

#[tokio::test]
async fn a_bulk_request_refuses_only_the_protected_machines_whatever_the_setting_says() {
    let api = site().await;
    api.patch(
        "/api/v1/settings/cluster",
        &json!({"protect_in_use": false}),
    )
    .await
    .expect(200);
    assert_eq!(api.names("in_use").await, "m1");
    let all = json!({"select": {"where": "name~m*"}});
    let deleted = api
        .post("/api/v1/bulk/machines/delete", &all)
        .await
        .expect(200)
        .json();
    assert_eq!(column(&deleted, "outcome"), "refused done done");
}

#[tokio::test]
async fn a_label_selector_means_what_it_does_on_the_command_line() {
    let api = Api::with_machines(4).await;
    for (name, row) in [("m1", "r1"), ("m2", "r2"), ("m3", "r3"), ("m4", "a,b")] {
        api.change(name, json!({"labels": {"row": row}})).await;
    }
    for (selector, expected) in [
        ("row!=r1,row!=r2", "m3 m4"),
        ("row=r[1-2]", "m1 m2"),
        ("row='a,b'", "m4"),
    ] {
        let found = api.get(&url("machines", &[("label", selector)])).await;
        assert_eq!(
            column(&found.expect(200).json(), "name"),
            expected,
            "{selector}"
        );
        let select = json!({"select": {"label": selector}});
        let tried = api
            .post("/api/v1/dry-run/bulk/machines/delete", &select)
            .await;
        assert_eq!(
            column(&tried.expect(200).json(), "key"),
            expected,
            "{selector}"
        );
    }
}

#[tokio::test]
async fn a_prune_keeps_a_member_and_a_profile_with_what_jobs_have_stored() {
    let api = site().await;
    let task = json!({"kind": "task", "name": "found", "script": "true", "profile": "prod", "keeps": ["secret"]});
    let profile = json!({"kind": "profile", "name": "prod", "params": {"size": 3}});
    let all = json!([task, profile, machine(4), machine(5)]);
    api.post("/api/v1/sets/site/apply", &all).await.expect(200);
    api.change("m4", json!({"params": {"member": "prod"}}))
        .await;
    api.patch(
        "/api/v1/profiles/prod",
        &json!({"params": {"secret": "keys"}}),
    )
    .await
    .expect(200);
    let pruned = api
        .post("/api/v1/sets/site/apply?prune=true", &json!([machine(3)]))
        .await
        .expect(200)
        .json();
    let item = |key: &str| {
        pruned["items"]
            .as_array()
            .unwrap()
            .iter()
            .find(|item| item["key"] == key)
            .unwrap()
            .to_string()
    };
    assert!(
        item("prod").contains("jobs have stored values in it that no file has: secret"),
        "{pruned}"
    );
    assert!(item("found").contains("kept"), "{pruned}");
    assert!(item("m4").contains(MEMBER), "{pruned}");
    assert!(item("m5").contains("deleted"), "{pruned}");
    let deletion = "/api/v1/dry-run/profiles/prod?override_in_use=m1,m4";
    assert!(warnings(api.delete(deletion).await).contains("only copy"));
}

#[tokio::test]
async fn what_jobs_have_stored_for_a_member_is_removed_only_by_name() {
    let api = site().await;
    let objects = json!([
        {"kind": "param", "name": "keys", "secure": true},
        {"kind": "task", "name": "found", "script": "true", "profile": "of-{{ machine.labels.cluster }}", "keeps": ["keys"]},
        {"kind": "profile", "name": "of-prod", "params": {"keys": "hush"}},
        {"kind": "profile", "name": "of-former", "params": {"keys": "hush"}},
    ]);
    api.apply(&objects).await.expect(200);
    let token = api.token("admin").await;
    for (method, body) in [
        ("PUT", json!({"params": {"size": 3}})),
        ("PATCH", json!({"params": null})),
        ("DELETE", Value::Null),
    ] {
        let refused = format!("{method} /profiles/of-prod");
        let (code, detail) = api.by(&token, &refused, body.clone()).await.problem(409);
        assert_eq!(code, "protected", "{method}");
        assert!(detail.contains("override_in_use=m1"), "{detail}");
        for allowed in ["of-prod?override_in_use=m1", "of-former"] {
            let request = format!("{method} /dry-run/profiles/{allowed}");
            let answer = api.by(&token, &request, body.clone()).await;
            assert!(answer.status.is_success(), "{request}: {}", answer.text);
        }
    }
    let unset = json!({"params": {"keys": null}});
    api.patch("/api/v1/profiles/of-prod", &unset)
        .await
        .expect(200);
}

#[tokio::test]
async fn a_revert_keeps_what_a_job_has_stored_since_and_undoes_what_a_person_has() {
    let api = site().await;
    let profile = json!({"kind": "profile", "name": "prod", "params": {"size": 3}});
    api.apply(&json!([profile])).await.expect(200);
    let first = api.get("/api/v1/profiles/prod").await.json()["revision"].clone();
    let stored = json!({"name": "prod", "params": {"size": 3, "founder": "m1"}});
    let by_script = Command::Put {
        object: Object::Profile(serde_json::from_value(stored).unwrap()),
        mode: PutMode::Replace,
    };
    api.propose_as("machine:m1", by_script).await;
    api.patch("/api/v1/profiles/prod", &json!({"params": {"size": 5}}))
        .await
        .expect(200);
    let reverted = api
        .post("/api/v1/revert/profiles/prod", &json!({"to": first}))
        .await;
    assert!(warnings(reverted).contains("jobs have stored them since: founder"));
    let now = api.get("/api/v1/profiles/prod").await.json();
    assert_eq!(now["params"], json!({"size": 3, "founder": "m1"}));
}

#[tokio::test]
async fn a_revert_neither_ends_a_purpose_nor_brings_one_back() {
    let api = site().await;
    let revision = async |name: &str| {
        api.get(&format!("/api/v1/machines/{name}")).await.json()["revision"].clone()
    };
    let (as_member, before_joining) = (revision("m1").await, revision("m2").await);
    let leave = json!({"params": {"member": null}, "labels": {"cluster": null}});
    api.patch("/api/v1/machines/m1?override_in_use=m1", &leave)
        .await
        .expect(200);
    api.change(
        "m2",
        json!({"params": {"member": "prod"}, "description": "later"}),
    )
    .await;
    for (name, to) in [("m1", as_member), ("m2", before_joining)] {
        let reverted = api
            .post(
                &format!("/api/v1/revert/machines/{name}"),
                &json!({"to": to}),
            )
            .await;
        assert!(
            warnings(reverted).contains("`member` and its labels stay"),
            "{name}"
        );
    }
    assert_eq!(api.names("in_use").await, "m2");
    assert_eq!(api.names("labels.cluster or description").await, "");
}

#[tokio::test]
async fn an_apply_does_not_undo_the_boot_step_of_a_job() {
    let api = site().await;
    let mut file = machine(2);
    file["bootenv"] = "local".into();
    file["bmc"] = json!({"address": "10.77.1.2", "user": "root", "password": "seven-green-herons"});
    let workflow = json!({"kind": "workflow", "name": "look", "steps": [{"boot": "ram"}]});
    api.apply(&json!([file, workflow])).await.expect(200);
    let uuid = api.cluster.read(|state| state.machine("m2").unwrap().uuid);
    let order = JobOrder {
        name: "look".into(),
        machines: vec![uuid],
        power: true,
        ..JobOrder::default()
    };
    api.propose(JobCommand::Order(order).into()).await;
    api.apply(&json!([file])).await.expect(200);
    assert_eq!(api.names("bootenv=ram and bootenv_by_job").await, "m2");
    file["bootenv"] = "hold".into();
    let (_, detail) = api.apply(&json!([file])).await.problem(409);
    assert!(detail.contains("would undo that step"), "{detail}");
}

#[tokio::test]
async fn a_misspelt_param_gets_a_warning_unless_something_uses_it() {
    let api = site().await;
    let template = json!({"kind": "template", "name": "own", "contents": "{{ params.time_zone }}"});
    let params = json!({"keybaord": "us", "time_zone": "UTC", "os-version": 9});
    let profile = json!({"kind": "profile", "name": "web", "params": params});
    let told = warnings(api.apply(&json!([template, profile])).await);
    assert!(told.contains("did you mean `keyboard`?"), "{told}");
    assert!(
        !told.contains("time_zone") && !told.contains("os-version"),
        "{told}"
    );
}

#[tokio::test]
async fn a_creation_is_refused_the_claim_of_another_program() {
    let api = site().await;
    api.post(
        "/api/v1/pooled/offer",
        &json!({"pool": "ci", "machines": ["m2"]}),
    )
    .await
    .expect(200);
    let create = async |user_data: &str| {
        let order = json!({"pool": "ci", "holder": "web", "user_data": user_data, "creation": uuid::Uuid::new_v4()});
        api.post("/api/v1/claims", &order).await
    };
    let first = create("#!one").await.expect(200).json();
    assert_eq!(create("#!other").await.problem(409).0, "exists");
    let second = create("#!one").await.expect(200).json();
    let old_release = json!({"holder": "web", "claim": first["id"]});
    let released = api
        .post("/api/v1/claims/release", &old_release)
        .await
        .expect(200)
        .json();
    assert_eq!(released["items"], json!([]));
    let finished = json!({"pool": "ci", "holder": "web", "id": second["id"]});
    api.post("/api/v1/claims/finish", &finished)
        .await
        .expect(204);
    assert_eq!(create("#!one").await.problem(409).0, "exists");
}

#[tokio::test]
async fn a_power_cut_warns_and_only_a_shutdown_is_refused() {
    let api = site().await;
    let bmc =
        json!({"address": "https://127.0.0.1:1", "user": "root", "password": "seven-green-herons"});
    api.change("m1", json!({"bmc": bmc})).await;
    let try_out = async |action: &str| {
        let order = json!({"action": action});
        api.post("/api/v1/dry-run/machines/m1/power", &order).await
    };
    for action in ["off", "cycle", "reset", "netboot"] {
        assert!(warnings(try_out(action).await).contains(MEMBER), "{action}");
    }
    assert!(!warnings(try_out("on").await).contains(MEMBER));
    assert_eq!(try_out("shutdown").await.problem(409).0, "protected");

    let warnings_of_install = async |power: bool| {
        let path = "/api/v1/dry-run/machines/m1/install?override_in_use=m1";
        let order = json!({"bootenv": "deb", "power": power});
        warnings(api.post(path, &order).await)
    };
    let without_power = warnings_of_install(false).await;
    assert_eq!(warnings_of_install(true).await, without_power);
}
