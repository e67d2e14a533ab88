//! Short histories of one machine, in which each request draws its consent. The machine loses only the disks, and gets only
//! the secrets, that were granted (invariant 19).
//!
//! `ledger` is the oracle. `requests` has the steps of people, and `hardware` those of the machine.

mod hardware;
mod ledger;
mod requests;

use std::collections::BTreeSet;

use muster_model::state::MachineStatus;
use muster_model::{Command, DiskConsent, Effect, Feature, Machine, schema};
use serde_json::json;
use uuid::Uuid;

use super::oracle::User;
use super::{OPERATOR, UNGRANTED_SCHEMA, bare_site};
use crate::machines::World;
use crate::machines::jobs::grants::propose;
use crate::rules::chance::Chance;
use ledger::{Fault, Ledger, Request};
use requests::SiteParams;

const SEEDS: u64 = 200;
const STEPS: usize = 60;

const NAME: &str = "m1";

/// The site's own installer, which declares nothing and writes to all disks.
const OWN_INSTALLER: &str = "own";

struct History {
    world: World,
    chance: Chance,
    ledger: Ledger,
    params: SiteParams,
    /// The request for the install that was ordered last.
    install: Request,
    /// The same for the last job, which erases or releases.
    job: Request,
    /// What has happened, for the message of a failure.
    log: Vec<String>,
    /// The kinds of things that have happened.
    events: BTreeSet<&'static str>,
}

impl History {
    fn new(schema: u16, seed: u64) -> Self {
        let mut world = bare_site(schema);
        world.put("pool", json!({"name": "lab"}));
        world.put(
            "bootenv",
            json!({"name": OWN_INSTALLER, "kernel": "k", "installs": true}),
        );
        world.put(
            "task",
            json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true, "needs": ["erase-method"]}),
        );
        let mut history = Self {
            world,
            chance: Chance(seed),
            ledger: Ledger::new(seed.is_multiple_of(2), seed % 8 == 7),
            params: SiteParams::default(),
            install: Request::default(),
            job: Request::default(),
            log: Vec::new(),
            events: BTreeSet::new(),
        };
        history.store_params();
        history.add_machine();
        history
    }

    fn machine(&self) -> &Machine {
        self.world.state.machine(NAME).unwrap()
    }

    fn uuid(&self) -> Uuid {
        self.machine().uuid
    }

    fn has_grants(&self) -> bool {
        self.world.state.supports(Feature::DiskGrants)
    }

    fn one_in(&mut self, times: u64) -> bool {
        self.chance.below(times) == 0
    }

    fn note(&mut self, event: &'static str) {
        self.events.insert(event);
        self.log.push(format!("  {event}: {:?}", self.ledger.disks));
    }

    fn send(
        &mut self,
        sender: User,
        command: Command,
        overridden: &[Uuid],
        consent: &DiskConsent,
    ) -> Option<Effect> {
        let line = format!(
            "{sender}: {} {overridden:?} {}",
            json!(command),
            json!(consent)
        );
        let effect = propose(&mut self.world, sender, command, overridden, consent).ok()?;
        self.log.push(line);
        Some(effect)
    }

    /// Sends a command by which nobody agrees to anything. Returns whether it is accepted.
    fn commit(&mut self, command: impl Into<Command>) -> bool {
        self.send(OPERATOR, command.into(), &[], &DiskConsent::default())
            .is_some()
    }

    fn step(&mut self) {
        self.world.pass(5);
        match self.chance.below(64) {
            0..9 => self.order_install(),
            9..19 => self.boot(),
            19..28 => self.change_params(),
            28..31 => self.order_erase(),
            31..40 => self.run_script(),
            40..44 => self.offer(),
            44..49 => self.claim(),
            49..51 => self.release(),
            51 => self.rebuild(),
            52 => self.transfer(),
            53 => self.withdraw(),
            54..56 => self.cancel_or_retry(),
            56..58 => self.change_purpose(),
            58 => self.give_own_secrets(),
            59 => self.share_secret(),
            60..62 => self.change_raid(),
            62 => self.take_inventory(),
            _ => self.delete_and_add(),
        }
        self.compare_with_ledger();
    }

    /// Shows the oracle what the cluster says of the machine, and what it would send to it.
    fn compare_with_ledger(&mut self) {
        let state = &self.world.state;
        let machine = state.machine(NAME).unwrap();
        if state.machine_status(machine).0 == MachineStatus::Erased {
            self.ledger.call_erased();
        }
        let mut params = state.params(Some(machine));
        if state.supports(Feature::DiskGrants) {
            let withheld = state.withheld_secrets(machine.uuid, &params);
            params.retain(|name, _| !withheld.contains(*name));
        }
        for (name, found) in params {
            self.ledger.deliver(name, found.value);
        }
    }
}

#[test]
fn a_machine_loses_only_the_disks_and_gets_only_the_secrets_that_were_granted() {
    let mut events = BTreeSet::new();
    for seed in 0..SEEDS {
        let mut history = History::new(schema::CURRENT, seed);
        for _ in 0..STEPS {
            history.step();
            let faults = &history.ledger.faults;
            assert!(
                faults.is_empty(),
                "{}\nseed {seed}: {faults:?}",
                history.log.join("\n")
            );
        }
        history.world.reload();
        events.extend(history.events);
    }
    let expected = [
        "added again",
        "claimed",
        "erased",
        "installed",
        "kept a disk",
        "lapsed",
        "lost a volume",
        "rebuilt",
        "released",
        "transferred",
    ];
    assert_eq!(events, BTreeSet::from(expected));
}

#[test]
fn the_oracle_finds_each_fault_of_the_rules_without_grants() {
    let mut missing = BTreeSet::from([
        Fault::UnshownDisk,
        Fault::OfferedData,
        Fault::SiteSecret,
        Fault::NotErased,
        Fault::KeptDisk,
        Fault::MachineInUse,
        Fault::NoReinstall,
    ]);
    for seed in 0..5 * SEEDS {
        let mut history = History::new(UNGRANTED_SCHEMA, seed);
        (0..STEPS).for_each(|_| history.step());
        missing.retain(|fault| !history.ledger.faults.contains_key(fault));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no seed finds {missing:?}");
}
