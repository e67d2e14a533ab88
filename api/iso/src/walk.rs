//! Walks through the folders of a file system. The limits here hold for every format.

use std::collections::BTreeSet;

use foldhash::HashMap;

use super::error::{IsoError, Result, damaged};
use super::image::{Extent, Image};

/// How deep folders may be nested.
const DEPTH_MAX: usize = 64;
/// The longest path, and the longest target of a link.
const PATH_MAX: usize = 4096;
/// Files, folders and links in one image. Every node keeps them in its memory.
const ENTRIES_MAX: usize = 500_000;
/// The bytes of all their paths and targets, for the same reason.
const TEXT_MAX: usize = 64 << 20;

/// The index of the top folder.
pub(super) const ROOT: usize = 0;

/// What a file system says about a name.
pub(super) enum FoundIsoName {
    File(Extent),
    /// Where the file system describes it.
    Folder(Extent),
    Link(String),
    /// A file that is not stored as one range, and how it is stored.
    Unsupported(&'static str),
}

impl FoundIsoName {
    /// The file that consists of these ranges.
    pub fn file(extents: &[Extent]) -> Self {
        let joined = extents
            .iter()
            .copied()
            .try_fold(Extent::default(), Extent::join);
        joined.map_or(Self::Unsupported("stored in scattered pieces"), Self::File)
    }
}

/// One tree of names in an image.
pub(super) trait FileSystem {
    /// Where the top folder is described.
    fn root(&self) -> Extent;

    /// Calls `each` for every name in a folder, except for the folder itself and its parent.
    fn list(
        &self,
        image: &Image<'_>,
        folder: Extent,
        each: impl FnMut(String, FoundIsoName) -> Result<()>,
    ) -> Result<()>;
}

#[derive(Clone, Debug)]
pub(super) enum IsoNode {
    File(Extent),
    /// Its index.
    Folder(usize),
    Link(String),
}

#[derive(Debug)]
pub(super) struct Folder {
    pub parent: Option<usize>,
    pub children: HashMap<String, IsoNode>,
}

/// All folders of a file system. Each index in them is valid.
pub(super) fn folders(image: &Image<'_>, system: &impl FileSystem) -> Result<Vec<Folder>> {
    let mut walk = Walk::default();
    walk.add_folder(None, "", system.root())?;
    while let Some((index, path, extent)) = walk.waiting.pop() {
        system.list(image, extent, |name, found| {
            let path = format!("{path}/{name}");
            check_name(&name, &path)?;
            walk.count(&path, &found)?;
            // Of two equal names the first one counts.
            if !walk.folders[index].children.contains_key(&name) {
                let node = walk.node(image, index, &path, found)?;
                walk.folders[index].children.insert(name, node);
            }
            Ok(())
        })?;
    }
    Ok(walk.folders)
}

#[derive(Default)]
struct Walk {
    folders: Vec<Folder>,
    /// The index, path and place of each folder that is not read yet.
    waiting: Vec<(usize, String, Extent)>,
    /// The offsets of all folders.
    seen: BTreeSet<u64>,
    entries: usize,
    text: usize,
}

impl Walk {
    fn node(
        &mut self,
        image: &Image<'_>,
        parent: usize,
        path: &str,
        found: FoundIsoName,
    ) -> Result<IsoNode> {
        match found {
            FoundIsoName::File(extent) => image.check(extent).map(|()| IsoNode::File(extent)),
            FoundIsoName::Folder(extent) => self.add_folder(Some(parent), path, extent),
            FoundIsoName::Link(target) => Ok(IsoNode::Link(target)),
            FoundIsoName::Unsupported(how) => {
                Err(IsoError::Unsupported(format!("its file `{path}` is {how}")))
            }
        }
    }

    fn add_folder(&mut self, parent: Option<usize>, path: &str, extent: Extent) -> Result<IsoNode> {
        if !self.seen.insert(extent.offset) {
            return Err(damaged(format!(
                "folder `{path}` is in two places, or inside itself"
            )));
        }
        at_most(path.matches('/').count(), DEPTH_MAX, "levels of folders")?;
        let (index, children) = (self.folders.len(), HashMap::default());
        self.folders.push(Folder { parent, children });
        self.waiting.push((index, path.to_owned(), extent));
        Ok(IsoNode::Folder(index))
    }

    fn count(&mut self, path: &str, found: &FoundIsoName) -> Result<()> {
        let target = match found {
            FoundIsoName::Link(target) => target.len(),
            FoundIsoName::File(_) | FoundIsoName::Folder(_) | FoundIsoName::Unsupported(_) => 0,
        };
        self.entries += 1;
        self.text += path.len() + target;
        at_most(path.len().max(target), PATH_MAX, "bytes in a path")?;
        at_most(self.entries, ENTRIES_MAX, "files and folders")?;
        at_most(self.text, TEXT_MAX, "bytes in all paths")
    }
}

fn at_most(count: usize, most: usize, what: &str) -> Result<()> {
    match count <= most {
        true => Ok(()),
        false => Err(IsoError::Limit(format!("it has more than {most} {what}"))),
    }
}

fn check_name(name: &str, path: &str) -> Result<()> {
    match matches!(name, "" | "." | "..")
        || name.contains(|c: char| c == '/' || c.is_ascii_control())
    {
        true => Err(damaged(format!(
            "{path:?} has a name that no file may have"
        ))),
        false => Ok(()),
    }
}
