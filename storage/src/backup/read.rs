//! Reads a backup and checks it.

use std::io::{self, Read};

use super::write::Hashing;
use super::{BackupFileError, END, FORMAT, HEADER, Header, SUMS};
use crate::engine::Pair;

/// The largest section that is read into memory. Sections with rows are usually small, but objects can be large.
const SECTION_MAX: u64 = 1 << 30;

fn damaged(section: &str, problem: impl ToString) -> BackupFileError {
    BackupFileError::Damaged {
        section: section.to_owned(),
        problem: problem.to_string(),
    }
}

/// Reads a whole backup. `each` gets the name and the contents of every section after the header. The contents are not
/// checked before this function returns. So use nothing that was made of them after an error.
///
/// # Errors
/// When the file is damaged, incomplete, in a newer format or not a backup, or when `each` returns an error.
pub fn read<E: From<BackupFileError>>(
    file: impl Read,
    mut each: impl FnMut(&str, &mut dyn Read) -> Result<(), E>,
) -> Result<Header, E> {
    let mut archive = tar::Archive::new(file);
    let mut header = None;
    let mut found = String::new();
    let mut sums = None;
    let mut last = String::from(HEADER);
    let entries = archive.entries().map_err(BackupFileError::Disk)?;
    for entry in entries {
        let after = |error: io::Error| match error.kind() {
            io::ErrorKind::UnexpectedEof => BackupFileError::Truncated(last.clone()),
            _ if header.is_none() => BackupFileError::Other(error.to_string()),
            _ => damaged(&last, format!("the data after it cannot be read: {error}")),
        };
        let entry = entry.map_err(after)?;
        let name = entry.path().map_err(after)?.display().to_string();
        let inside = |error: io::Error| match error.kind() {
            io::ErrorKind::UnexpectedEof => BackupFileError::Truncated(name.clone()),
            _ => damaged(&name, error),
        };
        let size = entry.size();
        let mut contents = Hashing::new(entry);
        match (&header, &sums) {
            (None, _) if name != HEADER => {
                return Err(BackupFileError::Other(format!("it begins with `{name}`")).into());
            }
            (None, _) => header = Some(parse_header(&whole(&mut contents).map_err(inside)?)?),
            (Some(_), None) if name == SUMS => {
                sums = Some(text(&name, whole(&mut contents).map_err(inside)?)?);
            }
            (Some(_), None) => each(&name, &mut contents)?,
            (Some(header), Some(sums)) if name == END => {
                let end = text(&name, whole(&mut contents).map_err(inside)?)?;
                check(&found, sums, &last_line(&found), &end)?;
                return Ok(header.clone());
            }
            (Some(_), Some(_)) => return Err(damaged(&name, "there is data after the end").into()),
        }
        // Reads what `each` has left, because it is part of the checksum.
        io::copy(&mut contents, &mut io::sink()).map_err(inside)?;
        if contents.length < size {
            return Err(BackupFileError::Truncated(name).into());
        }
        found.push_str(&format!("{}  {name}\n", contents.sum()));
        last = name;
    }
    match header {
        None => Err(BackupFileError::Other("it is empty".to_owned()).into()),
        Some(_) => Err(BackupFileError::Truncated(last).into()),
    }
}

/// The checksum line of the section that was read last. This is the one of `SHA256SUMS`.
fn last_line(found: &str) -> String {
    let line = found.lines().last().unwrap_or_default();
    format!("{line}\n")
}

/// Compares the computed checksums with those in the backup.
fn check(found: &str, sums: &str, found_end: &str, end: &str) -> Result<(), BackupFileError> {
    if found_end != end {
        return Err(damaged(SUMS, "its checksum is wrong"));
    }
    let mut written = sums.lines();
    for line in found.lines() {
        let name = line.split_once("  ").map_or(line, |(_, name)| name);
        match written.next() {
            // `SHA256SUMS` does not list itself.
            None if name == SUMS => return Ok(()),
            Some(known) if known == line => {}
            _ => return Err(damaged(name, "its checksum is wrong")),
        }
    }
    Err(damaged(SUMS, "it lists sections that are missing"))
}

/// Reads a whole section.
pub fn whole(contents: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    contents.take(SECTION_MAX).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn text(name: &str, bytes: Vec<u8>) -> Result<String, BackupFileError> {
    String::from_utf8(bytes).map_err(|error| damaged(name, error))
}

fn parse_header(bytes: &[u8]) -> Result<Header, BackupFileError> {
    let value: serde_json::Value =
        serde_json::from_slice(bytes).map_err(|error| damaged(HEADER, error))?;
    // Looks at the format first, because a newer header can have other fields.
    let format = value.get("format").and_then(serde_json::Value::as_u64);
    match format.and_then(|format| u32::try_from(format).ok()) {
        Some(FORMAT) => serde_json::from_value(value).map_err(|error| damaged(HEADER, error)),
        Some(format) if format > FORMAT => Err(BackupFileError::Newer(format)),
        _ => Err(damaged(HEADER, "it has no format")),
    }
}

/// Reads the rows in the section `name`, as keys and values.
pub fn rows(name: &str, contents: &mut dyn Read) -> Result<Vec<Pair>, BackupFileError> {
    let bytes = whole(contents).map_err(|error| damaged(name, error))?;
    let mut rest = bytes.as_slice();
    let mut rows = Vec::new();
    while !rest.is_empty() {
        let row = split(rest).ok_or_else(|| damaged(name, "a row is incomplete"))?;
        rows.push((row.0.to_vec(), row.1.to_vec()));
        rest = row.2;
    }
    Ok(rows)
}

/// The key and the value of the first row, and the bytes after it.
fn split(bytes: &[u8]) -> Option<(&[u8], &[u8], &[u8])> {
    let (key, rest) = bytes.split_first_chunk::<4>()?;
    let (value, rest) = rest.split_first_chunk::<4>()?;
    let length = |octets: &[u8; 4]| usize::try_from(u32::from_be_bytes(*octets)).ok();
    let (key, rest) = rest.split_at_checked(length(key)?)?;
    let (value, rest) = rest.split_at_checked(length(value)?)?;
    Some((key, value, rest))
}
