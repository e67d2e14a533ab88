//! A person who edits a hidden secret does not replace it by a text with the placeholder in it.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use muster_site::prepare::{open_secret, seal_secret};
use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::{Bmc, Expected, Object, ObjectKind, Sealed};
use muster_storage::state::Owner;
use serde_json::json;

use super::{M1, machine, rendered};
use crate::common::Api;

const TYPED: &str = "<secure>typed-behind";

async fn with_secret() -> Api {
    let api = Api::new().await;
    let objects = json!([
        {"kind": "param", "name": "pw", "secure": true},
        {"kind": "workflow", "name": "ask", "steps": [{"approve": "Sure?"}]},
        {"kind": "user", "name": "eve", "roles": ["viewer"], "password": "correct horse"},
    ]);
    api.apply(&objects).await.expect(200);
    api.put(M1, &machine(json!({"pw": "s3cret"})))
        .await
        .expect(201);
    api
}

#[tokio::test]
async fn a_new_secret_with_the_placeholder_is_refused_by_every_way_in() {
    let api = with_secret().await;
    let bmc = json!({"address": "10.0.0.9", "user": "root", "password": TYPED});
    let webhook =
        json!({"url": "https://hooks.example/a", "secret": "s3cret", "headers": {"X-Key": TYPED}});
    let job = json!({"run": "ask", "machines": ["m1"], "params": {"pw": TYPED}});
    let password = json!({"password": TYPED});
    let answers = [
        api.put(M1, &machine(json!({"pw": TYPED}))).await,
        api.patch(
            M1,
            &json!({"params": {"pw": {"keys": ["new", "<secure>"]}}}),
        )
        .await,
        api.patch(M1, &json!({"bmc": bmc})).await,
        api.patch(M1, &json!({"params": {"user-data": TYPED}}))
            .await,
        api.patch("/api/v1/params/pw", &json!({"default": TYPED}))
            .await,
        api.put("/api/v1/webhooks/w", &webhook).await,
        api.post("/api/v1/jobs", &job).await,
        api.patch("/api/v1/users/eve", &password).await,
        api.put("/api/v1/users/eve/password", &password).await,
    ];
    for (number, answer) in answers.into_iter().enumerate() {
        let (_, detail) = answer.problem(422);
        assert!(detail.contains("contains `<secure>`"), "{number}: {detail}");
        assert!(!detail.contains("typed-behind"), "{number}: {detail}");
    }
    assert_eq!(rendered(&api, "{{ params.pw }}").await, "s3cret");
}

#[tokio::test]
async fn an_element_of_xml_is_no_placeholder() {
    let api = with_secret().await;
    let xml = "<cookie-config><secure>true</secure></cookie-config>";
    api.put(M1, &machine(json!({"pw": xml}))).await.expect(200);
    assert_eq!(rendered(&api, "{{ params.pw }}").await, xml);
}

#[tokio::test]
async fn a_stored_value_with_the_placeholder_can_still_become_a_secret() {
    let api = Api::new().await;
    api.put(M1, &machine(json!({"note": TYPED})))
        .await
        .expect(201);
    let secure = json!({"name": "note", "secure": true});
    api.post("/api/v1/params", &secure).await.expect(201);

    let stored = api.get(M1).await.expect(200).json();
    assert_eq!(stored["params"]["note"], "<secure>");
    api.put(M1, &machine(json!({"note": TYPED})))
        .await
        .expect(200);
    assert_eq!(rendered(&api, "{{ params.note }}").await, TYPED);
}

/// A secret of `m1`, as a version without the check has stored it.
fn stored(api: &Api, name: &str, secret: &str) -> Sealed {
    let owner = Owner {
        kind: ObjectKind::Machine,
        key: "m1",
    };
    let keyring = api.cluster.keyring().unwrap();
    seal_secret(&keyring, &owner.place(name), &secret.into()).unwrap()
}

fn stored_bmc(api: &Api) -> Option<Box<Bmc>> {
    Some(Box::new(Bmc {
        address: "192.0.2.9".to_owned(),
        user: "root".to_owned(),
        password_sealed: Some(stored(api, Bmc::SEALED_NAME, TYPED)),
        ..Bmc::default()
    }))
}

fn bmc_password(api: &Api) -> String {
    let machine = api.cluster.read(|state| state.machine("m1").cloned());
    open_secret(&api.cluster, &Object::Machine(machine.unwrap())).unwrap()
}

#[tokio::test]
async fn the_secrets_of_a_deleted_machine_come_back_whatever_they_contain() {
    const IN_URL: &str = "http://ana:<secure>@mirror/";
    for is_created_anew in [false, true] {
        let api = with_secret().await;
        let known = api.cluster.read(|state| state.machine("m1").cloned());
        let mut old = known.unwrap();
        old.bmc = stored_bmc(&api);
        for (name, secret) in [("pw", IN_URL), ("user-data", TYPED)] {
            old.sealed
                .insert(name.to_owned(), stored(&api, name, secret));
        }
        api.propose(Command::Put {
            object: Object::Machine(old),
            mode: PutMode::Replace,
        })
        .await;
        api.delete(M1).await.expect(204);
        if is_created_anew {
            api.put(M1, &machine(json!({}))).await.expect(201);
        }

        let request = json!({"with_secrets": true});
        api.post("/api/v1/undelete/machines/m1", &request)
            .await
            .expect(201);
        let params = rendered(&api, r#"{{ params.pw }} {{ params["user-data"] }}"#).await;
        assert_eq!(params, format!("{IN_URL} {TYPED}"), "{is_created_anew}");
        assert_eq!(bmc_password(&api), TYPED, "{is_created_anew}");
    }
}

#[tokio::test]
async fn an_import_takes_the_stored_password_of_an_expected_machine_and_no_new_one() {
    let api = Api::new().await;
    let expected = Expected {
        name: "m1".to_owned(),
        serial: "7XK2Q53".to_owned(),
        bmc: stored_bmc(&api),
        ..Expected::default()
    };
    api.propose(Command::Put {
        object: Object::Expected(expected),
        mode: PutMode::Create,
    })
    .await;
    let import = async |sheet: &str| {
        let body = json!({"file": BASE64_STANDARD.encode(sheet)});
        api.post("/api/v1/import/machines", &body).await
    };
    import("name,mac\nm1,52:54:00:00:00:50\n").await.expect(200);
    assert_eq!(bmc_password(&api), TYPED);

    let columns = "name,mac,bmc.address,bmc.user,bmc.password";
    let row = format!("m2,52:54:00:00:00:51,192.0.2.10,root,{TYPED}");
    let refusal = import(&format!("{columns}\n{row}\n")).await.text;
    assert!(refusal.contains("contains `<secure>`"), "{refusal}");
}
