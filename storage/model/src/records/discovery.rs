//! Machines that nobody has accepted yet, and the hardware of those that are known.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::hardware::{Hardware, HardwarePart, Mark};
use crate::{Mac, Revision, Sha256, Timestamp};

/// What the agent of a machine has said in one boot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Sighting")]
pub struct DiscoveryReport {
    /// The NIC from which it booted. This is the only MAC that its address vouches for.
    pub mac: Mac,
    /// Its address, or 0.0.0.0 if it has reported by IPv6.
    pub address: Ipv4Addr,
    /// Its address, if it has reported by IPv6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address6: Option<Ipv6Addr>,
    /// The hash of a secret that the agent chose at its start.
    pub agent: Sha256,
    /// What it is made of.
    pub hardware: Hardware,
}

/// A machine that has booted the discovery system, and that is not among the machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Discovered {
    /// What it said last. Its MAC is the key.
    pub sighting: DiscoveryReport,
    /// When it was first seen.
    pub found_at: Timestamp,
    /// When it was last seen. While it waits, this moves once a day.
    pub seen_at: Timestamp,
    /// Whether somebody said that Muster should leave it alone.
    pub ignored: bool,
    /// The revision of the rule that was at its limit when this machine came. It then waits for a person.
    pub over_limit_of: Option<Revision>,
}

/// The hardware of a known machine, and its history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Inventory {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// What it said last.
    pub sighting: DiscoveryReport,
    /// When it said so.
    pub seen_at: Timestamp,
    /// The last changes, the oldest first.
    pub changes: Vec<HardwareChange>,
}

/// A part that a machine has got or lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HardwareChange {
    /// When it was noticed.
    pub at: Timestamp,
    /// Whether the machine has got it.
    pub added: bool,
    /// The part.
    pub part: HardwarePart,
}

/// Something that a machine of this site once had. It is kept until an administrator forgets it, so that no rule installs
/// this machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FormerMark {
    /// What it had. This is the key.
    pub mark: Mark,
    /// The name of the machine.
    pub machine: String,
    /// Whose share of the budget it takes: the user who first removed it, or [`FormerMark::AGENTS`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed_by: Option<String>,
    /// Whether it was removed again, under another name or by another user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_shared: bool,
}

impl FormerMark {
    /// The agents of all machines have one share together. Otherwise a user would get a new one with each machine.
    pub const AGENTS: &str = "machine:*";
}

/// Some former marks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MarkSelection {
    /// The name that their machine had. A `*` at the end stands for any text.
    pub machine: String,
    /// Only those that this user has removed.
    pub removed_by: Option<String>,
}

impl MarkSelection {
    /// The most marks that one command forgets. Other writes wait for it.
    pub const FORGET_MAX: usize = 10_000;

    pub(crate) fn includes(&self, former: &FormerMark) -> bool {
        if former.is_shared {
            // Its name and its user do not say which machines had it.
            return self.machine == "*" && self.removed_by.is_none();
        }
        let is_named = crate::wildcard::matches(&self.machine, &former.machine);
        is_named && (self.removed_by.is_none() || self.removed_by == former.removed_by)
    }
}

/// How often something has happened lately.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tally {
    /// The rule that has accepted machines, or empty for machines that were discovered. This is the key.
    pub rule: String,
    /// The counts, each with the time of its last event.
    pub counts: Vec<(Timestamp, u32)>,
}

impl Tally {
    /// Into how many counts the time is divided.
    const COUNTS: u64 = 60;

    /// How often it has happened within so many seconds before now. At the edge this counts too many.
    pub(crate) fn within(&self, secs: u64, now: Timestamp) -> u32 {
        let recent = self
            .counts
            .iter()
            .filter(|(at, _)| at.plus_secs(secs) > now);
        recent.fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }

    /// Takes back an event of this time, if it still counts.
    pub(crate) fn remove(&mut self, secs: u64, at: Timestamp) {
        let mut counts = self.counts.iter_mut();
        if let Some((_, count)) = counts.find(|(last, _)| Self::share_slot(secs, *last, at)) {
            *count = count.saturating_sub(1);
        }
    }

    fn share_slot(secs: u64, first: Timestamp, second: Timestamp) -> bool {
        let millis = secs * 1000 / Self::COUNTS;
        first.0 / millis == second.0 / millis
    }

    pub(crate) fn add(&mut self, secs: u64, now: Timestamp) {
        self.counts.retain(|(at, _)| at.plus_secs(secs) > now);
        match self
            .counts
            .last_mut()
            .filter(|(at, _)| Self::share_slot(secs, *at, now))
        {
            Some(last) => *last = (now, last.1.saturating_add(1)),
            None => self.counts.push((now, 1)),
        }
    }
}

impl Inventory {
    /// Whether a report has nothing new. Until switches have spoken, it keeps what they said in an earlier boot.
    pub fn says(&self, sighting: &DiscoveryReport) -> bool {
        self.sighting == self.with_links(sighting.clone())
    }

    /// A report with the links of NICs that are still listening.
    pub(crate) fn with_links(&self, mut sighting: DiscoveryReport) -> DiscoveryReport {
        let is_listening = sighting.hardware.awaits_lldp;
        for nic in sighting
            .hardware
            .nics
            .iter_mut()
            .filter(|it| is_listening && it.port.is_empty())
        {
            if let Some(known) = self
                .sighting
                .hardware
                .nics
                .iter()
                .find(|it| it.mac == nic.mac)
            {
                (nic.switch, nic.port) = (known.switch.clone(), known.port.clone());
            }
        }
        sighting
    }
}

impl DiscoveryReport {
    /// A report that came from this address.
    pub fn new(mac: Mac, source: IpAddr, agent: Sha256, hardware: Hardware) -> Self {
        let (address, address6) = match source {
            IpAddr::V4(address) => (address, None),
            IpAddr::V6(address) => (Ipv4Addr::UNSPECIFIED, Some(address)),
        };
        Self {
            mac,
            address,
            address6,
            agent,
            hardware,
        }
    }

    /// The address from which it came.
    pub fn source(&self) -> IpAddr {
        self.address6.map_or(self.address.into(), IpAddr::V6)
    }

    /// The MAC that it booted from, and then the others.
    pub fn macs(&self) -> impl Iterator<Item = Mac> {
        std::iter::once(self.mac).chain(self.hardware.macs().filter(|it| *it != self.mac))
    }

    /// The NIC that says where it is: the one that it booted from, or else any that has heard its switch.
    pub fn link(&self) -> Option<&super::hardware::Nic> {
        let linked = self.hardware.nics.iter().filter(|it| !it.port.is_empty());
        linked.min_by_key(|it| it.mac.parse::<Mac>().ok() != Some(self.mac))
    }
}
