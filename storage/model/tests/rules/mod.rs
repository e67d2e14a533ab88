//! Up to the schema of a released version, the rules are those of that version. In a cluster that is being upgraded
//! two versions apply the same log, and a node whose state differs takes itself out of service.
//!
//! `VERSION.txt` is what the version itself made of some logs. The first log stands there whole, each entry with its
//! result. Of the others there are only results. To record a version, add its logs here, copy `tests` into a checkout
//! of it, and run its test there with `RECORD=VERSION`.

mod cases;
pub mod chance;
mod schema_4;
mod schema_5;
mod schema_6;
mod schema_7;
mod schema_8;

use std::fmt::Write as _;

use cases::Case;
use muster_model::state::Budget;
use muster_model::{Actor, Entry, Proposal, RequestId, Revision, Sha256, State, Timestamp, schema};
use serde_json::{Value, from_value, json};
use uuid::Uuid;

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

/// Applies a log to an empty state, and shows each entry with its number and its result.
fn run(cases: Vec<Case>, mut show: impl FnMut(usize, &Entry, String)) -> State {
    let (mut state, mut at) = (State::default(), BEGIN);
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
        let entry = Entry { at, proposals };
        let result = apply(&mut state, &entry);
        show(number, &entry, result);
    }
    state
}

/// The result of every so many entries of a log, and of its last one.
fn results(cases: Vec<Case>, stride: usize) -> String {
    results_and_state(cases, stride).0
}

/// The same, and what the log has spent of each budget. No row says that, but it decides when a write is refused.
fn results_with_costs(cases: Vec<Case>, stride: usize) -> String {
    let (told, state) = results_and_state(cases, stride);
    told + &for_each_budget("spent", |budget| state.spent(budget))
}

/// A line with a number for each budget of schemas 6 to 8.
fn for_each_budget(title: &str, number: impl Fn(Budget) -> u64) -> String {
    let numbers = schema_6::BUDGETS.map(|budget| number(budget).to_string());
    format!("{title} {}\n", numbers.join(" "))
}

fn results_and_state(cases: Vec<Case>, stride: usize) -> (String, State) {
    let (mut told, last) = (String::new(), cases.len());
    let state = run(cases, |number, _, result| {
        if number % stride == 0 || number == last {
            writeln!(told, "{number} {result}").unwrap();
        }
    });
    (told, state)
}

/// Compares with the record of a version: its whole log, which ends in its schema, and the results of other logs.
fn check(version: &str, schema: u16, whole: fn() -> Vec<Case>, results: &str) {
    let path = format!("rules/{version}.txt");
    if crate::is_recorded_now(version) {
        let mut told = String::new();
        run(whole(), |_, entry, result| {
            let bytes = schema::encode_entry(entry).unwrap();
            writeln!(told, "{} {result}", hex::encode(bytes)).unwrap();
        });
        std::fs::write(&path, told + "\n" + results).unwrap();
    }
    let recorded = std::fs::read_to_string(path).expect("the record");
    let (log, recorded_results) = recorded.split_once("\n\n").expect("two parts");
    let mut state = State::default();
    for (line, number) in log.lines().zip(1..) {
        let (bytes, expected) = line.split_once(' ').expect("an entry and its result");
        let entry = schema::decode_entry(&hex::decode(bytes).unwrap()).expect("an entry");
        let command = &entry.proposals[0].command;
        let result = apply(&mut state, &entry);
        assert_eq!(result, expected, "line {number}: {command:?}");
    }
    assert_eq!(state.schema(), schema);
    let rows = state.rows().unwrap().into_iter();
    let loaded = State::load(rows.filter_map(|row| Some((row.key, row.value?))));
    assert_eq!(loaded.unwrap().digest(), state.digest());

    assert_eq!(results.lines().count(), recorded_results.lines().count());
    let first = log.lines().count() + 2;
    for ((now, before), number) in results.lines().zip(recorded_results.lines()).zip(first..) {
        assert_eq!(now, before, "line {number} of {version}.txt");
    }
}

/// The same log in a cluster that was founded with a later schema.
fn founded_with(schema: u16, mut cases: Vec<Case>) -> Vec<Case> {
    for Case { command, .. } in &mut cases {
        for place in ["/found/member/max_schema", "/add_member/member/max_schema"] {
            if let Some(supported) = command.pointer_mut(place) {
                *supported = schema.into();
            }
        }
    }
    cases
}

/// The same log without the templates that fill the history. They take minutes in a build that is not optimised.
fn with_small_templates(mut cases: Vec<Case>) -> Vec<Case> {
    for Case { command, .. } in &mut cases {
        if let Some(contents) = command.pointer_mut("/put/object/template/contents") {
            *contents = "small".into();
        }
    }
    cases
}

#[test]
fn up_to_schema_2_every_rule_is_that_of_0_2_0() {
    check(
        "0.2.0",
        2,
        cases::cases,
        &results(chance::log(2, 6000), STRIDE),
    );
}

#[test]
#[ignore = "slow"]
fn up_to_schema_4_every_rule_is_that_of_0_3_0() {
    let mut told = String::new();
    for schema in [3, 4] {
        told += &results(founded_with(schema, cases::cases()), 10);
        let log = schema_4::mixed(chance::log(schema.into(), 3000));
        told += &results(founded_with(schema, log), STRIDE);
    }
    check("0.3.0", 4, schema_4::upgrade, &told);
}

#[test]
fn up_to_schema_5_every_rule_is_that_of_0_4_0() {
    let mut told = results(founded_with(5, cases::cases()), 10);
    let log = schema_4::mixed(with_small_templates(chance::log(5, 1100)));
    told += &results(founded_with(5, log), STRIDE);
    for scene in schema_5::scenes() {
        told += &results(scene, 1);
    }
    for seed in [1, 2] {
        told += &results(schema_5::mixed(seed, 800), STRIDE);
    }
    check("0.4.0", 5, schema_5::upgrade, &told);
}

#[test]
fn up_to_schema_6_every_rule_is_that_of_0_5_0() {
    let mut told = for_each_budget("sizes", Budget::size);
    told += &results_with_costs(founded_with(6, cases::cases()), 10);
    let log = schema_4::mixed(with_small_templates(chance::log(6, 1100)));
    told += &results_with_costs(founded_with(6, log), STRIDE);
    for scene in schema_6::scenes_of_schema_5() {
        told += &results_with_costs(scene, 10);
    }
    for scene in schema_6::scenes() {
        told += &results_with_costs(scene, 1);
    }
    told += &results_with_costs(schema_6::many_strangers(), STRIDE);
    for seed in [1, 2, 3] {
        told += &results_with_costs(schema_6::mixed(seed, 1500), STRIDE);
    }
    check("0.5.0", 6, schema_6::upgrade, &told);
}

#[test]
fn up_to_schema_7_every_rule_is_that_of_0_6_0() {
    let mut told = for_each_budget("sizes", Budget::size);
    told += &results_with_costs(founded_with(7, cases::cases()), 10);
    let log = schema_4::mixed(with_small_templates(chance::log(7, 1100)));
    told += &results_with_costs(founded_with(7, log), STRIDE);
    for scene in schema_7::older_scenes() {
        told += &results_with_costs(scene, 10);
    }
    for scene in schema_7::scenes() {
        told += &results_with_costs(scene, 1);
    }
    for seed in [4, 5, 6] {
        told += &results_with_costs(schema_7::mixed(seed, 1200), STRIDE);
    }
    check("0.6.0", 7, schema_7::upgrade, &told);
}

#[test]
fn up_to_schema_8_every_rule_is_that_of_0_7_0() {
    let mut told = for_each_budget("sizes", Budget::size);
    told += &results_with_costs(founded_with(8, cases::cases()), 10);
    let log = schema_4::mixed(with_small_templates(chance::log(8, 1100)));
    told += &results_with_costs(founded_with(8, log), STRIDE);
    for scene in schema_8::older_scenes() {
        told += &results_with_costs(scene, 10);
    }
    for scene in schema_8::scenes() {
        told += &results_with_costs(scene, 1);
    }
    for seed in [7, 8, 9] {
        told += &results_with_costs(schema_8::mixed(seed, 1200), STRIDE);
    }
    check("0.7.0", 8, schema_8::upgrade, &told);
}
