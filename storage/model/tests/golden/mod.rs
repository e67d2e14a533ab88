//! Frozen samples of the stored form, one entry for each command. Released versions wrote and read
//! them: they never change.

mod samples;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use muster_model::command::PutMode;
use muster_model::{
    Actor, Command, CommandEntry, Object, Proposal, Remember, RequestId, Revision, Sha256, State,
    Timestamp, schema,
};
use samples::{MACHINE, client, samples};
use serde_json::json;
use uuid::Uuid;

/// Commands of later schemas have their samples in `names`.
fn name_of(command: &Command) -> &'static str {
    match command {
        Command::Found(_) => "found",
        Command::Refound(_) => "refound",
        Command::Put { .. } => "put",
        Command::Delete { .. } => "delete",
        Command::Expect { .. } => "expect",
        Command::Many(_) => "many",
        Command::Bind(_) => "bind",
        Command::Release { .. } => "release",
        Command::Decline { .. } => "decline",
        Command::Expire => "expire",
        Command::Reclaim { .. } => "reclaim",
        Command::CorrectTime { .. } => "correct_time",
        Command::Quarantine { .. } => "quarantine",
        Command::EndLease { .. } => "end_lease",
        Command::AddMember { .. } => "add_member",
        Command::UpdateMember(_) => "update_member",
        Command::RemoveMember { .. } => "remove_member",
        Command::RaiseSchema { .. } => "raise_schema",
        Command::AddJoinToken(_) => "add_join_token",
        Command::RevokeJoinTokens => "revoke_join_tokens",
        Command::AddToken(_) => "add_token",
        Command::RevokeTokens { .. } => "revoke_tokens",
        Command::AddKey(_) => "add_key",
        Command::DropKeys { .. } => "drop_keys",
        Command::Alert(_) => "alert",
        Command::Report { .. } => "report",
        Command::OrderInstall { .. } => "order_install",
        Command::OpenAttempt { .. } => "open_attempt",
        Command::CancelInstall { .. } => "cancel_install",
        Command::LockMachine { .. } => "lock_machine",
        Command::UnlockMachine { .. } => "unlock_machine",
        Command::Saw { .. } => "saw",
        Command::BootStalled { .. } => "boot_stalled",
        _ => "of a later schema",
    }
}

const COMMANDS: usize = 33;

fn entries() -> Vec<(&'static str, CommandEntry)> {
    samples()
        .into_iter()
        .zip(1u64..)
        .map(|((name, command), number)| {
            assert_eq!(name, name_of(&command));
            let proposal = Proposal {
                remember: remember(name),
                ..Proposal::new(
                    RequestId(Uuid::from_u128(u128::from(number))),
                    Actor("admin".into()),
                    command,
                )
            };
            let entry = CommandEntry {
                at: Timestamp(1_800_000_000_000 + number * 1000),
                proposals: vec![proposal],
            };
            (name, entry)
        })
        .collect()
}

/// One sample of each way to be remembered.
fn remember(name: &str) -> Option<Remember> {
    match name {
        "add_join_token" => Some(Remember::Retry { since: Revision(0) }),
        "delete" => Some(Remember::Key {
            asked: Sha256([9; 32]),
        }),
        _ => None,
    }
}

fn frozen(file: &str) -> String {
    let path = Path::new("golden").join(file);
    std::fs::read_to_string(&path).expect("read the sample")
}

#[test]
fn every_command_has_a_frozen_entry() {
    let mut now = String::new();
    for (name, entry) in entries() {
        let bytes = schema::encode_entry(&entry).expect("encode");
        writeln!(now, "{name} {}", hex::encode(bytes)).expect("write to a string");
    }
    let names: BTreeSet<&str> = samples().iter().map(|(name, _)| *name).collect();
    assert_eq!(names.len(), COMMANDS, "a command has no sample");

    let frozen = frozen("schema-1-entries.txt");
    assert_eq!(frozen, now, "the stored form of entries changed");
    for (line, (_, entry)) in frozen.lines().zip(entries()) {
        let bytes = hex::decode(line.split(' ').nth(1).expect("two words")).expect("hex");
        assert_eq!(schema::decode_entry(&bytes).expect("decode"), entry);
    }
}

#[test]
fn what_schema_2_has_more_has_frozen_entries() {
    let machine = json!({
        "uuid": MACHINE, "name": "m1", "macs": ["52:54:00:00:00:50"], "labels": {"rack": "r12"},
    });
    let put = Command::Put {
        object: Object::Machine(serde_json::from_value(machine).expect("a machine")),
        mode: PutMode::Apply,
    };
    let label = Command::LabelMachine {
        machine: MACHINE,
        set: BTreeMap::from([("u".to_owned(), "7".to_owned())]),
        remove: BTreeSet::from(["rack".to_owned()]),
    };
    let release = Command::Release {
        client: Box::new(client()),
        address: [10, 77, 0, 100].into(),
        sent: Some(Timestamp(1_800_000_000_000)),
    };
    let samples = [put, label, release].map(|command| {
        let proposal = Proposal::new(RequestId(Uuid::nil()), Actor("test".into()), command);
        let entry = CommandEntry {
            at: Timestamp(1_800_000_000_000),
            proposals: vec![proposal],
        };
        (
            hex::encode(schema::encode_entry(&entry).expect("encode")),
            entry,
        )
    });
    let now: Vec<&str> = samples.iter().map(|(bytes, _)| &**bytes).collect();
    let frozen = frozen("schema-2-entries.txt");
    let frozen: Vec<&str> = frozen.lines().collect();
    assert_eq!(frozen, now, "the stored form of entries changed");
    for (line, (_, entry)) in frozen.iter().zip(&samples) {
        let bytes = hex::decode(line).expect("hex");
        assert_eq!(schema::decode_entry(&bytes).expect("decode"), *entry);
    }
}

#[test]
fn frozen_rows_keep_their_bytes_and_their_digest() {
    let frozen = frozen("schema-1-rows.txt");
    let (rows, digest) = frozen.split_once("digest ").expect("a digest");
    let disk = BTreeMap::from_iter(rows.lines().map(|line| {
        let (key, value) = line.split_once(' ').expect("a key and a value");
        (
            hex::decode(key).expect("hex"),
            hex::decode(value).expect("hex"),
        )
    }));

    let state = State::load(disk.clone()).expect("load");

    assert_eq!(state.digest().to_string(), digest.trim());
    let rows = state.rows().expect("rows").into_iter();
    let written = BTreeMap::from_iter(rows.filter_map(|write| Some((write.key, write.value?))));
    assert_eq!(written, disk);
}

#[test]
fn newer_and_damaged_bytes_are_refused() {
    let (_, entry) = entries().remove(0);
    let good = schema::encode_entry(&entry).expect("encode");
    let newer = [&[0, 99], &good[2..]].concat();
    let error = schema::decode_entry(&newer).expect_err("newer");
    assert!(
        error.to_string().contains("start a newer muster"),
        "{error}"
    );
    for cut in [0, 1, 2, 3, good.len() / 2, good.len() - 1] {
        schema::decode_entry(&good[..cut]).expect_err("cut short");
    }
}
