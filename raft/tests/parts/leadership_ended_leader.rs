//! Tests of `leadership/ended_leader.rs`.

use muster_raft::test_support::internals::leadership_ended_leader::{Observer, stands};
use muster_raft::test_support::internals::node_view::View;

const WITNESS: u64 = 0;

#[test]
fn of_a_majority_that_sees_the_end_the_one_with_the_longest_log_stands() {
    let five: &[&[u64]] = &[&[1, 2, 3, 4, 5]];
    // Voters, who sees the end with which log, who of them drains, who stands.
    type EndedLeaderCase<'a> = (&'a [&'a [u64]], &'a [(u64, u64)], &'a [u64], Option<u64>);
    let cases: [EndedLeaderCase; 11] = [
        (&[&[WITNESS, 2, 3]], &[(WITNESS, 7), (2, 7)], &[], Some(2)),
        (
            &[&[WITNESS, 2, 3]],
            &[(WITNESS, 8), (2, 7)],
            &[],
            Some(WITNESS),
        ),
        (&[&[1, 2, 3]], &[(1, 7), (2, 7)], &[], Some(1)),
        (&[&[1, 2, 3]], &[(1, 7), (2, 8)], &[], Some(2)),
        (&[&[1, 2, 3]], &[(2, 8)], &[], None),
        (five, &[(2, 8), (3, 8)], &[], None),
        (five, &[(2, 8), (3, 8), (5, 9)], &[], Some(5)),
        (five, &[(2, 8), (3, 8), (5, 9)], &[5], Some(2)),
        // A learner is no voter.
        (&[&[1, 2, 3]], &[(1, 7), (9, 9)], &[], None),
        (&[&[1, 2, 3]], &[(1, 7), (2, 7), (9, 9)], &[], Some(1)),
        // Voters are being changed: a majority of both.
        (&[&[1, 2, 3], &[3, 4, 5]], &[(1, 7), (2, 7)], &[], None),
    ];
    for (voters, logs, draining, expected) in cases {
        let view = View {
            voters: voters
                .iter()
                .map(|voters| voters.iter().copied().collect())
                .collect(),
            ..View::default()
        };
        let seen = || {
            let observer = |(id, last_log): &(u64, u64)| {
                let unfit = draining.contains(id);
                let last_log = *last_log;
                (
                    *id,
                    Observer {
                        last_log,
                        unfit,
                        is_witness: *id == WITNESS,
                    },
                )
            };
            logs.iter().map(observer).collect()
        };
        let standing: Vec<u64> = logs
            .iter()
            .map(|(id, _)| *id)
            .filter(|id| stands(&view, *id, &seen()))
            .collect();
        assert_eq!(standing, Vec::from_iter(expected), "{voters:?} {logs:?}");
    }
}
