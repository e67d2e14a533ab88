//! The permissions that writes need, as a table.

use muster_model::access::{Denied, Permissions};
use muster_model::command::{DiscoveryCommand, PowerCommand, PutMode};
use muster_model::{Command, Mac, PowerAction, Token};
use serde_json::json;

use super::{change, delete, eve, put, racks, role, token};

#[test]
#[rustfmt::skip]
fn permissions_follow_labels_fields_and_references() {
    let site = racks();
    let m1 = |fields| change(&site, "machine", "m1", fields);
    let new = |labels| put("machine", json!({"name": "m3", "macs": ["52:54:00:00:00:03"], "labels": labels}));
    let edit = |kind, key| change(&site, kind, key, json!({"description": "new"}));
    let settings = |fields| change(&site, "settings", "cluster", fields);
    let user = |name, role| put("user", json!({"name": name, "password_hash": "y", "roles": [role]}));
    let install = |name| {
        Command::OrderInstall { machine: site.state.machine(name).unwrap().uuid, bootenv: "b1".into(), attempts: None }
    };
    let bootenv = json!({"name": "b3", "files": [{"path": "a", "template": "t2"}]});
    let content = || put("content", json!({"name": "c", "version": "1.0.0", "bootenvs": [bootenv]}));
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
        (rack, m1(json!({"labels": {}})), "your own permissions"),
        (rack, new(json!({"rack": "r1"})), "allowed"),
        (rack, new(json!({"rack": "r2"})), "lacks"),
        (rack, Command::Many(vec![edit("machine", "m1"), edit("machine", "m2")]), "lacks"),
        ("write machines; secrets machines rack=r2", m1(json!({"labels": {"rack": "r2"}})), "your own permissions"),
        ("write machines; secrets machines rack=r2", new(json!({"rack": "r2"})), "your own permissions"),
        ("write machines; read machines rack=r2", m1(json!({"labels": {"rack": "r2"}})), "allowed"),
        ("write machines field:params.motd", m1(json!({"params": {"motd": "hi"}})), "allowed"),
        ("write machines field:params.motd", m1(json!({"params": {"motd": "hi", "a": 1}})), "`params.a`"),
        ("write machines field:params.motd", new(json!({})), "lacks"),
        ("read machines", m1(json!({})), "lacks"),

        (rack, m1(json!({"profiles": ["p2"]})), "`use` on profiles/p2"),
        (rack, m1(json!({"profiles": ["later"]})), "`use` on profiles/later"),
        (rack, m1(json!({"params": {"hook": "t2"}})), "`use` on templates/t2"),
        (rack, m1(json!({"params": {"hooks": [{"late": "t2"}]}})), "`use` on templates/t2"),
        (rack, m1(json!({"options": {"224": "{{ render (template = 't' ~ '2') }}"}})), "`use` on all templates"),
        (rack, m1(json!({"options": {"224": "{{ render(x=1, template='t' ~ '2') }}"}})), "`use` on all templates"),
        ("write content,machines", content(), "`write` on bootenvs"),
        ("write content,machines,bootenvs", content(), "`use` on templates/t2"),
        ("write content,machines,bootenvs; use templates", content(), "allowed"),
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
        (lead, user("eve", "admin"), "permissions that you lack"),
        (lead, user("admin", "own"), "permissions that you lack"),
        (lead, Command::AddToken(token(1, "admin")), "permissions that you lack"),
        (lead, role("r", "read machines rack=r1 row=a"), "allowed"),
        (lead, role("r", "read machines"), "permissions that you lack"),
        (lead, put("provider", json!({"name": "p", "issuer": "i", "client_id": "c"})), "administrator"),
        ("write roles; read machines name:web-*", role("r", "read machines name:web*"), "permissions that you lack"),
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
#[rustfmt::skip]
fn power_and_discovery_need_permissions_of_their_own() {
    let mut site = racks();
    let bmc = json!({"address": "10.0.1.1", "user": "root", "password_sealed": {"key": 1, "octets": "01"}});
    site.run(change(&site, "machine", "m2", json!({"bmc": bmc})));
    let off = |name| {
        let machine = site.state.machine(name).unwrap().uuid;
        Command::from(PowerCommand::Order { machine, action: PowerAction::Off, batch: None })
    };
    let set = |name, bmc| change(&site, "machine", name, json!({"bmc": bmc}));
    let expected = |bmc| put("expected", json!({"name": "m9", "serial": "7XK2Q53", "bmc": bmc}));
    let ignore = || Command::from(DiscoveryCommand::Ignore { mac: Mac([0x52; 6]) });
    let cases = [
        ("power machines rack=r1", off("m1"), "allowed"),
        ("power machines rack=r1", off("m2"), "does not exist"),
        ("admin machines", off("m1"), "`power`"),
        ("write machines", set("m1", bmc.clone()), "`power`"),
        ("write machines", set("m2", json!(null)), "`power`"),
        ("write machines", change(&site, "machine", "m2", json!({"description": "new"})), "allowed"),
        ("write,power machines", set("m1", bmc.clone()), "allowed"),
        ("write machines; power machines rack=r2", change(&site, "machine", "m1", json!({"labels": {"rack": "r2"}})), "your own permissions"),
        ("write roles; admin machines", role("r", "power machines"), "permissions that you lack"),
        ("write expected", expected(json!(null)), "`write` on machines"),
        ("write expected,machines", expected(json!(null)), "allowed"),
        ("write expected,machines", expected(bmc.clone()), "`power`"),
        ("power machines", PowerCommand::Resume.into(), "`admin` on cluster"),
        ("power machines", PowerCommand::Saw(Vec::new()).into(), "`admin` on cluster"),
        ("write machines", ignore(), "allowed"),
        ("write machines rack=r1", ignore(), "lacks"),
        ("write machines", DiscoveryCommand::Expire.into(), "`admin` on cluster"),
        ("write,delete,install *", put("rule", json!({"name": "all"})), "administrator"),
        ("admin *", put("rule", json!({"name": "all"})), "allowed"),
    ];
    for (rules, command, expected) in cases {
        let decided = eve(&mut site, rules).check(&site.state, &command);
        let said = decided.map_or_else(|denied| denied.to_string(), |()| "allowed".to_owned());
        assert!(said.contains(expected), "{rules}: {command:?}: {said}");
    }
}

#[test]
#[rustfmt::skip]
fn machines_use_what_their_texts_and_loaders_lead_to() {
    let artifact = |path| put("artifact", json!({"path": path, "sha256": "07".repeat(32), "size": 1}));
    let template = || put("template", json!({"name": "post/db", "contents": ""}));
    let part2 = |text| ("template", "part2", json!({"contents": text}));
    let loader = || ("profile", "p2", json!({"loaders": {"bios": "pxe/pxelinux.0"}}));
    // What leads the machine of the other rack to it, what is written, and whether that is allowed.
    let cases = [
        (part2(""), artifact("images/a.img"), true),
        (part2(""), artifact("snponly.efi"), false),
        (part2("wget {{ url }}/artifacts/images/a.img"), artifact("images/a.img"), false),
        (("bootenv", "b2", json!({"kernel_args": "image=images/a.img"})), artifact("images/a.img"), false),
        (("machine", "m2", json!({"params": {"files": ["images/a.img"]}})), artifact("images/a.img"), false),
        (loader(), artifact("pxe/ldlinux.c32"), false),
        (loader(), artifact("pxe2/ldlinux.c32"), true),
        (part2("{{ render(template='post/web') }} {{ render(template=params['hook']) }}"), template(), true),
        (part2("{{ render(template='post/' ~ machine.labels.role) }}"), template(), false),
    ];
    for ((kind, key, fields), command, is_allowed) in cases {
        let mut site = racks();
        site.run(artifact("pxe/pxelinux.0"));
        site.run(change(&site, kind, key, fields.clone()));
        let permissions = eve(&mut site, "write machines rack=r1; write artifacts,templates");
        assert_eq!(permissions.check(&site.state, &command).is_ok(), is_allowed, "{fields}: {command:?}");
    }
}

#[test]
fn a_service_account_revokes_only_the_token_that_it_uses() {
    let mut site = racks();
    site.run(put("user", json!({"name": "ci", "roles": ["viewer"]})));
    let [own, other] = [1, 2].map(|number| token(number, "ci"));
    site.run(Command::AddToken(other.clone()));
    let permissions = Permissions::of_token(&site.state, &own).unwrap();
    let commands = [
        Command::RevokeToken { hash: own.hash },
        Command::RevokeToken { hash: other.hash },
        Command::RevokeTokens { user: own.user },
    ];
    let allowed = commands.map(|it| permissions.check(&site.state, &it).is_ok());
    assert_eq!(allowed, [true, false, false]);
}

#[test]
fn a_narrow_token_does_not_reach_the_permissions_of_its_user() {
    let mut site = racks();
    site.run(role("hooks", "write webhooks"));
    let narrow = Token {
        roles: Some(vec!["hooks".to_owned()]),
        ..token(1, "admin")
    };
    let permissions = Permissions::of_token(&site.state, &narrow).unwrap();
    for command in [
        Command::AddToken(token(2, "admin")),
        change(&site, "user", "admin", json!({"password_hash": "y"})),
        put("webhook", json!({"name": "w", "url": "u"})),
    ] {
        assert!(
            matches!(
                permissions.check(&site.state, &command),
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
        let permissions = Permissions::of_token(&site.state, &own).unwrap();
        let commands = [
            Command::AddToken(token(2, "eve")),
            password.clone(),
            Command::RevokeToken { hash: own.hash },
        ];
        assert_eq!(
            commands.map(|it| permissions.check(&site.state, &it).is_ok()),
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
    let permissions = eve(&mut site, "write,delete machines,reservations rack=r1");
    for command in [
        change(&site, "machine", "m1", json!({"bootenv": "local"})),
        delete("reservation", "10.1.0.9"),
    ] {
        assert!(
            permissions.check(&site.state, &command).is_err(),
            "{command:?}"
        );
    }
}
