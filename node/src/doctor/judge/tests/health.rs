//! Findings about health, second clusters and backups.

use super::super::super::facts::{ForeignCaller, SiteFacts, Unhealthy};
use super::super::{Severity, judge};
use super::site;
use crate::backups::BackupFacts;

/// The severity, check and whole text of each finding.
fn findings(site: &SiteFacts) -> Vec<(Severity, String, String)> {
    let all = judge(site).into_iter();
    all.map(|finding| {
        (
            finding.severity,
            finding.check,
            format!("{} {}", finding.finding, finding.next),
        )
    })
    .collect()
}

#[test]
fn a_live_node_that_is_stuck_is_an_error_and_counts_as_missing() {
    for (state, advice) in [
        ("port_blocked", "firewall"),
        ("large_packets_lost", "MTU"),
        ("stalled", "MTU"),
    ] {
        let mut site = site();
        site.cluster.as_mut().unwrap().members[2].unhealthy = Some(Unhealthy {
            state: state.to_owned(),
            reason: "the reason".to_owned(),
        });
        let found = findings(&site);
        let [(Severity::Error, first, _), (Severity::Error, second, text)] = &found[..] else {
            panic!("{state}: {found:?}");
        };
        assert_eq!([first, second], ["redundancy", "health"], "{state}");
        assert!(
            text.contains("the reason") && text.contains(advice),
            "{state}: {text}"
        );
    }
}

#[test]
fn a_second_cluster_is_named_on_both_sides() {
    let mut old = site();
    let member = &mut old.cluster.as_mut().unwrap().members[0];
    (member.live, member.displaced) = (false, true);
    member.address = Some([10, 77, 0, 11].into());
    let mut new = site();
    new.nodes[0].foreign_caller = Some(ForeignCaller {
        cluster: "0b8e5c1d".to_owned(),
        address: "10.77.0.12".to_owned(),
    });
    for (site, words) in [(old, "10.77.0.11"), (new, "0b8e5c1d")] {
        let found = findings(&site);
        let is_named = |(_, check, text): &(_, String, String)| {
            check == "second-cluster" && text.contains(words)
        };
        assert!(found.iter().any(is_named), "{found:?}");
        // The data of the member is intact, so nobody is told to replace it.
        assert!(
            found
                .iter()
                .all(|(_, _, text)| !text.contains("cluster replace")),
            "{found:?}"
        );
    }
}

#[test]
fn backups_that_are_missing_fail_or_are_overdue_are_reported() {
    let daily = |age_hours: u64, problem: Option<&str>| {
        Some(BackupFacts {
            missing: Vec::new(),
            every_secs: 86_400,
            age_secs: Some(age_hours * 3600),
            problem: problem.map(str::to_owned),
            ..BackupFacts::default()
        })
    };
    for (first, others, severity, words) in [
        (None, None, Severity::Note, "no node makes"),
        (daily(1, None), None, Severity::Note, "only one node"),
        (
            daily(1, Some("disk full")),
            daily(1, None),
            Severity::Warning,
            "disk full",
        ),
        (
            daily(50, None),
            daily(25, None),
            Severity::Warning,
            "50 hours old",
        ),
    ] {
        let mut site = site();
        for node in &mut site.nodes {
            node.backups.clone_from(&others);
        }
        site.nodes[0].backups = first;
        let found = findings(&site);
        let is_right =
            matches!(&found[..], [(level, _, text)] if *level == severity && text.contains(words));
        assert!(is_right, "{words}: {found:?}");
    }
}
