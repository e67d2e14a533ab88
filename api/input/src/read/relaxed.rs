//! JSON as people write it: with comments, and with a comma after the last item.

use std::ops::Range;

use jsonc_parser::tokens::Token;
use jsonc_parser::{Scanner, ScannerOptions};

/// The same text as JSON has it: what is more than that becomes spaces, so that all stays on its line.
pub fn strict(text: &str) -> String {
    let mut octets = text.as_bytes().to_vec();
    let mut blank = |range: Range<usize>| {
        let taken = octets.get_mut(range).unwrap_or_default().iter_mut();
        taken
            .filter(|octet| !matches!(**octet, b'\r' | b'\n'))
            .for_each(|octet| *octet = b' ');
    };
    let mut comma = None;
    for (token, range) in tokens(text) {
        match token {
            Token::CommentLine(_) | Token::CommentBlock(_) => blank(range),
            Token::Comma => comma = Some(range),
            Token::CloseBrace | Token::CloseBracket => blank(comma.take().unwrap_or_default()),
            _ => comma = None,
        }
    }
    // Nothing but whole characters was taken out.
    String::from_utf8(octets).unwrap_or_else(|_| text.to_owned())
}

/// Whether the first thing that is no token of JSON begins with a quote.
pub fn has_broken_string(text: &str) -> bool {
    let end = tokens(text).last().map_or(0, |(_, range)| range.end);
    text.get(end..)
        .is_some_and(|rest| rest.trim_start().starts_with('"'))
}

/// The tokens, as far as the text has any. The library does not know the comments with `#` that Kea's files have.
fn tokens(text: &str) -> impl Iterator<Item = (Token<'_>, Range<usize>)> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let rest = text.get(end..)?.trim_start();
        let start = text.len() - rest.len();
        let (token, length) = if rest.starts_with('#') {
            let length = rest.find(['\r', '\n']).unwrap_or(rest.len());
            (Token::CommentLine(""), length)
        } else {
            let mut scanner = Scanner::new(rest, &ScannerOptions::default());
            (scanner.scan().ok()??, scanner.token_end())
        };
        end = start + length;
        Some((token, start..end))
    })
}
