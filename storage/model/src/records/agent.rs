//! By what the agents of a machine are known. Since schema 5.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Actor, Arch, Environment, Revision, Sha256, Timestamp};

/// The agents of one machine. A boot of `rescue` must not end the credential of the installed system, so there are two.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Agents {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// That of the system on its disk.
    pub system: Option<Credential>,
    /// That of the system that it last booted into memory.
    pub memory: Option<Credential>,
    /// The digest of the token of `machines enroll`, and its end.
    pub invitation: Option<(Sha256, Timestamp)>,
    /// The user with whose right that token ends. Since schema 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invited_by: Option<Actor>,
    /// The last install whose token was traded for a credential.
    pub install: Option<Revision>,
    /// When the token of another boot was last traded.
    pub booted_at: Option<Timestamp>,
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
}

/// One start of an agent that has shown its credential.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AgentProcess {
    /// Where it runs.
    pub environment: Environment,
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
        [Arch::X86_64, Arch::Arm64]
            .into_iter()
            .any(|it| Self::program(it) == path)
    }

    /// Where the agent with this secret runs.
    pub fn environment_of(&self, hash: &Sha256) -> Option<Environment> {
        let both = [
            (self.system, Environment::System),
            (self.memory, Environment::Memory),
        ];
        both.into_iter().find_map(|(credential, environment)| {
            (credential?.hash == *hash).then_some(environment)
        })
    }
}
