//! Tests of `artifacts/holdings.rs`.

use std::collections::BTreeSet;
use std::sync::Arc;

use muster_raft::Placement;
use muster_raft::test_support::internals::artifacts_holdings::{Holdings, mark};
use muster_storage::model::Sha256;

fn set(numbers: &[u8]) -> BTreeSet<Sha256> {
    numbers.iter().map(|n| Sha256([*n; 32])).collect()
}

#[test]
fn marks_are_equal_for_equal_sets() {
    let sets: [&[u8]; 5] = [&[], &[0], &[1], &[1, 2], &[3]];
    for (i, one) in sets.iter().enumerate() {
        for (j, other) in sets.iter().enumerate() {
            assert_eq!(
                mark(&set(one)) == mark(&set(other)),
                i == j,
                "{one:?} {other:?}"
            );
        }
    }
}

#[test]
fn a_peer_is_asked_until_what_it_said_last_is_known() {
    let holdings = Holdings::default();
    assert!(holdings.of(2).is_none() && holdings.unknown().is_empty());
    let held = Arc::new(set(&[1]));
    let first = mark(&held);
    holdings.heard(2, first);
    assert_eq!(holdings.unknown(), [(2, first)]);
    holdings.learn(2, first, Arc::clone(&held));
    holdings.heard(2, first);
    assert!(holdings.unknown().is_empty());
    holdings.heard(2, first + 1);
    assert_eq!(holdings.unknown(), [(2, first + 1)]);
    assert_eq!(
        holdings.of(2),
        Some(held),
        "its last word counts until then"
    );
    holdings.forget(2);
    assert!(holdings.unknown().is_empty() && holdings.of(2).is_none());
    holdings.learn(2, first, Arc::default());
    assert!(holdings.of(2).is_none(), "it left while it was asked");
}

#[test]
fn nodes_that_were_not_heard_are_neither_holders_nor_missing() {
    let placement = Placement {
        nodes: vec![
            ("n1".into(), Some(Arc::new(set(&[1])))),
            ("n2".into(), Some(Arc::default())),
            ("n3".into(), None),
        ],
    };
    let sha = Sha256([1; 32]);
    assert_eq!(placement.holders(&sha), ["n1"]);
    assert_eq!(placement.missing(&sha), ["n2"]);
}
