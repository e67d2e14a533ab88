//! When a node stands for election, and when a leader without a quorum lets the others elect (ADR 38).
//!
//! openraft's own timers are fixed at the start, so they are either too short for slow disks or too long for fast ones.
//! This timer takes their place. It decides only about liveness: in Raft, any node may stand at any time.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval};

use crate::latency::Latency;
use crate::node::LocalNode;
use crate::options::Timing;
use crate::types::Vote;

/// The timer counts ticks, so time in which this node did not run is held against nobody.
pub const TICK: Duration = Duration::from_millis(50);
/// Each voter stands this much later than the one with the next higher id. Within a term the higher id wins, so a later
/// candidate does not depose an earlier one.
const STAGGER: Duration = Duration::from_millis(100);
/// Between two pre-votes.
const RETRY: Duration = Duration::from_millis(200);
/// Each failed round makes the next one longer by a lease, up to this many leases.
const ROUND_LEASES_MAX: u32 = 6;

/// What the timer knows of its node at one tick.
#[derive(Clone, Copy, Debug, Default)]
pub struct ElectionSample {
    /// The last vote of this node.
    pub vote: Option<Vote>,
    /// Whether this node is the leader.
    pub leading: bool,
    /// Whether it has a leader that a quorum follows.
    pub has_quorum: bool,
    /// How long ago the leader was heard. At the leader: how long ago a quorum answered.
    pub contact_age: Option<Duration>,
    /// How many voters are live.
    pub live_voters: usize,
    /// The live voters that stand before this node.
    pub rank: u32,
    /// Whether this node is a witness.
    pub is_witness: bool,
    /// How slow the disks and links are.
    pub latency: Latency,
}

/// What a node does after a tick of its timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionStep {
    /// Do nothing.
    Wait,
    /// Ask for pre-votes.
    Stand,
    /// This node leads, but no quorum answers. Its heartbeats keep the followers that still get them from voting. So it
    /// takes turns between being silent and trying again.
    LeadUnanswered {
        /// Whether it holds its heartbeats back now.
        is_silent: bool,
    },
}

/// Decides when a node starts an election.
#[derive(Default)]
pub struct ElectionTimer {
    timing: Timing,
    previous: ElectionSample,
    since_vote: Duration,
    since_contact: Duration,
    since_pre_vote: Duration,
    /// The terms that have begun since there was a quorum.
    rounds: u32,
}

impl ElectionTimer {
    /// Lets one tick pass.
    pub fn tick(&mut self, sample: ElectionSample) -> ElectionStep {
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
pub async fn time_elections(node: Arc<LocalNode>) {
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
async fn ask_for_pre_votes(node: &LocalNode) -> bool {
    node.raft.trigger().elect(true).await.is_ok() && node.raft.with_raft_state(|_| ()).await.is_ok()
}

fn sample(node: &LocalNode) -> ElectionSample {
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
