//! The rights that writes need, as a table.

use muster_model::access::{Denied, Rights};
use muster_model::command::PutMode;
use muster_model::{Command, Token};
use serde_json::json;

use crate::{change, delete, eve, put, racks, role, token};

#[test]
#[rustfmt::skip]
fn rights_follow_labels_fields_and_references() {
    let site = racks();
    let m1 = |fields| change(&site, "machine", "m1", fields);
    let new = |labels| put("machine", json!({"name": "m3", "macs": ["52:54:00:00:00:03"], "labels": labels}));
    let edit = |kind, key| change(&site, kind, key, json!({"description": "new"}));
    let settings = |fields| change(&site, "settings", "cluster", fields);
    let user = |name, role| put("user", json!({"name": name, "password_hash": "y", "roles": [role]}));
    let install = |name| {
        Command::OrderInstall { machine: site.state.machine(name).unwrap().uuid, bootenv: "b1".into(), attempts: None }
    };
    let rack = "write,delete machines rack=r1";
    let author = "write machines rack=r1; write profiles,templates,bootenvs,params";
    let lead = "admin users,roles,providers; write machines rack=r1";
    let cases = [
        (rack, edit("machine", "m1"), "allowed"),
        (rack, edit("machine", "m2"), "lacks"),
        (rack, change(&site, "machine", "m2", json!({"labels": {"rack": "r1"}})), "lacks"),
        (rack, delete("machine", "m2"), "does not exist"),
        (rack, delete("machine", "m9"), "does not exist"),
        (rack, m1(json!({"labels": {"rack": "r1", "u": "7"}})), "allowed"),
        (rack, m1(json!({"labels": {}})), "your own rights"),
        (rack, new(json!({"rack": "r1"})), "allowed"),
        (rack, new(json!({"rack": "r2"})), "lacks"),
        (rack, Command::Many(vec![edit("machine", "m1"), edit("machine", "m2")]), "lacks"),
        ("write machines; secrets machines rack=r2", m1(json!({"labels": {"rack": "r2"}})), "your own rights"),
        ("write machines; secrets machines rack=r2", new(json!({"rack": "r2"})), "your own rights"),
        ("write machines; read machines rack=r2", m1(json!({"labels": {"rack": "r2"}})), "allowed"),
        ("write machines field:params.motd", m1(json!({"params": {"motd": "hi"}})), "allowed"),
        ("write machines field:params.motd", m1(json!({"params": {"motd": "hi", "a": 1}})), "`params.a`"),
        ("write machines field:params.motd", new(json!({})), "lacks"),
        ("read machines", m1(json!({})), "lacks"),

        (rack, m1(json!({"profiles": ["p2"]})), "`use` on profiles/p2"),
        (rack, m1(json!({"profiles": ["later"]})), "`use` on profiles/later"),
        (rack, m1(json!({"params": {"hook": "t2"}})), "`use` on templates/t2"),
        ("write machines; use profiles name:p2", m1(json!({"profiles": ["p2"]})), "allowed"),
        ("install machines rack=r1", install("m1"), "`use` on bootenvs/b1"),
        ("install machines rack=r1; use bootenvs", install("m1"), "allowed"),
        ("install machines rack=r1; use bootenvs", install("m2"), "does not exist"),
        (author, edit("profile", "p1"), "allowed"),
        (author, edit("template", "part1"), "allowed"),
        (author, edit("profile", "p2"), "every machine"),
        (author, edit("bootenv", "b2"), "every machine"),
        (author, edit("template", "part2"), "every machine"),
        (author, put("profile", json!({"name": "global"})), "every machine"),
        (author, put("param", json!({"name": "a", "default": 1})), "every machine"),

        (lead, user("bob", "own"), "allowed"),
        (lead, user("eve", "admin"), "rights that you lack"),
        (lead, user("admin", "own"), "rights that you lack"),
        (lead, Command::AddToken(token(1, "admin")), "rights that you lack"),
        (lead, role("r", "read machines rack=r1 row=a"), "allowed"),
        (lead, role("r", "read machines"), "rights that you lack"),
        (lead, put("provider", json!({"name": "p", "issuer": "i", "client_id": "c"})), "administrator"),
        ("write roles; read machines name:web-*", role("r", "read machines name:web*"), "rights that you lack"),
        ("", Command::AddToken(token(1, "eve")), "allowed"),
        ("", Command::AddToken(token(1, "admin")), "lacks"),
        ("write settings", settings(json!({"lease_secs": 60})), "allowed"),
        ("write settings", settings(json!({"default_roles": ["admin"]})), "default_roles"),
        ("write settings", settings(json!({"journal": {"audit_days": 1}})), "journal"),
        ("write webhooks", put("webhook", json!({"name": "w", "url": "u"})), "allowed"),
        ("write webhooks", put("webhook", json!({"name": "w", "url": "u", "owner": "admin"})), "owner"),
        ("write,delete *", Command::RevokeJoinTokens, "`admin` on cluster"),
    ];
    let mut site = racks();
    for (rules, command, expected) in cases {
        let decided = eve(&mut site, rules).check(&site.state, &command);
        let said = decided.map_or_else(|denied| denied.to_string(), |()| "allowed".to_owned());
        assert!(said.contains(expected), "{rules}: {command:?}: {said}");
    }
}

#[test]
fn a_narrow_token_does_not_reach_the_rights_of_its_user() {
    let mut site = racks();
    site.run(role("hooks", "write webhooks"));
    let narrow = Token {
        roles: Some(vec!["hooks".to_owned()]),
        ..token(1, "admin")
    };
    let rights = Rights::of_token(&site.state, &narrow).unwrap();
    for command in [
        Command::AddToken(token(2, "admin")),
        change(&site, "user", "admin", json!({"password_hash": "y"})),
        put("webhook", json!({"name": "w", "url": "u"})),
    ] {
        assert!(
            matches!(
                rights.check(&site.state, &command),
                Err(Denied::Forbidden { .. })
            ),
            "{command:?}"
        );
    }
}

#[test]
fn a_named_token_makes_nothing_that_outlasts_it() {
    let mut site = racks();
    eve(&mut site, "read *");
    let Command::Put { object, .. } = change(&site, "user", "eve", json!({"password_hash": "y"}))
    else {
        unreachable!()
    };
    let password = Command::Put {
        object,
        mode: PutMode::Replace,
    };
    for (name, roles, may) in [
        (None, None, true),
        (Some("ci".to_owned()), None, false),
        (None, Some(Vec::new()), false),
    ] {
        let own = Token {
            name,
            roles,
            ..token(1, "eve")
        };
        site.run(Command::AddToken(own.clone()));
        let rights = Rights::of_token(&site.state, &own).unwrap();
        let commands = [
            Command::AddToken(token(2, "eve")),
            password.clone(),
            Command::RevokeToken { hash: own.hash },
        ];
        assert_eq!(
            commands.map(|it| rights.check(&site.state, &it).is_ok()),
            [may, may, true],
            "{own:?}"
        );
    }
}

#[test]
fn writing_a_machine_reaches_neither_its_install_nor_the_reservation_of_a_mac() {
    let mut site = racks();
    site.run(put(
        "artifact",
        json!({"path": "k", "sha256": "07".repeat(32), "size": 1}),
    ));
    site.run(put(
        "bootenv",
        json!({"name": "os", "kernel": "k", "installs": true}),
    ));
    site.run(Command::OrderInstall {
        machine: site.state.machine("m1").unwrap().uuid,
        bootenv: "os".into(),
        attempts: None,
    });
    site.run(put(
        "reservation",
        json!({"address": "10.1.0.9", "mac": "52:54:00:00:00:01"}),
    ));
    let rights = eve(&mut site, "write,delete machines,reservations rack=r1");
    for command in [
        change(&site, "machine", "m1", json!({"bootenv": "local"})),
        delete("reservation", "10.1.0.9"),
    ] {
        assert!(rights.check(&site.state, &command).is_err(), "{command:?}");
    }
}
