//! `muster-chaos chaos`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Args, ValueEnum as _};
use muster_chaos::chaos::plan::{self, FaultKind, PlanInputs};
use muster_chaos::chaos::report::ChaosReport;
use muster_chaos::chaos::{self, ChaosOptions};

/// The flags.
#[derive(Args)]
pub struct ChaosFlags {
    /// Minutes of faults, not counting the time to recover
    #[arg(long, value_name = "N", default_value_t = 10.0)]
    minutes: f64,
    /// Nodes of the cluster: three or five
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(3..=5))]
    nodes: u8,
    /// The same seed makes the same plan
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Whether disks and links are slow, each by the seed; by default they are if the seed is a multiple of 3
    #[arg(long, value_name = "BOOL")]
    slow_site: Option<bool>,
    /// Where the report goes, and after a violation the plan, history and logs
    #[arg(long, value_name = "DIR", default_value = "target/chaos")]
    report: PathBuf,
    /// Kinds of faults; all by default
    #[arg(long, value_name = "KIND", value_delimiter = ',', num_args = 1..)]
    nemesis: Vec<FaultKind>,
    /// Another muster, which nodes are upgraded to and back from; without it there are no upgrades
    #[arg(long, value_name = "PATH")]
    other_binary: Option<PathBuf>,
    /// Gives the site a service address, and clients that know only that
    #[arg(id = "service_address", long = "service-address")]
    virtual_ip: bool,
    /// Only checks the history of an earlier run again (history.jsonl)
    #[arg(long, value_name = "FILE", exclusive = true)]
    check: Option<PathBuf>,
}

/// Returns whether nothing was violated.
pub fn run(flags: &ChaosFlags) -> Result<bool> {
    if let Some(history) = &flags.check {
        return show(&chaos::check_again(history)?);
    }
    ensure!(flags.nodes != 4, "three or five nodes make a cluster here");
    let all = match flags.nemesis.is_empty() {
        true => FaultKind::value_variants(),
        false => &flags.nemesis,
    };
    let mut kinds: std::collections::BTreeSet<FaultKind> = all.iter().copied().collect();
    if flags.other_binary.is_none() {
        kinds.remove(&FaultKind::Upgrade);
    }
    let steps = plan::plan(&PlanInputs {
        seed: flags.seed,
        time: Duration::from_secs_f64(flags.minutes * 60.0),
        nodes: flags.nodes,
        kinds,
    });
    let report = chaos::run(&ChaosOptions {
        seed: flags.seed,
        nodes: flags.nodes,
        is_slow: flags.slow_site.unwrap_or(flags.seed.is_multiple_of(3)),
        steps,
        other: flags.other_binary.clone(),
        virtual_ip: flags.virtual_ip,
        report: flags.report.clone(),
    })?;
    show(&report)
}

fn show(report: &ChaosReport) -> Result<bool> {
    println!("{report}");
    Ok(report.good())
}
