//! Text stays text. All output passes [`harmless`], so nothing that users or machines wrote can command a terminal.
//!
//! Standard output goes through the printer. For standard error, this file replaces `eprint!` and `eprintln!` in the
//! whole crate.

use std::fmt::{self, Write as _};
use std::io::{self, Write as _};
use std::sync::LazyLock;

macro_rules! eprint {
    ($($words:tt)+) => {
        $crate::terminal::tell(format_args!($($words)+), "")
    };
}

macro_rules! eprintln {
    ($($words:tt)+) => {
        $crate::terminal::tell(format_args!($($words)+), "\n")
    };
}

const ESCAPE: &str = "\x1b";

/// Stands for the escape character in our own colours until they are printed. No foreign text can know it.
static OWN_ESCAPE: LazyLock<String> =
    LazyLock::new(|| format!("{ESCAPE}{:016x}", rand::random::<u64>()));

/// Writes to standard error. Unlike the standard macros, it does not panic if the reader has closed the pipe.
pub fn tell(words: fmt::Arguments<'_>, end: &str) {
    let text = harmless(&words.to_string()) + end;
    crate::progress::before_output(&text);
    let _ = io::stderr().write_all(text.as_bytes());
}

/// Marks a code for the terminal as our own, so that [`harmless`] lets it through.
pub fn own(code: &str) -> String {
    code.replace(ESCAPE, OWN_ESCAPE.as_str())
}

/// Whether a terminal obeys a character: a control character, or a change of the direction.
pub fn is_obeyed(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Spells out what a terminal would obey, except line ends and tabs. JSON has the same value afterwards.
pub fn harmless(text: &str) -> String {
    let parts = text.split(OWN_ESCAPE.as_str());
    Vec::from_iter(parts.map(|part| spelled_out(part, &['\n', '\t']))).join(ESCAPE)
}

/// A foreign text that must not begin a line of its own either.
pub fn one_line(text: &str) -> String {
    spelled_out(text, &[])
}

fn spelled_out(text: &str, kept: &[char]) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    // A list can have tens of megabytes, and nearly all of it is printable ASCII.
    while let Some(plain) = rest.bytes().position(|byte| !matches!(byte, b' '..=b'~')) {
        let (plain, others) = rest.split_at(plain);
        shown.push_str(plain);
        let mut others = others.chars();
        let Some(character) = others.next() else {
            break;
        };
        rest = others.as_str();
        match character {
            _ if !is_obeyed(character) || kept.contains(&character) => shown.push(character),
            '\n' | '\r' | '\t' => shown.extend(character.escape_default()),
            _ => {
                let _ = write!(shown, "\\u{:04x}", u32::from(character));
            }
        }
    }
    shown + rest
}
