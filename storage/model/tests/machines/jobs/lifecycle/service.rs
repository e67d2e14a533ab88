//! Maintenance, retirement, and what else keeps a machine from claims.

use muster_model::command::LifecycleCommand;
use muster_model::{HealthLevel, SetName};
use serde_json::json;

use crate::machines::health::{reading, saw};
use crate::machines::jobs::claim_changes::{after, warned};
use crate::machines::jobs::claims::{claim, lab, offer, release};
use crate::machines::{World, has, put};

impl World {
    fn maintain(&mut self, name: &str, reason: Option<&str>) {
        self.run(LifecycleCommand::Maintenance {
            machine: self.uuid(name),
            reason: reason.map(str::to_owned),
        });
    }

    fn retire(&mut self, name: &str, reason: Option<&str>) {
        self.run(LifecycleCommand::Retirement {
            machine: self.uuid(name),
            reason: reason.map(str::to_owned),
        });
    }
}

#[test]
fn a_machine_in_maintenance_runs_jobs_but_gets_no_claim() {
    let mut world = lab(1);
    world.maintain("m1", Some("DIMM A3"));
    world.maintain("m1", Some(""));
    world.reload();
    assert_eq!(world.status("m1"), "maintenance: DIMM A3");
    world.order("once");
    world.succeed("m1");
    world.refuses(claim("a", 1), "1 in maintenance");
    world.maintain("m1", None);
    assert_eq!(world.gets(claim("a", 1)), "m1");
}

#[test]
fn a_fault_during_maintenance_raises_an_alert_only_if_it_remains_at_the_end() {
    for (last, alerts) in [(HealthLevel::Critical, 1), (HealthLevel::Ok, 0)] {
        let mut world = lab(1);
        world.maintain("m1", Some(""));
        for level in [HealthLevel::Critical, last] {
            world.run(saw(reading(world.uuid("m1"), level)));
            assert!(world.alerts().is_empty());
        }
        world.maintain("m1", None);
        assert_eq!(world.alerts().len(), alerts, "{last}");
    }
}

#[test]
fn a_claim_does_not_expire_during_maintenance() {
    let mut world = warned();
    world.maintain("m1", Some(""));
    assert_eq!(after(&mut world, 3600), "held");
    assert_eq!(after(&mut world, 3600), "held");
    world.maintain("m1", None);
    assert_eq!(after(&mut world, 1), "warned");
    assert_eq!(after(&mut world, 3600), "released");
}

#[test]
fn a_retired_machine_finishes_its_claim_and_its_release_and_gets_no_other_claim() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.retire("m1", Some("too old"));
    assert_eq!(world.gets(claim("a", 1)), "m1");
    has(world.status("m1"), "unknown: ");
    world.run(release("a"));
    assert_eq!(world.play("m1"), "once:m1 once:m1");
    assert_eq!(world.status("m1"), "retired: too old");
    world.refuses(claim("b", 1), "1 retired");

    let undelete = world.changed("m1", json!({}));
    world.delete_machine("m1");
    world.run(undelete);
    world.run(offer(vec![world.uuid("m1")]));
    world.refuses(claim("b", 1), "1 retired");
    world.retire("m1", None);
    assert_eq!(world.gets(claim("b", 1)), "m1");
}

#[test]
fn a_machine_with_critical_health_is_claimed_last() {
    for (level, order) in [
        (HealthLevel::Critical, ["m2", "m1"]),
        (HealthLevel::Warning, ["m1", "m2"]),
    ] {
        let mut world = lab(2);
        world.run(saw(reading(world.uuid("m1"), level)));
        assert_eq!(
            ["a", "b"].map(|holder| world.gets(claim(holder, 1))),
            order,
            "{level}"
        );
    }
}

#[test]
fn the_selector_of_a_pool_narrows_new_claims_only() {
    let mut world = lab(2);
    world.refuses(
        put("pool", json!({"name": "lab", "selector": "status in ("})),
        "selector",
    );
    world.put("pool", json!({"name": "lab", "selector": "status=active"}));
    world.label("m2", "status", "active");
    assert_eq!(world.gets(claim("a", 1)), "m2");
    world.refuses(claim("b", 1), "1 outside the pool's selector");
    world.label("m2", "status", "failed");
    assert_eq!(world.gets(claim("a", 1)), "m2");
}

#[test]
fn a_machine_that_a_prune_has_kept_gets_no_claim_until_it_is_applied_again() {
    let mut world = lab(1);
    let machine = world.state.machine("m1").unwrap().clone();
    world.run(world.applying(machine.clone()));
    world.run(LifecycleCommand::KeepPruned {
        name: "m1".into(),
        set: SetName::default(),
    });
    world.reload();
    world.refuses(claim("a", 1), "1 removed from the site files");
    world.run(world.applying(machine));
    assert_eq!(world.gets(claim("a", 1)), "m1");
}
