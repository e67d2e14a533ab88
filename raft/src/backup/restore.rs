//! Preparing a data directory from a backup.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use muster_storage::backup::{self, ArtifactNote, DataKey, Header};
use muster_storage::blobs::Blobs;
use muster_storage::engine::{Engine, Pair};
use muster_storage::journal::JournalFile;
use muster_storage::model::Sha256;
use muster_storage::state::{DecodedRow, PartialState, RowWrite};
use muster_storage::{Command, State};

use super::Backup;
use super::check::{self, Contents, FileReader};
use super::seal::BackupKeys;
use crate::ClusterError;
use crate::identity::{Files, IDENTITY_FILE, RESTORING};
use crate::refound::{NewMember, Occasion, Refounded, refound};
use crate::store::OpenStores;

/// What was made of a backup.
#[derive(Clone, Debug)]
pub struct Restored {
    /// Of what the backup is.
    pub header: Header,
    /// The new cluster.
    pub refounded: Refounded,
    /// Artifacts that the state names and the backup does not hold.
    pub missing: Vec<ArtifactNote>,
    /// The same for the files of the journal.
    pub journal_missing: Vec<JournalFile>,
}

/// Prepares the empty directory `dir`, so that the node that is started on it is a new cluster with
/// the state of the backup. If that fails, `dir` stays as it was. `changes` gets the
/// state of the backup, and returns the commands with which the new cluster begins.
pub fn restore(
    file: &Path,
    dir: &Path,
    passphrase: &str,
    node_name: &str,
    changes: impl FnOnce(&State) -> Vec<Command>,
) -> Result<Restored, ClusterError> {
    let mut file = check::open(file)?;
    let (reader, keys) = check::unlock(&mut file, passphrase)?;
    let is_new = !dir.exists();
    fs::create_dir_all(dir)
        .map_err(ClusterError::io(format!("cannot create {}", dir.display())))?;
    Files::at(dir).check_no_restore()?;
    check_empty(dir)?;
    let unpacked = dir.join(RESTORING);
    fs::create_dir(&unpacked).map_err(writing(dir))?;
    let restored = prepare(reader, &keys, &unpacked, node_name, changes).inspect_err(|_| {
        // The first error says more than one of this.
        let _ = fs::remove_dir_all(&unpacked);
        if is_new {
            let _ = fs::remove_dir(dir);
        }
    })?;
    move_up(&unpacked, dir).map_err(writing(dir))?;
    Ok(restored)
}

/// Makes the empty directory `dir` that of the new cluster's node.
fn prepare(
    file: FileReader<'_>,
    keys: &BackupKeys,
    dir: &Path,
    node_name: &str,
    changes: impl FnOnce(&State) -> Vec<Command>,
) -> Result<Restored, ClusterError> {
    let (backup, mut state) = unpack(file, keys.data.as_ref(), dir)?;
    state.migrate();
    let occasion = Occasion::Loss(changes(&state));
    let member = NewMember::named(node_name);
    let refounded = refound(
        dir,
        state,
        backup.header.applied,
        &keys.keyring,
        member,
        occasion,
    )?;
    let artifacts = backup.artifacts.into_iter();
    Ok(Restored {
        header: backup.header,
        refounded,
        journal_missing: backup.journal_missing,
        missing: artifacts.filter(|note| !note.included).collect(),
    })
}

fn writing(dir: &Path) -> impl FnOnce(io::Error) -> ClusterError {
    ClusterError::io(format!("cannot write to {}", dir.display()))
}

/// Writes the rows and the files of a backup into a directory, and builds its state.
struct Unpacker<'a> {
    dir: &'a Path,
    stores: OpenStores,
    blobs: Blobs,
    state: PartialState,
    /// Why a file could not be stored. It is reported at the end, because a wrong checksum of its section says more.
    failure: Option<ClusterError>,
}

impl Contents for Unpacker<'_> {
    fn stored_rows(&mut self, rows: &[Pair]) -> Result<(), ClusterError> {
        let writes = rows.iter().map(|(key, value)| RowWrite {
            key: key.clone(),
            value: Some(value.clone()),
        });
        let writes: Vec<RowWrite> = writes.collect();
        let written = self.stores.0.rows.write(&writes, &[]);
        written.map_err(writing(self.dir))
    }

    fn decoded_row(&mut self, row: DecodedRow) {
        self.state.add(row);
    }

    fn blob(&mut self, section: &str, bytes: &mut dyn Read) -> Result<(), ClusterError> {
        let sha256 = section.trim_start_matches(backup::BLOBS).parse::<Sha256>();
        let sha256 =
            sha256.map_err(|error| ClusterError::Corrupt(format!("{section}: {error}")))?;
        if let Err(error) = store(&self.blobs, sha256, bytes) {
            self.failure.get_or_insert(writing(self.dir)(error));
        }
        Ok(())
    }
}

/// Returns the backup with its state.
fn unpack(
    file: FileReader<'_>,
    key: Option<&DataKey>,
    dir: &Path,
) -> Result<(Backup, State), ClusterError> {
    let mut unpacker = Unpacker {
        dir,
        stores: OpenStores(Engine::open(dir).map_err(writing(dir))?),
        blobs: Blobs::open(dir).map_err(writing(dir))?,
        state: PartialState::default(),
        failure: None,
    };
    let backup = Backup::read(file, key, &mut unpacker)?;
    unpacker.failure.map_or(Ok(()), Err)?;
    unpacker.stores.0.rows.sync().map_err(writing(dir))?;
    let state = unpacker.state.finish();
    let state = state.map_err(|error| ClusterError::Corrupt(error.to_string()))?;
    Ok((backup, state))
}

/// Moves all that is in `inner` into its parent `dir`, and removes `inner`. The identity comes last, because it makes
/// `dir` that of a node.
fn move_up(inner: &Path, dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(inner)?.collect::<io::Result<Vec<_>>>()? {
        if entry.file_name() != IDENTITY_FILE {
            fs::rename(entry.path(), dir.join(entry.file_name()))?;
        }
    }
    File::open(dir)?.sync_all()?;
    fs::rename(inner.join(IDENTITY_FILE), dir.join(IDENTITY_FILE))?;
    fs::remove_dir(inner)?;
    File::open(dir)?.sync_all()
}

fn check_empty(dir: &Path) -> Result<(), ClusterError> {
    let reading = ClusterError::io(format!("cannot read {}", dir.display()));
    let first = match fs::read_dir(dir) {
        // A new ext4 volume is not quite empty.
        Ok(mut entries) => entries.find(|entry| {
            !entry
                .as_ref()
                .is_ok_and(|entry| entry.file_name() == "lost+found")
        }),
        Err(error) => return Err(reading(error)),
    };
    match first {
        None => Ok(()),
        Some(_) => Err(ClusterError::Refused(format!(
            "{} is not empty; restore the backup into an empty directory",
            dir.display()
        ))),
    }
}

fn store(blobs: &Blobs, sha256: Sha256, contents: &mut dyn Read) -> io::Result<()> {
    let mut writer = blobs.writer()?;
    let mut buffer = vec![0; 256 << 10];
    loop {
        let count = contents.read(&mut buffer)?;
        if count == 0 {
            return writer.finish(Some(sha256)).map(drop);
        }
        writer.write(buffer.get(..count).unwrap_or_default())?;
    }
}
