//! Finds a password that may have slipped into the column of BMCs. The address of a BMC is shown, so
//! such a row is refused.

use std::net::IpAddr;

use muster_model::{BmcAddress, Mac};

use crate::columns::Table;
use crate::grid::GridRow;
use crate::rows::address;
use crate::{Meaning, SheetEntry};

/// What people put into the host name of a BMC.
const SIGNS: [&str; 9] = [
    "bmc", "ipmi", "drac", "ilo", "cimc", "irmc", "xcc", "mgmt", "oob",
];

/// Why the address of a row's BMC cannot be trusted.
pub fn doubt(table: &Table, row: &GridRow, entry: &SheetEntry) -> Option<String> {
    let place = entry.bmc.address.as_deref()?;
    let password = entry.bmc.password.as_deref().unwrap_or_default();
    // A column that is not read may have passwords too.
    let may_have_passwords = table.has(&Meaning::BmcPassword) || table.has(&Meaning::Ignored);
    let why = if is_literal(place) || place.parse::<Mac>().is_ok() || !may_have_passwords {
        return None;
    } else if is_literal(password) {
        "its password looks like an address"
    } else if place.contains(['.', ':']) || has_sign(place, entry) {
        return None;
    } else if has_sign(password, entry) && password.parse::<BmcAddress>().is_ok() {
        "its password looks like the name of a BMC"
    } else if may_have_moved(table, row) {
        "it has fewer cells than the header"
    } else if password.is_empty() && !is_usual_name(place) {
        "it has no password, and its BMC looks like no host name"
    } else {
        return None;
    };
    Some(format!(
        "{why}, so a password may be in the column of BMCs; check its cells, and if they are right, name the \
         BMC by its IP address or as a URL, such as https://HOST or ipmi://HOST"
    ))
}

/// An IP address or a URL.
fn is_literal(text: &str) -> bool {
    let is_url = text.contains("://") && text.parse::<BmcAddress>().is_ok();
    is_url || address(text).is_ok() || text.parse::<IpAddr>().is_ok()
}

/// As in `m1-bmc`, or with the name of the machine as in `m1-sp`.
fn has_sign(text: &str, entry: &SheetEntry) -> bool {
    let text = text.to_lowercase();
    let name = entry.name.as_deref().map(str::to_lowercase);
    SIGNS.iter().any(|sign| text.contains(sign))
        || name.is_some_and(|name| {
            text.starts_with(&format!("{name}-")) || text.ends_with(&format!("-{name}"))
        })
}

/// As in `sp01` and `R12-A`: in one letter case, and with a digit or a hyphen.
fn is_usual_name(text: &str) -> bool {
    let has_one_case = text == text.to_lowercase() || text == text.to_uppercase();
    has_one_case && text.contains(|c: char| c.is_ascii_digit() || c == '-')
}

/// Whether a row lacks so many cells that its password can have moved into the column of BMCs.
fn may_have_moved(table: &Table, row: &GridRow) -> bool {
    let missing = table.columns.len().saturating_sub(row.cells.len());
    let meanings = table.columns.iter().map(|(_, meaning)| meaning);
    let later = meanings
        .skip_while(|it| **it != Meaning::BmcAddress)
        .skip(1);
    row.is_separated && later.take(missing).any(|it| *it == Meaning::BmcPassword)
}
