//! Tests of `support/mod.rs`.

use muster_cli::test_support::support::failed_machines;
use serde_json::json;

#[test]
fn machines_that_failed_are_found_in_the_events() {
    let event = |key, machine| json!({"key": key, "object": {"machine": machine}});
    let events = [
        event("install_failed", "m1"),
        event("m3", "m3"),
        event("boot_stalled", "m2"),
        event("boot_stalled", "m1"),
        json!({"key": "install_failed"}),
    ];
    assert_eq!(failed_machines(&events), ["m1", "m2"]);
}
