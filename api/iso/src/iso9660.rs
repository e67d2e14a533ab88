//! The volume descriptors and folder records of ISO 9660 (ECMA-119), and the names of Joliet.

use super::error::{IsoError, Result, damaged};
use super::image::{Extent, Image, RecordFields as _, SECTOR, text, utf16};
use super::rock_ridge::RockRidge;
use super::walk::{FileSystem, FoundIsoName};

/// The sectors in which volume descriptors are looked for.
const DESCRIPTORS: std::ops::Range<u64> = 16..80;

// Types of descriptors (§8.1.1).
const PRIMARY: u64 = 1;
const SUPPLEMENTARY: u64 = 2;

// Flags of a record (§9.1.6).
const FOLDER: u64 = 2;
const ASSOCIATED: u64 = 4;
const MORE_EXTENTS: u64 = 128;

/// Where names are taken from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IsoNameSource {
    /// Its fields begin `skip` bytes into the system use area of each record.
    RockRidge {
        skip: usize,
    },
    Joliet,
    Plain,
}

/// The tree of an image that has the best names.
pub(super) struct Volume {
    pub name: String,
    pub publisher: String,
    root: Extent,
    names: IsoNameSource,
}

impl Volume {
    /// None if the image has no ISO 9660.
    pub fn find(image: &Image<'_>) -> Result<Option<Self>> {
        let (mut primary, mut joliet) = (None, None);
        for number in DESCRIPTORS.take_while(|number| *number < image.sectors()) {
            let sector = image.sector(number)?;
            if sector.field(1, 5)? != b"CD001" {
                break;
            }
            match (sector.number(0, 1)?, sector.field(88, 3)?) {
                (PRIMARY, _) => primary = primary.or(Some(sector)),
                (SUPPLEMENTARY, b"%/@" | b"%/C" | b"%/E") => joliet = joliet.or(Some(sector)),
                _ => {}
            }
        }
        primary
            .map(|primary| Self::new(image, &primary, joliet.as_deref()))
            .transpose()
    }

    /// §8.4.
    fn new(image: &Image<'_>, primary: &[u8], joliet: Option<&[u8]>) -> Result<Self> {
        let block = primary.number(128, 2)?;
        if block != SECTOR {
            return Err(IsoError::Unsupported(format!(
                "it has blocks of {block} bytes"
            )));
        }
        let size = primary.number(80, 4)? * SECTOR;
        image.check(Extent { offset: 0, size })?;
        let root_of = |descriptor: &[u8]| Iso9660Record::read(descriptor, 156).map(|it| it.extent);
        let root = root_of(primary)?;
        let first = image.sector(root.offset / SECTOR)?;
        let (root, names) = match (Iso9660Record::read(&first, 0)?.system_use, joliet) {
            ([b'S', b'P', _, _, 0xbe, 0xef, skip, ..], _) => (
                root,
                IsoNameSource::RockRidge {
                    skip: usize::from(*skip),
                },
            ),
            (_, Some(joliet)) => (root_of(joliet)?, IsoNameSource::Joliet),
            (_, None) => (root, IsoNameSource::Plain),
        };
        Ok(Self {
            name: text(primary.field(40, 32)?),
            publisher: text(primary.field(318, 128)?),
            root,
            names,
        })
    }

    pub fn has_rock_ridge(&self) -> bool {
        matches!(self.names, IsoNameSource::RockRidge { .. })
    }

    /// What the records of one name say: a large file has several. None if it is to be left out.
    fn entry(
        &self,
        image: &Image<'_>,
        records: &[Iso9660Record<'_>],
    ) -> Result<Option<(String, FoundIsoName)>> {
        let Some(first) = records.first().filter(|it| it.is_listed()) else {
            return Ok(None);
        };
        let ends = records
            .last()
            .is_some_and(|it| it.flags & MORE_EXTENTS == 0);
        if !ends || records.iter().any(|it| it.name != first.name) {
            return Err(damaged("the last part of a large file is missing"));
        }
        let unix = match self.names {
            IsoNameSource::RockRidge { skip } => {
                RockRidge::read(image, first.system_use.get(skip..).unwrap_or_default())?
            }
            IsoNameSource::Joliet | IsoNameSource::Plain => RockRidge::default(),
        };
        let found = if unix.is_moved_here {
            return Ok(None);
        } else if let Some(sector) = unix.moved_to {
            FoundIsoName::Folder(Iso9660Record::read(&image.sector(sector)?, 0)?.extent)
        } else if first.flags & FOLDER != 0 {
            FoundIsoName::Folder(first.extent)
        } else if let Some(target) = unix.link() {
            FoundIsoName::Link(target)
        } else if unix.is_compressed {
            FoundIsoName::Unsupported("compressed (zisofs)")
        } else if records.iter().any(|it| it.is_interleaved) {
            FoundIsoName::Unsupported("interleaved")
        } else {
            FoundIsoName::file(&records.iter().map(|it| it.extent).collect::<Vec<_>>())
        };
        Ok(Some((
            unix.name().unwrap_or_else(|| self.own_name(first)),
            found,
        )))
    }

    /// The name in the record itself, without the version and an empty extension (§7.5.1).
    fn own_name(&self, record: &Iso9660Record<'_>) -> String {
        let name = match self.names {
            IsoNameSource::Joliet => utf16(record.name),
            IsoNameSource::RockRidge { .. } | IsoNameSource::Plain => text(record.name),
        };
        let name = name.strip_suffix(";1").unwrap_or(&name);
        name.strip_suffix('.').unwrap_or(name).to_owned()
    }
}

impl FileSystem for Volume {
    fn root(&self) -> Extent {
        self.root
    }

    fn list(
        &self,
        image: &Image<'_>,
        folder: Extent,
        mut each: impl FnMut(String, FoundIsoName) -> Result<()>,
    ) -> Result<()> {
        let bytes = image.read(&[folder])?;
        for records in records(&bytes)?.split_inclusive(|it| it.flags & MORE_EXTENTS == 0) {
            if let Some((name, found)) = self.entry(image, records)? {
                each(name, found)?;
            }
        }
        Ok(())
    }
}

/// The records of a folder. None of them crosses the end of a sector (§6.8.1.1).
fn records(folder: &[u8]) -> Result<Vec<Iso9660Record<'_>>> {
    let mut records = Vec::new();
    for sector in folder.chunks(SECTOR as usize) {
        let mut at = 0;
        while let Some(length @ 1..) = sector.get(at) {
            records.push(Iso9660Record::read(sector, at)?);
            at += usize::from(*length);
        }
    }
    match records.is_empty() {
        true => Err(damaged("a folder is blank")),
        false => Ok(records),
    }
}

/// §9.1.
struct Iso9660Record<'a> {
    extent: Extent,
    flags: u64,
    is_interleaved: bool,
    name: &'a [u8],
    system_use: &'a [u8],
}

impl<'a> Iso9660Record<'a> {
    fn read(sector: &'a [u8], at: usize) -> Result<Self> {
        let record = sector.field(at, sector.length(at, 1)?)?;
        let name = record.field(33, record.length(32, 1)?)?;
        let attributes = record.number(1, 1)?;
        Ok(Self {
            extent: Extent {
                offset: (record.number(2, 4)? + attributes) * SECTOR,
                size: record.number(10, 4)?,
            },
            flags: record.number(25, 1)?,
            is_interleaved: record.number(26, 2)? != 0,
            name,
            system_use: record
                .get((33 + name.len()).next_multiple_of(2)..)
                .unwrap_or_default(),
        })
    }

    /// False for the folder itself, its parent, and the resource fork of a file.
    fn is_listed(&self) -> bool {
        !matches!(self.name, [0 | 1]) && self.flags & ASSOCIATED == 0
    }
}
