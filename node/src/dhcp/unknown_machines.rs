//! Remembers the architectures of unknown machines for `muster doctor`. The cluster stores nothing about them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use muster_storage::model::{Arch, Mac, Subnet};
use muster_storage::state::{BootClient, State};
use serde::{Deserialize, Serialize};

/// How long an unknown machine is remembered.
const REMEMBERED: Duration = Duration::from_secs(24 * 3600);

/// An unknown machine that cannot boot, because there is no medium for its architecture.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnservedMachine {
    /// Its NIC.
    pub mac: Mac,
    /// What its firmware said.
    pub arch: Arch,
    /// Name of its subnet.
    pub subnet: String,
    /// What is missing, and how to add it.
    pub problem: String,
    /// Seconds since it last asked.
    pub secs_ago: u64,
}

/// The problem if this MAC belongs to no machine, and what it would boot has no medium for its architecture.
pub fn lacking_medium(state: &State, mac: Mac, arch: Arch, subnet: &Subnet) -> Option<String> {
    let plan = state.boot_plan_in(&BootClient { mac }, Some(subnet.into()));
    state
        .lacking_on(&plan, arch)
        .filter(|_| plan.machine.is_none())
}

/// The last unknown machine of each architecture in each subnet.
#[derive(Debug, Default)]
pub struct UnknownMachines(BTreeMap<(String, Arch), (Mac, Instant)>);

impl UnknownMachines {
    /// Records that the firmware of such a machine has asked.
    pub fn note(&mut self, mac: Mac, arch: Arch, subnet: &str, now: Instant) {
        self.0.insert((subnet.to_owned(), arch), (mac, now));
    }

    /// Those that were seen within [`REMEMBERED`], are still unknown, and still lack a medium.
    pub fn unserved(&mut self, state: &State, now: Instant) -> Vec<UnservedMachine> {
        self.0
            .retain(|_, (_, at)| now.saturating_duration_since(*at) < REMEMBERED);
        let unserved = self.0.iter().filter_map(|((subnet, arch), (mac, at))| {
            let problem = lacking_medium(state, *mac, *arch, state.subnet(subnet)?)?;
            Some(UnservedMachine {
                mac: *mac,
                arch: *arch,
                subnet: subnet.clone(),
                problem,
                secs_ago: now.saturating_duration_since(*at).as_secs(),
            })
        });
        unserved.collect()
    }
}
