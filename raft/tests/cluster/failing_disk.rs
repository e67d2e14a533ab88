//! A node on a disk that fails.

use std::io;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use muster_raft::{Cluster, ClusterError};
use muster_storage::engine::{Engine, LogEngine, MemoryLog, MemoryRows};
use muster_storage::{Command, Proposal};

use crate::common::proposal;

/// A disk whose syncs fail from some moment on.
#[derive(Default)]
struct Failing {
    log: MemoryLog,
    fails: AtomicBool,
}

impl LogEngine for Failing {
    fn bounds(&self) -> io::Result<Option<RangeInclusive<u64>>> {
        self.log.bounds()
    }

    fn read(&self, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<(u64, Vec<u8>)>> {
        self.log.read(range, max_bytes)
    }

    fn append(&self, entries: &[(u64, Vec<u8>)], note: Option<(&str, &[u8])>) -> io::Result<()> {
        self.log.append(entries, note)
    }

    fn truncate(&self, first: u64) -> io::Result<()> {
        self.log.truncate(first)
    }

    fn purge(&self, last: u64, note: (&str, &[u8])) -> io::Result<()> {
        self.log.purge(last, note)
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.log.note(name)
    }

    fn set_note(&self, name: &str, value: &[u8]) -> io::Result<()> {
        self.log.set_note(name, value)
    }

    fn sync(&self) -> io::Result<()> {
        if self.fails.load(Ordering::Acquire) {
            return Err(io::Error::other("no space left on device"));
        }
        Ok(())
    }

    fn close(&self) {}
}

fn join_token() -> Proposal {
    proposal(Command::RevokeJoinTokens)
}

#[tokio::test]
async fn a_node_whose_disk_fails_acknowledges_nothing_more() {
    let log = Arc::new(Failing::default());
    let engine = Engine {
        log: Arc::clone(&log) as _,
        rows: Arc::new(MemoryRows::default()),
    };
    let cluster = Cluster::solo_on(engine).await;
    assert!(cluster.propose(join_token()).await.is_ok());
    log.fails.store(true, Ordering::Release);
    let error = cluster.propose(join_token()).await.err();
    assert!(
        matches!(
            error,
            Some(ClusterError::Timeout | ClusterError::Stopped(_))
        ),
        "{error:?}"
    );
    let mut view = cluster.parts().node.view.clone();
    view.wait_for(|view| view.fault.is_some()).await.unwrap();
    assert!(!cluster.has_quorum());
    assert!(cluster.fault().unwrap().contains("no space left"));
    assert!(matches!(
        cluster.propose(join_token()).await,
        Err(ClusterError::Stopped(_))
    ));
}
