//! Reads one file, or standard input, with the errors of the command line.

use std::io;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use muster_client::ClientError;
use muster_input::file;
pub use muster_input::file::{is_stdin, name, size};
use muster_input::read::GZIP_MAGIC;
use muster_types::limits::BODY_MAX;

use crate::CliError;

impl From<file::InputFileError> for CliError {
    fn from(error: file::InputFileError) -> Self {
        match error {
            file::InputFileError::Unreadable { name, source } => {
                Self::Api(ClientError::File { path: name, source })
            }
            file::InputFileError::Refused(problem) => Self::Usage(problem),
        }
    }
}

/// All of a file, or of standard input, if it has at most `limit` bytes.
pub fn bytes(path: &Path, limit: usize) -> Result<Vec<u8>, CliError> {
    Ok(file::bytes(path, limit)?)
}

pub fn unreadable(path: &Path, source: io::Error) -> CliError {
    let name = name(path);
    file::InputFileError::Unreadable { name, source }.into()
}

/// A password from a file or standard input, without the line end and without blank lines around it.
pub fn secret(path: &Path) -> Result<String, CliError> {
    Ok(without_blank_lines(&exact_secret(path)?).to_owned())
}

/// The passphrase of backups. Blank lines stay a part of it, or backups that were made with this file would not open.
pub fn passphrase(path: &Path) -> Result<String, CliError> {
    let passphrase = exact_secret(path)?;
    if without_blank_lines(&passphrase) != passphrase {
        eprintln!(
            "muster: warning: {} has a blank line, which counts as a part of the passphrase; keep this file for its backups, and use one with a single line for new ones",
            name(path)
        );
    }
    Ok(passphrase)
}

/// All but the line ends at the end.
pub fn exact_secret(path: &Path) -> Result<String, CliError> {
    Ok(text(path)?.trim_end_matches(['\r', '\n']).to_owned())
}

/// Spaces on the line of the password stay.
pub fn without_blank_lines(mut text: &str) -> &str {
    while let Some((rest, "")) = text
        .rsplit_once(['\r', '\n'])
        .map(|(rest, last)| (rest, last.trim()))
    {
        text = rest;
    }
    while let Some(("", rest)) = text
        .split_once(['\r', '\n'])
        .map(|(first, rest)| (first.trim(), rest))
    {
        text = rest;
    }
    text
}

/// A text from a file or standard input.
pub fn text(path: &Path) -> Result<String, CliError> {
    Ok(file::text(path)?)
}

/// User data from a file or standard input. The API takes gzip in base64.
pub fn user_data(path: &Path) -> Result<String, CliError> {
    let bytes = bytes(path, BODY_MAX)?;
    if bytes.starts_with(GZIP_MAGIC) {
        return Ok(BASE64_STANDARD.encode(bytes));
    }
    Ok(file::decoded(path, &bytes)?)
}
