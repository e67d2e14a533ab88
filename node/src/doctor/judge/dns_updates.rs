//! What keeps the names of a zone out of the site's own DNS server.

use super::cluster::MANY;
use super::{Finding, Severity, found};
use crate::dns_update::status::{Cause, PublishFailure, Unpublished, ZoneStatus};

const CHECK: &str = "dns-updates";

/// A longer delay is reported, although the server answers.
const DELAY_SECS_MAX: u64 = 60;

/// What it means that a zone is not transferred.
const WITHOUT_TRANSFER: &str = "updates work, but the records of names that ended during a pause or before a change of the leader stay, also after `publish: withdraw`";

/// The findings about one zone that publishes.
pub fn findings(status: &ZoneStatus) -> Vec<Finding> {
    let mut findings = Vec::new();
    match &status.failure {
        Some(failure) => findings.push(failed(status, failure)),
        None if status.delay_secs > DELAY_SECS_MAX => findings.push(delayed(status)),
        None => {}
    }
    findings.extend(status.conflicts.iter().take(MANY).map(conflict));
    let refusals = status.refused.iter().take(MANY);
    findings.extend(refusals.map(|names| refused(&status.server, names)));
    findings.extend(status.unknown.iter().take(MANY).map(unknown));
    findings.extend(status.without_zone.iter().take(MANY).map(without_zone));
    let untransferred = status.without_transfer.iter().take(MANY);
    findings.extend(untransferred.map(|apex| without_transfer(apex)));
    let broken = status.broken_transfers.iter().take(MANY);
    findings.extend(broken.map(|apex| broken_transfer(apex)));
    let about_zone = |finding: Finding| Finding {
        finding: format!("zone `{}`: {}", status.zone, finding.finding),
        ..finding.about("zone", &status.zone)
    };
    findings.into_iter().map(about_zone).collect()
}

fn failed(status: &ZoneStatus, failure: &PublishFailure) -> Finding {
    let PublishFailure { server, why, .. } = failure;
    let (what, next) = match failure.cause {
        Cause::NoUpdates => (
            "takes no updates",
            "if it is a secondary, start the primary; otherwise allow the key to update the zone, or correct `update_servers`",
        ),
        Cause::Key => (
            "does not accept the key",
            "compare `tsig_key`, `tsig_algorithm` and `tsig_secret` with the server's key, and the clocks of both hosts",
        ),
        Cause::Connection => (
            "cannot be reached",
            "start the server, let all nodes reach it by TCP, or correct `update_servers`",
        ),
    };
    let meaning = match status.waiting {
        0 => "no change waits yet, but none can be published".to_owned(),
        _ => format!(
            "its records are up to {} s out of date; Muster catches up by itself",
            status.delay_secs
        ),
    };
    found(
        Severity::Error,
        CHECK,
        format!("DNS server {server} {what}: {why}"),
        &meaning,
        next,
    )
}

fn delayed(status: &ZoneStatus) -> Finding {
    found(
        Severity::Warning,
        CHECK,
        format!(
            "{} names and addresses wait to be published, the oldest for {} s",
            status.waiting, status.delay_secs
        ),
        "the site's DNS server has old records for them",
        "wait, if publishing has just begun; otherwise look at the load and the disk of the server",
    )
}

fn conflict(names: &Unpublished) -> Finding {
    found(
        Severity::Warning,
        CHECK,
        format!(
            "{} has records that Muster did not make for {}",
            names.domain,
            listed(names)
        ),
        "Muster leaves those alone, so the site's DNS server answers differently from the nodes",
        "if dhcpd or Kea has made them, run `muster zones adopt ZONE --dry-run`; if they are outdated, delete them on the server, with their DHCID records and `_muster` markers; or rename the hosts",
    )
}

fn unknown(names: &Unpublished) -> Finding {
    found(
        Severity::Note,
        CHECK,
        format!(
            "{} has names of another DHCP server that Muster does not know: {}",
            names.domain,
            listed(names)
        ),
        "they stay as they are, also when their addresses go to other clients",
        "Muster adopts each when its client next asks with that name, or a reservation gets it; delete the others on the server",
    )
}

fn refused(server: &str, names: &Unpublished) -> Finding {
    let code = names.code.as_deref().unwrap_or_default();
    let mut next = "read the server's log; the key must be allowed to change A, AAAA, PTR, TXT and DHCID records in that zone".to_owned();
    if names.examples.iter().any(|name| name.contains('_')) {
        next.push_str("; BIND also refuses a name with an underscore, so rename that host, or set `check-names warn;`");
    }
    if names.is_reverse {
        next.push_str("; BIND also refuses a PTR record to a name with an underscore, unless that zone has `check-names warn;`");
    }
    found(
        Severity::Warning,
        CHECK,
        format!(
            "DNS server {server} answers {code} to updates of {} for {}",
            names.domain,
            listed(names)
        ),
        "their records are missing or outdated",
        &next,
    )
}

/// Many sites have no reverse zone for some of their networks, and miss nothing.
fn without_zone(names: &Unpublished) -> Finding {
    let (severity, next) = match names.is_reverse {
        true => (
            Severity::Note,
            "create the reverse zone on the server and allow the key there, or set `publish: forward`",
        ),
        false => (
            Severity::Error,
            "create the zone on the server, or correct `update_servers`",
        ),
    };
    found(
        severity,
        CHECK,
        format!("the DNS server has no zone for {}", names.domain),
        &format!("nothing is published for {}", listed(names)),
        next,
    )
}

fn without_transfer(apex: &str) -> Finding {
    found(
        Severity::Warning,
        CHECK,
        format!("the DNS server does not transfer {apex} to Muster"),
        WITHOUT_TRANSFER,
        "allow the key to transfer the zone: `allow-transfer` in BIND, `action: transfer` in Knot, `TSIG-ALLOW-AXFR` in PowerDNS",
    )
}

fn broken_transfer(apex: &str) -> Finding {
    found(
        Severity::Warning,
        CHECK,
        format!("the transfer of {apex} from the DNS server breaks off"),
        WITHOUT_TRANSFER,
        "read the server's log, and look for a firewall between it and the leader that cuts off zone transfers",
    )
}

fn listed(names: &Unpublished) -> String {
    let shown = names.examples.join(", ");
    match names.count.saturating_sub(names.examples.len()) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
