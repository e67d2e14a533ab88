//! The secrets of a deleted machine stay for a grace period.

use muster_model::command::LifecycleCommand;
use muster_model::{Command, DeletedMachine, Octets, SealedKey};
use serde_json::json;

use crate::machines::jobs::FIRST;
use crate::machines::jobs::claims::{claim_with, lab, release, secret};
use crate::machines::{DAY, World};

/// `m1` has a BMC password and a passphrase.
fn with_secrets() -> World {
    let mut world = lab(1);
    world.put("param", json!({"name": "passphrase", "secure": true}));
    world.run(world.changed("m1", json!({"sealed": {"passphrase": secret(1)}})));
    world
}

fn delete(world: &mut World) -> DeletedMachine {
    world.delete_machine("m1");
    world.reload();
    world.state.deleted_machines().next().unwrap().clone()
}

fn kept_secrets(world: &World) -> usize {
    world
        .state
        .deleted_machines()
        .flat_map(DeletedMachine::secrets)
        .count()
}

fn reseal(mut deleted: DeletedMachine) -> LifecycleCommand {
    deleted.sealed.insert("passphrase".into(), secret(2));
    deleted.bmc.as_mut().unwrap().password_sealed = Some(secret(2));
    LifecycleCommand::ResealSecrets(Box::new(deleted))
}

#[test]
fn secrets_stay_until_the_grace_period_ends() {
    for (settings, days) in [(json!({}), 30), (json!({"deleted_secrets_days": 2}), 2)] {
        let mut world = with_secrets();
        world.put("settings", settings);
        delete(&mut world);
        for (secs, kept) in [(days * DAY - 1, 2), (1, 0)] {
            world.pass(secs);
            world.run(Command::Expire);
            assert_eq!(kept_secrets(&world), kept, "{days} days");
        }
    }
}

#[test]
fn without_a_grace_period_no_secret_stays() {
    let mut world = with_secrets();
    world.put("settings", json!({"deleted_secrets_days": 0}));
    world.delete_machine("m1");
    assert_eq!(kept_secrets(&world), 0);
}

#[test]
fn a_late_key_rotation_does_not_bring_purged_secrets_back() {
    let mut world = with_secrets();
    let deleted = delete(&mut world);
    world.run(LifecycleCommand::PurgeSecrets {
        machine: deleted.lifecycle.machine,
        revision: deleted.revision,
    });
    assert_eq!(kept_secrets(&world), 0);
    world.run(reseal(deleted));
    assert_eq!(kept_secrets(&world), 0);
}

#[test]
fn an_old_key_stays_until_the_kept_secrets_have_a_new_one() {
    let mut world = with_secrets();
    let deleted = delete(&mut world);
    for id in [1, 2] {
        world.run(Command::AddKey(SealedKey {
            id,
            key: Octets::default(),
        }));
    }
    world.refuses(Command::DropKeys { below: 2 }, "the deleted machine `m1`");
    world.refuses(
        reseal(DeletedMachine {
            name: "m2".into(),
            ..deleted.clone()
        }),
        "only the keys",
    );
    world.run(reseal(deleted));
    world.run(Command::DropKeys { below: 2 });
    assert_eq!(kept_secrets(&world), 2);
}

#[test]
fn no_secret_of_a_tenant_is_kept() {
    let mut world = with_secrets();
    world.put("param", json!({"name": "pin", "secure": true}));
    world.run(claim_with("a", 1, |order| {
        order.sealed = [("user-data".into(), secret(1))].into()
    }));
    world.order("once");
    let mut report = world.script("m1", FIRST);
    report.sealed.insert("pin".into(), secret(1));
    world.send(report);
    assert!(world.param_names("m1").contains(&"pin"));
    world.run(release("a"));
    world.play("m1");
    assert_eq!(
        Vec::from_iter(delete(&mut world).sealed.into_keys()),
        ["passphrase"]
    );
}
