//! What jobs may cost, and how they are deleted.

use muster_model::command::JobCommand;
use muster_model::command::Steering::Cancel;
use muster_model::journal::Stream;
use muster_model::state::Budget;
use serde_json::{Value, json};

use super::{LOG, World, site};
use crate::machines::budgets::small_maps;

fn order_of(world: &World, name: &str, value: Value) -> JobCommand {
    world.order_with("once", |order| {
        order.params.insert(name.to_owned(), value);
    })
}

#[test]
fn a_job_that_has_ended_can_be_deleted_and_its_number_does_not_come_again() {
    let mut world = site(1);
    world.order("once");
    world.refuses(JobCommand::Delete { job: 1 }, "muster jobs cancel 1");
    world.succeed("m1");
    world.run(JobCommand::Delete { job: 1 });
    assert!(world.state.job(1).is_none() && !world.state.is_log(&LOG.sha256));
    assert_eq!(world.state.spent(Budget::Jobs), 0);
    world.refuses(JobCommand::Delete { job: 1 }, "does not exist");
    world.reload();
    world.order("once");
    assert_eq!(world.job(), 2);
}

#[test]
fn an_order_is_refused_for_what_it_costs() {
    let mut world = site(100);
    world.refuses(order_of(&world, "x", small_maps(37_000)), "MiB of memory");

    // Each machine would get a copy of the list.
    let erase = json!({"name": "wipe", "script": "true", "destroys": true});
    world.put("task", erase);
    let order = world.order_with("wipe", |order| {
        let serials = json!(["D".repeat(1 << 20)]);
        order.params.insert("erase-disks".to_owned(), serials);
    });
    world.refuses(order, "fewer machines");
}

#[test]
fn jobs_that_have_ended_make_room_for_new_ones() {
    let mut world = site(1);
    // They count as 4 MB, and take much less, because these lists have no spare room.
    let lists = Value::Array(vec![json!([[[0]]]); 7000]);
    while !world.state.has_jobs_to_tidy(world.now) {
        world.run(order_of(&world, "x", lists.clone()));
        world.steer(Cancel, &[]);
    }
    assert_eq!(world.job(), 50);
    world.tidy_after(1);
    assert!(world.state.job(1).is_none() && world.state.job(2).is_some());
    assert!(!world.state.has_jobs_to_tidy(world.now));
}

#[test]
fn a_job_takes_two_entries_of_what_people_did_however_many_machines_it_has() {
    let mut world = site(20);
    let heads = |world: &World| {
        [Stream::Audit, Stream::Machines].map(|stream| world.state.journal_head(stream).0)
    };
    let [of_people, of_machines] = heads(&world);
    world.order("once");
    for number in 1..=20 {
        world.succeed(&format!("m{number}"));
    }
    assert_eq!(heads(&world), [of_people + 2, of_machines + 20]);
}
