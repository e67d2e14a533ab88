//! A long log in which purposes, expiries and changes through BMCs come upon all that schema 6 has. The same for the
//! same seed, in every version.

use serde_json::{Value, json};

use super::{bmc, claims, jobs, machines, uses};
use crate::rules::cases::RuleCase;
use crate::rules::chance::Chance;
use crate::rules::schema_5::{HOUR, MACHINES, SceneLog, founded, power};
use crate::rules::schema_6;

/// So many writes of schema 6, with those of schema 7 between them.
pub fn mixed(seed: u64, length: usize) -> Vec<RuleCase> {
    let chance = &mut Chance(seed);
    let mut older = schema_6::mixed(seed, length).into_iter();
    let mut log = SceneLog(older.by_ref().take(founded().0.len()).collect());
    log.send([uses::purpose()]);
    for case in older {
        log.0.push(case);
        match chance.below(20) {
            0..3 => log.send(commands(chance)),
            3 => {
                for command in commands(chance) {
                    log.overriding(&MACHINES, command);
                }
            }
            _ => {}
        }
    }
    log.0
}

fn commands(chance: &mut Chance) -> Vec<Value> {
    let (number, holder) = (chance.of(&MACHINES), chance.of(&["a", "b"]));
    let command = match chance.below(16) {
        0 => uses::protect(chance.below(3) == 0),
        1 => uses::mark(number),
        2 | 3 => machines::edit(number, json!({})),
        4 => claims::extend(holder, chance.of(&[None, Some(600), Some(600)])),
        5 | 6 => claims::expire(holder, chance.of(&[1, HOUR, HOUR])),
        7 => claims::transfer(holder, chance.of(&["admin", "ann"])),
        8 => jobs::exec(number),
        9 => return jobs::declines(number).into(),
        10 => return vec![bmc::update(number, "k"), power::take(number, "flash")],
        11 => bmc::change(
            number,
            chance.of(&[json!({"bios": {"Sriov": true}}), json!("virtual_media")]),
        ),
        12 => bmc::saw_health(number, chance.of(&["ok", "warning", "critical"])),
        13 => machines::forget_marks("n*", None),
        // Otherwise updates would soon keep all machines from jobs and claims.
        _ => return MACHINES.map(bmc::confirm_flash_ended).into(),
    };
    vec![command]
}
