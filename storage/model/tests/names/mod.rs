//! What is stored is told by its names: those that a released version wrote stay, and what is new needs a newer
//! schema by itself.

mod unknown;
mod used;
mod walk;

use std::fmt::Write as _;

use muster_model::journal::JournalEntry;
use muster_model::state::StateRow;
use muster_model::{Command, CommandEntry, Timestamp, schema};
use serde::Serialize;
use serde::de::DeserializeOwned;
use used::{Used, used_in};
use walk::{TypeNames, names_in};

/// As in `src/schema/names`: a type or a variant, and what is in it.
const RELEASED: [&str; 9] = [
    include_str!("../../src/schema/names/1.txt"),
    include_str!("../../src/schema/names/2.txt"),
    include_str!("../../src/schema/names/3.txt"),
    include_str!("../../src/schema/names/4.txt"),
    include_str!("../../src/schema/names/5.txt"),
    include_str!("../../src/schema/names/6.txt"),
    include_str!("../../src/schema/names/7.txt"),
    include_str!("../../src/schema/names/8.txt"),
    include_str!("../../src/schema/names/9.txt"),
];

/// Everything that an entry or a row can hold.
fn stored() -> TypeNames {
    let mut names = names_in::<CommandEntry>();
    names.extend(names_in::<StateRow>());
    names.extend(names_in::<JournalEntry>());
    names
}

/// Names that no released version knows, by what they are in.
fn new() -> TypeNames {
    let mut new = stored();
    for line in RELEASED.iter().flat_map(|list| list.lines()) {
        // A type without members is never read by its name. Only the samples show that it is listed.
        let Some((of, names)) = line.split_once(' ') else {
            continue;
        };
        for name in names.split(' ') {
            let known = new.get_mut(of).expect(of);
            let place = known.iter().position(|known| *known == name);
            known.remove(place.unwrap_or_else(|| panic!("{of}.{name} is read no more")));
        }
    }
    new.retain(|_, names| !names.is_empty());
    new
}

/// When a version is released, the list that this prints becomes `src/schema/names/N.txt`.
#[test]
fn names_that_a_released_version_wrote_are_read() {
    println!("new in schema {}:", schema::CURRENT);
    for (of, names) in new() {
        println!("{of} {}", names.join(" "));
    }
}

/// The names in a command or row of this schema, if it is read as it was stored.
fn kept<T: DeserializeOwned + Serialize + PartialEq>(sample: &str, schema: u16) -> Option<Used> {
    let value: T = serde_json::from_str(sample).ok()?;
    let stored = rmp_serde::to_vec_named(&value).expect("encode");
    let read: T = rmp_serde::from_slice(&stored).expect("decode");
    (read == value && schema::needs(&value) == schema).then(|| used_in(&value))
}

#[test]
fn what_is_new_has_a_sample() {
    let samples = include_str!("new.jsonl").lines().flat_map(|sample| {
        let used = kept::<Command>(sample, schema::CURRENT)
            .or_else(|| kept::<StateRow>(sample, schema::CURRENT))
            .or_else(|| kept::<CommandEntry>(sample, schema::CURRENT))
            .or_else(|| kept::<JournalEntry>(sample, schema::CURRENT));
        used.unwrap_or_else(|| panic!("no command or row that is new: {sample}"))
    });
    let samples: Used = samples.collect();
    for (of, names) in new() {
        for name in names {
            assert!(
                samples.contains(&(of.clone(), name)),
                "`{name}` of {of} is new: add a line with it, a command or a row, to \
                 storage/model/tests/names/new.jsonl"
            );
        }
    }
}

/// The samples of each released schema. Schemas 1 and 2 have theirs in `golden`.
const SAMPLES: [(u16, &str); 7] = [
    (3, include_str!("3.jsonl")),
    (4, include_str!("4.jsonl")),
    (5, include_str!("5.jsonl")),
    (6, include_str!("6.jsonl")),
    (7, include_str!("7.jsonl")),
    (8, include_str!("8.jsonl")),
    (9, include_str!("9.jsonl")),
];

/// Whether stored bytes are read as a sample, and the bytes that it is stored as.
fn stored_form(sample: &str, bytes: &[u8]) -> (bool, Vec<u8>) {
    let command = serde_json::from_str(sample).map(|it| crate::site::entry(Timestamp(1), it));
    if let Ok(entry) = command.or_else(|_| serde_json::from_str(sample)) {
        let is_read = schema::decode_entry(bytes).is_ok_and(|read| read == entry);
        (is_read, schema::encode_entry(&entry).unwrap())
    } else if let Ok(row) = serde_json::from_str::<StateRow>(sample) {
        let is_read =
            StateRow::decode(&row.key(0).encode(), bytes).is_ok_and(|(_, read)| read == row);
        (is_read, row.encode().unwrap())
    } else {
        let entry: JournalEntry = serde_json::from_str(sample).expect(sample);
        let is_read = JournalEntry::decode(bytes).is_ok_and(|read| read == entry);
        (is_read, entry.encode().unwrap())
    }
}

/// When a version is released, `new.jsonl` becomes `N.jsonl`. In a checkout of that version, this test with
/// `RECORD=VERSION` writes the bytes of the samples to `tests/golden`.
#[test]
fn samples_of_released_schemas_keep_their_bytes() {
    for (number, samples) in SAMPLES {
        let path = format!("golden/schema-{number}-samples.txt");
        if crate::is_recorded_now(env!("CARGO_PKG_VERSION")) {
            let mut lines = String::new();
            for sample in samples.lines() {
                writeln!(lines, "{}", hex::encode(stored_form(sample, &[]).1)).unwrap();
            }
            std::fs::write(&path, lines).unwrap();
        }
        let frozen = std::fs::read_to_string(path).unwrap();
        assert_eq!(frozen.lines().count(), samples.lines().count());
        for (sample, line) in samples.lines().zip(frozen.lines()) {
            let bytes = hex::decode(line).unwrap();
            assert!(bytes.starts_with(&number.to_be_bytes()), "{sample}");
            assert_eq!(stored_form(sample, &bytes), (true, bytes), "{sample}");
        }
    }
}
