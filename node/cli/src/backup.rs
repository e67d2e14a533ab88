//! `muster backup`.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muster_client::ApiCall;
use muster_common::reserve::Guarded;
use muster_types::cluster::{BackupQuery, GET_BACKUP};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::host::{self, HostProgram};
use super::output::Printer;
use super::{CliError, Context, files, reserve};

/// `muster backup`.
#[derive(Clone, Debug, Args)]
pub struct BackupOptions {
    /// File to write, or to check with `--check`. An existing file is replaced only when the new
    /// backup is complete.
    pub file: PathBuf,
    /// Read the passphrase that encrypts the backup from this file; `-` for standard input.
    #[arg(long, value_name = "FILE", required_unless_present = "check")]
    pub passphrase_file: Option<PathBuf>,
    /// Include the contents of all artifacts.
    #[arg(long, conflicts_with = "check")]
    pub artifacts: bool,
    /// Check an existing backup instead of making one. With `--passphrase-file`, decrypt it and
    /// check its contents; without, check only its checksums.
    #[arg(long)]
    pub check: bool,
}

/// Makes a backup of a running cluster. The file gets its name only when it is complete, checked
/// and on the disk.
pub(crate) async fn make(context: &Context, options: &BackupOptions) -> Result<(), CliError> {
    let passphrase = passphrase(options.passphrase_file.as_deref())?;
    let partial = Partial::new(&options.file)?;
    let call = ApiCall::to(&GET_BACKUP, &[])
        .with(&BackupQuery {
            artifacts: options.artifacts,
        })
        .header("muster-passphrase", STANDARD.encode(&passphrase))
        .streamed();
    let mut response = context.client.send(call).await?;
    if response.headers().contains_key("muster-stale") {
        eprintln!("muster: this node has no quorum, so the backup may lack the latest writes");
    }
    let mut file = partial.create()?;
    while let Some(piece) = response.chunk().await.map_err(|error| {
        CliError::Failed(format!("the backup stopped early: {error}; try again"))
    })? {
        file.write_all(&piece).map_err(partial.failed())?;
    }
    file.inner.sync_all().map_err(partial.failed())?;
    drop(file);
    let mut described = match context.host {
        Some(host) => host.check_backup(&partial.path, Some(&passphrase))?,
        None => check_sums(&partial.path).map_err(|error| {
            CliError::Failed(format!("the backup is damaged: {error}; try again"))
        })?,
    };
    partial.keep(&options.file)?;
    described["file"] = options.file.to_string_lossy().into();
    context.printer.object(&described)
}

/// Checks a backup.
pub(crate) fn check(
    printer: Printer,
    host: Option<&dyn HostProgram>,
    options: &BackupOptions,
) -> Result<(), CliError> {
    let host = host.ok_or_else(host::missing)?;
    let passphrase = options
        .passphrase_file
        .as_deref()
        .map(files::secret)
        .transpose()?;
    printer.object(&host.check_backup(&options.file, passphrase.as_deref())?)
}

/// What the client alone can check of a backup: that it has its end, and that all checksums are right. Returns what
/// the header says. `storage/src/backup` describes the format.
pub fn check_sums(file: &Path) -> io::Result<Value> {
    let (mut header, mut found, mut written) = (Value::Null, String::new(), String::new());
    for entry in tar::Archive::new(File::open(file)?).entries()? {
        let entry = entry?;
        let name = entry.path()?.display().to_string();
        let is_kept = ["backup.json", "SHA256SUMS", "END"].contains(&name.as_str());
        let (mut entry, mut hash, mut text) = (BufReader::new(entry), Sha256::new(), String::new());
        if is_kept {
            entry.read_to_string(&mut text)?;
            hash.update(&text);
        }
        while let piece @ [_, ..] = entry.fill_buf()? {
            hash.update(piece);
            let length = piece.len();
            entry.consume(length);
        }
        match name.as_str() {
            "backup.json" => header = serde_json::from_str(&text)?,
            _ => written += &text,
        }
        if name == "END" && found == written {
            let fields =
                ["cluster_id", "version", "revision"].map(|name| (name, header[name].clone()));
            return Ok(Value::from_iter(fields));
        }
        found += &format!("{}  {name}\n", hex::encode(hash.finalize()));
    }
    Err(io::Error::other(
        "a checksum is wrong, or its end is missing",
    ))
}

fn passphrase(file: Option<&Path>) -> Result<String, CliError> {
    let file = file.ok_or_else(|| CliError::Usage("give --passphrase-file".to_owned()))?;
    crate::file_text::passphrase(file)
}

/// A temporary file beside the final one. It is removed unless it is kept.
pub(super) struct Partial {
    path: PathBuf,
    dir: PathBuf,
}

impl Partial {
    pub(super) fn new(file: &Path) -> Result<Self, CliError> {
        let name = file
            .file_name()
            .ok_or_else(|| CliError::Usage(format!("{} is not a file name", file.display())))?;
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

    pub(super) fn failed(&self) -> impl FnOnce(std::io::Error) -> CliError {
        let path = self.path.display().to_string();
        move |error| CliError::Failed(format!("cannot write {path}: {error}"))
    }

    /// Only the owner can read the file: it has data of the site.
    pub(super) fn create(&self) -> Result<Guarded<File>, CliError> {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        let file = options.open(&self.path).map_err(self.failed())?;
        Ok(reserve::guard(&self.dir).around(file))
    }

    pub(super) fn keep(&self, name: &Path) -> Result<(), CliError> {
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
