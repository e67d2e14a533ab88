//! A holder gets a machine only after the claim workflow of its pool has succeeded.

use muster_model::command::{ClaimCommand, JobCommand, Steering};
use serde_json::json;

use super::rebuild_of;
use crate::machines::jobs::FIRST;
use crate::machines::jobs::claims::{claim, claim_with, release};
use crate::machines::jobs::holders::{tenants, up_to};
use crate::machines::{World, has, mac};

fn with_claim_workflow() -> World {
    let mut world = tenants(up_to(1));
    world.workflow("set-vlan", json!([{"task": "once"}]));
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "twice", "claim_workflow": "set-vlan", "allow_unerased_disks": true}),
    );
    world
}

/// `ann` has just claimed `m1`, with an OS and the param `vlan`.
fn preparing() -> World {
    let mut world = with_claim_workflow();
    let order = claim_with("a", 1, |order| {
        order.bootenv = Some("deb".into());
        order.params.insert("vlan".into(), json!(7));
    });
    world.try_as("ann", order).unwrap();
    world.reload();
    world
}

#[test]
fn the_claim_workflow_knows_the_tenant_but_not_its_params() {
    let mut world = preparing();
    let (job, _) = world.state.job(world.job()).unwrap();
    assert_eq!(
        json!(job.params),
        json!({"claim-pool": "lab", "claim-user": "ann", "claim-holder": "a"})
    );
    assert!(
        !world
            .state
            .params_in_job(job, world.state.machine("m1"))
            .contains_key("vlan")
    );
    assert!(!world.param_names("m1").contains(&"vlan"));
    world.succeed("m1");
    assert!(world.param_names("m1").contains(&"vlan"));
}

#[test]
fn the_holder_can_only_read_the_machine_until_the_workflow_has_succeeded() {
    let mut world = preparing();
    has(world.status("m1"), "preparing: ");
    assert_eq!(world.verbs_on("ann", "m1"), "read");
    let rebuild = rebuild_of(world.state.claim("a", "lab").unwrap(), world.uuid("m1"));
    has(
        world
            .try_as("ann", ClaimCommand::Rebuild(rebuild))
            .unwrap_err(),
        "has not succeeded yet",
    );
    assert!(!world.installs(mac(1)));
    world.succeed("m1");
    assert_eq!(world.verbs_on("ann", "m1"), "read install power");
    assert!(world.installs(mac(1)));
}

#[test]
fn an_operator_can_retry_a_failed_claim_workflow_but_not_skip_it() {
    let mut world = preparing();
    world.fail("m1");
    has(
        world.status("m1"),
        "failed: the claim workflow has not succeeded",
    );
    assert_eq!(world.verbs_on("ann", "m1"), "read");
    assert!(!world.allows("ann", world.steering(Steering::Retry, &[])));
    world.refuses(
        world.steering(Steering::Skip, &[]),
        "needs all of its steps",
    );
    world.steer(Steering::Retry, &[]);
    has(world.status("m1"), "preparing: ");
    world.succeed("m1");
    has(world.status("m1"), "pending: deb");
}

#[test]
fn a_release_ends_the_claim_workflow_whose_late_success_installs_nothing() {
    let mut world = preparing();
    let late = world.script("m1", FIRST);
    assert!(world.allows("ann", release("a")));
    world.try_as("ann", release("a")).unwrap();
    world.send(late);
    assert!(!world.installs(mac(1)));
    assert_eq!(world.play("m1"), "once:m1 once:m1");
    assert_eq!(world.pool_phases(), "free free free free");
}

#[test]
fn a_machine_on_which_the_workflow_has_failed_is_set_aside() {
    let mut world = preparing();
    world.fail("m1");
    world.run(release("a"));
    world.play("m1");
    assert!(world.state.pooled(world.uuid("m1")).unwrap().is_set_aside());
}

#[test]
fn a_machine_on_which_the_workflow_cannot_run_blocks_no_claim() {
    let mut world = with_claim_workflow();
    world.run(JobCommand::Dismiss {
        machine: world.uuid("m1"),
    });
    assert_eq!(world.gets(claim("a", 1)), "m2");
    world.refuses(claim("b", 3), "that its claim workflow can run on");
    assert_eq!(world.pool_phases(), "free held free free");
}
