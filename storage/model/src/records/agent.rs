//! By what the agents of a machine are known.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Actor, Arch, Environment, Mac, Revision, Sha256, Timestamp};

/// The agents of one machine. A boot of `rescue` must not end the credential of the installed OS, so there are two.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Agents {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// That of the OS on its disk.
    #[serde(rename = "system")]
    pub os: Option<Credential>,
    /// The host to which `os` is bound. None until an agent has said where it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<AgentHost>,
    /// That of the OS that it last booted into memory.
    pub memory: Option<Credential>,
    /// The digest of the token of `machines enroll`, and its end.
    pub invitation: Option<(Sha256, Timestamp)>,
    /// The user with whose permission that token ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invited_by: Option<Actor>,
    /// The last install whose token was traded for a credential.
    pub install: Option<Revision>,
    /// When the token of another boot was last traded.
    pub booted_at: Option<Timestamp>,
    /// The end of the last token of a diskless OS that was traded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diskless_token_end: Option<Timestamp>,
}

/// The secret of one agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Credential {
    /// The digest of the secret.
    pub hash: Sha256,
    /// When the agent enrolled.
    pub since: Timestamp,
    /// At which revision.
    pub revision: Revision,
    /// Whether the agent runs in a diskless OS. That is in memory, but counts as the machine's OS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_diskless: bool,
}

/// What tells a host from one with a copy of its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AgentHost {
    /// The UUID that its firmware says.
    pub uuid: Option<String>,
    /// The serial that its firmware says.
    pub serial: Option<String>,
    /// The MACs of its NICs.
    pub macs: BTreeSet<Mac>,
}

impl AgentHost {
    /// The most MACs that are kept of a host. Large servers have a dozen ports.
    pub const MACS_MAX: usize = 32;

    /// Whether both are one host, perhaps with other NICs or with other firmware.
    pub fn is_same(&self, other: &Self) -> bool {
        if self.firmware_differs(other) {
            // Clones of a virtual machine may have one of their NICs in common.
            let has_kept_nics =
                self.macs.is_subset(&other.macs) || other.macs.is_subset(&self.macs);
            return self.shares_nic(other) && has_kept_nics;
        }
        self.shares_nic(other) || self.firmware_beside(other).next().is_some()
    }

    /// Whether both are one host, and nothing speaks against it.
    pub fn is_surely(&self, other: &Self) -> bool {
        self.shares_nic(other) && !self.firmware_differs(other)
    }

    fn shares_nic(&self, other: &Self) -> bool {
        !self.macs.is_disjoint(&other.macs)
    }

    fn firmware_differs(&self, other: &Self) -> bool {
        self.firmware_beside(other)
            .any(|(own, others)| own != others)
    }

    /// The values that the firmware of both says.
    fn firmware_beside<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let uuids = self.uuid.as_deref().zip(other.uuid.as_deref());
        let serials = self.serial.as_deref().zip(other.serial.as_deref());
        uuids.into_iter().chain(serials)
    }
}

impl fmt::Display for AgentHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let marks = [
            self.macs.first().map(|it| format!("MAC {it}")),
            self.serial.as_ref().map(|it| format!("serial {it}")),
            self.uuid.as_ref().map(|it| format!("UUID {it}")),
        ];
        f.write_str(&Vec::from_iter(marks.into_iter().flatten()).join(", "))
    }
}

/// One start of an agent that has shown its credential.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AgentProcess {
    /// Where it runs.
    pub environment: Environment,
    /// Whether that OS is a diskless OS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_diskless: bool,
    /// The id of this boot of its machine.
    pub boot: Uuid,
    /// A random id that it chose at its start.
    pub id: Uuid,
}

impl Agents {
    /// For how long a token can be traded for a credential, in seconds.
    pub const TOKEN_SECS: u64 = 24 * 3600;

    /// The path of the artifact that is the program of the agent.
    pub fn program(arch: Arch) -> String {
        format!("muster/agent-{arch}")
    }

    /// Whether agents replace themselves with the artifact at this path.
    pub fn is_program(path: &str) -> bool {
        Arch::ALL.map(Self::program).iter().any(|own| own == path)
    }

    /// Where the agent with this secret runs.
    pub fn environment_of(&self, hash: &Sha256) -> Option<Environment> {
        let both = [
            (self.os, Environment::Os),
            (self.memory, Environment::Memory),
        ];
        both.into_iter().find_map(|(credential, environment)| {
            let credential = credential.filter(|known| known.hash == *hash)?;
            Some(if credential.is_diskless {
                Environment::Os
            } else {
                environment
            })
        })
    }

    /// Whether the agent with this secret runs in a diskless OS.
    pub fn is_diskless(&self, hash: &Sha256) -> bool {
        self.memory
            .is_some_and(|known| known.is_diskless && known.hash == *hash)
    }
}
