//! Checks that the cluster goes on during a fault, and that a node which does not go on says so.

use std::collections::BTreeMap;

use muster_linear::{ClientAction, Told};

use super::{ChaosRule, Parts, Violation};
use crate::chaos::history::{HistoryRecord, ObjectCall, Readiness};

const SECOND: u64 = 1_000_000;

/// The longest time without an acknowledged write: a leader steps down within 5 s, another is elected, and clients that
/// waited for the wrong node time out.
const RESUME: u64 = 10 * SECOND;

/// The longest time for which a node may be ready without applying anything. Clients write all the time.
const STUCK: u64 = 8 * SECOND;

/// While a majority can reach each other, writes are acknowledged.
pub fn writes_resume(parts: &Parts) -> Vec<Violation> {
    let is_acknowledged_write = |call: &&ObjectCall| {
        call.told == Told::Done && !matches!(call.action, ClientAction::Read(_))
    };
    let writes = parts.calls.iter().filter(is_acknowledged_write);
    let mut acknowledged: Vec<u64> = writes.map(|call| call.end).collect();
    acknowledged.extend(&parts.written);
    acknowledged.sort_unstable();
    let mut violations = Vec::new();
    for fault in parts.faults.iter().filter(|fault| fault.majority_works) {
        let pause = longest_pause(&acknowledged, fault.struck, fault.healing);
        if pause > RESUME {
            violations.push(Violation {
                rule: ChaosRule::WritesResume,
                what: format!("no write for {} s during {}", pause / SECOND, fault.what),
                part: vec![HistoryRecord::Fault(fault.clone())],
            });
        }
    }
    violations
}

/// The longest part of `from..to` that has none of the sorted `times`.
fn longest_pause(times: &[u64], from: u64, to: u64) -> u64 {
    let within = times.iter().filter(|time| (from..to).contains(time));
    let (mut previous, mut longest) = (from, 0);
    for time in within.chain([&to]) {
        longest = longest.max(time.saturating_sub(previous));
        previous = *time;
    }
    longest
}

/// No node stays ready while its revision stands still.
pub fn ready_means_working(samples: &[Readiness]) -> Vec<Violation> {
    let mut by_node: BTreeMap<&str, Vec<&Readiness>> = BTreeMap::new();
    for sample in samples {
        by_node.entry(&sample.node).or_default().push(sample);
    }
    let unchanged = by_node.values().flat_map(|samples| {
        samples.chunk_by(|one, next| one.ready_at_revision == next.ready_at_revision)
    });
    unchanged.filter_map(stuck_while_ready).collect()
}

/// `unchanged` are consecutive samples of one node with the same result.
fn stuck_while_ready(unchanged: &[&Readiness]) -> Option<Violation> {
    let (first, last) = (*unchanged.first()?, *unchanged.last()?);
    let revision = first.ready_at_revision?;
    let lasted = last.at.saturating_sub(first.at);
    (lasted > STUCK).then(|| Violation {
        rule: ChaosRule::ReadyMeansWorking,
        what: format!(
            "{} was ready for {} s while it stayed at revision {revision}",
            first.node,
            lasted / SECOND
        ),
        part: [first, last]
            .map(|sample| HistoryRecord::Readiness(sample.clone()))
            .into(),
    })
}
