//! An apply recognises a machine under a new name by its label `muster/source-id`.

use serde_json::{Value, json};

use crate::common::rack::{column, mac};
use crate::common::{Api, RouterAnswer};

const PRUNE: &str = "sets/inventory/apply?prune=true";

/// A machine with an id, and a reservation that names it.
fn device(id: usize, name: &str) -> [Value; 2] {
    [
        json!({"kind": "machine", "name": name, "macs": [mac(id)], "labels": {"muster/source-id": id.to_string()}}),
        json!({"kind": "reservation", "address": format!("10.77.0.{id}"), "machine": name}),
    ]
}

fn file(devices: &[(usize, &str)]) -> Value {
    let objects = devices.iter().flat_map(|(id, name)| device(*id, name));
    objects.collect()
}

async fn post(api: &Api, path: &str, objects: &Value) -> RouterAnswer {
    api.post(&format!("/api/v1/{path}"), objects).await
}

async fn prune(api: &Api, devices: &[(usize, &str)]) -> Value {
    post(api, PRUNE, &file(devices)).await.expect(200).json()
}

async fn read(api: &Api, path: &str) -> Value {
    api.get(&format!("/api/v1/{path}")).await.expect(200).json()
}

async fn names(api: &Api) -> String {
    column(&read(api, "machines").await, "name")
}

fn item<'a>(answer: &'a Value, key: &str) -> &'a Value {
    let mut items = answer["items"].as_array().unwrap().iter();
    items.find(|item| item["key"] == key).unwrap()
}

#[tokio::test]
async fn a_machine_keeps_its_uuid_its_secrets_and_its_set() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a"), (2, "b")]).await;
    api.change("a", json!({"params": {"secret": "s3cret"}}))
        .await;
    let template = json!({"name": "t", "contents": "{{ params.secret }}"});
    post(&api, "templates", &template).await.expect(201);
    let before = read(&api, "machines/a").await;

    let mut renamed = file(&[(1, "web"), (2, "b")]);
    renamed[0]["macs"] = json!([mac(11)]);
    let preview = post(&api, &format!("dry-run/{PRUNE}"), &renamed).await;
    let preview = preview.expect(200).json();
    assert_eq!(item(&preview, "web")["before"]["name"], "a");
    assert_eq!(item(&preview, "web")["after"]["name"], "web");
    assert_eq!(names(&api).await, "a b");

    let answer = post(&api, PRUNE, &renamed).await.expect(200).json();
    assert_eq!(item(&answer, "web")["renamed_from"], "a");
    assert_eq!(item(&answer, "web")["fields"], json!(["name", "macs"]));
    assert_eq!(answer["warnings"], json!([]));
    assert_eq!(read(&api, "machines/web").await["uuid"], before["uuid"]);
    let rendered = api.get("/api/v1/machines/web/render?template=t").await;
    assert_eq!(rendered.expect(200).text, "s3cret");

    let answer = prune(&api, &[(2, "b")]).await;
    assert_eq!(item(&answer, "web")["result"], "deleted");
}

#[tokio::test]
async fn names_move_between_machines_in_one_apply() {
    let cases: [&[(usize, &str)]; 5] = [
        &[(1, "b"), (2, "a"), (3, "c")],
        &[(1, "b"), (2, "c"), (3, "a")],
        &[(1, "b"), (2, "c"), (3, "d")],
        &[(1, "a-old"), (2, "b"), (3, "c"), (4, "a")],
        &[(1, "c"), (2, "b")],
    ];
    for devices in cases {
        let api = Api::with_machines(0).await;
        prune(&api, &[(1, "a"), (2, "b"), (3, "c")]).await;
        let first = read(&api, "machines/a").await;
        let answer = prune(&api, devices).await;
        assert_eq!(answer["warnings"], json!([]), "{devices:?}");
        for (id, name) in devices {
            let machine = read(&api, &format!("machines/10.77.0.{id}")).await;
            assert_eq!(machine["name"], *name, "{devices:?}");
            assert_eq!(machine["macs"], json!([mac(*id)]), "{devices:?}");
            assert_eq!(machine["uuid"] == first["uuid"], *id == 1, "{devices:?}");
        }
        let again = prune(&api, devices).await;
        let results = column(&again, "result");
        let expected = vec!["unchanged"; devices.len() * 2].join(" ");
        assert_eq!(results, expected, "{devices:?}");
    }
}

#[tokio::test]
async fn a_locked_machine_keeps_its_name_and_holds_up_no_other() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a"), (2, "b"), (3, "c")]).await;
    api.lock("b").await;
    let wanted = [(1, "b"), (2, "a"), (3, "d")];
    let mut objects = file(&wanted);
    objects[2]["labels"]["status"] = "offline".into();
    for path in [format!("dry-run/{PRUNE}"), PRUNE.to_owned()] {
        let answer = post(&api, &path, &objects).await.expect(200).json();
        let warnings = answer["warnings"].to_string();
        assert!(warnings.contains("not renamed to `a` yet"), "{warnings}");
        assert!(warnings.contains("locked"), "{warnings}");
        assert_eq!(item(&answer, "b")["result"], "kept", "{path}");
        assert_eq!(item(&answer, "d")["renamed_from"], "c", "{path}");
    }
    assert_eq!(names(&api).await, "a b d");

    let unlocked = api.call("DELETE", "/api/v1/machines/b/lock", &[], "").await;
    assert!(unlocked.status.is_success(), "{}", unlocked.text);
    prune(&api, &wanted).await;
    assert_eq!(read(&api, "machines/a").await["macs"], json!([mac(2)]));
}

#[tokio::test]
async fn a_refused_apply_renames_nothing() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a"), (2, "b")]).await;
    let path = format!("{PRUNE}&max_deletions=0");
    let refused = post(&api, &path, &file(&[(1, "web")])).await;
    assert_eq!(refused.json()["code"], "too_many_deletions");
    assert_eq!(names(&api).await, "a b");
}

#[tokio::test]
async fn a_machine_that_stays_in_use_keeps_its_address() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a"), (2, "b")]).await;
    api.lock("a").await;
    let mut objects = file(&[(2, "b"), (3, "c")]);
    objects[3]["address"] = "10.77.0.1".into();
    let answer = post(&api, PRUNE, &objects).await.expect(200).json();
    assert_eq!(item(&answer, "10.77.0.1")["result"], "kept");
    assert_eq!(read(&api, "machines/10.77.0.1").await["name"], "a");
}

#[tokio::test]
async fn an_invalid_name_is_refused() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a")]).await;
    let refused = post(&api, PRUNE, &file(&[(1, "bad name")])).await;
    assert_eq!(refused.json()["code"], "invalid");
    assert_eq!(names(&api).await, "a");
}

#[tokio::test]
async fn hardware_is_the_same_machine_and_a_name_is_not() {
    let api = Api::with_machines(1).await;
    prune(&api, &[(2, "a"), (3, "b")]).await;
    let uuid = async |name: &str| read(&api, &format!("machines/{name}")).await["uuid"].clone();
    let before = [uuid("m1").await, uuid("a").await, uuid("b").await];

    // `a` is replaced, `b` is entered again with another id, and `m1` is not the machine that a person has added.
    let mut objects = file(&[(4, "a"), (3, "c"), (5, "m1")]);
    objects[2]["labels"]["muster/source-id"] = "33".into();
    for _ in ["first", "second"] {
        let answer = post(&api, PRUNE, &objects).await.expect(200).json();
        let warnings = answer["warnings"].to_string();
        assert!(warnings.contains("not renamed to `m1` yet"), "{warnings}");
        assert_eq!(names(&api).await, "a c m1 m1-renaming-1");
        assert_eq!(read(&api, "machines/m1").await["macs"], json!([mac(1)]));
        assert_ne!(uuid("a").await, before[1]);
        assert_eq!(uuid("c").await, before[2]);
    }
}

#[tokio::test]
async fn a_machine_that_another_set_names_keeps_its_name() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a")]).await;
    let overlay = json!([{"kind": "machine", "name": "a", "labels": {"team": "db"}}]);
    post(&api, "sets/team/apply", &overlay).await.expect(200);
    let warnings = prune(&api, &[(1, "web")]).await["warnings"].to_string();
    assert!(warnings.contains("set `team` has it"), "{warnings}");
    post(&api, "sets/team/apply", &overlay).await.expect(200);
}

#[tokio::test]
async fn the_same_id_in_another_set_is_another_machine() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a")]).await;
    let other = json!([{"kind": "machine", "name": "z", "macs": [mac(9)], "labels": {"muster/source-id": "1"}}]);
    post(&api, "sets/other/apply", &other).await.expect(200);
    assert_eq!(names(&api).await, "a z");

    // A machine that a person has renamed is in no set, and is recognised by its MAC.
    let by_hand = json!({"name": "mine"});
    post(&api, "machines/a/rename", &by_hand).await.expect(200);
    prune(&api, &[(1, "a")]).await;
    assert_eq!(names(&api).await, "a z");
}

#[tokio::test]
async fn a_nic_moves_to_a_machine_that_comes_earlier_in_the_file() {
    let api = Api::with_machines(0).await;
    prune(&api, &[(1, "a"), (2, "b")]).await;
    let mut moved = file(&[(1, "a"), (2, "b")]);
    moved[0]["macs"] = json!([mac(2)]);
    moved[2]["macs"] = json!([mac(3)]);
    post(&api, PRUNE, &moved).await.expect(200);
    assert_eq!(read(&api, "machines/a").await["macs"], json!([mac(2)]));
}
