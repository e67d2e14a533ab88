//! The operations of clients and the faults, in microseconds since the start.

use std::net::Ipv4Addr;
use std::time::Instant;

use muster_linear::{ClientAction, Told};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use crate::clients::one_address::Gaps;

/// One record.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "of", rename_all = "snake_case")]
pub enum HistoryRecord {
    /// An operation on an object.
    Call(ObjectCall),
    /// A DHCP request and its answer.
    Exchange(Exchange),
    /// A machine was switched on.
    Boot(Boot),
    /// An order to switch a machine.
    Switch(Switch),
    /// An injected fault.
    Fault(InjectedFault),
    /// How long the virtual IP did not answer during the last fault.
    Gaps(Gaps),
    /// A node was asked whether it is ready.
    Readiness(Readiness),
    /// A write of the writer of a node was acknowledged.
    Written {
        /// When.
        at: u64,
        /// Through which node.
        node: String,
    },
}

/// What a load balancer and an operator see of a node at one moment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Readiness {
    /// When the node answered, or the request timed out.
    pub at: u64,
    /// The node.
    pub node: String,
    /// The revision that the node had applied, if it said that it is ready.
    pub ready_at_revision: Option<u64>,
}

/// An operation on an object, over the API.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ObjectCall {
    /// When the request was sent.
    pub start: u64,
    /// When the request was answered or timed out.
    pub end: u64,
    /// The client.
    pub client: String,
    /// The node that was asked.
    pub node: String,
    /// The object.
    pub key: String,
    /// What was asked for.
    pub action: ClientAction,
    /// The result.
    pub told: Told,
    /// Status of the answer, if there was one.
    pub status: Option<u16>,
    /// The revision that the node had applied when it answered.
    pub revision: Option<u64>,
}

/// What a DHCP client wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Intent {
    /// An address: DISCOVER, OFFER, REQUEST.
    Bind,
    /// To renew at the server that gave the address (RENEWING).
    Renew,
    /// To renew at any server (REBINDING).
    Rebind,
    /// To confirm its address (INIT-REBOOT).
    Reboot,
    /// To release its address. There is no answer.
    Release,
    /// To decline its address. There is no answer.
    Decline,
}

/// The answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// ACK.
    Ack,
    /// NAK.
    Nak,
    /// No answer came before the last time-out.
    Nothing,
}

/// A DHCP request and its answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Exchange {
    /// When the first message was sent.
    pub start: u64,
    /// When the last REQUEST was sent, or else the first message. The lease counts from this time.
    pub requested: u64,
    /// When the answer came, or the last time-out ended.
    pub end: u64,
    /// The client.
    pub mac: String,
    /// Whether it went through a relay.
    pub relayed: bool,
    /// What it wanted.
    pub want: Intent,
    /// The answer.
    pub said: Response,
    /// The address that it asked for, or was given.
    pub address: Option<Ipv4Addr>,
    /// The lease time.
    pub seconds: Option<u32>,
    /// The source address of the answer.
    pub from: Option<Ipv4Addr>,
}

/// A machine from power-on to its callback.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Boot {
    /// When it was switched on.
    pub start: u64,
    /// When it was up, or had nothing left to try.
    pub end: u64,
    /// Its MAC.
    pub mac: String,
    /// Its firmware.
    pub model: String,
    /// Whether it came up.
    pub up: bool,
    /// Fetches that another node had to complete.
    pub fall_backs: usize,
    /// How often another entry of its boot order had to be tried.
    pub next_entries: usize,
    /// Its failed attempts.
    pub setbacks: Vec<String>,
}

/// An order to switch a machine, and what came of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Switch {
    /// When it was sent.
    pub start: u64,
    /// The machine. It gets no other order.
    pub machine: String,
    /// `cycle` or `reset`.
    pub action: String,
    /// Status of the answer, if there was one.
    pub status: Option<u16>,
    /// How the order has ended, if the cluster has it.
    pub phase: Option<String>,
    /// What the BMC did.
    pub done: Vec<String>,
}

/// An injected fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InjectedFault {
    /// When the injection began.
    pub start: u64,
    /// When it took effect.
    pub struck: u64,
    /// When the repair began.
    pub healing: u64,
    /// When the cluster had recovered.
    pub end: u64,
    /// Its kind.
    pub kind: String,
    /// A description of the fault, with the names of nodes.
    pub what: String,
    /// Addresses of the nodes that were in a minority meanwhile.
    pub alone: Vec<Ipv4Addr>,
    /// Their names.
    pub alone_names: Vec<String>,
    /// Whether a majority of the nodes ran and could reach each other meanwhile.
    #[serde(default)]
    pub majority_works: bool,
    /// Why the cluster did not recover in time, if it did not.
    pub trouble: Option<String>,
}

/// All records of a run.
#[derive(Debug)]
pub struct History {
    began: Instant,
    records: Mutex<Vec<HistoryRecord>>,
}

impl Default for History {
    fn default() -> Self {
        Self {
            began: Instant::now(),
            records: Mutex::default(),
        }
    }
}

impl History {
    /// Microseconds since the beginning.
    pub fn now(&self) -> u64 {
        self.at(Instant::now())
    }

    /// Converts an instant to microseconds since the beginning.
    pub fn at(&self, when: Instant) -> u64 {
        let since = when.saturating_duration_since(self.began);
        u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
    }

    /// Adds a record.
    pub fn add(&self, record: HistoryRecord) {
        self.records().push(record);
    }

    /// The records so far.
    pub fn all(&self) -> Vec<HistoryRecord> {
        self.records().clone()
    }

    fn records(&self) -> MutexGuard<'_, Vec<HistoryRecord>> {
        self.records.lock()
    }
}
