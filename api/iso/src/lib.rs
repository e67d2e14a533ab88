//! Reads which files an ISO has, and where their bytes are.
//!
//! Each file is one range of the image, so it can be served without unpacking anything. Names come from Rock Ridge,
//! else from UDF, else from Joliet, else from plain ISO 9660. All functions here block.

mod error;
mod image;
mod iso9660;
mod rock_ridge;
mod table;
mod udf;
mod walk;

use std::fs::File;
use std::io::{Seek as _, SeekFrom};
use std::ops::Deref;
use std::path::Path;

pub use error::IsoError;
pub use image::{Extent, ReadAt};
pub use table::{IsoEntry, Table};

/// The largest file that is read into memory.
const SMALL_FILE_MAX: u64 = 16 << 20;

/// An ISO on this host's disk, with its [`Table`].
#[derive(Debug)]
pub struct Iso {
    file: File,
    table: Table,
}

impl Iso {
    /// Opens an ISO and reads its table.
    pub fn open(path: &Path) -> Result<Self, IsoError> {
        let mut file = File::open(path)?;
        // The metadata of a drive have no length.
        let size = file.seek(SeekFrom::End(0))?;
        let table = Table::of(&file, size)?;
        Ok(Self { file, table })
    }

    /// The bytes of a small file. None if there is no such file.
    pub fn read(&self, path: &str) -> Result<Option<Vec<u8>>, IsoError> {
        let Some(IsoEntry::File(Extent { offset, size })) = self.find(path) else {
            return Ok(None);
        };
        if size > SMALL_FILE_MAX {
            let limit = format!("`{path}` has more than {SMALL_FILE_MAX} bytes");
            return Err(IsoError::Limit(limit));
        }
        let mut bytes = vec![0; size as usize];
        self.file.fill(&mut bytes, offset)?;
        Ok(Some(bytes))
    }
}

impl Deref for Iso {
    type Target = Table;

    fn deref(&self) -> &Table {
        &self.table
    }
}
