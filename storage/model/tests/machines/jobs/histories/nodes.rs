//! The steps about agents, BMCs and discovery. Nobody agrees to an erase by any of them.

use muster_model::command::{Claimant, DiscoveryCommand, JobCommand, PowerCommand};
use muster_model::{
    AgentHost, Arch, Command, HealthLevel, HealthReading, MarkSelection, NodeId, PowerAction,
    PowerPhase, PowerStep, Reading,
};
use uuid::Uuid;

use super::History;
use super::drives::report_of;
use super::generator::{AGENT_SECRET, Generator};
use crate::machines::bmc_changes::{flash_ended, update};
use crate::machines::{health, power};

impl History {
    pub fn use_bmc(&mut self, machine: Uuid) {
        let Some(address) = self.object(machine).bmc.map(|bmc| bmc.address) else {
            return;
        };
        let level = self.chance.of(&[HealthLevel::Ok, HealthLevel::Critical]);
        let command = match self.chance.below(7) {
            0 => power::order(
                machine,
                self.chance.of(&[PowerAction::Cycle, PowerAction::Netboot]),
            ),
            1 => PowerCommand::Cancel { machine },
            2 => return self.cancel_and_clean_up(machine),
            3 => PowerCommand::Forget { machine },
            4 => health::saw(HealthReading {
                address,
                ..health::reading(machine, level)
            }),
            5 => PowerCommand::Saw(vec![Reading {
                machine,
                address,
                state: None,
                identity: power::identity("S1"),
                problem: None,
                login: None,
            }]),
            _ => return self.update_firmware(machine),
        };
        self.commit(command);
    }

    fn cancel_and_clean_up(&mut self, machine: Uuid) {
        if !self.commit(power::order(machine, PowerAction::Cycle)) {
            return;
        }
        let by = self.world.node(1, machine);
        let with_turn = |history: &Self| Claimant {
            turn: history
                .world
                .state
                .power_or_blank(machine)
                .turn
                .map(|turn| turn.id),
            ..by
        };
        self.commit(power::take(by, PowerStep::Off));
        self.commit(PowerCommand::Cancel { machine });
        self.commit(PowerCommand::TakeForCleanup {
            by: with_turn(self),
            step: PowerStep::On,
        });
        self.commit(PowerCommand::EndCleanup {
            by: with_turn(self),
            failure: None,
        });
    }

    fn update_firmware(&mut self, machine: Uuid) {
        if !self.commit(update(machine)) {
            return;
        }
        let by = self.take_turn(machine, PowerStep::Flash);
        let ends = self.chance.of(&[
            [flash_ended(by), power::report(by, PowerPhase::Done)],
            [
                power::report(by, PowerPhase::Unknown),
                PowerCommand::ConfirmFlashEnded { machine },
            ],
        ]);
        for command in ends {
            self.commit(command);
        }
    }

    /// What nodes note about a machine, and what they tidy up.
    pub fn observe(&mut self, number: usize, machine: Uuid) {
        let host = AgentHost {
            uuid: None,
            serial: None,
            macs: self.object(machine).macs.into_iter().collect(),
        };
        let job = self
            .world
            .state
            .all_jobs()
            .next_back()
            .map_or(0, |(job, _)| job.id);
        let command = self.chance.of(&[
            Command::Expire,
            Command::BootStalled {
                machine,
                node: NodeId(1),
            },
            Command::SawArch {
                machine,
                arch: Arch::X86_64,
            },
            DiscoveryCommand::Inventory {
                machine,
                sighting: report_of(number, false),
            }
            .into(),
            DiscoveryCommand::Expire.into(),
            JobCommand::Bind {
                machine,
                secret: AGENT_SECRET,
                host,
            }
            .into(),
            JobCommand::Dismiss { machine }.into(),
            JobCommand::Delete { job }.into(),
            JobCommand::Tidy.into(),
        ]);
        self.commit(command);
    }

    /// A deleted machine boots into discovery, where a rule offers new machines to the pool.
    pub fn discover(&mut self, number: usize) {
        let is_blank = self.servers[number].disk.users.is_empty();
        let sighting = report_of(number, is_blank);
        let (mac, agent) = (sighting.mac, sighting.agent);
        self.commit(DiscoveryCommand::Found(sighting));
        let selection = MarkSelection {
            machine: "*".to_owned(),
            removed_by: None,
        };
        let decision = self.chance.of(&[
            DiscoveryCommand::Ignore { mac },
            DiscoveryCommand::Forget { mac },
            DiscoveryCommand::ForgetMarks {
                selection,
                resume_rules: true,
            },
        ]);
        self.commit(decision);
        self.commit(DiscoveryCommand::Judge { mac, agent });
        if self.object_of(number).is_some() {
            self.servers[number].forget();
        }
    }
}
