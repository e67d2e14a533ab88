//! A secret that a delegate leaves for a claimed machine is the holder's only if the delegate is.

use muster_model::command::{JobCommand, Steering};
use muster_model::{Command, OutputValue, schema};
use serde_json::json;

use super::claims::{claim, offer, secret};
use super::{FIRST, World, site_with_schema};
use crate::site::member;

/// `ann` holds `m1`, and also `m2` if this says so.
fn claimed(schema: u16, holds_delegate: bool) -> World {
    let mut world = site_with_schema(schema, 2);
    let rules = json!([
        {"verbs": ["claim"], "kinds": ["pools"]},
        {"verbs": ["run"], "kinds": ["machines"]},
        {"verbs": ["read", "use"], "kinds": ["*"]},
    ]);
    world.put("role", json!({"name": "tenant", "rules": rules}));
    world.put("user", json!({"name": "ann", "roles": ["tenant"]}));
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "twice", "allow_unerased_disks": true}),
    );
    let mut machines = vec![world.uuid("m1")];
    machines.extend(holds_delegate.then(|| world.uuid("m2")));
    world.run(offer(machines));
    let count = 1 + u32::from(holds_delegate);
    world.try_as("ann", claim("a", count)).unwrap();
    world
}

impl World {
    /// In a job for `m1`, the delegate `m2` leaves the output `token` and stores the param `key`. Both are secrets.
    fn join_as(&mut self, user: &str) {
        let steps = json!([{"task": "once", "delegate_to": "m2"}, {"task": "once"}]);
        self.workflow("join", steps);
        let machines = vec![self.uuid("m1")];
        let order: JobCommand = self.order_with("join", |order| order.machines = machines);
        self.try_as(user, order).unwrap();
        let mut report = self.script("m2", FIRST);
        let token = OutputValue::Sealed(secret(1));
        report.outputs.insert("token".to_owned(), token);
        report.sealed.insert("key".to_owned(), secret(1));
        self.send(report);
    }

    /// The secrets that the next script on `m1` does not get.
    fn withheld_from_m1(&self) -> String {
        let (job, _) = self.state.job(self.job()).unwrap();
        let step = (&**job, self.run_of("m1"));
        let params = self.state.params(self.state.machine("m1"));
        let mut names = self.state.withheld_from_script(step, &params);
        for output in self.state.outputs_seen(step.0, step.1) {
            if self.state.is_output_withheld(step, output) {
                names.insert(output.name.clone());
            }
        }
        Vec::from_iter(names).join(" ")
    }
}

#[test]
fn the_secrets_of_a_delegate_of_the_site_need_to_be_shared() {
    for (user, holds_delegate, withheld) in [
        ("admin", false, "key token"),
        ("ann", false, "key token"),
        ("admin", true, ""),
        ("ann", true, ""),
    ] {
        let mut world = claimed(schema::CURRENT, holds_delegate);
        world.join_as(user);
        assert_eq!(
            world.withheld_from_m1(),
            withheld,
            "{user} {holds_delegate}"
        );
        world.put(
            "pool",
            json!({"name": "lab", "release_workflow": "twice", "allow_unerased_disks": true, "shared_secrets": ["key", "token"]}),
        );
        assert_eq!(world.withheld_from_m1(), "", "{user} {holds_delegate}");
    }
}

#[test]
fn a_holder_gets_the_secrets_of_a_delegate_that_it_controls_only_in_its_own_jobs() {
    for (user, withheld) in [("ann", ""), ("admin", "key token")] {
        let mut world = claimed(schema::CURRENT, false);
        let rules = json!([{"verbs": ["write"], "kinds": ["machines"], "names": ["m2"]}]);
        world.put("role", json!({"name": "owner", "rules": rules}));
        world.put("user", json!({"name": "ann", "roles": ["tenant", "owner"]}));
        world.join_as(user);
        assert_eq!(world.withheld_from_m1(), withheld, "{user}");
    }
}

#[test]
fn the_secrets_of_schema_9_are_the_holders_only_if_a_job_still_says_so() {
    for (holds_delegate, has_job, withheld) in
        [(false, true, "key"), (true, true, ""), (true, false, "key")]
    {
        let mut world = claimed(9, holds_delegate);
        world.run(Command::UpdateMember(Box::new(member(1, schema::CURRENT))));
        world.put(
            "task",
            json!({"name": "once", "script": "true", "keeps": ["key"]}),
        );
        world.join_as("admin");
        let expected = if holds_delegate { "" } else { "key token" };
        assert_eq!(world.withheld_from_m1(), expected);
        if !has_job {
            world.steer(Steering::Cancel, &[]);
            world.run(JobCommand::Delete { job: world.job() });
        }
        world.run(Command::RaiseSchema { to: 10 });
        let params = world.state.params(world.state.machine("m1"));
        let names = world.state.withheld_secrets(world.uuid("m1"), &params);
        assert_eq!(
            Vec::from_iter(names).join(" "),
            withheld,
            "{holds_delegate} {has_job}"
        );
    }
}
