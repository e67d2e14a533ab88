//! Opening a node's stores. Damaged data is restored, or the node does not start.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muster_storage::State;
use muster_storage::engine::{Engine, RocksLog, RocksRows, Rows};

use super::{LogStore, Snapshot, StateMachine, check_end, claim, forget_end};
use crate::ClusterError;
use crate::disk::{self, DataDisk};
use crate::host::NodeHost;
use crate::identity::Identity;

/// Opened stores, which are closed when this value is dropped. Otherwise a store might be closed
/// too late, while the process is already ending.
pub struct OpenStores(pub Engine);

impl Drop for OpenStores {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Opens the stores. If a node had a log before, it does not get a new one, because it would have
/// lost its votes and what it has acknowledged.
pub fn open(dir: &Path, identity: &Identity) -> Result<OpenStores, ClusterError> {
    disk::check_for_start(dir)?;
    let known = identity.complete && identity.has_log;
    let doing = || ClusterError::io(format!("cannot open {}", dir.display()));
    let log = dir.join("log");
    if known && !log.join("CURRENT").exists() {
        let problem = format!("{} had a log, but it is missing now", log.display());
        return Err(log_lost(dir, &problem));
    }
    let log = match known {
        true => RocksLog::open_existing(&log),
        false => RocksLog::open(&log),
    };
    let log = log.map_err(|error| log_error(dir, error))?;
    let rows = RocksRows::open(&dir.join("state")).map_err(doing())?;
    let open = OpenStores(Engine {
        log: Arc::new(log),
        rows: Arc::new(rows),
    });
    claim(&*open.0.log, &identity.mark(), known).map_err(|error| log_error(dir, error))?;
    Ok(open)
}

/// Opens the log and the rows of an engine. The log is the only copy of what this node has
/// promised, so it must be complete. Rows can be restored from the snapshot and the log.
pub fn load(
    engine: &Engine,
    disk: &DataDisk,
    host: &NodeHost,
    dir: &Path,
    snapshots: PathBuf,
    unsafe_no_sync: bool,
) -> Result<(StateMachine, LogStore), ClusterError> {
    let log = LogStore::open(engine, disk, host, unsafe_no_sync)
        .map_err(|error| log_error(dir, error))?;
    let reading = || ClusterError::io("cannot read the stored data");
    let open = |snapshots| StateMachine::open(engine, disk, snapshots, host.clone());
    let state_machine = match open(snapshots.clone()) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            put_aside(&*engine.rows, dir, &snapshots, log.purged(), &error)?;
            open(snapshots).map_err(reading())?
        }
        opened => opened.map_err(reading())?,
    };
    let rows = &*engine.rows;
    log.check_vote(state_machine.applied())
        .and_then(|()| check_end(&*engine.log, rows))
        .map_err(|error| log_error(dir, error))?;
    check_reach(state_machine.memory().reach(), log.purged(), dir)?;
    let memory = state_machine.memory();
    // A snapshot that is ahead replaces the rows.
    if memory.read(State::needs_migration) && memory.reach() == memory.progress().borrow().applied {
        return Err(ClusterError::Refused(format!(
            "the data in {} is too old for this version; run `muster node migrate`",
            dir.display()
        )));
    }
    forget_end(rows).map_err(reading())?;
    state_machine.find_rules_change().map_err(reading())?;
    state_machine
        .cover(log.last(), log.purged())
        .map_err(reading())?;
    Ok((state_machine, log))
}

/// What is wrong with a log, and what to do.
pub fn log_error(dir: &Path, error: io::Error) -> ClusterError {
    let log = dir.join("log");
    match error.kind() {
        io::ErrorKind::InvalidData => log_lost(dir, &format!("{}: {error}", log.display())),
        _ => ClusterError::io(format!("cannot open {}", log.display()))(error),
    }
}

/// The log does not hold what this node promised.
pub fn log_lost(dir: &Path, problem: &str) -> ClusterError {
    ClusterError::Corrupt(format!(
        "{problem}. A node that has lost its votes or log entries must not take part: {}",
        join_anew(dir)
    ))
}

/// Moves rows aside that cannot be read, if the snapshot and the log can restore them.
fn put_aside(
    rows: &dyn Rows,
    dir: &Path,
    snapshots: &Path,
    purged: u64,
    why: &io::Error,
) -> Result<(), ClusterError> {
    let state = dir.join("state");
    let doing = || ClusterError::io(format!("cannot move {} aside", state.display()));
    let spare = Snapshot::find(snapshots).map_err(doing())?;
    let spare = spare.and_then(|snapshot| snapshot.sound(rows));
    let last = spare.and_then(|snapshot| snapshot.manifest().last);
    if last.map_or(0, |last| last.index) < purged {
        return Err(ClusterError::Corrupt(format!(
            "{}: {why}. The log and the snapshot do not reach back far enough to restore it: {}",
            state.display(),
            join_anew(dir)
        )));
    }
    tracing::error!(
        dir = %state.display(),
        error = %why,
        "the stored state is damaged; moving it to state.damaged, and restoring it from the snapshot and the \
         log. Check the disk"
    );
    rows.set_aside().map_err(doing())
}

/// Entries that the log no longer has must be in the rows, or in a snapshot. Otherwise lost rows
/// would look like a state in which nothing was ever written.
pub(super) fn check_reach(reach: u64, purged: u64, dir: &Path) -> Result<(), ClusterError> {
    if reach >= purged {
        return Ok(());
    }
    Err(ClusterError::Corrupt(format!(
        "{} ends at log entry {reach}, but the log begins after entry {purged}, so data has been lost: {}",
        dir.join("state").display(),
        join_anew(dir)
    )))
}

/// What to do with a directory that cannot be used. It may have the last copy of a write, so it is never deleted.
pub fn join_anew(dir: &Path) -> String {
    format!(
        "run `muster cluster remove NODE` on another node, move the files in {} to a safe place, and join again",
        dir.display()
    )
}
