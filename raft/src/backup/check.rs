//! Reads a backup once, and checks all of it: the checksums, that every row can be decoded, and the digest of the rows.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;

use muster_storage::backup::{self, Archive, ArtifactNote, DataKey, Header, Reader};
use muster_storage::engine::{DecodedPage, Decoder, Pair};
use muster_storage::journal::JournalFile;
use muster_storage::state::{DecodedRow, Digest, StateRow};

use super::seal::{self, BackupKeys};
use super::section;
use crate::ClusterError;

/// A backup that is whole.
#[derive(Clone, Debug)]
pub struct Backup {
    /// Of what it is.
    pub header: Header,
    /// Rows in it.
    pub rows: u64,
    /// Artifacts that the state names.
    pub artifacts: Vec<ArtifactNote>,
    /// The files of the journal that it lacks, because no live node had them.
    pub journal_missing: Vec<JournalFile>,
}

/// Gets the contents of a backup while it is read. They can be trusted only once the whole backup is read.
pub(super) trait Contents {
    /// Takes rows as they are stored.
    fn stored_rows(&mut self, _rows: &[Pair]) -> Result<(), ClusterError> {
        Ok(())
    }

    /// Takes a row again, decoded.
    fn decoded_row(&mut self, _row: DecodedRow) {}

    /// Takes the section of an artifact or of a file of the journal.
    fn blob(&mut self, _section: &str, _bytes: &mut dyn Read) -> Result<(), ClusterError> {
        Ok(())
    }
}

/// For a backup that is only checked.
struct Discard;

impl Contents for Discard {}

/// A backup of which only the beginning is read.
pub(super) type FileReader<'a> = Reader<'a, BufReader<File>>;

pub(super) fn open(file: &Path) -> Result<Archive<BufReader<File>>, ClusterError> {
    let opened = File::open(file);
    let opened = opened.map_err(ClusterError::io(format!("cannot read {}", file.display())))?;
    Ok(Archive::new(BufReader::with_capacity(1 << 20, opened)))
}

/// Reads the beginning of a backup, and opens its keys.
pub(super) fn unlock<'a>(
    file: &'a mut Archive<BufReader<File>>,
    passphrase: &str,
) -> Result<(FileReader<'a>, BackupKeys), ClusterError> {
    let reader = Reader::new(file)?;
    match seal::open(&reader.keys, passphrase, reader.header.cluster_id) {
        Ok(keys) => Ok((reader, keys)),
        Err(error) => {
            // Damaged keys look like a wrong passphrase, and only the checksums tell them apart.
            reader.check_sums()?;
            Err(error)
        }
    }
}

impl Backup {
    /// Reads a backup and checks all of it; with the passphrase also that it opens the keys.
    ///
    /// # Errors
    /// Without the passphrase, an encrypted backup whose checksums are right gives
    /// [`Encrypted`](backup::BackupFileError::Encrypted).
    pub fn check(file: &Path, passphrase: Option<&str>) -> Result<Self, ClusterError> {
        let mut file = open(file)?;
        let Some(passphrase) = passphrase else {
            return Self::read(Reader::new(&mut file)?, None, &mut Discard);
        };
        let (reader, keys) = unlock(&mut file, passphrase)?;
        Self::read(reader, keys.data.as_ref(), &mut Discard)
    }

    /// Reads and checks the rest of a backup.
    pub(super) fn read(
        file: FileReader<'_>,
        key: Option<&DataKey>,
        contents: &mut dyn Contents,
    ) -> Result<Self, ClusterError> {
        let mut reader = SectionReader {
            contents,
            decoder: Decoder::default(),
            decoding: VecDeque::new(),
            rows: 0,
            digest: Digest::default(),
            artifacts: Vec::new(),
            journal_missing: BTreeMap::new(),
            damage: None,
        };
        let header = file.read(key, |name, bytes| reader.section(name, bytes))?;
        reader.finish(header)
    }
}

struct SectionReader<'a> {
    contents: &'a mut dyn Contents,
    decoder: Decoder,
    /// The names of the sections that the decoder has.
    decoding: VecDeque<String>,
    rows: u64,
    digest: Digest,
    artifacts: Vec<ArtifactNote>,
    /// By the names of the sections that would have them.
    journal_missing: BTreeMap<String, JournalFile>,
    /// Reported at the end only, because a wrong checksum says more.
    damage: Option<backup::BackupFileError>,
}

impl SectionReader<'_> {
    fn section(&mut self, name: &str, bytes: &mut dyn Read) -> Result<(), ClusterError> {
        if name.starts_with(backup::ROWS) {
            let rows = backup::rows(name, bytes)?;
            self.contents.stored_rows(&rows)?;
            self.decoding.push_back(name.to_owned());
            if let Some(page) = self.decoder.push(rows) {
                self.take_page(page);
            }
            return Ok(());
        }
        self.take_all_pages();
        if name.starts_with(backup::BLOBS) {
            self.journal_missing.remove(name);
            self.contents.blob(name, bytes)?;
        } else if name == backup::ARTIFACTS {
            let text = backup::whole(bytes).map_err(backup::BackupFileError::Disk)?;
            match serde_json::from_slice(&text) {
                Ok(artifacts) => self.artifacts = artifacts,
                Err(error) => self.note_damage(name.to_owned(), &error),
            }
        }
        Ok(())
    }

    fn take_page(&mut self, page: DecodedPage) {
        let name = self.decoding.pop_front().unwrap_or_default();
        let rows = match page {
            Ok(rows) => rows,
            Err(error) => return self.note_damage(name, &error),
        };
        for row in rows {
            self.rows = self.rows.saturating_add(1);
            self.digest = self.digest.plus(row.digest());
            if let StateRow::JournalFile(file) = row.row() {
                self.journal_missing
                    .insert(section(file.sha256), file.clone());
            }
            self.contents.decoded_row(row);
        }
    }

    fn take_all_pages(&mut self) {
        while let Some(page) = self.decoder.pop() {
            self.take_page(page);
        }
    }

    fn note_damage(&mut self, section: String, problem: &dyn std::error::Error) {
        self.damage.get_or_insert(backup::BackupFileError::Damaged {
            section,
            problem: problem.to_string(),
        });
    }

    fn finish(mut self, header: Header) -> Result<Backup, ClusterError> {
        self.take_all_pages();
        if let Some(damage) = self.damage {
            return Err(damage.into());
        }
        if self.digest != header.digest {
            return Err(ClusterError::Corrupt(format!(
                "the backup is damaged: its contents have digest {}, but its header says {}",
                self.digest, header.digest
            )));
        }
        let mut journal_missing: Vec<JournalFile> = self.journal_missing.into_values().collect();
        journal_missing.sort_by_key(|file| (file.stream, file.first));
        Ok(Backup {
            header,
            rows: self.rows,
            artifacts: self.artifacts,
            journal_missing,
        })
    }
}
