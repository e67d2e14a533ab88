//! Suggestions for mistyped words.

use muster_types::nearest::{is_misspelling, nearest, one_slip_from};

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

#[test]
fn a_typo_is_found_at_every_position() {
    let known = "install-disk";
    let typos = one_slip_from(known).filter(|typo| typo != known);
    for typo in typos.filter(|typo| !typo.contains(char::is_numeric)) {
        assert!(is_misspelling(&typo, known), "{typo}");
        assert!(is_misspelling(&typo.to_uppercase(), known), "{typo}");
    }
    assert!(is_misspelling("_N-T-P_", "ntp"));
}

#[test]
fn a_different_name_is_no_typo() {
    for name in [
        "",
        "install-disk2",
        "nstall-dis",
        "install-diskid",
        "install-user",
    ] {
        assert!(!is_misspelling(name, "install-disk"), "{name}");
    }
    assert!(!is_misspelling("ftp", "ntp"));
}
