//! The files in a backup directory. Only those whose names this cluster's schedule has made are ever deleted.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use muster_common::reserve::ReserveGuard;
use muster_storage::{NodeId, Timestamp};
use uuid::Uuid;

/// The time in a file name, in UTC.
const TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";

/// A backup from further in the future was made while the cluster's time was wrong. It is neither counted nor deleted.
const FUTURE_MS: u64 = 60_000;

/// The backup directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("cannot {doing} {}: {source}{}", .path.display(), advice(.source))]
pub struct DirectoryError {
    doing: &'static str,
    path: PathBuf,
    source: io::Error,
}

fn advice(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::NotFound => "; create or mount the directory",
        io::ErrorKind::PermissionDenied => "; give the directory to the user that runs the node",
        io::ErrorKind::ReadOnlyFilesystem => {
            "; under systemd, add the directory to ReadWritePaths= of the unit"
        }
        _ => "",
    }
}

fn failed(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> DirectoryError {
    let path = path.to_owned();
    move |source| DirectoryError {
        doing,
        path,
        source,
    }
}

/// The scheduled backups of one cluster in one directory. All methods block.
#[derive(Clone)]
pub struct BackupDirectory {
    dir: PathBuf,
    prefix: String,
    node: NodeId,
}

impl BackupDirectory {
    pub fn new(dir: &Path, cluster: Uuid, node: NodeId) -> Self {
        Self {
            dir: dir.to_owned(),
            prefix: format!("muster-{cluster}-"),
            node,
        }
    }

    /// When the newest backup was made.
    pub fn newest(&self, now: Timestamp) -> Result<Option<Timestamp>, DirectoryError> {
        Ok(self.list(now)?.pop().map(|(made, _)| made))
    }

    /// The newest backup, unless this node's backup command has succeeded for it.
    pub fn awaiting_command(&self, now: Timestamp) -> Result<Option<PathBuf>, DirectoryError> {
        // Without a readable note, the command only runs once more.
        let done = fs::read_to_string(self.command_note()).unwrap_or_default();
        let newest = self.list(now)?.pop().map(|(_, path)| path);
        Ok(newest.filter(|path| path.file_name() != Some(done.as_ref())))
    }

    /// Notes that this node's backup command has succeeded for a backup.
    pub fn note_command_done(&self, backup: &Path) -> Result<(), DirectoryError> {
        let (note, name) = (self.command_note(), backup.file_name().unwrap_or_default());
        muster_common::file::replace(&note, name.as_encoded_bytes(), 0o600)
            .map_err(failed("write", &note))
    }

    fn command_note(&self) -> PathBuf {
        self.dir
            .join(format!(".{}{}.command-done", self.prefix, self.node))
    }

    /// Begins a backup, in the place of one that a crash has left unfinished. Only its owner can read it.
    pub fn create_partial(&self, data_dir: &Path) -> Result<PartialBackup, DirectoryError> {
        let path = self
            .dir
            .join(format!(".{}{}.partial", self.prefix, self.node));
        // If it is there and stays, the next line says why.
        let _ = fs::remove_file(&path);
        let guard = ReserveGuard {
            data_dir: data_dir.to_owned(),
            target_dir: self.dir.clone(),
        };
        guard.check(0).map_err(failed("write into", &self.dir))?;
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path);
        let file = file.map_err(failed("write into", &self.dir))?;
        Ok(PartialBackup { path, file, guard })
    }

    /// Gives a verified backup its name.
    pub fn publish(
        &self,
        partial: PartialBackup,
        made: Timestamp,
    ) -> Result<PathBuf, DirectoryError> {
        let path = self.dir.join(self.name(made, self.node.0));
        let rename = || {
            fs::rename(&partial.path, &path)?;
            File::open(&self.dir)?.sync_all()
        };
        rename().map_err(failed("write", &path))?;
        Ok(path)
    }

    /// Deletes all backups but those of the newest periods that have one, and of the `oldest` ones. A period can have
    /// several: after a rotation, or if nodes that share the directory were busy at the same time.
    pub fn prune(
        &self,
        every: Duration,
        (keep, oldest): (usize, usize),
        now: Timestamp,
    ) -> Result<(), DirectoryError> {
        let backups = self.list(now)?;
        let period = |made: &Timestamp| made.0 / 1000 / every.as_secs().max(1);
        let periods = Vec::from_iter(backups.chunk_by(|a, b| period(&a.0) == period(&b.0)));
        let mut result = Ok(());
        for (_, path) in periods.into_iter().skip(oldest).rev().skip(keep).flatten() {
            match fs::remove_file(path) {
                // Another node that shares the directory was quicker.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => result = result.and(removed.map_err(failed("delete", path))),
            }
        }
        result
    }

    /// The backups with their times, oldest first.
    fn list(&self, now: Timestamp) -> Result<Vec<(Timestamp, PathBuf)>, DirectoryError> {
        let mut backups = Vec::new();
        for entry in fs::read_dir(&self.dir).map_err(failed("read", &self.dir))? {
            let entry = entry.map_err(failed("read", &self.dir))?;
            let made = entry
                .file_name()
                .to_str()
                .and_then(|name| self.time_in(name));
            if let Some(made) = made.filter(|made| made.0 <= now.0.saturating_add(FUTURE_MS))
                && entry.file_type().is_ok_and(|kind| kind.is_file())
            {
                backups.push((made, entry.path()));
            }
        }
        backups.sort();
        Ok(backups)
    }

    fn name(&self, made: Timestamp, node: u64) -> String {
        let millis = i64::try_from(made.0).ok();
        let time = millis.and_then(|millis| jiff::Timestamp::from_millisecond(millis).ok());
        format!(
            "{}{}-{node}.tar",
            self.prefix,
            time.unwrap_or_default().strftime(TIME_FORMAT)
        )
    }

    /// The time in a name, if the schedule has made exactly this name.
    fn time_in(&self, name: &str) -> Option<Timestamp> {
        let (time, node) = name
            .strip_prefix(&self.prefix)?
            .strip_suffix(".tar")?
            .split_once('-')?;
        let time = TimeZone::UTC
            .to_timestamp(DateTime::strptime(TIME_FORMAT, time).ok()?)
            .ok()?;
        let made = Timestamp(u64::try_from(time.as_millisecond()).ok()?);
        (self.name(made, node.parse().ok()?) == name).then_some(made)
    }
}

/// A backup that is being written. It is removed unless it is published.
pub struct PartialBackup {
    path: PathBuf,
    file: File,
    guard: ReserveGuard,
}

impl PartialBackup {
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Fails before the backup uses the reserve of the data disk.
    pub fn writer(&self) -> impl io::Write {
        BufWriter::with_capacity(1 << 20, self.guard.around(&self.file))
    }

    pub fn sync(&self) -> Result<(), DirectoryError> {
        self.file.sync_all().map_err(failed("write", &self.path))
    }
}

impl Drop for PartialBackup {
    fn drop(&mut self) {
        // A published backup has another name by now.
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn retention_deletes_only_old_backups_of_this_schedule() {
        let dir = tempfile::tempdir().unwrap();
        let of_cluster =
            |cluster| BackupDirectory::new(dir.path(), Uuid::from_u128(cluster), NodeId(1));
        let (own, other) = (of_cluster(1), of_cluster(2));
        let day = |day: u64| Timestamp(day * 86_400_000);
        let deleted = [own.name(day(1), 1), own.name(day(2), 512)];
        let kept = [
            own.name(day(3), 1),
            own.name(day(4).plus_secs(1), 1),
            own.name(day(4), 512),
            own.name(day(99), 1),
            other.name(day(1), 1),
            own.name(day(1), 1) + ".keep",
            own.name(day(1), 1).replace(".tar", "-copy.tar"),
            "muster.tar".to_owned(),
        ];
        for name in deleted.iter().chain(&kept) {
            fs::write(dir.path().join(name), "").unwrap();
        }
        assert_eq!(own.newest(day(5)).unwrap(), Some(day(4).plus_secs(1)));
        let every = Duration::from_secs(86_400);
        own.prune(every, (2, 1), day(5)).unwrap();
        assert_eq!(
            deleted
                .each_ref()
                .map(|name| dir.path().join(name).exists()),
            [true, false]
        );
        own.prune(every, (2, 0), day(5)).unwrap();
        for name in deleted.iter().chain(&kept) {
            assert_eq!(
                dir.path().join(name).exists(),
                kept.contains(name),
                "{name}"
            );
        }
    }
}
