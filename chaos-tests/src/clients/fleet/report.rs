//! Statistics of many machines.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::Duration;

use anyhow::Result;
use serde::Serialize;

use super::machine::Machine;
use super::progress::{Journal, Stage};
use crate::clients::dhcp::summary::Latency;
use crate::clients::ethernet::mac_text;

/// The result of one machine.
#[derive(Debug)]
pub struct MachineResult {
    model: &'static str,
    mac: String,
    took: Duration,
    stages: Vec<(Stage, Duration)>,
    fall_backs: usize,
    next_entries: usize,
    anew: usize,
    pub(super) setbacks: Vec<String>,
    pub(super) os: Option<super::progress::Os>,
    up: bool,
}

impl MachineResult {
    /// Collects the result of a machine that has finished.
    pub fn new(machine: &Machine<'_>, journal: Journal, took: Duration, ended: Result<()>) -> Self {
        let up = ended.is_ok();
        let mut setbacks = journal.setbacks;
        setbacks.extend(ended.err().map(|error| format!("{error:#}")));
        Self {
            model: machine.model.name(),
            mac: mac_text(machine.client.mac),
            took,
            stages: journal.stages,
            fall_backs: journal.fall_backs,
            next_entries: journal.next_entries,
            anew: journal.anew,
            setbacks,
            os: journal.os,
            up,
        }
    }
}

/// How a node was killed.
#[derive(Clone, Debug, Serialize)]
pub struct Killed {
    /// The node.
    pub node: String,
    /// Seconds after the first machine was switched on.
    pub after: f64,
    /// How many machines had passed which stage by then.
    pub reached: Vec<(Stage, usize)>,
}

/// The results of all machines.
#[derive(Clone, Debug, Serialize)]
pub struct FleetReport {
    /// Machines that were switched on.
    pub started: usize,
    /// Machines that have called back.
    pub up: usize,
    /// The duration of the run, in seconds.
    pub seconds: f64,
    /// The node that was killed, if any.
    pub killed: Option<Killed>,
    /// Boot times by firmware.
    pub models: Vec<Figures>,
    /// Times by stage.
    pub stages: Vec<Figures>,
    /// Retransmitted DHCP messages.
    pub dhcp_repeats: BTreeMap<&'static str, usize>,
    /// Failed fetches of a script or an OS, after which the machine tried another node.
    pub fall_backs: usize,
    /// Machines whose firmware tried another entry of its boot order, or the first entry again.
    pub next_entries: usize,
    /// Those of them whose BIOS restarted its boot order.
    pub anew: usize,
    /// The largest number of times that one machine moved to another entry of its boot order.
    pub most_entries: usize,
    /// The failures, each with its count.
    pub setbacks: BTreeMap<String, usize>,
    /// Machines that are not up, and their failures.
    pub lost: Vec<String>,
}

/// The timings of one firmware or one stage.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    /// The name of the firmware or the stage.
    pub name: &'static str,
    /// The number of samples.
    pub count: usize,
    /// The distribution of the durations.
    pub took: Latency,
}

impl FleetReport {
    /// Computes the report from the results of the machines.
    pub fn new(
        results: &[MachineResult],
        dhcp_repeats: BTreeMap<&'static str, usize>,
        killed: Option<Killed>,
        took: Duration,
    ) -> Result<Self> {
        let mut by_model: BTreeMap<&'static str, Vec<Duration>> = BTreeMap::new();
        let mut by_stage: BTreeMap<Stage, Vec<Duration>> = BTreeMap::new();
        let mut setbacks = BTreeMap::new();
        for one in results {
            by_model.entry(one.model).or_default().push(one.took);
            for (stage, took) in &one.stages {
                by_stage.entry(*stage).or_default().push(*took);
            }
            for setback in &one.setbacks {
                *setbacks.entry(setback.clone()).or_default() += 1;
            }
        }
        let figures = |(name, times): (&'static str, Vec<Duration>)| {
            Ok(Figures {
                name,
                count: times.len(),
                took: Latency::of(times.into_iter())?,
            })
        };
        let stages = by_stage.into_iter();
        let lost = results.iter().filter(|one| !one.up).map(|one| {
            let stages: Vec<&str> = one.stages.iter().map(|(stage, _)| stage.name()).collect();
            let (model, mac, setbacks) = (one.model, &one.mac, one.setbacks.join("; "));
            format!("{mac} ({model}) after {stages:?}: {setbacks}")
        });
        let sum = |of: fn(&MachineResult) -> usize| results.iter().map(of).sum();
        let count = |of: fn(&MachineResult) -> bool| results.iter().filter(|one| of(one)).count();
        Ok(Self {
            started: results.len(),
            up: count(|one| one.up),
            seconds: took.as_secs_f64(),
            killed,
            models: by_model.into_iter().map(figures).collect::<Result<_>>()?,
            stages: stages
                .map(|(stage, times)| figures((stage.name(), times)))
                .collect::<Result<_>>()?,
            dhcp_repeats,
            fall_backs: sum(|one| one.fall_backs),
            next_entries: count(|one| one.next_entries > 0),
            anew: count(|one| one.anew > 0),
            most_entries: results
                .iter()
                .map(|one| one.next_entries)
                .max()
                .unwrap_or(0),
            setbacks,
            lost: lost.collect(),
        })
    }

    /// Whether every machine is up.
    pub fn good(&self) -> bool {
        self.up == self.started
    }

    /// Whether no machine gave up more than one boot entry. One dead node must not cost a machine more than that.
    pub fn within_limits(&self) -> bool {
        self.most_entries <= 1
    }
}

impl Display for FleetReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(killed) = &self.killed {
            write!(f, "{} was killed after {:.1} s;", killed.node, killed.after)?;
            for (stage, count) in &killed.reached {
                write!(f, " {} {count},", stage.name())?;
            }
            writeln!(f, " so often passed by then")?;
        }
        writeln!(
            f,
            "{:>16} {:>6} {:>9} {:>9} {:>9}  seconds",
            "", "count", "median", "p90", "most"
        )?;
        for figures in self.stages.iter().chain(&self.models) {
            let took = figures.took;
            writeln!(
                f,
                "{:>16} {:>6} {:>9.3} {:>9.3} {:>9.3}",
                figures.name,
                figures.count,
                took.p50_ms / 1000.0,
                took.p90_ms / 1000.0,
                took.max_ms / 1000.0
            )?;
        }
        for (message, count) in &self.dhcp_repeats {
            writeln!(f, "{count:>4} × {message} repeated")?;
        }
        for (setback, count) in &self.setbacks {
            writeln!(f, "{count:>4} × {setback}")?;
        }
        for lost in &self.lost {
            writeln!(f, "LOST: {lost}")?;
        }
        write!(
            f,
            "{} of {} up in {:.1} s; {} fetches by another node, {} machines by another entry of \
             their boot order ({} at most for one), {} of these by beginning it anew",
            self.up,
            self.started,
            self.seconds,
            self.fall_backs,
            self.next_entries,
            self.most_entries,
            self.anew
        )
    }
}
