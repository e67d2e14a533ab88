//! openraft's state machine: the one place where committed entries become state.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use futures::{Stream, StreamExt};
use muster_storage::engine::{Engine, load_state};
use muster_storage::event::Subject;
use muster_storage::model::Object;
use muster_storage::state::RowWrite;
use muster_storage::{Command, ProposalOutcome, Revision, State, schema};
use openraft::entry::RaftEntry;
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use parking_lot::Mutex;
use prost::Message;
use tokio::sync::watch;
use tokio_util::task::TaskTracker;

use super::marks::Marks;
use super::memory::{ApplyProgress, NodeMemory};
use super::shared::SharedState;
use super::{RaftSnapshot, RulesChange, Snapshot, note};
use crate::clock::Clock;
use crate::disk::DataDisk;
use crate::host::NodeHost;
use crate::threads::aside_unless;
use crate::types::{LogId, Outcomes, SnapshotMeta, StoredMembership, TypeConfig};
use crate::wire::proto;

/// Rows written in one batch before their outcomes are told.
const BATCH_ROWS: usize = 4096;

/// Up to this size an entry is read in about a millisecond. One that is full of usual leases is smaller.
const SMALL_BYTES: usize = 128 << 10;

/// The state machine that openraft drives.
pub struct StateMachine {
    memory: Arc<NodeMemory>,
    disk: DataDisk,
    applied: Option<LogId>,
    membership: StoredMembership,
    /// Whether the rows have this membership already.
    is_membership_written: bool,
    /// A change of the schema that the rows do not have yet.
    rules_change: Option<RulesChange>,
}

fn invalid(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// None before the cluster is founded.
fn schema_of(state: &State) -> Option<u16> {
    state.cluster().map(|_| state.schema())
}

/// Whether a command is frequent and writes few rows. Any other may write a row for each machine, however short it is.
fn is_quick(command: &Command) -> bool {
    match command {
        Command::Bind(_) | Command::Release { .. } | Command::Decline { .. } => true,
        Command::Put { object, .. } => matches!(object, Object::Machine(_) | Object::Profile(_)),
        _ => false,
    }
}

impl StateMachine {
    /// Loads the state that the rows of an engine hold. Snapshots live below `snapshots`.
    ///
    /// # Errors
    /// Of kind `InvalidData` when the rows are damaged, `Unsupported` when a newer muster wrote them;
    /// and when the disk fails.
    pub fn open(
        engine: &Engine,
        disk: &DataDisk,
        snapshots: PathBuf,
        host: NodeHost,
    ) -> io::Result<Self> {
        let rows = Arc::clone(&engine.rows);
        let applied = rows.note(note::APPLIED)?;
        let applied = applied
            .map(|bytes| proto::LogId::decode(&*bytes))
            .transpose()
            .map_err(invalid)?
            .map(LogId::from);
        let membership = match rows.note(note::MEMBERSHIP)? {
            Some(bytes) => proto::StoredMembership::decode(&*bytes)
                .map_err(invalid)?
                .try_into()?,
            None => StoredMembership::default(),
        };
        let state = load_state(&*rows)?;
        if let Some(digest) = rows.note(note::DIGEST)?
            && digest != state.digest().0
        {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the stored state does not match the digest that was written with it",
            ));
        }
        let ahead = |snapshot: &Snapshot| snapshot.manifest().last.map(LogId::from) > applied;
        let current = match Snapshot::find(&snapshots)? {
            // It is going to be installed.
            Some(snapshot) if ahead(&snapshot) => snapshot.sound(&*rows),
            found => found,
        };
        let current = current.map(Arc::new);
        let progress = ApplyProgress {
            applied: applied.map_or(0, |id| id.index()),
            revision: state.revision(),
            digest: state.digest(),
        };
        let memory = Arc::new(NodeMemory {
            state: SharedState::new(state),
            progress: watch::Sender::new(progress),
            urgent: watch::Sender::new(()),
            rows,
            clock: Clock::new(host.clone()),
            host,
            marks: Marks::default(),
            jobs: TaskTracker::new(),
            snapshots,
            rules_changed: AtomicU64::new(0),
            current: Mutex::new(current),
        });
        Ok(Self {
            memory,
            disk: disk.clone(),
            applied,
            membership,
            is_membership_written: false,
            rules_change: None,
        })
    }

    /// The state, for readers.
    pub fn memory(&self) -> Arc<NodeMemory> {
        Arc::clone(&self.memory)
    }

    /// The last applied entry.
    pub fn applied(&self) -> Option<LogId> {
        self.applied
    }

    /// Makes a snapshot if one is needed and missing. There are two cases:
    ///
    /// - The log no longer has its first entries, and a peer may need them.
    /// - The rows are ahead of the log, which ends at `last`. This happens after a power cut,
    ///   because rows and log reach the disk at different times. openraft then takes the missing
    ///   entries for purged, and does not start without a snapshot of them.
    pub fn cover(&self, last: Option<LogId>, purged: u64) -> io::Result<()> {
        if self.applied > last {
            tracing::info!("the stored state is ahead of the log; making a snapshot of it");
        } else if purged > 0 && self.memory.current().is_none() {
            tracing::warn!(
                "there is no snapshot of the entries that the log no longer has; making one"
            );
        } else {
            return Ok(());
        }
        self.memory.build().map(drop)
    }

    /// Finds the entry through which the log is to be cut. Rows of an older version do not say where the rules have
    /// changed, so it can be at any entry so far.
    pub fn find_rules_change(&self) -> io::Result<()> {
        let memory = &self.memory;
        let index = match RulesChange::noted_in(&*memory.rows)? {
            Some(change) => change.index,
            None => {
                let index = memory.reach();
                if let Some(schema) = memory.read(schema_of) {
                    memory
                        .rows
                        .write(&[], &[RulesChange { schema, index }.note()])?;
                }
                index
            }
        };
        memory.rules_changed.store(index, Ordering::Relaxed);
        Ok(())
    }

    fn apply_entry(
        &mut self,
        index: u64,
        bytes: &[u8],
        rows: &mut Vec<RowWrite>,
    ) -> io::Result<Vec<ProposalOutcome>> {
        // The node stops at an entry that it cannot decode. If it skipped the entry, its state
        // would differ.
        let is_small = bytes.len() <= SMALL_BYTES;
        let entry = aside_unless(is_small, || schema::decode_entry(bytes)).map_err(invalid)?;
        let are_quick = is_small && entry.proposals.iter().all(|it| is_quick(&it.command));
        let start = Instant::now();
        let (outcomes, changed_rows, time) = self.memory.state.write(|state| {
            let before = schema_of(state);
            let outcomes = aside_unless(are_quick, || state.apply(Revision::new(index, 0), &entry));
            if let Some(schema) = schema_of(state).filter(|now| Some(*now) != before) {
                let index = before.map_or(0, |_| index);
                self.rules_change = Some(RulesChange { schema, index });
            }
            let time = state.time().0.saturating_add(state.time_set_back());
            (outcomes, state.take_rows(), time)
        });
        rows.append(&mut changed_rows.map_err(invalid)?);
        self.memory.clock.applied(muster_storage::Timestamp(time));
        let mut changes = outcomes.iter().flat_map(|(_, changes)| changes);
        if changes.any(|change| !matches!(change.subject, Subject::Lease(_))) {
            self.memory.urgent.send_replace(());
        }
        metrics::histogram!("muster_raft_apply_seconds").record(start.elapsed());
        metrics::counter!("muster_raft_proposals_applied_total").increment(outcomes.len() as u64);
        Ok(outcomes.into_iter().map(|(outcome, _)| outcome).collect())
    }

    /// Writes rows with the position they belong to, then tells the outcomes.
    async fn flush(
        &mut self,
        rows: &mut Vec<RowWrite>,
        replies: &mut Vec<(ApplyResponder<TypeConfig>, Outcomes)>,
    ) -> io::Result<()> {
        let Some(applied) = self.applied else {
            return Ok(());
        };
        let digest = self.memory.read(State::digest);
        let mut notes = vec![
            (note::APPLIED, proto::LogId::from(&applied).encode_to_vec()),
            (note::DIGEST, digest.0.to_vec()),
        ];
        if !self.is_membership_written {
            let membership = proto::StoredMembership::from(&self.membership);
            notes.push((note::MEMBERSHIP, membership.encode_to_vec()));
        }
        notes.extend(self.rules_change.map(RulesChange::note));
        let write = || self.memory.rows.write(rows, &notes);
        self.disk.write(write).await?;
        self.is_membership_written = true;
        rows.clear();
        self.memory.advance(applied);
        if let Some(change) = self.rules_change.take() {
            self.memory
                .rules_changed
                .store(change.index, Ordering::Relaxed);
        }
        for (responder, outcomes) in replies.drain(..) {
            responder.send(outcomes);
        }
        Ok(())
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = Arc<Snapshot>;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let mut rows = Vec::new();
        let mut replies = Vec::new();
        while let Some(item) = entries.next().await {
            let (entry, responder) = item?;
            let outcomes = match &entry.payload {
                EntryPayload::Blank => Vec::new(),
                EntryPayload::Normal(bytes) => {
                    self.apply_entry(entry.index(), &bytes.0, &mut rows)?
                }
                EntryPayload::Membership(membership) => {
                    self.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
                    self.is_membership_written = false;
                    Vec::new()
                }
            };
            self.applied = Some(entry.log_id);
            let digest = || self.memory.read(State::digest);
            self.memory.marks.applied(entry.index(), digest);
            replies.extend(responder.map(|responder| (responder, Outcomes(outcomes))));
            if rows.len() >= BATCH_ROWS {
                self.flush(&mut rows, &mut replies).await?;
            }
        }
        let flushed = self.flush(&mut rows, &mut replies).await;
        flushed
            .inspect_err(|error| tracing::error!(%error, "cannot write the state; this node stops"))
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        Builder {
            memory: self.memory(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Arc<Snapshot>,
    ) -> Result<(), io::Error> {
        let memory = self.memory();
        let install = move || -> io::Result<()> {
            let state = snapshot.take_state(&*memory.rows)?;
            memory.rows.replace(&snapshot.files_dir())?;
            // Large, and dropped after the lock is.
            let old = memory.state.write(|old| std::mem::replace(old, state));
            drop(old);
            memory.marks.clear();
            snapshot.retire();
            memory.build().map(drop)
        };
        let (host, jobs) = (&self.memory.host, &self.memory.jobs);
        host.blocking(Some(jobs), install).await?;
        self.applied = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        self.is_membership_written = false;
        if let Some(applied) = self.applied {
            self.memory.advance(applied);
        }
        metrics::counter!("muster_raft_snapshots_installed_total").increment(1);
        tracing::info!(snapshot = %meta, "installed a snapshot");
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        let current = self.memory.current();
        if current.as_ref().is_some_and(|current| current.is_damaged()) {
            tracing::error!("the snapshot on the disk is damaged; making a new one");
            let builder = self.get_snapshot_builder().await;
            return builder.build().await.map(Some);
        }
        current
            .map(|snapshot| {
                Ok(RaftSnapshot {
                    meta: snapshot.meta()?,
                    snapshot,
                })
            })
            .transpose()
    }
}

/// Makes snapshots beside the applying of entries.
pub struct Builder {
    memory: Arc<NodeMemory>,
}

impl Builder {
    async fn build(&self) -> io::Result<RaftSnapshot> {
        let memory = Arc::clone(&self.memory);
        let (host, jobs) = (self.memory.host(), self.memory.jobs());
        host.blocking(Some(jobs), move || memory.build()).await
    }
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = Arc<Snapshot>;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        self.build().await
    }
}
