//! Agents crash, reboot and have twins, their messages come late or twice, and people steer in between.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::command::Steering::{Pause, Resume, Retry, Skip};
use muster_model::command::{JobCommand, StepReport};
use muster_model::state::AgentAction;
use muster_model::{NextAction, RunPhase};
use serde_json::json;

use super::{FIRST, process, site};
use crate::rules::chance::Chance;

const NAMES: [&str; 4] = ["m1", "m2", "m3", "m4"];

/// Gives how many scripts were handed out again.
fn play(seed: u64) -> usize {
    let (mut world, mut chance) = (site(4), Chance(seed));
    world.workflow(
        "w",
        json!([{"task": "once"}, {"reboot": true}, {"workflow": "twice"}]),
    );
    world.run(world.order_with("w", |it| (it.at_once, it.tolerate) = (Some(2), 1)));
    // The present agent of each machine, and the one before it, which may still call.
    let mut agents = [[FIRST; 2]; 4];
    let mut on_the_way = Vec::<JobCommand>::new();
    let (mut given, mut retries) = (BTreeMap::new(), BTreeMap::new());
    for turn in 10..400_u128 {
        let number = usize::from(chance.number(0, 4));
        let (name, [present, former]) = (NAMES[number], agents[number]);
        let (machine, place) = (world.uuid(name), (name, world.run_of(name).step));
        match chance.below(20) {
            0 => agents[number] = [process(present.boot.as_u128(), turn), present],
            1 => agents[number] = [process(turn, turn), present],
            2 => world.tidy_after(chance.of(&[1, 10, 200, 4000])),
            3..=5 => {
                let how = chance.of(&[Retry, Retry, Retry, Skip, Pause, Resume, Resume]);
                let own = [name];
                let names: &[&str] = if matches!(how, Pause | Resume) {
                    &[]
                } else {
                    &own
                };
                if world.try_run(world.steering(how, names)).is_ok() && how == Retry {
                    *retries.entry(place).or_insert(0_usize) += 1;
                }
            }
            6..=12 if !on_the_way.is_empty() => {
                let at = usize::try_from(chance.below(on_the_way.len() as u64)).unwrap();
                let command = on_the_way.swap_remove(at);
                on_the_way.extend((chance.below(4) == 0).then(|| command.clone()));
                let _ = world.try_run(command);
            }
            _ => {
                let by = chance.of(&[present, present, present, former]);
                match world.state.errand(machine, &by) {
                    AgentAction::Wait => {}
                    AgentAction::Propose(command) => on_the_way.push(*command),
                    AgentAction::Reboot => agents[number] = [process(turn, turn), present],
                    AgentAction::Script(start) => {
                        let runs = given.entry(place).or_insert_with(BTreeSet::new);
                        runs.insert((start, by.id));
                        let allowed = 1 + retries.get(&place).copied().unwrap_or(0_usize);
                        assert!(
                            runs.len() <= allowed,
                            "seed {seed}, turn {turn}: {place:?} ran as {runs:?}"
                        );
                        on_the_way.push(JobCommand::Report(Box::new(StepReport {
                            job: 1,
                            machine,
                            start,
                            sequel: (chance.below(6) > 0).then_some(NextAction::Next),
                            reboot: chance.below(4) == 0,
                            ..StepReport::default()
                        })));
                    }
                }
            }
        }
        let idle = [RunPhase::Queued, RunPhase::Done, RunPhase::Dropped];
        let placed = world
            .state
            .runs(1)
            .filter(|it| !idle.contains(&it.phase))
            .count();
        assert!(
            placed <= 2,
            "seed {seed}, turn {turn}: {placed} machines have a place"
        );
    }
    world.reload();
    given.values().filter(|runs| runs.len() > 1).count()
}

#[test]
fn no_script_runs_twice_without_a_retry_and_at_once_holds() {
    let repeated: usize = (0..40).map(play).sum();
    assert!(repeated > 0, "no seed has come to a second attempt");
}
