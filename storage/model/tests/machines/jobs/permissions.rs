//! What a permission has started ends with it.

use muster_model::access::Permissions;
use muster_model::command::Steering::{Cancel, Pause, Resume};
use muster_model::command::{Admission, JobCommand, PowerCommand};
use muster_model::state::AgentAction;
use muster_model::{
    Actor, Command, InstallPhase, JoinToken, ObjectKind, PowerAction, PowerPhase, Revision, Sha256,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{FIRST, World, site};
use crate::machines::{has, put};
use crate::site::entry;

impl World {
    #[track_caller]
    fn run_as(&mut self, user: &str, command: impl Into<Command>) {
        self.index += 1;
        let mut entry = entry(self.now, command.into());
        entry.proposals[0].actor = Actor(user.to_owned());
        let mut outcomes = self.state.apply(Revision::new(self.index, 0), &entry);
        outcomes.remove(0).0.result.expect("accepted");
    }
}

fn role(name: &str, verbs: Value, rack: &str) -> Command {
    let rules = json!([
        {"verbs": verbs, "kinds": ["machines"], "selector": {"rack": rack}},
        {"verbs": ["use"], "kinds": ["*"]},
    ]);
    put("role", json!({"name": name, "rules": rules}))
}

fn move_to(machine: Uuid, rack: &str) -> Command {
    Command::LabelMachine {
        machine,
        set: [("rack".to_owned(), rack.to_owned())].into(),
        remove: [].into(),
    }
}

fn delete_user(name: &str) -> Command {
    Command::Delete {
        kind: ObjectKind::User,
        key: name.to_owned(),
    }
}

/// `ann` has rack `a` with the machine `m1`, `bob` has rack `b`, and `boss` has everything.
fn teams() -> World {
    let mut world = site(1);
    for (name, rack) in [("ann", "a"), ("bob", "b")] {
        world.run(role(name, json!(["read", "run", "install", "power"]), rack));
        world.put("user", json!({"name": name, "roles": [name]}));
    }
    world.put("user", json!({"name": "boss", "roles": ["admin"]}));
    world.run(move_to(world.uuid("m1"), "a"));
    world
}

/// All ways in which `ann` loses her permissions on `m1`, each with a site in which she still has them.
fn losses() -> Vec<(World, Command)> {
    let ways: [fn(Uuid) -> Command; 5] = [
        |_| delete_user("ann"),
        |_| {
            put(
                "user",
                json!({"name": "ann", "roles": ["ann"], "disabled": true}),
            )
        },
        |_| put("user", json!({"name": "ann", "roles": []})),
        |_| role("ann", json!(["read"]), "a"),
        |machine| move_to(machine, "b"),
    ];
    let with_site = ways.into_iter().map(|way| {
        let world = teams();
        let loss = way(world.uuid("m1"));
        (world, loss)
    });
    with_site.collect()
}

#[test]
fn a_job_pauses_with_the_permissions_of_its_user_and_another_goes_on_with_it() {
    for (mut world, loss) in losses() {
        world.run_as("ann", world.order_with("twice", |_| {}));
        let report = world.script("m1", FIRST);
        world.run(loss.clone());
        assert!(world.has_alerted(), "{loss:?}");
        has(&world.state.job(1).unwrap().1.why, "`ann` no longer has");

        world.send(report);
        world.reload();
        world.shows("paused: paused");
        assert_eq!(world.call("m1", FIRST), AgentAction::Wait, "{loss:?}");

        world.run_as("boss", world.steering(Resume, &[]));
        world.put("user", json!({"name": "bob", "roles": []}));
        world.shows("running: ready");
        world.run(delete_user("boss"));
        has(&world.state.job(1).unwrap().1.why, "`boss` no longer has");
    }
}

#[test]
fn other_changes_of_permissions_leave_a_job_alone() {
    let mut world = teams();
    world.run_as("ann", world.order_with("once", |_| {}));
    world.run(delete_user("bob"));
    world.run(role("ann", json!(["read", "run"]), "a"));
    world.succeed("m1");
    world.shows("done: done");
}

#[test]
fn a_job_of_a_rule_or_of_root_does_not_end_with_whoever_has_resumed_it() {
    for actor in ["rule:new", "admin"] {
        let mut world = teams();
        world.run_as(actor, world.order_with("once", |_| {}));
        world.run_as("ann", world.steering(Pause, &[]));
        world.run_as("ann", world.steering(Resume, &[]));
        world.run(delete_user("ann"));
        world.run(move_to(world.uuid("m1"), "b"));
        world.shows("running: ready");
    }
}

#[test]
fn an_enroll_token_and_orders_that_have_not_begun_end_with_the_permission() {
    for (mut world, loss) in losses() {
        let machine = world.uuid("m1");
        let token = Sha256([5; 32]);
        let install = Command::OrderInstall {
            machine,
            bootenv: "deb".into(),
            attempts: None,
        };
        let power = PowerCommand::Order {
            machine,
            action: PowerAction::Off,
            batch: None,
        };
        world.run_as("ann", JobCommand::Invite { machine, token });
        world.run_as("ann", power);
        world.run_as("ann", install);
        let open = |world: &World| {
            let by = Admission::Invitation(token);
            let order = world.state.power(machine).unwrap().order.as_ref().unwrap();
            [
                world.state.admits_agent(machine, by, world.now),
                world.state.install(machine).unwrap().phase != InstallPhase::Cancelled,
                order.phase != PowerPhase::Cancelled,
            ]
        };
        world.run(delete_user("bob"));
        assert_eq!(open(&world), [true; 3]);
        world.run(loss.clone());
        assert_eq!(open(&world), [false; 3], "{loss:?}");
    }
}

#[test]
fn a_join_token_ends_with_the_permission_of_its_maker() {
    let mut world = teams();
    let token = JoinToken {
        hash: Sha256([6; 32]),
        expires_at: world.now.plus_secs(3600),
        made_by: None,
    };
    let key = muster_model::state::RowKey::JoinToken(token.hash).encode();
    let is_stored = |world: &World| world.state.rows().unwrap().iter().any(|it| it.key == key);
    world.run_as("boss", Command::AddJoinToken(token));
    world.run(delete_user("bob"));
    assert!(is_stored(&world));
    world.put("user", json!({"name": "boss", "roles": ["viewer"]}));
    assert!(!is_stored(&world));
}

#[test]
fn to_delete_a_job_needs_run_and_delete_on_its_machines() {
    let mut world = teams();
    world.order("once");
    world.steer(Cancel, &[]);
    for (verbs, rack, may) in [
        (json!(["read", "run", "delete"]), "a", true),
        (json!(["read", "run", "delete"]), "b", false),
        (json!(["read", "run"]), "a", false),
        (json!(["read", "delete"]), "a", false),
    ] {
        world.run(role("ann", verbs.clone(), rack));
        let permissions = Permissions::of_user(&world.state, "ann").unwrap();
        let checked = permissions.check(&world.state, &JobCommand::Delete { job: 1 }.into());
        assert_eq!(checked.is_ok(), may, "{verbs} in {rack}");
    }
}
