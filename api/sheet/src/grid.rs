//! Turns a file into rows of cells.

use std::io::{self, Cursor, Read as _};

use calamine::{DataRef, Reader as _, SheetVisible, Xlsx};

use crate::columns::score;
use crate::{Fault, ROWS_MAX};

/// The most columns that are read.
const COLUMNS_MAX: usize = 512;

/// The most cells, and the most bytes of a workbook when it is unpacked.
const CELLS_MAX: usize = 4_000_000;
const UNPACKED_MAX: u64 = 128 << 20;

const SEPARATORS: [u8; 4] = *b",;\t|";

/// How many rows at the top may be titles.
pub const TITLES_MAX: usize = 50;

/// A row that is not empty.
#[derive(Clone)]
pub struct Row {
    /// As a spreadsheet counts.
    pub number: usize,
    pub cells: Vec<Cell>,
}

#[derive(Clone, Default)]
pub struct Cell {
    pub text: String,
    pub form: Form,
}

/// How a workbook has stored a cell.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Form {
    #[default]
    Text,
    /// Zeros at its start are lost, and an E has become a power of ten.
    Number,
    /// A date, or the error of a formula. What was typed is lost.
    Lost,
}

pub fn read(bytes: &[u8], notes: &mut Vec<String>) -> Result<Vec<Row>, Fault> {
    match bytes {
        [b'P', b'K', 3, 4, ..] => workbook(bytes, notes),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => Err(Fault::of_file(
            "this is an old or an encrypted workbook; save it as xlsx without a password, or as CSV",
        )),
        _ => separated(&text(bytes, notes)?),
    }
}

fn text(bytes: &[u8], notes: &mut Vec<String>) -> Result<String, Fault> {
    match muster_input::read::text(bytes) {
        Ok(text) => Ok(text.into_owned()),
        Err(fault)
            if fault.problem.contains("Windows-1252")
                || fault.problem.contains("middle of a character") =>
        {
            notes.push("the file is not UTF-8, and was read as Windows-1252".to_owned());
            Ok(encoding_rs::WINDOWS_1252.decode(bytes).0.into_owned())
        }
        Err(fault) => Err(Fault::at(fault.line, fault.problem)),
    }
}

/// The separator is the one with which some row has the most known headers.
fn separated(text: &str) -> Result<Vec<Row>, Fault> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let known = |separator: &u8| {
        let top = records(&text, *separator).take(TITLES_MAX);
        top.map(|row| (score(&row), row.cells.len())).max()
    };
    let separator = SEPARATORS
        .into_iter()
        .rev()
        .max_by_key(known)
        .unwrap_or(b',');
    let rows = Vec::from_iter(records(&text, separator).take(ROWS_MAX + 1));
    check_size(rows.len(), 0)?;
    // A quote that is never closed takes all further rows into one cell.
    let swallows = |cell: &Cell| {
        cell.text
            .lines()
            .skip(1)
            .any(|it| it.contains(char::from(separator)))
    };
    match rows
        .last()
        .filter(|it| it.cells.last().is_some_and(swallows) && text.matches('"').count() % 2 == 1)
    {
        Some(row) => Err(Fault::at(
            row.number,
            "a quote is not closed; write a quote in a cell twice",
        )),
        None => Ok(rows),
    }
}

fn records(text: &str, separator: u8) -> impl Iterator<Item = Row> {
    let mut reader = csv::ReaderBuilder::new();
    let reader = reader
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .from_reader(text.as_bytes());
    let rows = reader.into_records().map_while(Result::ok).map(|record| {
        // The position of a record is before the empty lines above it.
        let (line, byte) = record
            .position()
            .map_or((1, 0), |it| (it.line() as usize, it.byte() as usize));
        let empty = text
            .bytes()
            .skip(byte)
            .take_while(|it| *it == b'\n')
            .count();
        let cells = record.iter().take(COLUMNS_MAX).map(|text| Cell {
            text: unguarded(text),
            form: Form::Text,
        });
        Row {
            number: line + empty,
            cells: cells.collect(),
        }
    });
    rows.filter(|row| row.cells.iter().any(|it| !it.text.trim().is_empty()))
}

/// A cell without what keeps a spreadsheet from taking it for a number or a formula.
fn unguarded(text: &str) -> String {
    let formula = text.strip_prefix("=\"").and_then(|it| it.strip_suffix('"'));
    formula.unwrap_or(text).to_owned()
}

fn check_size(rows: usize, cells: usize) -> Result<(), Fault> {
    match rows > ROWS_MAX || cells > CELLS_MAX {
        true => Err(Fault::of_file(format!(
            "a sheet can have at most {ROWS_MAX} rows and {CELLS_MAX} cells; split it"
        ))),
        false => Ok(()),
    }
}

/// The rows of the first visible worksheet that has a header.
fn workbook(bytes: &[u8], notes: &mut Vec<String>) -> Result<Vec<Row>, Fault> {
    check_unpacked(bytes)?;
    let mut book = Xlsx::new(Cursor::new(bytes)).map_err(|_| not_xlsx())?;
    let visible = book
        .sheets_metadata()
        .iter()
        .filter(|it| it.visible == SheetVisible::Visible);
    let names = Vec::from_iter(visible.map(|it| it.name.clone()));
    let mut best: Option<(usize, &String, Vec<Row>)> = None;
    for name in &names {
        let rows = worksheet(&mut book, name)?;
        let known = rows.iter().take(TITLES_MAX).map(score).max().unwrap_or(0);
        if best.as_ref().is_none_or(|(most, ..)| known > *most) {
            best = Some((known, name, rows));
        }
    }
    let (_, name, rows) = best.ok_or_else(not_xlsx)?;
    if names.len() > 1 {
        notes.push(format!(
            "of the {} worksheets, only `{}` was read",
            names.len(),
            name.escape_debug()
        ));
    }
    Ok(rows)
}

fn not_xlsx() -> Fault {
    Fault::of_file("this is not a workbook that can be read; save it as xlsx or as CSV")
}

/// A small archive can unpack to gigabytes, whatever sizes it names.
fn check_unpacked(bytes: &[u8]) -> Result<(), Fault> {
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(|_| not_xlsx())?;
    let mut left = UNPACKED_MAX;
    for index in 0..archive.len() {
        let file = archive.by_index(index).map_err(|_| not_xlsx())?;
        left -= io::copy(&mut file.take(left), &mut io::sink()).map_err(|_| not_xlsx())?;
    }
    match left {
        0 => Err(Fault::of_file(
            "the workbook is too large; save the list of machines as CSV",
        )),
        _ => Ok(()),
    }
}

/// Reads cell by cell. A whole range would take memory for all empty cells before the last one.
fn worksheet(book: &mut Xlsx<Cursor<&[u8]>>, name: &str) -> Result<Vec<Row>, Fault> {
    let Ok(mut reader) = book.worksheet_cells_reader(name) else {
        // It is a chart.
        return Ok(Vec::new());
    };
    let (mut rows, mut cells, mut octets) = (Vec::<Row>::new(), 0, 0);
    while let Some(found) = reader.next_cell().map_err(|_| not_xlsx())? {
        let (text, form) = match found.get_value() {
            DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
                (text.clone(), Form::Text)
            }
            DataRef::SharedString(text) => ((*text).to_owned(), Form::Text),
            DataRef::Int(number) => (number.to_string(), Form::Number),
            DataRef::Float(number) => (number.to_string(), Form::Number),
            DataRef::Bool(is) => (is.to_string(), Form::Text),
            DataRef::DateTime(_) => ("a date or a time".to_owned(), Form::Lost),
            DataRef::Error(error) => (error.to_string(), Form::Lost),
            DataRef::Empty => continue,
        };
        let (number, column) = (
            found.get_position().0 as usize + 1,
            found.get_position().1 as usize,
        );
        if text.trim().is_empty() || column >= COLUMNS_MAX {
            continue;
        }
        if rows.last().is_none_or(|it| it.number != number) {
            rows.push(Row {
                number,
                cells: Vec::new(),
            });
        }
        // Many cells can share one long text.
        octets += text.len();
        if let Some(row) = rows.last_mut().filter(|it| it.cells.len() <= column) {
            cells += column + 1 - row.cells.len();
            row.cells.resize(column, Cell::default());
            row.cells.push(Cell { text, form });
        }
        check_size(rows.len(), cells.max(octets / 32))?;
    }
    Ok(rows)
}
