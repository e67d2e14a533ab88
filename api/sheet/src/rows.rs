//! Turns the rows of a table into machines.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr};

use muster_input::macs::{CUT_OFF, is_cut_off};
use muster_model::{BmcAddress, Mac, real_serial};

use crate::columns::Table;
use crate::grid::{Cell, Form, GridRow};
use crate::{
    FaultySheet, Meaning, SheetBmc, SheetEntry, SheetFault, bmcs, leaked_passwords, repeats,
};

/// What people write into a cell that has nothing.
const NOTHING: [&str; 6] = ["", "-", "–", "—", "n/a", "n.a."];

/// The same, but these can be passwords.
const WORDS_FOR_NOTHING: [&str; 3] = ["none", "null", "tbd"];

/// What stands in place of an address that a server chooses. Stacki writes `auto`.
const CHOSEN: [&str; 2] = ["dhcp", "auto"];

/// What stands between the MACs of one cell.
const MAC_SEPARATORS: [char; 5] = [',', ';', '|', '\n', '/'];

const AS_TEXT: &str = "format the column as text, and take the values from their source again";

/// The most bytes of a cell that is read.
const CELL_MAX: usize = 16 << 10;

/// The most MACs, profiles and labels of one machine, and of a whole sheet. Each takes far more memory than its text.
const MACHINE_ITEMS_MAX: usize = 512;
const SHEET_ITEMS_MAX: usize = 1_000_000;

/// No further row is read after so many faults.
const FAULTS_MAX: usize = 100_000;

/// One row, which may be one NIC of a machine.
#[derive(Default)]
struct SheetLine {
    entry: SheetEntry,
    interface: Option<String>,
    is_default: bool,
    /// Whether its BMC is of a kind that Muster cannot switch.
    is_manual: bool,
    bmc_port: Option<u16>,
    /// Why cells were not read.
    left_out: Vec<&'static str>,
    /// The MACs that were written with a byte of one digit.
    padded_macs: Vec<Mac>,
}

pub fn read(table: &Table, notes: &mut Vec<String>) -> Result<Vec<SheetEntry>, FaultySheet> {
    let (mut faults, mut entries, mut by_name) = (
        table.faults.clone(),
        Vec::<SheetEntry>::new(),
        BTreeMap::new(),
    );
    // The first rows of the machines that have a fault in any of their rows.
    let mut spoiled = BTreeSet::new();
    let mut sheet_items = 0;
    let mut left_out = BTreeMap::<&str, Vec<usize>>::new();
    let mut padded_rows = Vec::new();
    for row in &table.rows {
        if faults.len() >= FAULTS_MAX {
            break;
        }
        let line = line(table, row, &mut faults);
        for why in line.left_out.iter().copied() {
            left_out.entry(why).or_default().push(row.number);
        }
        padded_rows.extend(line.padded_macs.first().map(|mac| (row.number, *mac)));
        sheet_items += item_count(&line.entry);
        if line.entry
            == (SheetEntry {
                row: row.number,
                ..SheetEntry::default()
            })
        {
            continue;
        }
        if line.interface.is_some() && line.entry.name.is_none() && table.has(&Meaning::Name) {
            faults.push(SheetFault::at(
                row.number,
                "a NIC needs the name of its machine; repeat it in each row",
            ));
        }
        let name = line
            .entry
            .name
            .clone()
            .filter(|_| table.has(&Meaning::Interface));
        let at = name.map_or(entries.len(), |name| {
            *by_name.entry(name).or_insert(entries.len())
        });
        if at == entries.len() {
            entries.push(SheetEntry {
                row: row.number,
                ..SheetEntry::default()
            });
        }
        if let Some(entry) = entries.get_mut(at) {
            if entry
                .serial
                .as_ref()
                .zip(line.entry.serial.as_ref())
                .is_some_and(|(one, other)| one != other)
            {
                faults.push(SheetFault::at(
                    row.number,
                    format!("row {} has the same name, and another serial", entry.row),
                ));
            }
            if faults.last().is_some_and(|it| it.row == Some(row.number)) {
                spoiled.insert(entry.row);
            }
            join(entry, line, notes);
            check_items(entry, sheet_items).map_err(|fault| vec![fault])?;
        }
    }
    notes.extend(left_out.iter().filter_map(|(what, rows)| {
        let first = rows.first()?;
        Some(format!(
            "{what} were not read: {}, from row {first} on",
            rows.len()
        ))
    }));
    notes.extend(padding_note(&padded_rows));
    faults.extend(repeats::faults(&entries));
    faults.extend(repeats::share_serials(&mut entries, notes));
    if faults.is_empty() && entries.is_empty() {
        faults.push(SheetFault::of_file(
            "the spreadsheet has a header, but no machines",
        ));
    }
    if faults.is_empty() {
        return Ok(entries);
    }
    faults.sort_by_key(|it| it.row);
    spoiled.extend(faults.iter().filter_map(|it| it.row));
    // Without one of the columns, no machine is whole.
    entries.retain(|entry| table.faults.is_empty() && !spoiled.contains(&entry.row));
    Err(FaultySheet {
        faults,
        others: entries,
    })
}

/// Some systems leave out the leading zero of a byte, but a MAC that has lost a digit can look the same.
fn padding_note(rows: &[(usize, Mac)]) -> Option<String> {
    let ((row, mac), others) = rows.split_first()?;
    let note = format!(
        "row {row}: a MAC has a byte of one digit, and was read as {mac}; check that no digit is missing"
    );
    Some(match others.len() {
        0 => note,
        count => format!("{note} (more such rows: {count})"),
    })
}

/// Those MACs of a cell whose twelve digits it does not have.
fn padded_macs(text: &str) -> Vec<Mac> {
    let digits =
        |text: &str| String::from_iter(text.chars().filter(char::is_ascii_hexdigit)).to_lowercase();
    let written = digits(text);
    let mut found = macs(text).unwrap_or_default();
    found.retain(|mac| !written.contains(&digits(&mac.to_string())));
    found
}

/// A space may stand between two MACs, or between the bytes of one.
fn cut_off_mac(text: &str) -> Option<&str> {
    text.split(|c: char| c == '!' || MAC_SEPARATORS.contains(&c))
        .flat_map(|part| part.split_whitespace().chain([part.trim()]))
        .find(|mac| is_cut_off(mac))
}

fn item_count(entry: &SheetEntry) -> usize {
    entry.macs.len() + entry.profiles.len() + entry.labels.len()
}

fn check_items(entry: &SheetEntry, sheet_items: usize) -> Result<(), SheetFault> {
    if item_count(entry) > MACHINE_ITEMS_MAX {
        let problem = format!(
            "a machine can have at most {MACHINE_ITEMS_MAX} MACs, profiles and labels; remove some"
        );
        return Err(SheetFault::at(entry.row, problem));
    }
    if sheet_items > SHEET_ITEMS_MAX {
        return Err(SheetFault::of_file(format!(
            "a spreadsheet can have at most {SHEET_ITEMS_MAX} MACs, profiles and labels; split it"
        )));
    }
    Ok(())
}

fn line(table: &Table, row: &GridRow, faults: &mut Vec<SheetFault>) -> SheetLine {
    let mut line = SheetLine::default();
    line.entry.row = row.number;
    if row
        .cells
        .iter()
        .skip(table.columns.len())
        .any(|it| !it.text.trim().is_empty())
    {
        // The cells may have moved, so any of them may be a password.
        faults.push(SheetFault::at(
            row.number,
            "it has more cells than the header; name their columns, or put a cell that has the separator in quotes",
        ));
        return line;
    }
    let cells = || table.columns.iter().zip(&row.cells);
    if cells().any(|((_, meaning), cell)| *meaning == Meaning::Disable && is_true(cell.text.trim()))
    {
        line.left_out.push("disabled rows");
        return line;
    }
    for ((header, meaning), cell) in cells() {
        let is_empty = match meaning {
            Meaning::BmcPassword => NOTHING.contains(&cell.text.trim().to_lowercase().as_str()),
            Meaning::Address | Meaning::BmcAddress
                if CHOSEN.contains(&cell.text.trim().to_lowercase().as_str()) =>
            {
                true
            }
            _ => is_nothing(&cell.text),
        };
        if !is_empty && let Err(problem) = take(&mut line, meaning, cell) {
            faults.push(SheetFault::at(
                row.number,
                format!("column `{header}`: {problem}"),
            ));
        }
    }
    if line.is_manual {
        line.entry.bmc = SheetBmc::default();
    }
    if let Some(problem) = leaked_passwords::doubt(table, row, &line.entry) {
        faults.push(SheetFault::at(row.number, problem));
        line.entry.bmc = SheetBmc::default();
    }
    if let (Some(address), Some(port)) = (&mut line.entry.bmc.address, line.bmc_port) {
        match bmcs::with_port(address, port) {
            Ok(whole) => *address = whole,
            Err(problem) => faults.push(SheetFault::at(row.number, problem)),
        }
    }
    line
}

fn take(line: &mut SheetLine, meaning: &Meaning, cell: &Cell) -> Result<(), String> {
    if *meaning == Meaning::Ignored {
        return Ok(());
    }
    if cell.text.len() > CELL_MAX {
        return Err(format!("it has more than {CELL_MAX} bytes; shorten it"));
    }
    let entry = &mut line.entry;
    let text = cell
        .text
        .trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}'));
    let unguarded = unguarded(text);
    let text = match meaning {
        // People type this to keep a spreadsheet from making a number.
        Meaning::Mac | Meaning::BmcMac | Meaning::Serial => text.strip_prefix('\'').unwrap_or(text),
        _ => &unguarded,
    };
    let is_exact = matches!(
        meaning,
        Meaning::Mac | Meaning::BmcMac | Meaning::Serial | Meaning::BmcPassword
    );
    match (meaning, cell.form) {
        (_, Form::Formula) => {
            return Err(
                "its formula has no result; open the file in a spreadsheet, and save it".to_owned(),
            );
        }
        (_, Form::Lost) => return Err(format!("the spreadsheet has made {text} of it; {AS_TEXT}")),
        (_, Form::Number) if is_exact => {
            return Err(format!(
                "the spreadsheet has made a number of it; {AS_TEXT}"
            ));
        }
        (Meaning::BmcPassword, _) => {}
        _ if is_exact && is_number(text) || is_error(text) => {
            return Err(format!("the spreadsheet has made {text} of it; {AS_TEXT}"));
        }
        _ => {}
    }
    if matches!(
        meaning,
        Meaning::Mac | Meaning::BmcMac | Meaning::BmcAddress
    ) && let Some(mac) = cut_off_mac(text)
    {
        return Err(format!("{} {CUT_OFF}; copy the MAC again", shown(mac)));
    }
    if matches!(meaning, Meaning::Mac | Meaning::BmcMac) {
        line.padded_macs.extend(padded_macs(text));
    }
    let items = || {
        text.split([',', ';', '|', ' ', '\n'])
            .filter(|it| !it.is_empty())
    };
    match meaning {
        Meaning::Name => entry.name = Some(text.to_owned()),
        Meaning::Mac => entry.macs.extend(macs(text)?),
        Meaning::Address if is_ipv6(text) => line.left_out.push("IPv6 addresses"),
        Meaning::Address => entry.address = Some(address(text)?),
        Meaning::Serial if !text.is_ascii() => line.left_out.push("serials that are not ASCII"),
        Meaning::Serial => match real_serial(text) {
            Some(serial) => entry.serial = Some(serial),
            None => line.left_out.push("placeholders for serials"),
        },
        Meaning::Description => entry.description = Some(text.to_owned()),
        Meaning::Profiles => entry.profiles = items().map(str::to_owned).collect(),
        Meaning::BmcAddress => {
            let place =
                address(text).map_or_else(|_| bmcs::with_protocol(text), |it| it.to_string());
            place
                .parse::<BmcAddress>()
                .map_err(|why| why.replace(&format!("`{place}`"), &shown(text)))?;
            entry.bmc.address = Some(place);
        }
        Meaning::BmcPort => {
            line.bmc_port = Some(text.parse().map_err(|_| "it must be a port, such as 623")?);
        }
        Meaning::BmcMac => entry.bmc.mac = macs(text)?.first().copied(),
        Meaning::BmcUser => entry.bmc.user = Some(text.to_owned()),
        Meaning::BmcPassword if text == muster_model::HIDDEN => {}
        Meaning::BmcPassword if cell.text.ends_with(char::is_whitespace) => {
            return Err("it has a space at its end; remove it, or give such a password by --bmc-password-file".to_owned());
        }
        Meaning::BmcPassword => entry.bmc.password = Some(cell.text.trim().to_owned()),
        Meaning::BmcProtocol if text.eq_ignore_ascii_case("manual") => line.is_manual = true,
        Meaning::BmcProtocol => {
            entry.bmc.protocol = Some(
                bmcs::protocol(text)
                    .parse()
                    .map_err(|_| "it must be redfish, ipmi or manual")?,
            )
        }
        Meaning::Label(name) => drop(entry.labels.insert(name.clone(), text.to_owned())),
        Meaning::Labels => entry.labels.extend(labels(text)),
        Meaning::Interface => line.interface = Some(text.to_lowercase()),
        Meaning::Default => line.is_default = is_true(text),
        Meaning::Disable | Meaning::OfSubnet(_) | Meaning::Ignored => {}
    }
    Ok(())
}

/// A cell for a message. A password that has slipped into another column is not shown: only what has the characters of
/// an address is.
fn shown(text: &str) -> String {
    let is_address = text.len() <= 60
        && text.contains([':', '.', '-'])
        && text
            .chars()
            .all(|c| c.is_ascii_hexdigit() || ":.-/ oO".contains(c));
    if is_address {
        format!("`{text}`")
    } else {
        "the cell".to_owned()
    }
}

pub fn is_nothing(text: &str) -> bool {
    let word = text.trim().to_lowercase();
    NOTHING
        .iter()
        .chain(&WORDS_FOR_NOTHING)
        .any(|it| *it == word)
}

/// What a spreadsheet shows in place of a value: `#REF!`, `#N/A`, or `####` in a narrow column.
pub fn is_error(text: &str) -> bool {
    text.strip_prefix('#').is_some_and(|rest| {
        rest.ends_with(['!', '?']) && !rest.contains(|c: char| c == ' ' || c.is_lowercase())
            || ["N/A", "NV"].contains(&rest)
            || rest.len() > 3 && rest.chars().all(|c| c == '#')
    })
}

/// Without the `'` that `machines list -o csv` writes before what a spreadsheet would take for a formula.
fn unguarded(text: &str) -> String {
    let is_formula = |it: &&str| {
        it.trim_start_matches([' ', '"', '\''])
            .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
    };
    let parts = text
        .split(';')
        .map(|it| it.strip_prefix('\'').filter(is_formula).unwrap_or(it));
    Vec::from_iter(parts).join(";")
}

/// As in `a=b|c=d` or `a=b, c=d`. A comma or a semicolon that no further `=` follows is a part of the value.
fn labels(text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for group in text.split(['|', '\n']) {
        let mut pairs = Vec::<String>::new();
        for part in group.split_inclusive([',', ';']) {
            match pairs
                .last_mut()
                .filter(|it| it.contains('=') && !part.contains('='))
            {
                Some(pair) => pair.push_str(part),
                None => pairs.push(part.to_owned()),
            }
        }
        for pair in &pairs {
            let pair = pair.trim_end_matches([',', ';']);
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            found.push((name.trim().to_owned(), value.trim().to_owned()));
        }
    }
    found.retain(|(name, _)| !name.is_empty());
    found
}

/// As in `5.254E+11`, `5,254E11`, `1234567.0` or `1,234,567`. `1E10` can be a serial, and `5254.0000.0050` is a MAC.
fn is_number(text: &str) -> bool {
    let is_digits = |it: &str| !it.is_empty() && it.chars().all(|c| c.is_ascii_digit());
    let (digits, power) = text
        .split_once(['E', 'e'])
        .map_or((text, None), |(digits, power)| (digits, Some(power)));
    let groups = Vec::from_iter(digits.split(['.', ',']));
    groups.iter().all(|it| is_digits(it))
        && match (groups.as_slice(), power) {
            ([whole, _], Some(power)) if whole.len() == 1 => {
                is_digits(power.trim_start_matches('+'))
            }
            (_, Some(power)) => power.strip_prefix('+').is_some_and(is_digits),
            ([_, .., "0" | "00"], None) => groups.len() <= 2 || digits.contains(','),
            ([first, rest @ ..], None) => {
                first.len() <= 3 && !rest.is_empty() && rest.iter().all(|it| it.len() == 3)
            }
            ([], None) => false,
        }
}

pub fn macs(text: &str) -> Result<Vec<Mac>, String> {
    let mut found = Vec::new();
    for part in text
        .split(MAC_SEPARATORS)
        .map(str::trim)
        .filter(|it| !it.is_empty())
    {
        let several = || {
            part.split_whitespace()
                .map(str::parse)
                .collect::<Result<Vec<Mac>, _>>()
        };
        // xCAT writes `MAC!name`.
        let mac = part.split_once('!').map_or(part, |(mac, _)| mac);
        match mac.parse().map(|one| vec![one]).or_else(|_| several()) {
            Ok(macs) => found.extend(macs),
            Err(_) if part.len() < 12 && part.chars().all(|c| c.is_ascii_digit()) => {
                return Err(format!(
                    "the spreadsheet has made a number of it, without the zeros at its start; {AS_TEXT}"
                ));
            }
            Err(_) => {
                return Err(format!(
                    "{} is not a MAC; write six hexadecimal bytes, as in 52:54:00:00:00:50",
                    shown(part)
                ));
            }
        }
    }
    let is_impossible =
        |Mac([first, rest @ ..]): &&Mac| first & 1 == 1 || *first == 0 && *rest == [0; 5];
    match found.iter().find(is_impossible) {
        Some(mac) => Err(format!("no NIC has the MAC {mac}")),
        None => Ok(found),
    }
}

/// An address, also with its prefix length, or with zeros that make it sort well.
pub fn address(text: &str) -> Result<Ipv4Addr, String> {
    let host = text
        .split_once('/')
        .filter(|(_, length)| length.parse::<u8>().is_ok())
        .map_or(text, |(host, _)| host);
    let octets = host
        .split('.')
        .map(|it| it.parse::<u8>().ok().filter(|_| it.len() <= 3))
        .collect::<Option<Vec<u8>>>();
    let octets = octets.and_then(|it| <[u8; 4]>::try_from(it).ok());
    octets.map(Ipv4Addr::from).ok_or_else(|| {
        format!(
            "{} is not an IPv4 address; write it as in 10.77.0.50",
            shown(text)
        )
    })
}

/// Also with its prefix length.
pub fn is_ipv6(text: &str) -> bool {
    let host = text.split_once('/').map_or(text, |(host, _)| host);
    host.parse::<Ipv6Addr>().is_ok()
}

/// Adds a row to its machine. Stacki lists the BMC as a NIC named `ipmi`.
fn join(entry: &mut SheetEntry, line: SheetLine, notes: &mut Vec<String>) {
    let mut new = line.entry;
    if line.interface.as_deref().is_some_and(bmcs::is_nic) {
        (new.bmc.address, new.bmc.mac) = (
            new.address.take().map(|it| it.to_string()),
            new.macs.drain(..).next(),
        );
    }
    if let Some((first, second)) = entry.address.zip(new.address) {
        let left = if line.is_default { first } else { second };
        notes.push(format!(
            "row {}: a machine gets one address, so {left} is not reserved",
            new.row
        ));
    }
    let (mut before, after) = (std::mem::take(&mut entry.macs), new.macs);
    let all = match line.is_default {
        true => [after, before].concat(),
        false => {
            before.extend(after);
            before
        }
    };
    let mut seen = BTreeSet::new();
    entry.macs = all.into_iter().filter(|mac| seen.insert(*mac)).collect();
    entry.address = if line.is_default {
        new.address.or(entry.address)
    } else {
        entry.address.or(new.address)
    };
    entry.name = entry.name.take().or(new.name);
    entry.serial = entry.serial.take().or(new.serial);
    entry.description = entry.description.take().or(new.description);
    entry.profiles.extend(
        new.profiles
            .into_iter()
            .filter(|it| !entry.profiles.contains(it))
            .collect::<Vec<_>>(),
    );
    new.labels.append(&mut entry.labels);
    entry.labels = new.labels;
    let (known, said) = (std::mem::take(&mut entry.bmc), new.bmc);
    entry.bmc = SheetBmc {
        address: known.address.or(said.address),
        mac: known.mac.or(said.mac),
        user: known.user.or(said.user),
        password: known.password.or(said.password),
        protocol: known.protocol.or(said.protocol),
    };
}

pub fn is_true(text: &str) -> bool {
    matches!(text.to_lowercase().as_str(), "true" | "yes" | "1" | "wahr")
}
