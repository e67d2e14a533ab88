//! Tests of `drill/report.rs`.

use muster_cli::test_support::drill_report::{Attempt, Span, Times, service};

fn attempt(from: u64, until: u64, done: bool) -> Attempt {
    Attempt { from, until, done }
}

#[test]
fn gaps_are_from_success_to_success_and_to_the_end() {
    let failure = Span {
        from: 1000,
        until: 3000,
    };
    for (attempts, end, gap) in [
        (vec![], 5000, None),
        (vec![attempt(0, 500, false)], 5000, None),
        (vec![attempt(0, 10, true)], 5000, Some((10, 4990))),
        (
            vec![
                attempt(0, 10, true),
                attempt(900, 910, true),
                attempt(1010, 1510, false),
                attempt(1600, 1700, true),
                attempt(2000, 2010, true),
            ],
            2500,
            Some((10, 900)),
        ),
    ] {
        let found = service(&attempts, failure, end);
        let seen = found.gap_from_ms.zip(found.longest_gap_ms);
        assert_eq!(seen, gap, "{attempts:?}");
    }
}

#[test]
fn attempts_count_where_they_began() {
    let failure = Span {
        from: 1000,
        until: 2000,
    };
    let mut attempts: Vec<Attempt> = (0..100).map(|n| attempt(n, 2 * n + 1, true)).collect();
    attempts.extend([
        attempt(999, 1500, false),
        attempt(1000, 1007, true),
        attempt(2000, 2003, true),
    ]);
    let found = service(&attempts, failure, 2100);
    let times = |attempts, failures, p50, p99| Times {
        attempts,
        failures,
        p50_ms: Some(p50),
        p99_ms: Some(p99),
    };
    assert_eq!((found.attempts, found.failures), (103, 1));
    assert_eq!(found.before, times(101, 1, 50, 99));
    assert_eq!(found.during, times(1, 0, 7, 7));
    assert_eq!(found.after, times(1, 0, 3, 3));
}
