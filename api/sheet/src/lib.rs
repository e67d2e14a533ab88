//! Reads a list of machines from a spreadsheet: CSV with any usual separator, or xlsx.
//!
//! What could be read in two ways, and what a spreadsheet has spoiled, is a [`SheetFault`] with its row.
//! No text of this crate quotes a password.

mod archive;
mod bmcs;
mod columns;
mod grid;
mod guesses;
mod headers;
mod leaked_passwords;
mod networks;
mod repeats;
mod rows;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use muster_model::{BmcProtocol, Mac};

pub use bmcs::with_protocol;
pub use guesses::{Guesses, Omission};
pub use headers::Meaning;
pub use networks::SheetNetwork;

/// The most rows of a sheet. A machine may have a row for each NIC.
pub const ROWS_MAX: usize = 100_000;

/// What a sheet says.
#[derive(Debug, Default)]
pub struct Sheet {
    /// Its columns, each with its header.
    pub columns: Vec<(String, Meaning)>,
    /// Its machines.
    pub machines: Vec<SheetEntry>,
    /// Its networks, if it is Stacki's sheet of them.
    pub networks: Vec<SheetNetwork>,
    /// What people should know of how it was read.
    pub notes: Vec<String>,
    /// The columns to leave out if the site refuses the sheet.
    pub guesses: Guesses,
    /// The note about the columns that were left out already. They may be why the site refuses it.
    pub left_out: Option<String>,
}

/// What a sheet says of one machine. An empty cell says nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SheetEntry {
    /// Its first row, as a spreadsheet counts.
    pub row: usize,
    /// Its name.
    pub name: Option<String>,
    /// Its MACs.
    pub macs: Vec<Mac>,
    /// The address to reserve for it.
    pub address: Option<Ipv4Addr>,
    /// Its serial.
    pub serial: Option<String>,
    /// Whether other machines of the sheet have this serial too, as the nodes of one chassis do.
    pub shares_serial: bool,
    /// A note for people.
    pub description: Option<String>,
    /// Its profiles.
    pub profiles: Vec<String>,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its BMC.
    pub bmc: SheetBmc,
}

/// What a sheet says of the BMC of a machine.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SheetBmc {
    /// Its host or URL.
    pub address: Option<String>,
    /// Its MAC.
    pub mac: Option<Mac>,
    /// Its user.
    pub user: Option<String>,
    /// Its password.
    pub password: Option<String>,
    /// Its protocol.
    pub protocol: Option<BmcProtocol>,
}

impl SheetBmc {
    /// What the field `address` of a machine's BMC gets.
    pub fn place(&self) -> Option<String> {
        self.address.clone().or(self.mac.map(|it| it.to_string()))
    }
}

impl std::fmt::Debug for SheetBmc {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "SheetBmc({:?}, {:?}, {:?})",
            self.place(),
            self.user,
            self.protocol
        )
    }
}

/// Something that is wrong with a sheet.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{problem}", row.map(|it| format!("row {it}: ")).unwrap_or_default())]
pub struct SheetFault {
    /// The row, as a spreadsheet counts. None if it is about the whole file.
    pub row: Option<usize>,
    /// What is wrong, and what to do.
    pub problem: String,
}

impl SheetFault {
    /// A fault of one row.
    pub fn at(row: usize, problem: impl Into<String>) -> Self {
        Self {
            row: Some(row),
            problem: problem.into(),
        }
    }

    /// A fault of the whole file.
    pub fn of_file(problem: impl Into<String>) -> Self {
        Self {
            row: None,
            problem: problem.into(),
        }
    }
}

/// A sheet that cannot be imported.
#[derive(Debug)]
pub struct FaultySheet {
    /// All that is wrong with it.
    pub faults: Vec<SheetFault>,
    /// The machines of the rows without a fault, so that a site can add what it has against them.
    pub others: Vec<SheetEntry>,
}

impl From<Vec<SheetFault>> for FaultySheet {
    fn from(faults: Vec<SheetFault>) -> Self {
        Self {
            faults,
            others: Vec::new(),
        }
    }
}

/// Reads a file. `told` says what some columns mean, by their headers. Returns all faults at once.
pub fn read(bytes: &[u8], told: &BTreeMap<String, String>) -> Result<Sheet, FaultySheet> {
    let mut notes = Vec::new();
    let grid = grid::read(bytes, &mut notes).map_err(|it| vec![it])?;
    if let Some(networks) = networks::read(&grid) {
        return networks.map_err(FaultySheet::from);
    }
    let attempt = |told: &BTreeMap<String, String>, guesses: &mut Guesses| {
        let mut notes = notes.clone();
        let table = columns::find(grid.clone(), told, &mut notes, guesses)?;
        let machines = rows::read(&table, &mut notes)?;
        Ok::<_, FaultySheet>(Sheet {
            columns: table.columns,
            machines,
            networks: Vec::new(),
            notes,
            guesses: guesses.clone(),
            left_out: None,
        })
    };
    let mut guesses = Guesses::default();
    attempt(told, &mut guesses).or_else(|faulty| {
        let reduced = guesses.omissions().into_iter().find_map(|omission| {
            let mut sheet = attempt(&omission.added_to(told), &mut Guesses::default()).ok()?;
            sheet.notes.insert(0, omission.note(&faulty.faults));
            sheet.left_out = sheet.notes.first().cloned();
            Some(sheet)
        });
        reduced.ok_or(faulty)
    })
}
