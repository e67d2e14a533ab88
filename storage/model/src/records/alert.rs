//! Alerts: what nodes report because people should look into it.

use std::net::{Ipv4Addr, Ipv6Addr};

use serde::{Deserialize, Serialize};

use uuid::Uuid;

use crate::{LapsedStep, Mac, NodeId, PowerAction, Sha256, Timestamp, UnerasedDisks};

/// A problem that a node saw. It becomes an event, and has no other effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alert {
    /// The node that saw the problem.
    pub node: NodeId,
    /// The problem.
    pub trouble: AlertKind,
}

/// The problem that an alert is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", rename = "Trouble")]
pub enum AlertKind {
    /// A client accepted the offer of an unknown DHCP server: it is not a node, and the
    /// subnet does not list it in `foreign_servers`.
    ForeignServer {
        /// Name of the subnet.
        subnet: String,
        /// The address by which the server identifies itself (option 54).
        server: Ipv4Addr,
        /// The client.
        client: Option<Mac>,
    },
    /// Another host than the client uses an address that was offered. Nobody gets the address for a while.
    AddressInUse {
        /// Name of the subnet.
        subnet: String,
        /// The address.
        address: Ipv4Addr,
        /// The hardware address of the host that answered for it.
        by: Option<Mac>,
    },
    /// The node had no quorum for longer than an election takes.
    Minority {
        /// When this began.
        since: Timestamp,
        /// When this ended.
        until: Timestamp,
    },
    /// The install of a machine failed. The machine boots its disk now.
    InstallFailed {
        /// The machine.
        machine: Uuid,
        /// The bootenv that should have installed it.
        bootenv: String,
        /// How many attempts it took.
        attempts: u32,
        /// Why it failed, for people.
        why: String,
    },
    /// A machine began to boot, and then made no progress for too long.
    BootStalled {
        /// The machine.
        machine: Uuid,
        /// The bootenv that it should boot.
        bootenv: String,
        /// When it last made progress.
        since: Timestamp,
    },
    /// An artifact on the node's disk was damaged. The node moves the file aside and fetches it again.
    ArtifactDamaged {
        /// The digest that the file should have.
        sha256: Sha256,
        /// What is wrong with the file.
        problem: String,
    },
    /// A copy of a member's data directory was started on another host, and was refused.
    NodeCopied {
        /// Name of the member.
        member: String,
        /// Where the member serves.
        address: String,
        /// Where the copy was started.
        copy: String,
    },
    /// An order to switch a machine failed, or nobody knows what came of it.
    PowerFailed {
        /// The machine.
        machine: Uuid,
        /// What was ordered.
        action: PowerAction,
        /// Why, for people.
        why: String,
    },
    /// A job has paused, because a step has failed or was interrupted. Or a step of `always`
    /// has failed after a failure or a cancel.
    JobPaused {
        /// The job.
        job: u64,
        /// The machine of that step.
        machine: Uuid,
        /// Why, for people.
        why: String,
        /// Set in place of `why` if the grant of that step had lapsed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        lapsed: Option<Box<LapsedStep>>,
    },
    /// The token or the credential of an agent was shown on a host that is not its machine, and was refused.
    WrongHost {
        /// The machine.
        machine: Uuid,
        /// Why, for people.
        why: String,
    },
    /// The BMC of a machine reports worse health than before.
    HardwareFault {
        /// The machine.
        machine: Uuid,
        /// What it reports.
        report: crate::HealthReport,
    },
    /// A claim expires soon, and its machines are released then.
    ClaimExpiring {
        /// The first of its machines.
        machine: Uuid,
        /// Its holder.
        holder: String,
        /// Its pool.
        pool: String,
        /// Its user.
        user: String,
        /// When it expires.
        at: Timestamp,
    },
    /// A DHCPv6 client has found that another host uses its address. It gets no other one.
    AddressDeclined {
        /// Name of the IPv6 subnet.
        subnet: String,
        /// The address.
        address: Ipv6Addr,
        /// The client.
        client: Option<Mac>,
    },
    /// The release of a machine has failed, so nobody can claim it.
    ReleaseFailed {
        /// The machine.
        machine: Uuid,
        /// Its pool.
        pool: String,
        /// Why, for people.
        why: String,
        /// Set in place of `why` if that is because of its disks.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        unerased: Option<Box<UnerasedDisks>>,
    },
}

impl AlertKind {
    /// All words that [`AlertKind::label`] returns.
    pub const LABELS: [&str; 14] = [
        "foreign_server",
        "address_in_use",
        "minority",
        "install_failed",
        "boot_stalled",
        "artifact_damaged",
        "node_copied",
        "power_failed",
        "job_paused",
        "wrong_host",
        "claim_expiring",
        "hardware_fault",
        "address_declined",
        "release_failed",
    ];

    /// The word for this problem. It is also the key of the event.
    pub fn label(&self) -> &'static str {
        match self {
            Self::ForeignServer { .. } => "foreign_server",
            Self::AddressInUse { .. } => "address_in_use",
            Self::Minority { .. } => "minority",
            Self::InstallFailed { .. } => "install_failed",
            Self::BootStalled { .. } => "boot_stalled",
            Self::ArtifactDamaged { .. } => "artifact_damaged",
            Self::NodeCopied { .. } => "node_copied",
            Self::PowerFailed { .. } => "power_failed",
            Self::JobPaused { .. } => "job_paused",
            Self::WrongHost { .. } => "wrong_host",
            Self::ClaimExpiring { .. } => "claim_expiring",
            Self::HardwareFault { .. } => "hardware_fault",
            Self::AddressDeclined { .. } => "address_declined",
            Self::ReleaseFailed { .. } => "release_failed",
        }
    }

    /// The machine that the problem is about.
    pub fn machine(&self) -> Option<Uuid> {
        match self {
            Self::InstallFailed { machine, .. }
            | Self::BootStalled { machine, .. }
            | Self::PowerFailed { machine, .. }
            | Self::JobPaused { machine, .. }
            | Self::WrongHost { machine, .. }
            | Self::HardwareFault { machine, .. }
            | Self::ClaimExpiring { machine, .. }
            | Self::ReleaseFailed { machine, .. } => Some(*machine),
            Self::ForeignServer { .. }
            | Self::AddressInUse { .. }
            | Self::Minority { .. }
            | Self::ArtifactDamaged { .. }
            | Self::NodeCopied { .. }
            | Self::AddressDeclined { .. } => None,
        }
    }
}
