//! UDF up to version 2.01 (ECMA-167), with one partition. Symbolic links and devices are left out.

use super::error::{IsoError, Result, damaged};
use super::image::{Extent, Image, RecordFields as _, SECTOR, latin1, utf16};
use super::walk::{FileSystem, FoundIsoName};

/// One of these sectors says that the image has UDF.
const SIGNS: std::ops::Range<u64> = 16..32;
/// The first anchor, and the distance between the two at the end (3/8.4.2.1).
const ANCHOR_SECTOR: u64 = 256;
/// The volume descriptors that are read.
const DESCRIPTORS_MAX: u64 = 64;
/// The lists over which the addresses of one file may be spread. A list can name itself as the next one.
const LISTS_MAX: usize = 64;

// Tags (3/7.2.1, 4/7.2.1).
const ANCHOR: u64 = 2;
const PARTITION: u64 = 5;
const LOGICAL_VOLUME: u64 = 6;
const TERMINATOR: u64 = 8;
const FILE_SET: u64 = 256;
const IDENTIFIER: u64 = 257;
const FILE_ENTRY: u64 = 261;
const EXTENDED_FILE_ENTRY: u64 = 266;

// Flags of an identifier (4/14.4.3).
const DELETED: u64 = 4;
const PARENT: u64 = 8;

// Types of files (4/14.6.6).
const FOLDER: u64 = 4;
const FILE: u64 = 5;

// How a file entry says where the bytes are (4/14.6.8).
const SHORT_ADDRESSES: u64 = 0;
const LONG_ADDRESSES: u64 = 1;
const EMBEDDED: u64 = 3;

// Types of addresses (4/14.14.1.1).
const RECORDED: u64 = 0;
const NEXT_LIST: u64 = 3;

/// The UDF of an image.
pub(super) struct Udf {
    pub name: String,
    /// The sector from which blocks are counted.
    start: u64,
    /// The block with the file entry of the top folder.
    root: u64,
}

impl Udf {
    /// None if the image has no UDF.
    pub fn find(image: &Image<'_>) -> Result<Option<Self>> {
        for number in SIGNS.take_while(|number| *number < image.sectors()) {
            if matches!(image.sector(number)?.field(0, 6)?, b"\0NSR02" | b"\0NSR03") {
                return Self::new(image).map(Some);
            }
        }
        Ok(None)
    }

    /// 3/10.5, 3/10.6 and 4/14.1.
    fn new(image: &Image<'_>) -> Result<Self> {
        let descriptors = descriptors(image)?;
        let tagged = |wanted| descriptors.iter().filter(move |it| tag(it) == wanted);
        let volume = tagged(LOGICAL_VOLUME)
            .next()
            .ok_or_else(|| missing("logical volume"))?;
        let (maps, map_type) = (volume.number(268, 4)?, volume.number(440, 1)?);
        if (maps, map_type) != (1, 1) {
            let what =
                "it has UDF with a metadata partition (version 2.50) or with several partitions";
            return Err(IsoError::Unsupported(what.to_owned()));
        }
        let partition = tagged(PARTITION).find(|it| it.get(22..24) == volume.get(444..446));
        let start = partition
            .ok_or_else(|| missing("partition"))?
            .number(188, 4)?;
        let file_set = image.sector(start + volume.number(252, 4)?)?;
        if tag(&file_set) != FILE_SET {
            return Err(missing("file set"));
        }
        Ok(Self {
            name: name(volume.field(84, volume.length(211, 1)?)?),
            start,
            root: file_set.number(404, 4)?,
        })
    }

    fn block(&self, number: u64) -> Extent {
        let offset = (self.start + number) * SECTOR;
        Extent {
            offset,
            size: SECTOR,
        }
    }

    /// The type of the file whose entry is in this block, and the ranges with its bytes. There are none if it has
    /// holes (4/14.9, 4/14.17).
    fn file(&self, image: &Image<'_>, block: Extent) -> Result<(u64, Option<Vec<Extent>>)> {
        let entry = image.read(&[block])?;
        let lengths = match tag(&entry) {
            FILE_ENTRY => 168,
            EXTENDED_FILE_ENTRY => 208,
            _ => return Err(missing("file entry")),
        };
        let at = entry.length(lengths, 4)?.saturating_add(lengths + 8);
        let list = entry.field(at, entry.length(lengths + 4, 4)?)?;
        let size = entry.number(56, 8)?;
        let extents = match entry.number(34, 1)? & 7 {
            SHORT_ADDRESSES => self.extents(image, list, 8, size)?,
            LONG_ADDRESSES => self.extents(image, list, 16, size)?,
            EMBEDDED if size <= list.len() as u64 => {
                let offset = block.offset + at as u64;
                Some(vec![Extent { offset, size }])
            }
            _ => return Err(missing("address")),
        };
        Ok((entry.number(27, 1)?, extents))
    }

    /// The ranges with the first `left` bytes that a list of addresses names. Each address has `width` bytes.
    fn extents(
        &self,
        image: &Image<'_>,
        list: &[u8],
        width: usize,
        mut left: u64,
    ) -> Result<Option<Vec<Extent>>> {
        let (mut list, mut at, mut lists) = (list.to_vec(), 0, 1);
        let mut extents = Vec::new();
        while left > 0 {
            let (length, block) = (list.number(at, 4)?, self.block(list.number(at + 4, 4)?));
            match length >> 30 {
                RECORDED => {
                    let size = length.min(left);
                    extents.push(Extent { size, ..block });
                    (left, at) = (left - size, at + width);
                }
                NEXT_LIST if lists == LISTS_MAX => {
                    return Err(damaged("the UDF addresses of a file do not end"));
                }
                NEXT_LIST => {
                    let next = image.read(&[block])?;
                    list = next.field(24, next.length(20, 4)?)?.to_vec();
                    (at, lists) = (0, lists + 1);
                }
                _ => return Ok(None),
            }
        }
        Ok(Some(extents))
    }
}

impl FileSystem for Udf {
    fn root(&self) -> Extent {
        self.block(self.root)
    }

    /// 4/14.4.
    fn list(
        &self,
        image: &Image<'_>,
        folder: Extent,
        mut each: impl FnMut(String, FoundIsoName) -> Result<()>,
    ) -> Result<()> {
        let (_, extents) = self.file(image, folder)?;
        let bytes = image.read(&extents.ok_or_else(|| missing("folder"))?)?;
        let mut at = 0;
        while let Some(record @ [_, ..]) = bytes.get(at..) {
            if tag(record) != IDENTIFIER {
                return Err(missing("file identifier"));
            }
            let name_at = 38 + record.length(36, 2)?;
            let encoded = record.field(name_at, record.length(19, 1)?)?;
            at += (name_at + encoded.len()).next_multiple_of(4);
            if record.number(18, 1)? & (DELETED | PARENT) != 0 {
                continue;
            }
            let block = self.block(record.number(24, 4)?);
            let found = match self.file(image, block)? {
                (FOLDER, _) => FoundIsoName::Folder(block),
                (FILE, Some(extents)) => FoundIsoName::file(&extents),
                (FILE, None) => FoundIsoName::Unsupported("stored with holes"),
                _ => continue,
            };
            each(name(encoded), found)?;
        }
        Ok(())
    }
}

/// The volume descriptors that the first good anchor names (3/10.2).
fn descriptors(image: &Image<'_>) -> Result<Vec<Vec<u8>>> {
    let last = image.sectors().saturating_sub(1);
    for number in [ANCHOR_SECTOR, last, last.saturating_sub(ANCHOR_SECTOR)] {
        let anchor = image.sector(number)?;
        if tag(&anchor) == ANCHOR {
            let (count, first) = (anchor.number(16, 4)? / SECTOR, anchor.number(20, 4)?);
            let sectors = (first..first + count.min(DESCRIPTORS_MAX)).map(|it| image.sector(it));
            return sectors
                .take_while(|it| !it.as_ref().is_ok_and(|it| tag(it) == TERMINATOR))
                .collect();
        }
    }
    Err(missing("anchor"))
}

fn tag(descriptor: &[u8]) -> u64 {
    descriptor.number(0, 2).unwrap_or_default()
}

/// The first byte says how many bits a character has (UDF 2.01 §2.1.1).
fn name(encoded: &[u8]) -> String {
    match encoded {
        [16, name @ ..] => utf16(name),
        [_, name @ ..] => latin1(name),
        [] => String::new(),
    }
}

fn missing(what: &str) -> IsoError {
    damaged(format!("a UDF {what} is missing"))
}
