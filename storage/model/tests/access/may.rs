//! The decision itself, as a table.

use muster_model::access::Verb::{Admin, Delete, Install, Power, Read, Secrets, Use, Write};
use muster_model::access::{AccessTarget, Permissions, Scope, Verb};
use muster_model::{Command, Token};
use serde_json::json;

use super::{delete, eve, put, racks, role, token};

#[test]
fn rules_allow_what_they_name_and_nothing_else() {
    let fixed = racks().state;
    let [m1, m2] = ["m1", "m2"].map(|name| AccessTarget::machine(fixed.machine(name).unwrap()));
    let (all, any) = (
        AccessTarget::all(Scope::MACHINES),
        AccessTarget::any(Scope::MACHINES),
    );
    #[rustfmt::skip]
    let cases = [
        ("read machines", Read, &m1, true),
        ("read machine", Read, &all, true),
        ("read machines", Write, &m1, false),
        ("read machines", Use, &m1, false),
        ("read leases", Read, &any, false),
        ("install machines", Read, &m1, true),
        ("install machines", Write, &m1, false),
        ("write machines", Delete, &m1, false),
        ("write,delete,install,render *", Secrets, &m1, false),
        ("read *", Secrets, &AccessTarget::all(Scope::Backups), false),
        ("admin machines", Secrets, &m1, true),
        ("admin machines", Admin, &AccessTarget::any(Scope::Cluster), false),
        ("power machines", Power, &m1, true),
        ("power machines", Write, &m1, false),
        ("write,delete,install,render,secrets *", Power, &m1, false),
        ("admin machines", Power, &m1, false),
        ("admin *", Power, &m1, true),
        ("install machines rack=r1", Install, &m1, true),
        ("install machines rack=r1", Install, &m2, false),
        ("install machines rack=r1", Install, &any, true),
        ("install machines rack=r1", Install, &all, false),
        ("install machines rack=r1 row=a", Install, &m1, false),
        ("read leases rack=r1", Read, &AccessTarget::named(Scope::Leases, "10.0.0.9"), false),
        // The value of a label is only ever a text.
        ("read machines rack=*", Read, &m1, false),
        ("read machines rack=r*", Read, &m1, false),
        ("read machines rack=r1,r2", Read, &m1, false),
        ("read machines rack=r1/", Read, &m1, false),
        ("read machines rack=", Read, &m1, false),
        ("read machines rack=R1", Read, &m1, false),
        ("read machines name:m*", Read, &m2, true),
        ("read machines name:m", Read, &m2, false),
        ("read machines name:m*", Read, &all, false),
        ("write machines field:labels.*", Write, &m1.field("labels.a"), true),
        ("write machines field:labels", Write, &m1.field("labels.a.b"), true),
        ("write machines field:labels.a", Write, &m1.field("labels.a.b"), false),
        ("write machines field:labels.*", Write, &m1, false),
        ("write machines field:params.motd", Write, &m1.field("params.motd2"), false),
        ("write machines field:params.motd", Read, &m1.field("params"), false),
        // A narrow rule and a wide one neither hide each other nor mix.
        ("write machines; read machines rack=r1", Write, &m1, true),
        ("read machines; write machines rack=r1", Write, &m1, true),
        ("read machines; write machines rack=r1", Write, &m2, false),
        ("write machines rack=r1; read machines", Read, &m2, true),
    ];
    let mut site = racks();
    for (rules, verb, target, allowed) in cases {
        assert_eq!(
            eve(&mut site, rules).may(verb, target),
            allowed,
            "{rules}: {verb} {target}"
        );
    }
}

#[test]
fn no_role_means_no_permission() {
    let mut site = racks();
    site.run(put("user", json!({"name": "Admin", "password_hash": "x"})));
    let empty = Token {
        roles: Some(Vec::new()),
        ..token(1, "admin")
    };
    for permissions in [
        Permissions::of_user(&site.state, "Admin"),
        Permissions::of_token(&site.state, &empty),
    ]
    .map(Option::unwrap)
    {
        assert!(Scope::all().all(|scope| {
            Verb::ALL
                .iter()
                .all(|verb| !permissions.may(*verb, &AccessTarget::any(scope)))
        }));
    }
}

#[test]
fn a_token_may_what_it_and_its_user_may_now() {
    let mut site = racks();
    eve(&mut site, "");
    site.run(role("narrow", "write machines"));
    site.run(Command::AddToken(Token {
        roles: Some(vec!["narrow".to_owned()]),
        ..token(1, "eve")
    }));
    let steps = [
        (role("own", "read *"), [true, false, false]),
        (role("own", "admin *"), [true, true, false]),
        (role("narrow", "admin *"), [true, true, true]),
        (role("own", "delete machines"), [true, false, true]),
        (delete("role", "narrow"), [false; 3]),
        (role("narrow", "admin *"), [false; 3]),
    ];
    for (step, expected) in steps {
        site.run(step.clone());
        let permissions =
            Permissions::of_token(&site.state, site.state.tokens().next().unwrap()).unwrap();
        assert_eq!(
            [Read, Write, Delete]
                .map(|verb| permissions.may(verb, &AccessTarget::all(Scope::MACHINES))),
            expected,
            "{step:?}"
        );
    }
}

#[test]
fn a_role_that_could_be_misread_is_refused() {
    let mut site = racks();
    for name in [
        "Admin", "ADMIN", "admin ", " admin", "ad min", "admin.", "аdmin", "admin/", "admin\0",
    ] {
        assert!(site.try_run(role(name, "read leases")).is_err(), "{name}");
        assert!(
            site.try_run(put("user", json!({"name": "eve", "roles": [name]})))
                .is_err(),
            "{name}"
        );
        let provider =
            json!({"name": "p", "issuer": "i", "client_id": "c", "groups": {"g": [name]}});
        assert!(site.try_run(put("provider", provider)).is_err(), "{name}");
    }
    assert!(site.try_run(role("viewer", "admin *")).is_err());
    assert!(site.try_run(delete("role", "viewer")).is_err());
    for rules in [
        "read mashines",
        "read * rack=r1",
        "read leases name:a",
        "read machines name:*a",
        "delete machines field:a",
    ] {
        assert_eq!(
            site.try_run(role("r", rules)).unwrap_err().code(),
            "invalid",
            "{rules}"
        );
    }
    let empty =
        json!({"name": "r", "rules": [{"verbs": ["read"], "kinds": ["machines"], "selector": {}}]});
    assert!(site.try_run(put("role", empty)).is_err());
}
