//! A long log in which the commands of schema 9 come upon all that schema 8 has. The same for the same seed, in every version.

use muster_model::Command;
use serde_json::Value;

use super::cases::{RuleCase, uuid};
use super::chance::Chance;
use super::schema_5::{MACHINES, SceneLog, founded};
use super::schema_8;

/// So many writes of schema 6, with those of schemas 7 to 9 between them.
pub fn mixed(seed: u64, length: usize) -> Vec<RuleCase> {
    let samples = include_str!("../names/9.jsonl").lines();
    let commands = Vec::from_iter(samples.filter(|it| serde_json::from_str::<Command>(it).is_ok()));
    let chance = &mut Chance(seed);
    let mut older = schema_8::mixed(seed, length).into_iter();
    let mut log = SceneLog(older.by_ref().take(founded().0.len()).collect());
    for case in older {
        log.0.push(case);
        if chance.below(6) == 0 {
            let command = chance
                .of(&commands)
                .replace(&uuid(1), &uuid(chance.of(&MACHINES)));
            log.send([serde_json::from_str::<Value>(&command).unwrap()]);
        }
    }
    log.0
}
