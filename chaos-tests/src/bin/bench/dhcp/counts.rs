//! What each lease costs all servers of a site together. Counting takes time, so it has measurements of its own.

use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::site::DhcpBenchSite;
use super::{DhcpBenchFlags, DhcpWorkload, ask};
use crate::table::table;

/// The events of `perf`, each with its column and the factor for the unit of that column.
const EVENTS: [(&str, &str, f64); 4] = [
    ("task-clock", "processor µs", 1000.0),
    ("raw_syscalls:sys_enter", "system calls", 1.0),
    ("context-switches", "context switches", 1.0),
    ("instructions", "instructions", 1.0),
];

pub fn run(flags: &DhcpBenchFlags, sites: &mut [DhcpBenchSite]) -> Result<String> {
    let mut rows = Vec::new();
    for (work, what) in [
        (DhcpWorkload::Acquire, "new client"),
        (DhcpWorkload::Renew, "renewal"),
    ] {
        for in_flight in &flags.in_flight {
            for site in &mut *sites {
                let cells = count(flags, site, work, *in_flight)?;
                let who = site.kind.name();
                rows.push(format!("{what} | {in_flight} | {who} | {cells}"));
            }
        }
    }
    let columns = EVENTS.map(|(_, column, _)| column).join(" | ");
    let head = format!("for each | in flight | who | {columns}");
    Ok(table("What a lease costs all servers", &head, rows))
}

/// A cell for each event. It has a dash if the host cannot count that.
fn count(
    flags: &DhcpBenchFlags,
    site: &mut DhcpBenchSite,
    work: DhcpWorkload,
    in_flight: usize,
) -> Result<String> {
    let pids = site.pids()?;
    let (outcome, report) = counting(&pids, || {
        let end = Instant::now() + Duration::from_secs_f64(flags.seconds);
        ask(site, work, in_flight, end)
    })?;
    let leases = outcome.given.len() as f64;
    let cells = EVENTS.map(|(event, _, factor)| match figure(&report, event) {
        Some(sum) => format!("{:.1}", sum * factor / leases),
        None => "–".to_owned(),
    });
    Ok(cells.join(" | "))
}

/// Does `work`, and returns what `perf` has counted in these processes meanwhile.
fn counting<T>(pids: &[u32], work: impl FnOnce() -> Result<T>) -> Result<(T, String)> {
    let pids: Vec<String> = pids.iter().map(u32::to_string).collect();
    let events = EVENTS.map(|(event, ..)| event).join(",");
    // It counts while `cat` runs: from before the first echo until the input is closed.
    let mut perf = Command::new("perf")
        .args([
            "stat",
            "-x,",
            "-e",
            &events,
            "-p",
            &pids.join(","),
            "--",
            "cat",
        ])
        .env("LC_ALL", "C")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("starting perf (`deploy/build/setup.sh bench` installs it)")?;
    let mut input = perf.stdin.take().context("perf has no input")?;
    let echo = perf.stdout.as_mut().context("perf has no output")?;
    let has_begun = input.write_all(b"\n").is_ok() && echo.read_exact(&mut [0]).is_ok();
    let done = work();
    drop(input);
    let output = perf.wait_with_output().context("waiting for perf")?;
    let report = String::from_utf8_lossy(&output.stderr).into_owned();
    ensure!(has_begun, "perf cannot count: {report}");
    Ok((done?, report))
}

/// A line of the report begins with the figure, its unit and the event.
fn figure(report: &str, event: &str) -> Option<f64> {
    let mut lines = report.lines();
    let line = lines.find(|line| line.split(',').nth(2) == Some(event))?;
    line.split(',').next()?.parse().ok()
}
