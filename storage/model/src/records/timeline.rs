//! Timelines: the steps of a booting machine, as the nodes that took part saw them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Arch, GrantLapse, InstallPhase, Mac, NodeId, Revision, Timestamp};

/// How many facts are kept for one machine.
pub const FACTS_MAX: usize = 64;

/// The last facts about the boots of a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timeline {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// The facts, in the order in which they were written. At most [`FACTS_MAX`].
    pub facts: Vec<Fact>,
    /// The boot that is running now, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub under_way: Option<UnderWay>,
    /// The architecture that its firmware or loader said last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arch: Option<Arch>,
    /// The addresses that its NICs last took from another DHCP server.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub external_leases: Vec<ExternalLease>,
    /// The addresses that its NICs have taken by DHCPv6, the one of its last boot first. They say in which subnets the
    /// machine is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses6: Vec<Ipv6Addr>,
    /// Those of them that its present OS was not seen to use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed6: Vec<Ipv6Addr>,
    /// When it last left a bootenv. The tokens of earlier boots stay ended if it returns to that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_bootenv: Option<Revision>,
}

/// An address that a NIC took from the DHCP server of a subnet in proxy mode. Nodes see only the client's request, so
/// they do not know when the lease expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExternalLease {
    /// The NIC.
    pub mac: Mac,
    /// The address.
    pub address: Ipv4Addr,
}

/// A boot that has not finished: its kernel was not sent yet, or its install has not ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnderWay {
    /// The bootenv that the machine boots.
    pub bootenv: String,
    /// The number of the attempt, if this is an install.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<u32>,
    /// When the boot last made progress.
    pub progress_at: Timestamp,
    /// Whether an alert was raised because it made no progress.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stalled: bool,
}

/// A step of a boot that a node saw.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fact {
    /// When the node first saw it.
    pub at: Timestamp,
    /// When the node last saw it, if it saw it several times.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// How many times in a row the node saw it.
    #[serde(default = "once", skip_serializing_if = "is_once")]
    pub times: u32,
    /// The node. Absent if this follows from the state of the cluster, and no node saw it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// The step.
    pub step: TimelineStep,
}

fn once() -> u32 {
    1
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde requires it")]
fn is_once(times: &u32) -> bool {
    *times == 1
}

/// A step of a boot. Each step says only what a node saw: a script that was served may never have run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Step")]
pub enum TimelineStep {
    /// The firmware or a loader was offered an address.
    Offered {
        /// The address.
        address: Ipv4Addr,
    },
    /// The firmware or a loader got an address.
    Bound {
        /// The address.
        address: Ipv4Addr,
    },
    /// A node sent the whole loader that the firmware runs first.
    Loader {
        /// The name of the file.
        name: String,
    },
    /// A node served the boot script.
    Script {
        /// What the script boots: a bootenv, `local` or `hold`.
        boots: String,
        /// The revision of the state from which the script was made.
        revision: Revision,
        /// The number of the attempt, if this is an install.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempt: Option<u32>,
        /// Why the script told the machine to wait, if it did.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        why: String,
    },
    /// A node sent the whole kernel.
    Kernel {
        /// The path of the artifact.
        path: String,
    },
    /// A node sent a whole initrd.
    Initrd {
        /// The path of the artifact.
        path: String,
    },
    /// A node sent another whole file: an artifact or a rendered file.
    File {
        /// The path of the file.
        path: String,
    },
    /// The machine sent a callback.
    Reported,
    /// The install of the machine ended.
    Install {
        /// The result.
        phase: InstallPhase,
        /// Why it ended, for people.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        why: String,
        /// Set in place of `why` if its grant had lapsed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        lapse: Option<Box<GrantLapse>>,
    },
    /// The boot made no progress for too long.
    Stalled,
    /// A node in proxy mode told the firmware or a loader what to boot.
    ProxyOffered,
    /// The machine took a new address from another DHCP server.
    ExternallyBound {
        /// The address.
        address: Ipv4Addr,
    },
    /// The firmware or a loader was offered an IPv6 address.
    Offered6 {
        /// The address.
        address: Ipv6Addr,
    },
    /// The firmware or a loader got an IPv6 address.
    Bound6 {
        /// The address.
        address: Ipv6Addr,
    },
    /// The OS got an IPv6 address that it did not have before.
    OsBound6 {
        /// The address.
        address: Ipv6Addr,
    },
    /// The machine fetched a rendered file or reported from an IPv6 address that was not confirmed.
    Used6 {
        /// The address.
        address: Ipv6Addr,
    },
    /// The machine reported how far it has come with an image.
    Download(Box<ImageDownload>),
}

/// The download of an image, as its machine reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ImageDownload {
    /// The path of the image.
    pub path: String,
    /// The machine that has sent most of it. None if the nodes have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<IpAddr>,
    /// How many bytes have arrived.
    pub received: u64,
    /// How many it has.
    pub size: u64,
    /// The average rate.
    pub bytes_per_sec: u64,
}

impl TimelineStep {
    /// Whether it is an answer of DHCP to the firmware or a loader.
    pub fn is_dhcp_answer(&self) -> bool {
        matches!(
            self,
            Self::ProxyOffered
                | Self::Offered { .. }
                | Self::Bound { .. }
                | Self::Offered6 { .. }
                | Self::Bound6 { .. }
        )
    }

    /// The word for this step in metrics and traces.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Offered { .. } | Self::Offered6 { .. } | Self::ProxyOffered => "offered",
            Self::Bound { .. }
            | Self::Bound6 { .. }
            | Self::OsBound6 { .. }
            | Self::Used6 { .. }
            | Self::ExternallyBound { .. } => "bound",
            Self::Loader { .. } => "loader",
            Self::Script { .. } => "script",
            Self::Kernel { .. } => "kernel",
            Self::Initrd { .. } => "initrd",
            Self::File { .. } | Self::Download(_) => "file",
            Self::Reported => "reported",
            Self::Install { .. } => "install",
            Self::Stalled => "stalled",
        }
    }
}

/// A step of a boot that a node saw, as it reports it to the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Seen {
    /// The machine.
    pub machine: Uuid,
    /// When the node saw it, by the cluster's time.
    pub at: Timestamp,
    /// The step.
    pub step: TimelineStep,
}

/// A new fact of a timeline, as an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BootStep {
    /// The machine.
    pub machine: Uuid,
    /// What a node saw.
    pub fact: Fact,
}
