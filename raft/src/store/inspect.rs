//! Looking at a node's directory without starting a node, and without writing to it.

use std::fs;
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use muster_storage::engine::{Engine, LogEngine, RocksLog, RocksRows, Rows, load_state};
use muster_storage::{
    Command, CommandEntry, Proposal, ProposalOutcome, Revision, State, StateChange, schema,
};
use openraft::EntryPayload;
use prost::Message;
use tempfile::TempDir;

use super::rules_change::older_founding;
use super::{OpenStores, Snapshot, note, open};
use crate::ClusterError;
use crate::types::LogId;
use crate::wire::proto;

/// Octets of log entries read at a time.
const PAGE_BYTES: usize = 4 << 20;

/// What a node's directory holds.
pub struct Inspection {
    engine: OpenStores,
    state: State,
    applied: u64,
    _copy: Option<TempDir>,
}

/// What the entries after the last applied one make of the state.
pub struct Unapplied {
    pub state: State,
    /// The writes of an older schema that the present rules refuse. They may have been acknowledged.
    pub refused: Vec<String>,
    /// The names of the nodes that they have asked to add.
    pub joined: Vec<String>,
    /// Whether one of them has raised the schema to one that this version runs.
    pub is_finalized: bool,
}

impl Inspection {
    /// Opens the directory of a stopped node, or a copy of one, and verifies what can be: checksums,
    /// that the log has no hole, that every row can be read, and the digest over all rows.
    pub fn open(dir: &Path) -> Result<Self, ClusterError> {
        check_is_node(dir)?;
        let copy = copy_of(dir)?;
        let doing = format!("cannot read {}", dir.display());
        let engine = Engine::open(copy.path()).map_err(ClusterError::io(doing.clone()))?;
        Self::of(engine, Some(copy), &doing)
    }

    /// Reads the state that a start would begin with: the snapshot if it is ahead or the rows are damaged, and an empty one
    /// if neither can be read. It needs no copy, because it opens the stores only for reading.
    pub(crate) fn open_newest(dir: &Path) -> Result<Self, ClusterError> {
        let doing = format!("cannot read {}", dir.display());
        let log =
            RocksLog::open_for_reading(&dir.join("log")).map_err(|it| open::log_error(dir, it))?;
        let engine = OpenStores(Engine {
            log: Arc::new(log),
            rows: Arc::new(RocksRows::open_for_reading(&dir.join("state"))),
        });
        let rows = &*engine.0.rows;
        let (mut state, mut applied) = load(rows, &doing).unwrap_or_default();
        let snapshot = Snapshot::files_beyond(&dir.join("snapshots"), rows, applied);
        if let Some(files) = snapshot.map_err(ClusterError::io(&doing))? {
            let rows = rows
                .open_checkpoint(&files)
                .map_err(ClusterError::io(&doing))?;
            (state, applied) = load(&*rows, &doing)?;
        }
        Ok(Self {
            engine,
            state,
            applied,
            _copy: None,
        })
    }

    /// Opens the directory of a stopped node itself, and keeps every other process out of it.
    pub fn open_in_place(dir: &Path) -> Result<Self, ClusterError> {
        check_is_node(dir)?;
        let doing = format!(
            "cannot open {} (is muster still running on it?)",
            dir.display()
        );
        let engine = Engine::open_existing(dir).map_err(ClusterError::io(doing.clone()))?;
        Self::of(engine, None, &doing)
    }

    fn of(engine: Engine, copy: Option<TempDir>, doing: &str) -> Result<Self, ClusterError> {
        let engine = OpenStores(engine);
        let (state, applied) = load(&*engine.0.rows, doing)?;
        Ok(Self {
            engine,
            state,
            applied,
            _copy: copy,
        })
    }

    /// The state as of the last applied entry.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Index of the last applied entry.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Indexes of the first and last entry of the log.
    pub fn log(&self) -> Result<Option<RangeInclusive<u64>>, ClusterError> {
        self.engine
            .0
            .log
            .bounds()
            .map_err(ClusterError::io("cannot read the log"))
    }

    /// Term and index of the last entry of the log: by it the furthest of several nodes is told.
    pub fn last(&self) -> Result<(u64, u64), ClusterError> {
        let reading = || ClusterError::io("cannot read the log");
        let log = &self.engine.0.log;
        let last = match log.bounds().map_err(reading())? {
            Some(bounds) => {
                let end = *bounds.end();
                let page = log.read(end..end.saturating_add(1), 0).map_err(reading())?;
                let entry = page
                    .into_iter()
                    .next()
                    .map(|(_, bytes)| super::log::decode(bytes));
                entry
                    .transpose()
                    .map_err(reading())?
                    .map(|entry| entry.log_id)
            }
            None => {
                let purged = log.note(note::PURGED).map_err(reading())?;
                let purged = purged
                    .map(|bytes| proto::LogId::decode(&*bytes))
                    .transpose();
                purged.map_err(corrupt)?.map(LogId::from)
            }
        };
        let last = last.map(|id| proto::LogId::from(&id)).unwrap_or_default();
        Ok((last.term, last.index))
    }

    /// Applies the log from after the last applied entry to the state: what a start would make of
    /// it. `seen` gets what each proposal changed.
    ///
    /// # Errors
    /// Fails if an entry cannot be read, is damaged or has a newer schema. Passes on any error of `seen`.
    pub fn replay<E: From<ClusterError>>(
        &self,
        mut seen: impl FnMut(&State, &[Arc<StateChange>]) -> Result<(), E>,
    ) -> Result<State, E> {
        self.replay_proposals(|state, _, _, changes| seen(state, changes))
    }

    /// The same, with what a migration or a recovery has to tell.
    pub(crate) fn apply_unapplied(&self) -> Result<Unapplied, ClusterError> {
        let (mut refused, mut joined, mut is_finalized) = (Vec::new(), Vec::new(), false);
        let state = self.replay_proposals(|_, proposal, outcome, _| {
            match (&proposal.command, &outcome.result) {
                (Command::AddMember { member, .. }, _) => joined.push(member.name.clone()),
                (Command::RaiseSchema { to }, _) => is_finalized |= *to >= schema::OLDEST,
                // A node tells its version and address again when it starts.
                (Command::UpdateMember(_), _) => {}
                (_, Err(why)) if self.state.needs_migration() => refused.push(format!(
                    "the write of `{}` at revision {}, which is refused now: {why}",
                    proposal.actor.0, outcome.revision
                )),
                _ => {}
            }
            Ok::<_, ClusterError>(())
        })?;
        Ok(Unapplied {
            state,
            refused,
            joined,
            is_finalized,
        })
    }

    fn replay_proposals<E: From<ClusterError>>(
        &self,
        mut seen: impl FnMut(&State, &Proposal, &ProposalOutcome, &[Arc<StateChange>]) -> Result<(), E>,
    ) -> Result<State, E> {
        let mut state = self.state.clone();
        state.migrate();
        state.take_rows().map_err(corrupt)?;
        self.each_entry(
            self.applied.saturating_add(1),
            |index, entry| -> Result<(), E> {
                let Some(entry) = entry else {
                    return Ok(());
                };
                let outcomes = state.apply(Revision::new(index, 0), &entry);
                state.take_rows().map_err(corrupt)?;
                for (proposal, (outcome, changes)) in entry.proposals.iter().zip(outcomes) {
                    seen(&state, proposal, &outcome, &changes)?;
                }
                Ok(())
            },
        )?;
        Ok(state)
    }

    /// The schema with which the log founds the cluster, if the state is still empty and this version lacks those rules.
    pub(crate) fn older_founding(&self) -> Result<Option<u16>, ClusterError> {
        let mut schema = None;
        if self.state.cluster().is_none() {
            self.each_entry(0, |_, entry| {
                schema = schema.or(entry.as_ref().and_then(older_founding));
                Ok::<_, ClusterError>(())
            })?;
        }
        Ok(schema)
    }

    /// Fails if entries are neither in the state nor in the log.
    pub(crate) fn check_reach(&self, dir: &Path) -> Result<(), ClusterError> {
        let purged =
            purged(&*self.engine.0.log).map_err(ClusterError::io("cannot read the log"))?;
        open::check_reach(self.applied, purged, dir)
    }

    /// Calls `f` with every entry of the log from index `from` on, in order; Raft's own entries are
    /// absent.
    ///
    /// # Errors
    /// Fails if an entry cannot be read, is damaged or has a newer schema. Passes on any error of `f`.
    pub fn each_entry<E: From<ClusterError>>(
        &self,
        from: u64,
        mut f: impl FnMut(u64, Option<CommandEntry>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut next = from;
        loop {
            let page = self.engine.0.log.read(next..u64::MAX, PAGE_BYTES);
            let page = page.map_err(ClusterError::io("cannot read the log"))?;
            let Some((last, _)) = page.last() else {
                return Ok(());
            };
            next = last.saturating_add(1);
            for (index, bytes) in page {
                f(index, decode(&bytes)?)?;
            }
        }
    }
}

/// The state in these rows, and the index of its last entry.
fn load(rows: &dyn Rows, doing: &str) -> Result<(State, u64), ClusterError> {
    let state = load_state(rows).map_err(corrupt)?;
    let note = |name| rows.note(name).map_err(ClusterError::io(doing));
    if note(note::DIGEST)?.is_some_and(|digest| digest != state.digest().0) {
        return Err(corrupt(
            "the stored state does not match the digest that was written with it",
        ));
    }
    let applied = match note(note::APPLIED)? {
        Some(bytes) => proto::LogId::decode(&*bytes).map_err(corrupt)?.index,
        None => 0,
    };
    Ok((state, applied))
}

/// The index of the last entry that the log no longer has.
pub(super) fn purged(log: &dyn LogEngine) -> io::Result<u64> {
    let noted = log.note(note::PURGED)?.unwrap_or_default();
    let id = proto::LogId::decode(&*noted);
    Ok(id
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?
        .index)
}

fn check_is_node(dir: &Path) -> Result<(), ClusterError> {
    for part in ["log", "state"] {
        if !dir.join(part).is_dir() {
            return Err(ClusterError::NoCluster(dir.to_owned()));
        }
    }
    Ok(())
}

pub(super) fn decode(bytes: &[u8]) -> Result<Option<CommandEntry>, ClusterError> {
    let entry =
        super::log::decode(bytes.to_vec()).map_err(ClusterError::io("cannot read the log"))?;
    match entry.payload {
        EntryPayload::Normal(bytes) => schema::decode_entry(&bytes.0).map(Some).map_err(corrupt),
        EntryPayload::Blank | EntryPayload::Membership(_) => Ok(None),
    }
}

fn corrupt(error: impl std::fmt::Display) -> ClusterError {
    ClusterError::Corrupt(error.to_string())
}

/// Copies log and rows, and what a crash may have left beside the rows.
pub(super) fn copy_of(dir: &Path) -> Result<TempDir, ClusterError> {
    let copy = TempDir::new().map_err(ClusterError::io("cannot create a directory for a copy"))?;
    for part in ["log", "state", "state.new", "state.old"] {
        if dir.join(part).is_dir() {
            let doing = format!("cannot copy {} to {}", dir.display(), copy.path().display());
            copy_dir(&dir.join(part), &copy.path().join(part)).map_err(ClusterError::io(doing))?;
        }
    }
    Ok(copy)
}

fn copy_dir(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for file in fs::read_dir(from)? {
        let file = file?;
        let target = to.join(file.file_name());
        if file.file_type()?.is_dir() {
            copy_dir(&file.path(), &target)?;
        } else {
            fs::copy(file.path(), target)?;
        }
    }
    Ok(())
}
