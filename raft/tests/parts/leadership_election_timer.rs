//! Tests of `leadership/election_timer.rs`.

use std::time::Duration;

use muster_raft::test_support::internals::leadership_election_timer::{
    ElectionSample, ElectionStep, ElectionTimer, TICK,
};
use muster_raft::test_support::internals::types::Vote;

/// The milliseconds until the timer takes this step.
fn time_until(timer: &mut ElectionTimer, sample: ElectionSample, step: ElectionStep) -> u128 {
    let ticks = (0..1000).find(|_| timer.tick(sample) == step);
    TICK.as_millis() * ticks.unwrap()
}

fn in_term(term: u64) -> ElectionSample {
    ElectionSample {
        vote: Some(Vote::new(term, 1)),
        ..ElectionSample::default()
    }
}

#[test]
fn rounds_grow_until_there_is_a_quorum() {
    let mut timer = ElectionTimer::default();
    let rounds =
        [1, 2, 3, 4].map(|term| time_until(&mut timer, in_term(term), ElectionStep::Stand));
    assert_eq!(rounds, [900, 900, 1700, 2500]);
    timer.tick(ElectionSample {
        has_quorum: true,
        ..in_term(4)
    });
    assert_eq!(time_until(&mut timer, in_term(5), ElectionStep::Stand), 900);
}

#[test]
fn a_node_that_was_paused_first_listens_for_its_leader() {
    let mut timer = ElectionTimer::default();
    let heard = |secs| ElectionSample {
        contact_age: Some(Duration::from_secs(secs)),
        ..in_term(1)
    };
    assert!((0..100).all(|_| timer.tick(heard(0)) == ElectionStep::Wait));
    assert_eq!(time_until(&mut timer, heard(60), ElectionStep::Stand), 850);
}

#[test]
fn a_leader_without_answers_is_silent_for_longer_than_its_lease_and_then_tries_again() {
    let mut timer = ElectionTimer::default();
    let leader = ElectionSample {
        leading: true,
        ..in_term(1)
    };
    let turns = [true, false].map(|is_silent| {
        time_until(
            &mut timer,
            leader,
            ElectionStep::LeadUnanswered { is_silent },
        )
    });
    assert_eq!(turns, [1200, 1150]);
}
