//! A claim expires only after a warning, and a transfer leaves nothing to its former user.

use muster_model::command::{ClaimCommand, PowerCommand, PutMode, Steering};
use muster_model::event::Subject;
use muster_model::{
    Command, DiskConsent, InstallStatus, NodeId, Object, ObjectKind, Octets, Sealed,
};
use serde_json::json;

use super::claims::{claim, claim_with, delete, lab, release, withdraw};
use super::grants::propose;
use super::holders::{tenants, up_to};
use super::recovery::exec;
use crate::machines::{World, has};

const HOUR: u64 = 3600;

fn extend(ttl_secs: Option<u64>) -> ClaimCommand {
    ClaimCommand::Extend {
        holder: "a".into(),
        pool: "lab".into(),
        ttl_secs,
        id: None,
    }
}

pub(super) fn transfer(user: &str) -> ClaimCommand {
    ClaimCommand::Transfer {
        holder: "a".into(),
        user: user.into(),
        ssh_keys: Vec::new(),
    }
}

/// What becomes of the claim of `a` after so many seconds, under a leader that has led for `led_secs`.
fn after_leading(world: &mut World, secs: u64, led_secs: u64) -> &'static str {
    world.pass(secs);
    world.run(ClaimCommand::Expire {
        holder: "a".into(),
        pool: "lab".into(),
        node: NodeId(1),
        led_secs,
    });
    let is_warned = world
        .events
        .iter()
        .any(|event| matches!(event, Subject::Alert(_)));
    match world.state.claim("a", "lab") {
        None => "released",
        Some(_) if is_warned => "warned",
        Some(_) => "held",
    }
}

pub(super) fn after(world: &mut World, secs: u64) -> &'static str {
    after_leading(world, secs, HOUR)
}

/// `ann` holds `m1`, and was just warned that this ends in an hour.
pub(super) fn warned() -> World {
    let mut world = tenants(up_to(2));
    let order = claim_with("a", 1, |order| order.ttl_secs = Some(4 * HOUR));
    world.try_as("ann", order).unwrap();
    assert_eq!(after(&mut world, 3 * HOUR - 1), "held");
    assert_eq!(after(&mut world, 1), "warned");
    world.reload();
    world
}

#[track_caller]
fn expires_after_a_whole_warning_period(world: &mut World) {
    assert_eq!(after(world, HOUR - 1), "held");
    assert_eq!(after(world, 1), "released");
}

#[test]
fn a_claim_expires_after_its_warning_unless_it_is_extended() {
    let mut world = warned();
    world.try_as("ann", extend(Some(4 * HOUR))).unwrap();
    assert_eq!(after(&mut world, HOUR), "held");
    assert_eq!(after(&mut world, 2 * HOUR), "warned");
    expires_after_a_whole_warning_period(&mut world);
    assert_eq!(world.pool_phases(), "releasing free free free");
    world.refuses(extend(None), "may have ended");
}

#[test]
fn an_outage_brings_a_new_warning() {
    for (secs, led_secs) in [(100 * HOUR, HOUR), (HOUR, 60)] {
        let mut world = warned();
        assert_eq!(
            after_leading(&mut world, secs, led_secs),
            "warned",
            "{secs}"
        );
        expires_after_a_whole_warning_period(&mut world);
    }
}

#[test]
fn a_corrected_clock_takes_no_time_from_a_claim() {
    let mut world = warned();
    world.run(Command::CorrectTime {
        to: world.now.plus_secs(HOUR),
    });
    assert_eq!(after(&mut world, HOUR), "held");
    expires_after_a_whole_warning_period(&mut world);
}

#[test]
fn a_further_machine_or_another_user_brings_a_new_warning() {
    for change in [claim("a", 2), transfer("bob")] {
        let mut world = warned();
        world.pass(HOUR - 1);
        world.try_as("ann", change).unwrap();
        assert_eq!(after(&mut world, 1), "warned");
    }
}

#[test]
fn a_lock_and_a_job_hold_up_an_expiry() {
    let mut world = warned();
    let machine = world.uuid("m1");
    world.run(Command::LockMachine {
        machine,
        reason: String::new(),
    });
    assert_eq!(after(&mut world, HOUR), "held");
    world.run(Command::UnlockMachine { machine });
    world.run(world.order_with("once", |order| order.machines = vec![machine]));
    assert_eq!(after(&mut world, HOUR), "held");
    world.refuses(transfer("bob"), "is in job");
    world.steer(Steering::Cancel, &[]);
    assert_eq!(after(&mut world, 1), "warned");
}

#[test]
fn a_purpose_holds_up_an_expiry() {
    let mut world = warned();
    world.put(
        "param",
        json!({"name": "install-agent", "purpose": {"text": "managed"}}),
    );
    assert_eq!(after(&mut world, HOUR), "held");
}

#[test]
fn a_restored_claim_expires_only_after_an_operator_has_confirmed_it() {
    let mut world = warned();
    world.restore();
    world.run(PowerCommand::Resume);
    assert_eq!(after(&mut world, HOUR), "held");
    world.run(transfer("ann"));
    assert_eq!(after(&mut world, 1), "warned");
    expires_after_a_whole_warning_period(&mut world);
}

#[test]
fn a_pool_limits_new_claims_and_extensions() {
    let mut world = tenants(up_to(2));
    world.try_as("ann", claim("a", 1)).unwrap();
    world.put("pool", json!({"name": "lab", "claim_ttl_secs": HOUR}));
    assert_eq!(after(&mut world, 100 * HOUR), "held");
    for (secs, words) in [(HOUR + 1, "at most 3600"), (8, "10 minutes")] {
        world.refuses(
            claim_with("b", 1, |order| order.ttl_secs = Some(secs)),
            words,
        );
    }
    world.run(claim("b", 1));
    let expiry = world.state.claim("b", "lab").unwrap().expiry.unwrap();
    assert_eq!(expiry.at, world.now.plus_secs(HOUR));
    for (user, secs, may) in [
        ("ann", Some(HOUR), true),
        ("ann", Some(HOUR + 1), false),
        ("ann", None, false),
        ("bob", Some(HOUR), false),
    ] {
        assert_eq!(world.allows(user, extend(secs)), may, "{user} {secs:?}");
    }
}

#[test]
fn a_transfer_keeps_to_limits_and_ends_what_the_former_user_had() {
    let mut world = tenants(up_to(1));
    let order = claim_with("a", 1, |order| order.bootenv = Some("deb".into()));
    world.try_as("ann", order).unwrap();
    world.try_as("bob", claim("b", 1)).unwrap();
    assert!(!world.allows("ann", transfer("bob")));
    world.refuses(transfer("eve"), "does not exist");
    world.refuses(transfer("bob"), "would hold 2");
    world.run(release("b"));
    let former_id = world.state.claim("a", "lab").unwrap().id;
    world.run(transfer("bob"));
    world.run(ClaimCommand::Release {
        machines: Vec::new(),
        holder: Some("a".into()),
        claim: Some(former_id),
    });
    assert_eq!(world.verbs_on("ann", "m1"), "");
    assert_eq!(world.verbs_on("bob", "m1"), "read install power");
    assert!(world.state.active_install(world.uuid("m1")).is_none());
    has(
        world.try_as("ann", extend(None)).unwrap_err(),
        "another user",
    );
}

#[test]
fn the_boot_step_of_another_user_does_not_get_the_params_of_a_claim() {
    for (user, has_param) in [("ann", true), ("admin", false)] {
        let mut world = tenants(json!([{"verbs": ["admin"], "kinds": ["*"]}]));
        world.workflow("look", json!([{"boot": "ram"}, {"task": "once"}]));
        let params = [("motd".into(), json!("hi"))].into();
        world
            .try_as("ann", claim_with("a", 1, |order| order.params = params))
            .unwrap();
        let machine = world.uuid("m1");
        let job = world.order_with("look", |order| {
            order.machines = vec![machine];
            order.power = true;
        });
        propose(&mut world, user, job.into(), &[machine], DiskConsent::NONE).unwrap();
        let params = world.state.params(world.state.machine("m1"));
        assert_eq!(params.contains_key("motd"), has_param, "{user}");
    }
}

#[test]
fn an_encrypted_value_replaces_the_plain_one_of_a_claim() {
    let mut world = lab(1);
    world.run(claim_with("a", 1, |order| {
        order.params = [("pin".into(), json!(1))].into()
    }));
    let secret = Sealed {
        key: 9,
        octets: Octets(vec![1]),
    };
    world.run(ClaimCommand::Seal {
        holder: "a".into(),
        pool: "lab".into(),
        id: world.state.claim("a", "lab").unwrap().id,
        sealed: [("pin".into(), secret)].into(),
    });
    let stored = world.state.claim("a", "lab").unwrap();
    assert!(stored.params.is_empty() && stored.sealed.contains_key("pin"));
}

#[test]
fn the_report_of_a_failed_install_stays_until_the_next_claim() {
    let mut world = lab(1);
    world.workflow("twice", json!([{"approve": "Clean?"}]));
    let machine = world.uuid("m1");
    let report = |body: &str| Command::Report {
        machine,
        body: body.into(),
        verdict: None,
        node: None,
    };
    world.run(claim_with("a", 1, |order| {
        order.bootenv = Some("deb".into())
    }));
    let attempt = world.begin_install(machine);
    world.end_install(machine, attempt, InstallStatus::Failed);
    world.run(report("no disk"));
    world.run(release("a"));
    world.run(report("rescue is up"));
    world.steer(Steering::Approve, &[]);
    assert_eq!(world.state.report(machine).unwrap().body, "no disk");
    world.run(claim("b", 1));
    assert!(world.state.report(machine).is_none());
}

#[test]
fn a_release_ends_a_failed_job_and_the_command_that_inspects_it() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.order("once");
    world.fail("m1");
    world.run(exec(&world));
    world.run(release("a"));
    assert_eq!(world.pool_phases(), "releasing");
}

#[test]
fn a_machine_that_is_deleted_and_comes_back_revives_no_boot_token() {
    for is_withdrawn in [false, true] {
        let mut world = lab(1);
        let machine = world.state.machine("m1").unwrap().clone();
        let uuid = machine.uuid;
        let in_pool = world.state.tenancy(uuid);
        if is_withdrawn {
            world.run(withdraw(uuid));
        }
        world.run(delete(ObjectKind::Machine, "m1"));
        world.reload();
        world.run(Command::Put {
            object: Object::Machine(machine),
            mode: PutMode::Create,
        });
        assert!(world.state.tenancy(uuid) > in_pool, "{is_withdrawn}");
    }
}
