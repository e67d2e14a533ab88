//! Tests of `membership/lost_learners.rs`.

use muster_raft::test_support::internals::membership_lost_learners::{PATIENCE, Silent};
use tokio::time::Instant;

#[test]
fn only_who_is_silent_throughout_is_lost() {
    let mut silent = Silent::default();
    let start = Instant::now();
    let mut look = |share: f64, nodes: &[u64]| {
        silent.look(start + PATIENCE.mul_f64(share), nodes.iter().copied())
    };
    assert!(look(0.0, &[7, 8, 9]).is_empty());
    // 8 is heard of in between.
    assert!(look(0.5, &[7, 9]).is_empty());
    assert!(look(0.9, &[7, 8, 9]).is_empty());
    assert_eq!(look(1.0, &[7, 8, 9]), [7, 9]);
    assert_eq!(look(1.9, &[8]), [8]);
}
