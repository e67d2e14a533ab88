//! Tests of `duration.rs`.

use std::time::Duration;

use muster_types::duration::duration;

#[test]
fn times_have_units() {
    for (text, millis) in [
        ("500ms", Some(500)),
        ("2s", Some(2000)),
        ("2", Some(2000)),
        ("5m", Some(300_000)),
        ("24h", Some(86_400_000)),
        ("7d", Some(604_800_000)),
        ("1h30m", Some(5_400_000)),
        ("1m500ms", Some(60_500)),
        ("1h30", None),
        ("1é", None),
        ("", None),
        ("s", None),
        ("-1s", None),
        ("1w", Some(604_800_000)),
        ("1.5h", Some(5_400_000)),
        ("1,500s", None),
        ("1mo", None),
        ("99999999999999999999s", None),
        ("18446744073709551615d", None),
    ] {
        let expected = millis.map(Duration::from_millis);
        assert_eq!(duration(text).ok(), expected, "{text}");
    }
}
