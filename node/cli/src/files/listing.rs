//! Finds the files that `-f` names, and all that a directory has beside them.
//!
//! A prune deletes what the files lack. So whatever may hold objects and is not read has to be known.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use indicatif::BinaryBytes;
use muster_input::read;
use muster_model::ObjectKind;
use muster_types::limits::BUNDLE_BYTES_MAX;
use regex::Regex;

use crate::CliError;
use crate::file_text::{self, is_stdin, unreadable};

/// The file in a directory that says what to leave out.
const IGNORE_FILE: &str = ".musterignore";

/// How many unread places a command names.
const NAMED_MAX: usize = 20;

/// Texts, each with the name that errors give to it.
pub type Contents = Vec<(String, Vec<u8>)>;

/// The flags that choose files.
#[derive(Clone, Debug, Default, Args)]
pub struct FileChoice {
    /// Read this YAML or JSON file, all such files of this directory, or standard input (`-`). Repeat it for several.
    #[arg(short = 'f', long = "file", value_name = "FILE", required = true, num_args = 1..)]
    files: Vec<PathBuf>,
    /// Read subdirectories too.
    #[arg(short = 'R', long)]
    recursive: bool,
    /// Leave out the files of a directory that match this pattern, as in .gitignore. So does a line in .musterignore.
    #[arg(long, value_name = "PATTERN")]
    exclude: Vec<String>,
}

/// The files to read.
#[derive(Default)]
pub struct Listing {
    files: Vec<PathBuf>,
    /// What may hold objects and is not read, with the reason and what to do.
    unread: Vec<(PathBuf, String)>,
    /// Directories that were named and have no file to read.
    empty: Vec<PathBuf>,
    /// The real paths of files and directories. Links may lead to one twice, or in a circle.
    seen: BTreeSet<PathBuf>,
}

impl FileChoice {
    /// One file or directory.
    pub fn of(path: &Path) -> Self {
        Self {
            files: vec![path.to_owned()],
            ..Self::default()
        }
    }

    /// What was named, for messages.
    pub fn names(&self) -> String {
        Vec::from_iter(self.files.iter().map(|it| file_text::name(it))).join(", ")
    }

    /// Finds the files. `kind` is that of objects that name none.
    pub fn list(&self, kind: Option<ObjectKind>) -> Result<Listing, CliError> {
        let mut listing = Listing::default();
        let (folders, files): (Vec<_>, Vec<_>) = self
            .files
            .iter()
            .partition(|path| !is_stdin(path) && path.is_dir());
        files.into_iter().for_each(|file| listing.add(file));
        let mut walks = Vec::new();
        for folder in folders {
            let excluded = self.excluded(folder)?;
            let walk = Walk { excluded, kind };
            let found = walk.read(folder, self.recursive, &mut listing)?;
            if !found.has_files {
                listing.empty.push(folder.clone());
            }
            walks.push((walk, found.skipped));
        }
        // Only now, because another `-f` may name a subdirectory or its files.
        for (walk, skipped) in walks {
            for folder in skipped {
                walk.note_unread(&folder, &mut listing);
            }
        }
        Ok(listing)
    }

    /// The patterns for a directory. Those of `--exclude` may also begin at the working directory.
    fn excluded(&self, folder: &Path) -> Result<[Gitignore; 2], CliError> {
        let file = folder.join(IGNORE_FILE);
        let listed = match file.symlink_metadata() {
            Ok(_) => file_text::text(&file)?,
            Err(_) => String::new(),
        };
        let given = || self.exclude.iter().map(|it| it.trim_start_matches("./"));
        let build = |root: &Path, lines: Vec<&str>| {
            let mut builder = GitignoreBuilder::new(root);
            let added = lines
                .into_iter()
                .try_for_each(|line| builder.add_line(None, line).map(drop));
            let built = added.and_then(|()| builder.build());
            built.map_err(|error| {
                CliError::Usage(format!("{error}; correct --exclude or {}", file.display()))
            })
        };
        Ok([
            build(folder, listed.lines().chain(given()).collect())?,
            build(Path::new("."), given().collect())?,
        ])
    }
}

/// How one directory is searched.
struct Walk {
    excluded: [Gitignore; 2],
    kind: Option<ObjectKind>,
}

#[derive(Default)]
struct FoundFiles {
    has_files: bool,
    /// The subdirectories that were not entered.
    skipped: Vec<PathBuf>,
}

/// What an entry of a directory is.
enum DirectoryEntry {
    File,
    Folder,
    Unreadable(String),
}

/// Whether a directory is empty, and git has a repository for its place.
fn is_absent_submodule(folder: &Path) -> bool {
    let is_empty = folder.read_dir().is_ok_and(|mut it| it.next().is_none());
    let Some(folder) = folder.canonicalize().ok().filter(|_| is_empty) else {
        return false;
    };
    folder.ancestors().any(|top| {
        let listed = std::fs::read_to_string(top.join(".gitmodules")).unwrap_or_default();
        let mut settings = listed.lines().filter_map(|it| it.split_once('='));
        settings.any(|(name, path)| name.trim() == "path" && top.join(path.trim()) == folder)
    })
}

impl Walk {
    fn read(
        &self,
        folder: &Path,
        recursive: bool,
        listing: &mut Listing,
    ) -> Result<FoundFiles, CliError> {
        let mut found = FoundFiles::default();
        if !listing.is_new(folder) {
            found.has_files = true;
            return Ok(found);
        }
        let entries = self.entries(folder);
        for (path, entry) in entries.map_err(|source| unreadable(folder, source))? {
            match entry {
                DirectoryEntry::File => {
                    found.has_files = true;
                    listing.add(&path);
                }
                DirectoryEntry::Folder if recursive => {
                    found.has_files |= self.read(&path, true, listing)?.has_files;
                }
                DirectoryEntry::Folder => found.skipped.push(path),
                DirectoryEntry::Unreadable(why) => listing.unread.push((path, why)),
            }
        }
        Ok(found)
    }

    /// Notes the first thing in a subdirectory that may hold objects. Returns whether there is one.
    fn note_unread(&self, folder: &Path, listing: &mut Listing) -> bool {
        if listing.has_searched(folder) {
            return false;
        }
        let entries = self.entries(folder).unwrap_or_else(|error| {
            let why = format!("this directory cannot be read: {error}");
            vec![(folder.to_owned(), DirectoryEntry::Unreadable(why))]
        });
        entries.into_iter().any(|(path, entry)| {
            let why = match entry {
                DirectoryEntry::Folder => return self.note_unread(&path, listing),
                DirectoryEntry::File if listing.has(&path) => return false,
                DirectoryEntry::File => {
                    "files in subdirectories are not read; add -R to read them".to_owned()
                }
                DirectoryEntry::Unreadable(why) => why,
            };
            listing.unread.push((path, why));
            true
        })
    }

    /// What a directory has that may hold objects, in order.
    fn entries(&self, folder: &Path) -> io::Result<Vec<(PathBuf, DirectoryEntry)>> {
        let paths = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
        let paths = paths.collect::<io::Result<BTreeSet<_>>>()?.into_iter();
        Ok(paths
            .filter_map(|path| self.entry(&path).map(|entry| (path, entry)))
            .collect())
    }

    fn entry(&self, path: &Path) -> Option<DirectoryEntry> {
        let name = path.file_name()?.to_string_lossy().to_lowercase();
        let is_hidden = name.starts_with('.');
        let has_ending = [".yaml", ".yml", ".json"]
            .iter()
            .any(|it| name.ends_with(it));
        // macOS writes `._site.yaml` beside `site.yaml` on foreign file systems, and Emacs `.#site.yaml`.
        let is_litter = name.starts_with("._") || name.starts_with(".#");
        let target = path.metadata();
        // A broken link may have led to a directory.
        let may_be_folder = target.as_ref().map_or(true, |it| it.is_dir());
        let is_excluded = |patterns: &Gitignore| patterns.matched(path, may_be_folder).is_ignore();
        if is_litter || is_hidden && !has_ending || self.excluded.iter().any(is_excluded) {
            return None;
        }
        match target {
            Ok(it) if it.is_dir() && !is_hidden && is_absent_submodule(path) => {
                Some(DirectoryEntry::Unreadable(
                    "this submodule is not checked out; run `git submodule update --init`"
                        .to_owned(),
                ))
            }
            Ok(it) if it.is_dir() => (!is_hidden).then_some(DirectoryEntry::Folder),
            Ok(_) if !has_ending => None,
            Ok(it) if !it.is_file() => Some(DirectoryEntry::Unreadable(
                "this is not a regular file".to_owned(),
            )),
            Ok(_) => (!is_hidden || self.has_objects(path)).then_some(DirectoryEntry::File),
            Err(error) => Some(DirectoryEntry::Unreadable(match path.read_link() {
                Ok(to) => format!(
                    "this link leads to {}: {error}; fix or remove it",
                    to.display()
                ),
                Err(_) => format!("this cannot be read: {error}"),
            })),
        }
    }

    /// Whether a file may have an object of Muster. It looks at the text, because the file may not be valid YAML.
    fn has_objects(&self, file: &Path) -> bool {
        let (Ok(bytes), Ok(field)) = (
            file_text::bytes(file, BUNDLE_BYTES_MAX),
            Regex::new(r#"(?m)(?:^[\s-]*|[{,]\s*)["']?(\w+)["']?\s*:\s*["']?(\w*)"#),
        ) else {
            return true;
        };
        let text = read::text(&bytes).unwrap_or_else(|_| String::from_utf8_lossy(&bytes));
        let names_kind = field.captures_iter(&text.to_lowercase()).any(|found| {
            let (_, [name, value]) = found.extract();
            name == "kind" && value.parse::<ObjectKind>().is_ok()
        });
        let has_key = |kind: ObjectKind| {
            let mut items = read::all(&bytes).0.into_iter().flat_map(super::items);
            items.any(|mut item| item.take(kind.key_field()).is_some())
        };
        names_kind || self.kind.is_some_and(has_key)
    }
}

impl Listing {
    fn add(&mut self, file: &Path) {
        if self.is_new(file) {
            self.files.push(file.to_owned());
        }
    }

    fn is_new(&mut self, path: &Path) -> bool {
        self.seen.insert(real(path))
    }

    /// Whether a directory was searched before. From now on it was.
    fn has_searched(&mut self, folder: &Path) -> bool {
        !self.is_new(folder)
    }

    /// Whether this file is read.
    pub fn has(&self, file: &Path) -> bool {
        self.seen.contains(&real(file))
    }

    /// Reads the files, and says what is not read.
    pub fn contents(&self) -> Result<Contents, CliError> {
        let unread = self.unread.iter().take(NAMED_MAX);
        for (path, why) in unread {
            eprintln!(
                "muster: {}",
                super::lines(&[format!("{}: {why}", path.display())])
            );
        }
        self.read()
    }

    /// Reads the files. Refuses them if objects may be missing by mistake, because pruning would delete those.
    pub fn complete_contents(&self) -> Result<Contents, CliError> {
        let contents = self.read()?;
        let unread = self.unread.iter();
        let mut doubts: Vec<String> = unread
            .map(|(path, why)| format!("{}: {why}", path.display()))
            .collect();
        // A node refuses a request without any object by itself.
        let is_all_empty = contents.iter().all(|(_, bytes)| bytes.is_empty());
        if !is_all_empty || !doubts.is_empty() {
            let folders = self.empty.iter();
            doubts.extend(
                folders.map(|it| format!("{}: there is no YAML or JSON file here", it.display())),
            );
            let files = contents.iter().filter(|(_, bytes)| bytes.is_empty());
            doubts.extend(
                files.map(|(name, _)| {
                    format!("{name}: the file is empty; delete it if you mean that")
                }),
            );
        }
        if doubts.is_empty() {
            return Ok(contents);
        }
        doubts.truncate(NAMED_MAX);
        doubts.push(format!(
            "nothing was applied or pruned. If this is no part of the site, leave it out by --exclude or {IGNORE_FILE}"
        ));
        Err(CliError::Usage(super::lines(&doubts)))
    }

    fn read(&self) -> Result<Contents, CliError> {
        let sizes = || self.files.iter().map(|file| (file_text::size(file), file));
        let sum: u64 = sizes().map(|(size, _)| size).sum();
        if let Some((size, largest)) = sizes().max()
            && size < sum
            && sum > BUNDLE_BYTES_MAX as u64
        {
            return Err(CliError::Usage(format!(
                "the files have {} together, and the limit is {}; the largest is {} with {}",
                BinaryBytes(sum),
                BinaryBytes(BUNDLE_BYTES_MAX as u64),
                largest.display(),
                BinaryBytes(size)
            )));
        }
        let read = |file: &PathBuf| {
            Ok((
                file_text::name(file),
                file_text::bytes(file, BUNDLE_BYTES_MAX)?,
            ))
        };
        self.files.iter().map(read).collect()
    }
}

fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}
