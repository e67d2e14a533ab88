//! The results, as Markdown.

use anyhow::Result;

use super::site::{DhcpBenchSite, DhcpServerKind, LEASE_SECS};
use super::{Cell, DROP_AFTER, DhcpBenchFlags, DhcpWorkload, RENEWING};
use crate::table::{median, ratios, table};

/// What all tables have in common.
pub fn header(flags: &DhcpBenchFlags, sites: &[DhcpBenchSite]) -> Result<String> {
    let cores = std::thread::available_parallelism()?;
    let names: Vec<&str> = sites.iter().map(|site| site.kind.name()).collect();
    Ok(format!(
        "{}, in turns; {cores} cores for all servers and clients, one disk; clients behind one relay \
         that sends to all servers of a site, each of them in a namespace of its own; a pool of two \
         million addresses, leases of {LEASE_SECS} s; {} rounds, {} s a figure; a message without an \
         answer for {DROP_AFTER:?} is a drop; up to {RENEWING} clients renew. Medians; ratios are of \
         rates, Muster's by the other's, round by round. With slow syncs the other is Kea HA.\n",
        names.join(", "),
        flags.rounds,
        flags.seconds
    ))
}

/// One measurement as a line of progress.
pub fn line(cell: &Cell) -> String {
    let work = match cell.work {
        DhcpWorkload::Acquire => "new clients",
        DhcpWorkload::Renew => "renewals",
    };
    format!(
        "{}, {work}, {} in flight: {:.0}/s, {} drops, {:.0} % busy; {}",
        cell.kind.name(),
        cell.in_flight,
        cell.summary.per_second,
        cell.summary.gave_up,
        cell.busy * 100.0,
        cell.summary.latency
    )
}

/// One workload, by the number of clients in flight.
pub fn section(title: &str, work: DhcpWorkload, flags: &DhcpBenchFlags, cells: &[Cell]) -> String {
    let row = |in_flight: usize, kind: DhcpServerKind| {
        let of = |kind: DhcpServerKind| {
            let same = move |cell: &&Cell| {
                (cell.kind, cell.work, cell.in_flight) == (kind, work, in_flight)
            };
            cells.iter().filter(same)
        };
        let rates = |kind| of(kind).map(|cell| cell.summary.per_second);
        let drops: usize = of(kind).map(|cell| cell.summary.gave_up).sum();
        format!(
            "{in_flight} | {} | {:.0} | {:.1} / {:.1} | {drops} | {:.2} | {}",
            kind.name(),
            median(rates(kind)),
            median(of(kind).map(|cell| cell.summary.latency.p50_ms)),
            median(of(kind).map(|cell| cell.summary.latency.p99_ms)),
            median(of(kind).map(|cell| cell.busy)),
            match kind {
                DhcpServerKind::Muster => ratios([], []),
                DhcpServerKind::SlowDisks => ratios(rates(kind), rates(DhcpServerKind::KeaHa)),
                _ => ratios(rates(DhcpServerKind::Muster), rates(kind)),
            },
        )
    };
    let rows = flags
        .in_flight
        .iter()
        .flat_map(|in_flight| flags.sites.iter().map(|kind| row(*in_flight, *kind)));
    let head =
        "in flight | who | ACKs/s | p50 / p99 ms | drops | processors | Muster's ratio | rounds";
    table(title, head, rows)
}
