//! A release waits for a firmware update.

use muster_model::command::{Claimant, PowerCommand};
use muster_model::{PowerPhase, PowerStep};
use serde_json::json;

use crate::machines::bmc_changes::{flash_ended, update};
use crate::machines::jobs::claims::{claim, release, withdraw};
use crate::machines::jobs::holders::{tenants, up_to};
use crate::machines::power::report;
use crate::machines::{World, bmc, has};

fn released_during_a_flash() -> (World, Claimant) {
    let mut world = tenants(up_to(1));
    let (machine, mut fields) = (world.uuid("m1"), json!(world.state.machine("m1")));
    fields["bmc"] = bmc("10.0.1.1");
    world.put("machine", fields);
    world.try_as("ann", claim("a", 1)).unwrap();
    world.run(update(machine));
    let by = world.take(world.node(1, machine), PowerStep::Flash);
    world.try_as("ann", release("a")).unwrap();
    has(
        world.status("m1"),
        "releasing: it waits for the end of a firmware update",
    );
    (world, by)
}

#[test]
fn its_job_starts_when_the_update_has_ended() {
    let (mut world, by) = released_during_a_flash();
    world.run(flash_ended(by));
    world.run(report(by, PowerPhase::Done));
    has(world.status("m1"), "releasing: job");
}

#[test]
fn after_a_restore_or_a_withdrawal_it_waits_for_a_person() {
    for is_restored in [true, false] {
        let (mut world, Claimant { machine, .. }) = released_during_a_flash();
        if is_restored {
            world.restore();
            world.run(PowerCommand::Resume);
        } else {
            world.run(withdraw(machine));
        }
        world.run(PowerCommand::ConfirmFlashEnded { machine });
        has(world.status("m1"), "failed: release: it was stopped");
        assert!(world.state.open_run(machine).is_none());
    }
}
