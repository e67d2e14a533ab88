//! Reads the files of a source, within limits, and finds those that they name.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use muster_input::{file, read};

use super::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::ImportError;

/// The largest file, and all files together, in bytes. 50,000 hosts of ISC dhcpd take 7 MB.
pub const FILE_MAX: usize = 128 << 20;
const ALL_MAX: usize = 512 << 20;

/// How deeply files may include each other, and how often in all.
const DEPTH_MAX: usize = 32;
const INCLUDES_MAX: usize = 100_000;

/// The most files below one directory.
const BELOW_MAX: usize = 200_000;

/// A file that was read.
pub struct Text {
    pub text: String,
    name: Rc<str>,
}

impl Text {
    /// One of its lines, counted from 1.
    pub fn at(&self, line: usize) -> SourcePlace {
        SourcePlace::new(Rc::clone(&self.name), line)
    }
}

/// Reads files, and counts them against the limits.
pub struct Files {
    root: Option<PathBuf>,
    /// The real paths of all that were read.
    known: BTreeSet<PathBuf>,
    names: BTreeSet<Rc<str>>,
    /// The real paths of those whose includes are being read.
    open: Vec<PathBuf>,
    bytes: usize,
    includes: usize,
}

impl Files {
    pub fn new(root: Option<PathBuf>) -> Result<Self, ImportError> {
        if let Some(root) = root.as_ref().filter(|it| !it.is_dir()) {
            return Err(ImportError::Usage(format!(
                "--root: {} is not a directory",
                root.display()
            )));
        }
        Ok(Self {
            root,
            known: BTreeSet::new(),
            names: BTreeSet::new(),
            open: Vec::new(),
            bytes: 0,
            includes: 0,
        })
    }

    /// Where an absolute path of the old server is here.
    pub fn rooted(&self, path: &str) -> PathBuf {
        self.root.as_ref().map_or_else(
            || path.into(),
            |root| root.join(path.trim_start_matches('/')),
        )
    }

    pub fn read(&mut self, path: &Path) -> Result<Text, ImportError> {
        let text = file::text_within(path, FILE_MAX)?;
        self.bytes += text.len();
        if self.bytes > ALL_MAX {
            let problem = format!(
                "the files have more than {} MiB together; import the site in parts",
                ALL_MAX >> 20
            );
            return Err(ImportError::Usage(format!("{}: {problem}", path.display())));
        }
        let name: Rc<str> = file::name(path).into();
        self.names.insert(Rc::clone(&name));
        self.known.insert(real(path));
        // Old Macs end a line with a carriage return alone.
        let text = if text.contains('\r') {
            text.replace("\r\n", "\n").replace('\r', "\n")
        } else {
            text
        };
        Ok(Text { text, name })
    }

    pub fn has_read(&self, path: &Path) -> bool {
        self.known.contains(&real(path))
    }

    /// The names of all that were read.
    pub fn names(&self) -> Vec<Rc<str>> {
        self.names.iter().cloned().collect()
    }

    /// Reads a file whose includes follow, until [`Files::close`].
    pub fn open(&mut self, path: &Path, from: Option<&SourcePlace>) -> Result<Text, ImportError> {
        self.includes += 1;
        let real = real(path);
        let problem = if self.open.contains(&real) {
            format!("{} includes itself; remove this include", path.display())
        } else if self.open.len() >= DEPTH_MAX {
            format!("includes are nested more than {DEPTH_MAX} deep")
        } else if self.includes > INCLUDES_MAX {
            format!("there are more than {INCLUDES_MAX} includes")
        } else {
            self.open.push(real);
            return self.read(path);
        };
        Err(match from {
            Some(place) => place.refusal(&problem),
            None => ImportError::Usage(problem),
        })
    }

    pub fn close(&mut self) {
        self.open.pop();
    }

    /// The file or directory that a statement names. A copy often has it beside the file with the statement.
    pub fn find(
        &self,
        named: &str,
        from: &Path,
        place: &SourcePlace,
        report: &mut MigrationReport,
    ) -> Option<PathBuf> {
        let folder = from.parent().unwrap_or(from);
        let meant = if named.starts_with('/') {
            self.rooted(named)
        } else {
            folder.join(named)
        };
        if is_there(&meant) {
            return Some(meant);
        }
        let Some(path) = beside(named, folder, from) else {
            // This is no error of the source: a server that runs has the file, and only the copy lacks it.
            let text =
                "The file is missing, and nothing of it is imported. Copy it, and give --root.";
            report.note(
                FindingKind::LeftOut,
                &[Field::Everything],
                place,
                named,
                text,
            );
            return None;
        };
        let text = format!("It is not at its path, so {} was read.", path.display());
        report.check(place, named, text);
        Some(path)
    }
}

/// Enough of a file to tell what it is for. One in a wrong encoding must be found, so that it is refused and not passed over.
pub fn glance(path: &Path) -> String {
    let bytes = file::bytes(path, FILE_MAX).unwrap_or_default();
    let text = read::text(&bytes).unwrap_or_else(|_| String::from_utf8_lossy(&bytes));
    text.replace('\0', "")
}

/// The longest end of a path that exists in `folder`, and is not the file `from` itself.
fn beside(named: &str, folder: &Path, from: &Path) -> Option<PathBuf> {
    let parts = Vec::from_iter(named.split('/').filter(|it| !it.is_empty()));
    (0..parts.len())
        .map(|first| folder.join(parts[first..].join("/")))
        .find(|path| is_there(path) && real(path) != real(from))
}

fn is_there(path: &Path) -> bool {
    path.is_file() || path.is_dir()
}

fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// The path itself, or the files below it in the order of their names. Hidden ones and links to directories are left out.
pub fn below(path: &Path) -> Result<Vec<PathBuf>, ImportError> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut walk = ignore::WalkBuilder::new(path);
    let entries = walk
        .standard_filters(false)
        .hidden(true)
        .sort_by_file_name(Ord::cmp)
        .build()
        .take(BELOW_MAX + 1);
    let entries: Vec<_> = entries
        .collect::<Result<_, _>>()
        .map_err(|error| ImportError::Usage(error.to_string()))?;
    if entries.len() > BELOW_MAX {
        return Err(ImportError::Usage(format!(
            "{} has more than {BELOW_MAX} files; name the right directory",
            path.display()
        )));
    }
    Ok(entries
        .into_iter()
        .map(ignore::DirEntry::into_path)
        .filter(|it| it.is_file())
        .collect())
}
