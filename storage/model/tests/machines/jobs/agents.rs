//! Each token makes one agent, and what ends its credential.

use muster_model::command::{Admission, JobCommand};
use muster_model::{Command, Environment, Sha256, Status};
use serde_json::json;
use uuid::Uuid;

use super::{enroll, site};
use crate::machines::{DAY, World};

const SPENT: &str = "was used already, or has expired";

fn agent(world: &World, machine: Uuid, secret: u8) -> Option<Environment> {
    world
        .state
        .agents_of(machine)?
        .environment_of(&Sha256([secret; 32]))
}

#[test]
fn an_invitation_works_once_and_for_a_day() {
    let mut world = site(2);
    let machine = world.uuid("m1");
    let by = world.invite(machine, 2);
    world.refuses(
        enroll(machine, Admission::Invitation(Sha256([7; 32])), 2),
        SPENT,
    );
    world.refuses(enroll(world.uuid("m2"), by, 2), SPENT);
    world.pass(DAY - 1);
    world.run(enroll(machine, by, 2));
    world.reload();
    // The agent may have missed the answer.
    world.run(enroll(machine, by, 2));
    world.refuses(enroll(machine, by, 3), SPENT);
    let known = [1, 2].map(|it| agent(&world, machine, it));
    assert_eq!(known, [None, Some(Environment::System)]);

    let by = world.invite(machine, 3);
    world.pass(DAY);
    world.refuses(enroll(machine, by, 3), SPENT);
}

/// Seen with other tools: jobs fail after a reinstall, because of the old identity.
#[test]
fn an_install_ends_the_credential_and_admits_one_new_agent() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.run(Command::OrderInstall {
        machine,
        bootenv: "deb".into(),
        attempts: None,
    });
    assert!(agent(&world, machine, 1).is_some());
    let attempt = world.begin_install(machine);
    assert_eq!(agent(&world, machine, 1), None);
    let by = Admission::Install(attempt);
    world.refuses(enroll(machine, by, 2), SPENT);
    world.end_install(machine, attempt, Status::Done);
    assert!(
        !world
            .state
            .admits_agent(machine, by, world.now.plus_secs(DAY))
    );
    world.run(enroll(machine, by, 2));
    world.run(JobCommand::Dismiss { machine });
    assert_eq!(agent(&world, machine, 2), None);
    world.refuses(enroll(machine, by, 3), SPENT);
}

#[test]
fn deleting_a_machine_ends_its_credential() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.delete_machine("m1");
    assert_eq!(agent(&world, machine, 1), None);
}

#[test]
fn each_boot_into_memory_admits_one_agent_beside_that_of_the_system() {
    let mut world = site(1);
    let mut fields = json!(world.state.machine("m1").unwrap());
    fields["bootenv"] = "ram".into();
    world.put("machine", fields);
    let machine = world.uuid("m1");
    for secret in [2, 3] {
        world.refuses(enroll(machine, Admission::Boot, secret), SPENT);
        world.serve_ram(machine);
        world.run(enroll(machine, Admission::Boot, secret));
    }
    let known = [1, 2, 3].map(|it| agent(&world, machine, it));
    assert_eq!(
        known,
        [Some(Environment::System), None, Some(Environment::Memory)]
    );
}

#[test]
fn an_agent_in_memory_gets_nothing_of_a_machine_that_boots_its_disk() {
    let mut world = site(1);
    world.workflow("w", json!([{"task": "once"}, {"reboot": true}]));
    world.order("w");
    let stale = muster_model::AgentProcess {
        environment: Environment::Memory,
        ..super::REBOOTED
    };
    let report = world.script("m1", super::FIRST);
    assert!(world.state.is_foreign_script(
        report.job,
        report.machine,
        report.start,
        Environment::Memory
    ));
    world.call("m1", stale);
    world.shows("running: running");
    world.send(report);
    world.call("m1", stale);
    world.shows("running: ready");
}
