//! The faults of a run and their times: a pure function of a seed.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::time::Duration;

use clap::ValueEnum;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde::Serialize;

/// Kinds of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// SIGKILL of one node or more, which are started again afterwards
    Kill,
    /// SIGSTOP for longer than the leader's lease, then SIGCONT
    Pause,
    /// Two parts of the cluster do not reach each other; clients reach all nodes
    Split,
    /// One link between two nodes is cut, or all links except a ring
    Partial,
    /// A node's packets get through in one direction only
    OneWay,
    /// A node reaches nobody, and is reached by nobody
    Cut,
    /// A disk is full
    DiskFull,
    /// Nothing can be written to a disk
    DiskHang,
    /// A disk stops writing for moments, again and again
    DiskSlow,
    /// A disk returns I/O errors, and is repaired while its node is down
    DiskFail,
    /// Nodes lose power: what they had not synced is gone
    Power,
    /// A wall clock jumps, and jumps back
    Clock,
    /// Nodes are killed and started in turn without waiting for any
    Storm,
    /// A node is replaced by a new one: killed and replaced, or removed before or after it
    Member,
    /// A node is stopped cleanly and started with the other binary
    Upgrade,
    /// A node's disk is put back to an earlier snapshot, as a hypervisor does it
    Rollback,
    /// A node's switch port drops packets of more than 1,400 bytes
    Mtu,
    /// A firewall blocks the peer port of a node
    BlockedPort,
}

/// The target of a fault, by its role at that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultTarget {
    /// The node that leads.
    Leader,
    /// The first, second … of the others.
    Follower(u8),
}

/// The fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FaultSpec {
    /// Its kind.
    pub kind: FaultKind,
    /// Its targets.
    pub who: Vec<FaultTarget>,
    /// The variant of the kind, counted from 0.
    pub way: u8,
    /// By how many milliseconds a clock jumps.
    pub jump: i64,
}

/// One step of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ChaosStep {
    /// The pause before it.
    pub rest: Duration,
    /// The fault.
    pub blow: FaultSpec,
    /// A second fault at the same time, on a node that has to go on working.
    pub beside: Option<FaultSpec>,
    /// How long it lasts.
    pub lasts: Duration,
}

/// The inputs of a plan.
#[derive(Clone, Debug)]
pub struct PlanInputs {
    /// The same seed makes the same plan.
    pub seed: u64,
    /// Its length, not counting recovery.
    pub time: Duration,
    /// Nodes of the cluster.
    pub nodes: u8,
    /// The kinds of faults that are allowed.
    pub kinds: BTreeSet<FaultKind>,
}

/// The longest loss of a majority. Firmware gives up after a minute, and an election has to fit in as well.
pub const MAJORITY_LOST: Duration = Duration::from_secs(15);
/// No single fault lasts longer.
pub const FAULT: Duration = Duration::from_secs(20);

/// Each round has every kind once, in random order.
pub fn plan(wanted: &PlanInputs) -> Vec<ChaosStep> {
    let mut rng = StdRng::seed_from_u64(wanted.seed);
    let mut steps = Vec::new();
    let mut kinds: Vec<FaultKind> = Vec::new();
    let mut left = wanted.time;
    while !wanted.kinds.is_empty() {
        if kinds.is_empty() {
            kinds.extend(&wanted.kinds);
            kinds.shuffle(&mut rng);
        }
        let Some(kind) = kinds.pop() else { break };
        let step = step(kind, wanted.nodes, &mut rng);
        match left.checked_sub(step.rest + step.lasts) {
            Some(rest) => left = rest,
            None => break,
        }
        steps.push(step);
    }
    for step in &mut steps {
        step.beside =
            second_fault(&step.blow, &mut rng).filter(|fault| wanted.kinds.contains(&fault.kind));
    }
    steps
}

/// One in three faults of a process or a link comes with a stalling disk or a wrong clock on another node.
fn second_fault(first: &FaultSpec, rng: &mut StdRng) -> Option<FaultSpec> {
    use FaultKind::{BlockedPort, Cut, Kill, Mtu, OneWay, Partial, Pause, Split};
    let spares_disks = matches!(
        first.kind,
        Kill | Pause | Split | Partial | OneWay | Cut | Mtu | BlockedPort
    );
    let others = [
        FaultTarget::Leader,
        FaultTarget::Follower(0),
        FaultTarget::Follower(1),
    ];
    let who = others.into_iter().find(|who| !first.who.contains(who))?;
    (spares_disks && rng.random_ratio(1, 3)).then(|| FaultSpec {
        kind: [FaultKind::DiskSlow, FaultKind::Clock][rng.random_range(0..2)],
        who: vec![who],
        way: 0,
        jump: jump(rng),
    })
}

fn step(kind: FaultKind, nodes: u8, rng: &mut StdRng) -> ChaosStep {
    let followers = (0..nodes.saturating_sub(1)).map(FaultTarget::Follower);
    let mut all: Vec<FaultTarget> = followers.chain([FaultTarget::Leader]).collect();
    all.shuffle(rng);
    // Faults of the leader matter most.
    if rng.random_bool(0.4) {
        all.retain(|who| *who != FaultTarget::Leader);
        all.insert(0, FaultTarget::Leader);
    }
    let spared = usize::from(nodes / 2 + 1);
    let minority = all.len() - spared;
    let count = match kind {
        FaultKind::Kill | FaultKind::Pause => match rng.random_range(0..4) {
            0 => rng.random_range(minority + 1..=all.len()),
            _ => rng.random_range(1..=minority),
        },
        FaultKind::Split => rng.random_range(1..=minority),
        FaultKind::Power | FaultKind::Storm => match rng.random_bool(0.5) {
            true => all.len(),
            false => 1,
        },
        FaultKind::Partial => 2,
        _ => 1,
    };
    all.truncate(count);
    let most = if count > minority && kind != FaultKind::Partial {
        MAJORITY_LOST
    } else {
        FAULT
    };
    let lasts = match kind {
        // These have no duration.
        FaultKind::Storm | FaultKind::Member | FaultKind::Upgrade => Duration::ZERO,
        FaultKind::Power => Duration::from_millis(rng.random_range(0..3000)),
        // Long enough that a node which stays stuck breaks a rule.
        FaultKind::Mtu | FaultKind::BlockedPort => millis(rng, 12_000, most),
        // Longer than the leader's lease and the longest election.
        _ => millis(rng, 2000, most),
    };
    ChaosStep {
        rest: millis(rng, 2000, Duration::from_secs(5)),
        blow: FaultSpec {
            kind,
            who: all,
            way: rng.random_range(0..12),
            jump: jump(rng),
        },
        beside: None,
        lasts,
    }
}

/// Seconds to minutes, forwards and backwards.
fn jump(rng: &mut StdRng) -> i64 {
    let far = [5_000, 30_000, 90_000, 600_000, 7_200_000][rng.random_range(0..5)];
    if rng.random_bool(0.5) { far } else { -far }
}

fn millis(rng: &mut StdRng, least: u64, most: Duration) -> Duration {
    let most = u64::try_from(most.as_millis()).unwrap_or(u64::MAX);
    Duration::from_millis(rng.random_range(least..=most))
}

impl FaultSpec {
    /// Whether this fault leaves a cluster of size `nodes` without a majority.
    pub fn takes_majority(&self, nodes: u8) -> bool {
        match self.kind {
            FaultKind::Kill | FaultKind::Pause | FaultKind::Power | FaultKind::Storm => {
                self.who.len() > usize::from(nodes - nodes / 2 - 1)
            }
            _ => false,
        }
    }
}

impl FaultKind {
    /// The name of the kind in reports and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Pause => "pause",
            Self::Split => "split",
            Self::Partial => "partial",
            Self::OneWay => "one-way",
            Self::Cut => "cut",
            Self::DiskFull => "disk-full",
            Self::DiskHang => "disk-hang",
            Self::DiskSlow => "disk-slow",
            Self::DiskFail => "disk-fail",
            Self::Power => "power",
            Self::Clock => "clock",
            Self::Storm => "storm",
            Self::Member => "member",
            Self::Upgrade => "upgrade",
            Self::Rollback => "rollback",
            Self::Mtu => "mtu",
            Self::BlockedPort => "blocked-port",
        }
    }
}

impl Display for FaultTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader => f.write_str("leader"),
            Self::Follower(number) => write!(f, "follower {number}"),
        }
    }
}

impl Display for ChaosStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let who: Vec<String> = self.blow.who.iter().map(ToString::to_string).collect();
        write!(f, "{} of {}", self.blow.kind.name(), who.join(", "))?;
        if self.blow.kind == FaultKind::Clock {
            write!(f, " by {} s", self.blow.jump / 1000)?;
        }
        if !self.lasts.is_zero() {
            write!(f, " for {:.1} s", self.lasts.as_secs_f64())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wanted(seed: u64, minutes: u64, nodes: u8, kinds: &[FaultKind]) -> PlanInputs {
        PlanInputs {
            seed,
            time: Duration::from_secs(minutes * 60),
            nodes,
            kinds: kinds.iter().copied().collect(),
        }
    }

    #[test]
    fn the_same_seed_makes_the_same_plan_and_another_another() {
        for (nodes, minutes) in [(3, 1), (3, 30), (5, 10)] {
            let make = |seed| plan(&wanted(seed, minutes, nodes, FaultKind::value_variants()));
            assert_eq!(make(7), make(7));
            assert_ne!(make(7), make(8));
        }
    }

    #[test]
    fn every_plan_keeps_to_its_bounds() {
        for seed in 0..300 {
            for nodes in [3, 5] {
                let wanted = wanted(seed, 20, nodes, FaultKind::value_variants());
                let steps = plan(&wanted);
                let time: Duration = steps.iter().map(|step| step.rest + step.lasts).sum();
                assert!(time <= wanted.time && time + FAULT * 2 > wanted.time);
                for step in &steps {
                    let who: BTreeSet<FaultTarget> = step.blow.who.iter().copied().collect();
                    assert_eq!(who.len(), step.blow.who.len(), "{step}");
                    assert!((1..=usize::from(nodes)).contains(&who.len()), "{step}");
                    let known = |who: &FaultTarget| {
                        matches!(who, FaultTarget::Leader | FaultTarget::Follower(0..4))
                    };
                    assert!(who.iter().all(known), "{step}");
                    let most = match step.blow.takes_majority(nodes) {
                        true => MAJORITY_LOST,
                        false => FAULT,
                    };
                    assert!(step.lasts <= most, "{step}");
                    assert!(step.rest >= Duration::from_secs(2), "{step}");
                }
            }
        }
    }

    #[test]
    fn all_allowed_kinds_have_their_turn_and_no_others() {
        let table: [(&[FaultKind], u64); 4] = [
            (&[], 5),
            (&[FaultKind::Kill], 2),
            (&[FaultKind::Split, FaultKind::OneWay, FaultKind::Clock], 3),
            (FaultKind::value_variants(), 10),
        ];
        for (kinds, minutes) in table {
            for seed in 0..20 {
                let steps = plan(&wanted(seed, minutes, 3, kinds));
                let seen: BTreeSet<FaultKind> = steps.iter().map(|step| step.blow.kind).collect();
                assert_eq!(seen, kinds.iter().copied().collect(), "seed {seed}");
            }
        }
    }

    #[test]
    fn a_majority_is_taken_away_sometimes_and_the_leader_is_struck_often() {
        let steps: Vec<ChaosStep> = (0..50)
            .flat_map(|seed| plan(&wanted(seed, 10, 5, FaultKind::value_variants())))
            .collect();
        let share =
            |of: fn(&&ChaosStep) -> bool| steps.iter().filter(of).count() * 100 / steps.len();
        assert!((3..30).contains(&share(|step| step.blow.takes_majority(5))));
        assert!((40..90).contains(&share(|step| step.blow.who.contains(&FaultTarget::Leader))));
    }
}
