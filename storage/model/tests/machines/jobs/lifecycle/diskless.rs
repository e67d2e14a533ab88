//! An OS that runs from memory counts as the OS of its machine.

use muster_model::command::{
    Admission, ClaimCommand, DiscoveryCommand, LifecycleCommand, PowerCommand, Steering,
};
use muster_model::state::{AgentAction, BootClient, BootTarget};
use muster_model::{
    AgentProcess, Command, DISKLESS_HOST_KEY, DiskContents, DisklessReport, Environment, NodeId,
    ObjectKind, Octets, Sealed, Sha256, Timestamp,
};
use serde_json::json;
use uuid::Uuid;

use super::rebuild_of;
use crate::machines::jobs::claim_changes::transfer;
use crate::machines::jobs::claims::{claim_with, delete, lab, release, unlisted};
use crate::machines::jobs::holders::{tenants, up_to};
use crate::machines::jobs::{enroll, process, site};
use crate::machines::{World, disk, put, server_with};

pub const DISKLESS: &str = "os";

/// The agent in this boot of a diskless OS.
pub fn diskless_process(boot: u128) -> AgentProcess {
    AgentProcess {
        is_diskless: true,
        ..process(100 + boot, 100 + boot)
    }
}

impl World {
    /// The bootenv `os`, and its medium `v1`.
    pub fn declare_diskless(&mut self) {
        let param = json!({"name": DISKLESS_HOST_KEY, "secure": true});
        self.put(
            "content",
            json!({"name": "diskless", "version": "1", "declares": [param]}),
        );
        self.put(
            "bootenv",
            json!({"name": DISKLESS, "system": "os", "diskless": true}),
        );
        self.put_medium("v1", 1);
    }

    fn put_medium(&mut self, name: &str, build: u8) {
        let image = format!("image-{build}");
        self.put(
            "artifact",
            json!({"path": image, "sha256": Sha256([build; 32]), "size": 1}),
        );
        self.put(
            "medium",
            json!({"name": name, "system": "os", "version": format!("compute@{build}"), "files": {"k": "k", "root": image}, "boot": {"kernel": "k"}}),
        );
    }

    /// What a machine says that boots now.
    pub fn diskless_report(&self, machine: Uuid) -> DisklessReport {
        let medium = self
            .state
            .medium_of(DISKLESS, self.state.machine_with_uuid(machine))
            .unwrap();
        DisklessReport {
            token_end: self.now.plus_secs(86400),
            bootenv: DISKLESS.into(),
            medium: Some(medium.name.clone()),
            sha256: self
                .state
                .artifact(&medium.files["root"])
                .map(|image| image.sha256),
            host_keys: vec!["ssh-ed25519 DISKLESS".into()],
            failure: None,
        }
    }

    pub fn reporting(&self, machine: Uuid, report: DisklessReport) -> LifecycleCommand {
        LifecycleCommand::ReportDisklessBoot {
            machine,
            report: Box::new(report),
            node: NodeId(1),
        }
    }

    /// `m1` boots, reports, and enrolls its agent. Returns the end of its token.
    pub fn boot_diskless(&mut self) -> Timestamp {
        self.pass(60);
        let machine = self.uuid("m1");
        let report = self.diskless_report(machine);
        let token_end = report.token_end;
        self.run(self.script_sent(machine, DISKLESS));
        self.run(self.reporting(machine, report));
        self.run(enroll(
            machine,
            Admission::Diskless(token_end),
            self.index.try_into().unwrap(),
        ));
        token_end
    }

    fn fail_diskless_boot(&mut self) {
        self.pass(60);
        let machine = self.uuid("m1");
        let report = DisklessReport {
            failure: Some("too little memory".into()),
            ..self.diskless_report(machine)
        };
        self.run(self.reporting(machine, report));
    }

    fn choose_medium(&mut self, name: &str) {
        self.put(
            "profile",
            json!({"name": "global", "params": {"install-medium": name}}),
        );
    }

    fn offer_host_key(&mut self, octet: u8) -> Octets {
        let key = Sealed {
            key: 1,
            octets: Octets(vec![octet]),
        };
        self.run(LifecycleCommand::KeepHostKey {
            name: "m1".into(),
            key,
        });
        self.state.machine("m1").unwrap().sealed[DISKLESS_HOST_KEY]
            .octets
            .clone()
    }
}

/// `m1` runs the medium `v1`.
fn running() -> World {
    let mut world = site(1);
    world.declare_diskless();
    world.run(world.changed("m1", json!({"bootenv": DISKLESS})));
    world.boot_diskless();
    world
}

fn claim_diskless(holder: &str) -> ClaimCommand {
    claim_with(holder, 1, |order| order.bootenv = Some(DISKLESS.into()))
}

#[test]
fn the_status_names_the_version_that_runs_until_the_next_boot() {
    let mut world = running();
    assert_eq!(world.status("m1"), "diskless: v1 compute@1");
    assert_eq!(
        world.state.host_keys(world.uuid("m1")),
        ["ssh-ed25519 DISKLESS"]
    );
    world.put_medium("v1", 2);
    world.reload();
    assert_eq!(
        world.status("m1"),
        "diskless: v1 compute@1, until its next boot"
    );
    world.boot_diskless();
    assert_eq!(world.status("m1"), "diskless: v1 compute@2");
    world.fail_diskless_boot();
    assert_eq!(world.status("m1"), "failed: os: too little memory");
    assert!(!world.state.has_os(world.uuid("m1")));
}

#[test]
fn a_boot_of_something_else_ends_the_diskless_os() {
    let mut world = running();
    let machine = world.uuid("m1");
    world.run(world.changed("m1", json!({"bootenv": "ram"})));
    assert!(world.state.has_os(machine));
    world.serve_ram(machine);
    assert!(!world.state.has_os(machine));
    assert!(world.state.host_keys(machine).is_empty());
}

#[test]
fn the_token_of_a_boot_reports_once_and_enrolls_one_agent() {
    let mut world = running();
    let machine = world.uuid("m1");
    let token_end = world.boot_diskless();
    let forged = DisklessReport {
        host_keys: vec!["ssh-ed25519 OTHER".into()],
        ..world.diskless_report(machine)
    };
    world.run(world.reporting(machine, forged));
    assert_eq!(world.state.host_keys(machine), ["ssh-ed25519 DISKLESS"]);
    assert!(
        world
            .try_run(enroll(machine, Admission::Diskless(token_end), 3))
            .is_err()
    );
    // Each user of the OS can read the token on the kernel's line.
    world.pass(60);
    world.run(world.script_sent(machine, DISKLESS));
    assert!(world.try_run(enroll(machine, Admission::Boot, 3)).is_err());
    let agents = world.state.agents_of(machine).unwrap();
    assert_eq!(
        agents.environment_of(&agents.memory.unwrap().hash),
        Some(Environment::Os)
    );
}

#[test]
fn tasks_for_the_os_run_and_an_erase_does_not() {
    let mut world = running();
    world.put(
        "task",
        json!({"name": "update", "script": "true", "runs_in": "system"}),
    );
    world.order("update");
    let report = world.script("m1", diskless_process(1));
    world.send(report);
    world.shows("done: done");
    world.refuses(world.order_with("erase", |_| {}), "runs only in memory");
}

#[test]
fn a_reboot_step_ends_with_the_next_boot_or_its_failure() {
    let mut world = running();
    world.workflow("restart", json!([{"reboot": true}]));
    world.order("restart");
    assert!(matches!(
        world.call("m1", diskless_process(1)),
        AgentAction::Reboot
    ));
    world.boot_diskless();
    world.call("m1", diskless_process(2));
    world.shows("done: done");

    world.order("restart");
    world.call("m1", diskless_process(2));
    world.fail_diskless_boot();
    world.shows("paused: failed");
}

#[test]
fn the_diskless_bootenv_of_a_claim_does_not_become_configuration_by_its_release() {
    let mut world = lab(1);
    world.declare_diskless();
    world.put("bootenv", json!({"name": "ram", "kernel": "k"}));
    world.workflow("twice", json!([{"boot": "ram"}]));
    world.run(claim_diskless("a"));
    world.run(release("a"));
    let machine = world.state.machine("m1").unwrap();
    assert_eq!(world.booted("m1"), "ram");
    assert_eq!(world.state.configured_bootenv(machine), "local");
}

#[test]
fn the_diskless_bootenv_of_a_claim_is_no_configuration_after_a_cancelled_release() {
    let mut world = lab(1);
    world.declare_diskless();
    world.run(claim_diskless("a"));
    world.boot_diskless();
    world.run(release("a"));
    world.steer(Steering::Cancel, &[]);
    let machine = world.state.machine("m1").unwrap();
    assert_eq!(world.booted("m1"), DISKLESS);
    assert_eq!(world.state.configured_bootenv(machine), "local");
}

#[test]
fn a_medium_stays_while_a_machine_runs_it_or_is_to_boot_it() {
    let mut world = running();
    world.put_medium("v2", 2);
    world.choose_medium("v2");
    for name in ["v1", "v2"] {
        world.refuses(delete(ObjectKind::Medium, name), "m1");
    }
    world.boot_diskless();
    world.run(delete(ObjectKind::Medium, "v1"));
}

#[test]
fn a_new_medium_changes_no_machine_until_it_is_chosen() {
    let mut world = running();
    world.put_medium("os", 2);
    assert_eq!(world.status("m1"), "diskless: v1 compute@1");
    world.choose_medium("os");
    assert_eq!(
        world.status("m1"),
        "diskless: v1 compute@1, until its next boot"
    );
}

#[test]
fn a_cancelled_install_leaves_the_machine_diskless() {
    let mut world = running();
    world.order_and_cancel_install("m1");
    assert_eq!(world.booted("m1"), DISKLESS);
    assert_eq!(world.status("m1"), "diskless: v1 compute@1");

    // It may have booted its disk without asking a node.
    world.run(world.changed("m1", json!({"bootenv": "local"})));
    assert!(world.state.host_keys(world.uuid("m1")).is_empty());
    world.order_and_cancel_install("m1");
    assert_eq!(world.booted("m1"), "local");
}

#[test]
fn a_machine_without_disks_is_released_and_one_that_could_not_boot_is_claimed_last() {
    let mut world = lab(2);
    world.declare_diskless();
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.put("pool", json!({"name": "lab", "release_workflow": "purge"}));
    world.run(world.changed("m1", json!({"params": {"install-agent": true}})));
    let (machine, sighting) = (
        world.uuid("m1"),
        server_with(1, |hardware| hardware.disks.clear()),
    );
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    assert_eq!(world.gets(claim_diskless("ann")), "m1");
    world.fail_diskless_boot();
    world.run(release("ann"));
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free free");
    assert_eq!(world.gets(claim_diskless("bob")), "m2");
}

/// The release of `m1` erases both of its disks.
fn with_two_disks() -> World {
    let mut world = lab(1);
    world.declare_diskless();
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.put("pool", json!({"name": "lab", "release_workflow": "purge"}));
    let_release_erase(&mut world, &["D1", "D2"]);
    let disks = vec![disk("sda", 480, "D1"), disk("sdb", 480, "D2")];
    let (machine, sighting) = (
        world.uuid("m1"),
        server_with(1, |hardware| hardware.disks = disks),
    );
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    world
}

fn let_release_erase(world: &mut World, serials: &[&str]) {
    let params = json!({"install-disk": {"serial": "D1"}, "erase-disks": serials});
    world.run(world.changed("m1", json!({"params": params})));
}

#[test]
fn a_claim_gets_no_diskless_os_if_its_release_would_leave_out_a_disk() {
    let mut world = with_two_disks();
    let_release_erase(&mut world, &["D1"]);
    world.refuses_to_leave(claim_diskless("ann"), unlisted("D2"));
    world.run(world.changed("m1", json!({"bootenv": DISKLESS})));
    world.refuses_to_leave(claim_with("ann", 1, |_| {}), unlisted("D2"));

    world.run(world.changed("m1", json!({"bootenv": "local"})));
    let_release_erase(&mut world, &["D1", "D2"]);
    assert_eq!(world.gets(claim_with("ann", 1, |_| {})), "m1");
    let_release_erase(&mut world, &["D1"]);
    let machine = world.uuid("m1");
    let mut order = rebuild_of(world.state.claim_of(machine).unwrap(), machine);
    order.bootenv = DISKLESS.into();
    world.refuses_to_leave(ClaimCommand::Rebuild(order), unlisted("D2"));
}

#[test]
fn the_disks_count_as_the_holders_before_a_boot_is_reported() {
    let mut world = with_two_disks();
    let machine = world.uuid("m1");
    let contents = |world: &World| {
        let lifecycle = world.state.lifecycle(machine);
        Vec::from_iter(lifecycle.disks.values().map(|disk| disk.contents))
    };
    world.gets(claim_with("ann", 1, |_| {}));
    world.run(release("ann"));
    world.succeed("m1");
    assert_eq!(contents(&world), [DiskContents::Erased; 2]);
    world.gets(claim_diskless("bob"));
    assert_eq!(contents(&world), [DiskContents::Unknown; 2]);
}

#[test]
fn after_a_restore_a_claim_gets_its_diskless_os_only_when_it_is_confirmed() {
    let boots_diskless = |world: &World| {
        let mac = world.state.machine("m1").unwrap().macs[0];
        world.state.boot_plan(&BootClient { mac }).target != BootTarget::Local
    };
    let mut world = tenants(up_to(1));
    world.declare_diskless();
    world.try_as("ann", claim_diskless("a")).unwrap();
    let key = world.offer_host_key(1);
    world.restore();
    world.run(PowerCommand::Resume);
    assert!(!boots_diskless(&world));
    world.run(transfer("ann"));
    assert!(boots_diskless(&world));
    assert_eq!(world.offer_host_key(2), key);

    world.run(transfer("bob"));
    assert_ne!(world.offer_host_key(2), key);
}

#[test]
fn a_claim_boots_a_diskless_os_and_its_host_key_ends_with_the_release() {
    let mut world = lab(1);
    world.declare_diskless();
    assert_eq!(world.gets(claim_diskless("ann")), "m1");
    assert_eq!(world.booted("m1"), DISKLESS);
    assert!(world.state.install(world.uuid("m1")).is_none());
    assert_eq!(world.offer_host_key(1), world.offer_host_key(2));
    world.boot_diskless();

    world.run(release("ann"));
    for _ in 0..2 {
        let report = world.script("m1", diskless_process(1));
        world.send(report);
    }
    // The former holder is root until the machine restarts.
    world.offer_host_key(2);
    assert_eq!(world.gets(claim_diskless("bob")), "m1");
    assert_eq!(world.offer_host_key(3), Octets(vec![3]));
    assert_eq!(
        world.status("m1"),
        "diskless: v1 compute@1, until its next boot"
    );
}

#[test]
fn a_raid_volume_takes_no_drive_that_a_diskless_os_may_use() {
    let mut world = running();
    world.run(world.changed("m1", json!({"params": {"raid-volumes": []}})));
    let machine = world.state.machine("m1").unwrap();
    assert!(
        world
            .state
            .raid_change(machine, false)
            .unwrap()
            .has_unnamed_data
    );
}

#[test]
fn the_host_key_follows_a_renamed_param() {
    let mut world = running();
    let renamed = json!({"param/diskless-host-key": "other-key"});
    world.put(
        "content",
        json!({"name": "diskless", "version": "2", "declares": [{"name": "other-key", "secure": true}], "renamed": renamed}),
    );
    let key = Sealed {
        key: 1,
        octets: Octets(vec![1]),
    };
    let name = "m1".into();
    world.run(LifecycleCommand::KeepHostKey { name, key });
    assert!(
        world
            .state
            .machine("m1")
            .unwrap()
            .sealed
            .contains_key("other-key")
    );
}

#[test]
fn a_rebuild_changes_between_an_installed_and_a_diskless_os() {
    let mut world = lab(1);
    world.declare_diskless();
    world.gets(claim_diskless("ann"));
    world.boot_diskless();
    let machine = world.uuid("m1");
    let mut order = rebuild_of(world.state.claim_of(machine).unwrap(), machine);
    world.run(ClaimCommand::Rebuild(order.clone()));
    assert!(world.state.active_install(machine).is_some());
    world.run(Command::CancelInstall { machine });
    order.bootenv = DISKLESS.into();
    world.run(ClaimCommand::Rebuild(order));
    assert!(world.state.active_install(machine).is_none());
    assert_eq!(
        world.status("m1"),
        "diskless: v1 compute@1, until its next boot"
    );
}

#[test]
fn a_diskless_bootenv_installs_nothing() {
    let bootenv = json!({"name": "os", "kernel": "k", "diskless": true, "installs": true});
    site(0).refuses(
        put("bootenv", bootenv),
        "cannot both install and be diskless",
    );
}
