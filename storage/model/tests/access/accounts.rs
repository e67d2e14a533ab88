//! Which roles users get, and what ends with them.

use muster_model::access::Permissions;
use muster_model::journal::{Origin, Proof};
use muster_model::{Actor, Command, Identity, Rejection, Revision, SignOnSession, Token};
use serde_json::json;

use super::{change, delete, eve, put, racks, token};
use crate::site::{ModelSite, entry};

#[test]
fn only_a_new_user_with_a_password_gets_the_default_roles() {
    let mut site = ModelSite::new();
    site.run(put("settings", json!({"default_roles": ["admin"]})));
    let user = |name| put("user", json!({"name": name, "password_hash": "x"}));
    let viewer = json!({"name": "eve", "password_hash": "x", "roles": ["viewer"]});
    site.run(Command::Many(vec![
        put("user", viewer),
        put("user", json!({"name": "ci"})),
        put("settings", json!({})),
        user("new"),
        user("eve"),
    ]));
    let is_admin = |name| {
        Permissions::of_user(&site.state, name)
            .unwrap()
            .is_administrator()
    };
    assert_eq!(
        ["admin", "new", "eve", "ci"].map(is_admin),
        [true, true, false, false]
    );
}

#[test]
fn the_last_administrator_stays() {
    let mut site = racks();
    site.run(put("user", json!({"name": "robot", "roles": ["admin"]})));
    for fields in [
        json!({"roles": []}),
        json!({"disabled": true}),
        json!({"password_hash": ""}),
    ] {
        let refused = site
            .try_run(change(&site, "user", "admin", fields))
            .unwrap_err();
        assert!(
            refused.to_string().contains("last administrator"),
            "{refused}"
        );
    }
    let other = put(
        "user",
        json!({"name": "eve", "password_hash": "x", "roles": ["admin"]}),
    );
    site.run(Command::Many(vec![
        change(&site, "user", "admin", json!({"disabled": true})),
        other,
    ]));
    assert!(site.try_run(delete("user", "eve")).is_err());
}

#[test]
fn a_write_that_was_on_its_way_ends_with_its_token() {
    let mut site = racks();
    eve(&mut site, "admin *");
    let token = token(1, "eve");
    let mut late = entry(site.state.time(), delete("machine", "m1"));
    late.proposals[0].actor = Actor("eve".to_owned());
    late.proposals[0].origin = Some(Box::new(Origin {
        proof: Proof::Token,
        token: Some(token.id()),
        ..Origin::default()
    }));
    let result = |site: &ModelSite| {
        site.state
            .clone()
            .apply(Revision::new(999, 0), &late)
            .remove(0)
            .0
            .result
    };
    site.run(Command::AddToken(token.clone()));
    assert!(result(&site).is_ok());
    site.run(Command::RevokeToken { hash: token.hash });
    assert_eq!(result(&site), Err(Rejection::Revoked));
}

#[test]
fn nobody_signs_on_under_the_name_of_another() {
    let mut site = racks();
    site.run(put(
        "provider",
        json!({"name": "p", "issuer": "i", "client_id": "c"}),
    ));
    let sign_on = |subject: &str, name| Command::SignOn {
        identity: Identity {
            issuer: "i".to_owned(),
            subject: subject.to_owned(),
            groups: vec!["admin".to_owned()],
            changed_secs: None,
        },
        token: Token {
            session: Some(SignOnSession::Provider { id: None }),
            ..token(1, name)
        },
    };
    site.run(sign_on("1", "sso:admin"));
    assert!(
        !Permissions::of_user(&site.state, "sso:admin")
            .unwrap()
            .is_administrator()
    );
    for name in ["admin", "sso:admin", "node:n1", "free"] {
        assert!(site.try_run(sign_on("2", name)).is_err(), "{name}");
    }
    for name in ["sso:bob", "node:n1", "machine:m1"] {
        assert!(
            site.try_run(put("user", json!({"name": name}))).is_err(),
            "{name}"
        );
    }
    site.run(delete("provider", "p"));
    assert_eq!(site.state.tokens().count(), 0);
}

#[test]
fn a_put_without_roles_keeps_the_fields_that_go_with_them() {
    let mut site = racks();
    site.run(put(
        "settings",
        json!({"default_roles": [], "site_names": ["a"], "journal": {"audit_days": 2000}}),
    ));
    site.run(put("user", json!({"name": "eve", "disabled": true})));
    let kept = |site: &ModelSite| {
        (
            site.state.settings().journal.audit_days,
            site.state.user("eve").unwrap().disabled,
        )
    };
    site.run(Command::Many(vec![
        put("settings", json!({"lease_secs": 60})),
        put("user", json!({"name": "eve"})),
    ]));
    assert_eq!(kept(&site), (2000, true));
    site.run(Command::Many(vec![
        put("settings", json!({"default_roles": []})),
        put("user", json!({"name": "eve", "roles": []})),
    ]));
    assert_eq!(kept(&site), (366, false));
}
