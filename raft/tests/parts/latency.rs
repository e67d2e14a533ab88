//! Tests of `latency.rs`.

use std::time::Duration;

use muster_raft::test_support::internals::latency::RecentDurations;

#[test]
fn only_lasting_slowness_changes_the_figure() {
    for (measured, expected) in [
        (&[][..], None),
        (&[1, 900], Some(1)),
        (&[1, 1, 1, 1, 1, 900, 900], Some(1)),
        (&[1, 1, 1, 1, 1, 120, 120, 120], Some(120)),
        (&[120, 120, 120, 120, 120, 1, 1, 1], Some(1)),
    ] {
        let mut recent = RecentDurations::default();
        for millis in measured {
            recent.record(Duration::from_millis(*millis));
        }
        let expected = expected.map(Duration::from_millis);
        assert_eq!(recent.typical(), expected, "{measured:?}");
    }
}
