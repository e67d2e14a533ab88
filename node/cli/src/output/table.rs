//! Lays out tables. On a terminal they fit its width; a pipe gets every cell whole, and each row on one line.

use std::io;
use std::ops::RangeInclusive;
use std::sync::OnceLock;

use comfy_table::{Cell, ColumnConstraint, ContentArrangement, Row, Table, Width, presets};
use unicode_width::UnicodeWidthStr as _;

use super::style;
use crate::terminal;

/// The spaces between two columns.
const GAP: u16 = 2;

/// How narrow columns may get: so that a MAC or a network stays whole, or further if only that makes the table fit.
const WHOLE_VALUES: usize = 18;
const NARROWEST: usize = 8;

/// The most lines into which a cell is wrapped.
const CELL_LINES_MAX: usize = 10;

/// More characters than these lines can show. `comfy_table` counts widths in 16 bits.
const CELL_CHARS_MAX: usize = 10_000;

static LAYOUT: OnceLock<Layout> = OnceLock::new();

/// How all tables of this process are laid out.
#[derive(Clone, Copy, Debug, Default)]
pub struct Layout {
    /// Exact times instead of ages.
    pub is_wide: bool,
    /// Leaves out the line with the names of the columns.
    pub omits_header: bool,
    /// The width into which tables must fit.
    pub width: Option<u16>,
}

impl Layout {
    /// Chooses the layout, before anything is printed.
    pub fn choose(is_wide: bool, omits_header: bool) {
        let size = rustix::termios::tcgetwinsize(io::stdout()).ok();
        let width = size
            .map(|size| size.ws_col)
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
        let columns: Vec<Column> = (0..count)
            .map(|index| Column::new(header, rows, index))
            .collect();
        let shown = usize::from(header.is_empty() || self.omits_header)..=rows.len();
        let widths = columns.iter().map(|column| column.width + usize::from(GAP));
        let needed = widths.sum::<usize>().saturating_sub(GAP.into());
        match self.width {
            Some(width) if needed > usize::from(width) => wrapped(columns, shown, width),
            _ => shown.map(|row| whole_line(&columns, row)).collect(),
        }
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

    /// A cell that is broken at spaces, or at commas if it is a list.
    fn wrappable(&self, row: usize) -> Cell {
        let text = self.cell(row);
        let cell = Cell::new_owned(text.chars().take(CELL_CHARS_MAX).collect())
            .set_delimiter(if text.contains(' ') { ' ' } else { ',' });
        style::painted_cell(style::of_cell(self.cell(0), text), cell)
    }

    /// The least width if words of up to `limit` columns stay whole. Those of the heading always do.
    fn least_width(&self, limit: usize) -> usize {
        let longest_word = |cell: &str| cell.split([' ', ',']).map(str::width).max();
        let in_cells = self
            .cells
            .iter()
            .filter_map(|cell| longest_word(cell))
            .max();
        let in_cells = in_cells.unwrap_or_default().clamp(NARROWEST, limit);
        let in_heading = longest_word(self.cell(0)).unwrap_or_default();
        in_cells.max(in_heading).min(self.width)
    }

    fn is_empty(&self) -> bool {
        self.cells
            .iter()
            .skip(1)
            .all(|cell| cell.is_empty() || cell == "-")
    }
}

fn whole_line(columns: &[Column], row: usize) -> String {
    let mut line = String::new();
    for column in columns {
        let text = column.cell(row);
        line += &style::painted(style::of_cell(column.cell(0), text), text);
        line += &" ".repeat(column.width.saturating_sub(text.width()) + usize::from(GAP));
    }
    format!("{}\n", line.trim_end())
}

/// The longest words that are not broken in a table of this width.
fn word_limit(columns: &[Column], width: u16) -> usize {
    let fits = |limit| {
        let keys = columns.first().map_or(0, |column| column.width);
        let others = columns.iter().skip(1);
        let others = others.map(|column| column.least_width(limit) + usize::from(GAP));
        keys + others.sum::<usize>() <= usize::from(width)
    };
    let limits = [WHOLE_VALUES, NARROWEST];
    limits
        .into_iter()
        .find(|it| fits(*it))
        .unwrap_or(WHOLE_VALUES)
}

/// Leaves out empty columns, and wraps the widest ones. The first has the keys, and stays as it is.
fn wrapped(mut columns: Vec<Column>, rows: RangeInclusive<usize>, width: u16) -> String {
    columns
        .extract_if(1.., |column| column.is_empty())
        .for_each(drop);
    let mut table = Table::new();
    table
        .load_style(presets::NOTHING)
        .set_content_arrangement(ContentArrangement::Dynamic)
        // The gap after the last column is cut off.
        .set_width(width.saturating_add(GAP))
        .style_text_only();
    for number in rows {
        let mut row = Row::from(columns.iter().map(|column| column.wrappable(number)));
        row.max_height(CELL_LINES_MAX);
        table.add_row(row);
    }
    let limit = word_limit(&columns, width);
    for (laid_out, column) in table.column_iter_mut().zip(&columns) {
        let least = Width::Fixed(column.least_width(limit) as u16 + GAP);
        let constraint = match laid_out.index {
            0 => ColumnConstraint::ContentWidth,
            _ => ColumnConstraint::LowerBoundary(least),
        };
        laid_out.set_padding((0, GAP)).set_constraint(constraint);
    }
    // The cells have no control characters, so each escape is one of the colours.
    let lines = table.lines();
    lines
        .map(|line| terminal::own(line.trim_end()) + "\n")
        .collect()
}
