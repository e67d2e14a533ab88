//! Reads one file, or standard input. What is too large is refused before it is read.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use indicatif::BinaryBytes;
use muster_client::Error as ClientError;
use muster_input::read;
use muster_types::limits::BODY_MAX;

use crate::Error;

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

/// All of a file, or of standard input, if it has at most `limit` bytes.
pub fn bytes(path: &Path, limit: usize) -> Result<Vec<u8>, Error> {
    let unreadable = |source| unreadable(path, source);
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

/// The size of a file, or 0 if it is not known.
pub fn size(path: &Path) -> u64 {
    path.metadata().map_or(0, |it| it.len())
}

fn too_large(path: &Path, limit: usize) -> Error {
    let limit = BinaryBytes(limit as u64);
    Error::Usage(format!(
        "{}: this is larger than the limit of {limit}; check that it is the right file. Files that machines fetch \
         go to `muster artifacts upload`",
        name(path)
    ))
}

pub fn unreadable(path: &Path, source: io::Error) -> Error {
    Error::Api(ClientError::File {
        path: name(path),
        source,
    })
}

/// A password from a file or standard input, without the line end.
pub fn secret(path: &Path) -> Result<String, Error> {
    Ok(text(path)?.trim_end_matches(['\r', '\n']).to_owned())
}

/// A text from a file or standard input.
pub fn text(path: &Path) -> Result<String, Error> {
    let bytes = bytes(path, BODY_MAX)?;
    decoded(path, &bytes)
}

/// A text that another server reads or writes. Its comments and host names may be in any encoding.
pub fn any_text(path: &Path, limit: usize) -> Result<String, Error> {
    let bytes = bytes(path, limit)?;
    decoded(path, &bytes).or_else(|error| match bytes.contains(&0) {
        true => Err(error),
        false => Ok(String::from_iter(bytes.utf8_chunks().flat_map(|it| {
            let latin_1 = it.invalid().iter().copied().map(char::from);
            it.valid().chars().chain(latin_1)
        }))),
    })
}

fn decoded(path: &Path, bytes: &[u8]) -> Result<String, Error> {
    let text = read::text(bytes).map_err(|fault| {
        Error::Usage(format!("{}:{}: {}", name(path), fault.line, fault.problem))
    })?;
    Ok(text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_what_was_typed_whatever_program_saved_it() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("password");
        let typed = "\u{feff}größer \r\n";
        let units = typed.encode_utf16();
        for bytes in [
            typed.as_bytes().to_vec(),
            units.flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
        ] {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(secret(&path).unwrap(), "größer ");
        }
        std::fs::write(&path, b"gr\xf6\xdfer").unwrap();
        assert!(
            secret(&path)
                .unwrap_err()
                .to_string()
                .contains("password:1: this is not UTF-8")
        );
    }
}
