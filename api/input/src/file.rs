//! Reads one file, or standard input. What is too large is refused before it is read.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use muster_types::limits::BODY_MAX;

use crate::read;

/// Why a file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum InputFileError {
    /// The system does not give it.
    #[error("cannot read {name}: {source}")]
    Unreadable {
        /// As [`name`] has it.
        name: String,
        /// What the system says.
        source: io::Error,
    },
    /// It is too large, or no text.
    #[error("{0}")]
    Refused(String),
}

/// Whether a path stands for standard input.
pub fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// The name that errors give to a file.
pub fn name(path: &Path) -> String {
    match is_stdin(path) {
        true => "standard input".to_owned(),
        false => path.display().to_string(),
    }
}

/// The size of a file, or 0 if it is not known.
pub fn size(path: &Path) -> u64 {
    path.metadata().map_or(0, |it| it.len())
}

/// All of a file, or of standard input, if it has at most `limit` bytes.
pub fn bytes(path: &Path, limit: usize) -> Result<Vec<u8>, InputFileError> {
    let unreadable = |source| InputFileError::Unreadable {
        name: name(path),
        source,
    };
    let source: Box<dyn Read> = match is_stdin(path) {
        true => Box::new(io::stdin()),
        false if size(path) > limit as u64 => return Err(too_large(path, limit)),
        false => Box::new(File::open(path).map_err(unreadable)?),
    };
    // A pipe has no size, and a device has no end.
    let mut bytes = Vec::new();
    let read = source.take(limit as u64 + 1).read_to_end(&mut bytes);
    match read.map_err(unreadable)? > limit {
        true => Err(too_large(path, limit)),
        false => Ok(bytes),
    }
}

fn too_large(path: &Path, limit: usize) -> InputFileError {
    let mebibytes = limit as f64 / f64::from(1_u32 << 20);
    InputFileError::Refused(format!(
        "{}: this is larger than the limit of {mebibytes:.2} MiB; check that it is the right file. Files that \
         machines fetch go to `muster artifacts upload`",
        name(path)
    ))
}

/// A text from a file or standard input.
pub fn text(path: &Path) -> Result<String, InputFileError> {
    text_within(path, BODY_MAX)
}

/// As [`text`], if it has at most `limit` bytes.
pub fn text_within(path: &Path, limit: usize) -> Result<String, InputFileError> {
    decoded(path, &bytes(path, limit)?)
}

/// The text in the bytes of a file.
pub fn decoded(path: &Path, bytes: &[u8]) -> Result<String, InputFileError> {
    let text = read::text(bytes).map_err(|fault| {
        InputFileError::Refused(format!("{}:{}: {}", name(path), fault.line, fault.problem))
    })?;
    Ok(text.into_owned())
}

/// Joins errors to one text. Each is on its own line and begins with `muster: `. Control characters
/// in quoted text are escaped, so that they cannot break a line or change the terminal.
pub fn lines(told: &[String]) -> String {
    let escaped = |c: char| match c.is_control() {
        true => c.escape_default().to_string(),
        false => c.to_string(),
    };
    let shown = |line: &String| String::from_iter(line.chars().map(escaped));
    Vec::from_iter(told.iter().map(shown)).join("\nmuster: ")
}
