//! Turns a file into rows of cells.

use calamine::{DataRef, Dimensions, Reader as _, SheetVisible, Xlsx, XlsxError};

use crate::archive::{Bounded, not_xlsx};
use crate::columns::score;
use crate::{ROWS_MAX, SheetFault};

/// The most columns that are read.
pub const COLUMNS_MAX: usize = 512;

/// The most cells of a file. The empty ones before the last of a row count too.
const CELLS_MAX: usize = 4_000_000;

/// The most bytes of text in the cells of a workbook. Many cells can share one long text.
const TEXT_MAX: usize = 32 << 20;

const SEPARATORS: [u8; 4] = *b",;\t|";

/// How many rows at the top may be titles.
pub const TITLES_MAX: usize = 50;

/// A row that is not empty.
#[derive(Clone)]
pub struct GridRow {
    /// As a spreadsheet counts.
    pub number: usize,
    pub cells: Vec<Cell>,
    /// Whether only separators say in which column a cell is. If one is missing, the later cells move.
    pub is_separated: bool,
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
    /// A formula that no spreadsheet has computed.
    Formula,
}

pub fn read(bytes: &[u8], notes: &mut Vec<String>) -> Result<Vec<GridRow>, SheetFault> {
    match bytes {
        [b'P', b'K', 3, 4, ..] => workbook(bytes, notes),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => Err(SheetFault::of_file(
            "this is an old or an encrypted workbook; save it as xlsx without a password, or as CSV",
        )),
        _ => separated(&muster_input::read::text(bytes).map_err(no_text)?),
    }
}

fn no_text(fault: muster_input::read::InputFault) -> SheetFault {
    let advice = "in a spreadsheet, choose the format `CSV UTF-8` or xlsx";
    SheetFault::at(fault.line, format!("{}; {advice}", fault.problem))
}

/// The separator is the one with which some row has the most known headers.
fn separated(text: &str) -> Result<Vec<GridRow>, SheetFault> {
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
    let (mut rows, mut cells) = (Vec::new(), 0);
    for row in records(&text, separator) {
        cells += row.cells.len();
        rows.push(row);
        check_size(rows.len(), cells)?;
    }
    let is_open = text.matches('"').count() % 2 == 1;
    let swallows = |row: &&GridRow| {
        // A quote that is never closed takes the rest of the file.
        let is_last = is_open && rows.last().is_some_and(|it| it.number == row.number);
        let least = if is_last {
            1
        } else {
            row.cells.len().max(2) - 1
        };
        row.cells
            .iter()
            .any(|it| has_rows(&it.text, separator, least))
    };
    match rows.iter().find(swallows) {
        Some(row) => Err(SheetFault::at(
            row.number,
            "a quote is not closed, or a cell has lines that look like rows; write a quote in a cell twice, or save the \
             spreadsheet as xlsx",
        )),
        None => Ok(rows),
    }
}

/// Whether a cell has so many separators for each further line. A stray quote, such as a ditto mark, makes one cell of
/// all that comes before the next quote.
fn has_rows(text: &str, separator: u8, least: usize) -> bool {
    let lines = text.split('\n').skip(1);
    let all = lines.clone().count();
    // The last line is empty if the next quote begins a row.
    let lines = lines.filter(|it| !it.is_empty()).count().max(1);
    all > 0 && text.matches(char::from(separator)).count() >= lines * least
}

fn records(text: &str, separator: u8) -> impl Iterator<Item = GridRow> {
    let mut reader = csv::ReaderBuilder::new();
    let reader = reader
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .from_reader(text.as_bytes());
    let mut number = 0;
    let rows = reader
        .into_records()
        .map_while(Result::ok)
        .map(move |record| {
            // The position of a record is before the empty lines above it.
            let start = record.position().map_or(0, |it| it.byte() as usize);
            let empty = text.bytes().skip(start).take_while(|it| *it == b'\n');
            number += empty.count() + 1;
            let cells = record.iter().take(COLUMNS_MAX).map(|text| Cell {
                text: unguarded(text),
                form: Form::Text,
            });
            GridRow {
                number,
                cells: cells.collect(),
                is_separated: true,
            }
        });
    rows.filter(|row| row.cells.iter().any(|it| !it.text.trim().is_empty()))
}

/// A cell without what keeps a spreadsheet from taking it for a number or a formula.
fn unguarded(text: &str) -> String {
    let formula = text.strip_prefix("=\"").and_then(|it| it.strip_suffix('"'));
    // The reader leaves the quotes of a cell that begins with a space.
    let spaced = text
        .strip_prefix(' ')
        .and_then(|it| it.trim().strip_prefix('"')?.strip_suffix('"'));
    formula.or(spaced).unwrap_or(text).to_owned()
}

fn check_size(rows: usize, cells: usize) -> Result<(), SheetFault> {
    match rows > ROWS_MAX || cells > CELLS_MAX {
        true => Err(SheetFault::of_file(format!(
            "a spreadsheet can have at most {ROWS_MAX} rows and {CELLS_MAX} cells; split it"
        ))),
        false => Ok(()),
    }
}

/// What the worksheets of one workbook have cost so far.
#[derive(Default)]
struct Spent {
    cells: usize,
    text: usize,
}

impl Spent {
    fn add(&mut self, cells: usize, text: &str) -> Result<(), SheetFault> {
        self.cells += cells;
        self.text += text.len();
        if self.text > TEXT_MAX {
            return Err(SheetFault::of_file(format!(
                "the cells of a workbook can have at most {} MiB of text; split it",
                TEXT_MAX >> 20
            )));
        }
        check_size(0, self.cells)
    }
}

/// Spreadsheets forgive more than the library, and repair a file when they save it. The library's own message can quote a cell.
fn refused(error: XlsxError) -> SheetFault {
    let cause = match error {
        XlsxError::ColumnNumberOverflow | XlsxError::RowNumberOverflow => {
            "names cells beyond the last possible row or column"
        }
        XlsxError::Zip(_) => "is a damaged ZIP archive",
        _ => return not_xlsx(),
    };
    SheetFault::of_file(format!(
        "this workbook {cause}; open it in a spreadsheet, and save it as xlsx or as CSV"
    ))
}

/// The rows of the visible worksheet with the most known headers.
fn workbook(bytes: &[u8], notes: &mut Vec<String>) -> Result<Vec<GridRow>, SheetFault> {
    let mut book = Xlsx::new(Bounded::check(bytes)?).map_err(refused)?;
    let mut spent = Spent::default();
    let visible = book
        .sheets_metadata()
        .iter()
        .filter(|it| it.visible == SheetVisible::Visible);
    let names = Vec::from_iter(visible.map(|it| it.name.clone()));
    let mut best: Option<(usize, &String, Vec<GridRow>)> = None;
    for name in &names {
        let rows = worksheet(&mut book, name, &mut spent)?;
        let known = rows.iter().take(TITLES_MAX).map(score).max().unwrap_or(0);
        if best.as_ref().is_none_or(|(most, ..)| known > *most) {
            best = Some((known, name, rows));
        }
    }
    let (_, name, mut rows) = best.ok_or_else(not_xlsx)?;
    let merged = book.merge_cells_by_sheet_name(name).map_err(refused)?;
    fill_down(&mut rows, &merged, &mut spent)?;
    if names.len() > 1 {
        notes.push(format!(
            "of the {} worksheets, only `{}` was read; save each other one as CSV to import it",
            names.len(),
            name.escape_debug()
        ));
    }
    Ok(rows)
}

/// A cell that is merged over several rows has its value only in the first of them.
fn fill_down(
    rows: &mut [GridRow],
    merged: &[Dimensions],
    spent: &mut Spent,
) -> Result<(), SheetFault> {
    for Dimensions { start, end } in merged {
        let (top, bottom, column) = (start.0 as usize + 1, end.0 as usize + 1, start.1 as usize);
        let first = rows.partition_point(|it| it.number < top);
        let Some([above, below @ ..]) = rows.get_mut(first..) else {
            continue;
        };
        let Some(cell) = above.cells.get(column).filter(|_| above.number == top) else {
            continue;
        };
        for row in below.iter_mut().take_while(|it| it.number <= bottom) {
            let width = row.cells.len().max(column + 1);
            spent.add(width - row.cells.len() + 1, &cell.text)?;
            row.cells.resize(width, Cell::default());
            if let Some(place) = row.cells.get_mut(column) {
                place.clone_from(cell);
            }
        }
    }
    Ok(())
}

/// Reads cell by cell. A whole range would take memory for all empty cells before the last one.
fn worksheet(
    book: &mut Xlsx<Bounded<'_>>,
    name: &str,
    spent: &mut Spent,
) -> Result<Vec<GridRow>, SheetFault> {
    let mut reader = match book.worksheet_cells_reader(name) {
        Ok(reader) => reader,
        // It is a chart, or only a name.
        Err(XlsxError::NotAWorksheet(_) | XlsxError::WorksheetNotFound(_)) => return Ok(Vec::new()),
        Err(error) => return Err(refused(error)),
    };
    let mut rows = Vec::<GridRow>::new();
    while let Some(found) = reader.next_cell_with_formula_metadata().map_err(refused)? {
        let (text, form) = match &found.value {
            DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
                (text.clone(), Form::Text)
            }
            DataRef::SharedString(text) => ((*text).to_owned(), Form::Text),
            DataRef::Int(number) => (number.to_string(), Form::Number),
            DataRef::Float(number) => (number.to_string(), Form::Number),
            DataRef::Bool(is) => (is.to_string(), Form::Text),
            DataRef::DateTime(_) => ("a date or a time".to_owned(), Form::Lost),
            DataRef::Error(error) => (error.to_string(), Form::Lost),
            DataRef::Empty if found.formula.is_some() => ("=".to_owned(), Form::Formula),
            DataRef::Empty => continue,
        };
        let (number, column) = (found.pos.0 as usize + 1, found.pos.1 as usize);
        // A text that is left out has been copied too.
        spent.add(0, &text)?;
        if text.trim().is_empty() || column >= COLUMNS_MAX {
            continue;
        }
        if rows.last().is_none_or(|it| it.number != number) {
            rows.push(GridRow {
                number,
                cells: Vec::new(),
                is_separated: false,
            });
        }
        if let Some(row) = rows.last_mut().filter(|it| it.cells.len() <= column) {
            let added = column + 1 - row.cells.len();
            spent.add(added, "")?;
            row.cells.reserve(added);
            row.cells.resize(column, Cell::default());
            row.cells.push(Cell { text, form });
        }
        check_size(rows.len(), 0)?;
    }
    Ok(rows)
}
