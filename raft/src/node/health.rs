//! The health verdict of a node. `crate::health` decides it, and everything that asks whether a node works reads it.

use serde::{Serialize, Serializer};

/// Whether a node takes and commits log entries, or else why not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthState {
    /// Replication works.
    Healthy,
    /// It is not heard from. Only its peers say this.
    Down,
    /// It has stopped taking part, for example after a disk error.
    Fault,
    /// Its data is older than what it has acknowledged, and it has not caught up yet.
    RolledBack,
    /// A firewall or a route lets connections through in one direction only.
    PortBlocked,
    /// Only small packets pass between it and the nodes that it needs.
    LargePacketsLost,
    /// It reaches no leader that has a quorum.
    NoQuorum,
    /// The leader hears a quorum, but commits nothing.
    CannotCommit,
    /// It gets no entries from the leader.
    Stalled,
    /// It gets entries, but is far behind or has only just started.
    CatchingUp,
}

impl HealthState {
    /// Every state.
    pub const ALL: [Self; 10] = [
        Self::Healthy,
        Self::Down,
        Self::Fault,
        Self::RolledBack,
        Self::PortBlocked,
        Self::LargePacketsLost,
        Self::NoQuorum,
        Self::CannotCommit,
        Self::Stalled,
        Self::CatchingUp,
    ];

    /// Its name in the API, in metrics and between peers.
    pub fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Down => "down",
            Self::Fault => "fault",
            Self::RolledBack => "rolled_back",
            Self::PortBlocked => "port_blocked",
            Self::LargePacketsLost => "large_packets_lost",
            Self::NoQuorum => "no_quorum",
            Self::CannotCommit => "cannot_commit",
            Self::Stalled => "stalled",
            Self::CatchingUp => "catching_up",
        }
    }

    /// The state with this name. One that only a newer version knows counts as stalled.
    pub fn named(name: &str) -> Self {
        let mut all = Self::ALL.into_iter();
        all.find(|state| state.name() == name)
            .unwrap_or(Self::Stalled)
    }

    /// Whether the node is worse off than its peers, so that they should answer clients first. A missing quorum and a
    /// leader that cannot commit affect all nodes alike.
    pub fn is_left_behind(self) -> bool {
        !matches!(self, Self::Healthy | Self::NoQuorum | Self::CannotCommit)
    }
}

impl Serialize for HealthState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// The health verdict of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Health {
    /// The verdict.
    pub state: HealthState,
    /// What is wrong, and what to check. Empty for a healthy node.
    pub reason: String,
}

impl Health {
    /// The verdict of a node on which replication works.
    pub const HEALTHY: Self = Self {
        state: HealthState::Healthy,
        reason: String::new(),
    };

    /// A verdict with its reason.
    pub fn new(state: HealthState, reason: impl Into<String>) -> Self {
        Self {
            state,
            reason: reason.into(),
        }
    }

    /// Whether replication works on the node.
    pub fn is_healthy(&self) -> bool {
        self.state == HealthState::Healthy
    }
}
