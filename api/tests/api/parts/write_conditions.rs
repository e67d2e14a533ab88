//! Tests of `rest/write/conditions.rs`.

use muster_api::test_support::write_conditions::{Now, Tag, digest, etag};
use muster_storage::Revision;
use serde_json::{Value, json};

#[test]
fn a_tag_is_a_condition_on_what_the_cluster_says() {
    let (said, body) = (json!({"a": 1}), json!({"a": 1, "b": 2}));
    let now = |revision, said: &Value| Now {
        revision: Revision(revision),
        said: Some(digest(said)),
        guard: None,
    };
    let tag = Tag::parse(&etag(Revision(7), &said, &body));
    let holds = |now: Now| tag.as_ref().is_some_and(|tag| tag.holds(&now));
    assert!(holds(now(7, &said)));
    assert!(!holds(now(8, &said)));
    assert!(!holds(now(7, &body)));
    // Only the revision of the record.
    for text in ["\"7\"", "7", " \"7\" "] {
        assert!(Tag::parse(text).is_some_and(|tag| tag.holds(&now(7, &body))));
    }
    for text in ["W/\"7\"", "\"x\"", "", "\"-1\""] {
        assert_eq!(Tag::parse(text), None, "{text}");
    }
}
