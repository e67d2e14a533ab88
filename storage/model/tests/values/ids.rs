//! MACs and other octets.

use muster_model::{Mac, Octets};

#[test]
fn octets_are_read_as_people_and_devices_write_them() {
    for (text, octets) in [
        ("0152540000", &[1, 0x52, 0x54, 0, 0][..]),
        ("0x01-52-54-00-00", &[1, 0x52, 0x54, 0, 0]),
        ("1:52:54:0:0", &[1, 0x52, 0x54, 0, 0]),
        ("0152 5400", &[1, 0x52, 0x54, 0]),
        ("", &[]),
    ] {
        let read: Octets = serde_json::from_value(text.into()).unwrap();
        assert_eq!(read.0, octets, "{text}");
    }
    for text in ["1:52:", "1", "1:5x"] {
        let read = serde_json::from_value::<Octets>(text.into());
        assert!(read.is_err(), "{text}: {read:?}");
    }
}

#[test]
fn macs_are_read_as_people_and_devices_write_them() {
    for text in [
        "aa:bb:cc:00:00:02",
        "AA-BB-CC-00-00-02",
        "aabb.cc00.0002",
        "aabb-cc00-0002",
        "AABBCC-000002",
        "aabbcc000002",
        "0xaabbcc000002",
        "aa.bb.cc.00.00.02",
        "aa bb cc 00 00 02",
        "01-aa-bb-cc-00-00-02",
        "01:AA:BB:CC:00:00:02",
        "aa:bb:cc:0:0:2",
        " aa:bb:cc:00:00:02\u{a0}",
        "aa\u{2013}bb\u{2013}cc\u{2013}00\u{2013}00\u{2013}02",
    ] {
        let mac = text.parse::<Mac>().map(|mac| mac.to_string());
        assert_eq!(mac.ok().as_deref(), Some("aa:bb:cc:00:00:02"), "{text}");
    }
    for text in [
        "",
        "aabbcc0002",
        "02-aa-bb-cc-00-00-02",
        "aabb.cc00.02",
        "aabb.cc00.0002.0003",
        "aa:bb:cc:00:00:0g",
        "aa:bb:cc:00:00:",
        "aa:bb:cc:00:00:002",
        "5.254E+11",
        "€€€€",
    ] {
        assert!(text.parse::<Mac>().is_err(), "{text}");
    }
}
