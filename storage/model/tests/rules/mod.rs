//! At the schema of the last release, the rules are those of that release. In a cluster that is being upgraded, two
//! versions apply the same log, and a node whose state differs takes itself out of service.
//!
//! `VERSION.txt` has the results and digests that the release itself has got from these logs. To record a release, add
//! logs with its new commands, give `cases::member` its schema, copy `tests` into a checkout of it, and run this test there
//! with `RECORD=VERSION`. Then delete the record of the release before.

mod cases;
pub mod chance;
mod migrations;
mod schema_4;
mod schema_5;
mod schema_6;
mod schema_7;
mod schema_8;
mod schema_9;

use std::fmt::Write as _;

use cases::RuleCase;
use muster_model::state::Budget;
use muster_model::{Actor, CommandEntry, Proposal, RequestId, Revision, Sha256, State, Timestamp};
use serde_json::{Value, from_value, json};
use uuid::Uuid;

const RELEASE: &str = "0.8.0";

const BEGIN: Timestamp = Timestamp(1_800_000_000_000);

/// After how many entries of a long log its result is kept.
const STRIDE: usize = 100;

/// Fills in what a node takes from its state: the revision that an apply has read, the file that it seals, and blanks.
fn completed(state: &State, mut command: Value) -> Value {
    schema_5::blanks::fill(state, Uuid::nil(), &mut command);
    if let Some(apply) = command.get_mut("apply").filter(|it| it["read"].is_null()) {
        let object: muster_model::Object = from_value(apply["object"].clone()).unwrap();
        let known = state.object(object.kind(), &object.key());
        apply["read"] = known.map_or(0, |it| it.revision.0).into();
    }
    if let Some(file) = command.get_mut("seal_journal").filter(|it| it.is_string()) {
        let tail: Vec<_> = state.tail(from_value(file.clone()).unwrap(), 0).collect();
        let (Some(first), Some(last)) = (tail.first(), tail.last()) else {
            return json!("trim_journal");
        };
        let chain = Sha256::of(&last.stored.0);
        *file = json!({"stream": file, "first": first.number, "last": last.number, "first_at": first.at,
            "last_at": last.at, "chain": chain, "sha256": chain, "size": 100 * tail.len()});
    }
    command
}

/// Applies an entry. Returns what came of it, and the digest of all rows.
fn apply(state: &mut State, entry: &CommandEntry) -> String {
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

/// Applies a log to an empty state. Returns the result of every so many entries and of the last one, and what the log has
/// spent of each budget. No row says that, but it decides when a write is refused.
fn results(cases: Vec<RuleCase>, stride: usize) -> String {
    let (mut state, mut at) = (State::default(), BEGIN);
    let (mut told, last) = (String::new(), cases.len());
    for (case, number) in cases.into_iter().zip(1..) {
        at = at.plus_secs(case.after);
        let (actor, origin) = case.by.unwrap_or(("admin", Value::Null));
        let command = from_value(completed(&state, case.command));
        let proposals = vec![Proposal {
            origin: from_value(origin).unwrap(),
            if_match: case.if_match.map(Revision),
            overridden: from_value(case.overridden.into()).unwrap(),
            ..Proposal::new(
                RequestId(Uuid::from_u128(number as u128)),
                Actor(actor.into()),
                command.unwrap_or_else(|why| panic!("entry {number}: {why}")),
            )
        }];
        let result = apply(&mut state, &CommandEntry { at, proposals });
        if number % stride == 0 || number == last {
            writeln!(told, "{number} {result}").unwrap();
        }
    }
    assert_eq!(state.schema(), 9);
    let rows = state.rows().unwrap().into_iter();
    let loaded = State::load(rows.filter_map(|row| Some((row.key, row.value?))));
    assert_eq!(loaded.unwrap().digest(), state.digest());
    told + &for_each_budget("spent", |budget| state.spent(budget))
}

/// A line with a number for each budget.
fn for_each_budget(title: &str, number: impl Fn(Budget) -> u64) -> String {
    let numbers = schema_6::BUDGETS.map(|budget| number(budget).to_string());
    format!("{title} {}\n", numbers.join(" "))
}

/// The same log without the templates that fill the history. They take minutes in a build that is not optimised.
fn with_small_templates(mut cases: Vec<RuleCase>) -> Vec<RuleCase> {
    for RuleCase { command, .. } in &mut cases {
        if let Some(contents) = command.pointer_mut("/put/object/template/contents") {
            *contents = "small".into();
        }
    }
    cases
}

fn all_results() -> String {
    let mut told = for_each_budget("sizes", Budget::size);
    let tours = [
        cases::cases(),
        schema_4::tour(),
        schema_5::tour(),
        schema_6::tour(),
        schema_7::tour(),
        schema_8::tour(),
    ];
    for log in tours {
        told += &results(log, 10);
    }
    let scenes = schema_5::scenes()
        .chain(schema_6::scenes())
        .chain(schema_7::scenes())
        .chain(schema_8::scenes());
    for scene in scenes {
        let stride = if scene.len() > 5 * STRIDE { STRIDE } else { 1 };
        told += &results(scene, stride);
    }
    let long = [
        schema_4::mixed(with_small_templates(chance::log(9, 1100))),
        schema_5::mixed(1, 800),
        schema_6::many_strangers(),
        schema_6::mixed(2, 1500),
        schema_7::mixed(4, 1200),
        schema_8::mixed(7, 1200),
        schema_9::mixed(8, 1200),
        schema_9::mixed(9, 1200),
    ];
    for log in long {
        told += &results(log, STRIDE);
    }
    told
}

#[test]
fn every_rule_is_that_of_the_last_release() {
    let (path, results) = (format!("rules/{RELEASE}.txt"), all_results());
    if crate::is_recorded_now(RELEASE) {
        std::fs::write(&path, &results).unwrap();
    }
    let recorded = std::fs::read_to_string(&path).expect("the record");
    for ((now, before), number) in results.lines().zip(recorded.lines()).zip(1..) {
        assert_eq!(now, before, "line {number} of {path}");
    }
    assert_eq!(results.lines().count(), recorded.lines().count());
}
