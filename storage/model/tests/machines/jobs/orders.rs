//! What an order fixes, what blocks it, and what its steps leave.

use muster_model::command::JobOrder;
use muster_model::{Command, Disk, Hardware, ObjectKind, OutputValue};
use serde_json::json;
use uuid::Uuid;

use super::{FIRST, World, site};
use crate::machines::{has, mac, server, server_with};

fn install(machine: Uuid) -> Command {
    Command::OrderInstall {
        machine,
        bootenv: "deb".into(),
        attempts: None,
    }
}

fn lock(machine: Uuid) -> Command {
    Command::LockMachine {
        machine,
        reason: "in use".into(),
    }
}

fn hook(name: &'static str) -> impl FnOnce(&mut JobOrder) {
    move |order| order.params.extend([("hook".to_owned(), json!(name))])
}

#[test]
fn groups_run_one_after_the_other_on_the_machines_that_the_order_found() {
    let mut world = site(3);
    let label = |machine, role: &str| Command::LabelMachine {
        machine,
        set: [("role".to_owned(), role.to_owned())].into(),
        remove: [].into(),
    };
    world.run(label(world.uuid("m2"), "db"));
    world.run(label(world.uuid("m3"), "db"));
    let steps = json!([{"task": "once", "on": {"role": "db"}, "one": true},
        {"workflow": "twice", "on": {"role": "db"}, "at_once": 1}, {"task": "once"}]);
    world.workflow("w", steps);
    world.order("w");
    world.run(label(world.uuid("m1"), "db"));
    for (phases, next) in [
        ("running: later ready queued", "m2"),
        ("running: later ready queued", "m2"),
        ("running: later ready queued", "m2"),
        ("running: later later ready", "m3"),
        ("running: later later ready", "m3"),
        ("running: ready ready ready", "m1"),
    ] {
        world.shows(phases);
        world.succeed(next);
        world.reload();
    }
}

#[test]
fn a_param_names_a_step_or_leaves_it_out_and_cannot_make_a_cycle() {
    for (name, steps) in [("", 1), ("often", 2), ("twice", 3)] {
        let mut world = site(1);
        world.workflow("w", json!([{"workflow": "$hook"}, {"task": "once"}]));
        world.refuses(
            world.order_with("w", |_| {}),
            "give the job the param hook=NAME",
        );
        world.refuses(world.order_with("w", hook("w")), "runs itself");
        world.refuses(world.order_with("w", hook("gone")), "no task or workflow");
        world.run(world.order_with("w", hook(name)));
        assert_eq!(world.state.job(1).unwrap().0.steps.len(), steps, "{name}");
    }
}

#[test]
fn all_that_stands_against_an_order_is_said_at_once() {
    let mut world = site(2);
    world.declare_erase();
    world.put("machine", json!({"name": "m3", "macs": [mac(3)]}));
    world.run(lock(world.uuid("m1")));
    world.run(install(world.uuid("m2")));
    world.workflow(
        "w",
        json!([{"task": "needy"}, {"task": "erase"}, {"power": "off"}]),
    );
    let refusal = world.try_run(world.order_with("w", |_| {})).unwrap_err();
    for words in [
        "m1: it is locked",
        "m2: it is being installed",
        "m3: it has no agent; run `muster machines enroll m3`",
        "m3: it has no BMC",
        "m3: the serials of its disks are not known",
        "m1, m2, m3: task `needy` needs param `layout`",
        "task `erase` runs only in memory",
    ] {
        has(&refusal, words);
    }
}

#[test]
fn a_machine_in_a_job_is_not_ordered_installed_locked_or_deleted() {
    let mut world = site(1);
    world.order("once");
    let (machine, again) = (world.uuid("m1"), world.order_with("once", |_| {}));
    let delete = Command::Delete {
        kind: ObjectKind::Machine,
        key: "m1".into(),
    };
    for command in [again.into(), install(machine), lock(machine), delete] {
        world.refuses(command, "is in job 1");
    }
    world.succeed("m1");
    world.order("once");
}

#[test]
fn a_job_keeps_the_tasks_and_steps_that_were_ordered() {
    let mut world = site(1);
    world.order("twice");
    world.put(
        "task",
        json!({"name": "once", "script": "newer", "repeatable": true}),
    );
    world.workflow("twice", json!([{"task": "often"}]));
    world.succeed("m1");
    has(
        &world.state.job(1).unwrap().0.task(1).unwrap().script,
        "echo",
    );
    world.script("m1", FIRST);
    world.call("m1", super::REBOOTED);
    world.shows("paused: interrupted");
}

#[test]
fn outputs_end_with_their_job_unless_the_task_keeps_them() {
    let mut world = site(1);
    world.put(
        "task",
        json!({"name": "raid", "script": "true", "keeps": ["layout"]}),
    );
    world.workflow("w", json!([{"task": "raid"}, {"task": "needy"}]));
    world.order("w");
    let (mut report, token) = (world.script("m1", FIRST), OutputValue::Plain("t".into()));
    report.outputs.insert("token".into(), token.clone());
    report.params.insert("layout".into(), json!("raid1"));
    world.send(report);
    world.reload();
    let sources = [world.uuid("m1"), Uuid::nil()];
    for source in sources {
        assert_eq!(world.state.outputs(1, source).next().unwrap().value, token);
    }
    world.succeed("m1");
    assert_eq!(sources.map(|it| world.state.outputs(1, it).count()), [0, 0]);
    assert_eq!(world.state.machine("m1").unwrap().params["layout"], "raid1");
}

#[test]
fn a_rule_starts_a_workflow_under_the_guards_of_an_install() {
    let mut world = site(1);
    world.delete_machine("m1");
    world.workflow("w", json!([{"boot": "ram"}, {"task": "erase"}]));
    world.put(
        "rule",
        json!({"name": "r", "workflow": "w", "installs_per_hour": 1}),
    );
    world.waits(&server(1), "has known it");
    world.waits(&server_with(2, |it| it.disks[0].blank = false), "overwrite");
    assert_eq!(world.boot(&server(3)).unwrap(), "tag3");
    assert_eq!(world.run_of("tag3").disks, ["DISK3"]);
    world.waits(&server(4), "limit");
    assert_eq!(world.state.all_jobs().count(), 1);
}

/// Seen with other tools: cleaning takes all disks, also shared ones.
#[test]
fn an_order_leaves_out_removable_and_remote_disks() {
    let mut world = site(0);
    world.workflow("w", json!([{"boot": "ram"}, {"task": "erase"}]));
    world.put("rule", json!({"name": "r", "workflow": "w"}));
    let more = |it: &mut Hardware| {
        let disk = |name: &str, removable, remote| Disk {
            name: name.into(),
            serial: name.into(),
            removable,
            remote,
            ..it.disks[0].clone()
        };
        it.disks
            .extend([disk("usb", true, false), disk("san", false, true)]);
    };
    assert_eq!(world.boot(&server_with(1, more)).unwrap(), "tag1");
    assert_eq!(world.run_of("tag1").disks, ["DISK1"]);
}

#[test]
fn an_order_is_refused_if_its_disks_are_not_those_that_were_shown() {
    let mut world = site(1);
    world.workflow("w", json!([{"boot": "ram"}, {"task": "erase"}]));
    let order = |world: &World, shown: &str| {
        world.order_with("w", |it| {
            it.params.insert("erase-disks".into(), json!(["B"]));
            it.disks.insert("m1".into(), vec![shown.into()]);
        })
    };
    world.refuses(order(&world, "A"), "m1: its disks have changed");
    world.run(order(&world, "B"));
    assert_eq!(world.run_of("m1").disks, ["B"]);
}

#[test]
fn a_step_is_not_what_somebody_did_not_mean() {
    let mut world = site(1);
    world.put("profile", json!({"name": "global", "params": {"hook": ""}}));
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(1)], "params": {"hook": "once"}}),
    );
    world.workflow("w", json!([{"task": "$hook"}, {"task": "twice"}]));
    for why in [
        "m1: it has its own value of param `hook`",
        "write `workflow: twice`",
    ] {
        world.refuses(world.order_with("w", |_| {}), why);
    }
}
