//! What is written and most likely not meant: it is written, and told.

use crate::common::Api;
use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::Object;
use serde_json::{Value, json};

fn warnings(answer: &Value) -> Vec<&str> {
    let texts = answer["warnings"].as_array().into_iter().flatten();
    texts.map(|text| text.as_str().unwrap()).collect()
}

#[tokio::test]
async fn what_names_something_that_is_not_there_is_written_with_a_warning() {
    let api = Api::new().await;
    let known = json!([
        {"kind": "template", "name": "preseed.cfg", "contents": ""},
        {"kind": "bootenv", "name": "debian-13"},
        {"kind": "profile", "name": "storage"},
        {"kind": "machine", "name": "m0", "macs": ["52:54:00:00:00:50"], "bootenv": "debian-13",
            "profiles": ["storage"]},
    ]);
    let answer = api.apply(&known).await.expect(200).json();
    assert_eq!(
        warnings(&answer),
        [] as [&str; 0],
        "what comes with it is there"
    );

    let machine = "machine `m1`: bootenv `debain13` does not exist; did you mean `debian-13`?";
    let cases = [
        (
            json!({"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:51"],
                "bootenv": "debain13", "profiles": ["storage", "xyz"]}),
            vec![machine, "machine `m1`: profile `xyz` does not exist"],
        ),
        (
            json!({"kind": "bootenv", "name": "b", "kernel": "k",
                "files": [{"path": "p", "template": "preseed"}]}),
            vec![
                "bootenv `b`: artifact `k` has not been uploaded",
                "bootenv `b`: template `preseed` does not exist; did you mean `preseed.cfg`?",
            ],
        ),
        (
            json!({"kind": "settings", "name": "cluster", "unknown_bootenv": "holt"}),
            vec!["settings `cluster`: bootenv `holt` does not exist; did you mean `hold`?"],
        ),
        (
            json!({"kind": "subnet", "name": "s", "cidr": "10.77.0.0/24",
                "loaders": {"uefi-x64": "a/b.efi"},
                "classes": [{"name": "c", "match": {"bootenvs": ["local", "Debian-13"]}}]}),
            vec![
                "subnet `s`: bootenv `Debian-13` does not exist; did you mean `debian-13`?",
                "subnet `s`: artifact `a/b.efi` has not been uploaded",
            ],
        ),
        (
            json!({"kind": "subnet", "name": "t", "cidr": "10.78.0.0/24", "routers": ["10.78.0.1"],
                "options": {"router": "10.78.0.2"}}),
            vec![
                "subnet `t`: routers: clients get `options.router` instead; keep only one of them",
            ],
        ),
        (
            json!({"kind": "reservation", "address": "10.77.0.50",
                "machine": "00000000-0000-4000-8000-000000000001"}),
            vec![
                "reservation `10.77.0.50`: machine `00000000-0000-4000-8000-000000000001` does \
                 not exist",
            ],
        ),
    ];
    for (object, expected) in cases {
        let answer = api.apply(&json!([object])).await.expect(200).json();
        assert_eq!(warnings(&answer), expected);
        // One by one it is told as well.
        let (kind, key) = (object["kind"].as_str().unwrap(), &answer["items"][0]["key"]);
        let kind = format!("{}s", kind.trim_end_matches('s'));
        let path = format!("/api/v1/{kind}/{}", key.as_str().unwrap());
        for answer in [
            api.put(&path, &object).await.expect(200).json(),
            api.patch(&path, &json!({})).await.expect(200).json(),
        ] {
            assert_eq!(warnings(&answer), expected);
            api.put(&path, &answer).await.expect(200);
        }
        let read = api.get(&path).await.expect(200).json();
        assert_eq!(read["warnings"], Value::Null);
    }
}

#[tokio::test]
async fn a_misspelt_output_is_refused_and_other_doubts_about_steps_are_told() {
    let api = Api::with_machines(1).await;
    crate::liveness::enroll(&api, "m1").await;
    let objects = json!([
        {"kind": "template", "name": "look.sh", "contents": "echo 1 >outputs/version"},
        {"kind": "task", "name": "look", "script": "{% include \"look.sh\" %}"},
        {"kind": "workflow", "name": "w", "steps": [
            {"task": "look", "params": {"a": "$b", "hash": "$6$salt$x"}},
            {"task": "look", "when": "outputs.version != 1"},
        ]},
    ]);
    let unfilled = "workflow `w`: steps[0].params.a: `$NAME` and `{{ … }}` are not filled in here; read that value in the script";
    let answer = api.apply(&objects).await.expect(200).json();
    assert_eq!(warnings(&answer), [unfilled]);

    let order = json!({"run": "w", "machines": ["m1"]});
    let answer = api.post("/api/v1/dry-run/jobs", &order).await;
    assert_eq!(warnings(&answer.expect(200).json()), [unfilled]);

    let steps = json!([{"task": "look"}, {"task": "look", "when": "outputs.versoin == 1"}]);
    let misspelt = json!([{"kind": "workflow", "name": "w", "steps": steps}]);
    api.apply(&misspelt).await.expect(200);
    let refusal = api.post("/api/v1/jobs", &order).await.expect(422).text;
    assert!(refusal.contains("asks for output `versoin`"), "{refusal}");
}

#[tokio::test]
async fn a_misspelt_secret_is_refused_unless_something_declares_or_uses_the_name() {
    let api = Api::new().await;
    let own = json!([{"kind": "param", "name": "db-password", "secure": true}]);
    api.apply(&own).await.expect(200);
    let template =
        json!({"kind": "template", "name": "t", "contents": "{{ params.root_password_hash }}"});
    let declaration = json!({"kind": "param", "name": "db_password"});
    for (name, advice, remedy) in [
        (
            "root_password_hash",
            "did you mean `root-password-hash`?",
            template,
        ),
        ("db_password", "did you mean a secure param", declaration),
    ] {
        let profile = json!({"kind": "profile", "name": "p", "params": {name: "hush"}});
        let refusal = api.apply(&json!([profile])).await.expect(422).text;
        assert!(
            refusal.contains(advice) && !refusal.contains("hush"),
            "{refusal}"
        );
        api.apply(&json!([profile, remedy])).await.expect(200);
    }
}

#[tokio::test]
async fn a_misspelt_secret_in_a_step_and_a_misspelt_choice_of_disks_are_refused() {
    let api = Api::new().await;
    let task = json!({"kind": "task", "name": "t", "script": "true"});
    let step = json!({"task": "t", "params": {"install_passphrase": "hush"}});
    for (object, meant) in [
        (
            json!({"kind": "workflow", "name": "w", "steps": [step]}),
            "install-passphrase",
        ),
        (
            json!({"kind": "profile", "name": "p", "params": {"install_disk": "/dev/sdb"}}),
            "install-disk",
        ),
        (
            json!({"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:01"], "params": {"instal-storage": []}}),
            "install-storage",
        ),
    ] {
        let refusal = api.apply(&json!([task, object])).await.expect(422).text;
        let advice = format!("did you mean `{meant}`?");
        assert!(refusal.contains(&advice), "{refusal}");
    }
}

#[tokio::test]
async fn a_misspelt_secret_that_is_stored_may_stay_but_gets_no_new_value() {
    let api = Api::new().await;
    let profile = |value: &str| json!({"name": "p", "params": {"install_passphrase": value}});
    api.propose(Command::Put {
        object: Object::Profile(serde_json::from_value(profile("old")).unwrap()),
        mode: PutMode::Create,
    })
    .await;
    let path = "/api/v1/profiles/p";
    let kept = api.put(path, &profile("old")).await.expect(200).text;
    assert!(
        kept.contains("did you mean `install-passphrase`?"),
        "{kept}"
    );
    api.put(path, &profile("new")).await.problem(422);
}

#[tokio::test]
async fn an_apply_says_once_who_does_not_get_a_boot_file() {
    let api = Api::new().await;
    let class = |name: &str, condition| json!({"name": name, "match": condition, "options": {"67": "file"}});
    let classes = [
        class("switch", json!({"vendor_classes": ["Arista*"]})),
        class("port", json!({"circuit_ids": ["1"]})),
    ];
    let site =
        json!([{"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "classes": classes}]);
    let first = api.apply(&site).await.expect(200).json();
    let said = first["warnings"][0].as_str().unwrap();
    assert!(
        said.starts_with("subnet `lab`: classes[1]: only PXE firmware"),
        "{said}"
    );
    assert_eq!(
        api.apply(&site).await.expect(200).json()["warnings"],
        json!([])
    );
}

#[tokio::test]
async fn a_router_outside_its_subnet_is_written_with_a_warning() {
    let api = Api::new().await;
    let site = json!([{"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
        "routers": ["10.77.0.1", "10.78.0.1"]}]);
    assert_eq!(
        warnings(&api.apply(&site).await.expect(200).json()),
        [
            "subnet `lab`: routers: 10.78.0.1 is not inside 10.77.0.0/24, so clients may not reach it"
        ]
    );
}

#[tokio::test]
async fn a_missing_class_or_task_gets_one_warning() {
    let api = Api::new().await;
    let site = json!([
        {"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24",
            "classes": [{"name": "doors", "match": {"classes": ["cameras"]}},
                {"name": "gates", "match": {"classes": ["cameras"]}}]},
        {"kind": "workflow", "name": "w", "steps": [{"task": "drain"}], "always": [{"task": "drain"}]},
    ]);
    assert_eq!(
        warnings(&api.apply(&site).await.expect(200).json()),
        [
            "subnet `lab`: class `cameras` does not exist",
            "workflow `w`: task `drain` does not exist"
        ]
    );
}

#[tokio::test]
async fn the_newer_of_two_names_that_differ_in_letter_case_gets_a_warning() {
    let api = Api::new().await;
    for (kind, name, older) in [
        ("profile", "web-Eu1", None),
        ("profile", "WEB-eu10", None),
        ("profile", "WEB", None),
        ("bootenv", "Web-eu1", None),
        ("profile", "Web-eu1", Some("web-Eu1")),
        ("profile", "web", Some("WEB")),
        ("profile", "web-Eu1", None),
    ] {
        let answer = api
            .apply(&json!([{"kind": kind, "name": name}]))
            .await
            .expect(200)
            .json();
        let expected = older.map(|older| {
            format!(
                "profile `{name}`: name: it differs from profile `{older}` only in letter case; if you meant that \
                 one, delete this one"
            )
        });
        assert_eq!(warnings(&answer), Vec::from_iter(expected), "{kind} {name}");
    }
}

#[tokio::test]
async fn a_pool_in_the_wrong_order_is_refused_with_the_right_one() {
    let api = Api::new().await;
    for pool in ["10.77.0.99-10.77.0.10", "10.77.0.99 - 10"] {
        let site =
            json!([{"kind": "subnet", "name": "lab", "cidr": "10.77.0.0/24", "pools": [pool]}]);
        let refusal = api.apply(&site).await.expect(422).json().to_string();
        let advice = "its first address is above its last; write 10.77.0.10-10.77.0.99";
        assert!(refusal.contains(advice), "{pool}: {refusal}");
    }
}

#[tokio::test]
async fn a_job_gives_the_warnings_of_its_install() {
    let api = Api::with_machines(1).await;
    let objects = json!([
        {"kind": "template", "name": "checks", "contents": "warning: the keys are exposed"},
        {"kind": "bootenv", "name": "picky", "kernel": "vmlinuz", "installs": true, "checks": "checks"},
        {"kind": "workflow", "name": "setup", "steps": [{"install": "picky"}]},
    ]);
    api.apply(&objects).await.expect(200);
    let order = json!({"run": "setup", "machines": ["m1"]});
    let job = api.post("/api/v1/jobs", &order).await.json();
    let warnings = job["warnings"].to_string();
    assert!(warnings.contains("the keys are exposed"), "{job}");
}

#[tokio::test]
async fn a_literal_star_in_a_class_and_a_bios_password_get_warnings() {
    let api = Api::new().await;
    let subnet = |pattern| json!({"kind": "subnet", "name": "s", "cidr": "10.77.0.0/24", "classes": [{"name": "c", "match": {"vendor_classes": [pattern]}}]});
    let profile =
        |settings| json!({"kind": "profile", "name": "p", "params": {"bios-settings": settings}});
    for (doubtful, fine, warning) in [
        (
            subnet("*Arch:00007*"),
            subnet("PXEClient*"),
            "`*` is a wildcard only at the end",
        ),
        (
            profile(json!({"AdminPassword": "x"})),
            profile(json!({"PasswordStatus": "Locked"})),
            "has a password",
        ),
    ] {
        for (object, warns) in [(doubtful, true), (fine, false)] {
            let answer = api.apply(&json!([object])).await.expect(200).text;
            assert_eq!(answer.contains(warning), warns, "{answer}");
        }
    }
}
