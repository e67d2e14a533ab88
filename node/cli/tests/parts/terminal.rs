//! Tests of `terminal.rs`.

use muster_cli::test_support::terminal::{harmless, one_line, own};
use serde_json::{Value, json};

#[test]
fn what_a_terminal_obeys_is_spelled_out() {
    for (text, shown) in [
        ("DATA\r\x1b[2KSPARE", r"DATA\r\u001b[2KSPARE"),
        ("\x1b[31mred", r"\u001b[31mred"),
        ("a\x08\x7f\u{9b}2J", r"a\u0008\u007f\u009b2J"),
        ("\u{202e}txt", r"\u202etxt"),
        ("größer\t東京\n", "größer\t東京\n"),
    ] {
        assert_eq!(harmless(text), shown);
    }
    assert_eq!(one_line("a\nb"), r"a\nb");
}

#[test]
fn only_our_own_colours_get_through() {
    let text = own("\x1b[31m") + "\x1b[31m";
    assert_eq!(harmless(&text), "\x1b[31m\\u001b[31m");
}

#[test]
fn json_keeps_its_value() {
    let value = json!({"a\u{9b}": "\\\u{7f}\r\u{2066}"});
    let printed = harmless(&format!("{value:#}"));
    assert_eq!(serde_json::from_str::<Value>(&printed).ok(), Some(value));
}
