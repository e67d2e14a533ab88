//! Only an installer or an erase changes what is stored about a disk, and the status follows from that.

use muster_model::command::{Admission, DiscoveryCommand, Steering, StepReport};
use muster_model::{
    AgentProcess, CONFIRM_INSTALL, Command, DiskContents, Environment, InstallStatus,
    InstallVerdict, NodeId, Seen, TimelineStep,
};
use serde_json::{Value, json};

use crate::machines::jobs::claims::{claim, offer, release};
use crate::machines::jobs::{FIRST, enroll, failure, site};
use crate::machines::{World, disk, has, server_with};

impl World {
    fn contents(&self, name: &str) -> DiskContents {
        self.state.disk_summary(self.uuid(name)).contents
    }

    fn bulk_skips(&self, name: &str, bootenv: &str, reinstall: bool) -> bool {
        self.state
            .why_install_skips(self.uuid(name), bootenv, reinstall)
            .is_some()
    }

    /// An install of `m1` without `reinstall` is refused.
    #[track_caller]
    fn needs_reinstall(&mut self) {
        let refusal = self.try_run(self.install_order("m1")).unwrap_err();
        assert_eq!(refusal.code(), "data_loss");
    }

    /// Boots the installer of `m1`, which may fetch a file.
    fn reinstall_until(&mut self, fetched: Option<&str>) -> muster_model::Attempt {
        let machine = self.uuid("m1");
        self.run(self.install_order("m1"));
        let attempt = self.begin_install(machine);
        self.run(self.kernel_sent(machine));
        let steps = fetched.map(|path| TimelineStep::File {
            path: path.to_owned(),
        });
        let seen = Vec::from_iter(steps.map(|step| Seen {
            machine,
            at: self.now,
            step,
        }));
        self.run(Command::Saw {
            node: NodeId(1),
            seen,
        });
        attempt
    }

    /// Installs `m1`, which has two disks, and starts a script that erases these.
    fn install_and_erase(&mut self, erased: &Value) -> StepReport {
        let machine = self.uuid("m1");
        let sighting = server_with(1, |hardware| {
            hardware.disks.push(disk("sdb", 4000, "DATA1"))
        });
        self.run(DiscoveryCommand::Inventory { machine, sighting });
        self.run_installer("m1", InstallStatus::Done);
        self.run(self.changed(
            "m1",
            json!({"bootenv": "ram", "params": {"erase-disks": erased}}),
        ));
        self.serve_ram(machine);
        self.declare_erase();
        self.run(enroll(machine, Admission::Boot, 2));
        self.run(self.order_with("erase", |order| order.machines = vec![machine]));
        self.script(
            "m1",
            AgentProcess {
                environment: Environment::Memory,
                ..FIRST
            },
        )
    }

    /// Claims a machine, installs it, and begins a release that erases it.
    fn install_and_release(&mut self, name: &str) {
        let machine = self.uuid(name);
        self.put(
            "task",
            json!({"name": "wipe", "script": "true", "destroys": true, "erases_disks": true}),
        );
        self.run(DiscoveryCommand::Inventory {
            machine,
            sighting: server_with(1, |_| {}),
        });
        self.run(self.changed(name, json!({"params": {"install-agent": true}})));
        self.workflow("release", json!([{"task": "wipe"}]));
        self.put("pool", json!({"name": "lab"}));
        self.run(offer(vec![machine]));
        self.run(claim("a", 1));
        self.run_installer(name, InstallStatus::Done);
        let invitation = self.invite(machine, 2);
        self.run(enroll(machine, invitation, 2));
        self.run(release("a"));
    }
}

#[test]
fn the_disk_and_the_status_follow_an_install() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    has(world.status("m1"), "unknown: ");
    world.run(world.install_order("m1"));
    has(world.status("m1"), "pending: deb");
    let attempt = world.begin_install(machine);
    has(world.status("m1"), "installing: deb, attempt 1");
    assert_eq!(world.contents("m1"), DiskContents::Unknown);
    world.run(world.kernel_sent(machine));
    assert_eq!(world.contents("m1"), DiskContents::PartlyWritten);
    world.pass(60);
    world.end_install(machine, attempt, InstallStatus::Done);
    world.reload();
    assert_eq!(world.status("m1"), "installed: deb");
    assert_eq!(world.state.lifecycle(machine).disk.since, Some(world.now));
}

#[test]
fn a_cancelled_reinstall_leaves_the_os_unless_its_installer_may_have_written() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.run_installer("m1", InstallStatus::Done);
    world.order_and_cancel_install("m1");
    assert_eq!(world.status("m1"), "installed: deb");
    assert!(world.bulk_skips("m1", "deb", false));
    assert!(!world.bulk_skips("m1", "deb", true));
    assert!(!world.bulk_skips("m1", "other", false));

    world.reinstall_until(None);
    world.run(Command::CancelInstall { machine });
    has(
        world.status("m1"),
        "failed: deb was stopped, and is not known to have written",
    );
    world.needs_reinstall();

    world.reinstall_until(Some(CONFIRM_INSTALL));
    world.run(Command::CancelInstall { machine });
    has(world.status("m1"), "failed: deb has started on its disk");
    world.needs_reinstall();

    // Stopping a later installer does not bring the OS back.
    world.reinstall_until(None);
    world.run(Command::CancelInstall { machine });
    has(world.status("m1"), "failed: deb has started on its disk");
    assert!(!world.bulk_skips("m1", "deb", false));
}

#[test]
fn what_is_known_of_an_unfinished_install_depends_on_whether_the_installer_confirms() {
    for (confirms, fetched, fails, is_untouched) in [
        (true, Some("answers"), false, true),
        (true, Some("answers"), true, true),
        (true, Some(CONFIRM_INSTALL), true, false),
        (false, Some("answers"), false, false),
        (false, None, true, false),
    ] {
        let mut world = site(1);
        let machine = world.uuid("m1");
        world.put("template", json!({"name": "answers", "contents": "yes"}));
        let files = json!([{"path": "answers", "template": "answers"}]);
        world.put("bootenv", json!({"name": "deb", "kernel": "k", "installs": true, "files": files, "confirms_install": confirms}));
        world.run_installer("m1", InstallStatus::Done);
        let attempt = world.reinstall_until(fetched);
        if fails {
            world.end_install(machine, attempt, InstallStatus::Failed);
        } else {
            world.run(Command::CancelInstall { machine });
        }
        assert_eq!(
            !world.state.disk_summary(machine).may_be_written,
            is_untouched,
            "{confirms} {fetched:?} {fails}"
        );
        world.needs_reinstall();
    }
}

#[test]
fn a_suspended_request_for_another_os_does_not_make_a_bulk_install_erase_the_present_one() {
    let mut world = site(1);
    world.run_installer("m1", InstallStatus::Done);
    world.put(
        "bootenv",
        json!({"name": "rpm", "kernel": "k", "installs": true}),
    );
    world.run(Command::OrderInstall {
        machine: world.uuid("m1"),
        bootenv: "rpm".into(),
        attempts: None,
    });
    world.restore();
    assert!(world.bulk_skips("m1", "deb", false));
}

#[test]
fn a_failed_install_has_the_words_of_its_installer() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.run(world.install_order("m1"));
    let verdict = Some(InstallVerdict {
        attempt: world.begin_install(machine),
        status: InstallStatus::Failed,
    });
    world.run(Command::Report {
        machine,
        body: "\n no disk found\nmore".into(),
        verdict,
        node: None,
    });
    assert_eq!(world.status("m1"), "failed: deb: no disk found");
    assert_eq!(world.contents("m1"), DiskContents::PartlyWritten);
}

#[test]
fn a_release_changes_the_disk_only_when_its_erase_runs() {
    let mut world = site(1);
    world.install_and_release("m1");
    has(world.status("m1"), "releasing: ");
    assert_eq!(world.contents("m1"), DiskContents::Os);
    let report = world.script("m1", FIRST);
    assert_eq!(world.contents("m1"), DiskContents::PartlyWritten);
    world.send(failure(report));
    has(world.status("m1"), "failed: release");
    world.steer(Steering::Retry, &[]);
    world.succeed("m1");
    has(world.status("m1"), "erased: ");
}

#[test]
fn a_task_that_destroys_only_a_data_disk_leaves_the_os() {
    for (erased, expected) in [
        (json!(["DATA1"]), DiskContents::Os),
        (json!(["DISK1", "DATA1"]), DiskContents::Erased),
    ] {
        let mut world = site(1);
        let report = world.install_and_erase(&erased);
        assert_eq!(
            world.status("m1").starts_with("erasing"),
            expected == DiskContents::Erased
        );
        world.send(report);
        assert_eq!(world.contents("m1"), expected, "{erased}");
    }
}
