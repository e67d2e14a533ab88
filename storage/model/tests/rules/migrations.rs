//! A migration from schemas 1 to 8 gives the rows that `cluster finalize` gave in 0.8.0.
//!
//! 0.8.0 has made `migrations.txt.gz`, which never changes. It ran the scenes of this folder at each old schema, and kept
//! each state in which `RaiseSchema` wrote a new shape of row, and added the directories in
//! `node/tests/program/offered`. The first part has rows. Each line of the second is a state: its schema,
//! the SHA-256 of its rows at schema 9, and the numbers of its rows. Events and members do not count, because a
//! migration writes neither.

use std::collections::BTreeSet;
use std::fs::File;

use flate2::read::GzDecoder;
use muster_model::state::StateRow;
use muster_model::{Sha256, State};

fn checksum(state: &State) -> String {
    let mut bytes = Vec::new();
    for row in state.rows().unwrap() {
        let value = row.value.unwrap();
        let (_, decoded) = StateRow::decode(&row.key, &value).unwrap();
        if !matches!(decoded, StateRow::Event(_) | StateRow::Member(_)) {
            bytes.extend(row.key.into_iter().chain(value));
        }
    }
    Sha256::of(&bytes).to_string()
}

#[test]
fn old_rows_become_what_0_8_0_made_of_them() {
    let file = File::open("rules/migrations.txt.gz").unwrap();
    let record = std::io::read_to_string(GzDecoder::new(file)).unwrap();
    let (rows, states) = record.split_once("\n\n").unwrap();
    let rows = Vec::from_iter(rows.lines().map(|line| {
        let (key, value) = line.split_once(' ').unwrap();
        (hex::decode(key).unwrap(), hex::decode(value).unwrap())
    }));
    let mut schemas = BTreeSet::new();
    for (line, number) in states.lines().zip(1..) {
        let mut words = line.split(' ').skip(1);
        let expected = words.next().unwrap();
        let own = words.map(|place| rows[place.parse::<usize>().unwrap()].clone());
        let mut state = State::load(own).unwrap();
        schemas.insert(state.schema());

        state.migrate();

        state.take_rows().unwrap();
        assert_eq!(state.schema(), 9);
        assert_eq!(checksum(&state), expected, "state {number}");
    }
    assert!(schemas.into_iter().eq(1..=8));
}
