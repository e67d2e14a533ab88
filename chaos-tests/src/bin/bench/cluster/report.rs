//! The results, as Markdown.

use super::failover::Gaps;
use super::load::Measured;
use super::{CHANNELS, Cell, ClusterBenchFlags, ClusterWorkload, VALUE_BYTES};
use crate::table::{median, ratios, table};

/// What all tables have in common.
pub fn header(flags: &ClusterBenchFlags) -> String {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    format!(
        "Three nodes each on loopback, {cores} cores for all nodes and clients, one disk, values of \
         {VALUE_BYTES} octets, synced by a quorum, TLS with certificates; {} rounds in turns, {} s a \
         figure; gRPC clients share {CHANNELS} connections, REST clients (HTTP/1.1) have one each. \
         Medians; the ratios are Muster's rate by etcd's, round by round.\n",
        flags.rounds, flags.seconds
    )
}

/// One measurement as a line of progress.
pub fn line(work: ClusterWorkload, measured: &Measured) -> String {
    let work = match work {
        ClusterWorkload::PeerWrites => "Muster, writes over the peers' gRPC",
        ClusterWorkload::RestWrites => "Muster, writes over REST",
        ClusterWorkload::RestReads => "Muster, reads over REST",
        ClusterWorkload::EtcdWrites => "etcd, writes",
        ClusterWorkload::EtcdReads => "etcd, reads",
    };
    let mut line = format!(
        "{work}: {:.0}/s, p50 {:.1} ms, p99 {:.1} ms",
        measured.rate(),
        measured.percentile(50),
        measured.percentile(99)
    );
    if let Some(failure) = &measured.failure {
        line += &format!("; {} failed: {failure}", measured.failed);
    }
    line
}

/// Rates and latencies of one kind of work beside etcd's.
pub fn throughput(
    title: &str,
    clients: &[usize],
    cells: &[Cell],
    ours: ClusterWorkload,
    theirs: ClusterWorkload,
) -> String {
    let rows = clients.iter().map(|&count| {
        let of = |work: ClusterWorkload| {
            let same = move |cell: &&Cell| cell.work == work && cell.clients == count;
            cells.iter().filter(same).map(|cell| &cell.measured)
        };
        let ratios = ratios(of(ours).map(Measured::rate), of(theirs).map(Measured::rate));
        format!(
            "{count} | {} | {} | {ratios}",
            columns(of(ours)),
            columns(of(theirs))
        )
    });
    let head = "clients | Muster /s | p50 / p99 ms | etcd /s | p50 / p99 ms | ratio | rounds";
    let text = table(title, head, rows);
    let shown = cells
        .iter()
        .filter(|cell| cell.work == ours || cell.work == theirs);
    match shown.map(|cell| cell.measured.failed).sum() {
        0_usize => text,
        failed => format!("{text}\n{failed} calls failed and are not counted.\n"),
    }
}

fn columns<'a>(all: impl Iterator<Item = &'a Measured> + Clone) -> String {
    let [p50, p99] = [50, 99].map(|percent| median(all.clone().map(|one| one.percentile(percent))));
    match median(all.map(Measured::rate)) {
        rate if rate.is_nan() => "– | –".to_owned(),
        rate => format!("{rate:.0} | {p50:.1} / {p99:.1}"),
    }
}

/// How long nothing could be written after a leader was killed.
pub fn failover(all: &[Gaps]) -> String {
    let rows = all.iter().filter_map(|Gaps { name, gaps }| {
        let (least, most) = (
            gaps.iter().min()?.as_millis(),
            gaps.iter().max()?.as_millis(),
        );
        let median = median(gaps.iter().map(|gap| gap.as_secs_f64() * 1e3));
        Some(format!(
            "{name} | {} | {median:.0} | {least} | {most}",
            gaps.len()
        ))
    });
    let head = "a follower stands | kills | median ms | least | most";
    table("First write after the leader's SIGKILL", head, rows)
}
