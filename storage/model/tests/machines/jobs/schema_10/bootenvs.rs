//! The switch moves the bootenvs of installs, jobs and claims to their own records.

use muster_model::InstallStatus;
use muster_model::command::Steering;
use serde_json::json;

use super::unfinalized;
use crate::machines::jobs::claims::{claim_with, offer};
use crate::machines::jobs::lifecycle::diskless::DISKLESS;

#[test]
fn a_pending_install_and_an_open_run_take_their_bootenvs_from_the_machines() {
    let mut world = unfinalized(3);
    let (installed, in_job) = (world.uuid("m1"), world.uuid("m2"));
    world.declare_diskless();
    world.workflow("look", json!([{"boot": "ram"}]));
    world.run(world.install_order("m1"));
    world.run(world.changed("m2", json!({"bootenv": DISKLESS})));
    world.run(world.order_with("look", |order| order.machines = vec![in_job]));
    world.run(world.changed("m3", json!({"bootenv": "ram"})));
    assert_eq!(world.bootenvs("m1"), ("deb", "deb"));
    assert_eq!(world.bootenvs("m2"), ("ram", "ram"));

    world.finalize();
    assert_eq!(world.bootenvs("m1"), ("deb", "local"));
    assert_eq!(world.bootenvs("m2"), ("ram", DISKLESS));
    assert_eq!(world.bootenvs("m3"), ("ram", "ram"));

    let attempt = world.begin_install(installed);
    world.end_install(installed, attempt, InstallStatus::Done);
    assert_eq!(world.bootenvs("m1"), ("local", "local"));
    world.steer(Steering::Cancel, &[]);
    assert_eq!(world.bootenvs("m2"), (DISKLESS, DISKLESS));
}

#[test]
fn a_diskless_claim_takes_its_bootenv_from_the_machine() {
    let mut world = unfinalized(1);
    world.declare_diskless();
    world.put("pool", json!({"name": "lab", "release_workflow": "twice"}));
    world.run(offer(vec![world.uuid("m1")]));
    world.run(claim_with("a", 1, |it| it.bootenv = Some(DISKLESS.into())));
    assert_eq!(world.bootenvs("m1"), (DISKLESS, DISKLESS));
    world.finalize();
    assert_eq!(world.bootenvs("m1"), (DISKLESS, "local"));
}
