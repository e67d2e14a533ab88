//! Whatever happens in which order, the password that a BMC has stays among the stored ones.

use muster_model::command::PowerCommand;
use muster_model::{
    Bmc, ChangeNote, KeptPassword, LoginOutcome, Machine, PowerPhase, PowerStep, Reading,
    RefusedLogins, Turn,
};
use serde_json::{Value, json};
use uuid::Uuid;

use super::bmc_changes::change;
use super::power::{identity, report, world};
use super::{World, bmc, mac};
use crate::rules::chance::Chance;

const ADDRESS: &str = "10.0.1.1";

/// The password on the label. A password is one byte here.
const LABEL: u8 = 1;

struct BmcPasswordSite {
    world: World,
    machine: Uuid,
    /// The password that the BMC has.
    real: u8,
    /// The last one that was made up.
    last: u8,
}

fn bmc_with(password: u8) -> Value {
    let mut bmc = bmc(ADDRESS);
    bmc["password_sealed"]["octets"] = hex::encode([password]).into();
    bmc
}

fn text_of(kept: &KeptPassword) -> u8 {
    kept.sealed().unwrap().octets.0[0]
}

impl BmcPasswordSite {
    fn new() -> Self {
        let (world, machine) = world();
        let mut site = Self {
            world,
            machine,
            real: LABEL,
            last: LABEL,
        };
        site.log_in();
        site
    }

    fn kept(&self) -> Vec<KeptPassword> {
        let state = &self.world.state;
        state.bmc_passwords(state.machine("m1").unwrap())
    }

    fn stored(&self) -> Vec<u8> {
        self.kept().iter().map(text_of).collect()
    }

    fn make_up(&mut self) -> u8 {
        self.last += 1;
        self.last
    }

    fn generate(&mut self, number: u32) -> KeptPassword {
        KeptPassword {
            machine: "m1".into(),
            bmc: serde_json::from_value(bmc_with(self.make_up())).unwrap(),
            is_generated: true,
            has_worked: false,
            since: self.world.now,
            number,
        }
    }

    fn last_number(&self) -> u32 {
        let state = &self.world.state;
        let machine = state.machine("m1").unwrap();
        state.last_password_number(machine, machine.bmc.as_deref().unwrap())
    }

    fn refusal(&self) -> Option<&'static str> {
        let state = &self.world.state;
        state.why_no_new_password(state.machine("m1").unwrap())
    }

    /// A login with a password that the cluster does not keep has worked.
    fn find(&mut self, number: u32) {
        let found = self.generate(number);
        self.real = text_of(&found);
        let kept = self.kept();
        let outdated = kept.iter().filter(|kept| kept.has_worked);
        self.report_logins(LoginOutcome {
            at: self.world.now,
            worked: Some(found.id()),
            outdated: outdated.map(KeptPassword::id).collect(),
            refused: 0,
            refused_before: None,
            found: Some(found),
        });
    }

    fn give(&mut self, password: u8) {
        self.world.put(
            "machine",
            json!({"name": "m1", "macs": [mac(1)], "bmc": bmc_with(password)}),
        );
    }

    /// A node tries as many passwords as it may.
    fn log_in(&mut self) {
        let kept = self.kept();
        let mut tried = kept.iter().take(RefusedLogins::MAX.into());
        let worked = tried
            .find(|kept| text_of(kept) == self.real)
            .map(KeptPassword::id);
        let others = kept
            .iter()
            .filter(|kept| kept.has_worked && worked.is_some_and(|id| id != kept.id()));
        self.report_logins(LoginOutcome {
            at: self.world.now,
            worked,
            outdated: others.map(KeptPassword::id).collect(),
            refused: if worked.is_some() {
                0
            } else {
                RefusedLogins::MAX
            },
            refused_before: None,
            found: None,
        });
    }

    fn report_logins(&mut self, outcome: LoginOutcome) {
        self.world.run(PowerCommand::Saw(vec![Reading {
            machine: self.machine,
            address: ADDRESS.into(),
            state: None,
            identity: identity("S1"),
            problem: None,
            login: Some(Box::new(outcome)),
        }]));
    }

    /// The node dies after so many of its four steps, and somebody cancels the action.
    fn rotate(&mut self, steps: usize) {
        let machine = self.machine;
        self.world.run(change(machine, json!("new_password")));
        let by = self
            .world
            .take(self.world.node(1, machine), PowerStep::Configure);
        let unconfirmed = self.kept().into_iter().find(KeptPassword::is_unconfirmed);
        let new = unconfirmed.unwrap_or_else(|| self.generate(self.last_number() + 1));
        for step in 0..steps {
            match step {
                0 => self.world.run(PowerCommand::Note {
                    by,
                    note: ChangeNote::SendsPassword(Box::new(new.clone())),
                }),
                1 => self.real = text_of(&new),
                2 => self.log_in(),
                _ => self.world.run(report(by, PowerPhase::Done)),
            }
        }
        if steps < 4 {
            self.world.run(PowerCommand::Cancel { machine });
        }
        self.world.pass(Turn::KEPT_SECS);
    }
}

#[test]
fn no_history_loses_the_password_of_a_bmc() {
    for seed in 0..200 {
        let (mut site, mut chance) = (BmcPasswordSite::new(), Chance(seed));
        for step in 0..30 {
            match chance.below(6) {
                0 | 1 => site.rotate(chance.of(&[0, 1, 2, 3, 4])),
                2 => site.log_in(),
                3 => {
                    let wrong = site.make_up();
                    site.give(chance.of(&[LABEL, wrong]));
                }
                4 => site.world.run(PowerCommand::Forget {
                    machine: site.machine,
                }),
                _ => site.world.reload(),
            }
            let stored = site.stored();
            assert!(
                stored.contains(&site.real),
                "seed {seed}, step {step}: {} is not in {stored:?}",
                site.real
            );
        }
    }
}

#[test]
fn the_label_does_not_replace_a_password_that_works() {
    let mut site = BmcPasswordSite::new();
    site.real = site.make_up();
    site.give(site.real);
    site.log_in();
    site.give(LABEL);
    site.log_in();
    assert_eq!(site.stored()[0], site.real);
}

#[test]
fn a_deleted_machine_keeps_its_generated_password() {
    let mut site = BmcPasswordSite::new();
    site.rotate(4);
    site.world.delete_machine("m1");
    let deleted = site.world.state.deleted_machines().next().unwrap();
    assert!(
        deleted
            .bmc_passwords
            .iter()
            .any(|kept| text_of(kept) == site.real)
    );
}

#[test]
fn a_machine_that_comes_back_gets_its_password_only_with_its_labels() {
    for (labels, gets_it) in [(json!({}), true), (json!({"team": "other"}), false)] {
        let mut site = BmcPasswordSite::new();
        site.rotate(4);
        site.world.delete_machine("m1");
        let machine = json!({"name": "m1", "uuid": site.machine, "macs": [mac(1)], "labels": labels, "bmc": bmc_with(LABEL)});
        site.world.put("machine", machine);
        assert_eq!(site.stored().contains(&site.real), gets_it);
    }
}

#[test]
fn an_account_that_two_machines_share_keeps_its_password() {
    let BmcPasswordSite {
        mut world, machine, ..
    } = BmcPasswordSite::new();
    let mut sibling = json!({"name": "m2", "macs": [mac(2)], "bmc": bmc("https://10.0.1.1/redfish/v1/Systems/2")});
    world.put("machine", sibling.clone());
    world.refuses(change(machine, json!("new_password")), "a user of its own");
    sibling["bmc"]["user"] = "second".into();
    sibling["bmc"]["password_sealed"]["octets"] = "02".into();
    world.put("machine", sibling);
    world.run(change(machine, json!("new_password")));
}

#[test]
fn after_a_refusal_one_node_tries_again_and_after_two_none_for_a_minute() {
    let mut site = BmcPasswordSite::new();
    let (machine, at) = (site.machine, site.world.now);
    let refusal = |refused_before| LoginOutcome {
        at,
        worked: None,
        outdated: Vec::new(),
        refused: 1,
        refused_before,
        found: None,
    };
    let reserve = |site: &BmcPasswordSite| PowerCommand::ReserveLogins {
        machine,
        known: site
            .world
            .state
            .power_or_blank(machine)
            .refused_logins
            .unwrap(),
    };
    site.report_logins(refusal(None));
    let both = reserve(&site);
    site.world.run(both.clone());
    site.world.refuses(both, "another login");
    site.report_logins(refusal(Some(1)));
    site.world.pass(60);
    site.world.refuses(reserve(&site), "another login");
    site.world.pass(6);
    site.world.run(reserve(&site));
}

#[test]
fn the_count_of_passwords_outlasts_a_given_one_and_a_deletion() {
    let mut site = BmcPasswordSite::new();
    site.rotate(4);
    site.rotate(4);
    site.world.delete_machine("m1");
    let machine =
        json!({"name": "m1", "uuid": site.machine, "macs": [mac(1)], "bmc": bmc_with(LABEL)});
    site.world.put("machine", machine);
    site.real = LABEL;
    site.log_in();
    assert_eq!((site.stored(), site.last_number()), (vec![LABEL], 2));
}

#[test]
fn the_count_of_passwords_belongs_to_the_bmc_whichever_machine_has_it() {
    let mut site = BmcPasswordSite::new();
    site.rotate(4);
    let state = &site.world.state;
    let own = state.machine("m1").unwrap().bmc.clone().unwrap();
    let other: Bmc = serde_json::from_value(bmc("10.0.1.2")).unwrap();
    for is_deleted in [false, true] {
        if is_deleted {
            site.world.delete_machine("m1");
        }
        let (state, stranger) = (&site.world.state, Machine::default());
        let numbers = [&*own, &other].map(|bmc| state.last_password_number(&stranger, bmc));
        assert_eq!(numbers, [1, 0], "{is_deleted}");
    }
}

#[test]
fn a_found_password_replaces_those_of_the_backup() {
    let mut site = BmcPasswordSite::new();
    site.rotate(4);
    // The backup has the second one as in doubt. It must not be sent again.
    site.rotate(1);
    site.world.restore();
    site.find(3);
    assert_eq!((site.stored(), site.last_number()), (vec![site.real], 3));
    assert!(site.kept()[0].has_worked);
}

#[test]
fn a_restored_cluster_generates_only_after_a_generated_password_that_works() {
    let mut site = BmcPasswordSite::new();
    assert_eq!(site.refusal(), None);
    site.world.restore();
    assert!(site.refusal().unwrap().contains("rotate-keys"));
    site.find(1);
    assert_eq!(site.refusal(), None);
}

#[test]
fn no_password_is_generated_while_a_node_of_the_last_release_may_lead() {
    let mut world = World::with_schema(9);
    world.put(
        "machine",
        json!({"name": "m1", "macs": [mac(1)], "bmc": bmc(ADDRESS)}),
    );
    let machine = world.state.machine("m1").unwrap();
    let why = world.state.why_no_new_password(machine).unwrap();
    assert!(why.contains("muster cluster finalize"), "{why}");
}
