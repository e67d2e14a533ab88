//! Checks everything that is stored in a node's directory, and says what to do about damage.

use std::io;
use std::path::Path;
use std::sync::Arc;

use muster_storage::engine::{Engine, LogEngine, RocksLog, RocksRows, Rows, load_state};
use prost::Message;
use serde::Serialize;

use super::inspect::{copy_of, decode, purged};
use super::open::{join_anew, log_error, log_lost};
use super::{LogStore, Snapshot, check_end, claim, note};
use crate::ClusterError;
use crate::disk::DataDisk;
use crate::host::NodeHost;
use crate::identity::{Files, Identity};
use crate::tls::NodeKey;
use crate::types::LogId;
use crate::wire::proto;

/// Octets of log entries read at a time.
const PAGE_BYTES: usize = 4 << 20;

/// A part of a node's directory that is not as it must be.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Damage {
    /// `identity`, `log`, `state` or `snapshots`.
    pub part: &'static str,
    /// What is wrong, and what to do.
    pub problem: String,
}

impl Damage {
    fn new(part: &'static str, problem: impl ToString) -> Self {
        Self {
            part,
            problem: problem.to_string(),
        }
    }
}

/// Reads everything in the directory of a stopped node, and says what is damaged. Nothing there is
/// changed.
pub fn damages(dir: &Path) -> Result<Vec<Damage>, ClusterError> {
    let files = Files::at(dir);
    let mut found = check_identity(&files);
    let identity = files.identity().ok().flatten();
    if found.is_empty() && !identity.is_some_and(|identity| identity.complete) {
        return Err(ClusterError::NoCluster(dir.to_owned()));
    }
    let copy = copy_of(dir)?;
    let doing = || ClusterError::io(format!("cannot read {}", dir.display()));
    let rows = RocksRows::open(&copy.path().join("state")).map_err(doing())?;
    let snapshots = Snapshot::check(&dir.join("snapshots"), &rows).map_err(doing())?;

    let log = open_log(dir, copy.path(), identity);
    // Without a log nothing can be put back.
    let purged = log.as_ref().ok().map(|log| purged(&**log));
    let purged = purged.transpose().map_err(doing())?;
    let checked = log.and_then(|log| check_log(log, &rows).map_err(|error| log_error(dir, error)));
    found.extend(checked.err().map(|error| Damage::new("log", error)));

    let whole = snapshots.iter().filter_map(|(_, last)| last.as_ref().ok());
    let spare = whole.copied().max().unwrap_or(0);
    let state = dir.join("state");
    let problem = match check_rows(&rows, purged.unwrap_or(0)) {
        Ok(()) if state.is_dir() => None,
        Ok(()) => Some("the directory is missing".to_owned()),
        Err(error) => Some(error.to_string()),
    };
    found.extend(problem.map(|problem| {
        let remedy = match purged.is_some_and(|purged| spare >= purged) {
            true => {
                "start the node: it restores the state from its snapshot and its log, or names the version that can".to_owned()
            }
            false => format!("this node cannot restore it: {}", join_anew(dir)),
        };
        Damage::new("state", format!("{}: {problem}; {remedy}", state.display()))
    }));
    for (path, last) in snapshots {
        found.extend(last.err().map(|error| {
            let path = path.display();
            let problem = format!("{path}: {error}; remove it: the node makes a new one");
            Damage::new("snapshots", problem)
        }));
    }
    Ok(found)
}

fn check_identity(files: &Files) -> Vec<Damage> {
    let key = || match files.node_key()? {
        Some(pem) => NodeKey::from_pem(&pem).map(drop),
        None => Err(files.bad("node.key", "the file is missing")),
    };
    let diverged = || match files.diverged()? {
        Some(why) => Err(ClusterError::Diverged(why)),
        None => Ok(()),
    };
    let identity = files.identity();
    if matches!(identity, Ok(None)) {
        return Vec::new();
    }
    [
        identity.map(drop),
        files.sealers().map(drop),
        key(),
        files.ca_pem().map(drop),
        diverged(),
    ]
    .into_iter()
    .filter_map(Result::err)
    .map(|error| Damage::new("identity", error))
    .collect()
}

fn open_log(
    dir: &Path,
    copy: &Path,
    identity: Option<Identity>,
) -> Result<Arc<dyn LogEngine>, ClusterError> {
    let log = copy.join("log");
    if !log.join("CURRENT").exists() {
        let problem = format!(
            "{} had a log, but it is missing now",
            dir.join("log").display()
        );
        return Err(log_lost(dir, &problem));
    }
    let open = || -> io::Result<Arc<dyn LogEngine>> {
        let log = RocksLog::open_existing(&log)?;
        if let Some(identity) = identity {
            claim(&log, &identity.mark(), identity.has_log)?;
        }
        Ok(Arc::new(log))
    };
    open().map_err(|error| log_error(dir, error))
}

fn applied(rows: &dyn Rows) -> io::Result<Option<LogId>> {
    let noted = rows.note(note::APPLIED)?;
    let id = noted.map(|bytes| proto::LogId::decode(&*bytes)).transpose();
    Ok(id.map_err(invalid)?.map(LogId::from))
}

/// Reads every entry, even those that are applied already, because the node may have to send them
/// to a peer.
fn check_log(log: Arc<dyn LogEngine>, rows: &RocksRows) -> io::Result<()> {
    let mut next = 0;
    loop {
        let page = log.read(next..u64::MAX, PAGE_BYTES)?;
        let Some((last, _)) = page.last() else {
            break;
        };
        next = last.saturating_add(1);
        for (_, bytes) in page {
            decode(&bytes).map_err(invalid)?;
        }
    }
    // Rows that cannot be read say nothing about the log.
    if let Ok(applied) = applied(rows) {
        check_end(&*log, rows)?;
        let engine = Engine {
            log,
            rows: Engine::memory().rows,
        };
        LogStore::open(&engine, &DataDisk::default(), &NodeHost::Real, true)?
            .check_vote(applied)?;
    }
    Ok(())
}

/// Reads every row. They must reach as far as entry `needed`.
fn check_rows(rows: &dyn Rows, needed: u64) -> io::Result<()> {
    let state = load_state(rows)?;
    if let Some(digest) = rows.note(note::DIGEST)?
        && digest != state.digest().0
    {
        return Err(invalid(
            "the stored state does not match the digest that was written with it",
        ));
    }
    let reached = applied(rows)?.map_or(0, |id| proto::LogId::from(&id).index);
    if reached < needed {
        return Err(invalid(format!(
            "it ends at log entry {reached}, but the log begins after entry {needed}"
        )));
    }
    Ok(())
}

fn invalid(problem: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem)
}
