//! The tables of the state, and `put`, the only function that changes a row.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::audit::journal::Journal;
use super::budgets::{Budget, Spent};
use super::claims::ClaimTables;
use super::deduplication::ProposalMemory;
use super::dhcp::address_pool::{Pools, Reservations};
use super::dhcp::client_index::ClientIndex;
use super::dhcp::without_quorum::{BlockedAddress, RemovedNode};
use super::discovery::DiscoveryTables;
use super::dns::host_names::HostNames;
use super::interfaces::NetworkIndex;
use super::jobs::JobTables;
use super::lifecycle::LifecycleTables;
use super::objects::label_index::LabelIndex;
use super::power::PowerTable;
use super::row::{Digest, RowKey, RowWrite, StateRow};
use super::shared_table::SharedTable;
use crate::command::{Actor, RequestId};
use crate::event::{ChangeAction, StateChange, Subject};
use crate::journal::Origin;
use crate::schema::Corrupt;
use crate::{
    Applied, BootReport, DiskConsent, Identifier, Install, JoinToken, Lease, Lock, Mac, Member,
    NameKey, NodeId, Object, ObjectKind, Octets, ProviderKeys, Revision, SealedKey, Sha256,
    StoredRecord, Timeline, Timestamp, Token,
};

/// The most events that are kept. Clients that ask for older ones get HTTP 410.
pub const EVENTS_MAX: usize = 20_000;

/// The most bytes of events that are kept. They are in memory and in every snapshot.
pub const EVENTS_OCTETS_MAX: usize = 64 << 20;

type ByKindAndKey<T> = BTreeMap<ObjectKind, BTreeMap<String, Arc<T>>>;

/// The replicated state: all data that the cluster stores. It is the same on
/// all nodes. Only [`State::apply`] changes it.
#[derive(Clone, Debug, Default)]
pub struct State {
    pub(super) meta: Meta,
    pub(super) cluster: Option<Arc<ClusterIdentity>>,
    pub(super) members: BTreeMap<NodeId, Arc<StoredRecord<Member>>>,
    pub(super) identifiers: BTreeMap<Ipv4Addr, Identifier>,
    pub(super) blocked_addresses: BTreeMap<Ipv4Addr, BlockedAddress>,
    pub(super) join_tokens: BTreeMap<Sha256, JoinToken>,
    pub(super) tokens: BTreeMap<Sha256, Token>,
    pub(super) objects: SharedTable<ByKindAndKey<StoredRecord<Object>>>,
    pub(super) leases: BTreeMap<Ipv4Addr, Arc<StoredRecord<Lease>>>,
    pub(super) reports: BTreeMap<Uuid, BootReport>,
    pub(super) installs: SharedTable<BTreeMap<Uuid, Arc<Install>>>,
    pub(super) locks: SharedTable<BTreeMap<Uuid, Arc<Lock>>>,
    pub(super) timelines: SharedTable<BTreeMap<Uuid, Arc<Timeline>>>,
    pub(super) applied: SharedTable<ByKindAndKey<Applied>>,
    pub(super) events: VecDeque<Event>,
    events_octets: usize,
    pub(super) remembered: ProposalMemory,
    pub(super) journal: Journal,
    pub(super) power: SharedTable<PowerTable>,
    pub(super) discovery: SharedTable<DiscoveryTables>,
    pub(super) jobs: SharedTable<JobTables>,
    pub(super) claims: SharedTable<ClaimTables>,
    pub(super) lifecycles: SharedTable<LifecycleTables>,
    pub(super) networks: SharedTable<NetworkIndex>,
    pub(super) provider_keys: BTreeMap<String, ProviderKeys>,
    // The fields from here on are computed from the rows by `index`.
    pub(crate) machines_by_mac: SharedTable<BTreeMap<Mac, String>>,
    pub(crate) machines_by_uuid: SharedTable<BTreeMap<Uuid, String>>,
    pub(super) labels: LabelIndex,
    /// The objects again, with the numbers in their keys in the order of their values.
    pub(super) listed: BTreeMap<ObjectKind, BTreeMap<NameKey, Arc<StoredRecord<Object>>>>,
    pub(super) leases_by_client: ClientIndex,
    /// The bound leases whose clients are known by an identifier, by their MACs.
    pub(super) identified_by_mac: BTreeSet<(Mac, Ipv4Addr)>,
    /// Addresses that are not free, in the order in which they become free (without the margin).
    pub(super) leases_due: BTreeSet<(Timestamp, Ipv4Addr)>,
    /// The number of bound leases in each subnet.
    pub(super) leases_bound: BTreeMap<String, u64>,
    /// Leases that were released before their end, by the revision of the release.
    pub(super) leases_released: BTreeSet<(Revision, Ipv4Addr)>,
    /// Machines that boot now, in the order of their last progress.
    pub(super) boots_under_way: BTreeSet<(Timestamp, Uuid)>,
    /// The machines that have addresses from other DHCP servers, by these addresses.
    pub(super) external_leases: SharedTable<BTreeMap<Ipv4Addr, Uuid>>,
    /// The names of the IPv6 subnets, by their prefixes.
    pub(super) subnets6_by_prefix: BTreeMap<Ipv6Addr, String>,
    pub(super) pools: Pools,
    pub(super) reservations: SharedTable<Reservations>,
    pub(super) host_names: HostNames,
    pub(super) spent: Spent,
    digest: Digest,
    /// See [`State::site_changed`].
    pub(super) site_changed: Revision,
    // What the present entry has changed so far.
    pending: Vec<RowWrite>,
    pub(super) undo: Vec<(RowKey, Option<StateRow>)>,
    pub(super) changes: Vec<Arc<StateChange>>,
    /// The temporary bootenvs that the present proposal has changed, as they were before it.
    pub(super) temporary_bootenvs_before: BTreeMap<Uuid, Option<String>>,
    corrupt: Option<Corrupt>,
}

/// How far the state has come: its schema, time and revision.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Meta {
    /// The schema of the cluster.
    pub schema: u16,
    /// The time of the last log entry. Only [`Command::SetTimeBack`](crate::Command) sets it back.
    pub time: Timestamp,
    /// The revision of the last proposal that was applied.
    pub revision: Revision,
    /// Events up to this revision are no longer kept.
    pub forgotten: Revision,
    /// Proposals up to this revision are no longer remembered for retries.
    pub retries_forgotten: Revision,
    /// Until this time, released addresses are not freed early. A member was removed that may not know of the
    /// releases, and may still confirm the leases to their clients.
    pub no_reclaim_until: Timestamp,
    /// Since when all members have supported a newer schema than the present one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raisable_since: Option<Timestamp>,
    /// When the time last jumped so far that it may be wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jumped_at: Option<Timestamp>,
    /// See [`State::time_set_back`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_back: Option<u64>,
    /// See [`State::is_paused`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// The highest number of a job that somebody has deleted, so that no number comes twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted_job: Option<u64>,
    /// The write that has turned `reservations_without_quorum` off, while a node may not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without_quorum_ended: Option<Revision>,
    /// See [`State::unconfirmed_nodes`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed_nodes: Vec<RemovedNode>,
}

/// An event in the history.
#[derive(Clone, Debug)]
pub(super) struct Event {
    /// Its position among the changes of its revision.
    pub position: u32,
    /// The change.
    pub change: Arc<StateChange>,
    /// The size and digest of its row.
    stored: Stored,
}

/// The size and the digest of a stored row.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stored {
    pub octets: usize,
    pub digest: Digest,
}

impl Event {
    /// Its position in the history.
    fn place(&self) -> (Revision, u32) {
        (self.change.revision, self.position)
    }
}

/// The id, the authority and the keys of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Cluster")]
pub struct ClusterIdentity {
    /// The random id of the cluster.
    pub id: Uuid,
    /// The certificate of the cluster's authority, as PEM.
    pub ca_pem: String,
    /// The private key of this authority, encrypted.
    pub ca_key_sealed: Octets,
    /// The keyring, ordered by number. New secrets are encrypted with the last key. The others only decrypt.
    #[serde(default)]
    pub keyring: Vec<SealedKey>,
    /// How often the members' key has been replaced, which encrypts all these keys.
    #[serde(default, skip_serializing_if = "is_first_generation")]
    pub keyring_generation: u32,
    /// The authority that is to replace this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_ca: Option<NextAuthority>,
    /// The digest of the first authority, once that has been replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_ca_sha256: Option<Sha256>,
    /// How the key of the authority follows from those of the former ones (ADR 51).
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub ca_succession: String,
    /// The last time that old keys or the old authority were dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_change: Option<KeyChange>,
    /// When a restore or a recovery has created the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_at: Option<Timestamp>,
}

/// The end of a rotation. Earlier backups would bring back the keys that it has dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyChange {
    /// When it was made.
    pub at: Timestamp,
    /// Its revision.
    pub revision: Revision,
    /// Whether a backup was made since.
    pub is_backed_up: bool,
}

fn is_first_generation(generation: &u32) -> bool {
    *generation == 0
}

/// An authority that is trusted already, but signs nothing yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NextAuthority {
    /// Its certificate, as PEM.
    pub pem: String,
    /// Its private key, encrypted.
    pub key_sealed: Octets,
    /// When the rotation began.
    pub since: Timestamp,
    /// What [`ClusterIdentity::ca_succession`] becomes when this authority takes over.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub succession: String,
    /// Whether a node has left the cluster with its key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_exposed: bool,
}

/// The error for events that are no longer kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the cluster no longer has all events after revision {0}; read the objects again, then follow the events from \
     their revision"
)]
pub struct Gone(pub Revision);

/// What applies to the present command: its request id, revision, time and author.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub request: RequestId,
    pub revision: Revision,
    pub at: Timestamp,
    pub actor: &'a Actor,
    pub origin: Option<&'a Origin>,
    /// See [`Proposal::tenant_network`](crate::Proposal::tenant_network).
    pub tenant_network: bool,
    /// See [`Proposal::consent`](crate::Proposal::consent).
    pub consent: &'a DiskConsent,
}

impl State {
    /// The rows that have changed since the last call, in order. The caller writes them to disk.
    ///
    /// # Errors When a row cannot be encoded, or when the cluster has switched to a schema that this version does not
    /// support. The node must stop then, because its data would differ from that of the others.
    pub fn take_rows(&mut self) -> Result<Vec<RowWrite>, Corrupt> {
        match self.corrupt.take() {
            Some(problem) => Err(problem),
            None => Ok(std::mem::take(&mut self.pending)),
        }
    }

    /// Adds a row that was read from the disk to the digest and the budgets.
    pub(super) fn count_stored(&mut self, row: &StateRow, stored: Stored) {
        self.digest.add(stored.digest);
        self.spent.charge(Some(row));
    }

    /// All rows, in the order of their keys.
    pub fn rows(&self) -> Result<Vec<RowWrite>, Corrupt> {
        let mut rows = vec![(RowKey::Meta, StateRow::Meta(self.meta.clone()))];
        if let Some(cluster) = &self.cluster {
            rows.push((RowKey::Cluster, StateRow::Cluster((**cluster).clone())));
        }
        let others = self
            .members
            .values()
            .map(|m| StateRow::Member((**m).clone()))
            .chain(self.identifiers.values().cloned().map(StateRow::Identifier))
            .chain(
                self.blocked_addresses()
                    .cloned()
                    .map(StateRow::BlockedAddress),
            )
            .chain(self.join_tokens.values().cloned().map(StateRow::JoinToken))
            .chain(self.tokens.values().cloned().map(StateRow::Token))
            .chain(
                self.objects
                    .values()
                    .flat_map(BTreeMap::values)
                    .map(|o| StateRow::Object(Box::new((**o).clone()))),
            )
            .chain(
                self.leases
                    .values()
                    .map(|record| StateRow::Lease(Arc::clone(record))),
            )
            .chain(self.reports.values().cloned().map(StateRow::Report))
            .chain(self.installs.values().cloned().map(StateRow::Install))
            .chain(self.locks.values().cloned().map(StateRow::Lock))
            .chain(self.timelines.values().cloned().map(StateRow::Timeline))
            .chain(
                self.applied
                    .values()
                    .flat_map(BTreeMap::values)
                    .cloned()
                    .map(StateRow::Applied),
            )
            .chain(self.remembered.rows())
            .chain(self.journal.rows())
            .chain(self.power.rows.values().cloned().map(StateRow::Power))
            .chain(self.power.health.values().cloned().map(StateRow::Health))
            .chain(self.discovery.rows())
            .chain(self.jobs.rows())
            .chain(self.claims.rows())
            .chain(self.lifecycles.rows())
            .chain(self.networks.rows())
            .chain(
                self.provider_keys
                    .values()
                    .cloned()
                    .map(StateRow::ProviderKeys),
            )
            .map(|row| (row.key(0), row));
        rows.extend(others);
        rows.extend(self.events.iter().map(|event| {
            (
                RowKey::Event(event.change.revision, event.position),
                StateRow::Event(Arc::clone(&event.change)),
            )
        }));
        let mut writes = rows
            .into_iter()
            .map(|(key, row)| {
                Ok(RowWrite {
                    key: key.encode(),
                    value: Some(row.encode()?),
                })
            })
            .collect::<Result<Vec<_>, Corrupt>>()?;
        writes.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(writes)
    }

    /// The digest of all rows. At the same revision it is the same on all nodes.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// The revision of the last applied proposal.
    pub fn revision(&self) -> Revision {
        self.meta.revision
    }

    /// A revision since which only jobs, tokens and histories have changed. Nodes may differ in it, so it serves only caches.
    pub fn site_changed(&self) -> Revision {
        self.site_changed
    }

    /// The time of the last log entry. This is the cluster's time.
    pub fn time(&self) -> Timestamp {
        self.meta.time
    }

    /// Makes the node stop, because its state would differ from that of the others from now on.
    pub(super) fn stop(&mut self, why: Corrupt) {
        self.corrupt.get_or_insert(why);
    }

    /// Adds a change. It becomes an event when the whole proposal has been applied.
    pub(super) fn changed(&mut self, context: Context<'_>, action: ChangeAction, subject: Subject) {
        // Secrets are removed now, because events are kept longer than the declaration that makes a param secure.
        let subject = match subject {
            Subject::Object(mut object) => {
                if let Object::Machine(machine) = &mut object
                    && let Some(bootenv) = self.temporary_bootenv(machine.uuid)
                {
                    bootenv.clone_into(&mut machine.bootenv);
                }
                Subject::Object(object.without_secrets(|name| self.is_secure(name)))
            }
            other => other,
        };
        self.changes.push(Arc::new(StateChange {
            revision: context.revision,
            at: context.at,
            actor: context.actor.clone(),
            action,
            subject,
        }));
    }

    pub(super) fn record(&mut self, changes: &[Arc<StateChange>]) {
        for (change, position) in changes.iter().zip(0u32..) {
            self.put(
                RowKey::Event(change.revision, position),
                Some(StateRow::Event(Arc::clone(change))),
            );
        }
    }

    /// Deletes the oldest events if there are too many, or if they take too much memory. Returns the revision of the last one
    /// that it deleted.
    pub(super) fn trim_history(&mut self) -> Option<Revision> {
        self.trim_history_while(|state| state.is_overspent(Budget::Events))
    }

    /// Deletes the oldest events while there are too many, or while `is_costly` holds.
    pub(super) fn trim_history_while(
        &mut self,
        is_costly: impl Fn(&Self) -> bool,
    ) -> Option<Revision> {
        let mut forgotten = None;
        while self.events.len() > EVENTS_MAX
            || self.events_octets > EVENTS_OCTETS_MAX
            || is_costly(self)
        {
            let Some(oldest) = self.events.front() else {
                break;
            };
            let (revision, position) = (oldest.change.revision, oldest.position);
            self.put(RowKey::Event(revision, position), None);
            forgotten = Some(revision);
        }
        forgotten
    }

    pub(super) fn roll_back(&mut self) {
        self.changes.clear();
        for (key, before) in std::mem::take(&mut self.undo).into_iter().rev() {
            self.put(key, before);
        }
    }

    /// Writes or deletes a row. This is the only way to change one: it also updates the tables, the indexes and the
    /// digest, and notes the change for the disk and for a rollback.
    pub(super) fn put(&mut self, key: RowKey, row: Option<StateRow>) {
        let encoded = key.encode();
        let value = match row.as_ref().map(StateRow::encode).transpose() {
            Ok(value) => value,
            Err(problem) => {
                self.stop(problem);
                None
            }
        };
        // A row that needs a newer schema would be unreadable for nodes with an older version. The rule that writes
        // it must check the schema first.
        debug_assert!(
            self.cluster.is_none()
                || value
                    .as_deref()
                    .and_then(<[u8]>::first_chunk)
                    .is_none_or(|number| u16::from_be_bytes(*number) <= self.schema()),
            "{key:?} needs a newer schema than that of the cluster"
        );
        let stored = value.as_ref().map(|value| Stored {
            octets: value.len(),
            digest: Digest::of_row(&encoded, value),
        });
        if key.is_of_site() {
            self.site_changed = self.meta.revision;
        }
        let digest = self.kept_digest(&key);
        self.spent.charge(row.as_ref());
        let before = self.index(&key, row, stored.unwrap_or_default());
        self.spent.refund(before.as_ref());
        let old = before
            .as_ref()
            .and_then(|row| digest.or_else(|| Some(Digest::of_row(&encoded, &row.encode().ok()?))));
        if let Some(old) = old {
            self.digest.remove(old);
        }
        if let Some(new) = stored {
            self.digest.add(new.digest);
        }
        self.pending.push(RowWrite {
            key: encoded,
            value,
        });
        self.undo.push((key, before));
    }

    /// Writes a row into its table and the indexes, or deletes it there. Returns the old row.
    pub(super) fn index(
        &mut self,
        key: &RowKey,
        row: Option<StateRow>,
        stored: Stored,
    ) -> Option<StateRow> {
        match (key, row) {
            (RowKey::Object(kind, name), row) => {
                let new = match row {
                    Some(StateRow::Object(record)) => Some(*record),
                    _ => None,
                };
                self.index_object(*kind, name, new)
                    .map(|record| StateRow::Object(Box::new(Arc::unwrap_or_clone(record))))
            }
            (RowKey::Lease(address), row) => {
                let new = match row {
                    Some(StateRow::Lease(record)) => Some(record),
                    _ => None,
                };
                self.index_lease(*address, new).map(StateRow::Lease)
            }
            (RowKey::Event(revision, position), row) => {
                let place = (*revision, *position);
                let at = self.place_of_event(place);
                let stands = self.event_at(place).is_some();
                let old = stands.then(|| self.events.remove(at)).flatten();
                if let Some(old) = &old {
                    self.events_octets = self.events_octets.saturating_sub(old.stored.octets);
                }
                if let Some(StateRow::Event(change)) = row {
                    self.events_octets = self.events_octets.saturating_add(stored.octets);
                    let event = Event {
                        position: *position,
                        change,
                        stored,
                    };
                    self.events.insert(at, event);
                }
                old.map(|event| StateRow::Event(event.change))
            }
            (RowKey::Meta, row) => {
                let new = match row {
                    Some(StateRow::Meta(meta)) => meta,
                    _ => Meta::default(),
                };
                let old = std::mem::replace(&mut self.meta, new);
                (old != Meta::default()).then_some(StateRow::Meta(old))
            }
            (RowKey::Cluster, row) => {
                let new = match row {
                    Some(StateRow::Cluster(cluster)) => Some(Arc::new(cluster)),
                    _ => None,
                };
                std::mem::replace(&mut self.cluster, new)
                    .map(|old| StateRow::Cluster(Arc::unwrap_or_clone(old)))
            }
            (RowKey::Member(id), Some(StateRow::Member(record))) => self
                .members
                .insert(*id, Arc::new(record))
                .map(|old| StateRow::Member(Arc::unwrap_or_clone(old))),
            (RowKey::Member(id), _) => self
                .members
                .remove(id)
                .map(|old| StateRow::Member(Arc::unwrap_or_clone(old))),
            (RowKey::BlockedAddress(address), row) => self.index_blocked_address(*address, row),
            (RowKey::Identifier(address), Some(StateRow::Identifier(identifier))) => self
                .identifiers
                .insert(*address, identifier)
                .map(StateRow::Identifier),
            (RowKey::Identifier(address), _) => {
                self.identifiers.remove(address).map(StateRow::Identifier)
            }
            (RowKey::JoinToken(hash), Some(StateRow::JoinToken(token))) => self
                .join_tokens
                .insert(*hash, token)
                .map(StateRow::JoinToken),
            (RowKey::JoinToken(hash), _) => self.join_tokens.remove(hash).map(StateRow::JoinToken),
            (RowKey::Token(hash), Some(StateRow::Token(token))) => {
                self.tokens.insert(*hash, token).map(StateRow::Token)
            }
            (RowKey::Token(hash), _) => self.tokens.remove(hash).map(StateRow::Token),
            (RowKey::Remembered(request), row) => {
                let new = match row {
                    Some(StateRow::Remembered(remembered)) => Some(*remembered),
                    _ => None,
                };
                self.remembered
                    .index(*request, new, stored.octets)
                    .map(|old| StateRow::Remembered(Box::new(old)))
            }
            (RowKey::Report(machine), Some(StateRow::Report(report))) => {
                self.reports.insert(*machine, report).map(StateRow::Report)
            }
            (RowKey::Report(machine), _) => self.reports.remove(machine).map(StateRow::Report),
            (RowKey::Install(machine), Some(StateRow::Install(install))) => self
                .installs
                .insert(*machine, install)
                .map(StateRow::Install),
            (RowKey::Install(machine), _) => self.installs.remove(machine).map(StateRow::Install),
            (RowKey::Lock(machine), Some(StateRow::Lock(lock))) => {
                self.locks.insert(*machine, lock).map(StateRow::Lock)
            }
            (RowKey::Lock(machine), _) => self.locks.remove(machine).map(StateRow::Lock),
            (RowKey::Timeline(machine), row) => {
                let new = match row {
                    Some(StateRow::Timeline(timeline)) => Some(timeline),
                    _ => None,
                };
                self.index_timeline(*machine, new).map(StateRow::Timeline)
            }
            (
                RowKey::Tail(..)
                | RowKey::JournalFile(..)
                | RowKey::Delivery(_)
                | RowKey::FormerSecret(_),
                row,
            ) => self.journal.index(key, row, stored.digest),
            (RowKey::ProviderKeys(issuer), Some(StateRow::ProviderKeys(keys))) => self
                .provider_keys
                .insert(issuer.clone(), keys)
                .map(StateRow::ProviderKeys),
            (RowKey::ProviderKeys(issuer), _) => self
                .provider_keys
                .remove(issuer)
                .map(StateRow::ProviderKeys),
            (RowKey::Lifecycle(_) | RowKey::DeletedMachine(..), row) => {
                self.lifecycles.index(key, row)
            }
            (RowKey::Health(machine), row) => self.power.index_health(*machine, row),
            (RowKey::Power(machine), row) => self.power.index(*machine, row),
            (
                RowKey::Discovered(_)
                | RowKey::Inventory(_)
                | RowKey::FormerMark(_)
                | RowKey::Tally(_),
                row,
            ) => self.discovery.index(key, row),
            (
                RowKey::Job(_)
                | RowKey::JobStatus(_)
                | RowKey::Run(..)
                | RowKey::Output(..)
                | RowKey::Agents(_),
                row,
            ) => self.jobs.index(key, row),
            (RowKey::Claim(holder, pool), row) => {
                let old = self.claims.index(key, row);
                self.index_claim_network(holder, pool);
                old
            }
            (RowKey::Pooled(_) | RowKey::Unerased(_) | RowKey::PoolExit(_), row) => {
                self.claims.index(key, row)
            }
            (RowKey::TenantNetwork(source), row) => self.index_tenant_network(source, row),
            (RowKey::Applied(kind, key), row) => {
                let table = self.applied.entry(*kind).or_default();
                let old = match row {
                    Some(StateRow::Applied(applied)) => table.insert(key.clone(), applied),
                    _ => table.remove(key),
                };
                old.map(StateRow::Applied)
            }
        }
    }

    fn event_at(&self, place: (Revision, u32)) -> Option<&Event> {
        let event = self.events.get(self.place_of_event(place))?;
        (event.place() == place).then_some(event)
    }

    /// The digest of a present row, if it is kept in memory. Each write of a lease adds two such rows, which are deleted
    /// later. Encoding and hashing them again would take longer.
    fn kept_digest(&self, key: &RowKey) -> Option<Digest> {
        match key {
            RowKey::Event(revision, position) => {
                let event = self.event_at((*revision, *position))?;
                Some(event.stored.digest)
            }
            RowKey::Tail(stream, number) => self.journal.row_digest(*stream, *number),
            _ => None,
        }
    }

    /// The index of an event, or the index at which it would be inserted. Events are nearly always added at the end and
    /// deleted at the beginning, so both are checked first.
    fn place_of_event(&self, place: (Revision, u32)) -> usize {
        match (self.events.front(), self.events.back()) {
            (_, Some(last)) if last.place() < place => self.events.len(),
            (Some(first), _) if first.place() >= place => 0,
            _ => self.events.partition_point(|event| event.place() < place),
        }
    }
}
