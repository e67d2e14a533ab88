//! Checks of objects, from the answers to API clients.

use std::collections::BTreeMap;

use muster_linear::{ClientAction, Operation, Told};

use super::{ChaosRule, Parts, Violation};
use crate::chaos::history::{HistoryRecord, ObjectCall};

/// How many operations on an object are shown before the one that cannot be explained.
const SHOWN: usize = 30;

/// Checks each object separately, because no operation touches two.
pub fn linearizable(calls: &[ObjectCall]) -> Vec<Violation> {
    let mut histories: BTreeMap<&str, Vec<&ObjectCall>> = BTreeMap::new();
    for call in calls {
        // A read without an answer says nothing.
        let silent = matches!(call.action, ClientAction::Read(_)) && call.told == Told::Unknown;
        if !silent {
            histories.entry(&call.key).or_default().push(call);
        }
    }
    let wrong = histories.into_iter().filter_map(|(key, history)| {
        let operations: Vec<Operation> = history.iter().map(|call| operation(call)).collect();
        let last = muster_linear::contradiction(&operations)?;
        let part: Vec<&&ObjectCall> = history
            .iter()
            .filter(|call| call.start <= last.end)
            .collect();
        let shown = part.get(part.len().saturating_sub(SHOWN)..);
        Some(Violation {
            rule: ChaosRule::Linearizable,
            what: format!("no order explains what was seen of {key}, with {last:?} at the end"),
            part: record(shown.unwrap_or_default().iter().map(|call| **call)),
        })
    });
    wrong.collect()
}

fn operation(call: &ObjectCall) -> Operation {
    Operation {
        action: call.action,
        told: call.told,
        start: call.start,
        end: match call.told {
            Told::Unknown => u64::MAX,
            _ => call.end,
        },
    }
}

/// A read is answered by a node that has applied all that was acknowledged before the read began.
pub fn fresh(calls: &[ObjectCall]) -> Vec<Violation> {
    let known = |call: &&ObjectCall| call.told == Told::Done && call.revision.is_some();
    let mut ends: Vec<&ObjectCall> = calls.iter().filter(known).collect();
    ends.sort_by_key(|call| call.end);
    let mut ends = ends.into_iter().peekable();
    let mut floor: Option<&ObjectCall> = None;
    let mut found = Vec::new();
    // In the order of their starts.
    for call in calls.iter().filter(known) {
        while let Some(ended) = ends.next_if(|ended| ended.end < call.start) {
            if floor.is_none_or(|floor| floor.revision < ended.revision) {
                floor = Some(ended);
            }
        }
        let read = matches!(call.action, ClientAction::Read(_));
        if let Some(floor) = floor.filter(|floor| read && call.revision < floor.revision) {
            found.push(Violation {
                rule: ChaosRule::Fresh,
                what: format!(
                    "a read shows {:?}, though {:?} had been shown before it began",
                    call.revision, floor.revision
                ),
                part: record([floor, call].into_iter()),
            });
        }
    }
    found
}

/// A node in a minority acknowledges no write and no linearizable read.
pub fn minority(parts: &Parts) -> Vec<Violation> {
    let mut found = Vec::new();
    for fault in &parts.faults {
        let inside = |call: &&ObjectCall| {
            call.start >= fault.struck
                && call.end <= fault.healing
                && call.told != Told::Unknown
                && fault.alone_names.contains(&call.node)
        };
        found.extend(parts.calls.iter().filter(inside).map(|call| Violation {
            rule: ChaosRule::Minority,
            what: format!("{} answers for a majority that it cannot reach", call.node),
            part: vec![
                HistoryRecord::Fault(fault.clone()),
                HistoryRecord::Call(call.clone()),
            ],
        }));
    }
    found
}

fn record<'a>(calls: impl Iterator<Item = &'a ObjectCall>) -> Vec<HistoryRecord> {
    calls
        .map(|call| HistoryRecord::Call(call.clone()))
        .collect()
}
