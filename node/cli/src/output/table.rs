//! Lays out tables. On a terminal they fit its width; a pipe gets every cell whole, and each row on one line.

use std::io;
use std::sync::OnceLock;

use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use super::style;
use crate::terminal;

const GAP: &str = "  ";

/// How narrow columns may get: first so that a MAC or a network stays whole, and then, if that is not enough, further.
const NARROWEST: [usize; 2] = [18, 8];

/// The most lines into which a cell is wrapped.
const CELL_LINES_MAX: usize = 10;

static LAYOUT: OnceLock<Layout> = OnceLock::new();

/// How all tables of this process are laid out.
#[derive(Clone, Copy, Debug, Default)]
pub struct Layout {
    /// Exact times instead of ages.
    pub is_wide: bool,
    /// Leaves out the line with the names of the columns.
    pub omits_header: bool,
    /// The width into which tables must fit.
    pub width: Option<usize>,
}

impl Layout {
    /// Chooses the layout, before anything is printed.
    pub fn choose(is_wide: bool, omits_header: bool) {
        let size = rustix::termios::tcgetwinsize(io::stdout()).ok();
        let width = size
            .map(|size| usize::from(size.ws_col))
            .filter(|width| *width > 0 && !is_wide);
        LAYOUT.get_or_init(|| Self {
            is_wide,
            omits_header,
            width,
        });
    }

    /// The layout of this process.
    pub fn chosen() -> Self {
        LAYOUT.get().copied().unwrap_or_default()
    }

    /// The text of a table.
    pub fn render(self, header: &[&str], rows: &[Vec<String>]) -> String {
        let count = rows.iter().map(Vec::len).fold(header.len(), usize::max);
        let mut columns: Vec<Column> = (0..count)
            .map(|index| Column::new(header, rows, index))
            .collect();
        if let Some(width) = self.width {
            fit(&mut columns, width);
        }
        let first = usize::from(header.is_empty() || self.omits_header);
        (first..=rows.len())
            .map(|row| lines_of_row(&columns, row))
            .collect()
    }
}

/// Rows below a header, with aligned columns.
pub fn with_header(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    Layout::chosen().render(header, &rows.into_iter().collect::<Vec<_>>())
}

/// Rows with aligned columns. No cell can begin another row.
pub fn aligned(rows: Vec<Vec<String>>) -> String {
    with_header(&[], rows)
}

struct Column {
    /// The heading, and then a cell for each row.
    cells: Vec<String>,
    width: usize,
}

impl Column {
    fn new(header: &[&str], rows: &[Vec<String>], index: usize) -> Self {
        let cells = rows.iter().map(|row| row.get(index).map(String::as_str));
        let cells = std::iter::once(header.get(index).copied()).chain(cells);
        let cells: Vec<String> = cells
            .map(|cell| cell.unwrap_or_default().replace(terminal::is_obeyed, " "))
            .collect();
        let width = cells
            .iter()
            .map(|cell| cell.width())
            .max()
            .unwrap_or_default();
        Self { cells, width }
    }

    fn cell(&self, row: usize) -> &str {
        self.cells.get(row).map_or("", String::as_str)
    }

    fn heading_word_width(&self) -> usize {
        self.cell(0)
            .split(' ')
            .map(|word| word.width())
            .max()
            .unwrap_or_default()
    }

    fn is_empty(&self) -> bool {
        self.cells
            .iter()
            .skip(1)
            .all(|cell| cell.is_empty() || cell == "-")
    }
}

fn total_width(columns: &[Column]) -> usize {
    columns
        .iter()
        .map(|column| column.width + GAP.len())
        .sum::<usize>()
        .saturating_sub(GAP.len())
}

/// Leaves out empty columns, and then narrows the widest ones. The first has the keys, and stays as it is.
fn fit(columns: &mut Vec<Column>, width: usize) {
    if total_width(columns) <= width {
        return;
    }
    columns
        .extract_if(1.., |column| column.is_empty())
        .for_each(drop);
    for narrowest in NARROWEST {
        while total_width(columns) > width {
            let narrowable = columns
                .iter_mut()
                .skip(1)
                .filter(|column| column.width > narrowest.max(column.heading_word_width()));
            let Some(widest) = narrowable.max_by_key(|column| column.width) else {
                break;
            };
            widest.width -= 1;
        }
    }
}

fn lines_of_row(columns: &[Column], row: usize) -> String {
    let cells: Vec<Vec<String>> = columns
        .iter()
        .map(|column| wrapped(column.cell(row), column.width))
        .collect();
    let mut text = String::new();
    for number in 0..cells.iter().map(Vec::len).max().unwrap_or_default() {
        let parts = columns.iter().zip(&cells).map(|(column, lines)| {
            let part = lines.get(number).map_or("", String::as_str);
            let padding = " ".repeat(column.width.saturating_sub(part.width()));
            style::painted(style::of_cell(column.cell(0), column.cell(row)), part) + &padding
        });
        text += parts.collect::<Vec<_>>().join(GAP).trim_end();
        text.push('\n');
    }
    text
}

/// Breaks a cell after a space or a comma, or else where its column ends.
fn wrapped(mut cell: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    while cell.width() > width {
        if lines.len() + 1 == CELL_LINES_MAX {
            lines.push(format!("{}…", start_of(cell, width.saturating_sub(1))));
            return lines;
        }
        let start = start_of(cell, width);
        let ends_a_word = cell
            .strip_prefix(start)
            .is_some_and(|rest| rest.starts_with(' '));
        let end = start
            .rfind([' ', ','])
            .filter(|_| !ends_a_word)
            .map_or(start.len(), |at| at + 1);
        let (line, rest) = cell.split_at(end);
        lines.push(line.trim_end().to_owned());
        cell = rest.trim_start();
    }
    lines.push(cell.to_owned());
    lines
}

/// As much of a text as fits into this width.
fn start_of(text: &str, width: usize) -> &str {
    let mut used = 0;
    let is_beyond = |character: char| {
        used += character.width().unwrap_or_default();
        used > width
    };
    text.split(is_beyond).next().unwrap_or(text)
}
