//! Rows: the key-value pairs in which the state is stored on disk, sent in snapshots and included in the digest.

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::deduplication::Remembered;
use super::dhcp::without_quorum::BlockedAddress;
use super::interfaces::NetworkSource;
use super::table::{ClusterIdentity, Meta};
use crate::command::RequestId;
use crate::event::StateChange;
use crate::journal::{Delivery, JournalFile, Receiver, Stream, TailEntry};
use crate::schema::{self, Corrupt};
use crate::{
    Agents, Applied, BootReport, DeletedMachine, Discovered, FormerMark, HardwareHealth,
    Identifier, Install, Inventory, Job, JobStatus, JoinToken, Lease, Lifecycle, Lock, Mac,
    MachineClaim, Mark, Member, NodeId, Object, ObjectKind, Output, PoolExit, Pooled, Power,
    ProviderKeys, Revision, Run, Sha256, StoredRecord, Tally, Timeline, Token, UnerasedMachine,
};

/// The key of a row. Its encoded form begins with a byte for the table, and sorts in the same order as the table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RowKey {
    /// The schema, the time and the revision of the state. There is one such row.
    Meta,
    /// The id and the authority of the cluster. There is one such row.
    Cluster,
    /// A member, by its id.
    Member(NodeId),
    /// A server identifier (option 54), by its address.
    Identifier(Ipv4Addr),
    /// A join token, by its hash.
    JoinToken(Sha256),
    /// A bearer token, by its hash.
    Token(Sha256),
    /// An object, by its kind and key.
    Object(ObjectKind, String),
    /// A lease, by its address.
    Lease(Ipv4Addr),
    /// The last callback of a machine, by the UUID of the machine.
    Report(Uuid),
    /// An event, by its revision and its position among the changes of this revision.
    Event(Revision, u32),
    /// A proposal that was applied, by its id.
    Remembered(RequestId),
    /// The install of a machine, by the UUID of the machine.
    Install(Uuid),
    /// The lock of a machine, by the UUID of the machine.
    Lock(Uuid),
    /// The timeline of a machine, by the UUID of the machine.
    Timeline(Uuid),
    /// The fields that the last apply wrote into an object, by its kind, key and set.
    Applied(ObjectKind, String),
    /// An entry in the tail of the journal, by its number.
    Tail(Stream, u64),
    /// A sealed file of the journal, by the number of its first entry.
    JournalFile(Stream, u64),
    /// How far a receiver of the journal has come.
    Delivery(Receiver),
    /// The keys of a provider, by its issuer.
    ProviderKeys(String),
    /// A param that was secure and is no longer, by its name. The journal may have values of it from before that.
    FormerSecret(String),
    /// The power of a machine, by its UUID.
    Power(Uuid),
    /// A discovered machine, by the MAC that it booted from.
    Discovered(Mac),
    /// The hardware of a machine, by its UUID.
    Inventory(Uuid),
    /// Something that a machine of this site once had.
    FormerMark(Mark),
    /// How many machines a rule has accepted lately, by its name.
    Tally(String),
    /// A job as it was ordered, by its number.
    Job(u64),
    /// How far a job has come, by its number.
    JobStatus(u64),
    /// One machine in a job, by the number of the job and the UUID of the machine.
    Run(u64, Uuid),
    /// An output, by its job, its machine and its name.
    Output(u64, Uuid, String),
    /// The agents of a machine, by its UUID.
    Agents(Uuid),
    /// A machine in a pool, by its UUID.
    Pooled(Uuid),
    /// A claim, by its holder and its pool.
    Claim(String, String),
    /// A machine that was deleted before it was erased, by the UUID that it had.
    Unerased(Uuid),
    /// A machine that has left its pool.
    PoolExit(Uuid),
    /// The hardware health and the firmware of a machine, by its UUID.
    Health(Uuid),
    /// The address of a changed reservation.
    BlockedAddress(Ipv4Addr),
    /// The lifecycle of a machine, by its UUID.
    Lifecycle(Uuid),
    /// A deleted machine, by the UUID that it had and the revision of its deletion.
    DeletedMachine(Uuid, Revision),
    /// A machine or profile whose static addresses a tenant has set.
    TenantNetwork(NetworkSource),
}

/// The value of a row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Row")]
pub enum StateRow {
    /// See [`RowKey::Meta`].
    Meta(Meta),
    /// See [`RowKey::Cluster`].
    Cluster(ClusterIdentity),
    /// See [`RowKey::Member`].
    Member(StoredRecord<Member>),
    /// See [`RowKey::Identifier`].
    Identifier(Identifier),
    /// See [`RowKey::JoinToken`].
    JoinToken(JoinToken),
    /// See [`RowKey::Token`].
    Token(Token),
    /// See [`RowKey::Object`].
    Object(Box<StoredRecord<Object>>),
    /// See [`RowKey::Lease`].
    Lease(Arc<StoredRecord<Lease>>),
    /// See [`RowKey::Report`].
    Report(BootReport),
    /// See [`RowKey::Event`].
    Event(Arc<StateChange>),
    /// See [`RowKey::Remembered`].
    Remembered(Box<Remembered>),
    /// See [`RowKey::Install`].
    Install(Arc<Install>),
    /// See [`RowKey::Lock`].
    Lock(Arc<Lock>),
    /// See [`RowKey::Timeline`].
    Timeline(Arc<Timeline>),
    /// See [`RowKey::Applied`].
    Applied(Arc<Applied>),
    /// See [`RowKey::Tail`].
    Tail(Arc<TailEntry>),
    /// See [`RowKey::JournalFile`].
    JournalFile(JournalFile),
    /// See [`RowKey::Delivery`].
    Delivery(Delivery),
    /// See [`RowKey::ProviderKeys`].
    ProviderKeys(ProviderKeys),
    /// See [`RowKey::FormerSecret`]. The revision is that of the write since which the param is not secure.
    FormerSecret(String, Revision),
    /// See [`RowKey::Power`].
    Power(Arc<Power>),
    /// See [`RowKey::Discovered`].
    Discovered(Arc<Discovered>),
    /// See [`RowKey::Inventory`].
    Inventory(Arc<Inventory>),
    /// See [`RowKey::FormerMark`].
    FormerMark(FormerMark),
    /// See [`RowKey::Tally`].
    Tally(Tally),
    /// See [`RowKey::Job`].
    Job(Arc<Job>),
    /// See [`RowKey::JobStatus`].
    JobStatus(JobStatus),
    /// See [`RowKey::Run`].
    Run(Arc<Run>),
    /// See [`RowKey::Output`].
    Output(Arc<Output>),
    /// See [`RowKey::Agents`].
    Agents(Arc<Agents>),
    /// See [`RowKey::Pooled`].
    Pooled(Arc<Pooled>),
    /// See [`RowKey::Claim`].
    Claim(Arc<MachineClaim>),
    /// See [`RowKey::Unerased`].
    Unerased(Arc<UnerasedMachine>),
    /// See [`RowKey::PoolExit`].
    PoolExit(PoolExit),
    /// See [`RowKey::Health`].
    Health(Arc<HardwareHealth>),
    /// See [`RowKey::BlockedAddress`].
    BlockedAddress(BlockedAddress),
    /// See [`RowKey::Lifecycle`].
    Lifecycle(Arc<Lifecycle>),
    /// See [`RowKey::DeletedMachine`].
    DeletedMachine(Arc<DeletedMachine>),
    /// See [`RowKey::TenantNetwork`].
    TenantNetwork(NetworkSource),
}

/// A row to write, or to delete if it has no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowWrite {
    /// The encoded [`RowKey`].
    pub key: Vec<u8>,
    /// The encoded [`StateRow`].
    pub value: Option<Vec<u8>>,
}

impl RowKey {
    /// Whether a change of its row counts for [`State::site_changed`](super::State::site_changed).
    pub(super) fn is_of_site(&self) -> bool {
        let is_of_job = matches!(
            self,
            Self::Job(_) | Self::JobStatus(_) | Self::Run(..) | Self::Output(..) | Self::Agents(_)
        );
        let is_history = matches!(
            self,
            Self::Event(..)
                | Self::Remembered(_)
                | Self::Tail(..)
                | Self::JournalFile(..)
                | Self::Delivery(_)
        );
        !is_of_job && !is_history && !matches!(self, Self::Meta | Self::Token(_))
    }

    /// The stored form of the key.
    pub fn encode(&self) -> Vec<u8> {
        let table = |octet: u8, rest: &[u8]| [&[octet], rest].concat();
        let numbered = |stream: &Stream, number: &u64| {
            [stream.word().as_bytes(), &number.to_be_bytes()].concat()
        };
        match self {
            Self::Meta => table(0, &[]),
            Self::Cluster => table(1, &[]),
            Self::Member(id) => table(2, &id.0.to_be_bytes()),
            Self::Identifier(address) => table(3, &address.octets()),
            Self::JoinToken(hash) => table(4, &hash.0),
            Self::Token(hash) => table(5, &hash.0),
            Self::Object(kind, key) => table(6, format!("{kind}\0{key}").as_bytes()),
            Self::Lease(address) => table(7, &address.octets()),
            Self::Report(machine) => table(8, machine.as_bytes()),
            Self::Event(revision, position) => table(
                9,
                &[&revision.0.to_be_bytes()[..], &position.to_be_bytes()].concat(),
            ),
            Self::Remembered(request) => table(10, request.0.as_bytes()),
            Self::Install(machine) => table(11, machine.as_bytes()),
            Self::Lock(machine) => table(12, machine.as_bytes()),
            Self::Timeline(machine) => table(13, machine.as_bytes()),
            Self::Applied(kind, key) => table(14, format!("{kind}\0{key}").as_bytes()),
            Self::Tail(stream, number) => table(15, &numbered(stream, number)),
            Self::JournalFile(stream, first) => table(16, &numbered(stream, first)),
            Self::Delivery(Receiver::Syslog) => table(17, &[]),
            Self::Delivery(Receiver::Webhook(name)) => table(17, name.as_bytes()),
            Self::ProviderKeys(issuer) => table(18, issuer.as_bytes()),
            Self::FormerSecret(name) => table(19, name.as_bytes()),
            Self::Power(machine) => table(20, machine.as_bytes()),
            Self::Discovered(mac) => table(21, &mac.0),
            Self::Inventory(machine) => table(22, machine.as_bytes()),
            Self::FormerMark(mark) => table(23, mark.0.as_bytes()),
            Self::Tally(rule) => table(24, rule.as_bytes()),
            Self::Job(job) => table(25, &job.to_be_bytes()),
            Self::JobStatus(job) => table(26, &job.to_be_bytes()),
            Self::Run(job, machine) => {
                table(27, &[&job.to_be_bytes()[..], machine.as_bytes()].concat())
            }
            Self::Output(job, machine, name) => table(
                28,
                &[&job.to_be_bytes()[..], machine.as_bytes(), name.as_bytes()].concat(),
            ),
            Self::Agents(machine) => table(29, machine.as_bytes()),
            Self::Pooled(machine) => table(30, machine.as_bytes()),
            Self::Claim(holder, pool) => table(31, format!("{holder}\0{pool}").as_bytes()),
            Self::Unerased(machine) => table(32, machine.as_bytes()),
            Self::PoolExit(machine) => table(33, machine.as_bytes()),
            Self::Health(machine) => table(35, machine.as_bytes()),
            Self::BlockedAddress(address) => table(36, &address.octets()),
            Self::TenantNetwork(source) => table(39, source.encode().as_bytes()),
            Self::Lifecycle(machine) => table(37, machine.as_bytes()),
            Self::DeletedMachine(machine, revision) => table(
                38,
                &[&machine.as_bytes()[..], &revision.0.to_be_bytes()].concat(),
            ),
        }
    }
}

impl StateRow {
    /// The key of this row. For an event it includes `event_position`, its position among the changes of its revision.
    pub fn key(&self, event_position: u32) -> RowKey {
        match self {
            Self::Meta(_) => RowKey::Meta,
            Self::Cluster(_) => RowKey::Cluster,
            Self::Member(record) => RowKey::Member(record.object.id),
            Self::Identifier(identifier) => RowKey::Identifier(identifier.address),
            Self::JoinToken(token) => RowKey::JoinToken(token.hash),
            Self::Token(token) => RowKey::Token(token.hash),
            Self::Object(record) => RowKey::Object(record.object.kind(), record.object.key()),
            Self::Lease(record) => RowKey::Lease(record.object.address),
            Self::Report(report) => RowKey::Report(report.machine),
            Self::Event(change) => RowKey::Event(change.revision, event_position),
            Self::Remembered(remembered) => RowKey::Remembered(remembered.request),
            Self::Install(install) => RowKey::Install(install.machine),
            Self::Lock(lock) => RowKey::Lock(lock.machine),
            Self::Timeline(timeline) => RowKey::Timeline(timeline.machine),
            Self::Tail(entry) => RowKey::Tail(entry.stream, entry.number),
            Self::JournalFile(file) => RowKey::JournalFile(file.stream, file.first),
            Self::Delivery(delivery) => RowKey::Delivery(delivery.receiver.clone()),
            Self::ProviderKeys(keys) => RowKey::ProviderKeys(keys.issuer.clone()),
            Self::FormerSecret(name, _) => RowKey::FormerSecret(name.clone()),
            Self::Power(power) => RowKey::Power(power.machine),
            Self::Discovered(found) => RowKey::Discovered(found.sighting.mac),
            Self::Inventory(inventory) => RowKey::Inventory(inventory.machine),
            Self::FormerMark(former) => RowKey::FormerMark(former.mark.clone()),
            Self::Tally(tally) => RowKey::Tally(tally.rule.clone()),
            Self::Job(job) => RowKey::Job(job.id),
            Self::JobStatus(status) => RowKey::JobStatus(status.job),
            Self::Run(run) => RowKey::Run(run.job, run.machine),
            Self::Output(it) => RowKey::Output(it.job, it.machine, it.name.clone()),
            Self::Agents(agents) => RowKey::Agents(agents.machine),
            Self::Pooled(pooled) => RowKey::Pooled(pooled.machine),
            Self::Claim(claim) => RowKey::Claim(claim.holder.clone(), claim.pool.clone()),
            Self::Unerased(unerased) => RowKey::Unerased(unerased.pooled.machine),
            Self::PoolExit(exit) => RowKey::PoolExit(exit.machine),
            Self::Health(health) => RowKey::Health(health.machine),
            Self::BlockedAddress(blocked) => RowKey::BlockedAddress(blocked.address),
            Self::TenantNetwork(source) => RowKey::TenantNetwork(source.clone()),
            Self::Lifecycle(lifecycle) => RowKey::Lifecycle(lifecycle.machine),
            Self::DeletedMachine(deleted) => {
                RowKey::DeletedMachine(deleted.lifecycle.machine, deleted.revision)
            }
            Self::Applied(applied) => {
                RowKey::Applied(applied.kind, applied.set.row_key(&applied.key))
            }
        }
    }

    /// The stored form of the row.
    pub fn encode(&self) -> Result<Vec<u8>, Corrupt> {
        schema::encode("row", self)
    }

    /// Decodes a stored row, and checks that it was stored under the right key.
    pub fn decode(key: &[u8], value: &[u8]) -> Result<(RowKey, Self), Corrupt> {
        let row: Self = schema::decode("row", value)?;
        let position = key
            .last_chunk::<4>()
            .map_or(0, |octets| u32::from_be_bytes(*octets));
        let own = row.key(position);
        if own.encode() == key {
            Ok((own, row))
        } else {
            Err(Corrupt::Undecodable {
                what: "row",
                problem: format!("the row of {own:?} has the wrong key {}", hex::encode(key)),
            })
        }
    }
}

/// A checksum of all rows. At the same revision it is the same on all nodes, no matter how each node got there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest(pub [u8; 16]);

impl Digest {
    /// The digest of these rows. Each is given as its stored key and value.
    pub fn of<'a>(rows: impl IntoIterator<Item = (&'a [u8], &'a [u8])>) -> Self {
        let mut digest = Self::default();
        for (key, value) in rows {
            digest.add(Self::of_row(key, value));
        }
        digest
    }

    /// The digest of one row.
    pub(super) fn of_row(key: &[u8], value: &[u8]) -> Self {
        let mut hasher = Context::new(&SHA256);
        hasher.update(&(key.len() as u64).to_be_bytes());
        hasher.update(key);
        hasher.update(value);
        let full = hasher.finish();
        Self(full.as_ref().first_chunk().copied().unwrap_or_default())
    }

    /// The sum of two digests.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        self.map(other, u128::wrapping_add)
    }

    /// Adds a row.
    pub(super) fn add(&mut self, row: Self) {
        *self = self.plus(row);
    }

    /// Removes a row.
    pub(super) fn remove(&mut self, row: Self) {
        *self = self.map(row, u128::wrapping_sub);
    }

    fn map(self, other: Self, both: impl FnOnce(u128, u128) -> u128) -> Self {
        let (one, two) = (u128::from_be_bytes(self.0), u128::from_be_bytes(other.0));
        Self(both(one, two).to_be_bytes())
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}
