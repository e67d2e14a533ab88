//! The steps of an upgrade that remain when all nodes have the new version.

use muster_content::Catalog;
use muster_raft::Cluster;
use muster_storage::model::Content;
use serde_json::json;

use crate::common::Api;

async fn commands(api: &Api) -> Vec<String> {
    let upgrade = api.get("/api/v1/cluster/upgrade").await.expect(200).json();
    let steps = upgrade["steps"].as_array().into_iter().flatten();
    steps
        .map(|step| step["command"].as_str().unwrap().to_owned())
        .collect()
}

async fn upload_agent(api: &Api, path: &str, version: &str) {
    let (url, program) = (
        format!("/api/v1/artifacts/{path}"),
        format!("ELF muster-agent {version}\n"),
    );
    let stored = api.call("PUT", &url, &[], program).await;
    assert!(stored.text.contains("sha256"), "{}", stored.text);
}

async fn add_discovery(api: &Api, version: &str) {
    let path = format!("discovery/{version}/agent");
    upload_agent(api, &path, version).await;
    let medium = json!({"kind": "medium", "name": "discovery", "system": "discovery",
        "files": {"muster-agent": path}, "facts": {"ipv6": "yes"}});
    api.apply(&json!([medium])).await.expect(200);
}

fn built_in(names: &[&str]) -> Vec<Content> {
    let catalog = Catalog::built_in().unwrap();
    Vec::from_iter(names.iter().map(|name| catalog.get(name).cloned().unwrap()))
}

async fn install_packs(api: &Api, packs: Vec<Content>) {
    let order = json!({"content": packs});
    api.post("/api/v1/apply/content", &order).await.expect(200);
}

#[tokio::test]
async fn each_step_is_listed_until_it_is_taken() {
    let api = Api::on(Cluster::solo_at(9).await);
    upload_agent(&api, "muster/agent-arm64", "0.8.0").await;
    add_discovery(&api, "0.8.0").await;
    let old_pack = json!({"kind": "content", "name": "discovery", "version": "0.1.0"});
    api.apply(&json!([old_pack])).await.expect(200);
    let mut expected = vec![
        "muster content upgrade",
        "muster cluster finalize",
        "muster media add discovery",
        "muster agent upload --arch arm64",
    ];
    assert_eq!(commands(&api).await, expected);

    upload_agent(&api, "muster/agent-arm64", env!("CARGO_PKG_VERSION")).await;
    expected.pop();
    assert_eq!(commands(&api).await, expected);
    add_discovery(&api, env!("CARGO_PKG_VERSION")).await;
    expected.pop();
    assert_eq!(commands(&api).await, expected);
    install_packs(&api, built_in(&["common", "discovery"])).await;
    assert_eq!(commands(&api).await, ["muster cluster finalize"]);
}

#[tokio::test]
async fn a_pack_that_was_stored_without_some_fields_is_listed() {
    let api = Api::new().await;
    let mut packs = built_in(&["common"]);
    for param in &mut packs[0].declares {
        param.description = None;
    }
    install_packs(&api, packs).await;
    assert_eq!(commands(&api).await, ["muster content upgrade"]);
}

#[tokio::test]
async fn a_pack_below_the_minimum_is_named_while_nodes_are_left() {
    let api = Api::new().await;
    let old_pack = json!({"kind": "content", "name": "common", "version": "1.3.0"});
    api.apply(&json!([old_pack])).await.expect(200);
    let answer = api.get("/api/v1/cluster/upgrade?to=99.0.0").await;
    let warnings = answer.expect(200).json()["warnings"].to_string();
    assert!(warnings.contains("`common` 1.3.0"), "{warnings}");
}
