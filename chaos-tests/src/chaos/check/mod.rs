//! Checks of the history. Each is a pure function of the records, and is tested on histories that break it.

mod leases;
mod objects;
mod progress;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use serde::Serialize;

use super::history::{
    Boot, Exchange, HistoryRecord, InjectedFault, Intent, ObjectCall, Readiness, Response, Switch,
};
use crate::clients::one_address::Gaps;

/// A broken rule.
#[derive(Clone, Debug, Serialize)]
pub struct Violation {
    /// Which rule is broken.
    pub rule: ChaosRule,
    /// The details.
    pub what: String,
    /// The records that show it.
    pub part: Vec<HistoryRecord>,
}

/// What must hold, as clients and operators see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ChaosRule {
    /// No address is promised to two clients at a time.
    OneOwner,
    /// An acknowledged lease stays until it ends or is released.
    LeaseKept,
    /// An acknowledged artifact stays, and every member serves it.
    ArtifactKept,
    /// What clients saw of each object can have happened in one order.
    Linearizable,
    /// A read shows all that was acknowledged before it began.
    Fresh,
    /// A node in a minority promises nothing new, and refuses nothing.
    Minority,
    /// No firmware and no client gives up.
    NobodyGivesUp,
    /// A power order is done once, or is refused, or is reported as not done.
    SwitchedOnce,
    /// After a fault the cluster recovers in time, and no node ends by itself.
    Heals,
    /// While a majority can reach each other, writes resume.
    WritesResume,
    /// No node is ready for long while it applies nothing.
    ReadyMeansWorking,
    /// All nodes have the same state.
    SameState,
}

/// The state of the cluster at the end, after recovery.
#[derive(Clone, Debug, Default)]
pub struct Last {
    /// When the state was read.
    pub at: u64,
    /// Who has which address.
    pub bound: BTreeMap<Ipv4Addr, String>,
}

/// A history, split by kind of record.
#[derive(Clone, Debug, Default)]
pub struct Parts {
    /// In the order of their starts.
    pub calls: Vec<ObjectCall>,
    /// In the order of their ends.
    pub exchanges: Vec<Exchange>,
    /// In the order of their ends.
    pub boots: Vec<Boot>,
    /// In the order of their starts.
    pub switches: Vec<Switch>,
    /// In the order of their starts.
    pub faults: Vec<InjectedFault>,
    /// One for each fault, if the site has a virtual IP.
    pub gaps: Vec<Gaps>,
    /// In the order in which they were seen.
    pub readiness: Vec<Readiness>,
    /// When the writes of the writers of all nodes were acknowledged.
    pub written: Vec<u64>,
}

impl Parts {
    /// Splits a history by kind of record.
    pub fn of(records: Vec<HistoryRecord>) -> Self {
        let mut parts = Self::default();
        for record in records {
            match record {
                HistoryRecord::Call(call) => parts.calls.push(call),
                HistoryRecord::Exchange(exchange) => parts.exchanges.push(exchange),
                HistoryRecord::Boot(boot) => parts.boots.push(boot),
                HistoryRecord::Switch(switch) => parts.switches.push(switch),
                HistoryRecord::Fault(fault) => parts.faults.push(fault),
                HistoryRecord::Gaps(gaps) => parts.gaps.push(gaps),
                HistoryRecord::Readiness(readiness) => parts.readiness.push(readiness),
                HistoryRecord::Written { at, .. } => parts.written.push(at),
            }
        }
        parts.calls.sort_by_key(|call| call.start);
        parts.exchanges.sort_by_key(|exchange| exchange.end);
        parts.boots.sort_by_key(|boot| boot.end);
        parts.faults.sort_by_key(|fault| fault.start);
        parts
    }
}

/// All violations in a history, and in the final state if it is known.
pub fn violations(parts: &Parts, last: Option<&Last>) -> Vec<Violation> {
    let mut found = objects::linearizable(&parts.calls);
    found.extend(objects::fresh(&parts.calls));
    found.extend(objects::minority(parts));
    found.extend(leases::one_owner(&parts.exchanges));
    found.extend(leases::kept(&parts.exchanges, last));
    found.extend(leases::minority(parts));
    found.extend(nobody_gives_up(parts));
    found.extend(switched_once(&parts.switches));
    found.extend(heals(&parts.faults));
    found.extend(progress::writes_resume(parts));
    found.extend(progress::ready_means_working(&parts.readiness));
    found
}

fn nobody_gives_up(parts: &Parts) -> Vec<Violation> {
    let boots = parts.boots.iter().filter(|boot| !boot.up);
    let boots = boots.map(|boot| Violation {
        rule: ChaosRule::NobodyGivesUp,
        what: format!("{} ({}) did not come up", boot.mac, boot.model),
        part: vec![HistoryRecord::Boot(boot.clone())],
    });
    let clients = parts
        .exchanges
        .iter()
        .filter(|exchange| exchange.want == Intent::Bind && exchange.said == Response::Nothing);
    let clients = clients.map(|exchange| Violation {
        rule: ChaosRule::NobodyGivesUp,
        what: format!(
            "{} got no address for as long as it could wait",
            exchange.mac
        ),
        part: vec![HistoryRecord::Exchange(exchange.clone())],
    });
    boots.chain(clients).collect()
}

fn switched_once(switches: &[Switch]) -> Vec<Violation> {
    let holds = |switch: &Switch| {
        let done = Vec::from_iter(switch.done.iter().map(String::as_str));
        let whole: &[&str] = if switch.action == "reset" {
            &["reset"]
        } else {
            &["off", "on"]
        };
        match switch.phase.as_deref() {
            None => done.is_empty() && switch.status != Some(201),
            Some("done") => done == whole,
            Some(_) => whole.starts_with(&done),
        }
    };
    let wrong = switches.iter().filter(|it| !holds(it));
    let wrong = wrong.map(|switch| Violation {
        rule: ChaosRule::SwitchedOnce,
        what: format!(
            "for one {} of {}, its controller did {:?}",
            switch.action, switch.machine, switch.done
        ),
        part: vec![HistoryRecord::Switch(switch.clone())],
    });
    wrong.collect()
}

fn heals(faults: &[InjectedFault]) -> Vec<Violation> {
    let troubled = faults.iter().filter_map(|fault| {
        fault.trouble.as_ref().map(|trouble| Violation {
            rule: ChaosRule::Heals,
            what: format!("after {}: {trouble}", fault.what),
            part: vec![HistoryRecord::Fault(fault.clone())],
        })
    });
    troubled.collect()
}

#[cfg(test)]
mod tests;
