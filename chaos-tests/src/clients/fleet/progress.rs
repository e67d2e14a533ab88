//! The progress and the failures of booting machines.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::Error;
use serde::Serialize;

/// A completed stage of a boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Stage {
    /// The firmware has its address.
    Address,
    /// The first-stage loader is loaded, by TFTP or HTTP.
    Loader,
    /// iPXE has its address.
    LoaderAddress,
    /// The boot script is loaded.
    Script,
    /// The initrd is loaded.
    Initrd,
    /// The kernel is loaded and started.
    Kernel,
    /// The operating system has its address.
    #[serde(rename = "System")]
    Os,
    /// The callback is committed.
    Callback,
}

impl Stage {
    /// All stages, in order.
    pub const ALL: [Self; 8] = [
        Self::Address,
        Self::Loader,
        Self::LoaderAddress,
        Self::Script,
        Self::Initrd,
        Self::Kernel,
        Self::Os,
        Self::Callback,
    ];

    /// The name of the stage in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Address => "firmware's DORA",
            Self::Loader => "loader",
            Self::LoaderAddress => "iPXE's DORA",
            Self::Script => "script",
            Self::Initrd => "initrd",
            Self::Kernel => "kernel",
            Self::Os => "system's DORA",
            Self::Callback => "callback",
        }
    }
}

/// Live counts of the machines that have passed each stage.
#[derive(Debug, Default)]
pub struct FleetProgress([AtomicUsize; Stage::ALL.len()]);

impl FleetProgress {
    /// How often a stage was passed.
    pub fn reached(&self, stage: Stage) -> usize {
        self.0[stage as usize].load(Ordering::Relaxed)
    }
}

/// The log of one machine.
#[derive(Debug)]
pub struct Journal {
    progress: Arc<FleetProgress>,
    /// When the last stage ended, or the last failure happened.
    since: Instant,
    /// What each stage took, in the order in which they were passed.
    pub stages: Vec<(Stage, Duration)>,
    /// How often a fetch failed and a fallback was tried.
    pub fall_backs: usize,
    /// How often another entry of the boot order had to be tried.
    pub next_entries: usize,
    /// How often the boot order was restarted.
    pub anew: usize,
    /// What went wrong, in order.
    pub setbacks: Vec<String>,
    /// The booted OS, once it has called back.
    pub os: Option<Os>,
}

/// The OS that a machine has booted.
#[derive(Clone, Debug)]
pub struct Os {
    /// Its address.
    pub address: std::net::Ipv4Addr,
    /// The arguments of its kernel.
    pub args: Vec<String>,
}

impl Journal {
    /// Starts the log of a machine that is switched on now.
    pub fn new(progress: &Arc<FleetProgress>) -> Self {
        Self {
            progress: Arc::clone(progress),
            since: Instant::now(),
            stages: Vec::new(),
            fall_backs: 0,
            next_entries: 0,
            anew: 0,
            setbacks: Vec::new(),
            os: None,
        }
    }

    /// Records that a stage is complete.
    pub fn done(&mut self, stage: Stage) {
        let now = Instant::now();
        self.stages.push((stage, now.duration_since(self.since)));
        self.since = now;
        self.progress.0[stage as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Records a failed fetch for which the script has a fallback.
    pub fn fell_back(&mut self, error: &Error) {
        self.fall_backs += 1;
        self.setbacks.push(format!("{error:#}"));
    }

    /// Records that an entry of the boot order failed.
    pub fn failed(&mut self, error: &Error) {
        self.next_entries += 1;
        self.setbacks.push(format!("the entry fails: {error:#}"));
        self.since = Instant::now();
    }

    /// Records that the boot order restarts.
    pub fn begins_anew(&mut self) {
        self.anew += 1;
    }
}
