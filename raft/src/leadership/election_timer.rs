//! When a node stands for election, and when a leader without a quorum lets the others elect (ADR 38).
//!
//! openraft's own timers are fixed at the start, so they are either too short for slow disks or too long for fast ones.
//! This timer takes their place. It decides only about liveness: in Raft, any node may stand at any time.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval};

use crate::latency::Latency;
use crate::node::Node;
use crate::options::Timing;
use crate::types::Vote;

/// The timer counts ticks, so time in which this node did not run is held against nobody.
const TICK: Duration = Duration::from_millis(50);
/// Each voter stands this much later than the one with the next higher id. Within a term the higher id wins, so a later
/// candidate does not depose an earlier one.
const STAGGER: Duration = Duration::from_millis(100);
/// Between two pre-votes.
const RETRY: Duration = Duration::from_millis(200);
/// Each failed round makes the next one longer by a lease, up to this many leases.
const ROUND_LEASES_MAX: u32 = 6;

/// What the timer knows of its node at one tick.
#[derive(Clone, Copy, Debug, Default)]
struct ElectionSample {
    vote: Option<Vote>,
    leading: bool,
    has_quorum: bool,
    /// How long ago the leader was heard. At the leader: how long ago a quorum answered.
    contact_age: Option<Duration>,
    live_voters: usize,
    /// The live voters that stand before this node.
    rank: u32,
    is_witness: bool,
    latency: Latency,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ElectionStep {
    Wait,
    /// Ask for pre-votes.
    Stand,
    /// This node leads, but no quorum answers. Its heartbeats keep the followers that still get them from voting. So it
    /// takes turns between being silent and trying again.
    LeadUnanswered {
        is_silent: bool,
    },
}

#[derive(Default)]
struct ElectionTimer {
    timing: Timing,
    previous: ElectionSample,
    since_vote: Duration,
    since_contact: Duration,
    since_pre_vote: Duration,
    /// The terms that have begun since there was a quorum.
    rounds: u32,
}

impl ElectionTimer {
    fn tick(&mut self, sample: ElectionSample) -> ElectionStep {
        self.advance(sample);
        let lease = Duration::from_millis(self.timing.election);
        let latency = sample.latency;
        let round =
            lease.saturating_mul(self.rounds.clamp(1, ROUND_LEASES_MAX)) + latency.for_vote();
        if sample.leading {
            let turn = round + lease / 2;
            return match self.since_contact.as_millis().checked_div(turn.as_millis()) {
                None | Some(0) => ElectionStep::Wait,
                Some(turns) => ElectionStep::LeadUnanswered {
                    is_silent: turns % 2 == 1,
                },
            };
        }
        // Another voter may have got one more heartbeat, and refuses until its own lease has ended.
        let mut delay = Duration::from_millis(self.timing.heartbeat) + STAGGER * sample.rank;
        if sample.is_witness {
            // Long enough for the request of another candidate to arrive first.
            delay += lease / 2 + latency.for_vote();
        }
        let silence = lease + latency.sync + latency.for_retransmission();
        let is_due = self.since_contact >= silence + delay
            && self.since_vote >= round + delay
            && self.since_pre_vote >= RETRY + latency.round_trip;
        if !is_due {
            return ElectionStep::Wait;
        }
        self.since_pre_vote = Duration::ZERO;
        ElectionStep::Stand
    }

    fn advance(&mut self, sample: ElectionSample) {
        let previous = std::mem::replace(&mut self.previous, sample);
        self.since_vote += TICK;
        self.since_pre_vote += TICK;
        self.since_contact =
            (self.since_contact + TICK).min(sample.contact_age.unwrap_or(Duration::MAX));
        if sample.vote != previous.vote {
            self.since_vote = Duration::ZERO;
            self.since_contact = Duration::ZERO;
        }
        // A voter that is back may complete the quorum.
        if sample.leading && sample.live_voters > previous.live_voters {
            self.since_contact = Duration::ZERO;
        }
        let term = |sample: ElectionSample| sample.vote.map(|vote| vote.leader_id().term);
        if sample.has_quorum {
            self.rounds = 0;
        } else if previous.vote.is_some() && term(sample) != term(previous) {
            self.rounds = self.rounds.saturating_add(1);
        }
    }
}

/// Runs the timer for as long as the node runs.
pub async fn time_elections(node: Arc<Node>) {
    let mut timer = ElectionTimer {
        timing: node.options.timing,
        ..ElectionTimer::default()
    };
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let is_only_voter = node.view().is_quorum(|voter| voter == node.id.0);
        let step = if is_only_voter {
            ElectionStep::Wait
        } else {
            timer.tick(sample(&node))
        };
        node.links
            .silence_leader(step == ElectionStep::LeadUnanswered { is_silent: true });
        // Only openraft's timer makes a leader stand again whose hand-over has failed.
        node.use_raft_timer(is_only_voter || matches!(step, ElectionStep::LeadUnanswered { .. }));
        let stands = step == ElectionStep::Stand && !node.abstentions().any();
        if stands && !ask_for_pre_votes(&node).await {
            return;
        }
    }
}

/// Waits until Raft has taken the request, so that requests do not pile up while the disk hangs. False if Raft has ended.
async fn ask_for_pre_votes(node: &Node) -> bool {
    node.raft.trigger().elect(true).await.is_ok() && node.raft.with_raft_state(|_| ()).await.is_ok()
}

fn sample(node: &Node) -> ElectionSample {
    let view = node.view();
    let mut live_voters = view.all_voters();
    live_voters.retain(|voter| node.peers.is_live(*voter));
    let contact = if view.leading {
        view.quorum_acked
    } else {
        node.last_leader_contact()
    };
    let is_witness = node.options.witness;
    let stands_before =
        |voter: &&u64| (!node.is_witness(**voter), **voter) > (!is_witness, node.id.0);
    ElectionSample {
        is_witness,
        // Raft reports a vote only when it is synced.
        vote: node.log.position().vote,
        leading: view.leading,
        has_quorum: node.has_quorum(),
        contact_age: contact.map(|at| at.elapsed()),
        live_voters: live_voters.len(),
        rank: u32::try_from(live_voters.iter().filter(stands_before).count()).unwrap_or(0),
        latency: node.latency(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
