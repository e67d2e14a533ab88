//! The files of a medium on this host: an ISO, loose files, or both.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Take};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use tempfile::{NamedTempFile, TempPath};

use super::rules::Packed;
use super::{unpack, versions};
use crate::ContentRefusal;
use muster_iso::{Iso, IsoEntry};

/// The most bytes that are read of one file. Kernels are smaller.
const READ_MAX: u64 = 256 << 20;

/// The most bytes that are unpacked of a package in an ISO. Those with loaders are far smaller.
const PACKAGE_MAX: u64 = 128 << 20;

/// An ISO in a file.
pub struct Image {
    /// Where it is.
    pub file: PathBuf,
    /// The name that its publisher or the user gave it.
    pub name: String,
    tree: Iso,
}

impl Image {
    /// Reads the table of its files.
    pub fn open(file: PathBuf, name: String) -> Result<Self, ContentRefusal> {
        let tree = Iso::open(&file)
            .map_err(|error| ContentRefusal::Usage(format!("cannot import {name}: {error}")))?;
        Ok(Self { file, name, tree })
    }
}

/// The files of one medium.
pub struct MediumSource {
    /// Its ISO.
    pub iso: Option<Image>,
    /// Loose files, by their paths in the medium.
    pub files: BTreeMap<String, PathBuf>,
    /// What could not be done while it was recognised.
    pub warnings: Vec<String>,
    /// The files that live only as long as this.
    temporary: Vec<TempPath>,
}

impl MediumSource {
    /// A source of these files.
    pub fn new(iso: Option<Image>, files: BTreeMap<String, PathBuf>) -> Self {
        Self {
            iso,
            files,
            warnings: Vec::new(),
            temporary: Vec::new(),
        }
    }

    /// The volume id of its ISO.
    pub fn volume(&self) -> Option<&str> {
        Some(self.iso.as_ref()?.tree.volume())
    }

    /// Whether it has a file.
    pub fn has(&self, path: &str) -> bool {
        self.locate(path).is_some()
    }

    /// The file of this host that has the bytes of a path, their offset, and their largest number.
    fn locate(&self, path: &str) -> Option<(&Path, u64, u64)> {
        if let Some(file) = self.files.get(path) {
            return Some((file, 0, READ_MAX));
        }
        let iso = self.iso.as_ref()?;
        match iso.tree.find(path)? {
            IsoEntry::File(extent) => Some((&iso.file, extent.offset, extent.size.min(READ_MAX))),
            IsoEntry::Folder => None,
        }
    }

    /// The bytes of a file. A missing file has none.
    pub fn read(&self, path: &str) -> Result<Vec<u8>, ContentRefusal> {
        let mut bytes = Vec::new();
        if let Some((file, offset, size)) = self.locate(path) {
            let read = part(file, offset, size).and_then(|mut it| it.read_to_end(&mut bytes));
            read.map_err(|source| ContentRefusal::Unreadable {
                path: file.display().to_string(),
                source,
            })?;
        }
        Ok(bytes)
    }

    /// The names in the top folder.
    pub fn top(&self) -> BTreeSet<&str> {
        let inside = self
            .iso
            .iter()
            .filter_map(|iso| iso.tree.list(""))
            .flatten();
        let loose = self.files.keys().filter_map(|path| path.split('/').next());
        inside.map(|(name, _)| name).chain(loose).collect()
    }

    /// Adds an unpacked copy of a gzip file, and returns its path. Other files need no copy.
    pub fn unpack(&mut self, path: &str) -> Result<String, ContentRefusal> {
        let packed = self.read(path)?;
        if !packed.starts_with(&[0x1f, 0x8b]) {
            return Ok(path.to_owned());
        }
        let failed =
            |why: String| ContentRefusal::Failed(format!("cannot unpack the kernel {path}: {why}"));
        let mut copy = NamedTempFile::new().map_err(|error| failed(error.to_string()))?;
        let size = io::copy(
            &mut GzDecoder::new(packed.as_slice()).take(READ_MAX),
            &mut copy,
        );
        if size.map_err(|error| failed(error.to_string()))? == READ_MAX {
            return Err(failed("it is too large for a kernel".to_owned()));
        }
        let path = format!("{path}.unpacked");
        self.add(&path, copy);
        Ok(path)
    }

    /// Adds a file from a package in the ISO, if the ISO has that package.
    pub fn extract(&mut self, path: &str, packed: &Packed) -> io::Result<()> {
        let names = self
            .iso
            .iter()
            .filter_map(|iso| iso.tree.list(&packed.folder))
            .flatten();
        let name = versions::newest(&packed.package, names.map(|(name, _)| name));
        let Some((file, offset, size)) =
            name.and_then(|name| self.locate(&format!("{}/{name}", packed.folder)))
        else {
            return Ok(());
        };
        let (mut package, member) = (NamedTempFile::new()?, NamedTempFile::new()?);
        io::copy(&mut part(file, offset, size)?, &mut package)?;
        unpack::package_within(
            package.path(),
            [(PathBuf::from(&packed.file), member.path().to_owned())].into(),
            PACKAGE_MAX,
        )?;
        self.add(path, member);
        Ok(())
    }

    fn add(&mut self, path: &str, file: NamedTempFile) {
        self.files.insert(path.to_owned(), file.path().to_owned());
        self.temporary.push(file.into_temp_path());
    }
}

fn part(file: &Path, offset: u64, size: u64) -> io::Result<Take<File>> {
    let mut file = File::open(file)?;
    file.seek(SeekFrom::Start(offset))?;
    Ok(file.take(size))
}
