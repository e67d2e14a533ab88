//! Tests of `context_store.rs`.

use muster_cli::test_support::context_store::parse;
use muster_input::yaml::yaml;
use serde_json::json;

#[test]
fn a_file_of_0_3_0_is_read_and_written_without_loss() {
    let old = "current: 1_000\ncontexts:\n  1_000:\n    endpoints:\n    - https://[::1]:8092\n    token: mst_a-b\n    \
        user: no\n    expires_at: 2026-12-22T03:14:00Z\n    provider: 'true'\n    device: true\n  '7':\n    \
        endpoints:\n    - https://a:8092\n    token: t\n    user: null\n    expires_at: null\n";
    let expected = json!({"current": "1_000", "contexts": {
        "1_000": {"endpoints": ["https://[::1]:8092"], "token": "mst_a-b", "user": "no",
            "expires_at": "2026-12-22T03:14:00Z", "provider": "true", "device": true},
        "7": {"endpoints": ["https://a:8092"], "token": "t", "user": null, "expires_at": null},
    }});
    for text in [old, &yaml(&expected)] {
        assert_eq!(json!(parse(text).unwrap()), expected, "{text}");
    }
}
