//! Logs changes of leases, and counts installs, jobs and alerts. Each change is logged or counted by only one node:
//! the one that proposed it.

use std::sync::Arc;

use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use muster_storage::event::{ChangeAction, Subject};
use muster_storage::model::{
    Alert, AlertKind, Install, InstallPhase, JobPhase, JobStatus, Lease, NodeId,
};
use muster_storage::{State, StateChange};
use tokio_util::sync::CancellationToken;

const INSTALLS: &str = "muster_installs_total";
const JOBS: &str = "muster_jobs_total";
const ALERTS: &str = "muster_alerts_total";

/// How an install ends.
const OUTCOMES: [InstallPhase; 4] = [
    InstallPhase::Installed,
    InstallPhase::Failed,
    InstallPhase::Cancelled,
    InstallPhase::Unconfirmed,
];

/// How a job ends.
const JOB_OUTCOMES: [JobPhase; 3] = [JobPhase::Done, JobPhase::Failed, JobPhase::Cancelled];

/// Describes the metrics, and starts each at 0. If a counter first appeared with 1, Prometheus would not see an
/// increase.
pub fn describe() {
    describe_counter!(
        INSTALLS,
        "Requests to install a machine that ended, by outcome: installed, failed, cancelled, unconfirmed; each counted on one node"
    );
    describe_counter!(
        JOBS,
        "Jobs that ended, by outcome: done, failed, cancelled; each counted on one node"
    );
    describe_counter!(
        ALERTS,
        "Troubles that this node told people of by an event `alert`, by trouble: foreign_server, address_in_use, minority, install_failed, boot_stalled, artifact_damaged, node_copied, power_failed, job_paused, wrong_host, claim_expiring, hardware_fault, address_declined, release_failed"
    );
    for outcome in OUTCOMES {
        counter!(INSTALLS, "outcome" => outcome.to_string()).increment(0);
    }
    for outcome in JOB_OUTCOMES {
        counter!(JOBS, "outcome" => outcome.to_string()).increment(0);
    }
    for trouble in AlertKind::LABELS {
        counter!(ALERTS, "trouble" => trouble).increment(0);
    }
}

/// Follows all changes, until `stop`.
pub async fn run(cluster: Cluster, stop: CancellationToken) {
    let own = cluster.actor().0;
    let from_now = || {
        let now = cluster.read(State::revision);
        cluster.follow(now).gathering_leases()
    };
    let mut follow = from_now();
    while let Some(next) = stop.run_until_cancelled(follow.next()).await {
        match next {
            Ok(changes) => note(&cluster, &own, &changes),
            Err(gone) => {
                // The skipped changes are not logged. The leases themselves are not affected.
                tracing::warn!(error = %gone, "changes came faster than they could be logged");
                follow = from_now();
            }
        }
    }
    note(&cluster, &own, &follow.waiting().unwrap_or_default());
}

fn note(cluster: &Cluster, own: &str, changes: &[Arc<StateChange>]) {
    let leads = cluster.is_leader();
    for change in changes {
        let ours = is_ours(&change.actor.0, own, leads);
        match &change.subject {
            Subject::Lease(lease) if ours => write(cluster, change, lease),
            Subject::Install(install) if ours => count_install(install),
            Subject::Alert(alert) if alert.node == cluster.node_id() => count_alert(alert),
            // The rules raise some alerts themselves, without a node.
            Subject::Alert(alert) if ours && alert.node == NodeId::default() => count_alert(alert),
            Subject::Job(status) if ours && change.action == ChangeAction::Updated => {
                count_job(status)
            }
            _ => {}
        }
    }
}

fn count_install(install: &Install) {
    if !install.is_active() {
        counter!(INSTALLS, "outcome" => install.phase.to_string()).increment(1);
    }
}

fn count_job(status: &JobStatus) {
    if !status.phase.is_open() {
        counter!(JOBS, "outcome" => status.phase.to_string()).increment(1);
    }
}

fn count_alert(alert: &Alert) {
    counter!(ALERTS, "trouble" => alert.trouble.label()).increment(1);
}

/// Whether this node logs a change: it does if it proposed the change, or if it leads and a person made it.
fn is_ours(actor: &str, own: &str, leads: bool) -> bool {
    actor == own || (leads && !actor.starts_with("node:"))
}

fn write(cluster: &Cluster, change: &StateChange, lease: &Lease) {
    let (machine, node) = cluster.read(|state| {
        let machine = lease.machine.and_then(|uuid| state.machine_with_uuid(uuid));
        let node = state.member(lease.node);
        (
            machine.map(|machine| machine.name.clone()),
            node.map(|node| node.name.clone()),
        )
    });
    tracing::info!(
        target: "muster::leases",
        revision = change.revision.0,
        address = %lease.address,
        subnet = lease.subnet.as_str(),
        client = %lease.client,
        mac = lease.mac.map(tracing::field::display),
        machine,
        node,
        rule = %lease.rule,
        until = %lease.promised_until,
        actor = change.actor.0,
        "lease {}",
        change.action.of_lease(lease),
    );
}

#[cfg(test)]
mod tests {
    use super::is_ours;

    #[test]
    fn each_change_is_written_down_by_one_node() {
        let cases = [
            ("node:n1", false, true),
            ("node:n1", true, true),
            ("node:n2", false, false),
            ("node:n2", true, false),
            ("admin", true, true),
            ("admin", false, false),
        ];
        for (actor, leads, ours) in cases {
            assert_eq!(is_ours(actor, "node:n1", leads), ours, "{actor} {leads}");
        }
    }
}
