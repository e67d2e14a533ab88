//! Only one job at a time locks a profile.

use muster_model::command::JobCommand;
use muster_model::command::Steering::Cancel;
use serde_json::json;

use super::super::put;
use super::{World, site};

const LOCKED: &str = "profile `of-a` is locked by job 1";

/// `m1` to `m3` are in the cluster `a`, and `m4` is in `b`. The first step of `change` locks the profile of the cluster.
fn clusters() -> World {
    let mut world = site(4);
    world.label("m1 m2 m3", "cluster", "a");
    world.label("m4", "cluster", "b");
    let profile = "of-{{ machine.labels.cluster }}";
    for (name, locks) in [("join", true), ("status", false)] {
        let task =
            json!({"name": name, "script": "true", "profile": profile, "locks_profile": locks});
        world.put("task", task);
    }
    world.workflow("change", json!([{"task": "join"}, {"task": "once"}]));
    world
}

fn order(world: &World, name: &str, machine: &str) -> JobCommand {
    world.order_with(name, |order| order.machines = vec![world.uuid(machine)])
}

#[test]
fn a_lock_lasts_until_its_job_ends() {
    let mut world = clusters();
    world.run(order(&world, "change", "m1"));
    world.refuses(order(&world, "change", "m2"), LOCKED);
    world.succeed("m1");
    world.fail("m1");
    world.reload();
    world.refuses(order(&world, "join", "m2"), LOCKED);
    world.steer(Cancel, &[]);
    world.run(order(&world, "change", "m2"));
    assert_eq!(world.play("m2"), "join:m2 once:m2");
    world.run(order(&world, "change", "m3"));
}

#[test]
fn a_lock_leaves_other_profiles_and_other_tasks_alone() {
    let mut world = clusters();
    world.run(order(&world, "status", "m2"));
    world.run(order(&world, "change", "m1"));
    world.run(order(&world, "status", "m3"));
    world.run(order(&world, "change", "m4"));
}

#[test]
fn a_task_without_a_profile_cannot_lock_one() {
    let task = json!({"name": "t", "script": "true", "locks_profile": true});
    site(0).refuses(put("task", task), "needs `profile`");
}
