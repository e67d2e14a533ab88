//! What stands in the way of a rotation, and what it leaves behind.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_raft::Purpose;
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::rack::machine;
use crate::common::{Api, RouterAnswer};
use crate::liveness::enroll;

const ROTATION: &str = "/api/v1/cluster/ca-rotation";
const ROTATE_KEYS: &str = "/api/v1/cluster/rotate-keys";

async fn status(api: &Api) -> Value {
    api.get(ROTATION).await.expect(200).json()
}

async fn affected(api: &Api) -> Vec<String> {
    let status = status(api).await;
    let list = status["affected"].as_array().into_iter().flatten();
    let text = |field: &Value| field.as_str().unwrap().to_owned();
    list.map(|it| text(&it["kind"]) + " " + &text(&it["name"]))
        .collect()
}

async fn rotate_ca(api: &Api, force: bool) -> RouterAnswer {
    let begun = api.post(ROTATION, &json!({})).await.expect(200).json();
    let end = json!({"ca_sha256": begun["next_ca_sha256"], "force": force});
    api.post(&format!("{ROTATION}/finish"), &end).await
}

fn keys(api: &Api) -> Vec<u32> {
    let cluster = api.cluster.read(|state| state.cluster().cloned()).unwrap();
    cluster.keyring.iter().map(|key| key.id).collect()
}

/// Job 1 has a secure param, and waits at an approval.
async fn with_waiting_job(api: Api) -> Api {
    let objects = json!([
        machine(1),
        {"kind": "param", "name": "pin", "secure": true},
        {"kind": "workflow", "name": "w", "steps": [{"approve": "Go?"}]},
    ]);
    api.apply(&objects).await.expect(200);
    let job = json!({"run": "w", "machines": ["m1"], "params": {"pin": "4711"}});
    api.post("/api/v1/jobs", &job).await.expect(200);
    api
}

#[tokio::test]
async fn no_bmc_password_is_generated_from_a_key_that_no_backup_has() {
    let api = Api::new().await;
    let bmc = json!({"address": "https://127.0.0.1:9", "user": "root", "password": "seven-green-herons", "certificate": "ab".repeat(32)});
    let objects = json!([
        {"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:01"], "bmc": bmc},
        {"kind": "workflow", "name": "own", "through_bmc": true, "independent": true, "steps": [{"bmc_password": true}]},
    ]);
    api.apply(&objects).await.expect(200);
    let rotate = async || {
        api.post("/api/v1/machines/m1/bmc/password", &json!({}))
            .await
    };

    api.post(ROTATION, &json!({})).await.expect(200);
    let (_, why) = rotate().await.problem(409);
    assert!(why.contains("is being replaced"), "{why}");

    assert!(rotate_ca(&api, true).await.status.is_success());
    let all = json!({"select": {"keys": ["m1"]}});
    let job = json!({"run": "own", "machines": ["m1"]});
    for refused in [
        rotate().await,
        api.post("/api/v1/bulk/machines/rotate-password", &all)
            .await,
        api.post("/api/v1/jobs", &job).await,
    ] {
        assert!(refused.text.contains("no backup has"), "{}", refused.text);
    }

    let revision = api.cluster.read(|state| state.revision());
    api.cluster.note_backup(revision).await;
    let ordered = rotate().await.expect(201);
    assert!(!ordered.text.contains("backup"), "{}", ordered.text);
}

#[tokio::test]
async fn the_machines_that_would_be_locked_out_are_named_before_anything_changes() {
    let api = Api::with_machines(3).await;
    api.change("m1", json!({"params": {"install-agent": true}}))
        .await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    enroll(&api, "m2").await;
    assert_eq!(affected(&api).await, ["machine m1", "machine m2"]);

    let refused = api.post(ROTATE_KEYS, &json!({})).await.expect(409);
    assert!(
        refused
            .text
            .contains("`m1`: the agent of its new OS has not enrolled")
    );
    assert!(!refused.text.contains("m2"), "its agent needs no token");
    assert_eq!(keys(&api), [1]);

    let forced = format!("{ROTATE_KEYS}?force=true");
    let done = api.post(&forced, &json!({})).await.expect(200).json();
    assert!(done["warnings"].to_string().contains("`m1`"), "{done}");
    assert_eq!(keys(&api), [2]);
}

#[tokio::test]
async fn a_new_ca_drops_the_old_keys_although_a_job_waits_with_a_secret() {
    let api = with_waiting_job(Api::new().await).await;
    rotate_ca(&api, false).await.expect(204);
    assert_eq!(keys(&api), [2]);
    let keyring = api.cluster.keyring().unwrap();
    let opened = api.cluster.read(|state| {
        let secret = state.job_secrets_below(u32::MAX).next().unwrap();
        keyring.open_sealed(Purpose::Params, secret.sealed, &secret.place())
    });
    assert_eq!(opened.unwrap(), b"\"4711\"");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rotation_lacks_its_backup_until_one_is_made() {
    let api = Api::new().await;
    assert_eq!(status(&api).await["backup"], Value::Null);
    let passphrase = STANDARD.encode("a long passphrase");
    for _ in 0..2 {
        rotate_ca(&api, false).await.expect(204);
        assert_eq!(status(&api).await["backup"], "missing");
        let header = format!("muster-passphrase: {passphrase}");
        let headers = [header.as_str()];
        let backup = api.call("GET", "/api/v1/cluster/backup", &headers, "");
        backup.await.expect(200);
        assert_eq!(status(&api).await["backup"], "done");
    }
}
