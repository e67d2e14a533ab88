//! What is remembered of applies, and what a machine takes with it that is deleted.

use muster_model::command::PutMode;
use muster_model::{AppliedField, AppliedFields, Object, ObjectKind};
use muster_model::{Command, Rejection, Revision, State};
use serde_json::{Value, json};

use crate::site::{ModelSite, member};

fn object(value: Value) -> Object {
    serde_json::from_value(value).expect("an object")
}

fn machine(bootenv: &str) -> Object {
    object(json!({"machine": {"name": "m1", "macs": ["52:54:00:00:00:50"], "bootenv": bootenv}}))
}

fn apply(object: Object, read: Revision, digest: u64) -> Command {
    let field = AppliedField::Value(digest);
    Command::Apply {
        object,
        read,
        digested_by: 1,
        file: None,
        fields: AppliedFields::from_iter([("bootenv".to_owned(), field)]),
        bootenv: None,
        set: Default::default(),
    }
}

fn put(object: Object) -> Command {
    let mode = PutMode::Apply;
    Command::Put { object, mode }
}

fn delete(kind: ObjectKind, key: &str) -> Command {
    let key = key.to_owned();
    Command::Delete { kind, key }
}

fn revision(site: &ModelSite) -> Revision {
    let record = site.state.object(ObjectKind::Machine, "m1");
    record.map_or_else(Revision::default, |record| record.revision)
}

fn fields(site: &ModelSite) -> Option<AppliedFields> {
    let applied = site
        .state
        .applied(ObjectKind::Machine, "m1", &Default::default())?;
    Some(applied.fields.clone())
}

#[test]
fn what_was_applied_is_remembered_as_long_as_the_object_is_there() {
    let mut site = ModelSite::new();
    site.run(apply(machine("local"), Revision(0), 1));
    let first = revision(&site);
    let remembered = fields(&site);
    assert!(remembered.is_some());
    // What the file says may change where the object does not.
    site.run(apply(machine("local"), first, 2));
    assert_eq!(revision(&site), first);
    assert_ne!(fields(&site), remembered);
    // Others write beside it.
    site.run(put(machine("rescue")));
    let stale = site.try_run(apply(machine("local"), first, 3));
    assert!(matches!(stale, Err(Rejection::Stale { .. })), "{stale:?}");
    assert_ne!(fields(&site), None);

    let rows = site.state.rows().expect("its rows").into_iter();
    let rows = rows.filter_map(|row| Some((row.key, row.value?)));
    let loaded = State::load(rows).expect("loaded");
    assert_eq!(loaded.digest(), site.state.digest());
    assert_eq!(
        loaded.applied(ObjectKind::Machine, "m1", &Default::default()),
        site.state
            .applied(ObjectKind::Machine, "m1", &Default::default())
    );
    site.run(delete(ObjectKind::Machine, "m1"));
    assert_eq!(fields(&site), None);
}

#[test]
fn the_names_in_a_value_are_forgotten_when_its_param_becomes_a_secret() {
    let mut site = ModelSite::new();
    let params = |names: Value| serde_json::from_value(json!({"params": names})).expect("fields");
    site.run(Command::Apply {
        object: machine("local"),
        read: Revision(0),
        digested_by: 1,
        file: None,
        fields: params(json!({"tokens": {"tok_live_1": 7}, "net": {"dns": 8}})),
        bootenv: None,
        set: Default::default(),
    });
    let param =
        |name: &str, secure: bool| put(object(json!({"param": {"name": name, "secure": secure}})));
    site.run(param("net", false));
    site.run(param("tokens", true));
    // That the file named it is known still: it is taken back when the file no longer does.
    let expected = params(json!({"tokens": {}, "net": {"dns": 8}}));
    assert_eq!(fields(&site), Some(expected));
}

#[test]
fn an_apply_ends_no_install_that_was_ordered_a_moment_ago() {
    let (read, refused) = apply_after_order(ModelSite::founded(member(1, 9), 1000));
    assert_eq!(refused, Rejection::Stale { current: read });
    let (_, refused) = apply_after_order(ModelSite::new());
    assert!(
        refused.to_string().contains("muster machines cancel m1"),
        "{refused}"
    );
}

/// The revision that the apply has read, and its refusal.
fn apply_after_order(mut site: ModelSite) -> (Revision, Rejection) {
    site.run(put(object(
        json!({"bootenv": {"name": "debian", "installs": true}}),
    )));
    site.run(put(machine("debian")));
    let read = revision(&site);
    let uuid = site.state.machine("m1").expect("it is there").uuid;
    site.run(Command::OrderInstall {
        machine: uuid,
        bootenv: "debian".to_owned(),
        attempts: None,
    });
    // Its bootenv was the installer already: the order left no trace in the machine itself.
    assert_eq!(revision(&site), read);
    let refused = site.try_run(apply(machine("local"), read, 1));
    assert!(site.state.active_install(uuid).is_some());
    (read, refused.expect_err("refused"))
}

#[test]
fn a_machine_stays_while_an_address_is_reserved_for_it() {
    let mut site = ModelSite::new();
    site.run(put(machine("local")));
    let uuid = site.state.machine("m1").expect("it is there").uuid;
    let addresses = ["10.77.0.50", "10.77.0.51"];
    for address in addresses {
        let reservation = json!({"reservation": {"address": address, "machine": uuid}});
        site.run(put(object(reservation)));
    }
    let deleted = site.try_run(delete(ObjectKind::Machine, "m1"));
    let Err(Rejection::InUse { by, .. }) = deleted else {
        panic!("{deleted:?}");
    };
    for address in addresses {
        let command = format!("`muster reservations delete {address}`");
        assert!(by.contains(&command), "{by}");
    }
    let mut all = addresses
        .map(|address| delete(ObjectKind::Reservation, address))
        .to_vec();
    all.push(delete(ObjectKind::Machine, "m1"));
    site.run(Command::Many(all));
}
