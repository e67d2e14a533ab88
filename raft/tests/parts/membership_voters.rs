//! Which change of the membership the leader makes next.

use std::collections::{BTreeMap, BTreeSet};

use muster_raft::test_support::internals::membership_voters::next_step;
use muster_raft::test_support::internals::node_view::View;
use muster_raft::test_support::internals::types::Address;
use openraft::ChangeMembers;

fn view(voters: &[u64], nodes: &[u64], matched: &[(u64, u64)]) -> View {
    View {
        leading: true,
        voters: vec![voters.iter().copied().collect()],
        nodes: nodes.iter().map(|id| (*id, String::new())).collect(),
        matched: matched.iter().copied().collect(),
        last_log: 1000,
        ..View::default()
    }
}

fn members(ids: &[u64]) -> BTreeMap<u64, Address> {
    ids.iter().map(|id| (*id, Address::default())).collect()
}

#[test]
fn a_joiner_learns_first_and_votes_when_it_is_close() {
    let step = |view: &View, live: bool| next_step(view, &members(&[1, 9]), 1, |_| live);
    let fresh = view(&[1], &[1], &[]);
    assert!(matches!(
        step(&fresh, true),
        Some(ChangeMembers::AddNodes(_))
    ));
    let behind = view(&[1], &[1, 9], &[(9, 10)]);
    assert!(step(&behind, true).is_none());
    let close = view(&[1], &[1, 9], &[(9, 990)]);
    assert!(step(&close, false).is_none());
    assert!(matches!(
        step(&close, true),
        Some(ChangeMembers::AddVoterIds(_))
    ));
    assert!(step(&view(&[1, 9], &[1, 9], &[(9, 990)]), true).is_none());
}

#[test]
fn who_left_loses_its_vote_and_then_its_place() {
    let step = |view: &View| next_step(view, &members(&[1, 2]), 1, |_| true);
    let voter = view(&[1, 2, 3], &[1, 2, 3], &[]);
    assert!(matches!(step(&voter), Some(ChangeMembers::RemoveVoters(_))));
    let learner = view(&[1, 2], &[1, 2, 3], &[]);
    assert!(matches!(
        step(&learner),
        Some(ChangeMembers::RemoveNodes(_))
    ));
}

#[test]
fn a_change_of_voters_that_was_cut_short_is_completed_before_all_else() {
    let mut cut_short = view(&[1, 2], &[1, 2, 3, 9], &[]);
    cut_short.voters.push(BTreeSet::from([1, 2, 3]));
    let step = next_step(&cut_short, &members(&[1, 2, 3]), 1, |_| true);
    // Nobody more: openraft goes on to the new voters.
    assert!(
        matches!(&step, Some(ChangeMembers::AddVoterIds(more)) if more.is_empty()),
        "{step:?}"
    );
}
