//! A leader that is heard by all but cannot do its work steps down (ADR 31).
//!
//! Raft replaces only a leader whose heartbeats stop. Heartbeats are small, and travel on connections that the leader
//! opens. So they outlast a wrong MTU and a blocked port, while no write gets through.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::Leadership;
use crate::health::{BrokenPath, Paths};
use crate::node::{Contact, HealthState, LocalNode, View};

/// Between two looks.
const LOOK: Duration = Duration::from_millis(100);
/// For so long, a node that has stepped down does not stand for election.
const ABSTAIN: Duration = Duration::from_secs(30);
/// It stands earlier if the others elect nobody within this time. A bad leader is better than none.
const LEADERLESS: Duration = Duration::from_secs(5);
/// A leader that has its quorum gives way to a voter that has been better connected for so long. Nodes notice a broken
/// path some seconds apart, and that alone must not move leadership.
const BETTER_CONNECTED: Duration = Duration::from_secs(6);

/// Steps down whenever another node would lead better. Runs as long as the node.
pub async fn step_down_when_stuck(leadership: Arc<Leadership>, paths: Arc<Paths>) {
    let node = &leadership.node;
    #[cfg(feature = "test-support")]
    if crate::test_support::Defect::NeverStepDown.is_in(node.memory.host()) {
        return;
    }
    let mut ticks = interval(LOOK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut outdone_since = None;
    loop {
        ticks.tick().await;
        let view = node.view();
        if !view.leads_quorum(node.id.0) {
            outdone_since = None;
            continue;
        }
        let better = better_connected(node, &view, &paths.broken(&view));
        outdone_since = better.and(outdone_since.or(Some(Instant::now())));
        let state = node.health.borrow().state;
        let successor = match state {
            HealthState::PortBlocked | HealthState::LargePacketsLost => better,
            HealthState::CannotCommit if !are_entries_arriving(node, &view) => better
                .or_else(|| candidates(node, &view).max_by_key(|voter| view.matched.get(voter))),
            _ => better
                .filter(|_| outdone_since.is_some_and(|since| since.elapsed() > BETTER_CONNECTED)),
        };
        if let Some(successor) = successor.filter(|_| can_others_elect(node, &view)) {
            step_down(node, successor).await;
            outdone_since = None;
        }
    }
}

/// Hands leadership over, and stays out of elections for a while. If the successor lacks entries, the hand-over fails.
/// But the heartbeats have stopped by then, so the others elect a leader by themselves.
async fn step_down(node: &LocalNode, successor: u64) {
    let reason = node.health.borrow().reason.clone();
    tracing::warn!(
        successor,
        reason,
        "stepping down, because another node can replicate better"
    );
    metrics::counter!("muster_raft_step_downs_total").increment(1);
    node.change_abstentions(|abstentions| abstentions.stepped_down = true);
    let old_vote = node.log.position().vote;
    if node.raft.trigger().transfer_leader(successor).await.is_ok() {
        let end = Instant::now() + ABSTAIN;
        let leaderless = LEADERLESS + node.latency().for_election();
        while Instant::now() < end && !node.minority.has_lasted(leaderless) {
            // Leadership can come back by a hand-over, even between two looks.
            if node.view().leading && node.log.position().vote != old_vote {
                break;
            }
            sleep(LOOK).await;
        }
    }
    node.change_abstentions(|abstentions| abstentions.stepped_down = false);
}

/// The other voters that could take over. A witness would only hand leadership back.
fn candidates<'a>(node: &'a LocalNode, view: &'a View) -> impl Iterator<Item = u64> + 'a {
    let is_willing = |contact: Contact| !contact.status.draining && !contact.is_rolled_back();
    let voters = view.all_voters().into_iter();
    voters.filter(move |voter| {
        view.is_voter(*voter)
            && !node.is_witness(*voter)
            && node.peers.live_contact(*voter).is_some_and(is_willing)
    })
}

/// The candidate with the fewest broken paths to other voters, if it has fewer than this node.
fn better_connected(node: &LocalNode, view: &View, broken: &[BrokenPath]) -> Option<u64> {
    let voters = view.all_voters();
    let cut_off_from = |voter: u64| {
        let is_broken = |other: &&u64| broken.iter().any(|path| path.connects(voter, **other));
        voters.iter().filter(is_broken).count()
    };
    let best = candidates(node, view).min_by_key(|voter| cut_off_from(*voter))?;
    (cut_off_from(best) < cut_off_from(node.id.0)).then_some(best)
}

/// Whether a quorum gets the entries of this leader, however slowly. Then the followers are slow or catching up, and
/// another leader would do no better.
fn are_entries_arriving(node: &LocalNode, view: &View) -> bool {
    let receives = |contact: Contact| {
        contact.status.last_log > view.committed
            || contact.replication().is_some_and(|told| told.progressing)
    };
    view.is_quorum(|voter| {
        voter == node.id.0 || node.peers.live_contact(voter).is_some_and(receives)
    })
}

fn can_others_elect(node: &LocalNode, view: &View) -> bool {
    view.is_quorum(|voter| {
        node.peers
            .live_contact(voter)
            .is_some_and(|contact| !contact.is_rolled_back())
    })
}
