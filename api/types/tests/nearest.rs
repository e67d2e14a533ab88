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
