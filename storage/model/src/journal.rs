//! The journal: who did what, and who had which address.
//!
//! It consists of streams. The entries of a stream are numbered from 1, and each has the digest of the one before. The
//! newest ones, the tail, are rows of the state. Older ones are in sealed files, of which the state has one row each.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::access::Labels;
use crate::event::Subject;
use crate::schema::{self, Corrupt};
use crate::{Actor, ClientKey, LeaseState, Mac, Object, Octets, Revision, Sha256, Timestamp};

/// A part of the journal. Each has its own limits, so that hosts on the network cannot push out what people did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stream {
    /// The part of the audit record that grows with the number of machines: what each does in a job, and which secrets
    /// it fetches. Within one revision it comes first, because a job ends after its machines.
    Machines,
    /// The audit record: what was done. It is also the history of objects.
    Audit,
    /// The part of the audit record that anybody can cause: refusals and failed sign-ons.
    Refusals,
    /// Alerts, for webhooks.
    Alerts,
    /// Leases that have ended.
    Leases,
}

impl Stream {
    /// Every stream.
    pub const ALL: [Self; 5] = [
        Self::Audit,
        Self::Refusals,
        Self::Alerts,
        Self::Leases,
        Self::Machines,
    ];

    /// Its word in the API and in the keys of rows.
    pub fn word(self) -> &'static str {
        match self {
            Self::Audit => "audit",
            Self::Refusals => "refusals",
            Self::Alerts => "alerts",
            Self::Leases => "leases",
            Self::Machines => "machines",
        }
    }
}

/// How a request proved who sent it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    /// It did not.
    #[default]
    Nothing,
    /// By a password.
    Password,
    /// By a token of Muster.
    Token,
    /// By a token that a provider has signed.
    Provider,
    /// It came from root, on the socket of the node.
    Socket,
}

/// Where a request came from.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Origin {
    /// How it proved who sent it.
    pub proof: Proof,
    /// The name of the node that got it.
    pub node: String,
    /// The address of the client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<IpAddr>,
    /// The id of its token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// The name of its token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_name: Option<String>,
    /// On the socket: the login name of the person, also behind `sudo`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<String>,
}

/// What became of an act.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Ending")]
pub enum ActEnding {
    /// It was done.
    Done,
    /// Credentials or permissions were missing.
    Refused,
    /// It was allowed, but could not be done.
    Failed,
}

/// Something that somebody did or tried.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Act {
    /// Who.
    pub actor: Actor,
    /// From where. Absent if a node or a machine acted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// One word, for example `created`, `updated`, `deleted` or `read`.
    pub action: String,
    /// A kind of object in the singular, or another word such as `node`, `install`, `token` or `backup`.
    pub kind: String,
    /// The key of the thing. Installs and locks have the name of their machine, tokens that of their user.
    pub key: String,
    /// What became of it.
    pub outcome: ActEnding,
    /// More about it, for people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
    /// How often it happened, if this entry stands for all that a node saw in a minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// The labels that the machine had, if the act is about something of a machine. They decide who may read this.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    pub labels: Labels,
    /// The fields of an object that changed, secret ones too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<String>,
    /// An object before it was updated, without secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Box<Object>>,
    /// The revision of the object before it was updated or deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_revision: Option<Revision>,
    /// The thing after the act, or before it if it was deleted. It has no secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<Box<Subject>>,
    /// The params of an order, without the values of secure ones.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
    /// Whether a tenant has set the static addresses of the object.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tenant_network: bool,
    /// Whether the object is a machine whose bootenv is that of an install, a job or a pool.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub temporary_bootenv: bool,
}

impl Act {
    /// Ends the detail of a provider's session whose sign-on has an entry of its own. Only old entries lack it.
    pub const OF_SIGN_ON: &str = ", from a sign-on";

    /// An act that was done, with nothing more to say about it.
    pub fn new(actor: Actor, origin: Option<Origin>, action: &str, kind: &str, key: &str) -> Self {
        Self {
            actor,
            origin,
            action: action.to_owned(),
            kind: kind.to_owned(),
            key: key.to_owned(),
            outcome: ActEnding::Done,
            detail: String::new(),
            count: None,
            labels: Labels::new(),
            fields: Vec::new(),
            before: None,
            before_revision: None,
            subject: None,
            params: BTreeMap::new(),
            tenant_network: false,
            temporary_bootenv: false,
        }
    }
}

/// The time in which one client had an address. It is written when it ends; renewals leave nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Tenure")]
pub struct LeasePeriod {
    /// The address.
    pub address: Ipv4Addr,
    /// The name of the subnet.
    pub subnet: String,
    /// The client.
    pub client: ClientKey,
    /// Its hardware address.
    pub mac: Option<Mac>,
    /// Its host name, option 12.
    pub hostname: Option<String>,
    /// The name that its machine had.
    pub machine: Option<String>,
    /// When it got the address.
    pub from: Timestamp,
    /// When it lost it.
    pub to: Timestamp,
    /// How it lost it.
    pub ended: LeaseState,
}

/// What an entry says.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Body {
    /// In all streams but that of leases.
    Act(Box<Act>),
    /// In the stream of leases.
    #[serde(rename = "tenure")]
    LeasePeriod(LeasePeriod),
}

/// One entry of a stream.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JournalEntry {
    /// Its number in the stream.
    pub number: u64,
    /// The SHA-256 of the entry before, in its stored form. Zeros in the first one.
    pub previous: Octets,
    /// When it was written.
    pub at: Timestamp,
    /// The revision of the write.
    pub revision: Revision,
    /// What it says.
    pub body: Body,
}

impl JournalEntry {
    /// Reads the stored form.
    pub fn decode(stored: &[u8]) -> Result<Self, Corrupt> {
        schema::decode("journal entry", stored)
    }

    /// The stored form.
    pub fn encode(&self) -> Result<Vec<u8>, Corrupt> {
        schema::encode("journal entry", self)
    }
}

/// An entry in the tail. It stays in its stored form, which takes less memory and is what the digest covers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TailEntry {
    /// Its stream.
    pub stream: Stream,
    /// Its number.
    pub number: u64,
    /// When it was written.
    pub at: Timestamp,
    /// A [`JournalEntry`].
    pub stored: Octets,
}

/// A sealed file with consecutive entries. It is a blob that all nodes hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JournalFile {
    /// Its stream.
    pub stream: Stream,
    /// The number of its first entry.
    pub first: u64,
    /// The number of its last entry.
    pub last: u64,
    /// When its first entry was written.
    pub first_at: Timestamp,
    /// When its last entry was written.
    pub last_at: Timestamp,
    /// The SHA-256 of its last entry, in its stored form.
    pub chain: Sha256,
    /// The SHA-256 of the file.
    pub sha256: Sha256,
    /// Its length in bytes.
    pub size: u64,
}

/// Who is sent the journal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Receiver {
    /// The syslog server in the settings.
    Syslog,
    /// The webhook with this name.
    Webhook(String),
}

/// How far a receiver has come, so that any node can go on. It begins where the journal stood when it was set up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Delivery {
    /// The receiver.
    pub receiver: Receiver,
    /// For each stream, the number of the last entry that needs no more sending.
    pub through: BTreeMap<Stream, u64>,
    /// Why the next one could not be sent.
    pub problem: Option<String>,
}
