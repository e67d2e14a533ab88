//! The steps that install, boot and switch a machine.

use muster_model::command::{Admission, PowerCommand, Steering};
use muster_model::state::{AgentAction, RowKey};
use muster_model::{
    AgentProcess, Environment, InstallStatus, PowerAction, PowerPhase, PowerStep, Revision,
};
use serde_json::json;
use uuid::Uuid;

use super::{FIRST, REBOOTED, enroll, failure, process, site};
use crate::machines::World;
use crate::site::entry;

fn installing() -> (World, Uuid) {
    let mut world = site(1);
    world.workflow("w", json!([{"install": "deb"}, {"task": "once"}]));
    world.order("w");
    let machine = world.uuid("m1");
    (world, machine)
}

#[test]
fn an_install_step_restarts_the_machine_and_ends_as_its_install_does() {
    for (status, phases) in [
        (InstallStatus::Done, "running: ready"),
        (InstallStatus::Failed, "paused: failed"),
        (InstallStatus::Unconfirmed, "paused: interrupted"),
    ] {
        let (mut world, machine) = installing();
        assert_eq!(world.call("m1", FIRST), AgentAction::Reboot);
        let attempt = world.begin_install(machine);
        world.reload();
        world.end_install(machine, attempt, status);
        world.shows(phases);
    }
}

#[test]
fn no_install_stays_armed_when_its_step_is_given_up() {
    for case in [
        "came back from its disk",
        "cancelled",
        "skipped",
        "restored and cancelled",
    ] {
        let (mut world, machine) = installing();
        world.call("m1", FIRST);
        assert!(world.state.active_install(machine).is_some());
        match case {
            "came back from its disk" => assert_eq!(world.call("m1", REBOOTED), AgentAction::Wait),
            "cancelled" => world.steer(Steering::Cancel, &[]),
            "skipped" => {
                world.tidy_after(4 * 3600);
                world.steer(Steering::Skip, &[]);
            }
            _ => {
                world.restore();
                world.steer(Steering::Cancel, &[]);
            }
        }
        assert!(world.state.active_install(machine).is_none(), "{case}");
    }
}

/// Seen with other tools: after a failed erase the machine boots its old OS.
#[test]
fn a_machine_erases_in_memory_and_returns_to_its_disk_only_if_that_has_succeeded() {
    let mut world = site(1);
    world.workflow(
        "w",
        json!([{"boot": "ram"}, {"task": "erase"}, {"boot": "local"}]),
    );
    world.order("w");
    let machine = world.uuid("m1");
    let in_memory = AgentProcess {
        environment: Environment::Memory,
        ..REBOOTED
    };
    assert_eq!(world.call("m1", FIRST), AgentAction::Reboot);
    world.serve_ram(machine);
    world.run(enroll(machine, Admission::Boot, 2));
    let report = world.script("m1", in_memory);
    world.send(failure(report));
    assert_eq!(world.booted("m1"), "ram");

    world.steer(Steering::Retry, &[]);
    let report = world.script("m1", in_memory);
    world.send(report);
    assert_eq!(world.booted("m1"), "local");
    assert_eq!(world.call("m1", in_memory), AgentAction::Reboot);
    world.call("m1", process(3, 4));
    world.shows("done: done");
}

#[test]
fn a_power_step_ends_as_its_order_does() {
    for (phase, phases) in [
        (PowerPhase::Done, "done: done"),
        (PowerPhase::Failed, "paused: failed"),
        (PowerPhase::Unknown, "paused: interrupted"),
    ] {
        let mut world = site(1);
        world.workflow("w", json!([{"power": "off"}]));
        world.order("w");
        let machine = world.uuid("m1");
        assert_eq!(world.last_order(machine).action, PowerAction::Off);
        let by = world.take(world.node(1, machine), PowerStep::Off);
        world.run(PowerCommand::Report {
            by,
            phase,
            why: "said".into(),
            reading: None,
        });
        world.shows(phases);
    }
}

#[test]
fn an_approval_writes_each_machine_once_if_the_next_step_gives_no_order() {
    for next in [
        json!({"task": "once"}),
        json!({"reboot": true}),
        json!({"approve": "Sure?"}),
    ] {
        let mut world = site(1);
        world.workflow("w", json!([{"approve": "Go on?"}, next]));
        world.order("w");
        let approval = entry(world.now, world.steering(Steering::Approve, &[]).into());
        let revision = Revision::new(world.index + 1, 0);
        world.state.apply(revision, &approval);
        let key = RowKey::Run(world.job(), world.uuid("m1")).encode();
        let rows = world.state.take_rows().unwrap();
        let writes = rows.iter().filter(|row| row.key == key).count();
        assert_eq!(writes, 1, "{next}");
    }
}
