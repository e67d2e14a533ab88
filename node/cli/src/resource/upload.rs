//! `muster artifacts upload`: sends files, and all files in directories, with a progress bar.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use indicatif::{ProgressBar, ProgressStyle};
use muster_client::{ApiCall, ClientError, Upload};
use muster_model::{NameOrder, Sha256};
use muster_types::objects::GET_OBJECT;
use sha2::Digest as _;

use crate::requests::columns;
use crate::{CliError, Context};

/// Octets read at a time.
const CHUNK: usize = 1 << 20;

/// A file, and the path of its artifact.
#[derive(Debug, PartialEq, Eq)]
pub struct Item {
    file: PathBuf,
    pub path: String,
}

impl Item {
    fn unreadable(&self) -> impl Fn(io::Error) -> ClientError + use<> {
        let path = self.file.display().to_string();
        move |source| ClientError::File {
            path: path.clone(),
            source,
        }
    }

    /// Its length in octets.
    fn size(&self) -> Result<u64, ClientError> {
        let metadata = std::fs::metadata(&self.file);
        Ok(metadata.map_err(self.unreadable())?.len())
    }
}

/// Uploads the files one after the other. A single file is stored as `path`. Several files, and the
/// files in directories, are stored below `path`.
pub async fn run(
    context: &Context,
    files: &[PathBuf],
    path: &str,
    sha256: Option<Sha256>,
) -> Result<(), CliError> {
    let items = items(files, path)?;
    if sha256.is_some() && items.len() != 1 {
        return Err(CliError::Usage(
            "--sha256 works only for a single file; leave it out".to_owned(),
        ));
    }
    let mut announced = Vec::with_capacity(items.len());
    for item in &items {
        announced.push((item.path.clone(), item.size()?));
    }
    context.client.announce(&announced).await?;
    let single = matches!(files, [file] if !file.is_dir());
    let mut uploaded = Vec::with_capacity(items.len());
    for item in items {
        upload(context, &item, sha256).await?;
        let call = ApiCall::to(&GET_OBJECT, &["artifacts", &item.path]);
        uploaded.push(context.client.json(call).await?);
    }
    match uploaded.as_slice() {
        [one] if single => context.printer.written(
            one,
            &format!("artifact {} is uploaded", crate::output::cell(one, "path")),
        ),
        all if context.printer.is_brief() => context.printer.done(&format!(
            "uploaded {} below {path}",
            crate::output::counted(all.len(), "file")
        )),
        _ => context.printer.list(uploaded, columns("artifacts")),
    }
}

/// Uploads one file that must have this SHA-256.
pub async fn one(
    context: &Context,
    file: &Path,
    path: &str,
    sha256: Sha256,
) -> Result<(), CliError> {
    let (file, path) = (file.to_owned(), path.to_owned());
    upload(context, &Item { file, path }, Some(sha256)).await
}

/// Checks that [`one`] would take this file.
pub fn verify(file: &Path, path: &str, sha256: Sha256) -> Result<(), CliError> {
    measure(file, path, Some(sha256)).map(drop)
}

/// The size and the SHA-256 of a file.
pub fn measure(
    file: &Path,
    path: &str,
    expected: Option<Sha256>,
) -> Result<(u64, Sha256), CliError> {
    let (file, path) = (file.to_owned(), path.to_owned());
    let item = Item { file, path };
    let size = item.size()?;
    let reading = bar(format!("reading {}", item.path), size);
    let sha256 = digest(&item.file, &reading).map_err(item.unreadable())?;
    reading.finish_and_clear();
    if let Some(expected) = expected.filter(|expected| *expected != sha256) {
        return Err(CliError::Failed(format!(
            "{} has the SHA-256 {sha256}, not {expected} as expected; nothing was uploaded",
            item.file.display()
        )));
    }
    Ok((size, sha256))
}

async fn upload(context: &Context, item: &Item, expected: Option<Sha256>) -> Result<(), CliError> {
    let (size, sha256) = measure(&item.file, &item.path, expected)?;
    let upload = Upload {
        file: &item.file,
        path: &item.path,
        sha256,
        size,
    };
    send(context, &upload).await
}

/// Uploads a file that is already measured.
pub async fn send(context: &Context, upload: &Upload<'_>) -> Result<(), CliError> {
    let sending = bar(format!("sending {}", upload.path), upload.size);
    let shown = sending.clone();
    let uploaded = context
        .client
        .upload(upload, move |at| shown.set_position(at))
        .await;
    sending.finish_and_clear();
    Ok(uploaded?)
}

/// A progress bar for one pass over a file of `size` octets. It is shown on standard error, if that
/// is a terminal. Each pass needs a new bar: one that was drawn often is not drawn again for a
/// while.
pub fn bar(message: String, size: u64) -> ProgressBar {
    let template = "{msg} {wide_bar} {bytes}/{total_bytes} {bytes_per_sec} {eta}";
    let style =
        ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar());
    let bar = crate::progress::with_bar(ProgressBar::new(size).with_style(style));
    bar.set_message(crate::terminal::one_line(&message));
    bar
}

fn digest(file: &Path, bar: &ProgressBar) -> io::Result<Sha256> {
    let (mut file, mut chunk) = (File::open(file)?, vec![0; CHUNK]);
    let mut hash = sha2::Sha256::new();
    loop {
        let length = file.read(&mut chunk)?;
        if length == 0 {
            return Ok(Sha256(hash.finalize().into()));
        }
        hash.update(chunk.get(..length).unwrap_or_default());
        bar.inc(length as u64);
    }
}

/// All files to upload, in the order of their paths.
pub fn items(files: &[PathBuf], path: &str) -> Result<Vec<Item>, CliError> {
    if let [file] = files
        && !file.is_dir()
    {
        let path = path.to_owned();
        return Ok(vec![Item {
            file: file.clone(),
            path,
        }]);
    }
    let mut items = Vec::new();
    for file in files {
        if file.is_dir() {
            walk(file, path, &mut items)?;
        } else {
            items.push(named(file.clone(), path)?);
        }
    }
    items.sort_by(|one, other| NameOrder::Numbers.compare(&one.path, &other.path));
    let same = |pair: &&[Item]| matches!(pair, [one, other] if one.path == other.path);
    if let Some([one, other]) = items.windows(2).find(same) {
        return Err(CliError::Usage(format!(
            "{} and {} would both be stored as {}; rename one of them, or upload them separately",
            one.file.display(),
            other.file.display(),
            one.path
        )));
    }
    Ok(items)
}

/// All files in a directory, by their paths in it.
pub fn files_in(dir: &Path) -> Result<BTreeMap<String, PathBuf>, CliError> {
    let mut items = Vec::new();
    walk(dir, "", &mut items)?;
    let entry = |item: Item| (item.path.trim_start_matches('/').to_owned(), item.file);
    Ok(items.into_iter().map(entry).collect())
}

fn walk(dir: &Path, path: &str, items: &mut Vec<Item>) -> Result<(), CliError> {
    let unreadable = |source| ClientError::File {
        path: dir.display().to_string(),
        source,
    };
    for entry in std::fs::read_dir(dir).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let kind = entry.file_type().map_err(unreadable)?;
        let item = named(entry.path(), path)?;
        // Links to directories are not followed, because they may form a loop.
        if kind.is_dir() {
            walk(&item.file, &item.path, items)?;
        } else if item.file.is_file() {
            items.push(item);
        }
    }
    Ok(())
}

/// A file that is stored under its own name below `path`.
fn named(file: PathBuf, path: &str) -> Result<Item, CliError> {
    let name = file.file_name().and_then(|name| name.to_str());
    let name = name.ok_or_else(|| {
        let file = file.display();
        CliError::Usage(format!("the name of {file} is not UTF-8; rename the file"))
    })?;
    let path = format!("{}/{name}", path.trim_end_matches('/'));
    Ok(Item { file, path })
}
