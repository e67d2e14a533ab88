//! The steps of an upgrade that remain when all nodes have the new version.

use muster_content::Catalog;
use muster_raft::Cluster;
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

/// Installs built-in packs as far as schema 8 can store them.
async fn install_packs(api: &Api, names: &[&str]) {
    let catalog = Catalog::built_in().unwrap();
    let mut packs = Vec::from_iter(names.iter().map(|name| catalog.get(name).cloned().unwrap()));
    for pack in &mut packs {
        pack.fit_schema_8();
    }
    let order = json!({"content": packs});
    api.post("/api/v1/apply/content", &order).await.expect(200);
}

#[tokio::test]
async fn each_step_is_listed_until_it_is_taken() {
    let api = Api::on(Cluster::solo_at(8).await);
    upload_agent(&api, "muster/agent-arm64", "0.7.0").await;
    add_discovery(&api, "0.7.0").await;
    let old_pack = json!({"kind": "content", "name": "discovery", "version": "0.1.0"});
    api.apply(&json!([old_pack])).await.expect(200);
    let mut expected = vec![
        "muster cluster finalize",
        "muster content upgrade",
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
    install_packs(&api, &["common", "discovery"]).await;
    assert_eq!(commands(&api).await, ["muster cluster finalize"]);
}
