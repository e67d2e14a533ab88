//! A rebuild installs the machine of a claim with new inputs, and has the checks of a claim.

use muster_model::command::ClaimCommand::Rebuild;
use muster_model::command::RebuildOrder;
use serde_json::json;

use super::rebuild_of;
use crate::machines::jobs::claim_changes::transfer;
use crate::machines::jobs::claims::{claim, claim_with};
use crate::machines::jobs::holders::tenants;
use crate::machines::{World, has, mac};

/// `ann` holds `m1` with the param `old`, and `bob` holds `m2`.
fn claimed() -> (World, RebuildOrder) {
    let mut world = tenants(
        json!([{"verbs": ["claim"], "kinds": ["pools"]}, {"verbs": ["use"], "kinds": ["bootenvs"]}]),
    );
    world.put(
        "pool",
        json!({"name": "lab", "claim_params": ["old", "new", "install-disk", "install-storage"]}),
    );
    let order = claim_with("a", 1, |order| {
        order.params = [("old".into(), json!(1))].into()
    });
    world.try_as("ann", order).unwrap();
    world.try_as("bob", claim("b", 1)).unwrap();
    let order = rebuild_of(world.state.claim("a", "lab").unwrap(), world.uuid("m1"));
    (world, order)
}

fn with_param(order: &RebuildOrder, name: &str) -> RebuildOrder {
    RebuildOrder {
        params: [(name.to_owned(), json!("x"))].into(),
        ..order.clone()
    }
}

#[test]
fn a_rebuild_keeps_the_machine_and_the_claim_and_runs_no_release() {
    let (mut world, order) = claimed();
    world.put("settings", json!({"protect_in_use": true}));
    world
        .try_as("ann", Rebuild(with_param(&order, "new")))
        .unwrap();
    world.reload();
    assert_eq!(world.state.claim_of(world.uuid("m1")).unwrap().id, order.id);
    let params = world.param_names("m1");
    assert!(
        params.contains(&"new") && !params.contains(&"old"),
        "{params:?}"
    );
    has(world.status("m1"), "pending: deb");
    assert_eq!(world.state.all_jobs().count(), 0);
}

#[test]
fn a_rebuild_cannot_change_a_storage_layout() {
    let (mut world, order) = claimed();
    world.put(
        "param",
        json!({"name": "install-storage", "schema": {"format": "storage-layout"}}),
    );
    let refusal = world.try_as("ann", Rebuild(with_param(&order, "install-storage")));
    has(refusal.unwrap_err(), "could erase a data disk");
}

#[test]
fn a_refused_rebuild_changes_nothing() {
    let (mut world, order) = claimed();
    let both = vec![world.uuid("m1"), world.uuid("m2")];
    for (wrong, words) in [
        (with_param(&order, "unlisted"), "`claim_params`"),
        (
            with_param(&order, "install-disk"),
            "could erase a data disk",
        ),
        (
            RebuildOrder {
                bootenv: "ram".into(),
                ..order.clone()
            },
            "does not install",
        ),
        (
            RebuildOrder {
                machines: both,
                ..order.clone()
            },
            "does not hold machine `m2`",
        ),
    ] {
        has(world.try_as("ann", Rebuild(wrong)).unwrap_err(), words);
        assert!(world.param_names("m1").contains(&"old"), "{words}");
        assert!(!world.installs(mac(1)), "{words}");
    }
}

#[test]
fn no_other_tenant_rebuilds_a_claim() {
    let (mut world, order) = claimed();
    let allowed = ["ann", "bob", "admin"].map(|user| world.allows(user, Rebuild(order.clone())));
    assert_eq!(allowed, [true, false, true]);
    world.run(transfer("bob"));
    has(
        world.try_as("ann", Rebuild(order)).unwrap_err(),
        "released or transferred",
    );
}

#[test]
fn a_second_rebuild_corrects_the_first_until_the_installer_boots() {
    let (mut world, order) = claimed();
    world.try_as("ann", Rebuild(order.clone())).unwrap();
    world
        .try_as("ann", Rebuild(with_param(&order, "new")))
        .unwrap();
    world.begin_install(world.uuid("m1"));
    has(
        world.try_as("ann", Rebuild(order)).unwrap_err(),
        "already being installed",
    );
    assert!(world.param_names("m1").contains(&"new"));
}
