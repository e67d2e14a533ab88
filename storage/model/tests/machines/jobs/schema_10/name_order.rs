//! Claims and new jobs take `m2` before `m10` only once the cluster has schema 10.

use muster_model::{Machine, RunPhase};
use serde_json::json;

use super::super::claims::{claim, lab};
use super::{RAISE, World, unfinalized};

/// The machines that wait for their turn in the newest job.
fn queue(world: &World) -> String {
    let queued = world.state.runs_in(world.job(), RunPhase::Queued);
    Vec::from_iter(queued.map(|run| run.name.as_str())).join(" ")
}

fn with_rolling_workflow(mut world: World) -> World {
    let steps = json!([{"task": "once", "at_once": 1}]);
    world.workflow("rolling", steps);
    world
}

#[test]
fn a_job_keeps_the_order_with_which_it_began() {
    let mut older = with_rolling_workflow(unfinalized(10));
    older.order("rolling");
    older.run(RAISE);
    assert_eq!(queue(&older), "m10 m2 m3 m4 m5 m6 m7 m8 m9");

    let mut newer = with_rolling_workflow(unfinalized(10));
    newer.run(RAISE);
    newer.order("rolling");
    assert_eq!(queue(&newer), "m2 m3 m4 m5 m6 m7 m8 m9 m10");
}

#[test]
fn a_claim_gets_the_lowest_numbers() {
    let mut world = lab(10);
    world.run(claim("db", 2));
    let held = world.state.machines_of_claim("db", "lab");
    let names = Vec::from_iter(held.iter().map(|machine| machine.name.as_str()));
    assert_eq!(names, ["m1", "m2"]);
}

#[test]
fn lists_change_their_order_with_the_schema() {
    let second = |world: &World| {
        world
            .state
            .all_listed::<Machine>()
            .nth(1)
            .unwrap()
            .name
            .clone()
    };
    let mut world = unfinalized(10);
    assert_eq!(second(&world), "m10");
    world.run(RAISE);
    assert_eq!(second(&world), "m2");
}
