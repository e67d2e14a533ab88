//! A change and its record are one step, and the chain goes on across sealed files.

use muster_model::journal::Stream::Audit;
use muster_model::journal::{Body, JournalEntry, JournalFile};
use muster_model::{Command, Sha256, State};
use serde_json::json;

use super::{change, delete, put, racks};
use crate::site::ModelSite;

fn newest(site: &ModelSite) -> JournalEntry {
    JournalEntry::decode(&site.state.tail(Audit, 0).next_back().unwrap().stored.0).unwrap()
}

/// The row of a file with the whole tail.
fn file(site: &ModelSite) -> JournalFile {
    let (first, (last, chain)) = (
        site.state.tail(Audit, 0).next().unwrap(),
        site.state.journal_head(Audit),
    );
    let (first, first_at, last_at) = (first.number, first.at, newest(site).at);
    JournalFile {
        stream: Audit,
        first,
        last,
        first_at,
        last_at,
        chain,
        sha256: chain,
        size: 1,
    }
}

#[test]
fn only_what_changed_is_recorded_and_without_secrets() {
    let mut site = racks();
    let password = change(
        &site,
        "user",
        "admin",
        json!({"password_hash": "very secret"}),
    );
    site.run(password.clone());
    let entry = newest(&site);
    assert_eq!(entry.revision, site.state.revision());
    assert!(
        matches!(&entry.body, Body::Act(act) if act.fields == ["password"] && act.actor.0 == "test")
    );
    assert!(!format!("{entry:?}").contains("very secret"));
    site.run(password);
    site.try_run(Command::Many(vec![
        delete("machine", "m1"),
        delete("machine", "m9"),
    ]))
    .unwrap_err();
    assert_eq!(newest(&site), entry);
}

#[test]
fn the_chain_outlasts_sealing_a_restart_and_trimming() {
    let mut site = racks();
    let sealed = file(&site);
    for wrong in [
        JournalFile {
            first: 2,
            ..sealed.clone()
        },
        JournalFile {
            chain: Sha256([1; 32]),
            ..sealed.clone()
        },
    ] {
        site.try_run(Command::SealJournal(wrong)).unwrap_err();
    }
    site.run(Command::SealJournal(sealed.clone()));
    assert_eq!(site.state.tail_octets(Audit), 0);
    let rows = site.state.rows().unwrap().into_iter();
    let loaded = State::load(rows.map(|row| (row.key, row.value.unwrap()))).unwrap();
    assert_eq!(loaded.digest(), site.state.digest());
    site.state = loaded;
    site.run(put("settings", json!({"journal": {"audit_entries": 2}})));
    assert_eq!(
        (newest(&site).number, newest(&site).previous.0),
        (sealed.last + 1, sealed.chain.0.to_vec())
    );
    site.run(Command::TrimJournal);
    assert_eq!(
        site.state.journal_files(Audit).count(),
        1,
        "it has one of the two newest entries"
    );
    site.run(delete("machine", "m1"));
    site.run(Command::TrimJournal);
    assert_eq!(site.state.journal_files(Audit).count(), 0);
    assert!(matches!(newest(&site).body, Body::Act(act) if act.action == "trimmed"));
}

#[test]
fn after_a_jump_of_the_time_the_files_are_kept_for_their_whole_period() {
    let mut site = racks();
    site.run(put("settings", json!({"journal": {"audit_days": 40}})));
    site.run(Command::SealJournal(file(&site)));
    site.run(delete("machine", "m1"));
    for (days, files) in [(400, 1), (25, 1), (14, 1), (2, 0)] {
        // An entry comes each second.
        site.index += days * 86_400;
        site.run(Command::TrimJournal);
        assert_eq!(
            site.state.journal_files(Audit).count(),
            files,
            "{days} days more"
        );
    }
}

#[test]
fn a_value_stays_hidden_after_its_secure_param_is_deleted() {
    let mut site = racks();
    site.run(put(
        "profile",
        json!({"name": "old", "params": {"pin": "sesame"}}),
    ));
    let old = site
        .state
        .object("profile".parse().unwrap(), "old")
        .unwrap()
        .clone();
    site.run(Command::Many(vec![
        delete("profile", "old"),
        put("param", json!({"name": "pin", "secure": true})),
    ]));
    site.run(delete("param", "pin"));
    let pin = |written| {
        let version = site
            .state
            .version_without_secrets(old.object.clone(), written);
        version.fields()["params"]["pin"].clone()
    };
    assert_eq!(pin(old.revision), "<secure>");
    assert_eq!(pin(site.state.revision()), "sesame");
}
