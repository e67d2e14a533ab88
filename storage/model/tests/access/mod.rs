//! Who may do what, and what the journal records of it.

mod accounts;
mod jobs;
mod journal;
mod may;
mod subnets6;
mod teams;
mod writes;

use muster_model::access::Permissions;
use muster_model::command::PutMode;
use muster_model::{Command, ObjectKind, Sha256, Timestamp, Token};
use serde_json::{Value, json};

use crate::site::ModelSite;

fn put(kind: &str, fields: Value) -> Command {
    let object = kind.parse::<ObjectKind>().unwrap().read(fields).unwrap();
    Command::Put {
        object,
        mode: PutMode::Apply,
    }
}

fn delete(kind: &str, key: &str) -> Command {
    Command::Delete {
        kind: kind.parse().unwrap(),
        key: key.to_owned(),
    }
}

/// Writes a stored object with these fields replaced.
fn change(site: &ModelSite, kind: &str, key: &str, fields: Value) -> Command {
    let mut all = site
        .state
        .object(kind.parse().unwrap(), key)
        .unwrap()
        .object
        .fields();
    all.extend(fields.as_object().unwrap().clone());
    put(kind, all.into())
}

fn token(number: u8, user: &str) -> Token {
    Token {
        hash: Sha256([number; 32]),
        user: user.to_owned(),
        expires_at: Timestamp(u64::MAX),
        ..Token::default()
    }
}

/// Two racks with a machine each. `m1` has the profile `p1` and the bootenv `b1`, whose template `t1` includes `part1`.
fn racks() -> ModelSite {
    let mut site = ModelSite::new();
    site.run(put("user", json!({"name": "admin", "password_hash": "x"})));
    for n in [1, 2] {
        let [profile, part, template, bootenv, name, rack] =
            ["p", "part", "t", "b", "m", "r"].map(|it| format!("{it}{n}"));
        site.run(put("profile", json!({"name": profile})));
        site.run(put("template", json!({"name": part, "contents": ""})));
        site.run(put(
            "template",
            json!({"name": template, "contents": format!("{{% include \"{part}\" %}}")}),
        ));
        site.run(put(
            "bootenv",
            json!({"name": bootenv, "files": [{"path": "a", "template": template}]}),
        ));
        let machine = json!({"name": name, "macs": [format!("52:54:00:00:00:0{n}")], "bootenv": bootenv,
            "profiles": [profile], "labels": {"rack": rack}});
        site.run(put("machine", machine));
    }
    site
}

/// Rules in short, separated by `;`: verbs, kinds, then any `LABEL=VALUE`, `name:PATTERN` and `field:PATTERN`.
fn rules(text: &str) -> Value {
    let rule = |text: &str| {
        let words: Vec<&str> = text.split_whitespace().collect();
        let mut rule = json!({"verbs": Value::from_iter(words[0].split(',')), "kinds": Value::from_iter(words[1].split(','))});
        for word in &words[2..] {
            if let Some((label, value)) = word.split_once('=') {
                rule["selector"][label] = value.into();
            } else if let Some((list, pattern)) = word.split_once(':') {
                rule[format!("{list}s")] = json!([pattern]);
            }
        }
        rule
    };
    text.split_terminator(';').map(rule).collect()
}

fn role(name: &str, text: &str) -> Command {
    put("role", json!({"name": name, "rules": rules(text)}))
}

/// Gives the user `eve` these rules and no others.
fn eve(site: &mut ModelSite, text: &str) -> Permissions {
    site.run(role("own", text));
    site.run(put(
        "user",
        json!({"name": "eve", "password_hash": "x", "roles": ["own"]}),
    ));
    Permissions::of_user(&site.state, "eve").unwrap()
}
