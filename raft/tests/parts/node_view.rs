//! Tests of `node/view.rs`.

use muster_raft::test_support::internals::node_view::View;

#[test]
fn while_voters_change_it_takes_the_old_and_the_new_majority() {
    let view = |voters: &[&[u64]]| View {
        voters: voters
            .iter()
            .map(|voters| voters.iter().copied().collect())
            .collect(),
        ..View::default()
    };
    let settled = view(&[&[1, 2, 3]]);
    assert!(!settled.voters_change());
    assert!(settled.is_voter(3) && !settled.is_voter(4));
    assert!(settled.is_quorum(|id| id != 1));
    assert!(!settled.is_quorum(|id| id == 1));
    // The third is about to vote.
    let joining = view(&[&[1, 2], &[1, 2, 3]]);
    assert!(joining.voters_change());
    assert!(joining.is_voter(2) && !joining.is_voter(3));
    assert!(joining.all_voters().contains(&3));
    assert!(joining.is_quorum(|id| id != 3));
    assert!(!joining.is_quorum(|id| id != 1));
    // Nothing is known yet.
    assert!(!view(&[]).is_quorum(|_| true) && !view(&[]).is_voter(1));
}
