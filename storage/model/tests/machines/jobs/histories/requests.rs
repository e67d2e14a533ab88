//! Sends commands, and tells the oracle who has agreed to what.
//!
//! An operator reads warnings. A tenant is a program that repeats its requests. It agrees to something only while it really
//! has the machine, whatever the cluster believes or answers.

use muster_model::command::ClaimCommand;
use muster_model::state::{MachineUse, Risk};
use muster_model::{Actor, Command, DiskConsent, Effect, Revision};
use uuid::Uuid;

use super::drives::{KINDS, serial};
use super::generator::Generator;
use super::oracle::{Intent, Knowledge, User};
use super::{History, OPERATOR};

/// How many of the last requests may come again.
const REPEATED_MAX: usize = 8;

/// Where the sender of a request stands with one machine.
#[derive(Debug)]
struct Standing {
    number: usize,
    role: &'static str,
    owner: Option<User>,
    told: Vec<MachineUse>,
    is_pooled: bool,
}

impl History {
    /// Most senders accept to lose the OS of these machines, and some give up their disks.
    fn some_consent(&mut self, machines: &[Uuid]) -> DiskConsent {
        let mut consent = DiskConsent::default();
        if !self.has_grants() {
            return consent;
        }
        consent.reinstall = !self.one_in(5);
        let gives_up = !self.one_in(3);
        for &machine in machines {
            if let Some(number) = self.number_of(machine).filter(|_| gives_up) {
                consent.give_up.insert(self.object(machine).name);
                consent
                    .give_up
                    .extend(KINDS.map(|kind| serial(kind, number)));
            }
        }
        consent
    }

    /// Sends a request about these machines, if its sender may. Returns its effect and the uses that the sender has read.
    pub fn request(
        &mut self,
        sender: User,
        command: impl Into<Command>,
        intent: Intent,
        about: &[Uuid],
    ) -> Option<(Effect, Vec<MachineUse>)> {
        let command = command.into();
        if !self.world.allows(sender, command.clone()) {
            return None;
        }
        let overrides = self.one_in(2);
        let risks = self.world.state.risks(&command, &Actor(sender.to_owned()));
        let standings = Vec::from_iter(
            about
                .iter()
                .filter_map(|machine| self.standing(sender, *machine, &risks, overrides)),
        );
        let consent = self.some_consent(about);
        let overridden = if overrides { about } else { &[] };
        let effect = self.send(sender, command, overridden, &consent).ok()?;
        for standing in &standings {
            self.log.write(|| format!("    {standing:?}"));
            let server = &mut self.servers[standing.number];
            let knowledge = Knowledge {
                owner: standing.owner,
                told: &standing.told,
                is_pooled: standing.is_pooled,
            };
            server.disk.hear(intent, &knowledge);
            server.coming.hear(intent, &knowledge);
            if intent == Intent::Erase {
                server.requester = standing.role;
            }
        }
        Some((
            effect,
            standings
                .into_iter()
                .flat_map(|standing| standing.told)
                .collect(),
        ))
    }

    fn standing(
        &self,
        sender: User,
        machine: Uuid,
        risks: &[Risk],
        overrides: bool,
    ) -> Option<Standing> {
        let (state, number) = (&self.world.state, self.number_of(machine)?);
        let pooled = state.pooled(machine);
        let (role, owner, reads) = match self.servers[number].tenancy {
            // With the protection a warning is not enough.
            _ if sender == OPERATOR => (
                "an operator",
                Some(OPERATOR),
                overrides || !(self.has_grants() || state.settings().protect_in_use),
            ),
            Some(tenancy) if tenancy.user == sender => ("its holder", Some(tenancy.holder), true),
            _ if pooled.is_some_and(|pooled| pooled.is_restored) => {
                ("a holder from a backup", None, false)
            }
            _ => ("a former holder", None, false),
        };
        let read = risks.iter().filter(|risk| reads && risk.machine == machine);
        let told = read.flat_map(|risk| risk.uses.clone()).collect();
        Some(Standing {
            number,
            role,
            owner,
            told,
            is_pooled: pooled.is_some(),
        })
    }

    /// Sends a claim, a release, a rebuild or an install. If it is accepted, it may come again later.
    pub fn send_repeatable(
        &mut self,
        sender: User,
        command: impl Into<Command>,
    ) -> Result<(), String> {
        let command = command.into();
        if self.dispatch(sender, &command)? {
            self.earlier.insert(0, (sender, command));
            self.earlier.truncate(REPEATED_MAX);
        }
        Ok(())
    }

    pub fn repeat(&mut self) -> Result<(), String> {
        if !self.earlier.is_empty() {
            let (sender, command) = self.chance.of(&self.earlier);
            self.dispatch(sender, &command)?;
        }
        Ok(())
    }

    fn dispatch(&mut self, sender: User, command: &Command) -> Result<bool, String> {
        Ok(match command {
            Command::OrderInstall { machine, .. } => {
                self.send_install(sender, command, &[*machine])
            }
            Command::Claim(inner) => match &**inner {
                ClaimCommand::Claim(_) => self.send_claim(sender, command)?,
                ClaimCommand::Rebuild(order) => {
                    let about = self.held_under(Some(order.id), order.machines.clone());
                    self.send_install(sender, command, &about)
                }
                ClaimCommand::Release {
                    machines,
                    holder,
                    claim,
                } => {
                    let meant =
                        self.world
                            .state
                            .meant_by_release(machines, holder.as_deref(), *claim);
                    let about = self
                        .held_under(*claim, meant.iter().map(|pooled| pooled.machine).collect());
                    self.send_release(sender, command, &about)
                }
                other => panic!("nobody repeats {other:?}"),
            },
            other => panic!("nobody repeats {other:?}"),
        })
    }

    /// A request that names its claim is no consent for the data of a later claim, not even one of the same user.
    fn held_under(&self, id: Option<Revision>, mut machines: Vec<Uuid>) -> Vec<Uuid> {
        machines.retain(|machine| {
            id.is_none() || self.world.state.claim_of(*machine).map(|claim| claim.id) == id
        });
        machines
    }
}
