//! Each write that makes a pending install erase a kept disk says so, and its dry run does too.

mod later_installs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::common::rack::{mac, machine};
use crate::common::{Api, RouterAnswer};
use crate::install_guards::layout;

const LOSS: &str = "machine `m1`: its pending install would erase disk `DATA`";
const POSSIBLE_LOSS: &str = "machine `m1`: its pending install may erase disk `DATA`";
const JSON: &str = "content-type: application/json";

/// The layout without `keep`.
fn erasing() -> Value {
    let mut erasing = layout();
    erasing[1]["keep"] = false.into();
    erasing
}

fn declaration(default: &Value) -> Value {
    json!({"name": "install-storage", "schema": {"format": "storage-layout"}, "default": default})
}

fn param(default: &Value) -> Value {
    let mut param = declaration(default);
    param["kind"] = "param".into();
    param
}

fn pack(version: &str, default: &Value) -> Value {
    json!({"name": "disks", "version": version, "declares": [declaration(default)]})
}

fn applied_pack(default: &Value) -> Value {
    let mut pack = pack("1.0.0", default);
    pack["kind"] = "content".into();
    pack
}

fn profile(name: &str, layout: &Value) -> Value {
    json!({"kind": "profile", "name": name, "params": {"install-storage": layout}})
}

/// The set `disks` has these objects, which give the machines `layout()`. Each machine was installed with it, and has the
/// profile `rack` if that exists.
async fn installed(machines: usize, objects: &Value) -> Api {
    let api = Api::with_machines(machines).await;
    let bootenv = json!({"kind": "bootenv", "name": "deb", "partial": true, "takes_layout": true});
    api.apply(&json!([bootenv])).await.expect(200);
    let applied = api.post("/api/v1/sets/disks/apply", objects).await;
    let has_profile = applied.expect(200).json().to_string().contains("\"rack\"");
    for number in 1..=machines {
        let name = format!("m{number}");
        if has_profile {
            api.change(&name, json!({"profiles": ["rack"]})).await;
        }
        api.report_disks(number, &["OS", "DATA"]).await;
        api.install(&name).await;
        api.finish_install(&name, InstallStatus::Done, "").await;
    }
    api
}

/// The same, and each machine has a second install pending.
async fn reinstalling(machines: usize, objects: &Value) -> Api {
    let api = installed(machines, objects).await;
    for number in 1..=machines {
        api.install(&format!("m{number}")).await;
    }
    api
}

/// The warnings about pending installs in the answers to the dry run of `METHOD /path`, and to the request itself.
async fn warnings(api: &Api, request: &str, body: &Value) -> [Vec<String>; 2] {
    let mut told = [Vec::new(), Vec::new()];
    let requests = [request.replacen(" /", " /dry-run/", 1), request.to_owned()];
    for (request, told) in requests.iter().zip(&mut told) {
        let answer = api.by(JSON, request, body.clone()).await;
        *told = warnings_in(&answer);
    }
    told
}

fn warnings_in(answer: &RouterAnswer) -> Vec<String> {
    assert!(answer.status.is_success(), "{}", answer.text);
    let answer = answer.json();
    let texts = [&answer["warnings"], &answer["items"][0]["warnings"]];
    let texts = texts.into_iter().filter_map(Value::as_array).flatten();
    let texts = texts.filter_map(Value::as_str).map(str::to_owned);
    texts
        .filter(|text| text.contains("pending install"))
        .collect()
}

#[track_caller]
fn assert_only(told: &[String], warning: &str, request: &str) {
    assert!(
        matches!(told, [only] if only.starts_with(warning)),
        "{request}: {told:?}"
    );
}

#[tokio::test]
async fn a_changed_layout_is_warned_of_wherever_it_is_set() {
    let by_default = json!([param(&layout())]);
    let by_profile = json!([param(&erasing()), profile("rack", &layout())]);
    let by_global = json!([param(&erasing()), profile("global", &layout())]);
    let by_pack = json!([applied_pack(&layout())]);
    let with_other = json!([param(&layout()), profile("other", &erasing())]);
    let sheet = format!("name,mac,profiles\nm1,{},other\n", mac(1));
    let params = json!({"params": {"install-storage": erasing()}});
    let default = json!({"default": erasing()});
    let bulk = |key: &str, patch: &Value| json!({"select": {"keys": [key]}, "patch": patch});
    let cases = [
        (&by_default, "PATCH /machines/m1", params.clone()),
        (
            &by_default,
            "POST /bulk/machines/patch",
            bulk("m1", &params),
        ),
        (
            &by_default,
            "PATCH /params/install-storage",
            default.clone(),
        ),
        (
            &by_default,
            "POST /bulk/params/patch",
            bulk("install-storage", &default),
        ),
        (
            &by_default,
            "POST /sets/disks/apply",
            json!([param(&erasing())]),
        ),
        (
            &by_default,
            "POST /apply",
            json!([profile("global", &erasing())]),
        ),
        (&by_profile, "PATCH /machines/m1", json!({"profiles": []})),
        (&by_profile, "PATCH /profiles/rack", params.clone()),
        (
            &with_other,
            "POST /import/machines",
            json!({"file": STANDARD.encode(sheet)}),
        ),
        (
            &by_profile,
            "POST /bulk/profiles/patch",
            bulk("rack", &params),
        ),
        (
            &by_global,
            "POST /bulk/profiles/delete",
            json!({"select": {"keys": ["global"]}}),
        ),
        (
            &by_global,
            "POST /sets/disks/apply?prune=true",
            json!([param(&erasing())]),
        ),
        (
            &by_pack,
            "POST /apply/content",
            json!({"content": [pack("1.1.0", &erasing())]}),
        ),
    ];
    for (objects, request, body) in cases {
        let api = reinstalling(1, objects).await;
        for told in warnings(&api, request, &body).await {
            assert_only(&told, LOSS, request);
        }
    }
}

/// The answer to a deletion is empty, so clients make a dry run first.
#[tokio::test]
async fn the_dry_run_of_a_deletion_says_that_it_hurts() {
    let objects = json!([param(&erasing()), profile("global", &layout())]);
    let api = reinstalling(1, &objects).await;
    for (path, warning) in [
        ("profiles/global", LOSS),
        ("params/install-storage", POSSIBLE_LOSS),
    ] {
        let answer = api.delete(&format!("/api/v1/dry-run/{path}")).await;
        let hurts = answer.expect(200).json()["hurts"].take();
        let hurts: Vec<String> = serde_json::from_value(hurts).unwrap();
        assert_only(&hurts, warning, path);
    }
}

#[tokio::test]
async fn an_install_whose_disks_are_unknown_is_warned_of_at_each_change_of_their_choice() {
    let api = reinstalling(1, &json!([param(&layout())])).await;
    let medium = |file: &str| json!({"name": "os", "system": "os", "files": {"k": "vmlinuz", file: "vmlinuz"}, "boot": {"kernel": "k"}});
    api.put("/api/v1/media/os", &medium("other"))
        .await
        .expect(201);
    let from_medium = json!({"system": "os", "kernel": null});
    api.patch("/api/v1/bootenvs/deb", &from_medium)
        .await
        .expect(200);
    let hook = json!({"params": {"install-layout-hook": "partition"}});
    for (request, body) in [
        // The site's own param may mean something else than that of the built-in packs.
        (
            "POST /apply",
            json!([{"kind": "param", "name": "install-disk"}]),
        ),
        (
            "PATCH /params/install-storage",
            json!({"default": erasing()}),
        ),
        ("PATCH /machines/m1", hook),
        ("PUT /media/os", medium("disk.img.gz")),
        ("PATCH /bootenvs/deb", json!({"takes_layout": null})),
        ("PATCH /bootenvs/deb", json!({"takes_install_disk": false})),
    ] {
        for told in warnings(&api, request, &body).await {
            assert_only(&told, POSSIBLE_LOSS, request);
        }
    }
}

#[tokio::test]
async fn a_disk_that_only_the_pending_install_keeps_is_warned_of_with_and_without_an_inventory() {
    let default = |layout: Value| ("PATCH /params/install-storage", json!({"default": layout}));
    let keeps_remaining = |os: &str, mount: &str| {
        json!([
            {"disks": {"serial": os}, "volumes": [{"mount": "/"}]},
            {"disks": "remaining", "keep": true, "volumes": [{"mount": mount}]},
        ])
    };
    let cases = [
        default(erasing()),
        default(json!([layout()[0]])),
        default(keeps_remaining("DATA", "/data")),
        ("PATCH /bootenvs/deb", json!({"takes_layout": null})),
    ];
    for has_inventory in [true, false] {
        for (request, body) in &cases {
            let objects = json!([machine(1), param(&keeps_remaining("OS", "/data"))]);
            let api = reinstalling(0, &objects).await;
            if has_inventory {
                api.report_disks(1, &["OS", "DATA"]).await;
            }
            api.install("m1").await;
            let (harmless, other_mount) = default(keeps_remaining("OS", "/srv"));
            let told = warnings(&api, harmless, &other_mount).await;
            assert!(told.concat().is_empty(), "{told:?}");
            for told in warnings(&api, request, body).await {
                let warning = "machine `m1`: its pending install may no longer keep";
                assert_only(&told, warning, &body.to_string());
            }
        }
    }
}

#[tokio::test]
async fn a_bootenv_that_begins_to_say_that_it_takes_a_layout_gets_no_warning() {
    let api = reinstalling(0, &json!([machine(1), param(&layout())])).await;
    let unsaid = json!({"takes_layout": null});
    api.patch("/api/v1/bootenvs/deb", &unsaid).await.expect(200);
    api.install("m1").await;
    let told = warnings(&api, "PATCH /bootenvs/deb", &json!({"takes_layout": true})).await;
    assert!(told.concat().is_empty(), "{told:?}");
}

#[tokio::test]
async fn a_known_loss_does_not_hide_that_of_an_adopted_disk() {
    let api = reinstalling(1, &json!([param(&layout())])).await;
    api.report_disks(1, &["OS", "DATA", "OLD"]).await;
    let with_old_disk = |keep: bool| {
        let old = json!({"disks": {"serial": "OLD"}, "keep": keep, "volumes": [{"mount": "/srv"}]});
        json!({"params": {"install-storage": [erasing()[0], erasing()[1], old]}})
    };
    api.change("m1", with_old_disk(true)).await;
    for told in warnings(&api, "PATCH /machines/m1", &with_old_disk(false)).await {
        assert_only(&told, LOSS, "the patch");
        assert!(told[0].ends_with("no longer keep other disks"), "{told:?}");
    }
}

#[tokio::test]
async fn a_write_that_adds_no_loss_gets_no_warning() {
    let objects = json!([param(&layout()), profile("rack", &layout())]);
    let api = reinstalling(1, &objects).await;
    let is_silent = async |request: &str, body: Value| {
        let told = warnings(&api, request, &body).await;
        assert!(told.concat().is_empty(), "{request}: {told:?}");
    };
    // The profile hides the default.
    is_silent(
        "PATCH /params/install-storage",
        json!({"default": erasing()}),
    )
    .await;
    // The loss is known before the next two writes, and the last one ends it.
    api.change("m1", json!({"profiles": []})).await;
    is_silent("PATCH /params/secret", json!({"description": "Other"})).await;
    is_silent("PATCH /machines/m1", json!({"description": "Other"})).await;
    is_silent("PATCH /machines/m1", json!({"profiles": ["rack"]})).await;
}

#[tokio::test]
async fn a_repeated_request_is_warned_of_again() {
    let objects = json!([param(&layout()), profile("other", &erasing())]);
    let sheet = format!("name,mac,profiles\nm1,{},other\n", mac(1));
    let bulk = |key: &str| json!({"select": {"keys": [key]}, "patch": {"profiles": ["other"]}});
    for (request, body) in [
        (
            "PATCH /params/install-storage",
            json!({"default": erasing()}),
        ),
        ("POST /sets/disks/apply", json!([param(&erasing())])),
        ("POST /bulk/machines/patch", bulk("m1")),
        ("POST /bulk/machines/patch", bulk(&mac(1))),
        (
            "POST /import/machines",
            json!({"file": STANDARD.encode(sheet)}),
        ),
    ] {
        let api = reinstalling(1, &objects).await;
        for _ in 0..2 {
            let answer = api.by("idempotency-key: abc", request, body.clone()).await;
            assert_only(&warnings_in(&answer), LOSS, request);
        }
    }
}

#[tokio::test]
async fn each_request_of_an_install_is_warned_of_also_with_force() {
    let install = json!({"bootenv": "deb", "reinstall": true, "select": {"keys": ["m1"]}});
    for (request, body) in [
        ("POST /machines/m1/install", json!({"bootenv": "deb"})),
        (
            "POST /machines/m1/install?force=true",
            json!({"bootenv": "deb"}),
        ),
        ("POST /bulk/machines/install", install),
    ] {
        let api = installed(1, &json!([param(&layout())])).await;
        api.change("m1", json!({"params": {"install-storage": erasing()}}))
            .await;
        for told in warnings(&api, request, &body).await {
            assert_only(&told, LOSS, request);
        }
    }
}

#[tokio::test]
async fn the_preview_of_an_upgrade_that_waits_for_a_running_install_has_the_warning() {
    let api = reinstalling(2, &json!([applied_pack(&layout())])).await;
    let reads_layout = json!({"kernel_args": "groups={{ params['install-storage'] | length }}"});
    api.patch("/api/v1/bootenvs/deb", &reads_layout)
        .await
        .expect(200);
    api.start_install("m2").await;
    let upgrade = json!({"content": [pack("1.1.0", &erasing())]});
    api.post("/api/v1/apply/content", &upgrade)
        .await
        .expect(409);
    let preview = api.post("/api/v1/dry-run/apply/content", &upgrade).await;
    let told = preview.expect(200).json()["warnings"].to_string();
    assert!(told.contains(LOSS), "{told}");
}

#[tokio::test]
async fn many_machines_are_counted() {
    let api = reinstalling(13, &json!([param(&layout())])).await;
    let change = json!({"default": erasing()});
    for told in warnings(&api, "PATCH /params/install-storage", &change).await {
        assert_eq!(told.len(), 11, "{told:?}");
        assert!(told[10].starts_with("and 3 more"), "{told:?}");
    }
}

#[tokio::test]
async fn a_user_who_may_not_read_the_disks_is_warned_without_their_names() {
    let api = reinstalling(1, &json!([param(&layout())])).await;
    let rules = json!([{"verbs": ["write"], "kinds": ["machines"], "fields": ["params"]}]);
    let user = api.service_account("params", rules).await;
    let change = json!({"params": {"install-storage": erasing()}});
    let answer = api.by(&user, "PATCH /machines/m1", change).await;
    let told = answer.expect(200).json()["warnings"].to_string();
    assert!(told.contains("whose disks you may not read"), "{told}");
    assert!(!told.contains("DATA"), "{told}");
}
