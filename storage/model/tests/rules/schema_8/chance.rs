//! A long log in which maintenance, rebuilds, claim workflows, clean-ups and bonds come upon all that schema 7 has. The
//! same for the same seed, in every version.

use serde_json::{Value, json};

use super::{claims, machines, network, power};
use crate::rules::cases::{RuleCase, bind, client};
use crate::rules::chance::Chance;
use crate::rules::schema_5::power::{cancel, order, take};
use crate::rules::schema_5::{MACHINES, SceneLog, founded};
use crate::rules::schema_7;

/// So many writes of schema 6, with those of schemas 7 and 8 between them.
pub fn mixed(seed: u64, length: usize) -> Vec<RuleCase> {
    let chance = &mut Chance(seed);
    let mut older = schema_7::mixed(seed, length).into_iter();
    let mut log = SceneLog(older.by_ref().take(founded().0.len()).collect());
    for case in older {
        log.0.push(case);
        if chance.below(6) == 0 {
            log.send(commands(chance));
        }
    }
    log.0
}

fn commands(chance: &mut Chance) -> Vec<Value> {
    let (number, holder) = (chance.of(&MACHINES), chance.of(&["a", "b"]));
    // Seldom set, or claims would soon find no machine.
    let reason = chance.of(&[None, None, None, Some("fan")]);
    let command = match chance.below(12) {
        0 | 1 => machines::maintenance(number, reason),
        2 => machines::retirement(number, reason),
        3 | 4 => claims::rebuild(holder, number, json!({})),
        5 => claims::pool(json!({"claim_workflow": chance.of(&[None, Some("hello")])})),
        6 => return vec![order(number, "cycle"), take(number, "off"), cancel(number)],
        7 => power::take_for_cleanup(number, chance.of(&["configure", "on"])),
        8 => power::end_cleanup(number, chance.of(&[None, Some("no answer")])),
        9 => network::bonded(number),
        10 => network::with_static_address(number, &format!("10.77.0.{}", chance.number(50, 52))),
        _ => {
            let nic = chance.of(&[number, network::second_nic(number)]);
            bind(&client(nic), &format!("10.77.0.{}", chance.number(50, 52)))
        }
    };
    vec![command]
}
