//! A command on machines, without a task.

use serde_json::{Value, json};

use crate::common::Api;
use crate::liveness::enroll;

async fn site() -> Api {
    let api = Api::with_machines(2).await;
    enroll(&api, "m1").await;
    enroll(&api, "m2").await;
    api
}

fn order(command: &[&str]) -> Value {
    json!({"command": command, "machines": ["m1", "m2"]})
}

#[tokio::test]
async fn the_words_of_a_command_stay_text() {
    let api = site().await;
    let odd = "{% raw %}{% endraw %} {# ${#a} }} %}\r\nend";
    let cases: [(&[&str], &str); 4] = [
        (&["ls", "-l", "/tmp"], "ls -l /tmp"),
        (&["dmesg | tail"], "dmesg | tail"),
        (
            &["echo", "{{ machine.name }}", "it's", "", "$HOME"],
            r"echo '{{ machine.name }}' 'it'\''s' '' '$HOME'",
        ),
        (&[odd], odd),
    ];
    for (words, line) in cases {
        let answer = api.post("/api/v1/dry-run/exec", &order(words)).await;
        let job = answer.expect(200).json();
        let script = job["preview"][0]["steps"][0]["script"].as_str().unwrap();
        assert_eq!(script.trim_end(), format!("#!/bin/sh\n{line}"));
    }
}

#[tokio::test]
async fn what_cannot_be_a_command_is_refused() {
    let api = site().await;
    let long = "x".repeat(70_000);
    let cases: [&[&str]; 4] = [&[], &[" "], &["a\0b"], &[long.as_str()]];
    for words in cases {
        let answer = api.post("/api/v1/exec", &order(words)).await;
        assert_eq!(answer.json()["code"], "invalid", "{}", answer.text);
    }
}

#[tokio::test]
async fn a_command_needs_both_permissions_and_is_in_the_record() {
    let api = site().await;
    let runs = json!({"verbs": ["read", "run"], "kinds": ["machines"]});
    let reads = json!({"verbs": ["read"], "kinds": ["machines"]});
    let writes = json!({"verbs": ["read", "write"], "kinds": ["tasks"]});
    for (name, rules, status) in [
        ("ann", json!([runs]), 403),
        ("ben", json!([reads, writes]), 403),
        ("cai", json!([runs, writes]), 200),
    ] {
        let user = api.service_account(name, rules).await;
        let answer = api.by(&user, "POST /exec", order(&["echo", "{{"])).await;
        answer.expect(status);
    }
    let path = "/api/v1/audit?kind=job&action=ordered&outcome=done";
    let record = api.get(path).await.expect(200).json();
    let entry = &record["items"][0];
    assert_eq!(entry["actor"], "cai");
    assert_eq!(entry["object"]["params"]["command line"], "echo '{{'");
    api.get("/api/v1/tasks/exec").await.expect(404);
}

#[tokio::test]
async fn a_command_is_accepted_for_a_machine_whose_step_has_failed() {
    let api = site().await;
    // No delegate meets the condition, so the step fails at once.
    let delegate = json!({"on": "m2", "when": "machine.name == 'm9'"});
    let task = json!({"name": "t", "script": "true"});
    let workflow = json!({"name": "w", "steps": [{"task": "t", "delegate_to": delegate}]});
    api.post("/api/v1/tasks", &task).await.expect(201);
    api.post("/api/v1/workflows", &workflow).await.expect(201);
    let job = json!({"run": "w", "machines": ["m1"]});
    let job = api.post("/api/v1/jobs", &job).await.json();
    assert_eq!(job["counts"]["failed"], 1, "{job}");

    api.post("/api/v1/exec", &order(&["uptime"]))
        .await
        .expect(200);
    let retry = json!({"action": "retry"});
    let answer = api.post("/api/v1/jobs/1/steer", &retry).await;
    assert!(
        answer.text.contains("a command in job 2"),
        "{}",
        answer.text
    );
}

#[tokio::test]
async fn a_script_sees_the_reservations_of_the_addresses_in_its_params() {
    let api = site().await;
    let script =
        "{% for found in reservations %}{{ found.address }}={{ found.machine }};{% endfor %}";
    let objects = json!([
        {"kind": "task", "name": "t", "script": script},
        {"kind": "reservation", "address": "10.77.0.8", "machine": "m1"},
        {"kind": "reservation", "address": "10.77.0.9", "machine": "m2"},
    ]);
    api.apply(&objects).await.expect(200);
    let params = json!({"taken": "10.77.0.9", "free": "10.77.0.10"});
    let job = json!({"run": "t", "machines": ["m1"], "params": params});
    let job = api.post("/api/v1/dry-run/jobs", &job).await.json();
    let script = job["preview"][0]["steps"][0]["script"].as_str();
    assert_eq!(script.map(str::trim), Some("10.77.0.9=m2;"), "{job}");
}

#[tokio::test]
async fn a_preview_hides_the_credentials_in_a_script() {
    let api = site().await;
    let objects = json!([
        {"kind": "task", "name": "t", "script": "curl {{ params.repo }}"},
        {"kind": "profile", "name": "global", "params": {"repo": "https://ana:hush@git.example.org/"}},
    ]);
    api.apply(&objects).await.expect(200);
    let job = json!({"run": "t", "machines": ["m1"]});
    let job = api.post("/api/v1/dry-run/jobs", &job).await.json();
    let script = job["preview"][0]["steps"][0]["script"].as_str();
    let expected = "curl https://ana:<secure>@git.example.org/";
    assert_eq!(script.map(str::trim), Some(expected), "{job}");
}
