//! Each transition has an entry in the journal, also if one write makes several.

use muster_model::command::Steering::{Approve, Pause, Retry};
use muster_model::journal::{Body, JournalEntry, Stream};
use muster_model::{Command, InstallStatus};
use serde_json::json;

use super::claims::{claim, claim_with, lab, release};
use super::site;
use crate::machines::World;

impl World {
    /// The entries of the last command in one stream, as `KIND.ACTION`. Those of machine objects are left out.
    pub(in crate::machines) fn recorded(&self, stream: Stream) -> String {
        let entries = self.state.tail(stream, 0);
        let types = entries
            .map(|stored| JournalEntry::decode(&stored.stored.0).unwrap())
            .filter(|entry| entry.revision == self.state.revision())
            .filter_map(|entry| match entry.body {
                Body::Act(act) if act.kind != "machine" => {
                    Some(format!("{}.{}", act.kind, act.action))
                }
                _ => None,
            });
        Vec::from_iter(types).join(" ")
    }
}

#[test]
fn a_release_that_ends_at_once_is_released_and_freed() {
    let mut world = lab(1);
    let never = json!([{"approve": "Clean?", "when": "machine.name == \"other\""}]);
    world.workflow("twice", never);
    world.run(claim("a", 1));
    world.run(release("a"));
    assert_eq!(
        world.recorded(Stream::Audit),
        "job.ordered job.done claim.released claim.freed"
    );
}

#[test]
fn a_release_that_fails_raises_an_alert() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.run(release("a"));
    world.fail("m1");
    assert_eq!(world.recorded(Stream::Audit), "job.paused claim.failed");
    assert_eq!(
        world.recorded(Stream::Alerts),
        "alert.job_paused alert.release_failed"
    );
}

#[test]
fn a_release_that_cannot_begin_is_released_and_has_failed_each_time() {
    let mut world = lab(1);
    world.put("pool", json!({"name": "lab"}));
    world.run(claim("a", 1));
    for _ in 0..2 {
        world.run(release("a"));
        assert_eq!(world.recorded(Stream::Audit), "claim.released claim.failed");
        assert_eq!(world.recorded(Stream::Alerts), "alert.release_failed");
    }
}

#[test]
fn a_release_ends_the_install_and_the_power_action_before_it_begins_its_own() {
    let mut world = lab(1);
    world.workflow("twice", json!([{"power": "off"}]));
    world.run(claim_with("a", 1, |order| {
        (order.bootenv, order.power) = (Some("deb".into()), true);
    }));
    assert_eq!(
        world.recorded(Stream::Audit),
        "claim.claimed install.ordered power.ordered"
    );
    world.run(release("a"));
    assert_eq!(
        world.recorded(Stream::Machines),
        "install.cancelled power.cancelled power.ordered"
    );
}

#[test]
fn a_release_cancels_the_job_of_the_holder() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.order("once");
    world.run(release("a"));
    assert_eq!(
        world.recorded(Stream::Audit),
        "job.ordered job.cancelled claim.released"
    );
    assert_eq!(world.recorded(Stream::Machines), "run.cancelled");
}

#[test]
fn an_install_ends_before_the_next_step_requests_another() {
    let mut world = site(1);
    world.workflow("both", json!([{"install": "deb"}, {"install": "deb"}]));
    world.order("both");
    let machine = world.uuid("m1");
    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(
        world.recorded(Stream::Machines),
        "install.installed install.ordered"
    );
}

#[test]
fn a_lock_that_lasts_for_one_write_is_created_and_deleted() {
    let mut world = site(1);
    let (machine, reason) = (world.uuid("m1"), String::new());
    world.run(Command::Many(vec![
        Command::LockMachine { machine, reason },
        Command::UnlockMachine { machine },
    ]));
    assert_eq!(world.recorded(Stream::Audit), "lock.created lock.deleted");
}

#[test]
fn a_machine_that_is_deleted_is_withdrawn() {
    let mut world = lab(1);
    world.delete_machine("m1");
    assert_eq!(world.recorded(Stream::Audit), "claim.withdrawn");
}

#[test]
fn a_job_pauses_and_goes_on_with_one_entry_each() {
    let mut world = site(1);
    world.order("once");
    world.fail("m1");
    assert_eq!(world.recorded(Stream::Audit), "job.paused");
    world.steer(Retry, &[]);
    assert_eq!(world.recorded(Stream::Audit), "job.retried job.resumed");
    world.steer(Pause, &[]);
    assert_eq!(world.recorded(Stream::Audit), "job.paused");
}

#[test]
fn a_job_asks_once_while_machines_wait_at_a_step() {
    let mut world = site(3);
    world.workflow("ask", json!([{"task": "once"}, {"approve": "Sure?"}]));
    world.order("ask");
    world.succeed("m1");
    assert_eq!(world.recorded(Stream::Audit), "job.asking");
    world.succeed("m2");
    assert_eq!(world.recorded(Stream::Audit), "");
    assert_eq!(world.recorded(Stream::Machines), "run.asking");
    world.steer(Approve, &[]);
    world.succeed("m3");
    assert_eq!(world.recorded(Stream::Audit), "job.asking");
}
