//! Tests of `drain.rs`.

use muster_raft::test_support::internals::drain::{can_write, is_unneeded};
use muster_raft::test_support::internals::node_view::View;

#[test]
fn a_node_is_spared_when_the_others_are_a_majority_or_there_is_none_to_lose() {
    let cases: [(&[u64], u64, &[u64], bool); 9] = [
        (&[1, 2, 3], 1, &[2, 3], true),
        (&[1, 2, 3], 1, &[2], false),
        // No majority even with it.
        (&[1, 2, 3], 1, &[], true),
        (&[1], 1, &[], true),
        (&[1, 2], 1, &[2], false),
        (&[1, 2], 1, &[], true),
        // It does not vote.
        (&[1, 2, 3], 9, &[2, 3], true),
        (&[1, 2, 3, 4], 1, &[2, 3], false),
        (&[1, 2, 3, 4, 5], 1, &[2, 3, 4], true),
    ];
    for (voters, node, live, spared) in cases {
        let view = View {
            voters: vec![voters.iter().copied().collect()],
            ..View::default()
        };
        let is_live = |id| live.contains(&id);
        assert_eq!(
            is_unneeded(&view, node, false, is_live) || can_write(&view, &[], is_live),
            spared,
            "{voters:?} without {node}, {live:?}"
        );
    }
}

#[test]
fn a_peer_that_is_live_but_not_healthy_does_not_count() {
    let view = View {
        voters: vec![[1, 2, 3].into()],
        ..View::default()
    };
    assert!(!is_unneeded(&view, 1, true, |_| true));
    assert!(!can_write(&view, &[], |id| id == 2));
}
