//! The leader's housekeeping: the writes that nobody requests, but that become due with time or when all members have
//! caught up.

pub mod claims;

use std::time::Duration;

use muster_raft::{Cluster, VouchedByAll};
use muster_storage::command::{DiscoveryCommand, JobCommand};
use muster_storage::{Command, NodeId, State, Timestamp};
use tokio_util::sync::CancellationToken;

/// Time between two checks.
const TICK: Duration = Duration::from_secs(1);

/// After an outage, no step times out for so long. Agents pause for up to 25 s between their calls.
const STEADY: Duration = Duration::from_secs(45);

/// Stalled boots that are reported at a time: an outage may have stalled a whole hall.
const STALLED_MAX: usize = 64;

/// What the leader knows in addition to the state.
#[derive(Clone, Debug)]
pub struct LeaderView {
    /// The cluster's time.
    pub now: Timestamp,
    /// The correct time, if the members' clocks agree that the cluster's time is behind.
    pub behind: Option<Timestamp>,
    /// What all members, learners included, have confirmed about released addresses.
    pub vouched_by_all: VouchedByAll,
    /// Whether the versions of all members are known for certain.
    pub binaries_sure: bool,
    /// Whether this node has led a quorum for long enough that all agents have got through.
    pub is_steady: bool,
}

impl LeaderView {
    /// Only the time, and nothing about the members.
    pub fn at(now: Timestamp) -> Self {
        Self {
            now,
            behind: None,
            vouched_by_all: VouchedByAll::default(),
            binaries_sure: false,
            is_steady: false,
        }
    }
}

/// The commands that are due now. `leader` is this node.
pub fn plan(state: &State, leader: NodeId, view: LeaderView) -> Vec<Command> {
    let now = view.now;
    let correct = view.behind.map(|to| Command::CorrectTime { to });
    let expire = state.has_expired(now).then_some(Command::Expire);
    let reclaim = view.vouched_by_all.reclaim(state);
    let stalled = state.stalled_boots(now).take(STALLED_MAX);
    let stalled = stalled.map(|machine| Command::BootStalled {
        machine,
        node: leader,
    });
    let due = state
        .raise_due()
        .filter(|due| view.binaries_sure && *due <= now);
    let raise = due.map(|_| Command::RaiseSchema {
        to: state.common_schema(),
    });
    let leases = correct.into_iter().chain(expire).chain(reclaim);
    let unseen = state
        .has_unseen(now)
        .then(|| DiscoveryCommand::Expire.into());
    let jobs = (view.is_steady && state.has_jobs_to_tidy(now)).then(|| JobCommand::Tidy.into());
    leases
        .chain(stalled)
        .chain(unseen)
        .chain(jobs)
        .chain(raise)
        .collect()
}

fn of_claims(cluster: &Cluster, led: Duration) -> Vec<Command> {
    let (node, now) = (cluster.node_id(), cluster.now());
    let mut commands = cluster.read(|state| claims::expiries(state, node, now, led.as_secs()));
    if let Ok(keyring) = cluster.keyring() {
        commands.extend(cluster.read(|state| claims::encryptions(state, &keyring)));
    }
    commands
}

/// Proposes the commands of [`plan`] and of [`claims`] every second, while this node leads.
pub async fn run(cluster: Cluster, shutdown: CancellationToken) {
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut led_since = tokio::time::Instant::now();
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            _ = ticks.tick() => {}
        }
        if !(cluster.is_leader() && cluster.has_quorum()) {
            led_since = tokio::time::Instant::now();
            continue;
        }
        let view = LeaderView {
            now: cluster.now(),
            behind: cluster.time_behind(),
            vouched_by_all: cluster.vouched_by_all(),
            binaries_sure: cluster.binaries_unsure().is_none(),
            is_steady: led_since.elapsed() >= STEADY,
        };
        let mut commands = cluster.read(|state| plan(state, cluster.node_id(), view));
        commands.extend(of_claims(&cluster, led_since.elapsed()));
        for command in commands {
            let proposal = cluster.own_proposal(command);
            if let Err(problem) = cluster.propose(proposal).await {
                // The leader tries again in a second.
                tracing::debug!(error = %problem, "housekeeping is delayed");
            }
        }
    }
}
