//! Draws what an operator does next, from the steps that the manual allows at that moment.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

/// The site has one host more than nodes, so that a node can join before another one leaves.
pub const HOSTS: usize = 4;

/// The position of a host. It keeps its address, whichever node runs on it.
pub type HostPosition = usize;

#[derive(Clone, Copy, Debug)]
pub enum OperatorStep {
    PowerOff(HostPosition),
    PowerOn(HostPosition),
    /// The disk stays in the host.
    Remove(HostPosition),
    /// Erases the disk of the host first.
    Join(HostPosition),
    Replace {
        old: HostPosition,
        new: HostPosition,
    },
    RenewCertificate(HostPosition),
    PrepareRotation,
    Rotate,
    /// All members go off first. The others keep their disks.
    Recover(HostPosition),
    BackUp,
    /// All disks are lost, except the one that is spared.
    Restore {
        host: HostPosition,
        spared: Option<HostPosition>,
    },
}

/// The site as its operator knows it.
#[derive(Clone, Default)]
pub struct OperatorPlan {
    /// Whether the third node of each cluster is a witness.
    pub wants_witness: bool,
    /// The hosts of the present cluster, and whether each is a witness.
    pub members: BTreeMap<HostPosition, bool>,
    /// The hosts with the disk of a node, also of one that is no member any more.
    pub disks: BTreeSet<HostPosition>,
    pub running: BTreeSet<HostPosition>,
    has_backup: bool,
    /// Whether the backup has the present cluster's id and CA.
    is_backup_current: bool,
}

impl OperatorPlan {
    /// A cluster of one node, on the first host.
    pub fn new(wants_witness: bool) -> Self {
        let mut plan = Self {
            wants_witness,
            ..Self::default()
        };
        plan.found(0);
        plan
    }

    pub fn running_members(&self) -> impl Iterator<Item = HostPosition> {
        let hosts = self.members.keys().copied();
        hosts.filter(|host| self.running.contains(host))
    }

    pub fn has_quorum(&self) -> bool {
        2 * self.running_members().count() > self.members.len()
    }

    /// Whether the node that joins in this step is a witness.
    pub fn joins_as_witness(&self, step: OperatorStep) -> bool {
        match step {
            OperatorStep::Replace { old, .. } => self.members[&old],
            _ => {
                let has_witness = self.members.values().any(|is_witness| *is_witness);
                self.wants_witness && !has_witness && self.members.len() >= 2
            }
        }
    }

    /// Draws the kind of the step first, so that a kind with many variants is not more likely for that.
    pub fn draw(&self, rng: &mut StdRng) -> OperatorStep {
        let mut kinds = self.possible_steps();
        kinds.retain(|(_, steps)| !steps.is_empty());
        let (_, steps) = kinds.choose_weighted(rng, |(weight, _)| *weight).unwrap();
        *steps.choose(rng).unwrap()
    }

    /// The steps that can be taken now, by kind, with the weight of each kind.
    fn possible_steps(&self) -> Vec<(u32, Vec<OperatorStep>)> {
        let members = || self.members.keys().copied();
        let off = self.disks.difference(&self.running).copied();
        let mut kinds = vec![
            (
                4,
                self.running_members().map(OperatorStep::PowerOff).collect(),
            ),
            (2, off.map(OperatorStep::PowerOn).collect()),
            (1, members().map(OperatorStep::Recover).collect()),
            (1, self.restores()),
        ];
        if !self.has_quorum() {
            return kinds;
        }
        let free = || (0..HOSTS).filter(|host| !self.members.contains_key(host));
        let removals = members().filter(|host| self.can_remove(*host));
        let replacements =
            members().flat_map(|old| free().map(move |new| OperatorStep::Replace { old, new }));
        let renewals = self.running_members().map(OperatorStep::RenewCertificate);
        let join_weight = if self.members.len() < 3 { 8 } else { 1 };
        kinds.extend([
            (2, removals.map(OperatorStep::Remove).collect()),
            (join_weight, free().map(OperatorStep::Join).collect()),
            (5, replacements.collect()),
            (1, renewals.collect()),
            (1, vec![OperatorStep::PrepareRotation]),
            (6, vec![OperatorStep::Rotate]),
            (2, vec![OperatorStep::BackUp]),
        ]);
        kinds
    }

    fn can_remove(&self, host: HostPosition) -> bool {
        let mut after = self.clone();
        after.members.remove(&host);
        let has_server = after.running_members().any(|host| !after.members[&host]);
        has_server && after.has_quorum()
    }

    /// An old node cannot tell a restored cluster with an earlier CA from a thief, so the manual has it erased.
    fn restores(&self) -> Vec<OperatorStep> {
        let mut steps = Vec::new();
        for host in (0..HOSTS).filter(|_| self.has_backup) {
            steps.push(OperatorStep::Restore { host, spared: None });
            if self.is_backup_current && self.members.len() > 2 {
                let others = self.members.keys().filter(|other| **other != host);
                steps.extend(others.map(|other| OperatorStep::Restore {
                    host,
                    spared: Some(*other),
                }));
            }
        }
        steps
    }

    pub fn take(&mut self, step: OperatorStep) {
        match step {
            OperatorStep::PowerOff(host) => drop(self.running.remove(&host)),
            OperatorStep::PowerOn(host) => drop(self.running.insert(host)),
            OperatorStep::Remove(host) => drop(self.members.remove(&host)),
            OperatorStep::Join(host) => self.add(host, self.joins_as_witness(step)),
            OperatorStep::Replace { old, new } => {
                self.add(new, self.joins_as_witness(step));
                self.members.remove(&old);
            }
            OperatorStep::RenewCertificate(_) | OperatorStep::PrepareRotation => {}
            OperatorStep::Rotate => self.is_backup_current = false,
            OperatorStep::Recover(host) => {
                self.running.retain(|host| !self.members.contains_key(host));
                self.found(host);
            }
            OperatorStep::BackUp => (self.has_backup, self.is_backup_current) = (true, true),
            OperatorStep::Restore { host, spared } => {
                self.disks = spared.into_iter().collect();
                self.running.clear();
                self.found(host);
            }
        }
    }

    fn found(&mut self, host: HostPosition) {
        self.members.clear();
        self.is_backup_current = false;
        self.add(host, false);
    }

    fn add(&mut self, host: HostPosition, is_witness: bool) {
        self.members.insert(host, is_witness);
        self.disks.insert(host);
        self.running.insert(host);
    }
}
