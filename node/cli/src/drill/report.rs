//! The report of a drill: how a failure affected clients, from the attempts of the synthetic
//! clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// An attempt of the synthetic client, in milliseconds since the drill began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// When it began.
    pub from: u64,
    /// When it ended.
    pub until: u64,
    /// Whether it succeeded.
    pub done: bool,
}

/// Part of a drill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Before,
    During,
    After,
}

/// When the failure began and ended, in milliseconds since the drill began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// Begin.
    pub from: u64,
    /// End.
    pub until: u64,
}

impl Span {
    fn phase(self, at: u64) -> Phase {
        match at {
            at if at < self.from => Phase::Before,
            at if at < self.until => Phase::During,
            _ => Phase::After,
        }
    }
}

/// The times that successful attempts took, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Times {
    /// Attempts.
    pub attempts: usize,
    /// Those that failed.
    pub failures: usize,
    /// Half of the successful attempts took no longer than this.
    pub p50_ms: Option<u64>,
    /// 99 of 100 successful attempts took no longer than this.
    pub p99_ms: Option<u64>,
}

/// A service as a client saw it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrilledService {
    /// Attempts.
    pub attempts: usize,
    /// Those that failed.
    pub failures: usize,
    /// The longest time from one success to the next, including the pause between two attempts.
    /// Absent if nothing succeeded.
    pub longest_gap_ms: Option<u64>,
    /// When that time began.
    pub gap_from_ms: Option<u64>,
    /// Before the failure.
    pub before: Times,
    /// While it lasted.
    pub during: Times,
    /// After it.
    pub after: Times,
}

/// What a drill found.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DrillReport {
    /// Name of the report.
    pub name: String,
    /// Kind of the drill, such as `leader-kill`.
    pub drill: String,
    /// Name of the node that failed.
    pub node: String,
    /// Whether that node was the leader.
    pub led: bool,
    /// When the drill began, as in RFC 3339.
    pub at: String,
    /// When the failure began and ended.
    pub failure_ms: Span,
    /// How long the drill took, in milliseconds.
    pub length_ms: u64,
    /// Name of the leader at the end.
    pub leader: Option<String>,
    /// If the leader failed: the time from the order until a node named another leader.
    pub new_leader_ms: Option<u64>,
    /// The services by name.
    pub services: BTreeMap<String, DrilledService>,
    /// What could not be measured, and why.
    pub not_measured: BTreeMap<String, String>,
}

/// Sums up the attempts at one service. The measurement ended at `end`.
pub fn service(attempts: &[Attempt], failure: Span, end: u64) -> DrilledService {
    let gap = longest_gap(attempts, end);
    let of = |phase: Phase| times(attempts.iter().filter(|it| failure.phase(it.from) == phase));
    DrilledService {
        attempts: attempts.len(),
        failures: attempts.iter().filter(|it| !it.done).count(),
        longest_gap_ms: gap.map(|gap| gap.until.saturating_sub(gap.from)),
        gap_from_ms: gap.map(|gap| gap.from),
        before: of(Phase::Before),
        during: of(Phase::During),
        after: of(Phase::After),
    }
}

/// The longest time from one success to the next, or to the end.
fn longest_gap(attempts: &[Attempt], end: u64) -> Option<Span> {
    let done = attempts.iter().filter(|it| it.done).map(|it| it.until);
    let mut done: Vec<u64> = done.collect();
    done.sort_unstable();
    if done.is_empty() {
        return None;
    }
    done.push(end);
    let spans = done.windows(2).filter_map(|pair| match pair {
        [from, until] => Some(Span {
            from: *from,
            until: *until,
        }),
        _ => None,
    });
    spans.max_by_key(|span| span.until.saturating_sub(span.from))
}

fn times<'a>(attempts: impl Iterator<Item = &'a Attempt>) -> Times {
    let (done, failed): (Vec<&Attempt>, Vec<&Attempt>) = attempts.partition(|it| it.done);
    let mut took: Vec<u64> = done
        .iter()
        .map(|it| it.until.saturating_sub(it.from))
        .collect();
    took.sort_unstable();
    let rank = |percent: usize| {
        let rank = (took.len() * percent).div_ceil(100).saturating_sub(1);
        took.get(rank).copied()
    };
    Times {
        attempts: done.len() + failed.len(),
        failures: failed.len(),
        p50_ms: rank(50),
        p99_ms: rank(99),
    }
}

impl DrillReport {
    /// For people.
    pub fn text(&self) -> String {
        let led = if self.led { " (the leader)" } else { "" };
        let mut text = format!(
            "drill {} on {}{led} at {}\nthe node failed from {} to {} ms; the drill took {} ms",
            self.drill,
            self.node,
            self.at,
            self.failure_ms.from,
            self.failure_ms.until,
            self.length_ms
        );
        if let Some(took) = self.new_leader_ms {
            let leader = self.leader.as_deref().unwrap_or("none");
            text += &format!("\nnew leader after {took} ms; leader at the end: {leader}");
        }
        text += &format!(
            "\n\n{:8}  {:>8}  {:>8}  {:>11}  {:>17}  {:>17}  {:>17}\n",
            "SERVICE",
            "ATTEMPTS",
            "FAILURES",
            "LONGEST GAP",
            "BEFORE P50/P99",
            "DURING P50/P99",
            "AFTER P50/P99"
        );
        let ms = |it: Option<u64>| it.map_or("-".to_owned(), |it| it.to_string());
        for (name, service) in &self.services {
            let pair = |it: Times| format!("{} / {} ms", ms(it.p50_ms), ms(it.p99_ms));
            text += &format!(
                "{name:8}  {:>8}  {:>8}  {:>8} ms  {:>17}  {:>17}  {:>17}\n",
                service.attempts,
                service.failures,
                ms(service.longest_gap_ms),
                pair(service.before),
                pair(service.during),
                pair(service.after),
            );
        }
        for (name, why) in &self.not_measured {
            text += &format!("{name:8}  not measured: {why}\n");
        }
        text
    }
}
