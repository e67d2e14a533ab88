//! What keeps the journal from being stored or sent.

use muster_storage::journal::Receiver;
use muster_storage::model::ObjectKind;
use muster_storage::state::TAIL_OCTETS_MAX;

use super::super::access::Access;
use super::cluster::MANY;
use super::{Finding, Severity, found};

/// No burst of writes makes a tail so long while files can be written.
const TAIL_WARNING: usize = TAIL_OCTETS_MAX / 4;

/// Streams that drop their oldest entries stay just below the limit.
const TAIL_ERROR: usize = TAIL_OCTETS_MAX / 4 * 3;

/// All findings about the journal and its receivers.
pub fn findings(access: &Access) -> Vec<Finding> {
    let mut findings = files(access);
    findings.extend(tail(access.tail_octets));
    findings.extend(respite(access));
    findings.extend(too_short(access));
    findings.extend(
        access
            .failing
            .iter()
            .take(MANY)
            .map(|(to, why)| delivery(to, why)),
    );
    findings
}

fn tail(octets: usize) -> Option<Finding> {
    let severity = match octets {
        TAIL_ERROR.. => Severity::Error,
        TAIL_WARNING.. => Severity::Warning,
        _ => return None,
    };
    Some(found(
        severity,
        "journal",
        format!("{} MiB of the journal are not in files yet", octets >> 20),
        &format!(
            "at {} MiB users can change nothing more, or the history of leases loses entries",
            TAIL_OCTETS_MAX >> 20
        ),
        "make room on the disks of the nodes; the log of the leader says why it cannot write the files",
    ))
}

fn respite(access: &Access) -> Option<Finding> {
    Some(found(
        Severity::Warning,
        "journal",
        format!(
            "old parts of the journal will be deleted at {}",
            access.respite_ends?
        ),
        "the cluster's time has jumped ahead, by wrong clocks or by a restore, so they look too old",
        "to keep them, raise `journal.audit_days` and `journal.lease_days` in the settings",
    ))
}

/// A quiet site may have no entries of its oldest days, so only a record of less than half the time counts.
fn too_short(access: &Access) -> Option<Finding> {
    let days = access.now.secs_since(access.trimmed_to?) / 86_400;
    let wanted = access.settings.journal.audit_days;
    (days < u64::from(wanted / 2)).then(|| {
        found(
            Severity::Note,
            "journal",
            format!("the audit log goes back {days} days, not {wanted}"),
            "older entries were deleted, because the limits under `journal` in the settings were or are too low for them",
            "see who writes so much with `muster audit list`, or raise `journal.audit_entries` and `journal.audit_bytes`",
        )
    })
}

fn files(access: &Access) -> Vec<Finding> {
    let lost = (access.lost_files > 0).then(|| {
        found(
            Severity::Error,
            "journal",
            format!("no live node has {} of the journal's files", access.lost_files),
            "a part of the audit log or of the history of leases cannot be read, and new backups lack it",
            "bring back the nodes that are down, and keep your older backups; `muster audit verify` says what is missing",
        )
    });
    let missing = access.missing_files.iter().map(|(node, count)| Finding {
        node: Some(node.clone()),
        ..found(
            Severity::Note,
            "journal",
            format!("the node lacks {count} of the journal's files"),
            "it reads them from other nodes until it has fetched them",
            "wait; if this does not change, check the disk of this node",
        )
    });
    lost.into_iter().chain(missing).collect()
}

fn delivery(receiver: &Receiver, why: &str) -> Finding {
    let meaning =
        "the cluster keeps trying, and sends what was missed as long as the journal has it";
    match receiver {
        Receiver::Syslog => found(
            Severity::Warning,
            "syslog",
            format!("the audit log does not reach the syslog server: {why}"),
            meaning,
            "check `syslog` in `muster settings get cluster`, and that all nodes reach the server",
        ),
        Receiver::Webhook(key) => found(
            Severity::Warning,
            "webhooks",
            format!("webhook `{key}` fails: {why}"),
            meaning,
            format!("check `muster webhooks get {key}`, and that all nodes reach the receiver"),
        )
        .about(ObjectKind::Webhook.singular(), key),
    }
}
