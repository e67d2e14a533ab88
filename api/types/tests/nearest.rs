//! Suggestions for mistyped words.

use muster_types::nearest::nearest;

#[test]
fn a_slip_is_recognised_and_another_word_is_not() {
    let known = ["force", "limit", "after"];
    for (written, meant) in [
        ("Force", Some("force")),
        ("forced", Some("force")),
        ("lmit", Some("limit")),
        ("aftre", Some("after")),
        ("dryRun", None),
        ("", None),
    ] {
        assert_eq!(nearest(written, known), meant, "{written}");
    }
}

#[test]
fn a_very_long_name_gets_no_hint() {
    for (length, has_hint) in [(256, true), (256 + 1, false)] {
        let hint = nearest(&"a".repeat(length), ["a".repeat(length - 1)]);
        assert_eq!(hint.is_some(), has_hint, "{length}");
    }
}
