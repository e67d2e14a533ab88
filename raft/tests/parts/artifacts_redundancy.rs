//! Tests of `artifacts/redundancy.rs`.

use std::net::Ipv4Addr;
use std::sync::Arc;

use muster_raft::test_support::internals::artifacts_redundancy::{FileKind, Redundancy};
use muster_raft::test_support::internals::node_view::View;
use muster_storage::NodeId;
use muster_storage::model::{Member, Sha256};

/// A site of voters. Each letter is the room of a node, `-` a node without one, and `W` a witness.
fn site(rooms: &str, kind: FileKind) -> Redundancy {
    let member = |(id, room): (u64, char)| Member {
        id: NodeId(id),
        name: format!("n{id}"),
        address: Ipv4Addr::LOCALHOST.into(),
        peer_port: 0,
        api_port: 0,
        boot_port: 0,
        version: String::new(),
        min_schema: 1,
        max_schema: 8,
        key_hash: Sha256::default(),
        identifiers: Vec::new(),
        macs: Vec::new(),
        addresses6: Vec::new(),
        witness: room == 'W',
        room: room.is_lowercase().then(|| room.to_string()),
    };
    let members: Vec<Member> = (1..).zip(rooms.chars()).map(member).collect();
    let view = View {
        voters: vec![members.iter().map(|member| member.id.0).collect()],
        ..View::default()
    };
    Redundancy {
        kind,
        view: Arc::new(view),
        members,
    }
}

#[test]
fn an_artifact_needs_a_quorum_and_two_places() {
    let kind = FileKind::Artifact {
        accepts_single_copy: false,
    };
    let cases: [(&str, &[u64], bool); 12] = [
        ("-", &[1], true),
        ("---", &[1], false),
        ("---", &[1, 3], true),
        ("-----", &[1, 2], false),
        ("abW", &[1], false),
        ("abW", &[1, 2], true),
        ("--W", &[2], false),
        ("aaW", &[1, 2], true),
        ("aab", &[1, 2], false),
        ("aabbW", &[1, 2], false),
        ("aabbW", &[1, 3], true),
        ("aa-", &[1, 2], false),
    ];
    for (rooms, holders, is_met) in cases {
        let holders = holders.iter().copied().collect();
        let found = site(rooms, kind).is_met(&holders);
        assert_eq!(found, is_met, "{rooms} {holders:?}");
    }
}

#[test]
fn a_witness_counts_for_a_record_only_with_its_copy() {
    let site = site("abW", FileKind::Record);
    assert!(!site.is_met(&[1].into()));
    assert!(site.is_met(&[1, 3].into()));
}
