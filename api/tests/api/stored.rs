//! Stricter checks are for what is new: what was stored before they came is written again as it is, with a
//! warning.

use crate::common::Api;
use muster_storage::Command;
use muster_storage::command::PutMode;
use muster_storage::model::Object;
use serde_json::{Value, json};

/// What may be stored from before a check came: kind, key, fields, and a change that has nothing to do with it.
fn odd() -> Vec<(&'static str, &'static str, Value, Value)> {
    let zeros = "00:00:00:00:00:00";
    vec![
        (
            "machine",
            "-web1",
            json!({"name": "-web1", "uuid": "00000000-0000-4000-8000-000000000011", "bootenv": "nowhere",
                "macs": [zeros, "01:00:5e:00:00:01", "52:54:00:00:00:50", "52:54:00:00:00:50"],
                "options": {"43": "1116859269121", "12": "1.2.3.4", "hostname": "a"},
                "params": {"long": "x".repeat(2 << 20)}}),
            json!({"labels": {"rack": "1"}}),
        ),
        (
            "reservation",
            "10.77.0.50",
            json!({"address": "10.77.0.50", "mac": "ff:ff:ff:ff:ff:ff"}),
            json!({}),
        ),
        (
            "reservation",
            "10.77.0.51",
            json!({"address": "10.77.0.51", "machine": "00000000-0000-4000-8000-000000000099"}),
            json!({}),
        ),
        (
            "subnet",
            "lab",
            json!({"name": "lab", "cidr": "10.77.0.0/24", "routers": ["10.77.0.1"],
                "options": {"43": "01040a", "121": "10.0.0.0/8 10.77.0.2"},
                "classes": [{"name": "a", "options": {"42": "10.77.0.1", "ntp-servers": "10.77.0.2"}}]}),
            json!({"domain_name": "lab.example"}),
        ),
        (
            "bootenv",
            "live",
            json!({"name": "live", "kernel": "none", "kernel_args": "a=x${nix}b é 'c'",
                "files": [{"path": "a", "template": "t"}, {"path": "a", "template": "u"}]}),
            json!({"installs": true}),
        ),
    ]
}

#[tokio::test]
async fn what_was_stored_before_a_check_came_is_written_again() {
    let api = Api::new().await;
    for (kind, _, fields, _) in odd() {
        let object: Object = serde_json::from_value(json!({ kind: fields })).unwrap();
        let mode = PutMode::Apply;
        api.propose(Command::Put { object, mode }).await;
    }
    let file = odd().into_iter().map(|(kind, _, mut fields, _)| {
        fields["kind"] = kind.into();
        fields
    });
    let file = Value::Array(file.collect());
    for _ in 0..2 {
        let answer = api.apply(&file).await.expect(200).json();
        for (kind, key, ..) in odd() {
            let about = format!("{kind} `{key}`: ");
            let mut told = answer["warnings"].as_array().unwrap().iter();
            let is_told = told.any(|text| text.as_str().unwrap().starts_with(&about));
            assert!(is_told, "{about}{}", answer["warnings"]);
        }
    }
    for (kind, key, _, change) in odd() {
        let path = format!("/api/v1/{kind}s/{key}");
        let read = api.get(&path).await.expect(200).json();
        api.put(&path, &read).await.expect(200);
        api.patch(&path, &change).await.expect(200);
    }
}

#[tokio::test]
async fn a_dhcp_option_with_the_token_is_refused_and_a_stored_one_is_a_problem() {
    const PATH: &str = "/api/v1/subnets/lab";
    const REASON: &str = "cannot use `machine.token`";
    let subnet =
        |value: &str| json!({"name": "lab", "cidr": "10.77.0.0/24", "options": {"250": value}});
    let api = Api::new().await;
    for value in ["t/{{ machine.token }}", "{{ machine['token'] | upper }}"] {
        let (_, detail) = api.put(PATH, &subnet(value)).await.problem(422);
        assert!(detail.contains(REASON), "{value}: {detail}");
    }
    let harmless = subnet("machine.token.example/{{ params.machine.token }}");
    api.put(PATH, &harmless).await.expect(201);

    let object = Object::Subnet(serde_json::from_value(subnet("{{ machine.token }}")).unwrap());
    let mode = PutMode::Apply;
    api.propose(Command::Put { object, mode }).await;
    let stored = api.get(PATH).await.expect(200).json();
    assert!(stored["problems"].to_string().contains(REASON), "{stored}");
    api.put(PATH, &stored).await.expect(200);
}
