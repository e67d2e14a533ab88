//! A request erases only what its sender has accepted, and says so before.

use muster_content::Catalog;
use muster_raft::Cluster;
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

use crate::claims::{self, KEY, claimer};
use crate::common::rack::column;
use crate::common::stream::Stream;
use crate::common::{Api, RouterAnswer};
use crate::install_guards::layout;

/// Two machines. Discovery has found data on the disks `OS` and `DATA` of `m1`, whose layout keeps `DATA`.
async fn site() -> Api {
    let api = Api::with_machines(2).await;
    let objects = json!([
        {"kind": "param", "name": "install-storage", "schema": {"format": "storage-layout"}},
        {"kind": "bootenv", "name": "deb", "partial": true, "takes_layout": true},
    ]);
    api.apply(&objects).await.expect(200);
    api.change("m1", json!({"params": {"install-storage": layout()}}))
        .await;
    api.report_disks(1, &["OS", "DATA"]).await;
    api
}

async fn stop_keeping(api: &Api) {
    let mut erasing = layout();
    erasing[1]["keep"] = false.into();
    api.change("m1", json!({"params": {"install-storage": erasing}}))
        .await;
}

async fn install(api: &Api, query: &str) -> RouterAnswer {
    let path = format!("/api/v1/machines/m1/install?{query}");
    api.post(&path, &json!({"bootenv": "deb"})).await
}

/// The line of `m1` in the plan of its reinstall.
async fn plan(api: &Api) -> Value {
    let path = "/api/v1/dry-run/machines/m1/install?reinstall=true";
    let answer = api.post(path, &json!({"bootenv": "deb"})).await;
    answer.expect(200).json()["plan"][0].take()
}

fn reviewed(plan: &Value) -> String {
    let digest = plan["digest"].as_str().unwrap();
    format!("reinstall=true&reviewed={digest}")
}

#[track_caller]
fn assert_refused(answer: RouterAnswer, code: &str, words: &str) {
    let problem = answer.json();
    assert_eq!(problem["code"], code, "{problem}");
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.contains(words), "{words}: {detail}");
}

#[tokio::test]
async fn known_data_is_erased_only_with_reinstall() {
    let api = site().await;
    let workflow = json!({"kind": "workflow", "name": "redo", "steps": [{"install": "deb"}]});
    api.apply(&json!([workflow])).await.expect(200);
    let (order, job) = (
        json!({"bootenv": "deb"}),
        json!({"run": "redo", "machines": ["m1"]}),
    );
    for (path, body) in [
        ("machines/m1/install", &order),
        ("machines/m1/install?force=true", &order),
        ("dry-run/machines/m1/install", &order),
        ("jobs", &job),
    ] {
        let answer = api.post(&format!("/api/v1/{path}"), body).await;
        let advice = "discovery has found on disk OS. To erase that, add `reinstall=true`";
        assert_refused(answer, "data_loss", advice);
    }
    assert_eq!(api.names("status=pending").await, "");
    install(&api, "reinstall=true").await.expect(201);
}

#[tokio::test]
async fn a_kept_disk_is_erased_only_by_its_serial_and_the_audit_log_names_it() {
    let api = site().await;
    install(&api, "reinstall=true").await.expect(201);
    api.finish_install("m1", InstallStatus::Done, "").await;
    stop_keeping(&api).await;
    for (query, advice) in [
        ("force=true", "add `reinstall=true` and `give_up=DATA`"),
        ("reinstall=true", "add `give_up=DATA`"),
        ("reinstall=true&give_up=OS,m1", "add `give_up=DATA`"),
        ("give_up=DATA", "add `reinstall=true`"),
    ] {
        assert_refused(install(&api, query).await, "data_loss", advice);
    }
    install(&api, "reinstall=true&give_up=DATA")
        .await
        .expect(201);
    let audit = api.get("/api/v1/audit?action=gave_up").await;
    let audit = audit.expect(200).json();
    assert_eq!(column(&audit, "key"), "m1");
    assert_eq!(column(&audit, "detail"), "DATA");
    let contents = "{{ machine.given_up_disks | join(sep=',') }} {{ machine.gives_up_all_disks }}";
    let draft = json!({"contents": contents});
    let seen = api
        .post("/api/v1/machines/m1/render?template=draft", &draft)
        .await;
    assert_eq!(seen.expect(200).text.trim(), "DATA false");
}

#[tokio::test]
async fn a_raid_change_cannot_give_up_a_kept_disk() {
    let api = site().await;
    install(&api, "reinstall=true").await.expect(201);
    api.finish_install("m1", InstallStatus::Done, "").await;
    let volumes = json!({"params": {"raid-volumes": [{"level": 1, "drives": 2}]}});
    api.change("m1", volumes).await;
    let path = "/api/v1/machines/m1/raid?give_up=DATA";
    let answer = api.post(path, &json!({"erase": true})).await;
    assert_refused(answer, "conflict", "erase that disk first");
}

#[tokio::test]
async fn a_request_is_held_to_the_plan_that_was_reviewed() {
    let api = site().await;
    let first = plan(&api).await;
    assert_eq!(first["effect"], "loses_data");
    assert_eq!(first["erases"], json!(["OS"]));
    stop_keeping(&api).await;
    let stale = install(&api, &reviewed(&first)).await;
    assert_eq!(stale.problem(409).0, "plan_changed");
    assert_eq!(api.names("status=pending").await, "");
    let second = plan(&api).await;
    assert_eq!(second["erases"], json!(["DATA", "OS"]));
    install(&api, &reviewed(&second)).await.expect(201);
}

#[tokio::test]
async fn each_answer_about_a_lapsed_step_says_why() {
    const WHY: &str = "its disks or their params have changed since the request; request it again";
    let api = site().await;
    let workflow = json!({"kind": "workflow", "name": "redo", "steps": [{"install": "deb"}]});
    api.apply(&json!([workflow])).await.expect(200);
    let job = json!({"run": "redo", "machines": ["m1"]});
    api.post("/api/v1/jobs?reinstall=true", &job)
        .await
        .expect(200);
    stop_keeping(&api).await;
    let before = api.revision();
    api.start_install("m1").await;

    let paused = format!("`install deb` failed on m1: {WHY}");
    let read = async |path: &str| api.get(&format!("/api/v1/{path}")).await.expect(200).json();
    assert_eq!(read("machines/m1").await["install"]["why"], WHY);
    assert!(read("machines/m1/timeline").await.to_string().contains(WHY));
    assert_eq!(read("jobs/1").await["why"], paused);
    let machines = read("jobs/1/machines").await;
    assert_eq!(machines["items"][0]["detail"], WHY);
    assert_eq!(machines["items"][0]["results"][0]["message"], WHY);

    let audit = read("audit?limit=1000").await;
    for (kind, action, field, expected) in [
        (
            "run",
            "failed",
            "/detail",
            &format!("job 1, install deb: {WHY}"),
        ),
        ("job", "paused", "/detail", &paused),
    ] {
        let mut entries = audit["items"].as_array().unwrap().iter();
        let entry = entries.find(|entry| entry["kind"] == kind && entry["action"] == action);
        let text = entry.and_then(|entry| entry.pointer(field)?.as_str());
        assert_eq!(text, Some(expected.as_str()), "{kind}: {audit}");
    }
    let path = format!("/api/v1/events?after={before}&kind=alert");
    let (_, alert) = Stream::open(&api, &path, None).await.next().await.unwrap();
    assert_eq!(alert["object"]["why"], paused);
}

#[tokio::test]
async fn the_next_boot_and_the_storage_plan_say_that_a_lapsed_install_will_be_cancelled() {
    const WHY: &str = "install will be cancelled: its disks or their params have changed";
    let api = site().await;
    install(&api, "reinstall=true").await.expect(201);
    stop_keeping(&api).await;

    let boot = api.get("/api/v1/boot/explain?machine=m1").await;
    let boot = boot.expect(200).json();
    assert_eq!(boot["target"], "local");
    let summary = boot["summary"].as_str().unwrap();
    let start = format!("m1 boots from its disk, because its {WHY}");
    assert!(summary.starts_with(&start), "{summary}");

    let storage = api.get("/api/v1/machines/m1/storage").await;
    let storage = storage.expect(200).json();
    assert!(storage["notes"].to_string().contains(WHY), "{storage}");
    let devices = json!({"items": storage["devices"]});
    assert_eq!(column(&devices, "action"), "ignore ignore");
}

#[tokio::test]
async fn a_bulk_install_refuses_only_the_machines_with_data() {
    let api = site().await;
    let bulk = async |prefix: &str, query: &str| {
        let path = format!("/api/v1{prefix}/bulk/machines/install?{query}");
        let order = json!({"bootenv": "deb", "select": {"where": "name~m*"}});
        api.post(&path, &order).await.expect(200).json()
    };
    let answer = bulk("", "force=true").await;
    assert_eq!(column(&answer, "outcome"), "refused done");
    assert_eq!(column(&answer, "code"), "data_loss -");
    let reason = column(&answer, "reason");
    assert!(
        reason.contains("add `reinstall=true`") && reason.contains("select only the machines"),
        "{reason}"
    );
    assert_eq!(api.names("status=pending").await, "m2");

    let foreseen = bulk("/dry-run", "reinstall=true").await;
    let plan = &foreseen["items"][0]["plan"];
    assert_eq!(plan["erases"], json!(["OS"]));
    let stale = bulk("", "reinstall=true&reviewed=000000000000").await;
    assert_eq!(column(&stale, "code"), "plan_changed -");
    let answer = bulk("", &reviewed(plan)).await;
    assert_eq!(column(&answer, "outcome"), "done unchanged");
}

#[tokio::test]
async fn a_job_is_refused_a_param_that_would_not_have_its_effect() {
    let api = Api::with_machines(1).await;
    let script = "#!/bin/sh\necho {{ params.greeting }} {{ params['install-disk'] is defined }}";
    let objects = json!([
        {"kind": "param", "name": "greeting"},
        {"kind": "task", "name": "greet", "script": script},
        {"kind": "workflow", "name": "hello", "steps": [{"install": "deb"}, {"task": "greet"}]},
    ]);
    api.apply(&objects).await.expect(200);
    let params = json!({"params": {"install-agent": true, "greeting": "hi"}});
    api.change("m1", params).await;
    let run = async |param: &str| {
        let job = json!({"run": "hello", "machines": ["m1"], "params": {param: "/dev/sdb"}});
        api.post("/api/v1/jobs", &job).await
    };
    for (param, why) in [
        ("install-disk", "would ignore `install-disk`"),
        ("greting", "did you mean `greeting`?"),
    ] {
        assert_refused(run(param).await, "invalid", why);
    }
    run("greeting").await.expect(200);
}

#[tokio::test]
async fn a_job_with_an_install_takes_the_params_of_the_pack_of_its_tasks() {
    let api = Api::with_machines(1).await;
    let catalog = Catalog::built_in().unwrap();
    let packs = ["common", "kubernetes"].map(|name| catalog.get(name).unwrap());
    api.post("/api/v1/apply/content", &json!({"content": packs}))
        .await
        .expect(200);
    let params = json!({"kubernetes-bootenv": "deb", "kubernetes-version": "1.33.4"});
    let job = json!({"run": "kubernetes-install", "machines": ["m1"], "params": params});
    let answer = api.post("/api/v1/dry-run/jobs", &job).await;
    assert_eq!(answer.expect(200).json()["plan"][0]["machine"], "m1");
}

#[tokio::test]
async fn a_repeated_claim_must_bring_the_same_secrets() {
    let api = claims::site(1).await;
    let claim = async |secret: &str, user_data: &str| {
        let order = json!({"pool": "ci", "holder": "a", "params": {"secret": secret}, "user_data": user_data});
        api.post("/api/v1/claims", &order).await
    };
    claim("first", "#!first").await.expect(200);
    for (secret, user_data, why) in [
        ("other", "#!first", "with another `secret`"),
        ("first", "#!other", "with another `user-data`"),
    ] {
        assert_refused(claim(secret, user_data).await, "conflict", why);
    }
    claim("first", "#!first").await.expect(200);
}

#[tokio::test]
async fn the_dry_run_of_an_offer_names_the_disks_that_the_pool_gets() {
    const OFFER: &str = "/api/v1/dry-run/pooled/offer";
    let api = claims::site(1).await;
    api.report_disks(2, &["OS", "DATA"]).await;
    let (before, offer) = (api.revision(), json!({"pool": "ci", "machines": ["m2"]}));
    let unaccepted = api.post(OFFER, &offer).await;
    assert_refused(unaccepted, "data_loss", "add `reinstall=true`");
    let answer = api.post(&format!("{OFFER}?reinstall=true"), &offer).await;
    let answer = answer.expect(200).json();
    assert_eq!(column(&answer, "phase"), "releasing");
    assert_eq!(answer["plan"][0]["effect"], "loses_data");
    assert_eq!(answer["plan"][0]["erases"], json!(["DATA", "OS"]));
    assert_eq!(api.revision(), before);
}

/// Three machines in a cluster that is not finalized. `m2` is free in the pool `ci`, whose release erases nothing.
async fn site_at_schema_9() -> Api {
    let api = Api::with_machines_on(Cluster::solo_at(9).await, 3).await;
    let objects = json!([
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    let offer = json!({"pool": "ci", "machines": ["m2"]});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    api
}

#[tokio::test]
async fn an_os_is_neither_erased_nor_offered_by_accident_before_the_cluster_is_finalized() {
    let api = site_at_schema_9().await;
    api.install("m1").await;
    api.finish_install("m1", InstallStatus::Done, "").await;
    let offer = json!({"pool": "ci", "machines": ["m1"]});
    let offered = api
        .post("/api/v1/pooled/offer?reinstall=true", &offer)
        .await;
    assert_refused(offered, "conflict", "muster cluster finalize");
    let unaccepted = install(&api, "force=true").await;
    assert_refused(unaccepted, "data_loss", "add `reinstall=true`");
    install(&api, "reinstall=true").await.expect(201);
}

#[tokio::test]
async fn a_claim_is_protected_and_hands_on_no_key_before_the_cluster_is_finalized() {
    const TRANSFER: &str = "/api/v1/claims/transfer?override_in_use=m2";
    let api = site_at_schema_9().await;
    let ana = claimer(&api, "ana").await;
    claimer(&api, "bob").await;
    let order = json!({"pool": "ci", "holder": "a", "ssh_keys": [KEY]});
    api.by(&ana, "POST /claims", order).await.expect(200);
    let released = api
        .post("/api/v1/claims/release", &json!({"holder": "a"}))
        .await;
    assert_refused(released, "protected", "override_in_use=m2");
    let mut transfer = json!({"holder": "a", "user": "bob"});
    let with_old_key = api.post(TRANSFER, &transfer).await;
    assert_refused(with_old_key, "conflict", "muster cluster finalize");
    transfer["ssh_keys"] = json!([KEY.replace(" ana", " bob")]);
    api.post(TRANSFER, &transfer).await.expect(200);
}

#[tokio::test]
async fn the_upgrade_names_the_pools_and_pending_installs_that_need_action() {
    let api = site_at_schema_9().await;
    let warnings = async || {
        let upgrade = api.get("/api/v1/cluster/upgrade").await;
        upgrade.expect(200).json()["warnings"].to_string()
    };
    api.install("m1").await;
    api.report_disks(3, &["SSD", "HDD"]).await;
    let reinstall = "/api/v1/machines/m3/install?reinstall=true&force=true";
    api.post(reinstall, &json!({"bootenv": "deb"}))
        .await
        .expect(201);
    let before = warnings().await;

    api.report_disks(2, &["OS", "DATA"]).await;
    api.change("m2", json!({"params": {"erase-disks": ["DATA"]}}))
        .await;
    let objects = json!([
        {"kind": "task", "name": "wipe", "script": "wipe", "destroys": true, "erases_disks": true},
        {"kind": "workflow", "name": "release", "steps": [{"task": "wipe"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": false},
        {"kind": "workflow", "name": "ask", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "lent", "release_workflow": "ask"},
        {"kind": "task", "name": "shred", "script": "shred /dev/sda", "destroys": true},
        {"kind": "pool", "name": "own", "release_workflow": "shredding"},
        {"kind": "workflow", "name": "shredding", "steps": [{"task": "shred"}]},
        {"kind": "workflow", "name": "tidy", "steps": [{"approve": "Clean?", "when": "outputs.dritty"}]},
        {"kind": "pool", "name": "spare", "release_workflow": "tidy"},
        {"kind": "profile", "name": "global", "params": {"secret": "classified"}},
        {"kind": "param", "name": "member", "purpose": {"text": "a member of"}},
    ]);
    api.apply(&objects).await.expect(200);
    api.change("m1", json!({"params": {"member": "prod"}}))
        .await;
    let after = warnings().await;
    for words in [
        "pool `ci` will refuse claims and releases",
        "pool `lent` will refuse claims and releases",
        "pool `own` will refuse claims and releases",
        "pool `ci` no longer get the site's secrets `secret`",
        "will not run workflow `tidy` for its pools and rules, because a `when` asks for output `dritty`",
        "will cancel the pending install of m3: its request is from before the upgrade",
        "will cancel the pending install of m1: the machine is now a member of `prod`",
    ] {
        assert!(!before.contains(words), "{words}: {before}");
        assert!(after.contains(words), "{words}: {after}");
    }
}

#[tokio::test]
async fn a_dry_run_says_which_disks_the_params_choose_if_a_machine_has_no_inventory() {
    const TRIAL: &str = "POST /dry-run/machines/m2/install";
    let api = site().await;
    let objects = json!([
        {"kind": "bootenv", "name": "deb", "partial": true, "takes_install_disk": true},
        {"kind": "bootenv", "name": "own", "installs": true, "kernel": "vmlinuz"},
        {"kind": "profile", "name": "rack", "params": {"install-disk": {"size": "smallest"}}},
    ]);
    api.apply(&objects).await.expect(200);
    let installs = json!({"verbs": ["read", "install", "use"], "kinds": ["machines", "bootenvs"]});
    let reads = json!({"verbs": ["read"], "kinds": ["params", "profiles"]});
    let reader = api
        .service_account("reader", json!([installs, reads]))
        .await;
    let other = api.service_account("other", json!([installs])).await;
    let chosen = async |user: &str, bootenv: &str| {
        let tried = api.by(user, TRIAL, json!({"bootenv": bootenv})).await;
        let tried = tried.expect(200).json();
        let changes = tried["items"].as_array().unwrap();
        let install = changes.iter().find(|it| it["kind"] == "install").unwrap();
        install["after"]["chosen_disks"].clone()
    };
    assert_eq!(chosen(&reader, "deb").await, "the only disk");

    api.change("m2", json!({"profiles": ["rack"]})).await;
    assert_eq!(chosen(&reader, "deb").await, "the smallest disk");
    assert_eq!(chosen(&other, "deb").await, Value::Null);
    let of_own = chosen(&reader, "own").await;
    assert!(of_own.as_str().unwrap().starts_with("any of its disks"));

    let layout = json!([
        {"disks": {"model": "BOSS"}, "count": 2, "raid": 1, "volumes": [{"mount": "/"}]},
        {"disks": {"serial": "DATA"}, "keep": true, "volumes": [{"mount": "/data"}]},
    ]);
    api.change("m2", json!({"params": {"install-storage": layout}}))
        .await;
    let of_layout = chosen(&reader, "deb").await;
    assert_eq!(of_layout, "a disk of the model BOSS (2 of them)");
}
