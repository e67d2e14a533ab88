//! No machine has two holders, and none is free before its release has succeeded.

use muster_model::command::{ClaimCommand, ClaimOrder, DiscoveryCommand, JobCommand, Steering};
use muster_model::{
    Command, Effect, InstallStatus, Machine, ObjectKind, Octets, PowerAction, Rejection, Sealed,
    StepWork, UnerasedCause,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{FIRST, site};
use crate::machines::{World, disk, has, mac, put, server, server_with};

/// So many machines, all in the pool `lab`. Its release runs two scripts in their OSes, and erases nothing.
pub(super) fn lab(machines: u16) -> World {
    let mut world = site(machines);
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "twice", "allow_unerased_disks": true}),
    );
    let all = world.state.all::<Machine>().map(|it| it.uuid).collect();
    world.run(offer(all));
    world
}

pub(super) fn offer(machines: Vec<Uuid>) -> ClaimCommand {
    let pool = "lab".to_owned();
    ClaimCommand::Offer { pool, machines }
}

pub(super) fn claim_with(
    holder: &str,
    count: u32,
    change: impl FnOnce(&mut ClaimOrder),
) -> ClaimCommand {
    let mut order = ClaimOrder {
        pool: "lab".to_owned(),
        holder: holder.to_owned(),
        count,
        ..ClaimOrder::default()
    };
    change(&mut order);
    ClaimCommand::Claim(order)
}

pub(super) fn claim(holder: &str, count: u32) -> ClaimCommand {
    claim_with(holder, count, |_| {})
}

pub(super) fn release(holder: &str) -> ClaimCommand {
    ClaimCommand::Release {
        claim: None,
        machines: Vec::new(),
        holder: Some(holder.to_owned()),
    }
}

pub(super) fn release_by_name(machine: Uuid) -> ClaimCommand {
    ClaimCommand::Release {
        claim: None,
        machines: vec![machine],
        holder: None,
    }
}

pub(super) fn withdraw(machine: Uuid) -> ClaimCommand {
    let machines = vec![machine];
    ClaimCommand::Withdraw { machines }
}

pub(super) fn delete(kind: ObjectKind, key: &str) -> Command {
    let key = key.to_owned();
    Command::Delete { kind, key }
}

pub(super) fn secret(key: u32) -> Sealed {
    let octets = Octets(vec![1]);
    Sealed { key, octets }
}

/// A release leaves out the disk with this serial.
pub(super) fn unlisted(serial: &str) -> UnerasedCause {
    UnerasedCause::Unlisted([serial.to_owned()].into())
}

impl World {
    /// The command is refused, because a release would leave this on a machine.
    #[track_caller]
    pub(super) fn refuses_to_leave(&mut self, command: ClaimCommand, cause: UnerasedCause) {
        match self.try_run(command) {
            Err(Rejection::NoErasableMachines(disks) | Rejection::Unerasable(disks)) => {
                assert_eq!(disks.cause, cause)
            }
            other => panic!("{other:?}"),
        }
    }

    /// The release of `m1` has failed, because it leaves this.
    #[track_caller]
    pub(super) fn fails_to_erase(&self, cause: UnerasedCause) {
        let pooled = self.state.pooled(self.uuid("m1")).unwrap();
        assert_eq!((pooled.word(), pooled.why.as_str()), ("release_failed", ""));
        assert_eq!(pooled.unerased.as_ref().unwrap().cause, cause);
    }

    /// What the release of `m1` would leave after an install with `deb`.
    pub(super) fn left_after_install(&self) -> Option<UnerasedCause> {
        let (state, machine) = (&self.state, self.state.machine("m1").unwrap());
        let findings = state.check_install(machine, state.bootenv("deb").unwrap(), |name| {
            state.plain_param(Some(machine), name)
        });
        findings.unerased.map(|disks| disks.cause)
    }

    /// The names of the machines that a claim has afterwards.
    #[track_caller]
    pub(super) fn gets(&mut self, claim: ClaimCommand) -> String {
        let Ok(Effect::Claimed(machines)) = self.try_run(claim) else {
            panic!("the claim is refused");
        };
        let machines = machines.iter().map(|it| self.state.machine_with_uuid(*it));
        Vec::from_iter(machines.map(|it| it.unwrap().name.clone())).join(" ")
    }

    /// The phases of all machines in the order of their names, with `-` for those in no pool.
    pub(super) fn pool_phases(&self) -> String {
        let rows = self
            .state
            .all::<Machine>()
            .map(|it| self.state.pooled(it.uuid));
        Vec::from_iter(rows.map(|row| row.map_or("-", |it| it.word()))).join(" ")
    }

    fn lock_for_test(&mut self, name: &str) {
        self.run(Command::LockMachine {
            machine: self.uuid(name),
            reason: String::new(),
        });
    }
}

#[test]
fn a_claim_gets_all_of_its_machines_or_none_and_never_those_of_another() {
    let mut world = lab(3);
    assert_eq!(world.gets(claim("a", 2)), "m1 m2");
    world.refuses(claim("b", 2), "2 needed, 1 free and fitting, 2 held");
    assert_eq!(world.pool_phases(), "held held free");
    world.reload();
    assert_eq!(world.gets(claim("b", 1)), "m3");
    let record = format!("{:?}", world.newest_record());
    has(&record, "claimed");
    has(&record, "pool lab, holder b");
}

#[test]
fn the_same_claim_again_changes_nothing_and_a_higher_count_adds_machines() {
    let mut world = lab(3);
    let installed = |count| claim_with("a", count, |it| it.bootenv = Some("deb".into()));
    assert_eq!(world.gets(installed(2)), "m1 m2");
    assert_eq!(world.gets(installed(2)), "m1 m2");
    assert!(world.events.is_empty());
    world.refuses(installed(1), "holds 2 machines");
    let other = claim_with("a", 2, |it| it.params = [("x".into(), json!(1))].into());
    world.refuses(other, "another OS or other params");
    assert_eq!(world.gets(claim("a", 3)), "m1 m2 m3");
    assert!(world.installs(mac(3)));
}

#[test]
fn a_claim_that_gets_nothing_counts_the_reasons() {
    let mut world = lab(5);
    let [m1, m2, m3, m4] = ["m1", "m2", "m3", "m4"].map(|name| world.uuid(name));
    world.run(withdraw(m1));
    world.lock_for_test("m2");
    world.run(world.order_with("once", |it| it.machines = vec![m3]));
    world.run(Command::OrderInstall {
        machine: m4,
        bootenv: "deb".into(),
        attempts: None,
    });
    let order = claim_with("a", 1, |it| it.among = Some(vec![m1, m2, m3, m4]));
    let refusal = world.try_run(order).unwrap_err();
    assert_eq!(refusal.code(), "no_machines");
    has(
        refusal,
        "0 free and fitting, 1 being installed, 1 in a job, 1 locked, 1 not meeting the conditions",
    );
}

#[test]
fn a_claim_spreads_over_a_label_also_when_it_grows() {
    let mut world = lab(6);
    world.label("m2 m3 m4", "rack", "a");
    world.label("m5 m6", "rack", "b");
    let spread = |count| claim_with("a", count, |it| it.spread = Some("rack".into()));
    assert_eq!(world.gets(spread(1)), "m2");
    assert_eq!(world.gets(spread(2)), "m2 m5");
    assert_eq!(world.gets(spread(4)), "m2 m3 m5 m6");
    world.refuses(spread(6), "1 without the label");
}

#[test]
fn what_a_claim_brings_goes_with_it() {
    let mut world = lab(1);
    let machine = world.uuid("m1");
    let before = world.state.machine("m1").unwrap().clone();
    world.run(claim_with("a", 1, |it| {
        it.bootenv = Some("deb".into());
        it.power = true;
        it.params.insert("erase-disks".into(), json!(["NONE"]));
        it.sealed.insert("user-data".into(), secret(1));
    }));
    let params = world.state.params(world.state.machine("m1"));
    assert_eq!(params["erase-disks"].value.plain(), Some(&json!(["NONE"])));
    assert_eq!(params["user-data"].from.to_string(), "claim a");
    let power = world.state.power(machine).unwrap().open_order().unwrap();
    assert_eq!(power.action, PowerAction::Netboot);

    world.run(release("a"));
    let params = world.state.params(world.state.machine("m1"));
    assert_eq!(params["erase-disks"].value.plain(), Some(&json!(["D1"])));
    assert!(!params.contains_key("user-data"));
    assert_eq!(world.state.claims().count(), 0);
    assert_eq!(world.state.machine("m1"), Some(&before));
    assert!(world.state.install(machine).is_none());
    assert!(world.state.power(machine).unwrap().open_order().is_none());

    world.succeed("m1");
    assert_eq!(world.pool_phases(), "releasing");
    world.succeed("m1");
    assert_eq!(world.pool_phases(), "free");
    assert_eq!(world.state.agents_of(machine).unwrap().os, None);
    world.reload();
}

#[test]
fn a_release_does_not_try_to_switch_off_a_machine_that_can_only_be_woken() {
    let mut world = lab(1);
    world.declare_erase();
    let [on, off] =
        ["on", "off"].map(|action| json!({"power": action, "when": "machine.has_controller"}));
    world.workflow(
        "release",
        json!([on, {"boot": "ram"}, {"task": "erase"}, off]),
    );
    world.put("pool", json!({"name": "lab"}));
    world.put("driver", json!({"name": "wake", "protocol": "wol"}));
    world.run(world.changed(
        "m1",
        json!({"bmc": {"driver": "wake", "address": mac(1)}, "params": {"erase-disks": ["D1"]}}),
    ));
    world.run(claim("a", 1));
    world.run(release("a"));
    assert_eq!(world.pool_phases(), "releasing");
    let (job, _) = world.state.job(world.job()).unwrap();
    let steps = job.steps_of(world.run_of("m1"));
    assert_eq!(
        Vec::from_iter(steps.filter_map(|(step, _)| job.power_action(step))),
        [PowerAction::On]
    );
}

#[test]
fn a_release_uses_a_bmc_if_there_is_one_and_else_the_agent_of_the_holder() {
    for has_bmc in [true, false] {
        let mut world = lab(1);
        world.declare_erase();
        let off = json!({"power": "off", "when": "machine.has_controller"});
        world.workflow("release", json!([{"boot": "ram"}, {"task": "erase"}, off]));
        world.put("pool", json!({"name": "lab"}));
        if !has_bmc {
            let params = json!({"erase-disks": ["D1"]});
            world.put(
                "machine",
                json!({"name": "m1", "macs": [mac(1)], "params": params}),
            );
        }
        world.run(claim("a", 1));
        world.run(release("a"));
        assert_eq!(world.pool_phases(), "releasing");
        let (job, _) = world.state.job(world.job()).unwrap();
        let (_, last) = job.steps_of(world.run_of("m1")).last().unwrap();
        assert_eq!(last.work == StepWork::Power(PowerAction::Off), has_bmc);
        let agents = world.state.agents_of(world.uuid("m1")).unwrap();
        assert_eq!(agents.os.is_none(), has_bmc);
    }
}

#[test]
fn only_a_release_that_succeeds_makes_a_machine_free() {
    let mut world = lab(1);
    let machine = world.uuid("m1");
    world.run(claim("a", 1));
    world.run(release("a"));
    world.fail("m1");
    assert_eq!(world.pool_phases(), "release_failed");
    has(&world.state.pooled(machine).unwrap().why, "exit status 1");
    world.refuses(claim("b", 1), "1 with a release that has failed");
    world.refuses(
        world.steering(Steering::Skip, &[]),
        "needs all of its steps",
    );

    world.steer(Steering::Retry, &[]);
    assert_eq!(world.pool_phases(), "releasing");
    world.steer(Steering::Cancel, &[]);
    world.run(JobCommand::Delete { job: world.job() });
    world.run(withdraw(machine));
    assert_eq!(world.pool_phases(), "withdrawn");
    world.run(offer(vec![machine]));
    assert_eq!(world.pool_phases(), "release_failed");

    world.run(release("a"));
    assert_eq!(world.play("m1"), "once:m1 once:m1");
    assert_eq!(world.gets(claim("b", 1)), "m1");
    world.run(release("a"));
    assert_eq!(world.pool_phases(), "held");
}

#[test]
fn a_release_that_has_nothing_to_do_ends_at_once() {
    let mut world = lab(1);
    let steps = json!([{"approve": "Clean?", "when": "machine.name == \"other\""}]);
    world.put("workflow", json!({"name": "none", "steps": steps}));
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "none", "allow_unerased_disks": true}),
    );
    world.run(claim("a", 1));
    world.run(release("a"));
    assert_eq!(world.pool_phases(), "free");
}

#[test]
fn a_release_that_cannot_begin_ends_the_claim_and_says_why() {
    let mut world = lab(1);
    world.put("pool", json!({"name": "lab"}));
    world.run(claim("a", 1));
    world.run(release("a"));
    assert_eq!(world.pool_phases(), "release_failed");
    assert_eq!(world.state.claims().count(), 0);
    let pooled = world.state.pooled(world.uuid("m1")).unwrap();
    has(&pooled.why, "no task or workflow has the name `release`");
}

#[test]
fn a_release_ends_the_job_of_the_holder_and_removes_what_it_has_kept() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.order("twice");
    let mut report = world.script("m1", FIRST);
    report.params.insert("left".into(), json!("behind"));
    world.send(report);
    let has_param = |world: &World| {
        world
            .state
            .machine("m1")
            .unwrap()
            .params
            .contains_key("left")
    };
    assert!(has_param(&world));
    let job = world.job();
    world.run(release("a"));
    assert!(!has_param(&world));
    assert!(!world.state.job(job).unwrap().1.phase.is_open());
    assert_eq!(world.pool_phases(), "releasing");
}

#[test]
fn a_job_of_the_holder_does_not_replace_a_param_of_the_machine() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.order("once");
    let mut report = world.script("m1", FIRST);
    report.params.insert("erase-disks".into(), json!(["NONE"]));
    world.send(report);
    has(world.run_of("m1").message(), "not to its claim");
    let params = &world.state.machine("m1").unwrap().params;
    assert_eq!(params["erase-disks"], json!(["D1"]));
}

#[test]
fn no_report_hides_a_disk_from_a_release() {
    let mut world = lab(1);
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.declare_erase();
    world.workflow("release", json!([{"boot": "ram"}, {"task": "erase"}]));
    world.put("pool", json!({"name": "lab"}));
    let machine = world.uuid("m1");
    let report = |sighting| DiscoveryCommand::Inventory { machine, sighting };
    let other_disk = || server_with(1, |it| it.disks = vec![disk("sda", 960, "OTHER1")]);
    world.run(report(server(1)));
    world.run(claim("a", 1));
    world.run(report(server_with(1, |it| it.disks[0].remote = true)));
    world.run(report(other_disk()));
    world.run(release("a"));
    assert_eq!(world.run_of("m1").disks, ["DISK1"]);

    world.steer(Steering::Cancel, &[]);
    world.run(withdraw(machine));
    world.run(report(other_disk()));
    world.run(release_by_name(machine));
    assert_eq!(world.run_of("m1").disks, ["OTHER1"]);
}

#[test]
fn a_machine_in_a_pool_keeps_only_disks_that_its_release_erases() {
    let mut world = lab(1);
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.declare_erase();
    world.workflow("release", json!([{"boot": "ram"}, {"task": "erase"}]));
    world.put("pool", json!({"name": "lab"}));
    let schema = json!({"format": "storage-layout"});
    world.put(
        "param",
        json!({"name": "install-storage", "schema": schema}),
    );
    let sighting = server_with(1, |hardware| {
        hardware.disks.push(disk("sdb", 960, "DATA"));
        hardware.disks.push(disk("sdc", 960, "LUN"));
        hardware.disks[2].remote = true;
    });
    let machine = world.uuid("m1");
    world.run(DiscoveryCommand::Inventory { machine, sighting });
    let keeping = |serial: &str| {
        json!([
            {"disks": {"serial": "DISK1"}, "volumes": [{"mount": "/"}]},
            {"disks": {"serial": serial}, "keep": true, "volumes": [{"mount": "/data"}]},
        ])
    };
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "takes_layout": true}),
    );
    let claim_keeping = |layout: Value| {
        claim_with("a", 1, |order| {
            order.bootenv = Some("deb".into());
            order.params.insert("install-storage".into(), layout);
            order.params.insert("erase-disks".into(), json!(["LUN"]));
        })
    };

    let mut by_link = keeping("LUN");
    by_link[1]["disks"] = "/dev/disk/by-id/wwn-0x60a1".into();
    for layout in [keeping("LUN"), by_link] {
        world.refuses_to_leave(claim_keeping(layout), unlisted("LUN"));
    }
    world.run(claim_keeping(keeping("DATA")));
    assert_eq!(world.left_after_install(), None);
    world.run(release("a"));
    assert_eq!(world.run_of("m1").disks, ["DISK1", "DATA"]);

    // The machine may have been installed with this layout before it was offered.
    world.steer(Steering::Cancel, &[]);
    for (erased, phase) in [
        (json!(["DISK1", "DATA"]), "release_failed"),
        (json!(["DISK1", "LUN", "DATA"]), "releasing"),
    ] {
        let params = json!({"erase-disks": erased, "install-storage": keeping("LUN")});
        world.put("profile", json!({"name": "global", "params": params}));
        world.run(release_by_name(machine));
        assert_eq!(world.pool_phases(), phase);
    }
    let params = json!({"erase-disks": ["DISK1", "LUN"], "install-storage": keeping("DATA")});
    world.put("profile", json!({"name": "global", "params": params}));
    assert_eq!(world.left_after_install(), Some(unlisted("DATA")));
}

#[test]
fn without_an_inventory_a_machine_in_a_pool_keeps_only_disks_with_listed_serials() {
    let mut world = lab(1);
    world.declare_erase();
    world.workflow("release", json!([{"boot": "ram"}, {"task": "erase"}]));
    world.put("pool", json!({"name": "lab"}));
    let schema = json!({"format": "storage-layout"});
    world.put(
        "param",
        json!({"name": "install-storage", "schema": schema}),
    );
    for (kept, cause) in [
        (json!({"serial": "D2"}), unlisted("D2")),
        (json!({"size": "largest"}), UnerasedCause::UnknownKept),
    ] {
        let layout = json!([
            {"disks": {"serial": "D1"}, "volumes": [{"mount": "/"}]},
            {"disks": kept, "keep": true, "volumes": [{"mount": "/data"}]},
        ]);
        let order = claim_with("a", 1, |order| {
            order.bootenv = Some("deb".into());
            order.params.insert("install-storage".into(), layout);
        });
        world.refuses_to_leave(order, cause);
    }
}

#[test]
fn nothing_else_takes_a_machine_from_its_holder() {
    let mut world = lab(2);
    let machine = world.uuid("m1");
    world.run(claim("a", 2));
    world.refuses(withdraw(machine), "held by `a`");
    world.refuses(delete(ObjectKind::Machine, "m1"), "held by `a`");
    world.refuses(delete(ObjectKind::MachinePool, "lab"), "machines withdraw");
    world.run(offer(vec![machine]));
    world.put("machine", json!({"name": "m1", "macs": [mac(1)]}));
    world.lock_for_test("m2");
    world.refuses(release("a"), "`m2` is locked");
    assert_eq!(world.pool_phases(), "held held");
}

#[test]
fn a_machine_that_comes_back_or_is_restored_is_not_free() {
    let mut world = lab(3);
    world.run(claim("a", 1));
    let uuid = world.uuid("m3");
    world.delete_machine("m3");
    world.put(
        "machine",
        json!({"uuid": uuid, "name": "m3", "macs": [mac(3)]}),
    );
    assert_eq!(world.pool_phases(), "held free -");
    world.restore();
    assert_eq!(world.pool_phases(), "held withdrawn -");
    world.run(offer(vec![world.uuid("m2")]));
    assert_eq!(world.pool_phases(), "held free -");
    world.refuses(claim("b", 1), "was restored");
}

#[test]
fn the_secrets_of_a_claim_stay_secret_and_get_new_keys() {
    let mut world = lab(1);
    world.put("param", json!({"name": "pin", "secure": true}));
    let plain = claim_with("a", 1, |it| it.params = [("pin".into(), json!(1))].into());
    world.refuses(plain, "has just become secure");
    world.run(claim_with("a", 1, |it| {
        it.sealed = [("pin".into(), secret(1))].into()
    }));
    world.run(put("param", json!({"name": "pin"})));
    assert_eq!(world.state.claims_sealed_below(2).count(), 1);
    world.run(ClaimCommand::Reseal {
        holder: "a".into(),
        pool: "lab".into(),
        id: world.state.claim("a", "lab").unwrap().id,
        sealed: [("pin".into(), secret(2))].into(),
    });
    assert_eq!(world.state.claims_sealed_below(2).count(), 0);
}

#[test]
fn a_rule_offers_only_new_machines_without_data() {
    let mut world = World::new();
    world.put("pool", json!({"name": "lab"}));
    world.workflow("release", json!([{"power": "off"}]));
    world.put("rule", json!({"name": "r", "pool": "lab"}));
    let name = world.boot(&server(1)).unwrap();
    assert_eq!(world.pool_phases(), "free");
    world.waits(
        &server_with(2, |it| it.disks[0].blank = false),
        "overwrite: true",
    );
    world.delete_machine(&name);
    world.boot(&server(1)).unwrap_err();
    assert_eq!(world.state.all_pooled().count(), 0);
}

#[test]
fn a_machine_whose_install_has_failed_is_claimed_last_until_a_success_or_an_offer() {
    let mut world = lab(2);
    world.workflow("twice", json!([{"approve": "Clean?"}]));
    let rounds = [
        ("m1", Some(InstallStatus::Failed), true),
        ("m2", None, false),
        ("m2", Some(InstallStatus::Failed), true),
        ("m1", None, true),
        ("m2", Some(InstallStatus::Done), false),
    ];
    for (round, (name, status, is_set_aside)) in rounds.into_iter().enumerate() {
        world.pass(1);
        let machine = world.uuid(name);
        let order = claim_with("a", 1, |order| order.bootenv = Some("deb".into()));
        assert_eq!(world.gets(order), name, "{round}");
        if let Some(status) = status {
            let attempt = world.begin_install(machine);
            world.end_install(machine, attempt, status);
        }
        world.run(release("a"));
        world.steer(Steering::Approve, &[]);
        world.reload();
        let pooled = world.state.pooled(machine).unwrap();
        assert_eq!(pooled.is_set_aside(), is_set_aside, "{round}");
    }
    let machine = world.uuid("m1");
    world.run(offer(vec![machine]));
    assert_eq!(world.gets(claim("b", 1)), "m1");
}
