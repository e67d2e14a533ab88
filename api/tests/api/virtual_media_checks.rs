//! What `boot explain` says about the iPXE ISO of a machine.

use muster_storage::Command;
use muster_storage::command::PutMode;
use serde_json::json;

use crate::common::Api;

#[tokio::test]
async fn the_iso_and_all_its_problems_are_explained_once_the_template_is_uploaded() {
    let api = Api::new().await;
    let machine = json!([{"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:50"]}]);
    api.apply(&machine).await.expect(200);
    let explain = async |field: &str| {
        let plan = api.get("/api/v1/boot/explain?machine=m1").await;
        plan.expect(200).json()[field].as_str().map(str::to_owned)
    };
    assert_eq!(explain("virtual_media_url").await, None);
    assert_eq!(explain("virtual_media_problem").await, None);

    let artifact = json!({"path": "virtual-media.iso", "sha256": "ab".repeat(32), "size": 1});
    let object = serde_json::from_value(json!({"artifact": artifact})).unwrap();
    let mode = PutMode::Apply;
    api.propose(Command::Put { object, mode }).await;
    assert!(
        explain("virtual_media_url")
            .await
            .unwrap()
            .ends_with(".iso")
    );
    assert_eq!(explain("virtual_media_problem").await, None);

    let params = json!({"params": {"secure-boot": true, "architecture": "arm64"}});
    api.patch("/api/v1/machines/m1", &params).await.expect(200);
    let problem = explain("virtual_media_problem").await.unwrap();
    for words in ["Secure Boot", "x86-64"] {
        assert!(problem.contains(words), "{problem}");
    }
}
