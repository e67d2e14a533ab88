//! Two tenants and an operator do all that can erase a machine, in an order that a seed draws. No disk is erased or
//! handed on unless its user has asked for that, or somebody was told whose it is (invariant 19).

mod oracle;

use muster_model::command::{
    ClaimCommand, JobCommand, PowerCommand, PutMode, Steering, StepReport,
};
use muster_model::state::{AgentAction, BootClient, BootTarget, MachineUse, Row};
use muster_model::{
    Actor, Command, Effect, Install, Machine, NodeId, Object, ObjectKind, Revision, SetName, State,
    Status,
};
use serde_json::json;
use uuid::Uuid;

use super::claims::{claim_with, delete, offer, release, withdraw};
use super::{FIRST, enroll, failure, site};
use crate::machines::{World, mac};
use crate::rules::chance::Chance;
use crate::site::entry;
use oracle::{CLUSTER, Data, Intent, Knowledge, User};

const MACHINES: usize = 3;
const STEPS: usize = 300;
const SEEDS: u64 = 150;

const OPERATOR: User = "admin";
const TENANTS: [User; 2] = ["ann", "bob"];

/// A deliberate bug, made by changing the rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mutant {
    RestoreKeepsInstalls,
    DeleteForgetsRelease,
}

/// A real machine.
#[derive(Clone, Default)]
struct Server {
    disk: Data,
    /// What the install that was ordered last will write.
    coming: Data,
    /// The object as it was when it was deleted.
    deleted: Option<Machine>,
}

struct History {
    world: World,
    chance: Chance,
    mutant: Option<Mutant>,
    servers: Vec<Server>,
    /// A state, and the versions of the disks at its time.
    backup: Option<(State, Vec<u64>)>,
    /// What has happened, for the message of a failure.
    log: Vec<String>,
    erased: usize,
}

fn name_of(number: usize) -> String {
    format!("m{}", number + 1)
}

fn blank_machine(number: usize) -> Machine {
    Machine {
        name: name_of(number),
        macs: vec![mac(number as u16 + 1)],
        ..Machine::default()
    }
}

impl History {
    fn new(seed: u64, mutant: Option<Mutant>) -> Self {
        let mut world = site(0);
        world.declare_purpose();
        world.put(
            "task",
            json!({"name": "leave", "script": "true", "keeps": ["member"]}),
        );
        world.put(
            "task",
            json!({"name": "wipe", "script": "true", "destroys": true}),
        );
        world.workflow("release", json!([{"task": "wipe"}]));
        world.put("pool", json!({"name": "lab"}));
        world.put(
            "settings",
            json!({"protect_in_use": seed.is_multiple_of(2)}),
        );
        let rules = json!([{"verbs": ["claim", "run"], "kinds": ["pools"]}, {"verbs": ["use"], "kinds": ["tasks", "bootenvs"]}]);
        world.put("role", json!({"name": "tenant", "rules": rules}));
        for name in TENANTS {
            world.put("user", json!({"name": name, "roles": ["tenant"]}));
        }
        let mut history = Self {
            world,
            chance: Chance(seed),
            mutant,
            servers: vec![Server::default(); MACHINES],
            backup: None,
            log: Vec::new(),
            erased: 0,
        };
        (0..MACHINES).for_each(|number| history.create(blank_machine(number)));
        history
    }

    fn uuid(&self, number: usize) -> Option<Uuid> {
        self.world
            .state
            .machine(&name_of(number))
            .map(|machine| machine.uuid)
    }

    fn number_of(&self, uuid: Uuid) -> usize {
        (0..MACHINES)
            .find(|number| self.uuid(*number) == Some(uuid))
            .unwrap()
    }

    /// Creates a machine by an apply, so that a prune can delete it.
    fn create(&mut self, machine: Machine) {
        self.log
            .push(format!("create {} {}", machine.name, machine.uuid));
        self.world.run(Command::Apply {
            object: Object::Machine(machine),
            read: Revision::default(),
            digested_by: 0,
            fields: [].into(),
            bootenv: None,
            file: None,
            set: SetName::default(),
        });
    }

    /// Sends a request about these machines, if its sender may. Returns its effect and the uses that its answer names.
    fn request(
        &mut self,
        sender: User,
        command: Command,
        intent: Intent,
        about: &[Uuid],
    ) -> Option<(Effect, Vec<MachineUse>)> {
        let (state, actor) = (&self.world.state, Actor(sender.to_owned()));
        if !self.world.allows(sender, command.clone()) {
            return None;
        }
        let (risks, overrides) = (state.risks(&command, &actor), self.chance.below(2) == 0);
        let knowledge = Vec::from_iter(about.iter().map(|uuid| {
            // With the protection a warning is not enough, unless the machine is the sender's own.
            let is_holder = state
                .claim_of(*uuid)
                .is_some_and(|claim| claim.user == actor);
            let counts = !state.settings().protect_in_use || overrides || is_holder;
            let named = risks.iter().filter(|risk| counts && risk.machine == *uuid);
            let told = Vec::from_iter(named.flat_map(|risk| risk.uses.clone()));
            (self.number_of(*uuid), told, state.pooled(*uuid).is_some())
        }));
        let mut entry = entry(self.world.now, command.clone());
        entry.proposals[0].actor = actor;
        entry.proposals[0].overridden = if overrides {
            about.to_vec()
        } else {
            Vec::new()
        };
        self.world.index += 1;
        let mut outcomes = self
            .world
            .state
            .apply(Revision::new(self.world.index, 0), &entry);
        let effect = outcomes.remove(0).0.result.ok()?;
        self.log
            .push(format!("{sender}: {}, told {knowledge:?}", json!(command)));
        for (number, told, is_pooled) in &knowledge {
            let (server, is_pooled) = (&mut self.servers[*number], *is_pooled);
            for data in [&mut server.disk, &mut server.coming] {
                data.hear(
                    intent,
                    &Knowledge {
                        sender,
                        told,
                        is_pooled,
                    },
                );
            }
        }
        Some((
            effect,
            knowledge
                .into_iter()
                .flat_map(|(_, told, _)| told)
                .collect(),
        ))
    }

    fn step(&mut self) -> Result<(), String> {
        let number = usize::try_from(self.chance.below(MACHINES as u64)).unwrap();
        let Some(machine) = self.uuid(number) else {
            self.bring_back(number);
            return Ok(());
        };
        self.give_agent(machine);
        let tenant = self.chance.of(&TENANTS);
        let anybody = self.chance.of(&[tenant, OPERATOR]);
        match self.chance.below(32) {
            0..4 => return self.claim(tenant),
            4..8 => return self.boot(number, machine),
            8..13 => return self.run_script(number, machine),
            13..16 => self.release(anybody, tenant, machine),
            16..18 => self.install(anybody, number, machine),
            18..20 => self.order_job(anybody, machine),
            20..23 => self.steer(anybody, machine),
            23..26 => drop(self.request(
                OPERATOR,
                offer(vec![machine]).into(),
                Intent::HandOn,
                &[machine],
            )),
            26 => {
                let command = self
                    .chance
                    .of(&[withdraw(machine).into(), Command::CancelInstall { machine }]);
                self.request(OPERATOR, command, Intent::Harmless, &[machine]);
            }
            27..29 => self.delete(number, machine),
            29 => self.back_up_or_restore(),
            _ => self.world.run(PowerCommand::Resume),
        }
        Ok(())
    }

    /// Every system has an agent.
    fn give_agent(&mut self, machine: Uuid) {
        if self
            .world
            .state
            .agents_of(machine)
            .is_none_or(|agents| agents.system.is_none())
        {
            let invitation = self.world.invite(machine, 1);
            self.world.run(enroll(machine, invitation, 1));
        }
    }

    fn claim(&mut self, tenant: User) -> Result<(), String> {
        let held = Vec::from_iter(
            self.world
                .state
                .held_by(tenant)
                .map(|pooled| pooled.machine),
        );
        let bootenv = (self.chance.below(2) == 0).then(|| "deb".to_owned());
        let order = claim_with(tenant, held.len() as u32 + 1, |order| {
            order.bootenv = bootenv
        });
        let Some((Effect::Claimed(all), _)) =
            self.request(tenant, order.into(), Intent::Harmless, &[])
        else {
            return Ok(());
        };
        for machine in all.into_iter().filter(|machine| !held.contains(machine)) {
            let (number, version) = (self.number_of(machine), self.world.index);
            let server = &mut self.servers[number];
            server.disk.check_hand_on(tenant)?;
            (server.disk, server.coming) = (Data::of(tenant, version), Data::of(tenant, version));
            if self.world.state.active_install(machine).is_some() {
                let knowledge = Knowledge {
                    sender: tenant,
                    told: &[],
                    is_pooled: true,
                };
                server.disk.hear(Intent::Erase, &knowledge);
            }
        }
        Ok(())
    }

    fn release(&mut self, sender: User, holder: User, machine: Uuid) {
        let by_name = ClaimCommand::Release {
            machines: vec![machine],
            holder: None,
            claim: None,
        };
        let meant = self.world.state.meant_by_release(&[], Some(holder), None);
        let of_holder = Vec::from_iter(meant.iter().map(|pooled| pooled.machine));
        let (command, about) = self
            .chance
            .of(&[(by_name, vec![machine]), (release(holder), of_holder)]);
        self.request(sender, command.into(), Intent::Erase, &about);
    }

    fn install(&mut self, sender: User, number: usize, machine: Uuid) {
        let order = Command::OrderInstall {
            machine,
            bootenv: "deb".into(),
            attempts: None,
        };
        let Some((_, told)) = self.request(sender, order, Intent::Erase, &[machine]) else {
            return;
        };
        let holder = self.world.state.claim_of(machine);
        let user = TENANTS
            .into_iter()
            .find(|tenant| holder.is_some_and(|claim| claim.holder == *tenant));
        let mut coming = Data::of(user.unwrap_or(OPERATOR), 0);
        // The warning has said that the new system can be overwritten.
        if told
            .iter()
            .any(|used| matches!(used, MachineUse::Pool(_) | MachineUse::Unerased { .. }))
        {
            coming.give_up(OPERATOR);
        }
        self.servers[number].coming = coming;
    }

    fn order_job(&mut self, sender: User, machine: Uuid) {
        let (task, intent) = self.chance.of(&[
            ("wipe", Intent::Erase),
            ("join", Intent::Harmless),
            ("leave", Intent::Harmless),
        ]);
        let order = self
            .world
            .order_with(task, |order| order.machines = vec![machine]);
        self.request(sender, order.into(), intent, &[machine]);
    }

    fn steer(&mut self, sender: User, machine: Uuid) {
        let Some(job) = self.world.state.open_run(machine).map(|run| run.job) else {
            return;
        };
        let how = self
            .chance
            .of(&[Steering::Retry, Steering::Resume, Steering::Cancel]);
        let erases = how != Steering::Cancel && self.world.state.job(job).unwrap().0.destroys(0);
        let intent = if erases {
            Intent::Erase
        } else {
            Intent::Harmless
        };
        let machines = Vec::new();
        self.request(
            sender,
            JobCommand::Steer { job, how, machines }.into(),
            intent,
            &[machine],
        );
    }

    /// The machine boots from the network, and runs the installer if it gets one.
    fn boot(&mut self, number: usize, machine: Uuid) -> Result<(), String> {
        let plan = self.world.state.boot_plan(&BootClient {
            mac: mac(number as u16 + 1),
        });
        let BootTarget::Install { install, .. } = plan.target else {
            return Ok(());
        };
        let (read, started, node) = (install.present(), install.started, NodeId(1));
        self.world.run(Command::OpenAttempt {
            machine,
            read,
            started,
            node,
        });
        let attempt = self.world.state.install(machine).unwrap().present();
        self.erase(number, "the installer")?;
        self.world.end_install(machine, attempt, Status::Done);
        let server = &mut self.servers[number];
        server.disk = std::mem::take(&mut server.coming);
        server.disk.version = self.world.index;
        Ok(())
    }

    fn erase(&mut self, number: usize, by: &str) -> Result<(), String> {
        self.log.push(format!("{by} erases {}", name_of(number)));
        self.servers[number].disk.check_erase()?;
        self.servers[number].disk = Data::default();
        self.erased += 1;
        Ok(())
    }

    /// The agent of the machine calls, and runs the script that it gets. One in three fails before it has done anything.
    fn run_script(&mut self, number: usize, machine: Uuid) -> Result<(), String> {
        let name = name_of(number);
        if !matches!(self.world.call(&name, FIRST), AgentAction::Script(_)) {
            return Ok(());
        }
        let mut report: StepReport = self.world.script(&name, FIRST);
        let job = self.world.state.job(report.job).unwrap().0.name.clone();
        self.log.push(format!("{name} runs {job}"));
        let version = self.world.index;
        match job.as_str() {
            _ if self.chance.below(3) == 0 => report = failure(report),
            "join" => report.params = [("member".to_owned(), json!("prod"))].into(),
            "leave" => report.params = [("member".to_owned(), json!(""))].into(),
            _ => self.erase(number, "a job")?,
        }
        let membership = report.params.get("member").cloned();
        self.world.send(report);
        let recorded = self
            .world
            .state
            .machine_with_uuid(machine)
            .unwrap()
            .params
            .get("member");
        let disk = &mut self.servers[number].disk;
        match membership.filter(|value| Some(value) == recorded) {
            Some(value) if value == "prod" => disk.join_cluster(version),
            Some(_) => drop(disk.users.remove(CLUSTER)),
            None => {}
        }
        Ok(())
    }

    fn delete(&mut self, number: usize, machine: Uuid) {
        let object = self.world.state.machine_with_uuid(machine).cloned();
        let (kind, key, set) = (ObjectKind::Machine, name_of(number), SetName::default());
        let command = self
            .chance
            .of(&[delete(kind, &key), Command::Prune { kind, key, set }]);
        if self
            .request(OPERATOR, command, Intent::Forget, &[machine])
            .is_some()
        {
            self.servers[number].deleted = object;
            if self.mutant == Some(Mutant::DeleteForgetsRelease) {
                self.edit_rows(|row| Some(row).filter(|row| !matches!(row, Row::Unerased(_))));
            }
        }
    }

    /// Undeletes a machine, or creates it anew from its file.
    fn bring_back(&mut self, number: usize) {
        let deleted = self.servers[number].deleted.clone();
        match deleted.filter(|_| self.chance.below(2) == 0) {
            None => self.create(blank_machine(number)),
            Some(machine) => {
                self.log.push(format!("undelete {}", machine.name));
                let (object, mode) = (Object::Machine(machine), PutMode::Create);
                self.world.run(Command::Put { object, mode });
            }
        }
    }

    fn back_up_or_restore(&mut self) {
        let Some((backup, versions)) = self.backup.take() else {
            self.log.push("backup".to_owned());
            let versions = self.servers.iter().map(|server| server.disk.version);
            self.backup = Some((self.world.state.clone(), versions.collect()));
            return;
        };
        self.log.push("restore".to_owned());
        self.world.state = backup.clone();
        self.world.restore();
        for (server, version) in self.servers.iter_mut().zip(versions) {
            server.disk.is_forgotten |= server.disk.version != version;
        }
        if self.mutant == Some(Mutant::RestoreKeepsInstalls) {
            self.edit_rows(|row| match row {
                Row::Install(install) => Some(Row::Install(
                    Install::clone(backup.install(install.machine)?).into(),
                )),
                other => Some(other),
            });
        }
    }

    fn edit_rows(&mut self, edit: impl Fn(Row) -> Option<Row>) {
        let rows = self
            .world
            .state
            .rows()
            .unwrap()
            .into_iter()
            .filter_map(|stored| {
                let (_, row) = Row::decode(&stored.key, &stored.value?).unwrap();
                Some((stored.key, edit(row)?.encode().unwrap()))
            });
        self.world.state = State::load(rows).unwrap();
    }
}

/// How many disks the history of a seed has erased, or its log up to the first violation.
fn play(seed: u64, mutant: Option<Mutant>) -> Result<usize, String> {
    let mut history = History::new(seed, mutant);
    for _ in 0..STEPS {
        if let Err(violation) = history.step() {
            return Err(format!(
                "{}\nseed {seed}: {violation}",
                history.log.join("\n")
            ));
        }
    }
    history.world.reload();
    Ok(history.erased)
}

#[test]
fn no_disk_is_erased_or_handed_on_unless_its_user_asked_or_somebody_was_told() {
    let erased: usize = (1..=SEEDS)
        .map(|seed| play(seed, None).unwrap_or_else(|log| panic!("{log}")))
        .sum();
    assert!(
        erased > 5 * SEEDS as usize,
        "the histories erase only {erased} disks"
    );
}

#[test]
fn the_oracle_finds_an_install_that_survives_a_restore_and_a_release_that_a_delete_forgets() {
    for (mutant, expected) in [
        (Mutant::RestoreKeepsInstalls, "the installer erases"),
        (Mutant::DeleteForgetsRelease, "is handed to"),
    ] {
        let mut logs = (1..=SEEDS).filter_map(|seed| play(seed, Some(mutant)).err());
        let is_expected = |log: String| {
            log.lines()
                .rev()
                .take(2)
                .any(|line| line.contains(expected))
        };
        assert!(logs.any(is_expected), "no seed finds {mutant:?}");
    }
}
