//! A long log in which claims, permissions and the new steps come upon all that schema 5 has. The same for the same seed, in
//! every version.

use serde_json::{Value, json};

use super::jobs::{delegate_appears, delegate_starts, delete_job, with_clean_up};
use super::{claims, permissions};
use crate::rules::cases::{RuleCase, delete};
use crate::rules::chance::Chance;
use crate::rules::schema_5::chance::{WORKFLOWS, add_some, step};
use crate::rules::schema_5::jobs::{order, steer};
use crate::rules::schema_5::{MACHINES, SceneLog, agents, founded, with};

/// So many writes.
pub fn mixed(seed: u64, length: usize) -> Vec<RuleCase> {
    let (mut log, chance) = (founded(), &mut Chance(seed));
    claims::lab(&mut log);
    log.send([
        permissions::team(&["read", "run"]),
        permissions::user("ann", "admin"),
    ]);
    log.send([2, 1, 0].map(|level| workflow(chance, level)));
    while log.0.len() < length {
        let number = chance.of(&MACHINES);
        match chance.below(20) {
            0..6 => add_some(&mut log, chance),
            6..12 => log.send(MACHINES.into_iter().flat_map(|each| agent(chance, each))),
            12..18 => person(&mut log, chance),
            18 => log.send([pool(chance, number)]),
            _ => log.send([permission(chance, number)]),
        }
    }
    log.0
}

fn workflow(chance: &mut Chance, level: usize) -> Value {
    let counts = [1 + chance.below(3), chance.below(3)];
    let [steps, always] = counts.map(|count| (0..count).map(|_| new_step(chance, level)).collect());
    with_clean_up(WORKFLOWS[level], steps, always)
}

fn new_step(chance: &mut Chance, level: usize) -> Value {
    let conditions = [
        "job.failed",
        "outputs.spare is defined",
        "machine.name != 'm1'",
    ];
    let more = match chance.below(8) {
        0 | 1 => json!({"when": chance.of(&conditions)}),
        2 => return json!({"task": "hello", "delegate_to": chance.of(&["m4", "role=db", "role"])}),
        3 => json!({"on": "role!=db", "at_once": "all"}),
        4..7 => return json!({"task": "hello"}),
        _ => json!({}),
    };
    with(step(chance, level), more)
}

/// Without a delegate, these are the calls of the machine's own agent.
fn agent(chance: &mut Chance, number: u8) -> Vec<Value> {
    let ending = match chance.below(10) {
        0 => agents::report(number, json!({"sequel": null})),
        1..3 => delegate_appears(number),
        _ => agents::report(number, json!({"outputs": {"spare": {"plain": "sdb"}}})),
    };
    vec![delegate_starts(number), ending]
}

fn person(log: &mut SceneLog, chance: &mut Chance) {
    let how = json!({"at_once": chance.of(&[None, Some(2)]), "tolerate": chance.below(2)});
    let machines = &MACHINES[chance.below(3) as usize..];
    let level = chance.below(3) as usize;
    let commands = match chance.below(12) {
        // Without the cancels, one job that is stuck would keep all others from its machines.
        0..4 => vec![
            steer("cancel", &[]),
            steer("cancel", &[]),
            order(WORKFLOWS[level], machines, how),
        ],
        4 => vec![workflow(chance, level)],
        5..9 => vec![steer(
            chance.of(&["retry", "skip", "approve", "resume", "cancel"]),
            &[],
        )],
        9 => vec![delete_job()],
        // A release ends the agent, and no job takes a machine without one.
        _ => MACHINES
            .into_iter()
            .flat_map(|each| [agents::invite(each, each), agents::accept(each, each)])
            .collect(),
    };
    let user = chance.of(&["admin", "admin", "ann"]);
    for command in commands {
        log.by(user, command);
    }
}

fn pool(chance: &mut Chance, number: u8) -> Value {
    let holder = chance.of(&["a", "b"]);
    let how = json!({"spread": chance.of(&[None, Some("role")]), "power": chance.below(4) == 0});
    match chance.below(10) {
        0..4 => claims::claim(holder, 1 + chance.below(2), how),
        4 => claims::release(Some(holder), &[]),
        5 | 6 => claims::release(None, &[number]),
        7 => claims::withdraw(&[number]),
        8 => claims::offer("lab", &[number]),
        _ => claims::pool("lab", chance.of(&["clean", "w3"])),
    }
}

fn permission(chance: &mut Chance, number: u8) -> Value {
    match chance.below(6) {
        0 => delete("user", "ann"),
        1 | 2 => permissions::label(number, chance.of(&["web", "db"])),
        _ => permissions::user("ann", chance.of(&["admin", "admin", "team"])),
    }
}
