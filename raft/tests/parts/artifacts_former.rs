//! Tests of `artifacts/former.rs`.

use std::collections::BTreeSet;

use muster_raft::test_support::internals::artifacts_former::Former;
use muster_storage::State;
use muster_storage::model::Sha256;

#[test]
fn a_replaced_artifact_is_known_after_an_upgrade_and_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let [older, old, new, log] = [1, 2, 3, 4].map(|it| Sha256([it; 32]));
    let held = BTreeSet::from([older, old, new, log]);
    let former = Former::open(dir.path(), || BTreeSet::from([older]));
    former.note([old].into_iter(), &held);
    former.note([new].into_iter(), &held);

    let restarted = Former::open(dir.path(), || held.clone());
    let known = [older, old, new, log].map(|blob| restarted.has(&State::default(), &blob));
    assert_eq!(known, [true, true, true, false]);
}
