//! Bounds what a workbook may cost, before the library reads it.
//!
//! The library believes the numbers in a file, and keeps all shared texts and styles. A failed allocation ends the
//! whole process. So every part of the archive is first read here, with the XML parser that it uses, and nothing is kept.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Cursor, Read, Seek, SeekFrom};

use quick_xml::events::{BytesStart, Event};

use crate::SheetFault;

/// The most bytes of a workbook when it is unpacked. A small archive can unpack to gigabytes, whatever sizes it names.
const UNPACKED_MAX: u64 = 128 << 20;

/// The most shared texts: twenty different ones in each row of the largest sheet.
const TEXTS_MAX: usize = 2_000_000;

/// The most styles, fonts, fills, borders and number formats. Excel stops at 65,490 styles of each of two kinds.
const STYLES_MAX: usize = 200_000;

/// The most worksheets.
const SHEETS_MAX: usize = 1000;

/// The most links, named ranges and merged cells.
const REFERENCES_MAX: usize = 1_000_000;

/// The most bytes that the library may copy. Each style gets its font's name and its format, and each worksheet its path.
const COPIED_MAX: usize = 64 << 20;

/// How deeply elements may be nested. The parser remembers each open one.
const DEPTH_MAX: usize = 10_000;

/// How often the same bytes may be read. A worksheet is read twice, but many can name the same part.
const READS_MAX: usize = 10;

pub fn not_xlsx() -> SheetFault {
    SheetFault::of_file("this is not a workbook that can be read; save it as xlsx or as CSV")
}

fn too_large(what: &str) -> SheetFault {
    SheetFault::of_file(format!(
        "the workbook is too large: it has {what}; save the list of machines as CSV"
    ))
}

/// A workbook that the library can read within the bounds.
pub struct Bounded<'a> {
    file: Cursor<&'a [u8]>,
    /// How many reads have begun at each position.
    reads: BTreeMap<u64, usize>,
}

impl<'a> Bounded<'a> {
    pub fn check(bytes: &'a [u8]) -> Result<Self, SheetFault> {
        let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(|_| not_xlsx())?;
        let mut counts = Counts::default();
        let mut packed_left = bytes.len() as u64;
        let mut unpacked_left = UNPACKED_MAX;
        for index in 0..archive.len() {
            let part = archive.by_index(index).map_err(|_| not_xlsx())?;
            // Parts that are longer than their file overlap.
            packed_left = packed_left
                .checked_sub(part.compressed_size())
                .ok_or_else(not_xlsx)?;
            let mut part = part.take(unpacked_left);
            counts.add_part(&mut part)?;
            io::copy(&mut part, &mut io::sink()).map_err(|_| not_xlsx())?;
            unpacked_left = part.limit();
            if unpacked_left == 0 {
                let limit = UNPACKED_MAX >> 20;
                return Err(too_large(&format!("{limit} MiB or more when unpacked")));
            }
        }
        Ok(Self {
            file: Cursor::new(bytes),
            reads: BTreeMap::new(),
        })
    }
}

impl Read for Bounded<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let position = self.file.position();
        let length = self.file.read(buffer)?;
        let reads = self.reads.entry(position).or_default();
        *reads += usize::from(length > 0);
        match *reads > READS_MAX {
            true => Err(io::Error::other("a part is read again and again")),
            false => Ok(length),
        }
    }
}

impl Seek for Bounded<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

/// What the library would keep. The names of parts do not count here, because the file chooses them.
#[derive(Default)]
struct Counts {
    texts: usize,
    announced_texts: usize,
    styles: usize,
    longest_style: usize,
    sheets: usize,
    references: usize,
    longest_path: usize,
}

impl Counts {
    /// Counts up to the first error, at which the library stops too. A picture has one at its start.
    fn add_part(&mut self, part: impl Read) -> Result<(), SheetFault> {
        let mut xml = quick_xml::Reader::from_reader(BufReader::new(part));
        // As the library has it.
        xml.config_mut().check_end_names = false;
        xml.config_mut().expand_empty_elements = true;
        let mut buffer = Vec::new();
        let mut depth = 0_usize;
        loop {
            buffer.clear();
            match xml.read_event_into(&mut buffer) {
                Ok(Event::Start(_)) if depth == DEPTH_MAX => return Err(not_xlsx()),
                Ok(Event::Start(tag)) => {
                    depth += 1;
                    self.add(&tag)?;
                }
                // The library's version of the parser may end the comment there, and read what was not counted.
                Ok(Event::Comment(text)) if text.contains("->") => return Err(not_xlsx()),
                Ok(Event::End(_)) => depth = depth.saturating_sub(1),
                Ok(Event::Eof) | Err(_) => return Ok(()),
                Ok(_) => {}
            }
        }
    }

    fn add(&mut self, tag: &BytesStart<'_>) -> Result<(), SheetFault> {
        let local_name = tag.local_name();
        let name: &str = local_name.as_ref();
        match name {
            "sst" => self.announced_texts = announced(tag),
            "si" => self.texts += 1,
            "xf" | "font" | "fill" | "border" => self.styles += 1,
            "name" => self.longest_style = self.longest_style.max(tag.len()),
            "numFmt" => {
                self.styles += 1;
                self.longest_style = self.longest_style.max(tag.len());
            }
            "sheet" => self.sheets += 1,
            "definedName" | "mergeCell" => self.references += 1,
            "Relationship" => {
                self.references += 1;
                self.longest_path = self.longest_path.max(tag.len());
            }
            _ => return Ok(()),
        }
        self.check()
    }

    fn check(&self) -> Result<(), SheetFault> {
        let texts = self.texts.max(self.announced_texts);
        let copied = self.styles * self.longest_style + self.sheets * self.longest_path;
        let limits = [
            (texts, TEXTS_MAX, "different texts, or says so"),
            (self.styles, STYLES_MAX, "styles"),
            (self.sheets, SHEETS_MAX, "worksheets"),
            (self.references, REFERENCES_MAX, "links and ranges"),
            (copied, COPIED_MAX, "bytes of formats and paths"),
        ];
        match limits.iter().find(|(count, limit, _)| count > limit) {
            Some((_, limit, what)) => Err(too_large(&format!("more than {limit} {what}"))),
            None => Ok(()),
        }
    }
}

/// For how many texts the library reserves memory. It reads attributes more freely than XML allows, so every number
/// after the name counts.
fn announced(tag: &str) -> usize {
    let numbers = tag.split("uniqueCount").skip(1).filter_map(|rest| {
        rest.split(|c: char| !c.is_ascii_digit())
            .find(|digits| !digits.is_empty())
    });
    let counts = numbers.map(|digits| digits.parse().unwrap_or(usize::MAX));
    counts.max().unwrap_or(0)
}
