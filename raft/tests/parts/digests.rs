//! Tests of `digests.rs`.

use std::collections::{BTreeMap, BTreeSet};

use muster_raft::test_support::internals::digests::{DigestVerdict, judge};
use muster_storage::state::Digest;

/// Digests of nodes 1, 2 … by a letter each; a dot for one that said nothing.
fn said(digests: &str) -> BTreeMap<u64, Digest> {
    let all = (1u64..).zip(digests.bytes());
    all.filter(|(_, octet)| *octet != b'.')
        .map(|(id, octet)| (id, Digest([octet; 16])))
        .collect()
}

/// What node 1 judges: digests, voters, leader, live peers; and how.
type DigestCase<'a> = (&'a str, &'a [u64], Option<u64>, &'a [u64], DigestVerdict);

#[test]
fn the_majority_is_right_and_without_one_the_leader() {
    use DigestVerdict::{Out, Same};
    let others = |ids: &[u64]| DigestVerdict::Others(ids.iter().copied().collect());
    let rows: [DigestCase<'_>; 15] = [
        ("aaa", &[1, 2, 3], Some(2), &[2, 3], Same),
        ("a..", &[1, 2, 3], Some(2), &[2, 3], Same),
        (".aa", &[1, 2, 3], Some(2), &[2, 3], Same),
        ("aab", &[1, 2, 3], Some(2), &[2, 3], others(&[3])),
        ("abb", &[1, 2, 3], Some(2), &[2, 3], Out),
        // It leads, and is wrong all the same.
        ("abb", &[1, 2, 3], Some(1), &[2, 3], Out),
        // The third has not come that far.
        ("ab.", &[1, 2, 3], Some(2), &[2, 3], others(&[2])),
        // The third is dead.
        ("ab.", &[1, 2, 3], Some(2), &[2], Out),
        ("ab.", &[1, 2, 3], Some(1), &[2], others(&[2])),
        ("abc", &[1, 2, 3], Some(2), &[2, 3], Out),
        ("abc", &[1, 2, 3], None, &[2, 3], others(&[2, 3])),
        ("ab", &[1, 2], Some(1), &[2], others(&[2])),
        ("ab", &[1, 2], Some(2), &[2], Out),
        // Learners do not count, but are judged.
        ("abb", &[2, 3], Some(2), &[2, 3], Out),
        ("abb", &[1], Some(1), &[2, 3], others(&[2, 3])),
    ];
    for (digests, voters, leader, live, expected) in rows {
        let voters: BTreeSet<u64> = voters.iter().copied().collect();
        let verdict = judge(1, leader, &voters, |id| live.contains(&id), &said(digests));
        assert_eq!(
            verdict, expected,
            "{digests} {voters:?} {leader:?} {live:?}"
        );
    }
}
