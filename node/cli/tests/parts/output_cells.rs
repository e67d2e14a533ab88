//! Tests of `output/cells.rs`.

use jiff::Timestamp;
use muster_cli::test_support::output_cells::age;

#[test]
fn an_age_has_the_largest_unit_of_which_there_are_two() {
    for (secs, expected) in [
        (-2, "0s"),
        (119, "119s"),
        (150, "2m"),
        (47 * 3600, "47h"),
        (3 * 86_400, "3d"),
        (-7200, "in 2h"),
    ] {
        assert_eq!(
            age(Timestamp::UNIX_EPOCH, Timestamp::from_second(secs).unwrap()),
            expected
        );
    }
}
