//! `muster backup` and `muster restore`.

use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muster_client::Call;
use muster_raft::Backup;
use muster_storage::command::PutMode;
use muster_storage::journal::JournalFile;
use muster_storage::model::{Object, ObjectKind, Webhook};
use muster_storage::{Command, State, journal_file};
use reqwest::Method;
use serde_json::{Value, json};

use super::output::Printer;
use super::{Context, Error, files};

/// The name of the restored node until it starts with its own name.
const NAME: &str = "restored";

/// `muster backup`.
#[derive(Clone, Debug, Args)]
pub struct BackupOptions {
    /// File to write, or to check with `--check`. An existing file is replaced only when the new
    /// backup is complete.
    pub file: PathBuf,
    /// Read the passphrase that seals the cluster's keys from this file; `-` for standard input.
    #[arg(long, value_name = "FILE", required_unless_present = "check")]
    pub passphrase_file: Option<PathBuf>,
    /// Include the contents of all artifacts.
    #[arg(long, conflicts_with = "check")]
    pub artifacts: bool,
    /// Check an existing backup instead of making one. With `--passphrase-file`, also check that
    /// the passphrase opens it.
    #[arg(long)]
    pub check: bool,
}

/// `muster restore`.
#[derive(Clone, Debug, Args)]
pub struct RestoreOptions {
    /// Backup to restore.
    pub file: PathBuf,
    /// Read the passphrase of the backup from this file; `-` for standard input.
    #[arg(long, value_name = "FILE")]
    pub passphrase_file: PathBuf,
    /// Delete the webhooks and the syslog server in the restored copy. Use this to test a backup.
    #[arg(long)]
    pub without_receivers: bool,
}

/// Makes a backup of a running cluster. The file gets its name only when it is complete, checked
/// and on the disk.
pub async fn make(context: &Context, options: &BackupOptions) -> Result<(), Error> {
    let passphrase = passphrase(options.passphrase_file.as_deref())?;
    let partial = Partial::new(&options.file)?;
    let call = Call::new(Method::GET, &["cluster", "backup"])
        .query("artifacts", options.artifacts.to_string())
        .header("muster-passphrase", STANDARD.encode(&passphrase))
        .streamed();
    let mut response = context.client.send(call).await?;
    if response.headers().contains_key("muster-stale") {
        eprintln!("muster: this node has no quorum, so the backup may lack the latest writes");
    }
    let mut file = partial.create()?;
    while let Some(piece) = response
        .chunk()
        .await
        .map_err(|error| Error::Failed(format!("the backup stopped early: {error}; try again")))?
    {
        file.write_all(&piece).map_err(partial.failed())?;
    }
    file.sync_all().map_err(partial.failed())?;
    drop(file);
    let backup = Backup::check(&partial.path, Some(&passphrase))?;
    partial.keep(&options.file)?;
    context.printer.object(&described(&options.file, &backup))
}

/// Checks a backup.
pub fn check(printer: Printer, options: &BackupOptions) -> Result<(), Error> {
    let passphrase = options.passphrase_file.as_deref();
    let passphrase = passphrase.map(|file| self::passphrase(Some(file)));
    let backup = Backup::check(&options.file, passphrase.transpose()?.as_deref())?;
    printer.object(&described(&options.file, &backup))
}

/// Prepares a data directory from a backup.
pub fn restore(printer: Printer, dir: &Path, options: &RestoreOptions) -> Result<(), Error> {
    let passphrase = passphrase(Some(&options.passphrase_file))?;
    super::keep_private();
    let mut has_receivers = false;
    let restored = muster_raft::restore(&options.file, dir, &passphrase, NAME, |state| {
        let removals = removals_of_receivers(state);
        has_receivers = !removals.is_empty();
        match has_receivers && options.without_receivers {
            true => vec![Command::Many(removals)],
            false => Vec::new(),
        }
    })?;
    if has_receivers && !options.without_receivers {
        eprintln!(
            "muster: once started, this cluster sends to the webhooks and the syslog server of the old one; for a test, restore with --without-receivers"
        );
    }
    let missing: Vec<&String> = restored.missing.iter().map(|note| &note.path).collect();
    printer.object(&json!({
        "data_dir": dir,
        "cluster_id": restored.refounded.cluster_id,
        "revision": restored.refounded.revision.0,
        "backup": {
            "cluster_id": restored.header.cluster_id,
            "revision": restored.header.revision.0,
            "at": restored.header.at.to_string(),
        },
        "artifacts_missing": missing,
        "journal_missing": report_missing(&restored.journal_missing),
    }))?;
    printer.done(
        "Make sure that no node of the old cluster runs. Then start this node with `muster serve` on \
         this directory, and let the other nodes join with empty directories.",
    )
}

fn removals_of_receivers(state: &State) -> Vec<Command> {
    let webhooks = state.all::<Webhook>().map(|it| Command::Delete {
        kind: ObjectKind::Webhook,
        key: it.name.clone(),
    });
    let mut settings = state.settings();
    let syslog = settings.syslog.take().map(|_| Command::Put {
        object: Object::Settings(settings),
        mode: PutMode::Apply,
    });
    webhooks.chain(syslog).collect()
}

fn described(file: &Path, backup: &Backup) -> Value {
    let included = backup.artifacts.iter().filter(|note| note.included);
    json!({
        "file": file,
        "cluster_id": backup.header.cluster_id,
        "version": backup.header.version,
        "revision": backup.header.revision.0,
        "at": backup.header.at.to_string(),
        "rows": backup.rows,
        "digest": backup.header.digest.to_string(),
        "artifacts": {"named": backup.artifacts.len(), "included": included.count()},
        "journal_missing": report_missing(&backup.journal_missing),
    })
}

/// Warns if files of the journal are missing, and returns which entries they had.
fn report_missing(files: &[JournalFile]) -> Vec<String> {
    if !files.is_empty() {
        eprintln!(
            "muster: the backup lacks a part of the journal that no live node had; keep older backups, which may have it"
        );
    }
    files.iter().map(journal_file::describe).collect()
}

fn passphrase(file: Option<&Path>) -> Result<String, Error> {
    let file = file.ok_or_else(|| Error::Usage("give --passphrase-file".to_owned()))?;
    files::secret(file)
}

/// A temporary file beside the final one. It is removed unless it is kept.
pub(super) struct Partial {
    path: PathBuf,
    dir: PathBuf,
}

impl Partial {
    pub(super) fn new(file: &Path) -> Result<Self, Error> {
        let name = file
            .file_name()
            .ok_or_else(|| Error::Usage(format!("{} is not a file name", file.display())))?;
        let dir = match file.parent() {
            Some(dir) if !dir.as_os_str().is_empty() => dir.to_owned(),
            _ => PathBuf::from("."),
        };
        let partial = format!(".{}.{}", name.to_string_lossy(), std::process::id());
        Ok(Self {
            path: dir.join(partial),
            dir,
        })
    }

    fn failed(&self) -> impl FnOnce(std::io::Error) -> Error {
        let path = self.path.display().to_string();
        move |error| Error::Failed(format!("cannot write {path}: {error}"))
    }

    /// Only the owner can read the file: it has password hashes and params.
    pub(super) fn create(&self) -> Result<File, Error> {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        options.open(&self.path).map_err(self.failed())
    }

    pub(super) fn keep(&self, name: &Path) -> Result<(), Error> {
        let keep = || {
            fs::rename(&self.path, name)?;
            File::open(&self.dir)?.sync_all()
        };
        keep().map_err(self.failed())
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        // If it was kept, there is no file of this name any more, and this fails.
        let _ = fs::remove_file(&self.path);
    }
}
