//! Reads a backup and checks it.

use std::io::Read;

use super::cipher::Decrypting;
use super::sections::{Sections, damaged, whole};
use super::{Archive, BackupFileError, DataKey, FORMAT, HEADER, Header, KEYS, PLAIN_FORMAT};
use crate::engine::Pair;

/// A backup of which the header and the keys are read.
pub struct Reader<'a, R: Read> {
    /// Its header, which is not checked yet.
    pub header: Header,
    /// The section with its keys.
    pub keys: Vec<u8>,
    /// The header as it is stored.
    stored_header: Vec<u8>,
    sections: Sections<'a, R>,
}

impl<'a, R: Read> Reader<'a, R> {
    /// Reads the beginning of a backup.
    ///
    /// # Errors
    /// When the file is damaged, incomplete, in a newer format or not a backup.
    pub fn new(file: &'a mut Archive<R>) -> Result<Self, BackupFileError> {
        let mut sections = Sections::new(file)?;
        let stored_header = sections.next_named(HEADER)?;
        let header = parse_header(&stored_header)?;
        let keys = sections.next_named(KEYS)?;
        Ok(Self {
            header,
            keys,
            stored_header,
            sections,
        })
    }

    /// Reads the rest, and checks only the checksums. That needs no key.
    pub fn check_sums(self) -> Result<(), BackupFileError> {
        self.sections.for_each(|_, _| Ok(()))
    }

    /// Reads the rest. `each` gets the name and the contents of every section with the site's data. The contents are
    /// not checked before this function returns. So use nothing that was made of them after an error.
    ///
    /// With a key, the data must be encrypted, whatever the header says. Otherwise anybody could replace the data.
    ///
    /// # Errors
    /// When the file is damaged or incomplete, when it needs a key and gets none, or when `each` returns an error.
    pub fn read<E: From<BackupFileError>>(
        self,
        key: Option<&DataKey>,
        each: impl FnMut(&str, &mut dyn Read) -> Result<(), E>,
    ) -> Result<Header, E> {
        let header = self.header.clone();
        match key {
            Some(key) => Decrypting::new(self.sections, self.stored_header, key)
                .map_err(BackupFileError::Disk)?
                .for_each(each)?,
            None if header.is_encrypted() => {
                self.check_sums()?;
                return Err(BackupFileError::Encrypted(Box::new(header)).into());
            }
            None => self.sections.for_each(each)?,
        }
        Ok(header)
    }
}

fn parse_header(bytes: &[u8]) -> Result<Header, BackupFileError> {
    let value: serde_json::Value =
        serde_json::from_slice(bytes).map_err(|error| damaged(HEADER, error))?;
    // Looks at the format first, because a newer header can have other fields.
    let format = value.get("format").and_then(serde_json::Value::as_u64);
    match format.and_then(|format| u32::try_from(format).ok()) {
        Some(PLAIN_FORMAT | FORMAT) => {
            serde_json::from_value(value).map_err(|error| damaged(HEADER, error))
        }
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
