//! Finds the header of a sheet, and what each column means.

use std::collections::BTreeMap;

use crate::grid::{COLUMNS_MAX, GridRow, TITLES_MAX};
use crate::headers::{
    EITHER, Header, KNOWN, Meaning, is_either, is_guess, is_second_choice, meaning_of, names_bmc,
    plain,
};
use crate::rows::{address, is_error, is_ipv6, is_nothing, macs};
use crate::{Guesses, SheetFault};

/// The most characters of a header that are read. Each fault and each label of its column repeats it.
const HEADER_MAX: usize = 256;

/// The lowest port on which a BMC listens. Lower numbers are those of sockets, in a switch or in the machine.
const PORT_MIN: u16 = 443;

/// A sheet without its titles.
pub struct Table {
    pub columns: Vec<(String, Meaning)>,
    pub rows: Vec<GridRow>,
    /// Those of single columns, which are not read. The other columns can still be checked.
    pub faults: Vec<SheetFault>,
}

impl Table {
    pub fn has(&self, meaning: &Meaning) -> bool {
        self.columns.iter().any(|(_, it)| it == meaning)
    }
}

/// Whether a row has a MAC, an address or a URL. It is then no header, although some of its values may be the words of one.
fn is_data(row: &GridRow) -> bool {
    let is_value = |text: &str| is_macs(text) || address(text).is_ok() || is_url(text);
    row.cells.iter().any(|it| is_value(it.text.trim()))
}

/// Not a header that has one as an example.
fn is_url(text: &str) -> bool {
    text.contains("://") && !text.contains([' ', '('])
}

fn is_macs(text: &str) -> bool {
    macs(text).is_ok_and(|it| !it.is_empty())
}

/// How many cells of a row are known headers.
pub fn score(row: &GridRow) -> usize {
    if is_data(row) {
        return 0;
    }
    let is_header = |text: &str| match meaning_of(text) {
        // `bmc1` is rather the name of a BMC. A row that is taken for the header is shown, with its password.
        Some(Meaning::BmcAddress) => {
            !text.ends_with(|c: char| c.is_ascii_digit()) || plain(text).ends_with("v4")
        }
        other => other.is_some(),
    };
    row.cells
        .iter()
        .filter(|it| it.text.len() < 100 && is_header(it.text.trim()))
        .count()
}

/// Reads the word for a meaning that somebody gives a column.
fn told_meaning(header: &str, word: &str) -> Result<Meaning, SheetFault> {
    let known = KNOWN
        .iter()
        .find(|(_, it, _)| *it == word)
        .map(|(it, ..)| it.clone());
    known.or_else(|| meaning_of(word)).ok_or_else(|| {
        let words = Vec::from_iter(KNOWN.iter().map(|(_, word, _)| *word)).join(", ");
        SheetFault::of_file(format!(
            "column `{header}` cannot mean `{word}`; there are labels.NAME, {words}"
        ))
    })
}

/// The words that somebody gives to columns, by their headers in lower case. Of two for one header the first counts.
fn by_header(told: &BTreeMap<String, String>) -> Result<BTreeMap<String, &str>, SheetFault> {
    if told.len() > COLUMNS_MAX || told.values().any(|word| word.len() > HEADER_MAX) {
        return Err(SheetFault::of_file(format!(
            "give meanings to at most {COLUMNS_MAX} columns, each with at most {HEADER_MAX} bytes"
        )));
    }
    let mut meanings = BTreeMap::new();
    for (header, word) in told {
        let header = header.trim().to_lowercase();
        meanings.entry(header).or_insert(word.trim());
    }
    Ok(meanings)
}

pub fn find(
    mut rows: Vec<GridRow>,
    told: &BTreeMap<String, String>,
    notes: &mut Vec<String>,
    guesses: &mut Guesses,
) -> Result<Table, Vec<SheetFault>> {
    let meanings = by_header(told).map_err(|fault| vec![fault])?;
    let told_for = |header: &str| meanings.get(&header.trim().to_lowercase());
    let weight = |row: &GridRow| {
        score(row)
            + row
                .cells
                .iter()
                .filter(|it| told_for(&it.text).is_some())
                .count()
    };
    let top = rows.iter().take(TITLES_MAX).map(weight).enumerate();
    let Some((place, 1..)) = top.min_by_key(|(_, weight)| std::cmp::Reverse(*weight)) else {
        let problem = match rows.is_empty() {
            true => "the file is empty",
            false => {
                "no row names the columns; put a row above the machines, such as: name,mac,address,rack"
            }
        };
        return Err(vec![SheetFault::of_file(problem)]);
    };
    let header = rows.remove(place);
    let of_titles = against_titles(rows.drain(..place).as_slice(), &header);
    let mut faults = Vec::new();
    if place > 0 {
        notes.push(format!(
            "row {} names the columns; what is above it was not read",
            header.number
        ));
    }
    let mut columns = Vec::new();
    for cell in &header.cells {
        let text = String::from_iter(
            cell.text
                .trim()
                .chars()
                .take(HEADER_MAX)
                .map(|c| if c.is_control() { ' ' } else { c }),
        );
        let meaning = match told_for(&cell.text) {
            Some(word) => told_meaning(&text, word).map_err(|it| faults.push(it)).ok(),
            None if is_either(&text) && is_guess(&text) => {
                notes.push(format!("column `{text}` was not read, because it may be about the machine or about its BMC; to have it read, {}", advice(&text, "FIELD")));
                None
            }
            None if is_either(&text) => {
                let problem = format!(
                    "column `{text}` may be about the machine or about its BMC; {}",
                    advice(&text, "bmc.address")
                );
                faults.push(SheetFault::at(header.number, problem));
                None
            }
            None => {
                notes.extend(understood_in_part(&text));
                meaning_of(&text)
            }
        };
        columns.push((text, meaning.unwrap_or(Meaning::Ignored)));
    }
    let headers = Vec::from_iter(columns.iter().map(|(text, _)| text.to_lowercase()));
    let unused = told
        .keys()
        .filter(|it| !headers.contains(&it.trim().to_lowercase()));
    faults.extend(
        unused.map(|it| SheetFault::at(header.number, format!("there is no column `{it}`"))),
    );
    // A second page of a printed list repeats the header.
    let texts =
        |row: &GridRow| Vec::from_iter(row.cells.iter().map(|it| it.text.trim().to_lowercase()));
    let repeated = texts(&header);
    rows.retain(|row| texts(row) != repeated);
    let comments = Vec::from_iter(rows.extract_if(.., |it| is_comment(it)).map(|it| it.number));
    if let Some(first) = comments.first() {
        notes.push(format!(
            "rows that begin with # were not read: {}, from row {first} on",
            comments.len()
        ));
    }
    let mut table = Table {
        columns,
        rows,
        faults,
    };
    table.find_macs(|header| told_for(header).is_some(), notes);
    *guesses = Guesses::of(
        table
            .columns
            .iter()
            .filter(|(header, _)| told_for(header).is_none()),
    );
    table.find_nics(|header| told_for(header).is_some());
    table.settle(|header| told_for(header).is_some());
    table.settle_twins(|header| told_for(header).is_some());
    table.settle_ports(|header| told_for(header).is_some());
    let doubts = table.doubts();
    if of_titles.is_none() && doubts.is_empty() {
        return Ok(table);
    }
    // Rows that are read under the wrong headers would have faults that are none.
    let doubts = doubts
        .into_iter()
        .map(|it| SheetFault::at(header.number, it));
    Err(of_titles
        .into_iter()
        .chain(table.faults)
        .chain(doubts)
        .collect())
}

/// What is above the header is not read, so it must not be a machine or a part of the header.
fn against_titles(titles: &[GridRow], header: &GridRow) -> Option<SheetFault> {
    let is_machine =
        |row: &&GridRow| !is_comment(row) && row.cells.iter().any(|it| is_macs(&it.text));
    if let Some(row) = titles.iter().find(is_machine) {
        let problem = format!(
            "it has a MAC, but the columns are named only in row {}; give each table a file of its own",
            header.number
        );
        return Some(SheetFault::at(row.number, problem));
    }
    let above = titles.last().filter(|it| it.number + 1 == header.number)?;
    let mut pairs = above.cells.iter().zip(&header.cells).skip(1);
    pairs
        .any(|(title, own)| {
            let group = Header::of(&title.text);
            let is_bmc = group.main_meaning() == Some(Meaning::BmcAddress)
                || EITHER.contains(&group.main.as_str())
                || meaning_of(&title.text) == Some(Meaning::BmcAddress);
            is_bmc && matches!(meaning_of(&own.text), Some(Meaning::Address | Meaning::Mac))
        })
        .then(|| {
            SheetFault::at(
                above.number,
                "the header has two rows; make one of them, with headers such as `BMC IP`",
            )
        })
}

/// Not `#1`, and not `#REF!` or `#N/A`, which a spreadsheet puts in place of a value.
fn is_comment(row: &GridRow) -> bool {
    let rest = row
        .cells
        .first()
        .and_then(|it| it.text.strip_prefix('#').filter(|_| !is_error(&it.text)));
    rest.is_some_and(|it| !it.starts_with(|c: char| c.is_ascii_digit()))
}

/// A note for a header such as `IP (gateway)`, which people may expect to be read.
fn understood_in_part(header: &str) -> Option<String> {
    let meaning = Header::of(header).main_meaning()?;
    meaning_of(header).is_none().then(|| {
        // The advice names no field, because any field but that of passwords would show one.
        format!(
            "column `{header}` was not read, because it may be something else than {meaning}; to have it read, {}",
            advice(header, "FIELD")
        )
    })
}

fn advice(header: &str, meaning: &str) -> String {
    format!("rename it, or say what it means, as in --column '{header}={meaning}'")
}

impl Table {
    /// Looks at unknown columns that are full of MACs. One that is named after a NIC has those of the machine. Others
    /// may have those of a switch.
    fn find_macs(&mut self, is_told: impl Fn(&str) -> bool, notes: &mut Vec<String>) {
        for (at, (header, meaning)) in self.columns.iter_mut().enumerate() {
            let cells = self.rows.iter().filter_map(|it| it.cells.get(at));
            let mut filled = cells.filter(|it| !is_nothing(&it.text)).peekable();
            if *meaning != Meaning::Ignored
                || is_told(header)
                || filled.peek().is_none()
                || !filled.all(|it| is_macs(&it.text))
            {
                continue;
            }
            match Header::of(header).is_nic() {
                true => *meaning = Meaning::Mac,
                false => notes.push(format!("column `{header}` has MACs, and was not read; if they are those of the machines, {}", advice(header, "mac"))),
            }
        }
    }

    /// Decides what depends on other columns.
    fn settle(&mut self, is_told: impl Fn(&str) -> bool) {
        let has_bmc = self.has(&Meaning::BmcAddress) || self.has(&Meaning::BmcMac);
        let has_nics = self.has(&Meaning::Interface);
        let all = self.columns.clone();
        let is_bare = |header: &str| !names_bmc(header);
        let is_filled = |at: usize| {
            self.rows.iter().any(|row| {
                row.cells
                    .get(at)
                    .is_some_and(|it| !it.text.trim().is_empty())
            })
        };
        let filled = Vec::from_iter((0..all.len()).map(is_filled));
        for (at, (header, meaning)) in self
            .columns
            .iter_mut()
            .enumerate()
            .filter(|(_, it)| !is_told(&it.0))
        {
            let twins = || {
                all.iter()
                    .enumerate()
                    .filter(|(other, it)| *other != at && it.1 == *meaning)
            };
            let is_unused = match *meaning {
                // A login without more words is that of the BMC only if the sheet has no other.
                Meaning::BmcUser | Meaning::BmcPassword => {
                    is_bare(header)
                        && (!has_bmc && !has_nics || twins().any(|(_, it)| !is_bare(&it.0)))
                }
                Meaning::Default => !has_nics,
                Meaning::Description => twins().any(|(other, _)| other < at),
                Meaning::Mac | Meaning::Ignored => false,
                _ => {
                    filled.get(at) == Some(&false)
                        && twins().any(|(other, _)| other < at || filled.get(other) == Some(&true))
                }
            };
            if is_unused {
                *meaning = Meaning::Ignored;
            }
        }
    }

    /// In NetBox's list of interfaces, `Name` is that of the NIC, and `Device` that of the machine.
    fn find_nics(&mut self, is_told: impl Fn(&str) -> bool) {
        let has_header = |word: &str| self.columns.iter().any(|(header, _)| plain(header) == word);
        if !has_header("device") || !has_header("enabled") || self.has(&Meaning::Interface) {
            return;
        }
        for (header, meaning) in &mut self.columns {
            match plain(header).as_str() {
                _ if is_told(header) => {}
                "name" => *meaning = Meaning::Interface,
                "description" => *meaning = Meaning::Ignored,
                _ => {}
            }
        }
    }

    /// The cell of each row in a column, or an empty text.
    fn texts(&self, column: usize) -> impl Iterator<Item = &str> {
        self.rows
            .iter()
            .map(move |row| row.cells.get(column).map_or("", |it| it.text.trim()))
    }

    fn ignore(&mut self, column: usize) {
        if let Some((_, meaning)) = self.columns.get_mut(column) {
            *meaning = Meaning::Ignored;
        }
    }

    /// Of two columns with one meaning, leaves out the one that is the second choice or that adds nothing.
    fn settle_twins(&mut self, is_told: impl Fn(&str) -> bool) {
        for at in (0..self.columns.len()).rev() {
            if self.gives_way(at, &is_told) {
                self.ignore(at);
            }
        }
    }

    fn gives_way(&self, column: usize, is_told: &impl Fn(&str) -> bool) -> bool {
        let Some((header, meaning)) = self.columns.get(column) else {
            return false;
        };
        if is_told(header) || matches!(meaning, Meaning::Mac | Meaning::Labels | Meaning::Ignored) {
            return false;
        }
        let mut all = self.columns.iter().enumerate();
        let Some((twin, (twin_header, _))) = all.find(|(at, it)| *at != column && it.1 == *meaning)
        else {
            return false;
        };
        if is_second_choice(header, meaning) && !is_second_choice(twin_header, meaning) {
            return true;
        }
        // NetBox's `IP Address` is its `IPv6 Address` if there is one, and else its `IPv4 Address`.
        self.texts(column)
            .zip(self.texts(twin))
            .all(|(own, other)| {
                own == other || is_nothing(own) || *meaning == Meaning::Address && is_ipv6(own)
            })
    }

    /// `BMC Port` can also be the port of a switch. In xCAT it says which socket of the machine the BMC uses.
    fn settle_ports(&mut self, is_told: impl Fn(&str) -> bool) {
        let is_port = |text: &str| text.parse::<u16>().is_ok_and(|it| it >= PORT_MIN);
        let has_ports = |column: usize| {
            let mut filled = self
                .texts(column)
                .filter(|it| !is_nothing(it) && *it != "0")
                .peekable();
            self.has(&Meaning::BmcAddress) && filled.peek().is_some() && filled.all(is_port)
        };
        let mut others = Vec::new();
        for (at, (header, meaning)) in self.columns.iter().enumerate() {
            if *meaning == Meaning::BmcPort && !is_told(header) && !has_ports(at) {
                others.push(at);
            }
        }
        for at in others {
            self.ignore(at);
        }
    }

    fn doubts(&self) -> Vec<String> {
        let mut found = Vec::new();
        for (at, (header, meaning)) in self.columns.iter().enumerate() {
            let first = self.columns.iter().take(at).find(|(_, it)| it == meaning);
            if let Some((first, _)) = first
                .filter(|_| !matches!(meaning, Meaning::Mac | Meaning::Ignored | Meaning::Labels))
            {
                found.push(format!(
                    "columns `{first}` and `{header}` both mean {meaning}; for one of them, {}",
                    advice(header, "ignore")
                ));
            }
        }
        let keys = [
            Meaning::Name,
            Meaning::Mac,
            Meaning::Serial,
            Meaning::BmcAddress,
            Meaning::BmcMac,
        ];
        if !keys.iter().any(|it| self.has(it)) {
            found.push(format!(
                "no column has names, MACs, serials or BMCs; {}",
                advice("HEADER", "mac")
            ));
        }
        found
    }
}
