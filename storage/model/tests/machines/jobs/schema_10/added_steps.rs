//! A role that names the steps of a built-in workflow keeps the steps that the workflow has gained since.

use muster_model::Role;
use muster_model::access::Permissions;
use serde_json::json;

use super::{World, unfinalized};

const OLDER: &str = "kubernetes-drain";
const ADDED: &str = "kubernetes-check-leave";

impl World {
    fn put_pack(&mut self, name: &str, version: &str, tasks: &[&str]) {
        let tasks = tasks
            .iter()
            .map(|task| json!({"name": task, "script": "true"}));
        self.put(
            "content",
            json!({"name": name, "version": version, "tasks": Vec::from_iter(tasks)}),
        );
    }

    /// A user with a role of the same name, who may run these tasks.
    fn put_runner(&mut self, name: &str, tasks: &str) {
        let rules = json!([
            {"verbs": ["read", "run"], "kinds": ["machines"]},
            {"verbs": ["use"], "kinds": ["tasks"], "names": [tasks]},
        ]);
        self.put("role", json!({"name": name, "rules": rules}));
        self.put("user", json!({"name": name, "roles": [name]}));
    }

    fn may_order(&self, user: &str, task: &str) -> bool {
        let order = self.order_with(task, |_| {}).into();
        let permissions = Permissions::of_user(&self.state, user).unwrap();
        permissions.check(&self.state, &order).is_ok()
    }
}

fn with_both_steps() -> World {
    let mut world = unfinalized(1);
    world.put_pack("kubernetes", "1.1.0", &[OLDER, ADDED]);
    world
}

#[test]
fn a_role_keeps_the_added_step_only_if_it_has_the_older_one() {
    for (tasks, may) in [(OLDER, true), ("kubernetes-d*", true), ("once", false)] {
        let mut world = with_both_steps();
        world.put_runner("ann", tasks);
        assert_eq!(world.may_order("ann", ADDED), may, "{tasks}");
        world.finalize();
        assert_eq!(world.may_order("ann", ADDED), may, "{tasks}");
        assert!(!world.may_order("ann", "often"), "{tasks}");
    }
}

#[test]
fn a_role_that_has_both_steps_is_not_changed() {
    let mut world = with_both_steps();
    world.put_runner("ann", "kubernetes-*");
    let roles = |world: &World| Vec::from_iter(world.state.all::<Role>().cloned());
    let before = roles(&world);
    world.finalize();
    assert_eq!(roles(&world), before);
}

#[test]
fn a_role_gets_the_added_step_of_a_pack_that_is_upgraded_later() {
    let mut world = unfinalized(1);
    world.put_pack("kubernetes", "1.0.0", &[OLDER]);
    world.put_runner("ann", OLDER);
    world.finalize();
    world.put_pack("kubernetes", "1.1.0", &[OLDER, ADDED]);
    assert!(world.may_order("ann", ADDED));
}

#[test]
fn no_role_gets_a_task_of_the_site_that_has_the_name_of_an_added_step() {
    let mut world = unfinalized(1);
    world.put_pack("kubernetes", "1.0.0", &[OLDER]);
    world.tasks(ADDED);
    world.put_runner("ann", OLDER);
    assert!(!world.may_order("ann", ADDED));
    world.finalize();
    assert!(!world.may_order("ann", ADDED));
}

#[test]
fn a_later_role_has_only_the_steps_that_it_names() {
    let mut world = with_both_steps();
    world.finalize();
    world.put_runner("ann", OLDER);
    assert!(world.may_order("ann", OLDER));
    assert!(!world.may_order("ann", ADDED));
}

#[test]
fn a_job_with_an_added_step_goes_on() {
    let mut world = with_both_steps();
    world.put_runner("ann", OLDER);
    let order = world.order_with(ADDED, |_| {});
    world.try_as("ann", order).unwrap();
    world.finalize();
    world.shows("running: ready");
}
