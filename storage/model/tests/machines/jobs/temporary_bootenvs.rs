//! An install, a job and a pool keep their bootenv in their own records.

use muster_model::command::{Admission, ClaimCommand, Steering};
use muster_model::event::Subject;
use muster_model::{AgentProcess, Command, Environment, InstallStatus, Object, ObjectKind};
use serde_json::json;

use super::claims::{claim, claim_with, delete, lab, release};
use super::lifecycle::diskless::{DISKLESS, diskless_process};
use super::{FIRST, REBOOTED, World, enroll, site};

impl World {
    /// What a machine boots now.
    pub(super) fn booted(&self, name: &str) -> &str {
        self.state.bootenv_of(self.state.machine(name).unwrap())
    }

    /// What it boots, and what its row has.
    pub(super) fn bootenvs(&self, name: &str) -> (&str, &str) {
        let stored = &self.state.machine(name).unwrap().bootenv;
        (self.booted(name), stored.as_str())
    }

    /// The bootenvs in the events of machines that the last write has had.
    fn told_bootenvs(&self) -> Vec<&str> {
        let told = self.events.iter().filter_map(|subject| match subject {
            Subject::Object(Object::Machine(machine)) => Some(machine.bootenv.as_str()),
            _ => None,
        });
        told.collect()
    }

    /// `m1` ends its step `boot`.
    fn boot_into_ram(&mut self) {
        let machine = self.uuid("m1");
        let in_memory = AgentProcess {
            environment: Environment::Memory,
            ..REBOOTED
        };
        self.call("m1", FIRST);
        self.serve_ram(machine);
        self.run(enroll(machine, Admission::Boot, 2));
        self.call("m1", in_memory);
    }

    fn choose_bootenv(&self, bootenv: &str) -> Command {
        self.changed("m1", json!({"bootenv": bootenv}))
    }
}

#[test]
fn an_install_has_its_bootenv_in_its_record_and_leaves_the_machine_on_its_disk() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.run(world.choose_bootenv("hold"));
    world.run(world.install_order("m1"));
    assert_eq!(world.bootenvs("m1"), ("deb", "hold"));
    assert_eq!(world.told_bootenvs(), ["deb"]);
    world.refuses(delete(ObjectKind::Bootenv, "deb"), "machine `m1`");

    world.label("m1", "rack", "r1");
    assert_eq!(world.told_bootenvs(), ["deb"]);
    world.run(world.choose_bootenv("deb"));
    for other in ["hold", "local", "ram"] {
        world.refuses(world.choose_bootenv(other), "muster machines cancel m1");
    }
    assert_eq!(world.bootenvs("m1"), ("deb", "hold"));

    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(world.bootenvs("m1"), ("local", "local"));
    assert_eq!(world.told_bootenvs(), ["local"]);
}

#[test]
fn a_machine_keeps_the_bootenv_in_which_it_leaves_a_job() {
    let mut world = site(1);
    world.workflow("look", json!([{"boot": "ram"}, {"task": "once"}]));
    world.order("look");
    assert_eq!(world.bootenvs("m1"), ("ram", "local"));
    assert_eq!(world.told_bootenvs(), ["ram"]);
    world.boot_into_ram();
    world.steer(Steering::Cancel, &[]);
    assert_eq!(world.bootenvs("m1"), ("ram", "ram"));
}

#[test]
fn an_install_step_ends_the_bootenv_of_an_earlier_step() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    let steps = json!([{"boot": "ram"}, {"install": "deb"}, {"approve": "Good?"}]);
    world.workflow("w", steps);
    world.order("w");
    world.boot_into_ram();
    assert_eq!(world.bootenvs("m1"), ("deb", "local"));
    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Done);
    assert_eq!(world.bootenvs("m1"), ("local", "local"));
    world.steer(Steering::Approve, &[]);
    world.shows("done: done");
    assert_eq!(world.bootenvs("m1"), ("local", "local"));
}

#[test]
fn a_step_of_always_boots_its_bootenv_after_a_failed_install_step() {
    let mut world = site(1);
    world.put(
        "workflow",
        json!({"name": "w", "steps": [{"install": "deb"}], "always": [{"boot": "ram"}]}),
    );
    world.order("w");
    world.call("m1", FIRST);
    // It has booted its disk instead of the installer.
    world.call("m1", REBOOTED);
    assert!(world.state.active_install(world.uuid("m1")).is_none());
    assert_eq!(world.bootenvs("m1"), ("ram", "local"));
}

#[test]
fn a_person_may_boot_the_configured_bootenv_only_while_the_job_is_stuck() {
    let mut world = site(1);
    world.workflow("w", json!([{"boot": "ram"}]));
    world.order("w");
    world.refuses(world.choose_bootenv("local"), "muster jobs cancel");
    world.tidy_after(1800);
    assert_eq!(world.booted("m1"), "ram");
    world.run(world.choose_bootenv("local"));
    assert_eq!(world.bootenvs("m1"), ("local", "local"));
    assert_eq!(world.told_bootenvs(), ["local"]);
    world.steer(Steering::Retry, &[]);
    assert_eq!(world.bootenvs("m1"), ("ram", "local"));
}

#[test]
fn the_bootenv_of_a_pool_is_no_configuration_until_the_machine_is_handed_on() {
    let ends: [fn(&World) -> ClaimCommand; 2] = [
        |_| claim("b", 1),
        |world| ClaimCommand::Withdraw {
            machines: vec![world.uuid("m1")],
        },
    ];
    for end in ends {
        let mut world = lab(1);
        world.declare_diskless();
        world.run(claim_with("a", 1, |it| it.bootenv = Some(DISKLESS.into())));
        assert_eq!(world.bootenvs("m1"), (DISKLESS, "local"));
        world.boot_diskless();
        world.run(release("a"));
        for _ in 0..2 {
            let report = world.script("m1", diskless_process(1));
            world.send(report);
        }
        assert_eq!(world.bootenvs("m1"), (DISKLESS, "local"));
        world.run(end(&world));
        assert_eq!(world.bootenvs("m1"), (DISKLESS, DISKLESS));
    }
}
