//! Turns bytes into text: UTF-8, or what a byte-order mark says. A guessed code page would garble names in silence.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

use super::InputFault;

/// The byte order mark that some programs put before text.
const MARK: char = '\u{feff}';

/// The first bytes of gzip data.
pub const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

/// File formats that people sometimes save by mistake, with their first bytes.
const NO_TEXT: [(&[u8], &str); 7] = [
    (b"PK\x03\x04", "a ZIP archive or an office document"),
    (b"\xd0\xcf\x11\xe0", "an office document"),
    (b"{\\rtf", "a text with formatting (RTF)"),
    (b"%PDF-", "a PDF"),
    (GZIP_MAGIC, "compressed (gzip)"),
    (b"\xff\xfe\0\0", "UTF-32"),
    (b"\0\0\xfe\xff", "UTF-32"),
];

/// The text of a file or a request: UTF-8, or UTF-16 with a byte-order mark, as Windows shells write it.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, InputFault> {
    let mut others = NO_TEXT.iter();
    if let Some((_, what)) = others.find(|(start, _)| bytes.starts_with(start)) {
        return Err(InputFault::new(
            1,
            format!("this is {what}; save it as plain text in UTF-8"),
        ));
    }
    let (encoding, mark_length) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let bytes = bytes.get(mark_length..).unwrap_or_default();
    let text = encoding
        .decode_without_bom_handling_and_without_replacement(bytes)
        .ok_or_else(|| malformed(encoding, bytes))?;
    check_zero_bytes(&text)?;
    // Files that were joined have more than one.
    if text.contains(MARK) {
        let lines = text.split('\n').map(|line| line.trim_start_matches(MARK));
        return Ok(lines.collect::<Vec<_>>().join("\n").into());
    }
    Ok(text)
}

/// UTF-16 without a mark is often valid UTF-8, with a 0 byte beside each letter.
fn check_zero_bytes(text: &str) -> Result<(), InputFault> {
    let problem = "there is a 0 byte here, as in UTF-16 without a byte-order mark, or where a Windows shell has \
                   added to a file; save the whole file as UTF-8";
    match text.split_once('\0') {
        Some((before, _)) => Err(InputFault::new(line_after(before), problem)),
        None => Ok(()),
    }
}

/// The fault of the first byte that does not fit.
fn malformed(encoding: &'static Encoding, bytes: &[u8]) -> InputFault {
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let room = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
    let mut before = String::with_capacity(room.unwrap_or_default());
    // It stops at that byte.
    let _ = decoder.decode_to_string_without_replacement(bytes, &mut before, true);
    check_zero_bytes(&before).err().unwrap_or_else(|| {
        let problem = format!(
            "this is not {}; save it as UTF-8, or convert it with `iconv -f ITS_ENCODING -t UTF-8`",
            encoding.name()
        );
        InputFault::new(line_after(&before), problem)
    })
}

/// Old Macs end a line with a carriage return alone.
fn line_after(text: &str) -> usize {
    1 + text.matches('\n').count().max(text.matches('\r').count())
}
