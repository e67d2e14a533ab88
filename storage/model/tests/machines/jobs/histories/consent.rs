//! Short histories of two servers, in which each request draws its consent. A machine loses only the disks, and gets only
//! the secrets, that were granted, and no password or passphrase is lost (invariants 18 to 22).
//!
//! `ledger` is the oracle, and `requests` tells it who has agreed to what. The other modules have the steps.

mod claims;
mod cluster;
mod hardware;
mod ledger;
mod objects;
mod requests;
mod secrets;

use std::collections::BTreeSet;
use std::iter::repeat_n;

use muster_model::state::{BootTarget, MachineStatus};
use muster_model::{PoolPhase, State, schema};
use serde_json::json;
use uuid::Uuid;

use super::commands::{DrawnBy, undrawn};
use super::generator::{Generator, Log, play_without_violation, seeds};
use super::oracle::User;
use super::{UNGRANTED_SCHEMA, bare_site};
use crate::machines::World;
use crate::rules::chance::Chance;
use ledger::{Fault, Ledger, Site};

const SEEDS: u64 = 120;
const STEPS: usize = 80;

const POOL: &str = "lab";

/// The site's own installer, which declares nothing and writes to all disks.
const OWN_INSTALLER: &str = "own";

/// The param that marks a purpose.
const PURPOSE: &str = "member";

/// A task that gets a secret, and stores another one on its machine.
const SIGN_UP: &str = "sign-up";

/// Who sends what no person has requested.
const NODE: User = "node:n1";

/// A kind of step. It is drawn by its weight, for a machine that it fits.
struct Step {
    name: &'static str,
    weight: usize,
    fits: fn(&History, Uuid) -> bool,
    /// Returns whether it has taken effect.
    take: fn(&mut History, Uuid) -> bool,
}

macro_rules! steps {
    ($($weight:literal $take:ident if $fits:ident,)*) => {
        const KINDS_OF_STEPS: &[Step] = &[$(Step {
            name: stringify!($take),
            weight: $weight,
            fits: History::$fits,
            take: History::$take,
        },)*];
    };
}

steps! {
    // `requests`
    8 order_install if exists,
    2 cancel_install if boots_installer,
    6 order_job if exists,
    5 steer if is_in_job,
    // `hardware`
    14 boot_installer if boots_installer,
    16 run_script if is_in_job,
    4 boot_diskless if boots_diskless,
    2 change_raid if exists,
    2 take_inventory if exists,
    3 swap_data_disks if is_pool_empty,
    // `objects`
    8 change_params if exists,
    1 change_erase_disks if exists,
    2 change_purpose if exists,
    2 change_bootenv if exists,
    1 rename if exists,
    1 lock if exists,
    6 unlock if is_locked,
    2 delete_and_add if exists,
    1 delete if has_company,
    3 delete if has_twin,
    2 add_twin if exists,
    2 add_server if is_server_unknown,
    5 discover if is_server_unknown,
    // `claims`
    8 offer if is_unoffered,
    1 withdraw if is_pooled,
    14 claim if is_free,
    2 tend_claim if is_held,
    3 rebuild if is_held,
    4 transfer if is_held,
    2 let_expire if is_held,
    5 release if needs_release,
    // `secrets`
    2 give_own_secrets if is_unoffered,
    1 share_secret if exists,
    2 change_bmc_password if exists,
    1 purge_secrets if has_deleted_secrets,
    1 rotate_keys if exists,
    // `cluster`
    2 back_up if exists,
    3 restore if has_backup,
    14 resume if is_paused,
    7 confirm_pending if has_pending_work,
    4 cancel_pending if has_pending_work,
    5 finalize if can_finalize,
    1 wait_a_week if exists,
    1 end_grace if has_deleted_secrets,
}

/// What only some steps of their kind lead to.
const RARER_EVENTS: [&str; 9] = [
    "a claim has several machines",
    "a disk is kept",
    "a job installs",
    "a twin is installed",
    "an erase succeeds",
    "an install is stopped at its boot",
    "an offer is a release",
    "an own installer runs",
    "a released machine is claimed",
];

/// The rules under which a history runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rules {
    Granted,
    /// It begins without grants, and a step finalizes the upgrade.
    Upgraded,
    Ungranted,
}

struct History {
    world: World,
    chance: Chance,
    log: Log,
    rules: Rules,
    ledger: Ledger,
    backup: Option<(State, Site)>,
    /// How many names were given to machines.
    names: usize,
    /// The kinds of steps that have taken effect under the rules with grants, and the rarer events.
    events: BTreeSet<&'static str>,
}

fn site_with(schema: u16) -> World {
    let mut world = bare_site(schema);
    world.put("pool", json!({"name": POOL}));
    world.put(
        "bootenv",
        json!({"name": OWN_INSTALLER, "kernel": "k", "installs": true}),
    );
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true, "needs": ["erase-method"]}),
    );
    world.put(
        "task",
        json!({"name": SIGN_UP, "script": "true", "needs": ["invitation"], "keeps": ["api-key"]}),
    );
    world.workflow("reinstall", json!([{"install": "deb"}]));
    world.workflow("renew", json!([{"task": "purge"}, {"install": "deb"}]));
    world
}

impl History {
    fn new(rules: Rules, seed: u64, log: Log) -> Self {
        let mut chance = Chance(seed);
        let mut history = Self {
            world: site_with(match rules {
                Rules::Granted => schema::CURRENT,
                Rules::Upgraded | Rules::Ungranted => UNGRANTED_SCHEMA,
            }),
            ledger: Ledger::new(chance.of(&[0, 0, 1, 2]), chance.below(8) == 0),
            chance,
            log,
            rules,
            backup: None,
            names: 0,
            events: BTreeSet::new(),
        };
        let (schema, ledger) = (history.world.state.schema(), &history.ledger);
        history
            .log
            .write(|| format!("schema {schema}, {}", ledger.describe_servers()));
        history.add_key();
        history.store_params();
        for server in 0..history.chance.of(&[1, 2, 2]) {
            history.add_machine_on(server);
        }
        history
    }

    fn machines(&self) -> Vec<Uuid> {
        self.ledger.site.machines.keys().copied().collect()
    }

    fn note_if(&mut self, is_so: bool, event: &'static str) {
        if is_so && self.has_grants() {
            self.events.insert(event);
        }
    }

    fn draw(&mut self) -> (&'static Step, Uuid) {
        let tickets = KINDS_OF_STEPS.iter();
        let tickets = tickets.flat_map(|step| repeat_n(step, step.weight));
        let count = KINDS_OF_STEPS.iter().map(|step| step.weight as u64).sum();
        loop {
            let ticket = self.chance.below(count) as usize;
            let step = tickets.clone().nth(ticket).unwrap();
            let mut machines = self.machines();
            machines.retain(|machine| (step.fits)(self, *machine));
            if !machines.is_empty() {
                return (step, self.chance.of(&machines));
            }
        }
    }

    /// Shows the oracle what the cluster says of a machine.
    fn show_machine(&mut self, machine: Uuid) {
        let state = &self.world.state;
        let object = state.machine_with_uuid(machine).unwrap();
        self.ledger.record_mut(machine).purpose = object.params.get(PURPOSE).cloned();
        if state.machine_status(object).0 == MachineStatus::Erased {
            self.ledger.call_erased(machine);
        }
        self.show_secrets(machine);
    }
}

/// Which steps are worth a try. These may ask the cluster, because the oracle does not depend on them.
impl History {
    fn exists(&self, machine: Uuid) -> bool {
        self.ledger.site.machines.contains_key(&machine)
    }

    fn has_company(&self, machine: Uuid) -> bool {
        self.machines() != [machine]
    }

    fn has_twin(&self, machine: Uuid) -> bool {
        let server = self.ledger.record(machine).server;
        self.ledger.machines_on(server).len() > 1
    }

    fn is_server_unknown(&self, _: Uuid) -> bool {
        self.ledger.unknown_server().is_some()
    }

    fn is_locked(&self, machine: Uuid) -> bool {
        self.ledger.record(machine).is_locked
    }

    fn boots_installer(&self, machine: Uuid) -> bool {
        matches!(self.next_boot(machine), BootTarget::Install { .. })
    }

    fn is_in_job(&self, machine: Uuid) -> bool {
        self.world.state.open_run(machine).is_some()
    }

    fn is_unoffered(&self, machine: Uuid) -> bool {
        !self.world.state.is_offered_in(POOL, machine)
    }

    fn is_pooled(&self, machine: Uuid) -> bool {
        self.world.state.pooled(machine).is_some()
    }

    fn is_pool_empty(&self, _: Uuid) -> bool {
        self.world.state.all_pooled().next().is_none()
    }

    fn is_free(&self, machine: Uuid) -> bool {
        !self.is_unoffered(machine) && !self.needs_release(machine)
    }

    fn is_held(&self, machine: Uuid) -> bool {
        self.ledger.record(machine).claim.is_some()
    }

    fn needs_release(&self, machine: Uuid) -> bool {
        let pooled = self.world.state.pooled(machine);
        pooled.is_some_and(|pooled| pooled.phase != PoolPhase::Free)
    }

    fn has_deleted_secrets(&self, _: Uuid) -> bool {
        let mut deleted = self.world.state.deleted_machines();
        deleted.any(|deleted| deleted.secrets().next().is_some())
    }

    fn has_backup(&self, _: Uuid) -> bool {
        self.backup.is_some()
    }

    fn is_paused(&self, _: Uuid) -> bool {
        self.world.state.is_paused()
    }

    fn has_pending_work(&self, _: Uuid) -> bool {
        !self.pending_work().is_empty()
    }

    fn can_finalize(&self, _: Uuid) -> bool {
        self.rules == Rules::Upgraded && !self.has_grants()
    }
}

impl Generator for History {
    fn world(&self) -> &World {
        &self.world
    }

    fn parts(&mut self) -> (&mut World, &mut Chance, &mut Log) {
        (&mut self.world, &mut self.chance, &mut self.log)
    }

    /// Under the rules without grants, faults are only collected.
    fn step(&mut self) -> Result<(), String> {
        self.world.pass(5);
        let (step, machine) = self.draw();
        let name = &self.ledger.record(machine).name;
        self.log.write(|| format!("{} at {name}", step.name));
        let has_effect = (step.take)(self, machine);
        self.note_if(has_effect, step.name);
        for machine in self.machines() {
            let goes_on = self.world.state.active_install(machine).is_some();
            self.ledger.take_from_twins(machine, goes_on);
        }
        for machine in self.machines() {
            self.show_machine(machine);
        }
        match self.ledger.faults.first_key_value() {
            Some((fault, case)) if self.has_grants() => Err(format!("{fault:?}: {case}")),
            _ => Ok(()),
        }
    }
}

#[test]
fn a_machine_loses_only_the_disks_and_gets_only_the_secrets_that_were_granted() {
    let (mut events, mut accepted) = (BTreeSet::<&str>::new(), BTreeSet::<&str>::new());
    for seed in seeds(0..SEEDS) {
        let rules = match seed % 4 {
            0 => Rules::Upgraded,
            _ => Rules::Granted,
        };
        let history = play_without_violation(seed, STEPS, |log| History::new(rules, seed, log));
        events.extend(history.events);
        accepted.extend(history.log.accepted);
    }
    let unsent = undrawn(DrawnBy::Consent, &accepted);
    let all = KINDS_OF_STEPS.iter().map(|step| step.name);
    let mut unseen = Vec::from_iter(all.chain(RARER_EVENTS));
    unseen.retain(|event| !events.contains(event));
    assert!(
        unsent.is_empty() && unseen.is_empty(),
        "no history has an accepted {unsent:?}, or an effect of {unseen:?}"
    );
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
        Fault::FormerUserSecret,
        Fault::DiskOfOtherMachine,
    ]);
    for seed in 0..SEEDS {
        let mut history = History::new(Rules::Ungranted, seed, Log::default());
        (0..STEPS).for_each(|_| history.step().unwrap());
        missing.retain(|fault| !history.ledger.faults.contains_key(fault));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no seed finds {missing:?}");
}
