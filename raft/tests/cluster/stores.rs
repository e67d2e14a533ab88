//! openraft's own suite for storages, against ours, on disk and in memory.

use muster_raft::test_support::{
    DataDisk, LogStore, NodeHost, StateMachine, TypeConfig, note, proto,
};
use muster_storage::engine::Engine;
use openraft::StorageError;
use openraft::errors::ErrorSource;
use openraft::testing::log::{StoreBuilder, Suite};
use tempfile::TempDir;

struct OnDisk;
struct InMemory;

fn failed(error: std::io::Error) -> StorageError<TypeConfig> {
    StorageError::read(ErrorSource::from_error(&error))
}

fn build(
    engine: &Engine,
    dir: &TempDir,
) -> Result<(LogStore, StateMachine), StorageError<TypeConfig>> {
    let snapshots = dir.path().join("snapshots");
    std::fs::create_dir_all(&snapshots).map_err(failed)?;
    let log =
        LogStore::open(engine, &DataDisk::default(), &NodeHost::Real, false).map_err(failed)?;
    let state_machine = StateMachine::open(engine, &DataDisk::default(), snapshots, NodeHost::Real)
        .map_err(failed)?;
    Ok((log, state_machine))
}

impl StoreBuilder<TypeConfig, LogStore, StateMachine, TempDir> for OnDisk {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError<TypeConfig>> {
        let dir = tempfile::tempdir().map_err(failed)?;
        let engine = Engine::open(dir.path()).map_err(failed)?;
        let (log, state_machine) = build(&engine, &dir)?;
        Ok((dir, log, state_machine))
    }
}

impl StoreBuilder<TypeConfig, LogStore, StateMachine, TempDir> for InMemory {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError<TypeConfig>> {
        let dir = tempfile::tempdir().map_err(failed)?;
        let (log, state_machine) = build(&Engine::memory(), &dir)?;
        Ok((dir, log, state_machine))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stores_on_disk_pass_the_suite_of_openraft() {
    Suite::test_all(OnDisk).await.expect("the suite");
}

#[tokio::test(flavor = "multi_thread")]
async fn stores_in_memory_pass_the_suite_of_openraft() {
    Suite::test_all(InMemory).await.expect("the suite");
}

#[tokio::test]
async fn rows_that_outlived_the_end_of_the_log_are_covered_by_a_snapshot() {
    use openraft::storage::RaftStateMachine;
    use prost::Message;

    let dir = tempfile::tempdir().expect("a directory");
    let engine = Engine::memory();
    let applied = |index| {
        let id = proto::LogId {
            term: 1,
            node: 1,
            index,
        };
        let notes = [(note::APPLIED, id.encode_to_vec())];
        engine.rows.write(&[], &notes).expect("a note");
    };
    applied(7);
    let (_, state_machine) = build(&engine, &dir).expect("stores");
    state_machine.cover(None, 0).expect("a first snapshot");
    applied(9);
    let (log, mut state_machine) = build(&engine, &dir).expect("stores");
    let last = async |state_machine: &mut StateMachine| {
        let snapshot = state_machine.get_current_snapshot().await.expect("a look");
        snapshot.and_then(|snapshot| snapshot.meta.last_log_id.map(|id| id.index()))
    };
    assert_eq!(last(&mut state_machine).await, Some(7));
    state_machine.cover(log.last(), 0).expect("a snapshot");
    assert_eq!(last(&mut state_machine).await, Some(9));
}
