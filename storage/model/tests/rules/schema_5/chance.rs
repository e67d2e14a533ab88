//! A long log in which jobs, power and discovery come upon each other. The same for the same seed, in every version.

use serde_json::{Value, json};

use super::agents::{self, Agent};
use super::{
    MACHINES, SceneLog, blanks, discovery, founded, jobs, lock, machine, network, power, unlock,
    with,
};
use crate::rules::cases::{RuleCase, bind, client, delete, put};
use crate::rules::chance::Chance;

/// Workflows that are written at random. Each can run those after it.
pub const WORKFLOWS: [&str; 3] = ["w1", "w2", "w3"];

/// So many writes.
pub fn mixed(seed: u64, length: usize) -> Vec<RuleCase> {
    let (mut log, chance) = (founded(), &mut Chance(seed));
    log.send([2, 1, 0].map(|level| workflow(chance, level)));
    while log.0.len() < length {
        add_some(&mut log, chance);
    }
    log.0
}

/// Adds a few writes that belong together, and sometimes lets time pass.
pub fn add_some(log: &mut SceneLog, chance: &mut Chance) {
    let number = chance.of(&MACHINES);
    let commands = match chance.below(20) {
        0..9 => agent(chance, number),
        9..14 => vec![person(chance, number)],
        14..17 => vec![bmc(chance, number)],
        17..19 => stranger(chance),
        _ => site(chance, number),
    };
    log.send(commands);
    match chance.below(200) {
        0 => log.skip_an_hour(),
        1..10 => log.after(chance.of(&[15, 200, 2000]), jobs::tidy()),
        _ => {}
    }
}

fn workflow(chance: &mut Chance, level: usize) -> Value {
    let steps: Vec<Value> = (0..=chance.below(3)).map(|_| step(chance, level)).collect();
    jobs::workflow(WORKFLOWS[level], json!(steps))
}

pub fn step(chance: &mut Chance, level: usize) -> Value {
    let work = match (chance.below(12), WORKFLOWS.get(level + 1)) {
        (0..4, Some(inner)) => json!({"workflow": inner}),
        (4, _) => json!({"reboot": true}),
        (5, _) => json!({"approve": "Well?"}),
        (6, _) => json!({"power": chance.of(&["on", "cycle"])}),
        (7, _) => json!({"boot": chance.of(&["live", "local"])}),
        (8, _) => json!({"install": "deb"}),
        _ => json!({"task": chance.of(&["hello", "patch", "flash", "probe"])}),
    };
    let group = match chance.below(8) {
        0 => json!({"on": {"role": chance.of(&["web", "db"])}}),
        1 => json!({"one": true}),
        2 => json!({"at_once": chance.number(1, 4)}),
        _ => json!({}),
    };
    with(work, group)
}

fn agent(chance: &mut Chance, number: u8) -> Vec<Value> {
    let all = [
        Agent::First,
        Agent::Restarted,
        Agent::Rebooted,
        Agent::InMemory,
    ];
    let (agent, secret) = (chance.of(&all), chance.number(0x10, 0x80));
    let result = json!({"sequel": chance.of(&["next", "next", "again"]), "reboot": chance.below(3) == 0,
        "outputs": {"spare": {"plain": secret.to_string()}}});
    match chance.below(14) {
        0..4 => agents::succeeds(number).into(),
        4 => agents::fails(number).into(),
        5 | 6 => agents::runs(number, result).into(),
        7 => vec![agent.starts(number)],
        8..11 => vec![agent.appears(number)],
        11 => agents::boots_live(number, secret).into(),
        12 => agents::is_installed(number, secret).into(),
        _ => vec![
            agents::invite(number, secret),
            agents::accept(number, secret),
        ],
    }
}

fn person(chance: &mut Chance, number: u8) -> Value {
    let how = json!({"at_once": chance.of(&[None, Some(2), Some(3)]), "tolerate": chance.below(2),
        "power": chance.below(3) == 0});
    let name = chance.of(&["w1", "w1", "w2", "hello"]);
    let steering = chance.of(&["retry", "skip", "approve", "resume"]);
    match chance.below(14) {
        0..4 => jobs::order(name, &MACHINES[chance.below(3) as usize..], how),
        4..9 => jobs::steer(steering, &[]),
        9 => jobs::steer(chance.of(&["retry", "skip", "cancel"]), &[number]),
        10 | 11 => jobs::steer(chance.of(&["pause", "cancel", "cancel"]), &[]),
        _ => {
            let level = chance.below(3) as usize;
            workflow(chance, level)
        }
    }
}

fn bmc(chance: &mut Chance, number: u8) -> Value {
    let step = chance.of(&["off", "on", "reset"]);
    match chance.below(12) {
        0 => power::order(number, chance.of(&["off", "cycle", "reset", "netboot"])),
        1 => power::order_in_batch(number, chance.of(&["a", "b"]), 1),
        2..4 => power::take(number, step),
        4 => power::take_as_rival(number, step),
        5..9 => power::report(number, chance.of(&["done", "done", "failed", "unknown"])),
        9 => power::saw(
            number,
            json!({"identity": power::identity(chance.of(&MACHINES))}),
        ),
        10 => power::saw(number, power::problem(chance.of(&["login", "answer"]))),
        _ => chance.of(&[power::cancel(number), power::forget(number)]),
    }
}

fn stranger(chance: &mut Chance) -> Vec<Value> {
    let number = chance.number(0x20, 0x40);
    let disk = format!("DISK{}", chance.below(40));
    let hardware = with(
        discovery::disk(&disk, json!({"blank": chance.below(4) != 0})),
        json!({"serial": format!("SERIAL{}", chance.below(40))}),
    );
    let rule = json!({"machine_name": "n{n}", "bootenv": chance.of(&[None, Some("deb")]),
        "overwrite": chance.below(2) == 0, "installs_per_hour": 2});
    match chance.below(10) {
        0..5 => vec![discovery::found(number, hardware), discovery::judge(number)],
        5 => vec![discovery::ignore(number)],
        6 => vec![discovery::forget(number)],
        7 => vec![discovery::inventory(chance.of(&MACHINES), hardware)],
        8 => vec![delete("machine", &format!("n{}", chance.number(1, 4)))],
        _ => vec![discovery::rule("all", rule)],
    }
}

fn site(chance: &mut Chance, number: u8) -> Vec<Value> {
    let address = format!("10.77.0.{}", chance.number(20, 26));
    let old_lease = network::old_lease(number, &address, chance.below(48));
    match chance.below(8) {
        0 => vec![lock(number), unlock(number)],
        1 => vec![agents::dismiss(number)],
        2 => vec![put("machine", machine(number))],
        3 => vec![json!({"set_time_back": {"to": blanks::AN_HOUR_AGO}})],
        4 => vec![network::import(&[old_lease])],
        5 => vec![network::serve_at(&[&format!("{address}/24")])],
        _ => vec![bind(&client(number), &address)],
    }
}
