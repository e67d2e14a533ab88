//! Removes base64, gzip, UTF-16 and Windows line ends from user data.

use std::io::Read as _;

use crate::read::{self, InputFault};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use flate2::read::MultiGzDecoder;

use super::UserDataError;

/// The text in what a user has sent.
pub fn unpack(given: &str, limit: usize) -> Result<String, UserDataError> {
    let given = linux_text(given.as_bytes())?;
    let joined: String = given.split_ascii_whitespace().collect();
    let Ok(bytes) = BASE64_STANDARD.decode(joined) else {
        return Ok(given);
    };
    if bytes.starts_with(read::GZIP_MAGIC) {
        return Ok(linux_text(&inflate(&bytes, limit)?)?);
    }
    // A plain word can be valid base64 by chance.
    let is_document = |text: &String| text.contains('\n') || text.starts_with("{\"");
    Ok(linux_text(&bytes).ok().filter(is_document).unwrap_or(given))
}

fn inflate(bytes: &[u8], limit: usize) -> Result<Vec<u8>, UserDataError> {
    let mut inflated = Vec::new();
    let mut decoder = MultiGzDecoder::new(bytes).take(limit as u64 + 1);
    if decoder.read_to_end(&mut inflated)? > limit {
        return Err(UserDataError::TooLarge(limit));
    }
    Ok(inflated)
}

/// A text without what editors on Windows add. Cloud-init and the kernel would not recognise its first line.
pub fn linux_text(bytes: &[u8]) -> Result<String, InputFault> {
    let text = read::text(bytes)?;
    Ok(match text.split_once('\n') {
        Some((first, _)) if first.ends_with('\r') => text.replace("\r\n", "\n"),
        _ => text.into_owned(),
    })
}
