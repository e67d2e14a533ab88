//! The alerts of the last day, and which of them tell of something that is still wrong.

use muster_site::view;
use muster_storage::event::{StateChange, Subject};
use muster_storage::model::{AlertKind, LeaseState};
use muster_storage::{State, Timestamp};
use serde_json::Value;

use super::facts::Alert;

/// Older alerts are not reported.
const REPORTED_SECS: u64 = 24 * 3600;

/// For so long an alert counts if nothing can tell whether its trouble is over.
const PRESENT_SECS: u64 = 3600;

/// The last alerts, newest first.
pub(super) fn last(state: &State, now: Timestamp, most: usize) -> Vec<Alert> {
    let kept = state.events_after(state.history_start());
    let alerts = kept.into_iter().flatten().filter_map(|change| {
        let Subject::Alert(alert) = &change.subject else {
            return None;
        };
        if let AlertKind::ForeignServer { subnet, server, .. } = &alert.trouble
            && state
                .subnet(subnet)
                .is_some_and(|subnet| crate::dhcp::foreign::is_expected(subnet, *server))
        {
            return None;
        }
        // These have findings of their own for as long as they last.
        if matches!(
            alert.trouble,
            AlertKind::ClaimExpiring { .. }
                | AlertKind::HardwareFault { .. }
                | AlertKind::ReleaseFailed { .. }
        ) {
            return None;
        }
        let age_secs = now.secs_since(change.at);
        (age_secs < REPORTED_SECS).then(|| Alert {
            at: change.at.to_string(),
            kind: alert.trouble.label().to_owned(),
            about: about(&subject(state, change, &alert.trouble)),
            present: present(state, &alert.trouble, age_secs),
            object: object(state, &alert.trouble),
            advice: advice(&alert.trouble),
        })
    });
    let mut alerts: Vec<Alert> = alerts.collect();
    alerts.reverse();
    // A rack that does not boot must not push out what no other finding tells.
    let (mut advised, mut others) = (0, 0);
    alerts.retain(|alert| {
        let count = if alert.advice.is_some() {
            &mut advised
        } else {
            &mut others
        };
        *count += 1;
        *count <= most
    });
    alerts
}

/// What an alert means, and what to do. None if the state of a machine or a job shows whether the trouble lasts.
fn advice(trouble: &AlertKind) -> Option<(&'static str, &'static str)> {
    Some(match trouble {
        AlertKind::ForeignServer { .. } => (
            "a client accepted the offer of a DHCP server that is not a node of this cluster",
            "if that server should stay, set `mode: proxy` in the subnet, or add it to foreign_servers; otherwise find \
                 it by its MAC on the switches and stop it",
        ),
        AlertKind::AddressInUse { .. } => (
            "a device uses an address that no node gave it; the address is quarantined",
            "find the device, and give it a reservation or an address outside the pools",
        ),
        AlertKind::AddressDeclined { .. } => (
            "a DHCPv6 client has found its address in use; it gets no other one, because the address follows from its MAC",
            "look for a second NIC with that MAC, or a host that was given the address by hand",
        ),
        AlertKind::Minority { .. } => (
            "the node had no quorum; until it had one again, it gave no new leases and wrote nothing",
            "find out what was wrong with the network or the other nodes at that time",
        ),
        AlertKind::ArtifactDamaged { .. } => (
            "the node moved the file aside and fetched it again",
            "check the disk of that node: a file does not change by itself",
        ),
        AlertKind::WrongHost { .. } => (
            "the agent of a machine was started on another host, by a pasted command or a copied disk; it was refused",
            "enroll that host under its own name; if it is the machine, run `muster machines enroll NAME` again",
        ),
        AlertKind::NodeCopied { .. } => (
            "a copy of the node's data directory was started on a second host, as happens with a cloned VM; the \
                 copy was refused",
            "stop Muster on the host of the copy, and empty its data directory; it has the keys of the cluster",
        ),
        AlertKind::InstallFailed { .. }
        | AlertKind::BootStalled { .. }
        | AlertKind::PowerFailed { .. }
        | AlertKind::ClaimExpiring { .. }
        | AlertKind::HardwareFault { .. }
        | AlertKind::ReleaseFailed { .. }
        | AlertKind::JobPaused { .. } => return None,
    })
}

/// An alert as its event has it, but with the installer's own reason. Who may run the doctor may read all reports.
fn subject(state: &State, change: &StateChange, trouble: &AlertKind) -> Value {
    let mut shown = view::subject(state, &change.subject, change.revision, change.at);
    if let AlertKind::InstallFailed { machine, .. } = trouble
        && let Some(reason) = view::reported_reason(state, *machine, change.at)
        && let Some(why) = shown.get_mut("why")
    {
        *why = reason.into();
    }
    shown
}

/// What is still wrong, in a short line.
fn present(state: &State, trouble: &AlertKind, age_secs: u64) -> Option<String> {
    let lately = |line: String| (age_secs < PRESENT_SECS).then_some(line);
    match trouble {
        AlertKind::AddressInUse {
            subnet, address, ..
        } => {
            let lease = &state.lease(*address)?.object;
            let is_kept_back = lease.state == LeaseState::Declined && !lease.free;
            is_kept_back.then(|| format!("unknown devices use addresses of subnet `{subnet}`"))
        }
        AlertKind::AddressDeclined { subnet, .. } => {
            lately(format!("two hosts use one address in subnet6 `{subnet}`"))
        }
        AlertKind::ArtifactDamaged { .. } => {
            lately("files were damaged on the disk of a node".to_owned())
        }
        AlertKind::NodeCopied { member, .. } => {
            lately(format!("a copy of node `{member}` was started"))
        }
        AlertKind::WrongHost { .. } => lately("an agent was started on the wrong host".to_owned()),
        // This alert is raised when the node has a quorum again.
        AlertKind::Minority { .. } => None,
        // While these last, they have another finding, or show in the state of their machine.
        AlertKind::ForeignServer { .. }
        | AlertKind::InstallFailed { .. }
        | AlertKind::BootStalled { .. }
        | AlertKind::PowerFailed { .. }
        | AlertKind::ClaimExpiring { .. }
        | AlertKind::HardwareFault { .. }
        | AlertKind::ReleaseFailed { .. }
        | AlertKind::JobPaused { .. } => None,
    }
}

/// The kind and the key of what an alert is about.
fn object(state: &State, trouble: &AlertKind) -> Option<(String, String)> {
    match trouble {
        AlertKind::ForeignServer { subnet, .. } | AlertKind::AddressInUse { subnet, .. } => {
            Some(("subnet".to_owned(), subnet.clone()))
        }
        AlertKind::InstallFailed { machine, .. }
        | AlertKind::BootStalled { machine, .. }
        | AlertKind::PowerFailed { machine, .. }
        | AlertKind::ClaimExpiring { machine, .. }
        | AlertKind::HardwareFault { machine, .. }
        | AlertKind::ReleaseFailed { machine, .. }
        | AlertKind::WrongHost { machine, .. } => {
            let machine = state.machine_with_uuid(*machine)?;
            Some(("machine".to_owned(), machine.name.clone()))
        }
        AlertKind::AddressDeclined { subnet, .. } => Some(("subnet6".to_owned(), subnet.clone())),
        AlertKind::JobPaused { job, .. } => Some(("job".to_owned(), job.to_string())),
        AlertKind::Minority { .. }
        | AlertKind::ArtifactDamaged { .. }
        | AlertKind::NodeCopied { .. } => None,
    }
}

/// What an event is about, as a list of `name value`, or its machine and the reason.
fn about(subject: &Value) -> String {
    if let (Some(machine), Some(bootenv)) =
        (subject["machine"].as_str(), subject["bootenv"].as_str())
    {
        let why = subject["why"].as_str().map(|why| format!(": {why}"));
        return format!(
            "machine {machine}, bootenv {bootenv}{}",
            why.unwrap_or_default()
        );
    }
    let fields = subject.as_object();
    let fields = fields.into_iter().flatten().filter(|(_, it)| !it.is_null());
    let said = fields.map(|(name, value)| match value {
        Value::String(text) => format!("{name} {text}"),
        other => format!("{name} {other}"),
    });
    said.collect::<Vec<_>>().join(", ")
}
