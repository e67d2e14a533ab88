//! Kea's memfile: rows below a header. Kea quotes nothing, and writes a comma in a value as `&#x2c`.

use std::path::{Path, PathBuf};

use muster_model::Octets;
use muster_model::command::OldLease;

use super::{
    DECLINED, IPV6, LeaseFileRecord, Records, address, mac, octets, plain_hostname, seconds,
    with_colons,
};

/// The columns of Kea 2.2. Later versions add the others when they read the file.
pub const HEADER: &str = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context\n";

/// Kea's own, and those with which spreadsheets save the file again.
const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];

/// The columns that no other server's file has together.
const NEEDED_COLUMNS: [&str; 3] = ["address", "valid_lifetime", "expire"];

/// Values of the column `state`. The others are for leases that were reclaimed or released.
const STATE_BOUND: &str = "0";
const STATE_DECLINED: &str = "1";

/// The lifetime of a lease without an end.
const ENDLESS: u32 = u32::MAX;

fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".{ending}"));
    name.into()
}

/// The files into which Kea's clean-up has moved leases, in the order in which Kea reads them before its main file.
pub fn earlier_files(main: &Path) -> Vec<PathBuf> {
    // A clean-up that was stopped near its end has already put the other two into this one.
    let completed = beside(main, "completed");
    if completed.is_file() {
        return vec![completed];
    }
    let mut files = vec![beside(main, "2"), beside(main, "1")];
    files.retain(|file| file.is_file());
    files
}

/// Whether the clean-up has left a file beside this main file. A `*` in a shell names them all.
pub fn belongs_to(path: &Path, main: &Path) -> bool {
    let endings = ["1", "2", "completed", "output", "pid"];
    endings.iter().any(|it| path == beside(main, it))
        && main.extension().is_some_and(|it| it == "csv")
}

fn cells(line: &str, separator: char) -> Vec<&str> {
    line.split(separator)
        .map(|cell| cell.trim().trim_matches('"'))
        .collect()
}

/// The first line of a file. Versions of Kea differ in their columns, so cells are found by name.
struct Header {
    separator: char,
    columns: Vec<String>,
}

impl Header {
    fn of(line: &str) -> Option<Self> {
        let separators = SEPARATORS
            .into_iter()
            .filter(|separator| line.contains(*separator));
        let mut headers = separators.map(|separator| Self {
            separator,
            columns: cells(line, separator)
                .into_iter()
                .map(str::to_lowercase)
                .collect(),
        });
        headers.find(|header| {
            NEEDED_COLUMNS
                .iter()
                .all(|name| header.position(name).is_some())
        })
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|column| column == name)
    }
}

struct MemfileRow<'a> {
    header: &'a Header,
    cells: Vec<&'a str>,
}

impl MemfileRow<'_> {
    /// Empty if the file has no such column.
    fn cell(&self, name: &str) -> &str {
        let cell = self.header.position(name).and_then(|at| self.cells.get(at));
        cell.copied().unwrap_or_default()
    }

    fn filled(&self, name: &str) -> Option<&str> {
        Some(self.cell(name)).filter(|cell| !cell.is_empty())
    }

    fn records(&self) -> Vec<Result<LeaseFileRecord, String>> {
        let columns = self.header.columns.len();
        if self.cells.iter().all(|cell| cell.is_empty()) {
            Vec::new()
        } else if self.header.position("duid").is_some() {
            vec![Ok(LeaseFileRecord::Remark(IPV6))]
        } else if self.cells.len() < columns {
            vec![Err(format!(
                "this row has {} of {columns} columns",
                self.cells.len()
            ))]
        } else if self.cell("state") == STATE_DECLINED {
            // The row also ends an earlier lease of its address.
            vec![Ok(LeaseFileRecord::Remark(DECLINED)), self.record()]
        } else {
            vec![self.record()]
        }
    }

    fn record(&self) -> Result<LeaseFileRecord, String> {
        let address = address(self.cell("address"))?;
        let lifetime = seconds(self.cell("valid_lifetime"))?;
        // Kea deletes a lease by writing it again without a lifetime.
        if lifetime == 0
            || self
                .filled("state")
                .is_some_and(|state| state != STATE_BOUND)
        {
            return Ok(LeaseFileRecord::Ended(address));
        }
        let end = seconds(self.cell("expire"))?;
        let is_endless = lifetime == ENDLESS;
        Ok(LeaseFileRecord::Lease(OldLease {
            address,
            mac: self.filled("hwaddr").map(mac).transpose()?.flatten(),
            client_id: self
                .filled("client_id")
                .map(octets)
                .transpose()?
                .map(Octets),
            hostname: self.filled("hostname").map(hostname),
            renewed_secs: (!is_endless).then(|| end.saturating_sub(lifetime)),
            until_secs: if is_endless { OldLease::NEVER } else { end },
        }))
    }
}

fn hostname(cell: &str) -> String {
    cell.trim_end_matches('.')
        .replace("&#x2c", ",")
        .replace("&#x26", "&")
}

pub fn is_header(line: &str) -> bool {
    Header::of(line).is_some()
}

pub fn read(text: &str) -> Records {
    let mut records = Vec::new();
    let mut latest = None;
    for (number, line) in (1..).zip(text.lines()) {
        // Files that were joined have several headers.
        if let Some(header) = Header::of(line) {
            latest = Some(header);
        } else if let Some(header) = &latest {
            let row = MemfileRow {
                header,
                cells: cells(line, header.separator),
            };
            for record in row.records() {
                records.push((number, record));
            }
        }
    }
    records
}

/// Muster does not know Kea's numbers of subnets. With `"lease-checks": "fix"`, Kea finds them by the addresses.
pub fn write(lease: &OldLease) -> String {
    let renewed = lease.renewed_secs.unwrap_or_default();
    let lifetime = match lease.until_secs {
        OldLease::NEVER => ENDLESS,
        until => until.saturating_sub(renewed),
    };
    format!(
        "{},{},{},{lifetime},{},1,0,0,{},0,\n",
        lease.address,
        lease.mac.map(|it| it.to_string()).unwrap_or_default(),
        lease
            .client_id
            .as_ref()
            .map(with_colons)
            .unwrap_or_default(),
        u64::from(renewed) + u64::from(lifetime),
        plain_hostname(lease).unwrap_or_default(),
    )
}
