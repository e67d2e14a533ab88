//! Keeps the list of machines that nobody knows, and the hardware of those that are known.
//!
//! A machine leaves the list when any write gives its MAC to a machine. Its hardware then belongs to that one.

mod former_marks;
mod judge;
mod machine_match;
mod table;

pub use judge::Judgement;
pub use machine_match::MachineMatch;
pub(super) use table::DiscoveryTables;

use std::sync::Arc;

use uuid::Uuid;

use super::budgets::{Budget, row_cost};
use super::row::{RowKey, StateRow};
use super::table::{Context, State};
use crate::command::{DiscoveryCommand, Effect, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::records::{HardwareMarks as _, HardwarePart};
use crate::{
    Discovered, DiscoveryReport, Expected, FormerMark, Hardware, HardwareChange, Inventory, Mac,
    Machine, Mark, Tally, Timestamp,
};

/// The bootenv in which a machine says what it is made of, and waits.
pub const DISCOVERY: &str = "discovery";

/// The most machines on the list. Anybody on a subnet can add to it.
pub const DISCOVERED_MAX: usize = 5000;

/// The most machines that come onto the list in a minute. One that a rule accepts counts only until it is accepted.
pub const DISCOVERED_PER_MINUTE: u32 = 600;

/// More than the largest report costs.
const REPORT_COST_MAX: u64 = 512 << 10;

/// After how long a machine that was not seen leaves the list, in seconds.
const UNSEEN_SECS: u64 = 30 * 24 * 3600;

/// How many changes of its hardware are kept for one machine.
const CHANGES_MAX: usize = 256;

/// The key of the tally of new machines. No rule has this name.
const NEW: &str = "";

impl State {
    /// The machines that nobody has accepted, in the order of their MACs.
    pub fn all_discovered(&self) -> impl ExactSizeIterator<Item = &Discovered> {
        self.discovery.discovered.values().map(Arc::as_ref)
    }

    /// The discovered machine that booted from this MAC, or else one that says that it has it.
    pub fn discovered(&self, mac: Mac) -> Option<&Discovered> {
        let claims = self
            .discovery
            .claims
            .range((mac, Mac([0; 6]))..=(mac, Mac([0xff; 6])));
        let mut keys = std::iter::once(mac).chain(claims.map(|(_, key)| *key));
        keys.find_map(|key| self.discovery.discovered.get(&key))
            .map(Arc::as_ref)
    }

    /// The entry that a report is about. A machine that boots from another NIC is the same if each report has the
    /// other's NIC.
    pub fn discovered_as(&self, sighting: &DiscoveryReport) -> Option<&Discovered> {
        self.discovered(sighting.mac)
            .filter(|it| sighting.macs().any(|mac| mac == it.sighting.mac))
    }

    /// The hardware of a machine.
    pub fn inventory(&self, machine: Uuid) -> Option<&Inventory> {
        self.discovery.inventories.get(&machine).map(Arc::as_ref)
    }

    /// How many agents may be waiting, at most.
    pub fn agents(&self) -> usize {
        self.discovery.discovered.len() + self.discovery.inventories.len()
    }

    /// The expected machine with this serial.
    pub fn expected(&self, serial: &str) -> Option<&Expected> {
        self.get(
            self.discovery
                .expected
                .get(&Mark::of_real_serial(serial)?)?,
        )
    }

    /// Whether a machine is due to leave the list.
    pub fn has_unseen(&self, now: Timestamp) -> bool {
        self.unseen(now).next().is_some()
    }

    fn unseen(&self, now: Timestamp) -> impl Iterator<Item = Mac> {
        let due = self
            .discovery
            .unseen
            .iter()
            .take_while(move |(at, _)| at.plus_secs(UNSEEN_SECS) <= now);
        due.map(|(_, mac)| *mac)
    }

    /// Refuses a further machine if the list is full, or grows too fast.
    pub fn check_room_to_discover(&self, now: Timestamp) -> Result<(), Rejection> {
        let lately = self
            .discovery
            .tallies
            .get(NEW)
            .map_or(0, |it| it.within(60, now));
        let why = if self.discovery.discovered.len() >= DISCOVERED_MAX {
            format!(
                "{DISCOVERED_MAX} discovered machines are waiting already; accept or forget some"
            )
        } else if lately >= DISCOVERED_PER_MINUTE {
            format!(
                "{DISCOVERED_PER_MINUTE} machines were discovered in the last minute; this one tries again"
            )
        } else {
            return self.check_room(Budget::Discovered, 0, REPORT_COST_MAX);
        };
        Err(Rejection::Conflict(why))
    }

    pub(super) fn execute_discovery(
        &mut self,
        context: Context<'_>,
        command: &DiscoveryCommand,
    ) -> Result<Effect, Rejection> {
        match command {
            DiscoveryCommand::Found(sighting) => self.found_machine(context, sighting)?,
            DiscoveryCommand::Inventory { machine, sighting } => {
                self.named_machine(*machine)?;
                let agents = FormerMark::AGENTS;
                self.take_inventory(context, agents, *machine, sighting.clone(), context.at)?;
            }
            DiscoveryCommand::Judge { mac, agent } => {
                let found = self.listed(*mac)?;
                if found.sighting.agent != *agent {
                    return Err(Rejection::Conflict(
                        "the machine has booted again".to_owned(),
                    ));
                }
                self.carry_out(context, found)?;
            }
            DiscoveryCommand::Ignore { mac } => {
                let found = Discovered {
                    ignored: true,
                    ..self.listed(*mac)?
                };
                self.write_discovered(context, ChangeAction::Updated, found);
            }
            DiscoveryCommand::Forget { mac } => {
                self.unlist(context, self.listed(*mac)?.sighting.mac)
            }
            DiscoveryCommand::Expire => {
                for mac in Vec::from_iter(self.unseen(context.at)) {
                    self.unlist(context, mac);
                }
            }
            DiscoveryCommand::ForgetMarks {
                selection,
                resume_rules,
            } => self.forget_marks(selection, *resume_rules)?,
        }
        Ok(Effect::Done)
    }

    fn listed(&self, mac: Mac) -> Result<Discovered, Rejection> {
        let found = self
            .discovery
            .discovered
            .get(&mac)
            .map(|it| Discovered::clone(it));
        found.ok_or_else(|| Rejection::NotFound {
            kind: "discovered machine".to_owned(),
            key: mac.to_string(),
        })
    }

    fn found_machine(
        &mut self,
        context: Context<'_>,
        sighting: &DiscoveryReport,
    ) -> Result<(), Rejection> {
        if self.machine_with_mac(sighting.mac).is_some() {
            return Err(Rejection::Conflict("a machine has this MAC".to_owned()));
        }
        let (sighting, seen_at) = (sighting.clone(), context.at);
        let Some(known) = self.discovered_as(&sighting).cloned() else {
            self.check_room_to_discover(context.at)?;
            self.count(NEW, 60, context.at);
            let found = Discovered {
                sighting,
                found_at: seen_at,
                seen_at,
                ignored: false,
                over_limit_of: None,
            };
            self.write_discovered(context, ChangeAction::Created, found);
            return Ok(());
        };
        let freed = row_cost(&known.sighting);
        self.check_room(Budget::Discovered, freed, row_cost(&sighting))?;
        if known.sighting.mac != sighting.mac {
            self.unlist(context, known.sighting.mac);
        }
        self.write_discovered(
            context,
            ChangeAction::Updated,
            Discovered {
                sighting,
                seen_at,
                ..known
            },
        );
        Ok(())
    }

    fn count(&mut self, rule: &str, secs: u64, now: Timestamp) {
        let known = self.discovery.tallies.get(rule).cloned();
        let mut tally = known.unwrap_or(Tally {
            rule: rule.to_owned(),
            counts: Vec::new(),
        });
        tally.add(secs, now);
        self.drop_old_tallies(now);
        self.put(RowKey::Tally(rule.to_owned()), Some(StateRow::Tally(tally)));
    }

    /// Gives back what a machine has taken of the limit a minute. That limit is for strangers: a rule has its own, and
    /// each expected machine is accepted once.
    fn uncount(&mut self, accepted: &Discovered) {
        if let Some(mut tally) = self.discovery.tallies.get(NEW).cloned() {
            tally.remove(60, accepted.found_at);
            self.put(RowKey::Tally(NEW.to_owned()), Some(StateRow::Tally(tally)));
        }
    }

    /// Deletes the tallies that count nothing any more. Their rules may be gone.
    fn drop_old_tallies(&mut self, now: Timestamp) {
        let all = self.discovery.tallies.values();
        let old = all.filter(|it| it.within(judge::HOUR_SECS, now) == 0);
        for rule in Vec::from_iter(old.map(|it| it.rule.clone())) {
            self.put(RowKey::Tally(rule), None);
        }
    }

    fn write_discovered(&mut self, context: Context<'_>, action: ChangeAction, found: Discovered) {
        self.changed(context, action, Subject::Discovered(found.sighting.mac));
        self.put(
            RowKey::Discovered(found.sighting.mac),
            Some(StateRow::Discovered(Arc::new(found))),
        );
    }

    fn unlist(&mut self, context: Context<'_>, mac: Mac) {
        self.put(RowKey::Discovered(mac), None);
        self.changed(context, ChangeAction::Deleted, Subject::Discovered(mac));
    }

    /// The parts that the machine has lost count against the share of `removed_by`.
    fn take_inventory(
        &mut self,
        context: Context<'_>,
        removed_by: &str,
        machine: Uuid,
        mut sighting: DiscoveryReport,
        seen_at: Timestamp,
    ) -> Result<(), Rejection> {
        let (mut changes, mut has_old_disks) = (Vec::new(), false);
        if let Some(known) = self.inventory(machine).cloned() {
            sighting = known.with_links(sighting);
            has_old_disks = self.hides_disk(machine, &known.sighting.hardware, &sighting.hardware);
            if has_old_disks {
                let disks = &known.sighting.hardware.disks;
                sighting.hardware.disks.clone_from(disks);
            }
            let (old, new) = (&known.sighting.hardware, &sighting.hardware);
            changes = known.changes;
            changes.extend(differences(&old.respelled_as(new), new, seen_at));
            changes.drain(..changes.len().saturating_sub(CHANGES_MAX));
            let name = self
                .machines_by_uuid
                .get(&machine)
                .cloned()
                .unwrap_or_default();
            // An agent that makes up parts without end must not fill the state.
            let lost = old.marks().filter(|mark| new.marks().all(|it| it != *mark));
            self.remember_marks(
                &name,
                removed_by,
                lost.filter(|_| changes.len() < CHANGES_MAX),
            )?;
        }
        let inventory = Inventory {
            machine,
            sighting,
            seen_at,
            changes,
        };
        let freed = self.inventory(machine).map_or(0, row_cost);
        self.check_room(Budget::Hardware, freed, row_cost(&inventory))?;
        self.put(
            RowKey::Inventory(machine),
            Some(StateRow::Inventory(Arc::new(inventory))),
        );
        self.note_inventory(machine, has_old_disks);
        if !has_old_disks {
            self.doubt_disks_with_data(context, machine, seen_at);
        }
        self.changed(context, ChangeAction::Updated, Subject::Hardware(machine));
        self.follow_order(context, machine);
        Ok(())
    }

    /// Follows a change of a machine's MACs, or its deletion.
    pub(super) fn follow_macs(
        &mut self,
        context: Context<'_>,
        old: Option<&Machine>,
        new: Option<&Machine>,
    ) -> Result<(), Rejection> {
        let user = &context.actor.0;
        let Some(new) = new else {
            return old.map_or(Ok(()), |old| self.remember_deleted(old, user));
        };
        if let Some(old) = old {
            let lost = old.macs.iter().filter(|mac| !new.macs.contains(mac));
            self.remember_marks(&old.name, user, lost.map(|mac| Mark::of_mac(*mac)))?;
        }
        for mac in &new.macs {
            if let Ok(found) = self.listed(*mac) {
                self.unlist(context, *mac);
                self.take_inventory(context, user, new.uuid, found.sighting, found.seen_at)?;
            }
        }
        Ok(())
    }
}

fn differences(old: &Hardware, new: &Hardware, at: Timestamp) -> Vec<HardwareChange> {
    let (mut lost, mut got) = (HardwarePart::all_of(old), Vec::new());
    for part in HardwarePart::all_of(new) {
        match lost.iter().position(|it| *it == part) {
            Some(place) => drop(lost.remove(place)),
            // The first word of a switch is no change.
            None if part.kind == "link"
                && old.awaits_lldp
                && old
                    .nics
                    .iter()
                    .any(|it| it.mac == part.id && it.port.is_empty()) => {}
            None => got.push(part),
        }
    }
    let change = |added| move |part| HardwareChange { at, added, part };
    lost.into_iter()
        .map(change(false))
        .chain(got.into_iter().map(change(true)))
        .collect()
}
