//! The directory of an import. Only files that an import has written and nobody has changed are replaced or removed.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use muster_model::ObjectKind;
use sha2::{Digest as _, Sha256};

use crate::ImportError;

const REPORT: &str = "REPORT.md";

/// A file that is to be written.
pub struct File {
    pub path: PathBuf,
    pub text: String,
}

pub struct Directory {
    pub path: PathBuf,
    /// This file is outside, because the directory goes into git.
    pub secrets: PathBuf,
    /// The name of the source, as on the command line.
    source: String,
}

impl Directory {
    pub fn new(path: &Path, secrets: Option<&Path>, source: String) -> Result<Self, ImportError> {
        let whole_path = whole(path)?;
        // `.` has no name that a file could be named after.
        let named = match path.file_name() {
            Some(_) => PathBuf::from_iter(path.components()),
            None => whole_path.clone(),
        };
        let secrets = match secrets {
            Some(secrets) => secrets.to_owned(),
            None => PathBuf::from(format!("{}.secrets.yaml", named.display())),
        };
        if whole(&secrets)?.starts_with(&whole_path) {
            let problem = "--secrets: choose a file outside the directory of --out";
            return Err(ImportError::Usage(problem.to_owned()));
        }
        Ok(Self {
            path: path.to_owned(),
            secrets,
            source,
        })
    }

    pub fn report(&self) -> PathBuf {
        self.path.join(REPORT)
    }

    /// Writes the files, and removes the others of an earlier import.
    pub fn replace(&self, files: &[File]) -> io::Result<()> {
        let is_foreign = |file: &&File| file.path.exists() && !self.is_own(&file.path);
        if let Some(file) = files.iter().find(is_foreign) {
            let problem = "was changed, or is not from this kind of import; move it away, or choose another directory";
            return Err(io::Error::other(format!(
                "{} {problem}",
                file.path.display()
            )));
        }
        fs::create_dir_all(&self.path)?;
        for file in files {
            self.write(file)?;
        }
        let of_kinds = ObjectKind::ALL.map(|kind| file_of(&self.path, kind));
        for path in of_kinds.iter().chain([&self.secrets]) {
            if files.iter().all(|file| file.path != *path) && self.is_own(path) {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }

    /// Writes all or nothing. Half a file would make the next prune delete the other half.
    fn write(&self, File { path, text }: &File) -> io::Result<()> {
        let mode = if *path == self.secrets { 0o600 } else { 0o666 };
        let marked = format!("{}\n{text}", self.mark(path, text));
        muster_common::file::replace(path, marked.as_bytes(), mode)
    }

    fn is_own(&self, path: &Path) -> bool {
        let text = fs::read_to_string(path).unwrap_or_default();
        text.split_once('\n')
            .is_some_and(|(first, rest)| first == self.mark(path, rest))
    }

    /// The first line of a file, by which a later import sees that nobody has changed it.
    fn mark(&self, path: &Path, text: &str) -> String {
        let digest = hex::encode(Sha256::digest(text));
        let mark = format!("Written by `muster import {}`, {digest:.12}", self.source);
        match path.ends_with(REPORT) {
            true => format!("<!-- {mark} -->"),
            false => format!("# {mark}"),
        }
    }
}

/// The file that has the objects of one kind.
pub fn file_of(dir: &Path, kind: ObjectKind) -> PathBuf {
    dir.join(format!("{}.yaml", kind.plural()))
}

/// The absolute path of something that need not exist yet.
fn whole(path: &Path) -> Result<PathBuf, ImportError> {
    match path.canonicalize().or_else(|_| std::path::absolute(path)) {
        Ok(whole) => Ok(PathBuf::from_iter(whole.components())),
        Err(error) => Err(ImportError::Failed(format!(
            "cannot write to {}: {error}",
            path.display()
        ))),
    }
}
