//! Below schema 3 the rules are those of 0.2.0: in a cluster that is being upgraded both versions apply the
//! same log, and a node whose state differs takes itself out of service.
//!
//! `0.2.0.txt` is what 0.2.0 itself made of the log. To record it anew, with more cases, copy this directory
//! into a checkout of the version and run the test there with `RECORD` set to the path of the file.

#![allow(clippy::expect_used, clippy::panic)]

mod cases;
mod chance;

use std::fmt::Write as _;

use cases::Case;
use muster_model::{Actor, Entry, Proposal, RequestId, Revision, State, Timestamp, schema};
use uuid::Uuid;

const BEGIN: Timestamp = Timestamp(1_800_000_000_000);

/// After how many entries of the long log its digest is kept.
const STRIDE: usize = 100;

fn entries(cases: Vec<Case>) -> Vec<Entry> {
    let mut at = BEGIN;
    let entries = cases.into_iter().zip(1u128..).map(|(case, number)| {
        at = at.plus_secs(case.after);
        let told = case.command.to_string();
        let command = serde_json::from_value(case.command);
        Entry {
            at,
            proposals: vec![Proposal {
                request: RequestId(Uuid::from_u128(number)),
                actor: Actor("admin".into()),
                origin: None,
                if_match: case.if_match.map(Revision),
                remember: None,
                command: command.unwrap_or_else(|why| panic!("{told}: {why}")),
            }],
        }
    });
    entries.collect()
}

/// Applies an entry; what came of it, and of everything until then.
fn apply(state: &mut State, entry: &Entry) -> String {
    let revision = Revision::new(state.revision().log_index() + 1, 0);
    let outcomes = state.apply(revision, entry);
    state.take_rows().expect("rows");
    let codes = outcomes.iter().map(|(outcome, _)| match &outcome.result {
        Ok(_) => "done",
        Err(rejection) => rejection.code(),
    });
    let codes: Vec<&str> = codes.collect();
    format!("{} {}", codes.join(","), state.digest())
}

/// What comes of the long log, from time to time.
fn long_log() -> String {
    let mut state = State::default();
    let mut told = String::new();
    for (entry, number) in entries(chance::log(2, 6000)).iter().zip(1..) {
        let result = apply(&mut state, entry);
        if number % STRIDE == 0 {
            writeln!(told, "{number} {result}").expect("write to a string");
        }
    }
    told
}

#[test]
fn below_schema_3_every_rule_is_that_of_0_2_0() {
    if let Ok(path) = std::env::var("RECORD") {
        std::fs::write(path, recorded()).expect("write the record");
        return;
    }
    let recorded = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rules/0.2.0.txt");
    let recorded = std::fs::read_to_string(recorded).expect("the record");
    let (short, long) = recorded.split_once("\n\n").expect("two logs");
    let mut state = State::default();
    for (line, number) in short.lines().zip(1..) {
        let (entry, expected) = line.split_once(' ').expect("an entry and its result");
        let entry = schema::decode_entry(&hex::decode(entry).expect("hex")).expect("an entry");
        let command = &entry.proposals[0].command;
        assert_eq!(
            apply(&mut state, &entry),
            expected,
            "line {number}: {command:?}"
        );
    }
    assert_eq!(state.schema(), 2);
    for (now, before) in long_log().lines().zip(long.lines()) {
        assert_eq!(now, before, "in the last {STRIDE} entries of the long log");
    }
}

fn recorded() -> String {
    let mut told = String::new();
    let mut state = State::default();
    for entry in entries(cases::cases()) {
        let bytes = schema::encode_entry(&entry).expect("encode");
        let result = apply(&mut state, &entry);
        writeln!(told, "{} {result}", hex::encode(bytes)).expect("write to a string");
    }
    told + "\n" + &long_log()
}
