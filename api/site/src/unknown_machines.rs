//! The MACs that have asked to boot, and belong to no machine. Each node remembers those that it has seen, and nodes ask
//! each other. Nothing is written, because any host can make up MACs.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;

use muster_raft::Cluster;
use muster_storage::model::{LOCAL, Mac, Machine, Settings, TimelineStep};
use muster_storage::state::{BootClient, BootTarget};
use muster_storage::{State, Timestamp};
use muster_types::machines::UnknownMachine;
use serde::{Deserialize, Serialize};

use crate::node::Question;

/// The most MACs that a node remembers, and that a list has.
pub const SIGHTINGS_MAX: usize = 1000;

/// A held machine asks for its script every few seconds. After this time it is taken to be off.
const HELD_SECS: u64 = 120;

/// How far a request to boot has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BootStage {
    /// Its subnet serves only known clients, so the firmware goes on to its next boot device.
    Refused,
    /// DHCP has answered.
    Dhcp,
    /// Its boot loader has asked for a script.
    Script,
}

/// One request to boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BootRequest {
    /// The NIC that has asked.
    pub mac: Mac,
    /// The address that it has, or was offered.
    pub address: Option<IpAddr>,
    /// Any address in its subnet.
    pub network: IpAddr,
    /// How far it has come.
    pub stage: BootStage,
}

/// The requests of one MAC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    /// The last one, with the last address that is known.
    pub request: BootRequest,
    /// When the first one came.
    pub first_seen: Timestamp,
    /// When the last one came.
    pub last_seen: Timestamp,
    /// How many there were.
    pub times: u32,
}

impl Sighting {
    /// A single request.
    pub fn new(request: BootRequest, at: Timestamp) -> Self {
        Self {
            request,
            first_seen: at,
            last_seen: at,
            times: 1,
        }
    }

    /// Adds other requests of the same MAC.
    pub fn merge(&mut self, mut other: Self) {
        if other.last_seen >= self.last_seen {
            std::mem::swap(self, &mut other);
        }
        self.request.address = self.request.address.or(other.request.address);
        self.first_seen = self.first_seen.min(other.first_seen);
        self.times = self.times.saturating_add(other.times);
    }

    /// Whether the machine is waiting in its boot loader.
    pub fn is_held(&self, state: &State, now: Timestamp) -> bool {
        self.request.stage == BootStage::Script
            && now.secs_since(self.last_seen) < HELD_SECS
            && self.boots(state) == Settings::hold()
    }

    /// The bootenv whose script it has got within so many seconds.
    pub fn booted_within(&self, state: &State, now: Timestamp, secs: u64) -> Option<String> {
        (self.request.stage == BootStage::Script && now.secs_since(self.last_seen) < secs)
            .then(|| self.boots(state))
    }

    /// Its item in the list, for somebody who may read all machines.
    pub fn shown(&self, state: &State) -> UnknownMachine {
        let BootRequest { mac, address, .. } = self.request;
        UnknownMachine {
            mac: mac.to_string(),
            address: address.map(|address| address.to_string()),
            first_seen: self.first_seen.into(),
            last_seen: self.last_seen.into(),
            times: self.times,
            boots: self.boots(state),
            similar_to: similar_machine(state, mac).map(|machine| machine.name.clone()),
        }
    }

    fn boots(&self, state: &State) -> String {
        if self.request.stage == BootStage::Refused {
            return LOCAL.to_owned();
        }
        let subnet = state.boot_subnet(self.request.network);
        match state
            .boot_plan_in(
                &BootClient {
                    mac: self.request.mac,
                },
                subnet,
            )
            .target
        {
            BootTarget::Local => LOCAL.to_owned(),
            BootTarget::Hold { .. } => Settings::hold(),
            BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. } => {
                bootenv.name.clone()
            }
        }
    }
}

/// Whether a MAC belongs to no known or discovered machine.
pub fn is_unknown(state: &State, mac: Mac) -> bool {
    state.machine_with_mac(mac).is_none() && state.discovered(mac).is_none()
}

/// What all live nodes have seen of MACs that are still unknown, newest first.
pub async fn gather(cluster: &Cluster) -> Vec<Sighting> {
    let answers = Question::UnknownMachines
        .ask_live_nodes::<Vec<Sighting>>(cluster)
        .await;
    let mut by_mac = BTreeMap::<Mac, Sighting>::new();
    for sighting in answers.into_iter().flatten().flatten() {
        by_mac
            .entry(sighting.request.mac)
            .and_modify(|known| known.merge(sighting))
            .or_insert(sighting);
    }
    cluster.read(|state| by_mac.retain(|mac, _| is_unknown(state, *mac)));
    let mut sightings = Vec::from_iter(by_mac.into_values());
    sightings.sort_by_key(|sighting| Reverse(sighting.last_seen));
    sightings.truncate(SIGHTINGS_MAX);
    sightings
}

/// A machine that has never booted, and has a typo of this MAC. One that waits for its install comes first.
fn similar_machine(state: &State, mac: Mac) -> Option<&Machine> {
    let has_booted = |machine: &Machine| {
        let mut facts = state
            .timeline(machine.uuid)
            .into_iter()
            .flat_map(|timeline| &timeline.facts);
        facts.any(|fact| !matches!(fact.step, TimelineStep::Install { .. }))
    };
    typos(mac)
        .filter_map(|typo| state.machine_with_mac(typo))
        .filter(|machine| !has_booted(machine))
        .min_by_key(|machine| state.active_install(machine.uuid).is_none())
}

/// The MACs with one other digit, or with two neighbouring digits swapped.
fn typos(mac: Mac) -> impl Iterator<Item = Mac> {
    let number = mac
        .0
        .iter()
        .fold(0_u64, |high, byte| (high << 8) | u64::from(*byte));
    let replaced = (0..12).flat_map(|digit| (1..16_u64).map(move |bits| bits << (4 * digit)));
    let swapped = (0..11).map(move |digit| {
        let differing = (number ^ (number >> 4)) & (0xf_u64 << (4 * digit));
        differing | (differing << 4)
    });
    replaced.chain(swapped).map(move |flipped: u64| {
        let [_, _, bytes @ ..] = u64::to_be_bytes(number ^ flipped);
        Mac(bytes)
    })
}
