//! Whose time is wrong: that of a node, or that of the cluster.

use super::super::facts::{Clock, SiteFacts};
use super::{Finding, Severity, found};

/// A clock that is off by more than this is a warning, in milliseconds.
const WARNING: u64 = 2000;
/// And by more than this an error, as certificates and logs are misread then.
const ERROR: u64 = 60_000;

pub fn findings(site: &SiteFacts) -> Vec<Finding> {
    let clocks = || {
        site.nodes
            .iter()
            .filter_map(|node| Some((&node.name, node.clock?)))
    };
    // The leader corrects a time that is behind by itself.
    let mut leads: Vec<u64> = clocks()
        .map(|(_, it)| it.cluster.saturating_sub(it.wall))
        .collect();
    leads.sort_unstable();
    let majority = (site.nodes.len() + site.unheard.len()) / 2 + 1;
    let agreed = leads.windows(majority).find_map(|window| {
        let (least, most) = (*window.first()?, *window.last()?);
        (least > WARNING && most - least <= WARNING).then_some(least)
    });
    let of_cluster = agreed.and_then(|lead| {
        Some(found(
            severity(lead)?,
            "clock",
            format!("the cluster's time is {} s ahead of the nodes' clocks", lead / 1000),
            "the clocks were wrong when the cluster took its time from them, or are wrong now; leases last as long as \
             they should, but events and the audit log have wrong times",
            "check the clocks (`timedatectl`); if they are right, run `muster cluster correct-time`",
        ))
    });
    let of_nodes = clocks().filter_map(|(name, Clock { wall, cluster })| {
        let right = cluster.saturating_sub(agreed.unwrap_or_default());
        let side = if wall > right { "ahead of" } else { "behind" };
        let others = if agreed.is_some() { "those of the other nodes" } else { "the cluster's time" };
        let off = wall.abs_diff(right);
        let finding = found(
            severity(off)?,
            "clock",
            format!("the clock is {} s {side} {others}", off / 1000),
            "leases do not depend on this clock, but certificates, logs and the time that machines get do",
            "check that a time service runs (`timedatectl`, `chronyc tracking`)",
        );
        Some(Finding { node: Some(name.clone()).filter(|it| !it.is_empty()), ..finding })
    });
    of_cluster.into_iter().chain(of_nodes).collect()
}

fn severity(off: u64) -> Option<Severity> {
    (off > WARNING).then_some(if off > ERROR {
        Severity::Error
    } else {
        Severity::Warning
    })
}
