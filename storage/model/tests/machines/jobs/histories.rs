//! Two tenants, an operator and the nodes send every command that touches a machine, in an order that a seed draws. No
//! disk is erased or handed on unless its user has asked for that, or somebody was told whose it is (invariant 19).
//!
//! `commands` lists those commands, `oracle` knows the real machines, `drives` their single disks, and `requests` tells it
//! who has agreed to what. The other modules have the steps. `consent` is a second generator, which asks the same of each
//! disk and secret, and `generator` has what both share.

mod claims;
mod commands;
mod consent;
mod diskless;
mod disks;
mod drives;
mod generator;
mod nodes;
mod objects;
mod oracle;
mod regressions;
mod requests;

use std::collections::BTreeSet;
use std::ops::Range;

use muster_model::command::PowerCommand;
use muster_model::{Command, Feature, Machine, State, schema};
use serde_json::json;
use uuid::Uuid;

use super::claims::{claim, release};
use super::site_with_schema;
use crate::machines::{World, has, mac};
use crate::rules::chance::Chance;
use commands::{DrawnBy, undrawn};
use generator::{Generator, Log, play_without_violation, seeds};
use oracle::{Bar, Data, RealMachine, Tenancy, User};

const MACHINES: usize = 3;
const STEPS: usize = 400;

/// How many seeds may be needed to find a fault.
const SEARCHED_SEEDS: u64 = 600;

/// The last schema without grants. Faults are searched in it, because a grant stops most of them a second time.
const UNGRANTED_SCHEMA: u16 = Feature::DiskGrants.schema() - 1;

const OPERATOR: User = "admin";
const TENANTS: [User; 2] = ["ann", "bob"];
const INSTALLERS: [&str; 3] = ["deb", "deb", "rpm"];

/// A deliberate bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mutant {
    RestoreKeepsInstalls,
    DeleteForgetsRelease,
    BulkInstallAsksLastRequest,
    ExportBringsPurposes,
    ReleaseKeepsHostKey,
    ReleaseSparesDisks,
    SwapIgnoresOs,
    InstallKeepsFormerHolder,
    RestoreTrustsClaims,
}

struct History {
    world: World,
    chance: Chance,
    mutant: Option<Mutant>,
    servers: Vec<RealMachine>,
    /// A state, and the machines at its time.
    backup: Option<(State, Vec<RealMachine>)>,
    /// The requests that programs may send again.
    earlier: Vec<(User, Command)>,
    log: Log,
    erased: usize,
    /// Whether the pool hands on disks that its releases do not erase.
    hands_on: bool,
}

/// A site with tenants, and without machines or a pool.
fn bare_site(schema: u16) -> World {
    let mut world = site_with_schema(schema, 0);
    world.declare_purpose();
    // The installer of `rpm` ignores the params.
    world.put(
        "bootenv",
        json!({"name": "deb", "kernel": "k", "installs": true, "takes_layout": true, "takes_install_disk": true}),
    );
    world.put(
        "bootenv",
        json!({"name": "rpm", "kernel": "k", "installs": true, "takes_install_disk": false}),
    );
    world.put(
        "param",
        json!({"name": "install-storage", "schema": {"format": "storage-layout"}}),
    );
    world.declare_diskless();
    world.put(
        "task",
        json!({"name": "purge", "script": "purge {{ job.disks }}", "destroys": true, "erases_disks": true}),
    );
    world.put(
        "task",
        json!({"name": "leave", "script": "true", "keeps": ["member"]}),
    );
    world.put(
        "task",
        json!({"name": "wipe", "script": "true", "destroys": true}),
    );
    world.workflow("release", json!([{"task": "purge"}]));
    let rules = json!([{"verbs": ["claim", "run"], "kinds": ["pools"]}, {"verbs": ["use"], "kinds": ["tasks", "workflows", "bootenvs"]}]);
    world.put("role", json!({"name": "tenant", "rules": rules}));
    for name in TENANTS {
        world.put("user", json!({"name": name, "roles": ["tenant"]}));
    }
    world
}

/// Some seeds have a claim workflow, and some the setting that protects machines without grants.
fn site_of(schema: u16, seed: u64, hands_on: bool) -> World {
    let mut world = bare_site(schema);
    world.workflow("prepare", json!([{"task": "once"}]));
    let prepares = seed.is_multiple_of(3);
    world.put(
        "pool",
        json!({"name": "lab", "claim_workflow": prepares.then_some("prepare"), "allow_unerased_disks": hands_on}),
    );
    world.put("rule", json!({"name": "all", "pool": "lab"}));
    world.put(
        "settings",
        json!({"protect_in_use": seed.is_multiple_of(2)}),
    );
    world
}

impl History {
    fn new(schema: u16, seed: u64, mutant: Option<Mutant>) -> Self {
        let hands_on = seed % 7 == 6;
        let spares_disks = hands_on || mutant == Some(Mutant::ReleaseSparesDisks);
        let mut history = Self {
            world: site_of(schema, seed, spares_disks),
            hands_on,
            chance: Chance(seed),
            mutant,
            servers: vec![RealMachine::default(); MACHINES],
            backup: None,
            earlier: Vec::new(),
            log: Log::default(),
            erased: 0,
        };
        (0..MACHINES).for_each(|number| history.create(number));
        history
    }

    /// The object of a real machine. Only its MAC stays the same.
    fn object_of(&self, number: usize) -> Option<&Machine> {
        self.world.state.machine_with_mac(mac(number as u16 + 1))
    }

    fn number_of(&self, uuid: Uuid) -> Option<usize> {
        (0..MACHINES).find(|number| {
            self.object_of(*number)
                .is_some_and(|machine| machine.uuid == uuid)
        })
    }

    fn server(&mut self, machine: Uuid) -> &mut RealMachine {
        let number = self.number_of(machine).unwrap();
        &mut self.servers[number]
    }

    /// Ends what would otherwise keep a history from getting anywhere.
    fn reopen(&mut self, machine: Uuid) {
        if self.world.state.is_paused() {
            self.commit(PowerCommand::Resume);
        }
        if self.world.state.lock(machine).is_some() {
            self.commit(Command::UnlockMachine { machine });
        }
    }
}

impl Generator for History {
    fn world(&self) -> &World {
        &self.world
    }

    fn parts(&mut self) -> (&mut World, &mut Chance, &mut Log) {
        (&mut self.world, &mut self.chance, &mut self.log)
    }

    fn step(&mut self) -> Result<(), String> {
        self.world.pass(5);
        let number = usize::try_from(self.chance.below(MACHINES as u64)).unwrap();
        let Some(machine) = self.object_of(number).map(|machine| machine.uuid) else {
            self.bring_back(number);
            return Ok(());
        };
        self.give_agent(machine);
        let tenant = self.some_tenant(machine);
        let anybody = self.chance.of(&[tenant, OPERATOR]);
        if self.one_in(12) {
            self.use_diskless(anybody, machine)?;
        }
        match self.chance.below(108) {
            0..9 => self.claim()?,
            9..15 => self.release(anybody, tenant, machine)?,
            15..20 => self.repeat()?,
            20..22 => self.rebuild(anybody, machine)?,
            22..25 => self.transfer(machine)?,
            25..27 => self.tend_claim(machine),
            27..34 => self.offer_or_withdraw(machine),
            34..39 => self.install(anybody, machine)?,
            39..41 => self.install_in_bulk()?,
            41..44 => self.cancel_install(anybody, machine),
            44..53 => self.boot(machine)?,
            53..57 => self.order_job(anybody, machine),
            57..61 => self.steer(anybody, machine),
            61..64 => self.reuse()?,
            64..77 => self.run_script(machine)?,
            77..79 => self.delete(machine),
            79..83 => self.export_or_apply(machine)?,
            83 => self.set_service(machine, Bar::Maintenance),
            84 => self.set_service(machine, Bar::Retired),
            85..87 => self.edit(machine),
            87 => self.change_set(machine),
            88..90 => self.use_bmc(machine),
            90..92 => self.observe(number, machine),
            92 => self.back_up_or_restore(),
            93..95 => self.claim()?,
            95..101 => self.choose_disks(number, machine),
            101..103 => self.swap_macs(number, machine)?,
            _ => self.reopen(machine),
        }
        if self.mutant == Some(Mutant::InstallKeepsFormerHolder) {
            self.forget_reuses();
        }
        (0..MACHINES).try_for_each(|number| self.check_drives(number))
    }
}

/// Plays histories that must have no violation. Returns the commands that they have had.
fn hold(usual: Range<u64>) -> BTreeSet<&'static str> {
    let (mut accepted, mut erased) = (BTreeSet::new(), 0);
    for seed in seeds(usual.clone()) {
        let history = play_without_violation(seed, STEPS, |log| History {
            log,
            ..History::new(schema::CURRENT, seed, None)
        });
        accepted.extend(history.log.accepted);
        erased += history.erased;
    }
    // Many requests are refused, because they draw too little consent.
    assert!(
        erased > 3 * usual.count(),
        "the histories erase only {erased} disks"
    );
    accepted
}

#[track_caller]
fn finds(mutant: Mutant, words: &str) {
    let mut violations = (0..SEARCHED_SEEDS).filter_map(|seed| {
        let mut history = History::new(UNGRANTED_SCHEMA, seed, Some(mutant));
        (0..STEPS).find_map(|_| history.step().err())
    });
    assert!(
        violations.any(|violation| violation.contains(words)),
        "no seed finds {mutant:?}"
    );
}

#[test]
fn no_disk_is_erased_or_handed_on_unless_its_user_asked_or_somebody_was_told() {
    hold(0..50);
}

#[test]
fn the_histories_have_every_command_that_touches_a_machine() {
    let missing = undrawn(DrawnBy::Uses, &hold(50..100));
    assert!(missing.is_empty(), "add steps that send {missing:?}");
}

#[test]
fn the_oracle_finds_an_install_that_survives_a_restore() {
    finds(
        Mutant::RestoreKeepsInstalls,
        "erased unasked by an installer",
    );
}

#[test]
fn the_oracle_finds_a_release_that_a_delete_forgets() {
    finds(Mutant::DeleteForgetsRelease, "is handed to");
}

#[test]
fn the_oracle_finds_a_bulk_install_that_erases_after_a_cancelled_reinstall() {
    finds(
        Mutant::BulkInstallAsksLastRequest,
        "erases a machine that has its OS, and whose last install is Some(Cancelled)",
    );
}

#[test]
fn the_oracle_finds_a_release_that_frees_a_machine_with_the_os_of_its_tenant() {
    finds(Mutant::ReleaseSparesDisks, "is free with the data of");
}

#[test]
fn the_oracle_finds_a_swap_of_macs_that_erases_an_installed_machine() {
    finds(Mutant::SwapIgnoresOs, "a swap of MACs gives the OS");
}

#[test]
fn the_oracle_finds_a_former_holder_who_erases_the_install_of_an_operator() {
    finds(
        Mutant::InstallKeepsFormerHolder,
        "the data of admin is erased unasked by a job, for a former holder",
    );
}

/// `ann` has a machine in the backup, and `bob` gets it later. After the restore she releases it. Few histories have this.
fn release_from_backup(seed: u64, mutant: Option<Mutant>) -> Result<(), String> {
    let mut history = History::new(schema::CURRENT, seed, mutant);
    let machine = history.object_of(0).unwrap().uuid;
    history.give_agent(machine);
    history.offer_or_withdraw(machine);
    history.run_script(machine)?;
    history.give_agent(machine);
    history.send_repeatable("ann", claim("ann", 1))?;
    if history.holder_of(machine).is_none() {
        return Ok(());
    }
    history.back_up_or_restore();

    let (holder, user, version) = ("bob", "bob", history.world.index);
    let server = history.server(machine);
    server.disk = Data::of(user, version);
    server.tenancy = Some(Tenancy { holder, user });

    history.back_up_or_restore();
    history.reopen(machine);
    history.give_agent(machine);
    history.send_repeatable("ann", release("ann"))?;
    history.run_script(machine)
}

#[test]
fn the_oracle_finds_a_holder_from_a_backup_who_erases_the_present_tenant() {
    let violations =
        |mutant| Vec::from_iter((0..60).filter_map(|seed| release_from_backup(seed, mutant).err()));
    let found = violations(Some(Mutant::RestoreTrustsClaims)).join("\n");
    has(found, "for a holder from a backup, while a tenant has it");
    assert_eq!(violations(None), [] as [&str; 0]);
}

#[test]
fn the_oracle_finds_an_old_export_that_gives_the_next_tenants_machine_a_purpose() {
    finds(Mutant::ExportBringsPurposes, "an old export marks");
}

#[test]
fn the_oracle_finds_a_host_key_that_the_next_tenant_gets() {
    finds(Mutant::ReleaseKeepsHostKey, "gets the host key of");
}
