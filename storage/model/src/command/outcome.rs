//! What became of a proposal: what it did, or why it was refused.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Install, Lease, NodeId, ObjectKind, Revision, UnerasedDisks};

/// The outcome of a proposal. It is the same on every node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalOutcome {
    /// The revision of the proposal.
    pub revision: Revision,
    /// What the command did, or why it was refused.
    pub result: Result<Effect, Rejection>,
}

/// What a command did.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// The command was carried out, and has no other result.
    Done,
    /// An object was written.
    Stored {
        /// Its kind.
        kind: ObjectKind,
        /// Its key.
        key: String,
        /// Whether the object is new.
        created: bool,
    },
    /// The effects of a `Many`, one for each command.
    Many(Vec<Effect>),
    /// A client got a lease, or its lease was extended.
    Bound(Box<Lease>),
    /// A node with this id was added.
    Member(NodeId),
    /// This many leases ended or became free.
    Ended(u32),
    /// An install was changed, and is now as given here.
    Install(Box<Install>),
    /// A callback with a token was stored.
    Reported(TokenUse),
    /// The job with this number was ordered.
    Job(u64),
    /// All machines of a claim, or those of a release.
    Claimed(Vec<Uuid>),
}

/// What the token of a callback did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenUse {
    /// It ended the install.
    Used,
    /// Nothing: the machine had already reported the same result.
    Repeated,
    /// Nothing: the install attempt of this token has ended.
    Spent,
}

/// Why a command was refused. The text says what to do next. Programs use [`Rejection::code`], which never changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Rejection {
    /// The object does not exist.
    #[error("{kind} `{key}` does not exist")]
    NotFound {
        /// Kind of the object.
        kind: String,
        /// Its key.
        key: String,
    },
    /// The object exists already.
    #[error("{kind} `{key}` exists already; to replace it use apply or put")]
    Exists {
        /// Kind of the object.
        kind: String,
        /// Its key.
        key: String,
    },
    /// The command conflicts with the present state; the text says how.
    #[error("{0}")]
    Conflict(String),
    /// The object is not at the expected revision.
    #[error("the object has changed and is now at revision {current}; read it again, then retry")]
    Stale {
        /// The present revision of the object, or 0 if it does not exist.
        current: Revision,
    },
    /// A retry that came so late that the cluster no longer knows whether the first try was applied.
    #[error("this request may already have been applied; read the object before you retry")]
    Forgotten,
    /// The idempotency key was used for another request.
    #[error("this idempotency key belongs to another request; use a new key for each request")]
    KeyReused,
    /// The cluster cannot remember more idempotency keys.
    #[error("too many idempotency keys are in use; try again later, or write without a key")]
    KeysFull,
    /// The object breaks a rule.
    #[error("{field}: {problem}")]
    Invalid {
        /// Path of the field.
        field: String,
        /// What is wrong with the field, and how to correct it.
        problem: String,
    },
    /// The artifact is larger than the settings allow.
    #[error("an artifact may have at most {limit} bytes (`artifacts.max_bytes` in the settings)")]
    TooLarge {
        /// The largest allowed size, in bytes.
        limit: u64,
    },
    /// The artifact does not fit into the quota for all artifacts.
    #[error(
        "only {left} bytes are left of the {quota} bytes for artifacts; delete artifacts that nobody \
         needs, or raise `artifacts.quota_bytes` in the settings"
    )]
    Quota {
        /// The quota, in bytes.
        quota: u64,
        /// How many bytes of the quota are left.
        left: u64,
    },
    /// Another object needs this one.
    #[error("{kind} `{key}` is used by {by}; change that first")]
    InUse {
        /// Kind of the object.
        kind: String,
        /// Its key.
        key: String,
        /// The objects that need it.
        by: String,
    },
    /// The machine is locked.
    #[error(
        "machine `{machine}` is locked{}; to unlock it run `muster machines unlock {machine}`",
        told(.reason)
    )]
    Locked {
        /// The name of the machine.
        machine: String,
        /// Why it is locked; can be empty.
        reason: String,
    },
    /// Another client has the address, or nobody may get it yet.
    #[error("address {address} belongs to another client")]
    AddressTaken {
        /// The address.
        address: Ipv4Addr,
    },
    /// The client may not have this address on its network.
    #[error("this client may not have address {address} on this network")]
    NotForClient {
        /// The address.
        address: Ipv4Addr,
    },
    /// The join token is unknown, expired or revoked.
    #[error("the join token is not valid; make a new one with `muster cluster join-token`")]
    TokenRefused,
    /// The user or the token was taken back while the write was on its way.
    #[error("the user or the token is no longer valid")]
    Revoked,
    /// A pool has too few free machines that fit a claim; the text says why.
    #[error("{0}")]
    NoMachines(String),
    /// The same, because their releases would fail. This is about the first of them.
    #[error("the pool has too few machines that a release would erase")]
    NoErasableMachines(Box<UnerasedDisks>),
    /// The machine that is offered or rebuilt could not be released.
    #[error("a release would not erase all disks of the machine")]
    Unerasable(Box<UnerasedDisks>),
    /// The command would harm a machine that is in use.
    #[error("machine `{machine}` is in use, and the request does not override that")]
    Protected {
        /// The name of the first such machine.
        machine: String,
    },
    /// The command would destroy data that its sender has not accepted to lose.
    #[error("this would erase data of machine `{machine}`; make a dry run to see which")]
    DataLoss {
        /// The name of the first such machine.
        machine: String,
    },
    /// The command would do something else to disks than its dry run has shown.
    #[error(
        "the machines or their disks have changed since the plan was shown, so nothing was done; try again"
    )]
    PlanChanged,
}

impl Rejection {
    /// A code for programs. It never changes.
    pub fn code(&self) -> &'static str {
        match self {
            Self::NotFound { .. } => "not_found",
            Self::Exists { .. } => "exists",
            Self::Conflict(_) | Self::Unerasable(_) => "conflict",
            Self::Stale { .. } => "stale",
            Self::Invalid { .. } => "invalid",
            Self::InUse { .. } => "in_use",
            Self::Locked { .. } => "locked",
            Self::AddressTaken { .. } => "address_taken",
            Self::NotForClient { .. } => "not_for_client",
            Self::TokenRefused => "token_refused",
            Self::Revoked => "unauthorized",
            Self::Forgotten => "forgotten",
            Self::KeyReused => "key_reused",
            Self::KeysFull => "keys_full",
            Self::TooLarge { .. } => "too_large",
            Self::Quota { .. } => "quota",
            Self::NoMachines(_) | Self::NoErasableMachines(_) => "no_machines",
            Self::Protected { .. } => "protected",
            Self::DataLoss { .. } => "data_loss",
            Self::PlanChanged => "plan_changed",
        }
    }
}

/// The reason in parentheses, or nothing if there is none.
fn told(reason: &str) -> String {
    match reason {
        "" => String::new(),
        reason => format!(" ({reason})"),
    }
}
