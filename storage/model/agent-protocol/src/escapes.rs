//! Finds the escape sequences (ECMA-48) and control characters in what a program prints.
//!
//! No sequence goes beyond the end of its line, so noise cannot swallow the rest of a log.

use std::ops::Range;

const ESCAPE: u8 = 0x1b;

/// The first byte of the controls U+0080 to U+009F in UTF-8.
const C1: u8 = 0xc2;

/// A longer run of digits, dots and blanks is text, and not the rest of a sequence.
const PARAMETERS_MAX: usize = 64;

/// Who reads the bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EscapeAudience {
    /// A terminal. It shows no part of any sequence.
    Terminal,
    /// The API's text of a log. It lacks control characters and `ESC [` sequences, and has the rest of other sequences.
    Log,
}

impl EscapeAudience {
    /// The positions of the bytes that it shows.
    pub(crate) fn shown(self, bytes: &[u8]) -> impl Iterator<Item = usize> {
        let mut next = 0;
        std::iter::from_fn(move || {
            while let Some(length) = self.hidden_length(bytes.get(next..)?) {
                next += length;
            }
            next += 1;
            (next <= bytes.len()).then(|| next - 1)
        })
    }

    /// The bytes that it shows.
    pub fn text(self, bytes: &[u8]) -> Vec<u8> {
        self.shown(bytes)
            .filter_map(|at| bytes.get(at).copied())
            .collect()
    }

    /// The length of the sequence or control character with which the bytes begin.
    fn hidden_length(self, bytes: &[u8]) -> Option<usize> {
        Some(match (self, bytes) {
            (_, [b'\t' | b'\n' | b'\r', ..]) => return None,
            (_, [ESCAPE, b'[', rest @ ..]) | (Self::Terminal, [C1, 0x9b, rest @ ..]) => {
                2 + sequence_length(rest, b'@')
            }
            (
                Self::Terminal,
                [ESCAPE, b']' | b'P' | b'X' | b'^' | b'_', rest @ ..]
                | [C1, 0x90 | 0x98 | 0x9d..=0x9f, rest @ ..],
            ) => 2 + string_length(rest),
            (Self::Terminal, [ESCAPE, rest @ ..]) => 1 + sequence_length(rest, b'0'),
            (_, [C1, 0x80..=0x9f, ..]) => 2,
            (_, [byte, ..]) if byte.is_ascii_control() => 1,
            _ => return None,
        })
    }
}

/// The length of parameters and their final byte, which is `first_final` or a later one.
fn sequence_length(bytes: &[u8], first_final: u8) -> usize {
    let is_parameter = |byte: &&u8| (b' '..first_final).contains(*byte);
    let parameters = bytes.iter().take_while(is_parameter).count();
    let is_ended = bytes.get(parameters).is_some_and(u8::is_ascii_graphic);
    parameters + usize::from(is_ended)
}

/// The length of a control string, such as a title or a link. Any control ends it.
fn string_length(bytes: &[u8]) -> usize {
    let is_end = |at: &usize| {
        EscapeAudience::Log
            .hidden_length(bytes.get(*at..).unwrap_or_default())
            .is_some()
            || matches!(bytes.get(*at), Some(b'\n' | b'\r'))
    };
    (0..bytes.len()).find(is_end).unwrap_or(bytes.len())
}

/// How many bytes at the start of a line may be the rest of a sequence whose beginning was cut off.
pub(crate) fn cut_off_length(line: &[u8]) -> usize {
    let string = string_length(line);
    if let Some([0x07, ..] | [ESCAPE, b'\\', ..] | [C1, 0x9c, ..]) = line.get(string..) {
        return string;
    }
    let bracket = usize::from(line.starts_with(b"["));
    bracket + sequence_length(line.get(bracket..).unwrap_or_default(), b'@').min(PARAMETERS_MAX)
}

/// Where the sequences are that set colours and styles.
pub(crate) fn styles(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    (0..bytes.len()).filter_map(move |start| {
        let rest = bytes.get(start..)?.strip_prefix(&[ESCAPE, b'['])?;
        let length = sequence_length(rest, b'@');
        rest.get(..length)?
            .ends_with(b"m")
            .then_some(start..start + 2 + length)
    })
}
