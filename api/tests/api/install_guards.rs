//! What the node itself says against an install or a param, whatever the content packs check.

use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::Api;

pub fn layout() -> Value {
    json!([
        {"disks": {"serial": "OS"}, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": true, "volumes": [{"mount": "/data"}]},
    ])
}

/// `m1` has a layout, and the bootenv `deb` is the site's own.
async fn site_with_layout(layout: Value) -> Api {
    let api = Api::with_machines(1).await;
    let param = json!([{"kind": "param", "name": "install-storage", "schema": {"format": "storage-layout"}}]);
    api.apply(&param).await.expect(200);
    api.change("m1", json!({"params": {"install-storage": layout}}))
        .await;
    api
}

const TRY_INSTALL: &str = "/api/v1/dry-run/machines/m1/install";

async fn try_install(api: &Api, status: u16) -> String {
    let answer = api.post(TRY_INSTALL, &json!({"bootenv": "deb"})).await;
    answer.expect(status).json().to_string()
}

async fn declare_takes_layout(api: &Api, takes_layout: bool) {
    let bootenv =
        json!([{"kind": "bootenv", "name": "deb", "partial": true, "takes_layout": takes_layout}]);
    api.apply(&bootenv).await.expect(200);
}

#[tokio::test]
async fn a_bootenv_that_does_not_say_whether_it_takes_a_layout_counts_as_erasing_its_kept_disks() {
    let api = site_with_layout(layout()).await;
    let refusal = try_install(&api, 409).await;
    assert!(refusal.contains("add `give_up=m1`"), "{refusal}");
    let given_up = api
        .post(
            &format!("{TRY_INSTALL}?give_up=m1"),
            &json!({"bootenv": "deb"}),
        )
        .await;
    let told = given_up.expect(200).text;
    assert!(
        told.contains("may ignore param `install-storage`"),
        "{told}"
    );
    declare_takes_layout(&api, true).await;
    assert!(!try_install(&api, 200).await.contains("may ignore"));
    declare_takes_layout(&api, false).await;
    assert!(
        try_install(&api, 422)
            .await
            .contains("`install-storage` cannot be used")
    );
}

#[tokio::test]
async fn a_volume_that_could_not_be_mounted_is_refused_at_the_request() {
    let api = site_with_layout(
        json!([{"volumes": [{"mount": "/", "fs": "xfs", "options": "nobarrier"}]}]),
    )
    .await;
    assert!(
        try_install(&api, 422)
            .await
            .contains("does not take the option `nobarrier`")
    );
}

#[tokio::test]
async fn a_param_that_the_installed_pack_is_too_old_for_gets_no_first_value() {
    let api = Api::with_machines(1).await;
    let old_pack = json!([{"kind": "content", "name": "common", "version": "1.3.0"}]);
    api.apply(&old_pack).await.expect(200);
    for (name, value) in [
        ("proxy-credentials", json!("ana:hush")),
        ("install-storage", layout()),
    ] {
        let profile = json!({"kind": "profile", "name": "rack", "params": {name: value}});
        let refusal = api
            .apply(&json!([profile]))
            .await
            .expect(422)
            .json()
            .to_string();
        assert!(
            refusal.contains("muster content upgrade") && !refusal.contains("hush"),
            "{refusal}"
        );
        api.apply(&json!([profile, {"kind": "param", "name": name}]))
            .await
            .expect(200);
    }
}

#[tokio::test]
async fn a_machine_that_has_taken_the_mac_of_an_installed_one_is_installed_only_with_reinstall() {
    let api = Api::with_machines(2).await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    let mut swapped = Vec::new();
    for (name, other) in [("m1", "m2"), ("m2", "m1")] {
        let other = api
            .get(&format!("/api/v1/machines/{other}"))
            .await
            .expect(200)
            .json();
        swapped
            .push(json!({"kind": "machine", "name": name, "partial": true, "macs": other["macs"]}));
    }
    api.apply(&swapped.into()).await.expect(200);
    let answer = api
        .post("/api/v1/machines/m2/install", &json!({"bootenv": "deb"}))
        .await;
    let (code, detail) = answer.problem(409);
    assert_eq!(code, "data_loss");
    assert!(detail.contains("the OS of machine `m1`"), "{detail}");
}
