//! Tests of `upgrade.rs`.

use muster_raft::test_support::internals::upgrade::{Schemas, judge, unsure};
use muster_raft::{Health, HealthState, NodeStatus, RaftStatus, Role};
use muster_storage::{NodeId, Revision};
use uuid::Uuid;

fn node(id: u64, version: &str) -> NodeStatus {
    NodeStatus {
        witness: false,
        room: None,
        id: NodeId(id),
        name: format!("n{id}"),
        address: [10, 0, 0, 1].into(),
        role: Role::Voter,
        revision: Some(Revision(9)),
        lag: Some(0),
        last_contact_ms: Some(0),
        version: version.into(),
        live: true,
        health: Health::HEALTHY,
        fault: None,
        draining: false,
        sync: None,
        round_trips: Default::default(),
        transfers: Some(0),
    }
}

/// Led by n2.
fn cluster(versions: [&str; 3]) -> RaftStatus {
    RaftStatus {
        broken_paths: Vec::new(),
        cluster_id: Uuid::nil(),
        leader: Some(NodeId(2)),
        revision: Revision(9),
        quorum: true,
        nodes: (1..).zip(versions).map(|(id, it)| node(id, it)).collect(),
    }
}

fn left(status: &RaftStatus, to: Option<&str>) -> Vec<String> {
    judge(status, Schemas::default(), to.map(str::to_owned)).left
}

#[test]
fn the_leader_comes_last() {
    let (old, new) = ("0.9.0", "0.10.0");
    assert_eq!(
        left(&cluster([old, old, old]), Some(new)),
        ["n1", "n3", "n2"]
    );
    // By number, not by letter.
    assert_eq!(left(&cluster([new, old, old]), None), ["n3", "n2"]);
    assert_eq!(left(&cluster([new, old, new]), None), ["n2"]);
    assert!(left(&cluster([new, new, new]), None).is_empty());
    // Back.
    assert_eq!(left(&cluster([new, old, old]), Some(old)), ["n1"]);
}

#[test]
fn a_version_is_read_as_people_type_it() {
    for typed in ["0.5.0", "v0.5.0", "V0.5.0", " 0.5.0\n", "0.5", "v0.5"] {
        let upgrade = judge(
            &cluster(["0.5.0"; 3]),
            Schemas::default(),
            Some(typed.to_owned()),
        );
        assert_eq!(
            (&*upgrade.to, upgrade.left, upgrade.warnings),
            ("0.5.0", vec![], vec![]),
            "{typed}"
        );
    }
}

#[test]
fn a_version_that_cannot_be_next_is_refused() {
    let newest = muster_storage::schema::CURRENT;
    for (versions, schema, to, expected) in [
        (["0.5.0"; 3], 6, "0.6.0", None),
        (["0.5.0"; 3], 6, "0.5.3", None),
        (["0.9.2"; 3], 6, "1.0.0", None),
        (["0.5.0", "0.6.0", "0.6.0"], 6, "0.5.0", None),
        (["0.5.0"; 3], 6, "0.7.0", Some("cannot go from 0.5.0")),
        (
            ["0.5.0", "0.6.0", "0.6.0"],
            6,
            "0.7.0",
            Some("cannot go from 0.5.0"),
        ),
        (["0.6.0"; 3], 6, "0.4.0", Some("cannot go from 0.6.0")),
        (["0.6.0"; 3], newest, "0.5.0", Some("finalized")),
        (["0.6.0"; 3], newest, "latest", Some("not a version")),
    ] {
        let schemas = Schemas {
            present: schema,
            ..Schemas::default()
        };
        let upgrade = judge(&cluster(versions), schemas, Some(to.to_owned()));
        let warnings = upgrade.warnings;
        assert_eq!(upgrade.not_now, warnings);
        let is_right = match (&warnings[..], expected) {
            ([warning], Some(words)) => warning.contains(words),
            (warnings, expected) => warnings.is_empty() && expected.is_none(),
        };
        assert!(is_right, "{versions:?} to {to}: {warnings:?}");
    }
}

#[test]
fn what_was_begun_is_ended_first() {
    let mut status = cluster(["1.0.0", "1.0.0", "1.1.0"]);
    status.nodes.get_mut(1).unwrap().draining = true;
    let upgrade = judge(&status, Schemas::default(), None);
    assert_eq!(upgrade.under_way.as_deref(), Some("n2"));
    assert_eq!(upgrade.left, ["n2", "n1"]);
    assert!(upgrade.not_now.is_empty(), "{:?}", upgrade.not_now);
}

#[test]
fn nothing_is_taken_down_while_anything_is_amiss() {
    type StatusEdit = fn(&mut RaftStatus);
    let cases: [(StatusEdit, &str); 7] = [
        (
            |status| {
                status.nodes.last_mut().unwrap().health =
                    Health::new(HealthState::Stalled, "it is stuck")
            },
            "`n3` is not healthy: it is stuck",
        ),
        (|it| it.quorum = false, "no quorum"),
        (
            |it| it.nodes.last_mut().unwrap().live = false,
            "`n3` is not live",
        ),
        (
            |it| it.nodes.last_mut().unwrap().draining = true,
            "`n3` is draining",
        ),
        (
            |it| it.nodes.last_mut().unwrap().fault = Some("its disk is full".into()),
            "`n3`: its disk is full",
        ),
        (
            |it| it.nodes.last_mut().unwrap().role = Role::Learner,
            "`n3` is still joining",
        ),
        (
            |it| it.nodes.last_mut().unwrap().lag = Some(5000),
            "5000 log entries",
        ),
    ];
    for (change, why) in cases {
        let mut status = cluster(["1.0.0", "1.0.0", "1.1.0"]);
        change(&mut status);
        let reasons = judge(&status, Schemas::default(), None).not_now;
        assert!(
            matches!(&reasons[..], [reason] if reason.contains(why)),
            "{reasons:?} for {why}"
        );
    }
    let mut far = cluster(["1.0.0", "1.0.0", "1.1.0"]);
    far.nodes.last_mut().unwrap().lag = Some(3);
    assert!(judge(&far, Schemas::default(), None).not_now.is_empty());
}

#[test]
fn a_node_that_is_away_leaves_it_open_which_binary_it_has() {
    let mut status = cluster(["1.1.0", "1.1.0", "1.1.0"]);
    assert_eq!(unsure(&status), None);
    status.nodes.first_mut().unwrap().live = false;
    assert!(unsure(&status).unwrap().contains("n1"));
}
