//! The files of an image by their paths.

use foldhash::HashMap;

use super::error::{IsoError, Result};
use super::image::{Extent, Image, ReadAt};
use super::iso9660::Volume;
use super::udf::Udf;
use super::walk::{self, Folder, IsoNode, ROOT};

/// The symbolic links that are followed for one path. Links can form a circle.
const LINKS_MAX: usize = 16;

/// What is at a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsoEntry {
    /// A file, and where its bytes are.
    File(Extent),
    /// A folder.
    Folder,
}

/// The files of an image.
#[derive(Debug)]
pub struct Table {
    volume: String,
    publisher: String,
    folders: Vec<Folder>,
    /// For each folder, its children by their names in lower case. Empty if case matters.
    lower_case: Vec<HashMap<String, IsoNode>>,
}

impl Table {
    /// Reads the table of an image of `size` bytes.
    pub fn of(source: &dyn ReadAt, size: u64) -> Result<Self> {
        let image = &Image::new(source, size);
        let (iso, udf) = (Volume::find(image)?, Udf::find(image)?);
        let of_udf = udf
            .as_ref()
            .map(|udf| walk::folders(image, udf))
            .transpose()?;
        let is_unix = iso.as_ref().is_some_and(Volume::has_rock_ridge);
        let folders = match (&iso, of_udf) {
            (None, None) => return Err(IsoError::NotIso),
            (Some(iso), None) => walk::folders(image, iso)?,
            (Some(iso), Some(of_udf)) if is_unix => with_sizes(walk::folders(image, iso)?, &of_udf),
            (_, Some(of_udf)) => of_udf,
        };
        let (volume, publisher) = match iso {
            Some(iso) => (iso.name, iso.publisher),
            None => (udf.map(|udf| udf.name).unwrap_or_default(), String::new()),
        };
        let printable = |label: String| label.replace(char::is_control, " ").trim().to_owned();
        Ok(Self {
            volume: printable(volume),
            publisher: printable(publisher),
            lower_case: folders
                .iter()
                .filter(|_| !is_unix)
                .map(in_lower_case)
                .collect(),
            folders,
        })
    }

    /// The volume id.
    pub fn volume(&self) -> &str {
        &self.volume
    }

    /// The publisher. It is empty in many images.
    pub fn publisher(&self) -> &str {
        &self.publisher
    }

    /// What is at a path. Follows symbolic links that stay inside the image. Case matters only with Rock Ridge.
    pub fn find(&self, path: &str) -> Option<IsoEntry> {
        entry(self.resolve(ROOT, path, &mut 0)?)
    }

    /// What is in a folder, sorted by name. Links that lead nowhere are left out.
    pub fn list(&self, path: &str) -> Option<Vec<(&str, IsoEntry)>> {
        let IsoNode::Folder(folder) = self.resolve(ROOT, path, &mut 0)? else {
            return None;
        };
        let names = self.folders.get(folder)?.children.keys();
        let mut entries: Vec<_> = names
            .filter_map(|name| Some((name.as_str(), entry(self.resolve(folder, name, &mut 0)?)?)))
            .collect();
        entries.sort_unstable_by_key(|(name, _)| *name);
        Some(entries)
    }

    /// The file or folder at a path that begins in the folder `from`. Counts the `links` that it follows.
    fn resolve(&self, from: usize, path: &str, links: &mut usize) -> Option<IsoNode> {
        path.split('/')
            .try_fold(IsoNode::Folder(from), |node, name| {
                let IsoNode::Folder(folder) = node else {
                    return None;
                };
                match name {
                    "" | "." => Some(node),
                    ".." => self.folders.get(folder)?.parent.map(IsoNode::Folder),
                    _ => match self.child(folder, name)? {
                        IsoNode::Link(target) if target.starts_with('/') || *links == LINKS_MAX => {
                            None
                        }
                        IsoNode::Link(target) => {
                            *links += 1;
                            self.resolve(folder, target, links)
                        }
                        child => Some(child.clone()),
                    },
                }
            })
    }

    fn child(&self, folder: usize, name: &str) -> Option<&IsoNode> {
        let exact = self.folders.get(folder)?.children.get(name);
        exact.or_else(|| self.lower_case.get(folder)?.get(&name.to_lowercase()))
    }
}

fn entry(node: IsoNode) -> Option<IsoEntry> {
    match node {
        IsoNode::File(extent) => Some(IsoEntry::File(extent)),
        IsoNode::Folder(_) => Some(IsoEntry::Folder),
        IsoNode::Link(_) => None,
    }
}

fn in_lower_case(folder: &Folder) -> HashMap<String, IsoNode> {
    let mut children: Vec<_> = folder.children.iter().collect();
    // Of names that differ only in case, every node has to take the same.
    children.sort_unstable_by_key(|(name, _)| *name);
    let children = children.into_iter();
    children
        .map(|(name, node)| (name.to_lowercase(), node.clone()))
        .collect()
}

/// Takes the sizes of large files from UDF. `mkisofs -allow-limited-size` writes only their low 32 bits to ISO 9660.
/// Files are matched by their offsets, because long names differ between the two.
fn with_sizes(mut folders: Vec<Folder>, of_udf: &[Folder]) -> Vec<Folder> {
    let mut large = HashMap::default();
    for (name, node) in of_udf.iter().flat_map(|it| &it.children) {
        if let IsoNode::File(extent) = node
            && extent.size > u64::from(u32::MAX)
        {
            large.insert(extent.offset, (name, extent.size));
        }
    }
    for (name, node) in folders.iter_mut().flat_map(|it| &mut it.children) {
        // An empty file may have the offset of its neighbour.
        if let IsoNode::File(extent) = node
            && let Some((udf_name, size)) = large.get(&extent.offset)
            && (extent.size > 0 || name == *udf_name)
        {
            extent.size = *size;
        }
    }
    folders
}
