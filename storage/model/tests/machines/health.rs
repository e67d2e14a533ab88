//! What is stored of hardware health, and when it raises an alert.

use muster_model::command::PowerCommand;
use muster_model::event::Subject;
use muster_model::{HealthLevel, HealthReading, HealthReport, NodeId};
use uuid::Uuid;

use super::power::world;

pub(super) fn reading(machine: Uuid, level: HealthLevel) -> HealthReading {
    HealthReading {
        machine,
        address: "10.0.1.1".into(),
        report: Some(HealthReport {
            level,
            faults: Vec::new(),
        }),
        firmware: None,
    }
}

pub(super) fn saw(reading: HealthReading) -> PowerCommand {
    PowerCommand::SawHealth {
        node: NodeId(1),
        readings: vec![reading],
    }
}

#[test]
fn only_changes_are_written_and_only_worse_health_raises_an_alert() {
    let (mut world, machine) = world();
    for (level, is_change, alerts) in [
        (HealthLevel::Ok, true, 0),
        (HealthLevel::Ok, false, 0),
        (HealthLevel::Critical, true, 1),
        (HealthLevel::Critical, false, 0),
        (HealthLevel::Warning, true, 0),
    ] {
        world.pass(120);
        let reading = reading(machine, level);
        assert_eq!(world.state.changes_health(&reading), is_change, "{level}");
        world.run(saw(reading));
        let raised = world
            .events
            .iter()
            .filter(|event| matches!(event, Subject::Alert(_)));
        assert_eq!(raised.count(), alerts, "{level}");
        world.reload();
        assert_eq!(world.state.hardware_health(machine).level(), Some(level));
    }
}

#[test]
fn health_goes_with_its_bmc_and_its_machine() {
    let (mut world, machine) = world();
    let critical = reading(machine, HealthLevel::Critical);
    world.run(saw(critical.clone()));
    world.run(PowerCommand::Forget { machine });
    world.run(saw(HealthReading {
        address: "10.0.9.9".into(),
        ..critical.clone()
    }));
    assert_eq!(world.state.all_hardware_health().count(), 0);
    world.run(saw(critical.clone()));
    world.delete_machine("m1");
    world.run(saw(critical));
    assert_eq!(world.state.all_hardware_health().count(), 0);
}
