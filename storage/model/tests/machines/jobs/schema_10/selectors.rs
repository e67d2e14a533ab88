//! A job from before schema 7 has selectors without ranges. It chooses the same machines until it ends.

use std::sync::Arc;

use muster_model::command::Steering::Cancel;
use muster_model::state::StateRow;
use muster_model::{Job, Machine, State};
use serde_json::json;

use super::{RAISE, World, unfinalized};

/// An open job whose task has this group. The rack of `m3` looks like a range, and so does the param `racks`.
fn with_job(selector: &str) -> World {
    let mut world = unfinalized(3);
    for (machine, rack) in [("m1", "r1"), ("m2", "r2"), ("m3", "r[1-2]")] {
        world.label(machine, "rack", rack);
    }
    world.put(
        "task",
        json!({"name": "list", "script": "true", "groups": {"peers": selector}}),
    );
    world.run(world.order_with("list", |order| {
        order.params.insert("racks".into(), json!("rack=r[1-2]"));
    }));
    world
}

/// As [`with_job`], but its row does not name a schema.
fn with_old_job(selector: &str) -> World {
    let mut world = with_job(selector);
    let rows = world.state.rows().unwrap().into_iter().map(|row| {
        let mut value = row.value.unwrap();
        if let (_, StateRow::Job(job)) = StateRow::decode(&row.key, &value).unwrap() {
            let mut job = Job::clone(&job);
            job.schema = None;
            value = StateRow::Job(Arc::new(job)).encode().unwrap();
        }
        (row.key, value)
    });
    world.state = State::load(rows).unwrap();
    world
}

/// The machines in the group, as the script of `m1` gets them.
fn peers(world: &World) -> String {
    let state = &world.state;
    let (job, _) = state.job(world.job()).unwrap();
    let written = &job.task(0).unwrap().groups["peers"];
    let text = state.fill_in(written, job, 0, state.machine("m1").unwrap());
    let selector = state.selector_of_job(job, &text.unwrap()).unwrap();
    let peers = state.all::<Machine>().filter(|it| selector.fits(it));
    Vec::from_iter(peers.map(|it| it.name.as_str())).join(" ")
}

#[test]
fn an_old_job_keeps_its_groups() {
    for (selector, expected) in [
        ("rack=r[1-2]", "m3"),
        ("rack!=r[1-2]", "m1 m2"),
        ("rack in (r1, r[1-2]),rack", "m1 m3"),
        ("rack=r2", "m2"),
    ] {
        let mut world = with_old_job(selector);
        assert_eq!(peers(&world), expected, "{selector}");
        world.finalize();
        assert_eq!(peers(&world), expected, "{selector}");
        assert_eq!(world.play("m1 m2 m3"), "list:m1 list:m2 list:m3");
    }
}

/// A range also fits its own text.
#[test]
fn a_newer_job_keeps_its_ranges() {
    for selector in ["rack=r[1-2]", "$racks"] {
        let mut world = with_job(selector);
        assert_eq!(peers(&world), "m1 m2 m3", "{selector}");
        world.finalize();
        assert_eq!(peers(&world), "m1 m2 m3", "{selector}");
    }
}

#[test]
fn the_schema_waits_for_an_old_job_whose_selector_cannot_be_rewritten() {
    let mut world = with_old_job("$racks");
    world.refuses(RAISE, "`muster jobs cancel 1`");
    assert_eq!(world.state.schema(), 9);
    assert_eq!(peers(&world), "m3");

    world.steer(Cancel, &[]);
    world.finalize();
}
