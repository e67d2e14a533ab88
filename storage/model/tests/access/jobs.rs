//! Running a task is root on a machine, and so is writing one. Older rules gain neither.

use muster_model::access::Permissions;
use muster_model::command::{JobCommand, JobOrder, Steering};
use muster_model::{Agents, Arch, Command, Sha256};
use serde_json::json;

use super::{change, delete, eve, put, racks, role};
use crate::site::ModelSite;

/// The task `hello` includes the template `outer`, and that includes `inner`.
#[rustfmt::skip]
fn site() -> ModelSite {
    let mut site = racks();
    site.run(put("template", json!({"name": "inner", "contents": ""})));
    site.run(put("template", json!({"name": "outer", "contents": "{% include \"inner\" %}"})));
    site.run(put("task", json!({"name": "hello", "script": "{% include \"outer\" %}"})));
    site.run(put("task", json!({"name": "reads", "script": "true", "profile": "state"})));
    site.run(put("task", json!({"name": "locks", "script": "true", "profile": "state", "locks_profile": true})));
    site.run(put("task", json!({"name": "keeps", "script": "true", "profile": "state", "keeps": ["a"]})));
    for (name, step) in [
        ("there", json!({"task": "hello", "delegate_to": "m2"})),
        ("ask", json!({"approve": "Sure?"})),
        ("off", json!({"power": "off"})),
        ("fresh", json!({"install": "b1"})),
        ("rescue", json!({"boot": "b1"})),
    ] {
        site.run(put("workflow", json!({"name": name, "steps": [step]})));
    }
    site
}

fn order(site: &ModelSite, name: &str, machines: &[&str]) -> Command {
    let machines = machines
        .iter()
        .map(|it| site.state.machine(it).unwrap().uuid);
    let order = JobOrder {
        name: name.into(),
        machines: machines.collect(),
        ..JobOrder::default()
    };
    JobCommand::Order(order).into()
}

#[test]
#[rustfmt::skip]
fn running_and_writing_tasks_need_permissions_of_their_own() {
    let mut site = site();
    site.run(order(&site, "ask", &["m1", "m2"]));
    let machine = site.state.machine("m1").unwrap().uuid;
    let run = |name| order(&site, name, &["m1"]);
    let edit = |kind, key| change(&site, kind, key, json!({"description": "new"}));
    let content = || put("content", json!({"name": "c", "version": "1.0.0", "tasks": [{"name": "t", "script": "true"}]}));
    let agent = || put("artifact", json!({"path": Agents::program(Arch::X86_64), "sha256": "07".repeat(32), "size": 1}));
    let invite = || Command::from(JobCommand::Invite { machine, token: Sha256([1; 32]) });
    let approve = || Command::from(JobCommand::Steer { job: 1, how: Steering::Approve, machines: vec![machine] });
    let (old, runner) = ("write,delete,install,render,secrets *", "run machines; use *");
    let cases = [
        ("run machines rack=r1; use tasks", run("hello"), "allowed"),
        ("run machines rack=r1; use tasks", order(&site, "hello", &["m1", "m2"]), "does not exist"),
        ("run machines", run("hello"), "`use` on tasks/hello"),
        ("run machines; use tasks", run("ask"), "`use` on workflows/ask"),
        ("admin machines; use tasks", run("hello"), "`run`"),
        (old, run("hello"), "`run`"),
        ("admin *", run("hello"), "allowed"),
        (runner, run("off"), "`power`"),
        (runner, run("fresh"), "`install`"),
        (runner, run("rescue"), "`write`"),
        (runner, run("there"), "allowed"),
        ("run machines rack=r1; read machines; use *", run("there"), "`run` on machines/m2"),
        (runner, run("reads"), "allowed"),
        ("run machines; use tasks", run("reads"), "`use` on profiles/state"),
        (runner, run("locks"), "allowed"),
        ("run machines; use tasks", run("locks"), "`use` on profiles/state"),
        (runner, run("keeps"), "`write` on `params` of profiles/state"),
        ("run machines; use *; write profiles", run("keeps"), "allowed"),
        (runner, invite(), "allowed"),
        (old, invite(), "`run`"),
        (runner, approve(), "allowed"),
        ("run machines rack=r1; read machines; use *", approve(), "`run`"),
        ("run machines rack=r1; use workflows", approve(), "does not exist"),
        (runner, JobCommand::Tidy.into(), "`admin` on cluster"),

        ("write tasks", edit("task", "hello"), "allowed"),
        (old, edit("task", "hello"), "`write`"),
        (old, edit("workflow", "ask"), "`write`"),
        (old, delete("task", "hello"), "`delete`"),
        (old, content(), "`write` on tasks"),
        ("write *; write tasks", content(), "allowed"),
        (old, edit("template", "inner"), "`write` on tasks/hello"),
        (old, edit("template", "part1"), "allowed"),
        ("write *; write tasks", edit("template", "inner"), "allowed"),
        (old, agent(), "`run`"),
        ("write *; run machines rack=r1", agent(), "`run`"),
        ("write *; run machines", agent(), "allowed"),
        (old, role("r", "write tasks"), "permissions that you lack"),
        ("write roles; admin machines", role("r", "run machines"), "permissions that you lack"),
    ];
    for (rules, command, expected) in cases {
        let decided = eve(&mut site, rules).check(&site.state, &command);
        let said = decided.map_or_else(|denied| denied.to_string(), |()| "allowed".to_owned());
        assert!(said.contains(expected), "{rules}: {command:?}: {said}");
    }
}

#[test]
fn of_the_built_in_roles_one_runs_what_others_wrote() {
    let mut site = site();
    site.run(order(&site, "ask", &["m1"]));
    let commands = [
        order(&site, "hello", &["m2"]),
        order(&site, "off", &["m2"]),
        change(&site, "task", "hello", json!({"script": "id"})),
        change(&site, "workflow", "ask", json!({"description": "new"})),
    ];
    for (role, runs) in [
        ("viewer", false),
        ("operator", false),
        ("operator:jobs", true),
    ] {
        site.run(put(
            "user",
            json!({"name": "eve", "password_hash": "x", "roles": [role]}),
        ));
        let permissions = Permissions::of_user(&site.state, "eve").unwrap();
        let allowed = commands
            .each_ref()
            .map(|it| permissions.check(&site.state, it).is_ok());
        assert_eq!(allowed, [runs, runs, false, false], "{role}");
        assert!(permissions.sees_job(&site.state, 1), "{role}");
    }
    assert!(site.try_run(delete("role", "operator:jobs")).is_err());
}
