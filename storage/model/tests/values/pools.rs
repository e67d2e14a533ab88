//! Ranges of addresses.

use muster_model::Pool;

#[test]
fn pools_are_read_as_people_write_them() {
    for (text, expected) in [
        ("10.0.0.5-10.0.0.9", "10.0.0.5-10.0.0.9"),
        ("10.0.0.5 \u{2013} 10.0.0.9", "10.0.0.5-10.0.0.9"),
        ("10.0.0.5-9", "10.0.0.5-10.0.0.9"),
        ("10.0.0.64/26", "10.0.0.64-10.0.0.127"),
        ("10.0.0.5", "10.0.0.5-10.0.0.5"),
    ] {
        let pool = text.parse::<Pool>().map(|pool| pool.to_string());
        assert_eq!(pool.ok().as_deref(), Some(expected), "{text}");
    }
    for text in [
        "",
        "10.0.0.9-10.0.0.5",
        "10.0.0.9-5",
        "10.0.0.5-",
        "10.0.0.5/33",
        "10.0.0.70/26",
    ] {
        assert!(text.parse::<Pool>().is_err(), "{text}");
    }
}
