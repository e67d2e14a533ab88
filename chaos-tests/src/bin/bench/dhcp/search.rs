//! How long searches among many machines take, how much memory they need, and whether DHCP notices them.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use muster_chaos::clients::dhcp::summary::Latency;
use muster_chaos::lab::socket::SocketCall;
use serde_json::Value;

use super::DhcpBenchFlags;
use super::scale::Setup;
use crate::table::{median, ratios, table};

/// Searches that run at the same time.
const SEARCHES: usize = 10;

/// Machines in one apply, and requests of each query in one round.
const BUNDLE: usize = 5000;
const REQUESTS: usize = 20;

const MATCHING: [(&str, &str); 5] = [
    ("all, in pages of 1,000", "limit=1000"),
    ("one rack of 40, by its label", "label=rack=r3"),
    (
        "count by a param",
        "where=params.cores%3E32&count=true&limit=1",
    ),
    ("sorted by a param, in pages of 1,000", "sort=-params.cores"),
    (
        "sorted, two fields, in pages of 5,000",
        "sort=labels.rack&fields=name,address&limit=5000",
    ),
];

/// One for each way in which a node reads a field.
const NO_MATCH: [(&str, &str); 3] = [
    // With only one value, the index would answer.
    (
        "nothing found, by a label",
        "label=rack%20in%20(none,other)",
    ),
    (
        "nothing found, by a pattern on the description",
        "where=description~none",
    ),
    (
        "nothing found, by the phase of the install",
        "where=phase=failed",
    ),
];

pub fn run(flags: &DhcpBenchFlags) -> Result<String> {
    let mut setup = Setup::new("")?;
    for first in (0..flags.machines).step_by(BUNDLE) {
        setup.cluster.apply(
            &(first..flags.machines)
                .take(BUNDLE)
                .map(machine)
                .collect::<String>(),
        )?;
    }
    let leader = setup.cluster.node(setup.cluster.leader()?);
    let (socket, pid) = (
        leader.socket(),
        leader.pid().context("the leader has ended")?,
    );
    let peak_mib = || leader.memory_kib("VmHWM").map(|it| it / 1024);
    let (mut alone, mut with_dhcp) = (Vec::new(), Vec::new());
    for (what, query) in MATCHING.iter().chain(&NO_MATCH) {
        // Resets the peak of the process.
        std::fs::write(format!("/proc/{pid}/clear_refs"), "5")?;
        let (before, mut after, mut times) = (peak_mib()?, String::new(), Vec::new());
        for _ in 0..flags.rounds * REQUESTS {
            let begin = Instant::now();
            let page = search(&socket, &format!("{query}{after}"))?;
            times.push(begin.elapsed());
            let page: Value = serde_json::from_str(&page)?;
            after = page["next"]
                .as_str()
                .map(|it| format!("&after={it}"))
                .unwrap_or_default();
        }
        let Latency { p50_ms, p99_ms, .. } = Latency::of(times.into_iter())?;
        let most = peak_mib()?;
        alone.push(format!(
            "{what} | {p50_ms:.0} | {p99_ms:.0} | {before} | {most}"
        ));
    }
    for (what, query) in NO_MATCH {
        let (mut with, mut without) = (Vec::new(), Vec::new());
        for _ in 0..flags.rounds {
            without.push(setup.p99_ms(flags.seconds)?);
            with.push(while_searching(&socket, query, || {
                setup.p99_ms(flags.seconds)
            })?);
        }
        let ratios = ratios(with.clone(), without.clone());
        with_dhcp.push(format!(
            "{what} | {:.1} | {:.1} | {ratios}",
            median(with),
            median(without)
        ));
    }
    let title = format!("Searches among {} machines", flags.machines);
    let alone = table(
        &title,
        "request | p50 ms | p99 ms | node MiB before | at most",
        alone,
    );
    let head = "ten searches at a time | DHCP p99 ms | without them | ratio | rounds";
    Ok(alone + "\n" + &table("DHCP during searches", head, with_dhcp))
}

fn machine(number: u32) -> String {
    let [_, a, b, c] = number.to_be_bytes();
    format!(
        "- {{kind: machine, name: m{number}, macs: ['06:00:00:{a:02x}:{b:02x}:{c:02x}'], description: a server, \
         labels: {{rack: r{}}}, params: {{cores: {}}}}}\n",
        number / 40,
        number % 64
    )
}

fn search(socket: &Path, query: &str) -> Result<String> {
    let path = &format!("/api/v1/search/machines?{query}");
    let call = SocketCall {
        method: "GET",
        path,
        ..SocketCall::default()
    };
    let answer = call
        .ask(socket, Duration::from_secs(120))
        .map_err(|failed| failed.error)?;
    ensure!(answer.status == 200, "{path}: {}", answer.body);
    Ok(answer.body)
}

fn while_searching(
    socket: &Path,
    query: &str,
    measure: impl FnOnce() -> Result<f64>,
) -> Result<f64> {
    let done = AtomicBool::new(false);
    let keep_searching = || {
        while !done.load(Ordering::Relaxed) {
            search(socket, query)?;
        }
        anyhow::Ok(())
    };
    std::thread::scope(|scope| {
        let searches = [(); SEARCHES].map(|()| scope.spawn(keep_searching));
        let figure = measure();
        done.store(true, Ordering::Relaxed);
        for search in searches {
            search.join().map_err(|_| anyhow!("a search panicked"))??;
        }
        figure
    })
}
