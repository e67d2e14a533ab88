//! The names and descriptions of the boot metrics.

use std::sync::OnceLock;
use std::time::Duration;

use metrics::{
    Counter, Histogram, Unit, counter, describe_counter, describe_gauge, describe_histogram, gauge,
    histogram,
};
use muster_storage::model::TimelineStep;

use super::target::MEDIA;

const REQUESTS: &str = "muster_boot_requests_total";
const SECONDS: &str = "muster_boot_request_seconds";
const OCTETS: &str = "muster_boot_sent_bytes_total";
const CONNECTIONS: &str = "muster_boot_connections";
const TFTP_TRANSFERS: &str = "muster_tftp_transfers_total";
const TFTP_ACTIVE: &str = "muster_tftp_transfers_active";
const TFTP_OCTETS: &str = "muster_tftp_sent_bytes_total";
const STEPS: &str = "muster_boot_steps_total";
const FACTS_DROPPED: &str = "muster_boot_facts_dropped_total";

/// Describes the metrics.
pub fn describe() {
    describe_counter!(REQUESTS, "HTTP boot requests by kind of path and status");
    describe_histogram!(
        SECONDS,
        Unit::Seconds,
        "Time until an HTTP boot response began"
    );
    describe_counter!(
        OCTETS,
        Unit::Bytes,
        "Bytes sent in the bodies of HTTP boot responses"
    );
    describe_gauge!(CONNECTIONS, "Open HTTP boot connections");
    describe_counter!(
        TFTP_TRANSFERS,
        "TFTP requests by result: read (sent completely), cut, not_found, denied (a write, or a wrong mode), busy \
         (too many transfers), failed; packets that are not requests are neither answered nor counted"
    );
    describe_gauge!(TFTP_ACTIVE, "Running TFTP transfers");
    describe_counter!(
        STEPS,
        "Steps of booting machines that this node saw, by step: offered, bound, loader, script, kernel, initrd, file, reported"
    );
    describe_counter!(
        FACTS_DROPPED,
        "Entries for machines' timelines that were dropped because too many were waiting, or that may not \
         have been written"
    );
    describe_counter!(TFTP_OCTETS, Unit::Bytes, "Bytes handed to TFTP transfers");
}

/// Counts an HTTP response that has begun.
pub(crate) fn answered(kind: &'static str, status: u16, after: Duration) {
    /// Packages come by the thousand, so their series are looked up only once.
    static PACKAGES: OnceLock<(Counter, Histogram)> = OnceLock::new();
    let series = || {
        let requests = counter!(REQUESTS, "path" => kind, "status" => status.to_string());
        (requests, histogram!(SECONDS, "path" => kind))
    };
    let (requests, seconds) = match (kind, status) {
        (MEDIA, 200) => PACKAGES.get_or_init(series),
        _ => &series(),
    };
    requests.increment(1);
    seconds.record(after.as_secs_f64());
}

/// Counts bytes of a body that were sent.
pub(crate) fn sent(octets: u64) {
    counter!(OCTETS).increment(octets);
}

/// Sets the number of open connections.
pub(crate) fn connections(open: usize) {
    gauge!(CONNECTIONS).set(count(open));
}

/// Counts a TFTP transfer that ended or was refused.
pub(crate) fn transferred(result: &'static str, octets: u64) {
    counter!(TFTP_TRANSFERS, "result" => result).increment(1);
    counter!(TFTP_OCTETS).increment(octets);
}

/// Sets the number of running TFTP transfers.
pub(crate) fn transfers(active: usize) {
    gauge!(TFTP_ACTIVE).set(count(active));
}

/// Counts a step of a boot.
pub(crate) fn step(step: &TimelineStep) {
    counter!(STEPS, "step" => step.label()).increment(1);
}

/// Counts facts that were dropped, or that may not have been written.
pub(crate) fn facts_dropped(count: usize) {
    counter!(FACTS_DROPPED).increment(count as u64);
}

/// Exact for any count of open sockets.
fn count(number: usize) -> f64 {
    f64::from(u32::try_from(number).unwrap_or(u32::MAX))
}
