//! Chaos: real nodes under mixed load and random faults from a seed. Afterwards the history of all clients is checked.
//!
//! [`plan`] chooses the faults and [`nemesis`] injects them into a [`site`]. [`objects`], [`leases`], [`boots`],
//! [`power`], [`uploads`], [`writers`] and [`readiness`]
//! are the clients: they find nodes by [`endpoints`] and record a [`history`]. [`check`]
//! finds violations for the [`report`].

pub mod boots;
pub mod check;
pub mod endpoints;
pub mod hardware;
pub mod history;
pub mod leases;
pub mod nemesis;
pub mod objects;
pub mod plan;
pub mod power;
pub mod readiness;
pub mod report;
pub mod site;
pub mod uploads;
pub mod writers;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;

use crate::checks::invariant;
use crate::clients::one_address::OneAddress;
use crate::lab::node::binary;
use crate::lab::{run as run_command, virtual_ip};
use boots::Boots;
use check::{ChaosRule, Last, Parts, Violation};
use history::{History, HistoryRecord};
use leases::Leases;
use objects::Objects;
use plan::ChaosStep;
use power::Switches;
use report::ChaosReport;
use site::ChaosSite;

/// Clients of the API.
const API_CLIENTS: u64 = 6;
/// The number of ports with DHCP clients: on the segment, and behind relays.
const SEGMENTS: u8 = 4;
const RELAYS: u8 = 2;
/// How long clients go on after the last fault.
const CALM: Duration = Duration::from_secs(3);

/// The options of a run.
#[derive(Clone, Debug)]
pub struct ChaosOptions {
    /// The seed of the plan and the clients.
    pub seed: u64,
    /// Nodes of the cluster.
    pub nodes: u8,
    /// Whether the nodes get slow [`hardware`] by the seed.
    pub is_slow: bool,
    /// The faults.
    pub steps: Vec<ChaosStep>,
    /// The other binary, to which nodes are upgraded and from which they are rolled back.
    pub other: Option<PathBuf>,
    /// Whether the site has a virtual IP, and clients that know only that.
    pub virtual_ip: bool,
    /// Where the report goes, and after a violation the plan, history and logs.
    pub report: PathBuf,
}

/// Runs the plan, and checks the history.
pub fn run(options: &ChaosOptions) -> Result<ChaosReport> {
    ensure!(!options.steps.is_empty(), "there is nothing to be done");
    fs::create_dir_all(&options.report).context("making the report's directory")?;
    let mut versions = vec![version(&binary()?)?];
    if let Some(other) = &options.other {
        versions.push(version(other)?);
    }
    let mut site = ChaosSite::found(
        options.nodes,
        options.other.clone(),
        options.is_slow.then_some(options.seed),
    )?;
    let history = History::default();
    let worked = work(&mut site, options, &history);
    let checked = worked.and_then(|last| {
        let mut violations = uploads::violations(&site, options.steps.len());
        let digests = same_state(&site, &mut violations)?;
        let parts = Parts::of(history.all());
        violations.extend(check::violations(&parts, Some(&last)));
        let key = (options.seed, options.nodes);
        ChaosReport::new(key, versions, &parts, digests, violations)
    });
    // Keeps the files that explain a failure.
    if !checked.as_ref().is_ok_and(ChaosReport::good) {
        report::lines(&options.report.join("plan.jsonl"), &options.steps)?;
        report::lines(&options.report.join("history.jsonl"), &history.all())?;
        site.keep_logs(&options.report)?;
    }
    let report = checked?;
    report.write(&options.report)?;
    Ok(report)
}

/// Checks the history of an earlier run again. It does not have the final state of the cluster.
pub fn check_again(history: &Path) -> Result<ChaosReport> {
    let what = || format!("reading {}", history.display());
    let text = fs::read_to_string(history).with_context(what)?;
    let records = text.lines().map(serde_json::from_str);
    let records: Vec<HistoryRecord> = records.collect::<Result<_, _>>().with_context(what)?;
    let parts = Parts::of(records);
    let violations = check::violations(&parts, None);
    ChaosReport::new((0, 0), Vec::new(), &parts, 0, violations)
}

/// Runs clients until all faults are repaired. Returns the final state.
fn work(site: &mut ChaosSite, options: &ChaosOptions, history: &History) -> Result<Last> {
    let (steps, seed) = (&options.steps, options.seed);
    let endpoints = site.endpoints.clone();
    let lab = site.cluster.lab().clone();
    if options.virtual_ip {
        virtual_ip::set(&site.cluster)?;
    }
    let boots = Boots::install(&site.cluster, history, leases::SUBNET)?;
    let one_address = options
        .virtual_ip
        .then(|| OneAddress::new(&site.cluster))
        .transpose()?;
    let objects = Objects::new(&endpoints, history);
    let leases = (0..SEGMENTS + RELAYS)
        .map(|number| Leases::new(&lab, &endpoints, history, number, number >= SEGMENTS))
        .collect::<Result<Vec<_>>>()?;
    let length = steps.iter().map(|step| step.rest + step.lasts).sum();
    // The other binary may be one that knows no BMCs.
    let switches = options
        .other
        .is_none()
        .then(|| Switches::install(&site.cluster, length));
    let switches = switches.transpose()?;
    let over = AtomicBool::new(false);
    let orders = thread::scope(|scope| {
        let orders = scope.spawn(|| {
            Vec::from_iter(
                switches
                    .iter()
                    .flat_map(|it| it.run(&endpoints, history, &over)),
            )
        });
        scope.spawn(|| readiness::watch(&endpoints, history, &over));
        let (over, objects, boots) = (&over, &objects, &boots);
        // While a node is replaced, there is one more member.
        for position in 0..=usize::from(options.nodes) {
            let endpoints = &endpoints;
            scope.spawn(move || writers::run(position, endpoints, history, over));
        }
        let boots = scope.spawn(move || boots.run(over));
        let mut clients: Vec<_> = (0..API_CLIENTS)
            .map(|number| scope.spawn(move || objects.run(number, seed ^ number, over)))
            .collect();
        for (number, leases) in (1000..).zip(&leases) {
            clients.push(scope.spawn(move || leases.run(seed ^ number, over)));
        }
        let done = steps.iter().enumerate().try_for_each(|(number, step)| {
            thread::sleep(step.rest);
            uploads::upload(site, number)?;
            let mut strike = || nemesis::run_step(site, step, history);
            let Some(clients) = &one_address else {
                return strike();
            };
            let ((), gaps) = clients.during(strike)?;
            history.add(HistoryRecord::Gaps(gaps));
            Ok(())
        });
        if done.is_ok() {
            thread::sleep(CALM);
        }
        over.store(true, Ordering::Relaxed);
        let ended = clients.into_iter().chain([boots]).map(|client| {
            let ended = client.join();
            ended.map_err(|_| anyhow!("a client broke"))?
        });
        // An error of the nemesis explains those of the clients.
        let ended: Vec<Result<()>> = ended.collect();
        done?;
        ended.into_iter().collect::<Result<()>>()?;
        orders.join().map_err(|_| anyhow!("a client broke"))
    })?;
    objects.read_all()?;
    let at = history.now();
    let first = site.members().first().context("no node")?;
    let bound = invariant::bound(site.node(*first))?.into_iter();
    let bound = bound.map(|(address, (mac, _))| {
        let mac = mac.as_str().map(str::to_owned);
        (address, mac.unwrap_or_default())
    });
    let bound = bound.collect();
    if let Some(switches) = &switches {
        switches.record(&site.cluster, orders, history)?;
    }
    Ok(Last { at, bound })
}

/// Checks that all nodes have the same objects. Then kills the nodes, and compares the digests of those that stopped at
/// the same revision. Returns how many digests were compared.
fn same_state(site: &ChaosSite, violations: &mut Vec<Violation>) -> Result<usize> {
    let mut differ = |what: String| {
        violations.push(Violation {
            rule: ChaosRule::SameState,
            what,
            part: Vec::new(),
        });
    };
    if let Err(error) = invariant::same_everywhere(&site.cluster) {
        differ(format!("{error:#}"));
    }
    let members = || site.members().iter().map(|index| site.node(*index));
    for node in members() {
        node.freeze()?;
    }
    for node in members() {
        node.kill()?;
    }
    let mut by_revision: BTreeMap<u64, Vec<(String, Value)>> = BTreeMap::new();
    for node in members() {
        let dir = node.data_dir().display().to_string();
        let answer = node.cli(&["node", "check", "--data-dir", &dir])?;
        let found: Value = match answer.json() {
            Ok(found) => found,
            Err(error) => {
                differ(format!("{}: {error:#}", node.name()));
                continue;
            }
        };
        let number = |pointer| found.pointer(pointer).and_then(Value::as_u64);
        let revision = number("/applied/revision").context("a check without a revision")?;
        let digest = found.pointer("/applied/digest").cloned();
        let same = by_revision.entry(revision).or_default();
        same.push((node.name().to_owned(), digest.unwrap_or_default()));
    }
    let mut compared = 0;
    for (revision, digests) in by_revision {
        if digests.len() > 1 {
            compared += digests.len();
        }
        if digests.windows(2).any(|pair| pair[0].1 != pair[1].1) {
            differ(format!("digests at revision {revision}: {digests:?}"));
        }
    }
    Ok(compared)
}

fn version(binary: &Path) -> Result<String> {
    run_command(Command::new(binary).arg("--version")).map(|text| text.trim().to_owned())
}
