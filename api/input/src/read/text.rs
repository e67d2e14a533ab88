//! Turns bytes into text, in the encodings that common programs use.

use std::borrow::Cow;

use super::Fault;

/// The byte order mark that some programs put before text.
const MARK: char = '\u{feff}';

/// The first bytes of gzip data.
pub const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

/// File formats that people sometimes save by mistake, with their first bytes.
const NO_TEXT: [(&[u8], &str); 5] = [
    (b"PK\x03\x04", "a ZIP archive or an office document"),
    (b"\xd0\xcf\x11\xe0", "an office document"),
    (b"{\\rtf", "a text with formatting (RTF)"),
    (b"%PDF-", "a PDF"),
    (GZIP_MAGIC, "compressed (gzip)"),
];

/// The text of a file or a request: UTF-8, or UTF-16 as Windows shells write it.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, Fault> {
    let mut others = NO_TEXT.iter();
    if let Some((_, what)) = others.find(|(start, _)| bytes.starts_with(start)) {
        return Err(Fault::new(
            1,
            format!("this is {what}; save it as plain text in UTF-8"),
        ));
    }
    let text = match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
            return Err(Fault::new(1, "this is UTF-32; save it as UTF-8"));
        }
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes)?.into(),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes)?.into(),
        // UTF-16 without a mark. Such a text starts with ASCII.
        [1..=255, 0, 1..=255, 0, ..] => utf16(bytes, u16::from_le_bytes)?.into(),
        [0, 1..=255, 0, 1..=255, ..] => utf16(bytes, u16::from_be_bytes)?.into(),
        _ => Cow::Borrowed(utf8(bytes)?),
    };
    if let Some(at) = text.find('\0') {
        let problem = "there is a 0 byte here; maybe a Windows shell added UTF-16 to a UTF-8 file: save the \
                       whole file as UTF-8";
        return Err(Fault::new(line_at(text.as_bytes(), at), problem));
    }
    // Files that were joined have more than one.
    if text.contains(MARK) {
        let lines = text.split('\n').map(|line| line.trim_start_matches(MARK));
        return Ok(lines.collect::<Vec<_>>().join("\n").into());
    }
    Ok(text)
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, Fault> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(pairs.len());
    for character in char::decode_utf16(pairs.iter().map(|pair| unit(*pair))) {
        match character {
            Ok(character) => text.push(character),
            Err(_) => return Err(broken_utf16(&text)),
        }
    }
    match rest {
        [] => Ok(text),
        _ => Err(broken_utf16(&text)),
    }
}

fn broken_utf16(before: &str) -> Fault {
    let problem = "this is UTF-16 with an incomplete character; save it as UTF-8";
    Fault::new(line_at(before.as_bytes(), before.len()), problem)
}

fn utf8(bytes: &[u8]) -> Result<&str, Fault> {
    std::str::from_utf8(bytes).map_err(|error| {
        let at = error.valid_up_to();
        let line = line_at(bytes, at);
        let (problem, may_be_windows_1252) = if error.error_len().is_none() {
            let problem = "the text ends in the middle of a character; check that it is complete";
            (problem.to_owned(), true)
        } else {
            let (encoding, is_windows_1252) = guess(bytes, at);
            (
                format!("this is not UTF-8 {encoding}; save it as UTF-8"),
                is_windows_1252,
            )
        };
        Fault {
            line,
            problem,
            may_be_windows_1252,
        }
    })
}

/// The likely encoding of a text that is not UTF-8, and whether that is Windows-1252.
/// `at` is the first byte that does not fit.
fn guess(bytes: &[u8], at: usize) -> (String, bool) {
    let octet = bytes.get(at).copied().unwrap_or_default();
    let letter = |at: Option<usize>| {
        at.and_then(|at| bytes.get(at))
            .is_some_and(u8::is_ascii_alphabetic)
    };
    let within_word = letter(at.checked_sub(1)) && letter(at.checked_add(1));
    let run = bytes[at..]
        .iter()
        .take_while(|octet| **octet >= 0x80)
        .count();
    // The umlauts of DOS are quotes or unused codes in Windows.
    let dos = [(0x81, 'ü'), (0x82, 'é'), (0x84, 'ä'), (0x94, 'ö')];
    let dos = dos
        .into_iter()
        .find(|(code, _)| *code == octet && within_word);
    if run > 2 {
        let words = "but an older encoding, such as Windows-1251, Shift_JIS or GBK".to_owned();
        (words, false)
    } else if let Some((_, character)) = dos {
        let words =
            format!("but most likely code page 850, in which byte 0x{octet:02X} is `{character}`");
        (words, false)
    } else {
        let character = windows(octet);
        let words =
            format!("but most likely Windows-1252, in which byte 0x{octet:02X} is `{character}`");
        (words, true)
    }
}

/// A character of Windows-1252, from 0x80 upwards.
fn windows(octet: u8) -> char {
    const OWN: &[char; 32] = &[
        '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž',
        '\u{8f}', '\u{90}', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}',
        'ž', 'Ÿ',
    ];
    let own = octet
        .checked_sub(0x80)
        .and_then(|at| OWN.get(usize::from(at)));
    own.copied().unwrap_or(char::from(octet))
}

fn line_at(bytes: &[u8], at: usize) -> usize {
    let before = bytes.get(..at).unwrap_or(bytes);
    1 + before.iter().filter(|octet| **octet == b'\n').count()
}
