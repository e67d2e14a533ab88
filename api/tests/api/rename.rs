//! A rename is one write, and changes nothing of a machine but its name.

use muster_site::prepare::open_secret;
use muster_storage::model::Object;
use serde_json::{Value, json};

use crate::common::rack::{column, mac, machine};
use crate::common::stream::Stream;
use crate::common::{Api, RouterAnswer};

async fn post(api: &Api, path: &str, body: Value) -> RouterAnswer {
    api.post(&format!("/api/v1/{path}"), &body).await
}

async fn read(api: &Api, path: &str) -> Value {
    api.get(&format!("/api/v1/{path}")).await.expect(200).json()
}

async fn rename(api: &Api, old: &str, new: &str) -> RouterAnswer {
    post(api, &format!("machines/{old}/rename"), json!({"name": new})).await
}

async fn rename_with(api: &Api, header: &str, old: &str, new: &str) -> RouterAnswer {
    let request = format!("POST /machines/{old}/rename");
    api.by(header, &request, json!({"name": new})).await
}

async fn names(api: &Api) -> String {
    column(&read(api, "machines").await, "name")
}

fn rule(verbs: &[&str], names: &[&str]) -> Value {
    json!({"verbs": verbs, "kinds": ["machines"], "names": names})
}

#[tokio::test]
async fn a_renamed_machine_keeps_its_uuid_and_its_reservation() {
    let api = Api::with_machines(1).await;
    let reservation = json!({"kind": "reservation", "address": "10.77.0.50", "machine": "m1"});
    api.apply(&json!([reservation])).await.expect(200);
    let before = read(&api, "machines/m1").await;
    let answer = rename(&api, "m1", "web").await.expect(200).json();
    assert_eq!(answer["uuid"], before["uuid"]);
    for key in [
        "web",
        mac(1).as_str(),
        before["uuid"].as_str().unwrap(),
        "10.77.0.50",
    ] {
        let after = read(&api, &format!("machines/{key}")).await;
        assert_eq!(after["name"], "web", "{key}");
        for field in ["uuid", "macs", "labels", "created_at"] {
            assert_eq!(after[field], before[field], "{field} by {key}");
        }
    }
    api.get("/api/v1/machines/m1").await.problem(404);
}

#[tokio::test]
async fn a_rename_names_the_reservation_that_has_the_old_name() {
    let api = Api::with_machines(1).await;
    let reservation =
        json!({"kind": "reservation", "address": "10.77.0.50", "machine": "m1", "name": "m1"});
    api.apply(&json!([reservation])).await.expect(200);
    let answer = rename(&api, "m1", "db1").await.expect(200).text;
    assert!(
        answer.contains("reservation `10.77.0.50` names this machine as `m1`"),
        "{answer}"
    );
}

#[tokio::test]
async fn secrets_and_the_bmc_password_open_after_a_rename() {
    let api = Api::with_machines(1).await;
    let bmc = json!({"address": "ipmi://127.0.0.1:9", "user": "root", "password": "green-herons"});
    api.change("m1", json!({"params": {"secret": "s3cret"}, "bmc": bmc}))
        .await;
    let template = json!({"name": "t", "contents": "{{ params.secret }}"});
    post(&api, "templates", template).await.expect(201);
    rename(&api, "m1", "web").await.expect(200);
    let rendered = api.get("/api/v1/machines/web/render?template=t").await;
    assert_eq!(rendered.expect(200).text, "s3cret");
    let stored = api.cluster.read(|state| state.machine("web").cloned());
    let password = open_secret(&api.cluster, &Object::Machine(stored.unwrap()));
    assert_eq!(password.unwrap(), "green-herons");
}

#[tokio::test]
async fn a_renamed_machine_stays_with_its_holder() {
    let api = Api::with_machines(1).await;
    let workflow = json!({"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]});
    let pool = json!({"kind": "pool", "name": "ci", "allow_unerased_disks": true});
    api.apply(&json!([workflow, pool])).await.expect(200);
    post(
        &api,
        "pooled/offer",
        json!({"pool": "ci", "machines": ["m1"]}),
    )
    .await
    .expect(200);
    post(&api, "claims", json!({"pool": "ci", "holder": "build"}))
        .await
        .expect(200);
    rename(&api, "m1", "web").await.expect(200);
    let claims = read(&api, "claims").await;
    assert_eq!(column(&claims, "holder"), "build");
    assert_eq!(claims["items"][0]["machines"][0]["name"], "web");
}

#[tokio::test]
async fn the_history_goes_across_renames_also_in_pages() {
    let api = Api::with_machines(1).await;
    rename(&api, "m1", "web").await.expect(200);
    api.change("web", json!({"description": "new"})).await;
    rename(&api, "web", "db").await.expect(200);
    // The versions of the machine that takes the old name do not belong to this one.
    post(&api, "machines", json!({"name": "m1", "macs": [mac(2)]}))
        .await
        .expect(201);
    let whole = read(&api, "history/machines/db").await;
    assert_eq!(column(&whole, "action"), "updated updated updated created");
    let versions = whole["items"].as_array().unwrap();
    let mut after = Some(String::new());
    for (version, name) in versions.iter().zip(["db", "web", "web", "m1"]) {
        assert_eq!(version["object"]["name"], name);
        assert_eq!(version["object"]["macs"], json!([mac(1)]));
        let path = format!("history/machines/db?limit=1{}", after.unwrap());
        let page = read(&api, &path).await;
        assert_eq!(page["items"], json!([version]));
        after = page["next"].as_str().map(|next| format!("&after={next}"));
    }
    assert_eq!(after, None);
}

#[tokio::test]
async fn a_revert_keeps_the_new_name() {
    let api = Api::with_machines(1).await;
    let first = read(&api, "machines/m1").await;
    rename(&api, "m1", "web").await.expect(200);
    api.change("web", json!({"labels": {"rack": "r9"}})).await;
    post(
        &api,
        "revert/machines/web",
        json!({"to": first["revision"]}),
    )
    .await
    .expect(200);
    assert_eq!(names(&api).await, "web");
    assert_eq!(read(&api, "machines/web").await["labels"], first["labels"]);
}

#[tokio::test]
async fn a_rename_is_one_audit_entry_and_one_event() {
    let api = Api::with_machines(2).await;
    let ann = api
        .service_account("ann", json!([rule(&["read", "write"], &["m1", "web"])]))
        .await;
    let mut stream = Stream::open(&api, "/api/v1/events", None).await;
    rename_with(&api, &ann, "m1", "web").await.expect(200);
    api.change("m2", json!({"description": "next"})).await;
    for key in ["web", "m2"] {
        let (_, event) = stream.next().await.unwrap();
        assert_eq!(event["key"], key, "{event}");
        assert_eq!(event["action"], "updated", "{event}");
    }
    let audit = read(&api, "audit?actor=ann&kind=machine").await;
    assert_eq!(column(&audit, "key"), "web");
    assert_eq!(column(&audit, "detail"), "renamed from m1");
}

#[tokio::test]
async fn a_dry_run_shows_both_names_and_writes_nothing() {
    let api = Api::with_machines(1).await;
    let revision = api.revision();
    let answer = post(&api, "dry-run/machines/m1/rename", json!({"name": "web"})).await;
    let report = answer.expect(200).json();
    assert_eq!(column(&report, "result"), "changed");
    assert_eq!(report["items"][0]["before"]["name"], "m1");
    assert_eq!(report["items"][0]["after"]["name"], "web");
    assert_eq!(api.revision(), revision);
}

#[tokio::test]
async fn a_rename_needs_write_for_both_names() {
    let api = Api::with_machines(1).await;
    for (user, writable, status) in [
        ("old", vec!["m1"], 403),
        ("new", vec!["web"], 403),
        ("both", vec!["m1", "web"], 200),
    ] {
        let rules = json!([rule(&["read"], &["m1", "web"]), rule(&["write"], &writable)]);
        let header = api.service_account(user, rules).await;
        let answer = rename_with(&api, &header, "m1", "web").await;
        assert_eq!(answer.status, status, "{user}: {}", answer.text);
    }
}

#[tokio::test]
async fn nobody_gains_a_permission_by_a_rename() {
    let api = Api::with_machines(1).await;
    for verb in ["secrets", "install", "power", "delete"] {
        let rules = json!([
            rule(&["read", "write"], &["m1", "web"]),
            rule(&[verb], &["web"])
        ]);
        let header = api.service_account(&format!("gains-{verb}"), rules).await;
        let (_, detail) = rename_with(&api, &header, "m1", "web").await.problem(403);
        assert!(detail.contains("could give you"), "{verb}: {detail}");
    }
}

#[tokio::test]
async fn a_locked_machine_is_not_renamed() {
    let api = Api::with_machines(1).await;
    api.lock("m1").await;
    assert_eq!(rename(&api, "m1", "web").await.json()["code"], "locked");
    assert_eq!(names(&api).await, "m1");
}

#[tokio::test]
async fn a_taken_or_bad_name_changes_nothing() {
    let api = Api::with_machines(2).await;
    let before = read(&api, "machines/m1").await;
    for (name, code) in [("m2", "exists"), ("", "invalid"), ("a\nb", "invalid")] {
        let answer = rename(&api, "m1", name).await.json();
        assert_eq!(answer["code"], code, "{name:?}: {answer}");
        assert_eq!(read(&api, &format!("machines/{}", mac(1))).await, before);
    }
}

#[tokio::test]
async fn a_protected_machine_with_a_purpose_is_renamed_only_by_override() {
    let api = Api::with_machines(1).await;
    let param = json!({"kind": "param", "name": "member", "purpose": {"text": "a member of"}});
    api.apply(&json!([param])).await.expect(200);
    api.change("m1", json!({"params": {"member": "prod"}}))
        .await;
    let (code, detail) = rename(&api, "m1", "web").await.problem(409);
    assert_eq!(code, "protected");
    assert!(detail.contains("is a member of `prod`"), "{detail}");
    post(
        &api,
        "machines/m1/rename?override_in_use=m1",
        json!({"name": "web"}),
    )
    .await
    .expect(200);
    assert_eq!(api.names("in_use").await, "web");
}

#[tokio::test]
async fn a_site_file_with_the_old_name_does_not_prune_the_machine() {
    let api = Api::with_machines(0).await;
    let prune = "sets/site/apply?prune=true";
    post(&api, prune, json!([machine(1)])).await.expect(200);
    let answer = rename(&api, "m1", "web").await.expect(200).json();
    assert!(
        answer["warnings"]
            .to_string()
            .contains("names this machine as `m1`"),
        "{answer}"
    );
    post(&api, prune, json!([machine(1)])).await.problem(409);
    assert_eq!(names(&api).await, "web");
}

#[tokio::test]
async fn a_rename_that_is_sent_again_is_done_once() {
    let api = Api::with_machines(1).await;
    for (key, status) in [("a", 200), ("a", 200), ("b", 404)] {
        let header = format!("idempotency-key: {key}");
        rename_with(&api, &header, "m1", "web").await.expect(status);
    }
    let history = read(&api, "history/machines/web").await;
    assert_eq!(column(&history, "action"), "updated created");
}
