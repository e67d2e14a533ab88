//! Each token makes one agent, and what ends its credential.

use muster_model::command::{Admission, JobCommand};
use muster_model::{AgentHost, Command, Environment, InstallStatus, Sha256};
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
    assert_eq!(known, [None, Some(Environment::Os)]);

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
    world.end_install(machine, attempt, InstallStatus::Done);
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
fn each_boot_into_memory_admits_one_agent_beside_that_of_the_os() {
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
        [Some(Environment::Os), None, Some(Environment::Memory)]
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

/// A host whose MACs no machine has. An empty text is a value that its firmware lacks.
fn host(uuid: &str, serial: &str, nics: &[u8]) -> AgentHost {
    let said = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let macs = nics
        .iter()
        .map(|it| muster_model::Mac([6, 0, 0, 0, 0, *it]));
    AgentHost {
        uuid: said(uuid),
        serial: said(serial),
        macs: macs.collect(),
    }
}

fn with_nic_of(world: &World, name: &str, mut host: AgentHost) -> AgentHost {
    host.macs.insert(world.state.machine(name).unwrap().macs[0]);
    host
}

fn bind(machine: Uuid, secret: u8, host: AgentHost) -> JobCommand {
    JobCommand::Bind {
        machine,
        secret: Sha256([secret; 32]),
        host,
    }
}

#[test]
fn a_repaired_host_keeps_its_credential_and_a_copy_of_its_disk_does_not() {
    let cases = [
        ("one new card", host("U", "S", &[1, 3]), true),
        ("only new cards", host("U", "S", &[3]), true),
        ("firmware with another UUID", host("V", "S", &[1, 2]), true),
        ("firmware that says nothing", host("", "", &[1, 2]), true),
        ("another server", host("V", "T", &[3, 4]), false),
        (
            "a clone with the serial of its hypervisor",
            host("V", "S", &[3]),
            false,
        ),
        (
            "a clone with the same first card",
            host("V", "", &[1, 3]),
            false,
        ),
        ("a board with the same UUID", host("U", "T", &[3]), false),
        ("a container", host("", "", &[3]), false),
    ];
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.run(bind(machine, 1, host("U", "S", &[1, 2])));
    world.reload();
    for (case, host, is_accepted) in cases {
        let verdict = world.state.check_host(machine, &host);
        assert_eq!(verdict.is_ok(), is_accepted, "{case}: {verdict:?}");
    }
}

#[test]
fn the_binding_follows_repairs_and_ends_with_its_credential() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    for repaired in [
        host("U", "", &[1]),
        host("U", "", &[2]),
        host("V", "", &[2]),
    ] {
        world.run(bind(machine, 1, repaired));
    }
    let other = host("W", "", &[3]);
    world.refuses(bind(machine, 1, other.clone()), "muster machines enroll m1");
    let with_its_mac = with_nic_of(&world, "m1", other.clone());
    assert_eq!(world.state.check_host(machine, &with_its_mac), Ok(()));

    let by = world.invite(machine, 2);
    world.run(enroll(machine, by, 2));
    world.refuses(
        bind(machine, 1, other.clone()),
        "has expired or was revoked",
    );
    world.run(bind(machine, 2, other));
}

#[test]
fn a_host_that_is_known_as_one_machine_cannot_become_another() {
    let mut world = site(2);
    let m1 = world.uuid("m1");
    let m2 = world.uuid("m2");
    let by_mac = with_nic_of(&world, "m2", host("", "", &[]));
    world.refuses(bind(m1, 1, by_mac), "is machine `m2`, not `m1`");

    let virtual_one = host("U", "", &[1]);
    world.run(bind(m2, 1, virtual_one.clone()));
    world.refuses(bind(m1, 1, virtual_one.clone()), "muster agent dismiss m2");
    assert_eq!(world.state.check_new_host(m1, &host("V", "", &[1])), Ok(()));
    world.run(JobCommand::Dismiss { machine: m2 });
    world.run(bind(m1, 1, virtual_one));
}

#[test]
fn a_clone_with_the_same_firmware_is_known_by_the_nic_of_its_own_machine() {
    let mut world = site(2);
    let m1 = world.uuid("m1");
    world.run(bind(m1, 1, host("U", "S", &[1])));
    let clone = with_nic_of(&world, "m2", host("U", "S", &[]));
    world.refuses(bind(m1, 1, clone), "is machine `m2`, not `m1`");
}
