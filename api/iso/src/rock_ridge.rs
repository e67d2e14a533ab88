//! What Rock Ridge (IEEE P1282) adds to a record of ISO 9660: long names, symbolic links and deep folders.

use super::error::{Result, damaged};
use super::image::{Extent, Image, RecordFields as _, SECTOR, text};

/// The areas over which the fields of one record may be spread. An area can name itself as the next one.
const AREAS_MAX: usize = 64;

// Flags of a component of a link (§4.1.3.1).
const CONTINUES: u8 = 1;
const CURRENT: u8 = 2;
const PARENT: u8 = 4;

/// The fields of one record.
#[derive(Default)]
pub(super) struct RockRidge {
    name: Vec<u8>,
    /// The target of a link, with a slash after each component.
    link: Vec<u8>,
    /// The sector of a folder that belongs here, but was too deep for ISO 9660.
    pub moved_to: Option<u64>,
    /// Whether this is such a folder in the place to which it was moved.
    pub is_moved_here: bool,
    pub is_compressed: bool,
}

impl RockRidge {
    /// Reads the system use area of a record, and the areas in which it continues.
    pub fn read(image: &Image<'_>, area: &[u8]) -> Result<Self> {
        let mut fields = Self::default();
        let mut next = fields.add_area(area)?;
        for _ in 0..AREAS_MAX {
            match next {
                Some(area) => next = fields.add_area(&image.read(&[area])?)?,
                None => return Ok(fields),
            }
        }
        Err(damaged("the Rock Ridge fields of a file do not end"))
    }

    pub fn name(&self) -> Option<String> {
        (!self.name.is_empty()).then(|| text(&self.name))
    }

    pub fn link(&self) -> Option<String> {
        match self.link.as_slice() {
            [] => None,
            [target @ .., b'/'] if !target.is_empty() => Some(text(target)),
            target => Some(text(target)),
        }
    }

    /// Returns the area in which the fields continue.
    fn add_area(&mut self, mut area: &[u8]) -> Result<Option<Extent>> {
        let mut next = None;
        while let [_, _, length @ 4..=255, _, ..] = area {
            let field = area.field(0, usize::from(*length))?;
            let after_flags = field.get(5..).unwrap_or_default();
            match field.field(0, 2)? {
                b"NM" => self.name.extend(after_flags),
                b"SL" => self.add_components(after_flags)?,
                b"CL" => self.moved_to = Some(field.number(4, 4)?),
                b"RE" => self.is_moved_here = true,
                b"ZF" | b"Z2" => self.is_compressed = true,
                b"CE" => {
                    next = Some(Extent {
                        offset: field.number(4, 4)? * SECTOR + field.number(12, 4)?,
                        size: field.number(20, 4)?.min(SECTOR),
                    });
                }
                b"ST" => break,
                _ => {}
            }
            area = &area[field.len()..];
        }
        Ok(next)
    }

    /// The root is a component without a name, so an absolute target begins with a slash.
    fn add_components(&mut self, mut components: &[u8]) -> Result<()> {
        while let [flags, length, rest @ ..] = components {
            let name = rest.field(0, usize::from(*length))?;
            self.link.extend_from_slice(match flags & !CONTINUES {
                CURRENT => b".",
                PARENT => b"..",
                _ => name,
            });
            if flags & CONTINUES == 0 {
                self.link.push(b'/');
            }
            components = &rest[name.len()..];
        }
        Ok(())
    }
}
