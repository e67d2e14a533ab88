//! `make bench-commands`: how long each call takes that reads or changes many objects, at a small and at a large site.

mod calls;
mod site;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow};
use clap::Args;

use crate::table::table;
use site::LargeSite;

#[derive(Args)]
pub struct CommandBenchFlags {
    /// A run of seconds, to test the benchmark.
    #[arg(long)]
    quick: bool,
    /// The machines of the small site, and of the large one.
    #[arg(long, num_args = 2, default_values_t = [1000, 10_000], value_parser = clap::value_parser!(u32).range(200..=20_000))]
    machines: Vec<u32>,
    /// Only the calls whose line contains this.
    #[arg(long, default_value = "")]
    only: String,
}

/// What one call has cost.
struct CallCost {
    took: Duration,
    /// The slowest of the new leases that were asked for meanwhile.
    lease_ms: f64,
    /// The most memory of the node, as a multiple of what it had before.
    memory: f64,
}

pub fn run(mut flags: CommandBenchFlags) -> Result<()> {
    if flags.quick {
        flags.machines = vec![200, 200];
    }
    let calls = Vec::from_iter(calls::ALL.lines().filter(|line| line.contains(&flags.only)));
    let (small, large) = (flags.machines[0], flags.machines[1]);
    let at_large = measure_all(large, &calls)?;
    let at_small = (small != large)
        .then(|| measure_all(small, &calls))
        .transpose()?;
    let costs = at_small.as_ref().unwrap_or(&at_large).iter().zip(&at_large);
    let rows = calls.iter().zip(costs).map(|(call, (small, large))| {
        let (few, many) = (small.took.as_millis(), large.took.as_millis());
        let (ratio, lease, memory) = (
            large.took.div_duration_f64(small.took),
            large.lease_ms,
            large.memory,
        );
        format!("`{call}` | {few} | {many} | {ratio:.1} | {lease:.0} | {memory:.2}")
    });
    let columns =
        format!("call | {small} machines, ms | {large}, ms | ratio | slowest lease, ms | memory");
    println!("{}", table("Calls at a large site", &columns, rows));
    Ok(())
}

fn measure_all(machines: u32, calls: &[&str]) -> Result<Vec<CallCost>> {
    let site = LargeSite::new(machines)?;
    let measure = |call: &&str| {
        let cost = measure(&site, call).with_context(|| (*call).to_owned())?;
        eprintln!(
            "{machines}: {call}: {:.0?}, lease {:.0} ms, memory {:.2}",
            cost.took, cost.lease_ms, cost.memory
        );
        Ok(cost)
    };
    calls.iter().map(measure).collect()
}

fn measure(site: &LargeSite, call: &str) -> Result<CallCost> {
    let (node, is_done) = (site.cluster.node(0), AtomicBool::new(false));
    // Resets the peak of the process.
    std::fs::write(
        format!(
            "/proc/{}/clear_refs",
            node.pid().context("the node has ended")?
        ),
        "5",
    )?;
    let before = node.memory_kib("VmHWM")?;
    std::thread::scope(|scope| {
        let leases = scope.spawn(|| site.slowest_lease_ms(|| is_done.load(Ordering::Relaxed)));
        let began = Instant::now();
        let called = site.call(call);
        let took = began.elapsed();
        is_done.store(true, Ordering::Relaxed);
        let lease_ms = leases
            .join()
            .map_err(|_| anyhow!("the clients panicked"))??;
        let memory = node.memory_kib("VmHWM")? as f64 / before as f64;
        called.map(|()| CallCost {
            took,
            lease_ms,
            memory,
        })
    })
}
