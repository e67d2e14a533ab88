//! What the verb `claim` allows, and what it does not.

use muster_model::access::{AccessTarget, Permissions, Scope, Verb};
use muster_model::command::{ClaimCommand, JobOrder, PowerCommand};
use muster_model::{Actor, Command, Effect, ObjectKind, Rejection, Revision, Role};
use serde_json::{Value, json};

use super::claims::{claim, claim_with, lab, offer, release};
use crate::machines::{World, has};
use crate::site::entry;

impl World {
    pub(crate) fn try_as(
        &mut self,
        user: &str,
        command: impl Into<Command>,
    ) -> Result<Effect, Rejection> {
        self.index += 1;
        let mut entry = entry(self.now, command.into());
        entry.proposals[0].actor = Actor(user.to_owned());
        let mut outcomes = self.state.apply(Revision::new(self.index, 0), &entry);
        outcomes.remove(0).0.result
    }

    fn permissions(&self, user: &str) -> Permissions {
        Permissions::of_user(&self.state, user).unwrap()
    }

    pub(super) fn allows(&self, user: &str, command: impl Into<Command>) -> bool {
        self.permissions(user)
            .check(&self.state, &command.into())
            .is_ok()
    }

    /// The verbs that a user has on a machine.
    pub(super) fn verbs_on(&self, user: &str, machine: &str) -> String {
        let permissions = self.permissions(user);
        let target = AccessTarget::machine(self.state.machine(machine).unwrap());
        let verbs = Verb::ALL
            .into_iter()
            .filter(|it| permissions.may(*it, &target));
        Vec::from_iter(verbs.map(Verb::word)).join(" ")
    }
}

/// `ann` and `bob` have a role with these rules.
pub(super) fn tenants(rules: Value) -> World {
    let mut world = lab(4);
    world.put("role", json!({"name": "tenant", "rules": rules}));
    for name in ["ann", "bob"] {
        world.put("user", json!({"name": name, "roles": ["tenant"]}));
    }
    world
}

pub(super) fn up_to(limit: u32) -> Value {
    json!([{"verbs": ["claim"], "kinds": ["pools"], "names": ["lab"], "limit": limit}])
}

#[test]
fn a_user_has_permissions_on_a_machine_only_while_holding_it() {
    for (verbs, expected) in [
        (json!(["claim"]), "read install power"),
        (json!(["claim", "run"]), "read install power run"),
    ] {
        let mut world = tenants(json!([{"verbs": verbs, "kinds": ["pools"]}]));
        world.try_as("ann", claim("a", 1)).unwrap();
        assert_eq!(world.verbs_on("ann", "m1"), expected);
        assert_eq!(world.verbs_on("ann", "m2"), "");
        assert_eq!(world.verbs_on("bob", "m1"), "");
        let machine = world.uuid("m1");
        assert!(!world.allows("ann", PowerCommand::Forget { machine }));
        assert!(!world.allows("ann", offer(vec![machine])));
        world.try_as("ann", release("a")).unwrap();
        assert_eq!(world.verbs_on("ann", "m1"), "");
    }
}

#[test]
fn the_limit_counts_all_claims_of_a_user_when_a_claim_is_applied() {
    let mut world = tenants(up_to(2));
    assert_eq!(world.permissions("ann").claim_limit("lab"), Some(2));
    assert!(!world.allows("ann", claim("a", 1)));
    assert!(world.allows("ann", claim_with("a", 1, |it| it.limit = Some(2))));
    world.try_as("ann", claim("a", 1)).unwrap();
    has(world.try_as("ann", claim("b", 2)).unwrap_err(), "at most 2");
    world.try_as("ann", claim("b", 1)).unwrap();
    world.try_as("ann", claim("b", 1)).unwrap();
    world.try_as("bob", claim("c", 2)).unwrap();
}

#[test]
fn nobody_joins_or_releases_the_claim_of_another_user() {
    let mut world = tenants(up_to(2));
    world.try_as("ann", claim("a", 1)).unwrap();
    has(
        world.try_as("bob", claim("a", 1)).unwrap_err(),
        "another user",
    );
    let by_name = ClaimCommand::Release {
        claim: None,
        machines: vec![world.uuid("m1")],
        holder: None,
    };
    for command in [release("a"), by_name] {
        assert!(world.allows("ann", command.clone()));
        assert!(!world.allows("bob", command.clone()));
        has(world.try_as("bob", command).unwrap_err(), "another user");
    }

    world.run(Command::Delete {
        kind: ObjectKind::User,
        key: "ann".into(),
    });
    world.put("user", json!({"name": "ann", "roles": ["tenant"]}));
    assert_eq!(world.verbs_on("ann", "m1"), "");
    assert_eq!(world.pool_phases(), "held free free free");
}

#[test]
fn a_claim_names_only_what_its_user_may_use() {
    let mut world = tenants(json!([{"verbs": ["claim"], "kinds": ["pools"]}]));
    world.put("template", json!({"name": "hook", "contents": ""}));
    let with_os = claim_with("a", 1, |it| it.bootenv = Some("deb".into()));
    let with_hook = claim_with("a", 1, |it| {
        it.params = [("x".into(), json!("hook"))].into()
    });
    assert!(world.allows("ann", claim("a", 1)));
    assert!(!world.allows("ann", with_os));
    assert!(!world.allows("ann", with_hook));
}

#[test]
fn a_holder_sees_no_job_from_before_the_claim() {
    let mut world = tenants(up_to(1));
    let machine = world.uuid("m1");
    world.run(world.order_with("once", |it| it.machines = vec![machine]));
    world.succeed("m1");
    let earlier = world.job();
    world.try_as("ann", claim("a", 1)).unwrap();
    world.run(world.order_with("once", |it| it.machines = vec![machine]));
    let permissions = world.permissions("ann");
    assert!(!permissions.sees_job(&world.state, earlier));
    assert!(permissions.sees_job(&world.state, world.job()));
}

#[test]
fn a_holder_hands_on_neither_a_held_machine_nor_a_higher_limit() {
    let mut world = tenants(up_to(2));
    world.try_as("ann", claim("a", 1)).unwrap();
    let on_m1 = json!([{"verbs": ["power"], "kinds": ["machines"], "names": ["m1"]}]);
    for (rules, is_covered) in [(up_to(2), true), (up_to(3), false), (on_m1, false)] {
        let role: Role = serde_json::from_value(json!({"name": "r", "rules": rules})).unwrap();
        assert_eq!(
            world.permissions("ann").covers(&role),
            is_covered,
            "{role:?}"
        );
    }
}

#[test]
fn rules_with_a_star_neither_claim_nor_manage_pools_unless_they_allow_everything() {
    let older = json!(["write", "delete", "install", "power", "run"]);
    for (verbs, may) in [(older, false), (json!(["admin"]), true)] {
        let world = tenants(json!([{"verbs": verbs, "kinds": ["*"]}]));
        let pool = AccessTarget::named(Scope::POOLS, "lab");
        for verb in [Verb::Claim, Verb::Write, Verb::Delete] {
            assert_eq!(world.permissions("ann").may(verb, &pool), may, "{verb}");
        }
    }
}

#[test]
fn a_claim_steers_only_the_jobs_of_its_user() {
    for (user, disk) in [("ann", "OTHER"), ("bob", "D1")] {
        let mut world = tenants(up_to(1));
        world.workflow("wipe", json!([{"boot": "ram"}, {"task": "erase"}]));
        let params = [("erase-disks".into(), json!(["OTHER"]))].into();
        world
            .try_as("ann", claim_with("a", 1, |order| order.params = params))
            .unwrap();
        let order = JobOrder {
            name: "wipe".into(),
            machines: vec![world.uuid("m1")],
            ..JobOrder::default()
        };
        let plan = world
            .state
            .plan(&order, &Actor(user.into()), world.state.time());
        assert_eq!(plan.runs[0].disks, [disk], "{user}");
    }
}

#[test]
fn the_list_of_a_pool_also_limits_the_params_of_a_holders_job() {
    let mut world = tenants(
        json!([{"verbs": ["claim", "run"], "kinds": ["pools"]}, {"verbs": ["use"], "kinds": ["tasks"]}]),
    );
    world.put("pool", json!({"name": "lab", "claim_params": ["motd"]}));
    world.try_as("ann", claim("a", 1)).unwrap();
    for (name, is_allowed) in [("motd", true), ("erase-disks", false)] {
        let order = world.order_with("once", |order| {
            order.machines = vec![world.uuid("m1")];
            order.params = [(name.into(), json!(1))].into();
        });
        let checked = world.permissions("ann").check(&world.state, &order.into());
        assert_eq!(checked.is_ok(), is_allowed, "{name}");
        if let Err(denied) = checked {
            has(denied, "`claim_params`");
        }
    }
}
