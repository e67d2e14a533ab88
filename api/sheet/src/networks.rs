//! Stacki's sheet of networks: `NETWORK,ADDRESS,MASK,GATEWAY,MTU,ZONE,DNS,PXE`.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use crate::grid::{GridRow, TITLES_MAX};
use crate::headers::meaning_of;
use crate::rows::{address, is_nothing, is_true};
use crate::{Meaning, Sheet, SheetFault};

/// The headers, with the fields of a subnet that they give. The first three are required.
const HEADERS: [(&str, &str); 7] = [
    ("network", "name"),
    ("address", "cidr"),
    ("mask", "cidr"),
    ("gateway", "routers"),
    ("zone", "domain_name"),
    ("mtu", "options.26"),
    ("pxe", "mode"),
];

/// What a sheet says of one network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SheetNetwork {
    /// Its row.
    pub row: usize,
    /// Its name.
    pub name: String,
    /// Its addresses.
    pub cidr: Ipv4Net,
    /// Its router.
    pub gateway: Option<Ipv4Addr>,
    /// Its domain.
    pub zone: Option<String>,
    /// Its MTU.
    pub mtu: Option<u16>,
    /// Whether machines boot on it.
    pub boots: bool,
}

/// None if this is no sheet of networks.
pub fn read(rows: &[GridRow]) -> Option<Result<Sheet, Vec<SheetFault>>> {
    let place = |row: &GridRow, name: &str| {
        row.cells
            .iter()
            .position(|it| it.text.trim().eq_ignore_ascii_case(name))
    };
    let is_header = |row: &GridRow| {
        HEADERS
            .iter()
            .take(3)
            .all(|(name, _)| place(row, name).is_some())
            && !row.cells.iter().any(|it| {
                matches!(
                    meaning_of(&it.text),
                    Some(Meaning::Name | Meaning::Mac | Meaning::Serial)
                )
            })
    };
    let (header, rows) = rows
        .get(rows.iter().take(TITLES_MAX).position(is_header)?..)?
        .split_first()?;
    let (mut sheet, mut faults) = (Sheet::default(), Vec::new());
    for cell in &header.cells {
        let field = HEADERS
            .iter()
            .find(|(name, _)| cell.text.trim().eq_ignore_ascii_case(name));
        sheet.columns.push((
            cell.text.trim().to_owned(),
            field.map_or(Meaning::Ignored, |(_, it)| Meaning::OfSubnet(it)),
        ));
    }
    let places = HEADERS.map(|(name, _)| (name, place(header, name)));
    let mut names = BTreeSet::new();
    for row in rows {
        let cell = |name: &'static str| {
            let (_, column) = places.iter().find(|(known, _)| *known == name)?;
            Some(row.cells.get((*column)?)?.text.trim()).filter(|it| !is_nothing(it))
        };
        match network(row.number, cell) {
            Ok(network) if !names.insert(network.name.clone()) => {
                faults.push(SheetFault::at(
                    row.number,
                    format!("network `{}` is in an earlier row too", network.name),
                ));
            }
            Ok(network) => sheet.networks.push(network),
            Err(problem) => faults.push(SheetFault::at(row.number, problem)),
        }
    }
    if rows.is_empty() {
        faults.push(SheetFault::of_file(
            "the spreadsheet has a header, but no networks",
        ));
    }
    Some(if faults.is_empty() {
        Ok(sheet)
    } else {
        Err(faults)
    })
}

fn network<'a>(
    row: usize,
    cell: impl Fn(&'static str) -> Option<&'a str>,
) -> Result<SheetNetwork, String> {
    let needed = |name| cell(name).ok_or(format!("column `{name}` is empty"));
    let (start, mask) = (address(needed("address")?)?, needed("mask")?);
    let cidr = match mask.trim_start_matches('/').parse() {
        Ok(length) => Ipv4Net::new(start, length),
        Err(_) => Ipv4Net::with_netmask(start, address(mask)?),
    };
    Ok(SheetNetwork {
        row,
        name: needed("network")?.to_owned(),
        cidr: cidr
            .map_err(|_| "column `mask` has no network mask; write it as in 255.255.255.0")?,
        gateway: cell("gateway").map(address).transpose()?,
        zone: cell("zone").map(str::to_owned),
        mtu: cell("mtu")
            .map(str::parse)
            .transpose()
            .map_err(|_| "column `mtu` has no plain number; write it as in 9000")?,
        boots: cell("pxe").is_some_and(is_true),
    })
}
