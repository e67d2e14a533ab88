//! Who uses a machine, what is refused for it, and what a restore leaves to a person.

use muster_model::command::{ClaimCommand, PowerCommand, PutMode, Steering, StepReport};
use muster_model::state::{BootClient, BootTarget, MachineUse};
use muster_model::{
    Actor, ClaimCreation, Command, DiskConsent, GrantLapse, Object, ObjectKind, Revision,
};
use serde_json::json;
use uuid::Uuid;

use super::claims::{claim, claim_with, delete, lab, offer, release, release_by_name};
use super::grants::propose;
use super::{FIRST, site};
use crate::machines::{World, has, mac, put};
use crate::site::entry;

const PROTECTED: &str = "is in use, and the request does not override that";

impl World {
    /// Declares the param `member` as the mark of a purpose, and the task `join` that stores it.
    pub(super) fn declare_purpose(&mut self) {
        let purpose = json!({"text": "a member of", "labels": ["cluster"], "params": ["role"], "workflows": ["replace"]});
        self.put("param", json!({"name": "member", "purpose": purpose}));
        self.put(
            "task",
            json!({"name": "join", "script": "true", "keeps": ["member"]}),
        );
    }

    fn make_member(&mut self, name: &str) {
        let machine = self.uuid(name);
        self.run(self.order_with("join", |order| order.machines = vec![machine]));
        let report = StepReport {
            params: [("member".to_owned(), json!("prod"))].into(),
            ..self.script(name, FIRST)
        };
        self.send(report);
    }

    fn uses(&self, name: &str) -> String {
        MachineUse::list(&self.state.uses_of(self.state.machine(name).unwrap()))
    }

    pub(super) fn install_order(&self, name: &str) -> Command {
        Command::OrderInstall {
            machine: self.uuid(name),
            bootenv: "deb".into(),
            attempts: None,
        }
    }

    fn gets_installer(&self, number: u16) -> bool {
        let plan = self.state.boot_plan(&BootClient { mac: mac(number) });
        matches!(plan.target, BootTarget::Install { .. })
    }

    /// The machine with other values in some fields. As in the API, a `bootenv` among them is the one that it is to boot.
    pub(super) fn changed(&self, name: &str, fields: serde_json::Value) -> Command {
        let known = self.state.machine(name).unwrap();
        let mut all = Object::Machine(known.clone()).fields();
        all.extend(fields.as_object().unwrap().clone());
        let is_switch = fields["bootenv"] == known.bootenv && self.booted(name) != known.bootenv;
        match put("machine", all.into()) {
            Command::Put { object, .. } if is_switch => Command::Put {
                object,
                mode: PutMode::SwitchBootenv,
            },
            plain => plain,
        }
    }
}

#[test]
fn a_machine_is_used_by_a_claim_a_pool_a_job_or_a_purpose() {
    let mut world = lab(2);
    world.declare_purpose();
    world.run(claim("web", 1));
    world.make_member("m1");
    world.order("once");
    assert_eq!(
        world.uses("m1"),
        "held by `web` of user `test` and a member of `prod` and in job 2 (`once`)"
    );
    assert_eq!(world.uses("m2"), "free in pool `lab` and in job 2 (`once`)");
}

#[test]
fn the_protection_refuses_each_way_to_harm_a_member_unless_the_proposal_names_it() {
    let mut world = site(1);
    world.declare_purpose();
    world.make_member("m1");
    world.put("pool", json!({"name": "lab"}));
    world.workflow("wipe", json!([{"boot": "ram"}, {"task": "erase"}]));
    let machine = world.uuid("m1");
    for command in [
        world.install_order("m1"),
        world.order_with("wipe", |_| {}).into(),
        offer(vec![machine]).into(),
        delete(ObjectKind::Machine, "m1"),
        world.changed("m1", json!({"bootenv": "ram"})),
        world.changed("m1", json!({"params": {}})),
        world.changed("m1", json!({"macs": [mac(9)]})),
        put("param", json!({"name": "member"})),
        delete(ObjectKind::Param, "member"),
        Command::Many(vec![put("settings", json!({})), world.install_order("m1")]),
    ] {
        world.refuses(command.clone(), PROTECTED);
        let mut overriding = entry(world.now, command);
        overriding.proposals[0].overridden = vec![machine];
        let outcomes = world
            .state
            .clone()
            .apply(Revision::new(world.index + 1, 0), &overriding);
        assert!(outcomes[0].0.result.is_ok(), "{outcomes:?}");
    }
    let described = world.changed("m1", json!({"description": "harmless"}));
    world.try_run(described).unwrap();
    world.try_run(world.order_with("once", |_| {})).unwrap();
}

#[test]
fn the_audit_log_names_the_use_that_a_request_has_overridden() {
    let mut world = lab(1);
    world.run(claim("web", 1));
    let (machine, order) = (world.uuid("m1"), world.install_order("m1"));
    let consent = DiskConsent {
        give_up: ["m1".to_owned()].into(),
        ..DiskConsent::default()
    };
    propose(&mut world, "admin", order, &[machine], &consent).unwrap();
    let tail = world.state.tail(muster_model::journal::Stream::Audit, 0);
    let entries =
        tail.map(|entry| muster_model::journal::JournalEntry::decode(&entry.stored.0).unwrap());
    has(
        format!("{:?}", Vec::from_iter(entries)),
        "it was held by `web` of user `test`; the request overwrites its disk, and has overridden that protection",
    );
}

#[test]
fn holders_and_the_workflows_of_a_purpose_are_not_hindered() {
    let mut world = lab(1);
    world.run(claim("web", 1));
    for command in [world.install_order("m1"), release("web").into()] {
        has(
            world.try_as("admin", command.clone()).unwrap_err(),
            PROTECTED,
        );
        world.try_run(command).unwrap();
    }

    let mut world = site(1);
    world.declare_purpose();
    world.make_member("m1");
    world.workflow("replace", json!([{"install": "deb"}]));
    world.workflow("more", json!([{"workflow": "replace"}, {"install": "deb"}]));
    world.refuses(world.order_with("more", |_| {}), PROTECTED);
    world.try_run(world.order_with("replace", |_| {})).unwrap();
}

#[test]
fn a_job_does_not_go_on_to_erase_a_machine_that_has_got_a_purpose_since_its_order() {
    for (name, is_own) in [("reinstall", false), ("replace", true)] {
        let mut world = site(1);
        world.declare_purpose();
        world.workflow(name, json!([{"approve": "Go?"}, {"install": "deb"}]));
        world.order(name);
        world.run(world.changed("m1", json!({"params": {"member": "prod"}})));
        let approval = world.steering(Steering::Approve, &[]);
        if is_own {
            world.try_run(approval).unwrap();
        } else {
            world.refuses(approval.clone(), PROTECTED);
            // An override lets the job go on, but does not renew its grant.
            world.run(approval);
            let lapse = GrantLapse::NewPurpose("a member of `prod`".to_owned());
            assert_eq!(world.run_of("m1").lapse(), Some(&lapse));
        }
        assert_eq!(world.installs(mac(1)), is_own);
    }
}

#[test]
fn a_free_machine_that_gets_the_mac_of_an_unerased_one_is_no_longer_free() {
    let mut world = lab(2);
    world.run(claim("web", 1));
    world.run(release("web"));
    world.steer(Steering::Cancel, &[]);
    world.delete_machine("m1");
    world.run(world.changed("m2", json!({"macs": [mac(1)]})));
    assert_eq!(world.uses("m2"), "not yet erased after its holder `web`");
}

#[test]
fn a_release_removes_only_what_content_declares_for_purposes() {
    let mut world = lab(1);
    world.declare_purpose();
    world.run(claim("web", 1));
    let fields = json!({"labels": {"cluster": "prod", "rack": "r1"}, "params": {"member": "prod", "role": "x", "own": 1}});
    world.run(world.changed("m1", fields));
    world.run(release("web"));
    let machine = world.state.machine("m1").unwrap();
    assert_eq!(
        json!([machine.labels, machine.params]),
        json!([{"rack": "r1"}, {"own": 1}])
    );
}

#[test]
fn no_claim_gets_a_free_machine_that_has_a_purpose() {
    let mut world = lab(1);
    world.declare_purpose();
    world.make_member("m1");
    world.refuses(claim("web", 1), "1 in use for another purpose");
}

#[test]
fn a_machine_whose_release_has_failed_is_not_freed_by_coming_back() {
    for keeps_uuid in [true, false] {
        let mut world = lab(1);
        world.run(claim("web", 1));
        world.run(release("web"));
        world.steer(Steering::Cancel, &[]);
        let undelete = world.changed("m1", json!({}));
        world.delete_machine("m1");
        world.reload();
        match keeps_uuid {
            true => world.run(undelete),
            false => world.put("machine", json!({"name": "m1", "macs": [mac(1)]})),
        }
        assert_eq!(world.uses("m1"), "not yet erased after its holder `web`");
        world.run(offer(vec![world.uuid("m1")]));
        assert_eq!(world.pool_phases(), "release_failed");
    }
}

#[test]
fn after_a_restore_installs_and_releases_wait_for_a_person() {
    let mut world = lab(2);
    world.run(claim("web", 1));
    world.run(release("web"));
    world.run(world.install_order("m2"));
    world.restore();
    world.run(PowerCommand::Resume);
    assert!(!world.gets_installer(2));
    let pending = Vec::from_iter(
        world
            .state
            .pending_after_restore()
            .iter()
            .map(ToString::to_string),
    );
    assert_eq!(pending.len(), 3, "{pending:?}");
    has(&pending[0], "the install of machine `m2`");
    has(&pending[1], "may have a new holder");
    has(&pending[2], "the free machines of pool `lab`");
    world.run(release("web"));
    assert_eq!(world.pool_phases(), "release_failed withdrawn");
    let retry = world.state.risks(
        &release_by_name(world.uuid("m1")).into(),
        &Actor("test".into()),
    );
    has(&retry[0], "possibly with a new holder");

    world.run(world.install_order("m2"));
    assert!(world.gets_installer(2));
    assert_eq!(world.state.pending_after_restore().len(), 2);
}

#[test]
fn an_installer_that_runs_during_a_recovery_can_finish() {
    let mut world = site(1);
    let machine = world.uuid("m1");
    world.run(world.install_order("m1"));
    let attempt = world.begin_install(machine);
    world.restore();
    assert!(!world.gets_installer(1));
    world.end_install(machine, attempt, muster_model::InstallStatus::Done);
    assert_eq!(
        world.state.install(machine).unwrap().phase.to_string(),
        "installed"
    );
}

fn create(id: u128, inputs: u64) -> ClaimCommand {
    let id = Uuid::from_u128(id);
    claim_with("web", 1, |order| {
        order.creation = Some(ClaimCreation { id, inputs })
    })
}

fn finish(id: Revision) -> ClaimCommand {
    let (holder, pool) = ("web".to_owned(), "lab".to_owned());
    ClaimCommand::Finish { holder, pool, id }
}

#[test]
fn a_creation_takes_over_only_an_unfinished_one_with_the_same_inputs() {
    let mut world = lab(2);
    let id = |world: &World| world.state.claim("web", "lab").unwrap().id;
    world.run(create(1, 7));
    let first = id(&world);
    world.run(create(1, 7));
    assert_eq!(id(&world), first);
    world.refuses(create(2, 8), "exists");
    assert!(world.try_as("admin", create(2, 7)).is_err());

    world.run(create(2, 7));
    world.refuses(finish(first), "taken it over");
    world.run(ClaimCommand::Release {
        machines: Vec::new(),
        holder: Some("web".to_owned()),
        claim: Some(first),
    });
    assert_eq!(world.pool_phases(), "held free");

    world.run(finish(id(&world)));
    world.refuses(create(3, 7), "exists");
    world.run(claim("web", 1));
    world.run(claim("plain", 1));
    world.refuses(
        claim_with("plain", 1, |order| {
            order.creation = Some(ClaimCreation {
                id: Uuid::nil(),
                inputs: 7,
            })
        }),
        "exists",
    );
}

#[test]
fn the_bootenv_of_a_boot_step_is_by_its_job_until_that_has_ended() {
    let mut world = site(1);
    world.workflow("look", json!([{"boot": "ram"}, {"task": "once"}]));
    let is_by_job = |world: &World| {
        world
            .state
            .has_bootenv_by_job(world.state.machine("m1").unwrap())
    };
    assert!(!is_by_job(&world));
    world.order("look");
    assert!(is_by_job(&world));
    world.steer(Steering::Cancel, &[]);
    assert!(!is_by_job(&world));
}

#[test]
fn a_write_does_not_undo_the_boot_step_of_a_job() {
    let mut world = site(1);
    world.workflow("look", json!([{"boot": "ram"}, {"task": "once"}]));
    world.run(world.changed("m1", json!({"bootenv": "hold"})));
    world.order("look");
    world.run(world.changed("m1", json!({"description": "noisy"})));
    let to_disk = world.changed("m1", json!({"bootenv": "local"}));
    world.refuses(to_disk.clone(), "muster jobs cancel");
    let machine = world.state.machine("m1").unwrap();
    assert_eq!(world.booted("m1"), "ram");
    assert_eq!(world.state.configured_bootenv(machine), "hold");
    world.steer(Steering::Cancel, &[]);
    world.run(to_disk);
}

#[test]
fn before_finalize_the_api_can_tell_which_write_would_abort_an_install() {
    let mut world = World::with_schema(9);
    world.put("bootenv", json!({"name": "own", "installs": true}));
    world.put("machine", json!({"name": "own1", "macs": [mac(900)]}));
    let stored = world.state.object(ObjectKind::Machine, "own1").unwrap();
    let read = stored.revision;
    let machine = world.state.machine("own1").unwrap().uuid;
    world.run(Command::OrderInstall {
        machine,
        bootenv: "own".into(),
        attempts: None,
    });
    let described = world.changed("own1", json!({"description": "noisy"}));
    let to_disk = world.changed("own1", json!({"bootenv": "local"}));
    let state = &world.state;
    assert!(state.check_bootenvs_in(None, &described).is_ok());
    assert!(state.check_bootenvs_in(None, &to_disk).is_err());
    // A patch that has read the machine before the order is stale, and is tried again.
    assert!(state.check_bootenvs_in(Some(read), &to_disk).is_ok());
    // Nodes that are not upgraded yet decide so too.
    world.run(to_disk);
    assert!(world.state.active_install(machine).is_none());
}
