//! Machines of pools: offers, claims and releases, and what their users see.

use futures::future::join_all;
use muster_render::machine_token;
use muster_storage::Command;
use muster_storage::command::{PowerCommand, PutMode};
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::common::rack::column;
use crate::common::{Api, RouterAnswer};

pub const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana";

/// The pool `ci` with the machines `m1` to `mN`, and one more machine outside it. A release ends when a person says yes.
pub async fn site(count: usize) -> Api {
    let api = Api::with_machines(count + 1).await;
    let workflow = json!({"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]});
    let pool = json!({"kind": "pool", "name": "ci", "allow_unerased_disks": true});
    api.apply(&json!([workflow, pool])).await.expect(200);
    let machines = Vec::from_iter((1..=count).map(|number| format!("m{number}")));
    let offer = json!({"pool": "ci", "machines": machines});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    api
}

fn order(holder: &str, mut more: Value) -> Value {
    more["pool"] = "ci".into();
    more["holder"] = holder.into();
    more
}

async fn claim(api: &Api, holder: &str, more: Value) -> RouterAnswer {
    api.post("/api/v1/claims", &order(holder, more)).await
}

/// The names of the machines of a claim, joined by spaces.
fn names(claim: RouterAnswer) -> String {
    column(
        &json!({"items": claim.expect(200).json()["machines"]}),
        "name",
    )
}

pub async fn phases(api: &Api) -> String {
    column(&api.get("/api/v1/pooled").await.expect(200).json(), "phase")
}

/// Releases the machines of a holder, and lets their jobs succeed.
async fn free(api: &Api, holder: &str) {
    let released = api
        .post("/api/v1/claims/release", &json!({"holder": holder}))
        .await;
    let released = released.expect(200).json();
    for item in released["items"].as_array().unwrap() {
        assert_eq!(item["phase"], "releasing", "{item}");
        let path = format!("/api/v1/jobs/{}/steer", item["job"]);
        api.post(&path, &json!({"action": "approve"}))
            .await
            .expect(200);
    }
}

pub async fn claimer(api: &Api, name: &str) -> String {
    let rules = json!([{"verbs": ["claim"], "kinds": ["pools"], "names": ["ci"], "limit": 2}]);
    api.service_account(name, rules).await
}

#[tokio::test]
async fn a_claim_gets_all_machines_or_none_and_the_same_ones_again() {
    let api = site(3).await;
    let (code, detail) = claim(&api, "a", json!({"count": 4})).await.problem(409);
    assert_eq!(code, "no_machines");
    assert!(detail.contains("3 free"), "{detail}");
    assert_eq!(phases(&api).await, "free free free");
    for _ in 0..2 {
        assert_eq!(names(claim(&api, "a", json!({"count": 2})).await), "m1 m2");
    }
    assert_eq!(api.names("claim.holder=a").await, "m1 m2");
    assert_eq!(api.names("claim.phase=free").await, "m3");
    let usage = api.get("/api/v1/pool-usage").await.expect(200).json();
    let counts =
        json!({"pool": "ci", "free": 1, "busy": 0, "held": 2, "releasing": 0, "failed": 0});
    assert_eq!(usage["items"], json!([counts]));
    free(&api, "a").await;
    assert_eq!(phases(&api).await, "free free free");
    assert_eq!(api.get("/api/v1/claims").await.json()["items"], json!([]));
}

#[tokio::test]
async fn claims_that_come_at_once_get_different_machines() {
    let api = site(8).await;
    let holders = Vec::from_iter((0..10).map(|number| format!("h{number}")));
    let answers = join_all(holders.iter().map(|it| claim(&api, it, json!({})))).await;
    let granted = answers.into_iter().filter(|it| it.status != 409);
    let mut machines = Vec::from_iter(granted.map(names));
    machines.sort();
    assert_eq!(machines.join(" "), "m1 m2 m3 m4 m5 m6 m7 m8");
}

#[tokio::test]
async fn dry_runs_name_the_machines_and_write_nothing() {
    let api = site(2).await;
    claim(&api, "a", json!({})).await.expect(200);
    let pool = json!({"kind": "pool", "name": "new", "allow_unerased_disks": true});
    api.apply(&json!([pool])).await.expect(200);
    let before = api.revision();
    let foreseen = api
        .post("/api/v1/dry-run/claims", &order("b", json!({})))
        .await;
    assert_eq!(foreseen.json()["plan"][0]["effect"], "keeps_disks");
    assert_eq!(names(foreseen), "m2");
    for (path, body, machine, phase) in [
        ("claims/release", json!({"holder": "a"}), "m1", "releasing"),
        (
            "pooled/withdraw",
            json!({"machines": ["m2"]}),
            "m2",
            "withdrawn",
        ),
        (
            "pooled/offer",
            json!({"pool": "new", "machines": ["m3"]}),
            "m3",
            "free",
        ),
    ] {
        let answer = api.post(&format!("/api/v1/dry-run/{path}"), &body).await;
        let answer = answer.expect(200).json();
        assert_eq!(column(&answer, "machine"), machine, "{path}");
        assert_eq!(column(&answer, "phase"), phase, "{path}");
    }
    assert_eq!(api.revision(), before);
}

#[tokio::test]
async fn a_machine_that_was_read_with_its_claim_can_be_written_back() {
    let api = site(1).await;
    claim(&api, "a", json!({})).await.expect(200);
    let mut machine = api.get("/api/v1/machines/m1").await.json();
    machine["claim"]["holder"] = "b".into();
    machine["description"] = "new".into();
    let written = api.put("/api/v1/machines/m1", &machine).await;
    assert_eq!(written.expect(200).json()["claim"]["holder"], "a");
}

#[tokio::test]
async fn a_claim_with_the_placeholder_in_a_secret_takes_no_machine() {
    let api = site(1).await;
    for brings in [
        json!({"params": {"secret": "<secure>2"}}),
        json!({"user_data": "#!/bin/sh\necho <secure>\n"}),
    ] {
        let (_, detail) = claim(&api, "a", brings).await.problem(422);
        assert!(detail.contains("contains `<secure>`"), "{detail}");
    }
    claim(&api, "b", json!({})).await.expect(200);
}

#[tokio::test]
async fn what_a_claim_brings_is_rendered_is_kept_secret_and_goes_with_it() {
    let api = site(1).await;
    let contents = r#"{% for name in ["motd", "secret", "user-data"] %}{{ params[name] | default(value="-") }} {% endfor %}"#;
    let template = json!({"kind": "template", "name": "all", "contents": contents});
    api.apply(&json!([template])).await.expect(200);
    // As saved on Windows.
    let key = format!("\u{feff}{KEY}");
    let brings = json!({"ssh_keys": [key], "user_data": "\u{feff}#!classified\r\n", "params": {"motd": "hi", "secret": "classified"}});
    let shown = claim(&api, "a", brings).await.expect(200).json();
    assert_eq!(shown["ssh_keys"], json!([KEY]));
    assert_eq!(shown["has_user_data"], true);
    assert_eq!(shown["params"], json!({"motd": "hi", "secret": "<secure>"}));
    for path in [
        "claims",
        "machines/m1",
        "machines/m1/params",
        "hosts",
        "audit",
    ] {
        let answer = api.get(&format!("/api/v1/{path}")).await.expect(200);
        assert!(
            !answer.text.contains("classified"),
            "{path}: {}",
            answer.text
        );
    }
    api.post("/api/v1/cluster/rotate-keys", &json!({}))
        .await
        .expect(200);
    let render = "/api/v1/machines/m1/render?template=all";
    assert_eq!(
        api.get(render).await.expect(200).text.trim(),
        "hi classified #!classified"
    );
    free(&api, "a").await;
    assert_eq!(api.get(render).await.expect(200).text.trim(), "- - -");
}

#[tokio::test]
async fn keys_and_user_data_are_stored_as_linux_reads_them() {
    let api = site(1).await;
    let contents = r#"[{{ params["user-data"] }}]"#;
    let template = json!({"kind": "template", "name": "data", "contents": contents});
    api.apply(&json!([template])).await.expect(200);
    let data = KEY.split(' ').nth(1).unwrap();
    let of_putty = format!(
        "---- BEGIN SSH2 PUBLIC KEY ----\r\nComment: \"ana\"\r\n{data}\r\n---- END SSH2 PUBLIC KEY ----\r\n"
    );
    let brings =
        json!({"ssh_keys": [of_putty], "params": {"user-data": "\u{feff}#!/bin/sh\r\ntrue"}});
    let shown = claim(&api, "a", brings).await.expect(200).json();
    assert_eq!(shown["ssh_keys"], json!([KEY]));
    let rendered = api.get("/api/v1/machines/m1/render?template=data").await;
    assert_eq!(rendered.expect(200).text.trim(), "[#!/bin/sh\ntrue]");
}

#[tokio::test]
async fn a_wrong_claim_names_its_field_and_takes_nothing() {
    let api = site(1).await;
    for (more, field) in [
        (json!({"count": 0}), "count"),
        (json!({"ssh_keys": ["ssh-ed25519 cut"]}), "ssh_keys"),
        (
            json!({"user_data": "a", "params": {"user-data": "b"}}),
            "user_data",
        ),
        (json!({"user_data": "a".repeat(300_000)}), "params"),
        (json!({"params": {"secret": "<secure>"}}), "params.secret"),
    ] {
        let refusal = claim(&api, "a", more).await.expect(422).json();
        assert_eq!(refusal["field"], field, "{refusal}");
    }
    assert_eq!(phases(&api).await, "free");
}

#[tokio::test]
async fn the_install_of_a_claim_is_tried_with_its_params() {
    let api = site(1).await;
    let bootenv = json!({"kind": "bootenv", "name": "picky", "kernel": "vmlinuz", "installs": true, "kernel_args": "{{ params.motd }}"});
    api.apply(&json!([bootenv])).await.expect(200);
    let (code, _) = claim(&api, "a", json!({"bootenv": "picky"}))
        .await
        .problem(422);
    assert_eq!(code, "unrenderable");
    let with_param = json!({"bootenv": "picky", "params": {"motd": "hi"}});
    let shown = claim(&api, "a", with_param).await.expect(200).json();
    assert_eq!(shown["machines"][0]["install"]["phase"], "armed");
    let machine = api.get("/api/v1/machines/m1").await.json();
    assert_eq!(machine["available"], true, "{machine}");
}

#[tokio::test]
async fn a_claimer_chooses_among_machines_that_it_cannot_read_and_sees_only_its_own() {
    let api = site(4).await;
    let (ana, bob) = (claimer(&api, "ana").await, claimer(&api, "bob").await);
    let guess = order("a", json!({"where": "params.motd=hi"}));
    api.by(&ana, "POST /claims", guess).await.expect(422);
    let even = order("a", json!({"where": "labels.rack=r0", "count": 2}));
    assert_eq!(names(api.by(&ana, "POST /claims", even).await), "m2 m4");
    let (_, detail) = api
        .by(&ana, "POST /claims", order("b", json!({})))
        .await
        .problem(409);
    assert!(detail.contains("`ana` may hold at most 2"), "{detail}");
    for (user, machines) in [(&ana, "m2 m4"), (&bob, "")] {
        let listed = api.by(user, "GET /pooled", Value::Null).await;
        assert_eq!(column(&listed.expect(200).json(), "machine"), machines);
    }
    let claims = api.by(&bob, "GET /claims", Value::Null).await;
    assert_eq!(claims.expect(200).json()["items"], json!([]));
    let release = json!({"holder": "a"});
    api.by(&bob, "POST /claims/release", release.clone())
        .await
        .expect(403);
    api.by(&ana, "POST /claims/release", release)
        .await
        .expect(200);
    api.by(&ana, "GET /machines/m2", Value::Null)
        .await
        .expect(404);
    let listed = api.by(&ana, "GET /pooled?holder=a", Value::Null).await;
    assert_eq!(
        column(&listed.expect(200).json(), "phase"),
        "releasing releasing"
    );
}

#[tokio::test]
async fn a_holder_does_not_learn_who_has_held_its_machine_before() {
    let api = site(1).await;
    let ana = claimer(&api, "ana").await;
    let events = format!("GET /events?after={}&kind=claim", api.revision());
    claim(&api, "former", json!({})).await.expect(200);
    api.change("m1", json!({"description": "of former"})).await;
    api.change("m1", json!({"description": "clean"})).await;
    free(&api, "former").await;
    api.by(&ana, "POST /claims", order("a", json!({})))
        .await
        .expect(200);
    let seen = api.by(&ana, &events, Value::Null).await.expect(200).json();
    assert_eq!(column(&seen, "actor"), "ana");
    api.change("m1", json!({"description": "of ana"})).await;
    let history = api.by(&ana, "GET /history/machines/m1", Value::Null).await;
    let history = history.expect(200).text;
    assert!(
        history.contains("of ana") && !history.contains("former"),
        "{history}"
    );
}

#[tokio::test]
async fn the_token_of_a_boot_ends_with_the_claim() {
    let api = site(1).await;
    claim(&api, "a", json!({})).await.expect(200);
    let (keyring, now) = (api.cluster.keyring().unwrap(), api.cluster.now());
    let uuid = api.cluster.read(|state| state.machine("m1").unwrap().uuid);
    let token = api
        .cluster
        .read(|state| machine_token::issue(state, &keyring, uuid, now))
        .unwrap();
    assert!(machine_token::is_good(&api.cluster, uuid, &token));
    free(&api, "a").await;
    claim(&api, "b", json!({})).await.expect(200);
    assert!(!machine_token::is_good(&api.cluster, uuid, &token));
}

#[tokio::test]
async fn a_locked_machine_is_not_released_and_the_record_has_the_claim() {
    let api = site(1).await;
    claim(&api, "a", json!({})).await.expect(200);
    api.lock("m1").await;
    let release = json!({"machines": ["m1"]});
    api.post("/api/v1/claims/release", &release)
        .await
        .problem(423);
    assert_eq!(phases(&api).await, "held");
    let record = api.get("/api/v1/audit?kind=claim&order=oldest").await;
    let actions = column(&record.expect(200).json(), "action");
    assert!(actions.starts_with("offered claimed"), "{actions}");
}

#[tokio::test]
async fn a_param_of_a_claim_can_become_secure_and_the_claim_can_come_again() {
    let api = site(1).await;
    let brings = json!({"params": {"pin": "classified"}});
    claim(&api, "a", brings.clone()).await.expect(200);
    let param = json!({"kind": "param", "name": "pin", "secure": true});
    api.apply(&json!([param])).await.expect(200);
    let shown = claim(&api, "a", brings).await.expect(200).json();
    assert_eq!(shown["params"], json!({"pin": "<secure>"}));
}

#[tokio::test]
async fn a_pool_lists_the_params_of_claims_and_an_older_client_keeps_the_list() {
    let api = site(1).await;
    for pool in [
        json!({"name": "ci", "claim_params": ["motd"]}),
        json!({"name": "ci"}),
    ] {
        api.put("/api/v1/pools/ci", &pool).await.expect(200);
    }
    let unlisted = json!({"params": {"other": 1, "secret": "classified"}});
    let (_, detail) = claim(&api, "a", unlisted).await.problem(422);
    assert!(detail.contains("`other`, `secret`"), "{detail}");
    let listed = json!({"ssh_keys": [KEY], "user_data": "#!/bin/sh", "params": {"motd": "hi"}});
    claim(&api, "a", listed).await.expect(200);
}

#[tokio::test]
async fn an_offer_says_if_the_release_could_not_run() {
    let api = site(1).await;
    let offer = json!({"pool": "ci", "machines": ["m2"]});
    for (step, is_told) in [
        (json!({"approve": "Clean?"}), false),
        (json!({"power": "off"}), true),
    ] {
        let workflow = json!({"kind": "workflow", "name": "release", "steps": [step]});
        api.apply(&json!([workflow])).await.expect(200);
        let answer = api.post("/api/v1/pooled/offer", &offer).await.expect(200);
        assert_eq!(
            answer.text.contains("cannot run"),
            is_told,
            "{}",
            answer.text
        );
    }
}

fn uuid_of(api: &Api, machine: &str) -> Uuid {
    api.cluster
        .read(|state| state.machine(machine).unwrap().uuid)
}

#[tokio::test]
async fn an_offer_is_refused_if_its_release_would_not_erase_a_disk() {
    let api = site(1).await;
    let objects = json!([
        {"kind": "task", "name": "wipe", "script": "wipe", "destroys": true, "erases_disks": true},
        {"kind": "workflow", "name": "release", "steps": [{"task": "wipe"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": false},
    ]);
    api.apply(&objects).await.expect(200);
    api.report_disks(2, &["OS", "DATA"]).await;
    api.change("m2", json!({"params": {"erase-disks": ["DATA"]}}))
        .await;
    let offer = json!({"pool": "ci", "machines": ["m2"]});
    let answer = api
        .post("/api/v1/pooled/offer?reinstall=true", &offer)
        .await;
    let (_, detail) = answer.problem(409);
    assert!(detail.contains("would not erase disk `OS`"), "{detail}");
    assert_eq!(phases(&api).await, "free");
}

#[tokio::test]
async fn a_pool_whose_release_erases_nothing_says_so_wherever_it_refuses() {
    const WHY: &str = "because workflow `release` runs no task with `erases_disks: true`";
    let api = site(2).await;
    claim(&api, "a", json!({})).await.expect(200);
    let pool = json!({"kind": "pool", "name": "ci", "allow_unerased_disks": false});
    let written = api.apply(&json!([pool])).await.expect(200).text;
    assert!(written.contains(WHY), "{written}");
    let (code, detail) = claim(&api, "b", json!({})).await.problem(409);
    assert_eq!(code, "no_machines");
    assert!(detail.contains(WHY), "{detail}");

    api.post("/api/v1/claims/release", &json!({"holder": "a"}))
        .await
        .expect(200);
    let expected = format!("it would not erase the disks of machine `m1`, {WHY}");
    for (path, field) in [
        ("pooled?holder=a", "why"),
        (
            "search/machines?where=name=m1&fields=name,status_reason",
            "status_reason",
        ),
        ("audit?kind=claim&action=failed", "detail"),
    ] {
        let page = api.get(&format!("/api/v1/{path}")).await.expect(200).json();
        assert!(column(&page, field).contains(&expected), "{page}");
    }
}

#[tokio::test]
async fn a_machine_is_released_by_virtual_media_as_it_was_installed_or_else_with_a_warning() {
    for has_iso in [false, true] {
        let api = site(1).await;
        let bmc = json!({"address": "https://127.0.0.1:9", "user": "root", "password": "seven-green-herons"});
        api.change("m1", json!({"bmc": bmc})).await;
        let workflow =
            json!({"kind": "workflow", "name": "release", "steps": [{"power": "netboot"}]});
        api.apply(&json!([workflow])).await.expect(200);
        if has_iso {
            let artifact =
                json!({"path": "virtual-media.iso", "sha256": "ab".repeat(32), "size": 1});
            let object = serde_json::from_value(json!({"artifact": artifact})).unwrap();
            let mode = PutMode::Apply;
            api.propose(Command::Put { object, mode }).await;
        }
        claim(&api, "ana", json!({})).await.expect(200);
        api.install("m1").await;
        let machine = uuid_of(&api, "m1");
        api.propose(PowerCommand::netboot(machine, true, None).into())
            .await;
        api.finish_install("m1", InstallStatus::Done, "").await;

        let release = json!({"holder": "ana"});
        let answer = api.post("/api/v1/dry-run/claims/release", &release).await;
        let told = answer.expect(200).text;
        assert_eq!(told.contains("boots it by PXE"), !has_iso, "{told}");
        api.post("/api/v1/claims/release", &release)
            .await
            .expect(200);
        let boot = api
            .cluster
            .read(|state| Some(state.power(machine)?.open_order()?.summary()));
        let expected = if has_iso {
            "netboot (from virtual media)"
        } else {
            "netboot"
        };
        assert_eq!(boot.as_deref(), Some(expected));
    }
}

#[tokio::test]
async fn deleting_a_user_names_its_claims() {
    let api = site(1).await;
    let ana = claimer(&api, "ana").await;
    api.by(&ana, "POST /claims", order("web", json!({})))
        .await
        .expect(200);
    let answer = api.delete("/api/v1/dry-run/users/ana").await.expect(200);
    let hurts = answer.json()["hurts"].to_string();
    assert!(hurts.contains("the claim `web` on pool `ci`"), "{hurts}");
}

/// The provider tells by this whether a claim that it cannot see has ended.
#[tokio::test]
async fn a_colleague_is_denied_a_release_only_for_a_claim_that_exists() {
    let api = site(1).await;
    let bob = claimer(&api, "bob").await;
    let held = claim(&api, "a", json!({})).await.expect(200).json();
    let rules = json!([{"verbs": ["read"], "kinds": ["machines"], "fields": ["labels"]}, {"verbs": ["read"], "kinds": ["pools"]}]);
    let reader = api.service_account("reader", rules).await;
    for (id, status) in [(held["id"].clone(), 403), (json!(1), 200)] {
        let release = json!({"holder": "a", "claim": id});
        for user in [&bob, &reader] {
            api.by(user, "POST /dry-run/claims/release", release.clone())
                .await
                .expect(status);
        }
    }
}

#[tokio::test]
async fn scripts_carry_neither_a_claim_to_an_operator_nor_a_secret_of_the_site_to_a_holder() {
    let api = site(1).await;
    let script = "#!/bin/sh\necho {{ params.motd }} {{ params.secret is defined }}";
    let objects = json!([
        {"kind": "profile", "name": "global", "params": {"motd": "site", "secret": "classified"}},
        {"kind": "task", "name": "say", "script": script},
        {"kind": "workflow", "name": "w", "steps": [{"install": "deb"}, {"task": "say"}]},
    ]);
    api.apply(&objects).await.expect(200);
    api.change("m1", json!({"params": {"install-agent": true}}))
        .await;
    let rules = json!([{"verbs": ["claim", "run"], "kinds": ["pools"]}, {"verbs": ["read", "use"], "kinds": ["*"]}]);
    let (ana, admin) = (
        api.service_account("ana", rules).await,
        api.token("admin").await,
    );
    let brings = order("a", json!({"params": {"motd": "tenant"}}));
    api.by(&ana, "POST /claims", brings).await.expect(200);
    let try_job = async |user: &str| {
        let job = json!({"run": "w", "machines": ["m1"]});
        let request = "POST /dry-run/jobs?override_in_use=m1&give_up=m1";
        api.by(user, request, job).await
    };
    for (user, line) in [(&ana, "echo tenant false"), (&admin, "echo site false")] {
        let text = try_job(user).await.expect(200).text;
        assert!(text.contains(line), "{text}");
    }
    let task = json!({"kind": "task", "name": "say", "script": script, "needs": ["secret"]});
    api.apply(&json!([task])).await.expect(200);
    for (user, why) in [
        (&ana, "needs param `secret`"),
        (&admin, "does not share it"),
    ] {
        let (_, detail) = try_job(user).await.problem(409);
        assert!(detail.contains(why), "{detail}");
    }
    api.patch("/api/v1/pools/ci", &json!({"shared_secrets": ["secret"]}))
        .await
        .expect(200);
    let text = try_job(&admin).await.expect(200).text;
    assert!(text.contains("echo site true"), "{text}");
}

#[tokio::test]
async fn a_pool_shares_only_names_that_can_mean_a_secret() {
    let api = site(1).await;
    let pool = |names: Value| json!({"kind": "pool", "name": "ci", "shared_secrets": names});
    let plain = json!({"kind": "param", "name": "motd"});
    let task = json!({"kind": "task", "name": "invite", "script": "date >secrets/token"});
    for (name, advice) in [
        ("proxy_credentials", "did you mean `proxy-credentials`?"),
        ("motd", "secure: true"),
        ("tok", "no script writes `secrets/tok`"),
    ] {
        let file = json!([pool(json!([name])), plain, task]);
        let (_, detail) = api.apply(&file).await.problem(422);
        assert!(detail.contains(advice), "{name}: {detail}");
    }

    let names = json!(["key", "proxy-credentials", "secret", "token", "user-data"]);
    let key = json!({"kind": "param", "name": "key", "secure": true});
    api.apply(&json!([pool(names), key, task]))
        .await
        .expect(200);
    api.delete("/api/v1/tasks/invite").await.expect(204);
    api.patch("/api/v1/pools/ci", &json!({"description": "CI"}))
        .await
        .expect(200);
}

#[tokio::test]
async fn a_claim_is_extended_and_transferred_and_the_audit_log_says_so() {
    let api = site(1).await;
    let (ana, bob) = (claimer(&api, "ana").await, claimer(&api, "bob").await);
    let made = api
        .by(&ana, "POST /claims", order("a", json!({"ttl_secs": 7200})))
        .await;
    assert!(made.expect(200).json()["expires_at"].is_string());
    api.by(&ana, "POST /claims/extend", order("a", json!({})))
        .await
        .expect(422);
    let shorter = api
        .by(
            &ana,
            "POST /claims/extend",
            order("a", json!({"ttl_secs": 3600, "shorten": true})),
        )
        .await;
    assert!(shorter.expect(200).text.contains("shortens"));

    let transfer = json!({"holder": "a", "user": "bob", "ssh_keys": [KEY]});
    let moved = api
        .post("/api/v1/claims/transfer?override_in_use=m1", &transfer)
        .await;
    assert!(moved.expect(200).text.contains("held by `a` of user `ana`"));
    for (user, status) in [(&ana, 403), (&bob, 200)] {
        api.by(
            user,
            "POST /claims/extend",
            order("a", json!({"never": true})),
        )
        .await
        .expect(status);
    }
    let claims = api.get("/api/v1/claims").await.json();
    assert_eq!(claims["items"][0]["ssh_keys"], json!([KEY]));
    assert!(claims["items"][0]["expires_at"].is_null());
    let record = api.get("/api/v1/audit?kind=claim&order=oldest").await;
    let actions = column(&record.expect(200).json(), "action");
    assert!(
        actions.contains("extended transferred extended"),
        "{actions}"
    );
}

#[tokio::test]
async fn an_extension_ends_a_claim_sooner_only_on_request() {
    let api = site(1).await;
    claim(&api, "a", json!({})).await.expect(200);
    let expiry = async || api.get("/api/v1/claims").await.json()["items"][0]["expires_at"].clone();
    for (ttl_secs, loss) in [(7200, "had none"), (3600, "shortens")] {
        let (before, body) = (expiry().await, order("a", json!({"ttl_secs": ttl_secs})));
        for path in ["/api/v1/dry-run/claims/extend", "/api/v1/claims/extend"] {
            let (code, detail) = api.post(path, &body).await.problem(409);
            assert_eq!(code, "conflict", "{detail}");
            assert!(
                detail.contains(loss) && detail.contains("--shorten"),
                "{detail}"
            );
        }
        assert_eq!(expiry().await, before);
        let body = order("a", json!({"ttl_secs": ttl_secs, "shorten": true}));
        let answer = api.post("/api/v1/claims/extend", &body).await.expect(200);
        assert!(answer.text.contains(loss), "{}", answer.text);
        assert_ne!(expiry().await, before);
    }
    for asked in [
        json!({"ttl_secs": 3600}),
        json!({"ttl_secs": 7200}),
        json!({"never": true}),
    ] {
        let body = order("a", asked);
        let answer = api.post("/api/v1/claims/extend", &body).await.expect(200);
        assert!(answer.json()["warnings"][0].is_null(), "{}", answer.text);
    }
}

#[tokio::test]
async fn an_extension_that_cannot_succeed_is_not_advised_to_shorten() {
    let api = site(1).await;
    let (ana, bob) = (claimer(&api, "ana").await, claimer(&api, "bob").await);
    let made = api.by(&ana, "POST /claims", order("a", json!({}))).await;
    made.expect(200);
    for (user, asked, status) in [
        (&bob, json!({"ttl_secs": 3600}), 403),
        (&ana, json!({"ttl_secs": 1}), 422),
        (&ana, json!({"ttl_secs": 3600, "claim": 1}), 409),
    ] {
        let answer = api.by(user, "POST /claims/extend", order("a", asked)).await;
        let (_, detail) = answer.problem(status);
        assert!(!detail.contains("shorten"), "{detail}");
    }
}

#[tokio::test]
async fn a_withdrawal_revives_no_token_from_before_the_offer() {
    let api = site(1).await;
    let (keyring, now) = (api.cluster.keyring().unwrap(), api.cluster.now());
    let uuid = api.cluster.read(|state| state.machine("m2").unwrap().uuid);
    let token = api
        .cluster
        .read(|state| machine_token::issue(state, &keyring, uuid, now))
        .unwrap();
    api.post(
        "/api/v1/pooled/offer",
        &json!({"pool": "ci", "machines": ["m2"]}),
    )
    .await
    .expect(200);
    api.post("/api/v1/pooled/withdraw", &json!({"machines": ["m2"]}))
        .await
        .expect(200);
    assert!(!machine_token::is_good(&api.cluster, uuid, &token));
}

#[tokio::test]
async fn a_misspelt_name_in_the_params_of_a_pool_gets_a_warning() {
    let api = site(1).await;
    let pool = json!({"kind": "pool", "name": "ci", "claim_params": ["install_disk"]});
    let text = api.apply(&json!([pool])).await.expect(200).text;
    assert!(text.contains("did you mean `install-disk`"), "{text}");
}

#[tokio::test]
async fn a_boot_step_is_checked_with_the_params_of_a_claim_only_for_its_holder() {
    let api = site(1).await;
    let objects = json!([
        {"kind": "profile", "name": "global", "params": {"motd": "site"}},
        {"kind": "template", "name": "checks", "contents": "error: motd of the {{ params.motd }}"},
        {"kind": "bootenv", "name": "picky", "kernel": "vmlinuz", "checks": "checks"},
        {"kind": "workflow", "name": "w", "steps": [{"boot": "picky"}]},
    ]);
    api.apply(&objects).await.expect(200);
    claim(&api, "a", json!({"params": {"motd": "holder"}}))
        .await
        .expect(200);
    let rules = json!([{"verbs": ["admin"], "kinds": ["*"]}]);
    let (holder, other) = (
        api.token("admin").await,
        api.service_account("ops", rules).await,
    );
    for (user, words) in [
        (&holder, "motd of the holder"),
        (&other, "motd of the site"),
    ] {
        let job = json!({"run": "w", "machines": ["m1"]});
        let text = api.by(user, "POST /dry-run/jobs", job).await.text;
        assert!(text.contains(words), "{text}");
    }
}
