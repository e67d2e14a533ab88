//! A holder loses its say over a machine that may have another user by now.

use muster_model::InstallStatus;
use muster_model::command::{PowerCommand, Steering};
use muster_model::state::PendingAction;

use crate::machines::has;
use crate::machines::jobs::claim_changes::transfer;
use crate::machines::jobs::claims::{claim, release, release_by_name, withdraw};
use crate::machines::jobs::holders::{tenants, up_to};

#[test]
fn a_former_holder_cannot_release_a_machine_that_was_withdrawn_or_installed() {
    for is_installed in [false, true] {
        let mut world = tenants(up_to(1));
        let machine = world.uuid("m1");
        world.try_as("ann", claim("a", 1)).unwrap();
        world.try_as("ann", release("a")).unwrap();
        world.steer(Steering::Cancel, &[]);
        assert!(world.allows("ann", release_by_name(machine)));
        match is_installed {
            true => world.run_installer("m1", InstallStatus::Done),
            false => world.run(withdraw(machine)),
        }
        let before = world.state.pooled(machine).cloned();
        world.try_as("ann", release("a")).unwrap();
        assert_eq!(world.state.pooled(machine), before.as_ref());
        assert!(!world.allows("ann", release_by_name(machine)));
        assert!(world.allows("admin", release_by_name(machine)));
    }
}

#[test]
fn a_holder_from_a_backup_waits_until_an_operator_confirms_the_claim() {
    let mut world = tenants(up_to(1));
    world.try_as("ann", claim("a", 1)).unwrap();
    world.restore();
    world.run(PowerCommand::Resume);
    has(&world.state.pending_after_restore()[0], "the claim of `a`");
    assert_eq!(world.verbs_on("ann", "m1"), "read");
    for command in [
        claim("a", 1),
        release("a"),
        release_by_name(world.uuid("m1")),
    ] {
        has(
            world.try_as("ann", command).unwrap_err(),
            "transfer --holder a --to ann",
        );
    }
    world.run(transfer("ann"));
    let pending = world.state.pending_after_restore();
    assert_eq!(
        Vec::from_iter(pending.iter().map(PendingAction::id)),
        ["offer/lab"]
    );
    world.try_as("ann", release("a")).unwrap();
    has(world.status("m1"), "releasing: ");
}
