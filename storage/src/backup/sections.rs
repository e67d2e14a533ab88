//! Reads the sections of an archive one by one, and checks their checksums at its end.

use std::io::{self, Read};

use super::write::Hashing;
use super::{Archive, BackupFileError, END, SUMS};

/// The largest section that is read into memory. Sections with rows are usually small, but objects can be large.
const SECTION_MAX: u64 = 1 << 30;

pub(super) fn damaged(section: &str, problem: impl ToString) -> BackupFileError {
    BackupFileError::Damaged {
        section: section.to_owned(),
        problem: problem.to_string(),
    }
}

/// Why the contents of a section cannot be read.
pub(super) fn unreadable(section: &str, error: io::Error) -> BackupFileError {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => BackupFileError::Truncated(section.to_owned()),
        _ => damaged(section, error),
    }
}

/// The sections of an archive that are not read yet.
pub(super) struct Sections<'a, R: Read> {
    entries: tar::Entries<'a, R>,
    /// The checksums of those that were read, as in `SHA256SUMS`.
    found: String,
    /// The name of the one that was read last.
    last: Option<String>,
}

impl<'a, R: Read> Sections<'a, R> {
    pub fn new(archive: &'a mut Archive<R>) -> Result<Self, BackupFileError> {
        Ok(Self {
            entries: archive.entries()?,
            found: String::new(),
            last: None,
        })
    }

    /// Gives `each` the name and the contents of all remaining sections, and checks the end.
    pub fn for_each<E: From<BackupFileError>>(
        mut self,
        mut each: impl FnMut(&str, &mut dyn Read) -> Result<(), E>,
    ) -> Result<(), E> {
        while self.next_with(&mut each)?.is_some() {}
        Ok(())
    }

    /// What `take` makes of the next section. None if the archive has ended, and all its checksums are right.
    pub fn next_with<T, E: From<BackupFileError>>(
        &mut self,
        take: impl FnOnce(&str, &mut dyn Read) -> Result<T, E>,
    ) -> Result<Option<T>, E> {
        let (name, entry) = self.entry()?;
        if name == SUMS {
            self.check_end(entry)?;
            return Ok(None);
        }
        self.consume(name, entry, take).map(Some)
    }

    /// The whole next section, which must have this name.
    pub fn next_named(&mut self, wanted: &str) -> Result<Vec<u8>, BackupFileError> {
        let (name, entry) = self.entry()?;
        if name == wanted {
            return self.consume(name, entry, bytes);
        }
        Err(match self.last {
            None => BackupFileError::Other(format!("it begins with `{name}`")),
            Some(_) => damaged(wanted, format!("`{name}` is in its place")),
        })
    }

    fn entry(&mut self) -> Result<(String, tar::Entry<'a, R>), BackupFileError> {
        let next = self.entries.next();
        let failed = |error: io::Error| match (&self.last, error.kind()) {
            (None, _) => BackupFileError::Other(error.to_string()),
            (Some(last), io::ErrorKind::UnexpectedEof) => BackupFileError::Truncated(last.clone()),
            (Some(last), _) => damaged(last, format!("the data after it cannot be read: {error}")),
        };
        let Some(entry) = next else {
            return Err(match &self.last {
                None => BackupFileError::Other("it is empty".to_owned()),
                Some(last) => BackupFileError::Truncated(last.clone()),
            });
        };
        let entry = entry.map_err(failed)?;
        let name = entry.path().map_err(failed)?.display().to_string();
        Ok((name, entry))
    }

    fn consume<T, E: From<BackupFileError>>(
        &mut self,
        name: String,
        entry: tar::Entry<'a, R>,
        take: impl FnOnce(&str, &mut dyn Read) -> Result<T, E>,
    ) -> Result<T, E> {
        let size = entry.size();
        let mut contents = Hashing::new(entry);
        let taken = take(&name, &mut contents)?;
        // Reads what `take` has left, because it is part of the checksum.
        io::copy(&mut contents, &mut io::sink()).map_err(|error| unreadable(&name, error))?;
        if contents.length < size {
            return Err(BackupFileError::Truncated(name).into());
        }
        self.found
            .push_str(&format!("{}  {name}\n", contents.sum()));
        self.last = Some(name);
        Ok(taken)
    }

    fn check_end(&mut self, sums: tar::Entry<'a, R>) -> Result<(), BackupFileError> {
        let sums = text(SUMS, self.consume(SUMS.to_owned(), sums, bytes)?)?;
        let found = std::mem::take(&mut self.found);
        let end = text(END, self.next_named(END)?)?;
        check(&found, &sums, &last_line(&found), &end)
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

fn bytes(name: &str, contents: &mut dyn Read) -> Result<Vec<u8>, BackupFileError> {
    whole(contents).map_err(|error| unreadable(name, error))
}

fn text(name: &str, bytes: Vec<u8>) -> Result<String, BackupFileError> {
    String::from_utf8(bytes).map_err(|error| damaged(name, error))
}
