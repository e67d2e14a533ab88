//! Orders to switch machines, and the turns that fence them.

use muster_model::PowerAction::{Cycle, Netboot, Off, On, Reset};
use muster_model::PowerPhase::{Cancelled, Done, Failed, Running, Unknown, Waiting};
use muster_model::command::{Claimant, PowerCommand};
use muster_model::event::Subject;
use muster_model::journal::Body;
use muster_model::{
    Batch, BmcIdentity, Command, NodeId, PowerAction, PowerOrder, PowerPhase, PowerStep, Seen,
    TimelineStep,
};
use serde_json::json;
use uuid::Uuid;

use super::{World, bmc, has, mac};

const ANOTHERS: &str = "is using the BMC";

/// A cluster with the machine `m1`, which has a BMC.
pub(super) fn world() -> (World, Uuid) {
    let mut world = World::new();
    let machine = world.add(1);
    (world, machine)
}

pub(super) fn order(machine: Uuid, action: PowerAction) -> PowerCommand {
    PowerCommand::Order {
        machine,
        action,
        batch: None,
    }
}

pub(super) fn identity(serial: &str) -> BmcIdentity {
    BmcIdentity {
        guid: None,
        serial: Some(serial.to_owned()),
    }
}

pub(super) fn take(by: Claimant, step: PowerStep) -> PowerCommand {
    PowerCommand::Take {
        by,
        step,
        identity: identity("S1"),
    }
}

pub(super) fn report(by: Claimant, phase: PowerPhase) -> PowerCommand {
    PowerCommand::Report {
        by,
        phase,
        why: "said".into(),
        reading: None,
    }
}

impl World {
    fn add(&mut self, number: u16) -> Uuid {
        let (name, bmc) = (format!("m{number}"), bmc(&format!("10.0.1.{number}")));
        self.put(
            "machine",
            json!({"name": name, "macs": [mac(number)], "bmc": bmc}),
        );
        self.uuid(&name)
    }

    pub(super) fn last_order(&self, machine: Uuid) -> &PowerOrder {
        self.state.power(machine).unwrap().order.as_ref().unwrap()
    }

    /// A node that begins to work on the last order.
    pub(super) fn node(&self, node: u64, machine: Uuid) -> Claimant {
        Claimant {
            machine,
            order: self.last_order(machine).order,
            node: NodeId(node),
            turn: None,
        }
    }

    /// The node gets a turn.
    #[track_caller]
    pub(super) fn take(&mut self, by: Claimant, step: PowerStep) -> Claimant {
        self.run(take(by, step));
        Claimant {
            turn: Some(self.state.revision()),
            ..by
        }
    }

    pub(super) fn alerts(&self) -> Vec<&'static str> {
        let labels = self.events.iter().filter_map(|it| match it {
            Subject::Alert(alert) => Some(alert.trouble.label()),
            _ => None,
        });
        labels.collect()
    }

    fn install(&mut self, machine: Uuid, attempts: u32) {
        self.run(Command::OrderInstall {
            machine,
            bootenv: "deb".into(),
            attempts: Some(attempts),
        });
    }

    /// A node does the open order, and no packet of the machine comes. Says whether there is a new order then.
    fn is_cycled_after_a_stall(&mut self, machine: Uuid) -> bool {
        let by = self.take(self.node(1, machine), PowerStep::On);
        self.run(report(by, Done));
        self.stall(machine)
    }

    fn wait_for_stall(&mut self, machine: Uuid) {
        self.pass(self.state.settings().boot_stall_secs.into());
        self.run(Command::BootStalled {
            machine,
            node: NodeId(1),
        });
    }

    fn stall(&mut self, machine: Uuid) -> bool {
        self.wait_for_stall(machine);
        assert_eq!(self.alerts(), ["boot_stalled"]);
        self.state.open_power_orders().count() == 1
    }
}

#[test]
fn another_node_takes_over_after_15_seconds() {
    let (mut world, m1) = world();
    world.run(order(m1, Cycle));
    let (first, second) = (
        world.take(world.node(1, m1), PowerStep::Off),
        world.node(2, m1),
    );
    world.reload();
    world.now.0 += 14_999;
    world.refuses(take(second, PowerStep::Off), ANOTHERS);
    world.refuses(report(second, Failed), ANOTHERS);
    // Also the same node, if it has started again.
    world.refuses(take(world.node(1, m1), PowerStep::Off), ANOTHERS);
    world.now.0 += 1;
    let second = world.take(second, PowerStep::Off);
    world.refuses(take(first, PowerStep::On), ANOTHERS);
    world.refuses(report(first, Done), ANOTHERS);
    let second = world.take(second, PowerStep::On);
    world.run(report(second, Done));
    assert_eq!(world.last_order(m1).phase, Done);
    assert_eq!(world.state.open_power_orders().count(), 0);
}

#[test]
fn a_correction_of_the_time_does_not_change_how_long_a_turn_is_kept() {
    for is_forward in [true, false] {
        let (mut world, m1) = world();
        world.pass(7200);
        world.run(order(m1, Off));
        world.take(world.node(1, m1), PowerStep::Off);
        if is_forward {
            let to = world.now.plus_secs(3600);
            world.run(Command::CorrectTime { to });
            world.now = to;
        } else {
            let mut to = world.now;
            to.0 -= 3_600_000;
            world.run(Command::SetTimeBack { to });
        }
        world.pass(14);
        world.refuses(take(world.node(2, m1), PowerStep::Off), ANOTHERS);
        world.pass(1);
        world.take(world.node(2, m1), PowerStep::Off);
    }
}

#[test]
fn a_turn_outlives_its_cancelled_order() {
    let (mut world, m1) = world();
    world.run(order(m1, Cycle));
    let first = world.take(world.node(1, m1), PowerStep::Off);
    world.refuses(order(m1, On), "has a pending power action (cycle)");
    world.run(PowerCommand::Cancel { machine: m1 });
    world.refuses(take(first, PowerStep::On), "the power action has ended");
    world.run(order(m1, On));
    world.refuses(take(first, PowerStep::On), ANOTHERS);
    world.refuses(take(world.node(2, m1), PowerStep::On), ANOTHERS);
    world.pass(15);
    world.take(world.node(2, m1), PowerStep::On);
}

#[test]
fn an_order_never_goes_back_a_step() {
    let (mut world, m1) = world();
    world.run(order(m1, Cycle));
    let first = world.take(world.node(1, m1), PowerStep::Off);
    let first = world.take(first, PowerStep::On);
    world.refuses(take(first, PowerStep::Off), "past this step");
    world.pass(15);
    for step in [PowerStep::Off, PowerStep::Reset] {
        world.refuses(take(world.node(2, m1), step), "past this step");
    }
    world.take(world.node(2, m1), PowerStep::On);
}

#[test]
fn a_reset_gets_one_turn_and_is_unknown_if_its_node_says_nothing() {
    let (mut world, m1) = world();
    world.run(order(m1, Reset));
    let first = world.take(world.node(1, m1), PowerStep::Reset);
    world.refuses(take(first, PowerStep::Reset), "past this step");
    world.pass(15);
    world.refuses(take(world.node(2, m1), PowerStep::Reset), "past this step");
    world.run(report(world.node(2, m1), Done));
    assert_eq!(world.alerts(), ["power_failed"]);
    world.run(report(first, Done));
    assert_eq!(world.last_order(m1).phase, Unknown);

    world.run(order(m1, Reset));
    let slow = world.take(world.node(1, m1), PowerStep::Reset);
    world.pass(60);
    world.run(report(slow, Done));
    assert_eq!(world.last_order(m1).phase, Done);
    assert!(world.alerts().is_empty());
}

#[test]
fn no_more_orders_of_a_batch_run_than_its_limit() {
    let mut world = World::new();
    let machines = [1, 2, 3].map(|number| world.add(number));
    let in_batch = |machine, at_once| PowerCommand::Order {
        machine,
        action: Cycle,
        batch: Some(Batch {
            name: "r12".into(),
            at_once,
        }),
    };
    world.refuses(in_batch(machines[0], 0), "at_once");
    for machine in machines {
        world.run(in_batch(machine, 2));
    }
    let [a, b, c] = machines.map(|machine| world.node(1, machine));
    let a = world.take(a, PowerStep::Off);
    world.take(b, PowerStep::Off);
    world.reload();
    world.refuses(take(c, PowerStep::Off), "its limit");
    let a = world.take(a, PowerStep::On);
    world.run(report(a, Done));
    world.take(c, PowerStep::Off);

    // The request is sent again.
    world.run(in_batch(machines[0], 2));
    assert_eq!(
        machines.map(|it| world.last_order(it).phase),
        [Done, Running, Running]
    );
}

#[test]
fn a_locked_machine_is_not_switched() {
    let (mut world, m1) = world();
    world.run(order(m1, Off));
    world.run(Command::LockMachine {
        machine: m1,
        reason: "database".into(),
    });
    assert_eq!(world.last_order(m1).phase, Cancelled);
    world.refuses(
        take(world.node(1, m1), PowerStep::Off),
        "the power action has ended",
    );
    for action in [On, Off, Cycle, Reset, Netboot] {
        assert_eq!(
            world.try_run(order(m1, action)).unwrap_err().code(),
            "locked",
            "{action}"
        );
    }
    world.run(Command::UnlockMachine { machine: m1 });
    world.run(order(m1, Off));
}

#[test]
fn a_machine_without_a_bmc_is_refused_with_the_command_that_names_one() {
    let mut world = World::new();
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.refuses(order(world.uuid("m1"), On), "muster machines bmc set m1");
}

#[test]
fn a_deleted_machine_leaves_no_order() {
    let (mut world, m1) = world();
    world.run(order(m1, Off));
    let by = world.node(1, m1);
    world.delete_machine("m1");
    world.refuses(take(by, PowerStep::Off), ANOTHERS);
    assert_eq!(world.state.powers().count(), 0);
}

#[test]
fn a_restored_cluster_switches_nothing_until_it_is_resumed() {
    let (mut world, m1) = world();
    world.run(order(m1, Off));
    world.restore();
    world.reload();
    assert_eq!(world.last_order(m1).phase, Cancelled);
    world.refuses(order(m1, Off), "muster cluster resume");
    world.run(PowerCommand::Resume);
    world.refuses(
        take(world.node(1, m1), PowerStep::Off),
        "the power action has ended",
    );
    world.run(order(m1, Off));
    world.take(world.node(1, m1), PowerStep::Off);
}

#[test]
fn a_restored_cluster_tells_no_receiver_until_it_is_resumed() {
    let (mut world, _) = world();
    world.put(
        "settings",
        json!({"syslog": {"address": "logs.example.org:6514"}}),
    );
    world.restore();
    assert!(world.state.active_receivers().is_empty());
    world.run(PowerCommand::Resume);
    assert_eq!(world.state.active_receivers().len(), 1);
}

#[test]
fn an_install_that_stalls_is_cycled_again_within_its_attempts() {
    let (mut world, m1) = world();
    world.install(m1, 3);
    world.run(order(m1, Netboot));
    for _ in 0..2 {
        assert!(world.is_cycled_after_a_stall(m1));
        let again = world.last_order(m1);
        assert_eq!((again.action, again.phase), (Netboot, Waiting));
    }
    assert!(!world.is_cycled_after_a_stall(m1));
}

#[test]
fn a_stall_cycles_nothing_after_another_order_or_a_restore() {
    for is_restored in [false, true] {
        let (mut world, m1) = world();
        world.install(m1, 3);
        world.run(order(m1, Netboot));
        world.run(report(world.node(1, m1), Done));
        if is_restored {
            world.restore();
            // Its install is suspended, so nobody waits for its boot.
            world.wait_for_stall(m1);
            assert!(world.alerts().is_empty());
            assert_eq!(world.state.open_power_orders().count(), 0);
        } else {
            world.run(order(m1, On));
            assert!(!world.is_cycled_after_a_stall(m1));
        }
    }
}

#[test]
fn a_stall_cycles_nothing_after_the_kernel() {
    for has_kernel in [false, true] {
        let (mut world, machine) = world();
        let node = NodeId(1);
        world.install(machine, 3);
        world.run(order(machine, Netboot));
        world.run(report(world.node(1, machine), Done));
        let read = world.state.install(machine).unwrap().present();
        world.run(Command::OpenAttempt {
            machine,
            read,
            started: false,
            node,
        });
        if has_kernel {
            let (at, step) = (world.now, TimelineStep::Kernel { path: "k".into() });
            world.run(Command::Saw {
                node,
                seen: vec![Seen { machine, at, step }],
            });
        }
        assert_eq!(world.stall(machine), !has_kernel);
    }
}

#[test]
fn a_stall_cycles_nothing_after_the_bmc_was_removed() {
    let (mut world, m1) = world();
    world.install(m1, 3);
    world.run(order(m1, Netboot));
    world.run(report(world.node(1, m1), Done));
    let mut machine = world.state.machine_with_uuid(m1).unwrap().clone();
    machine.bmc = None;
    world.put("machine", serde_json::to_value(machine).unwrap());
    assert!(!world.stall(m1));
}

#[test]
fn a_netboot_ends_with_its_install() {
    let (mut world, m1) = world();
    world.install(m1, 3);
    world.run(order(m1, Netboot));
    world.run(Command::CancelInstall { machine: m1 });
    assert_eq!(world.last_order(m1).phase, Cancelled);
}

#[test]
fn an_order_and_its_end_are_in_the_audit_record() {
    let (mut world, m1) = world();
    let newest = |world: &World| match world.newest_record().body {
        Body::Act(act) => format!("{} {}", act.action, act.detail),
        other => format!("{other:?}"),
    };
    world.run(order(m1, Off));
    has(newest(&world), "ordered off");
    let by = world.take(world.node(1, m1), PowerStep::Off);
    world.run(report(by, Failed));
    has(newest(&world), "failed off: said");
}

#[test]
fn a_bmc_with_the_serial_of_another_machine_gets_no_order() {
    let (mut world, m1) = world();
    world.put(
        "machine",
        json!({"name": "m2", "macs": [mac(2)], "labels": {"serial": "tag2"}}),
    );
    // Before the first poll, only the node that has the order hears the serial.
    world.run(order(m1, Off));
    let (by, step) = (world.node(1, m1), PowerStep::Off);
    world.refuses(
        PowerCommand::Take {
            by,
            step,
            identity: identity("TAG2"),
        },
        "the serial TAG2 of another machine",
    );
    world.run(report(by, Failed));
    world.run(PowerCommand::Saw(vec![muster_model::Reading {
        login: None,
        machine: m1,
        address: "10.0.1.1".into(),
        state: Some((muster_model::PowerState::On, muster_model::Timestamp(1))),
        identity: identity("TAG2"),
        problem: None,
    }]));
    world.refuses(order(m1, Netboot), "the serial TAG2 of another machine");
}
