//! Reads and writes the lease files of other DHCP servers. Each format has a module.

mod dnsmasq;
pub(crate) mod isc;
mod kea;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use clap::ValueEnum;
use muster_input::file;
use muster_input::macs::{CUT_OFF, is_cut_off};
use muster_model::command::OldLease;
use muster_model::{Mac, Octets};

use crate::ImportError;

/// The largest file. ISC dhcpd takes about 350 MB for a million leases, and appends to that for an hour.
const FILE_MAX: usize = 1 << 30;

/// Whose lease file it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// `dhcpd.leases` of ISC dhcpd.
    Isc,
    /// `kea-leases4.csv` of Kea.
    Kea,
    /// `dnsmasq.leases` of dnsmasq.
    Dnsmasq,
}

impl Format {
    /// What a file has before its leases.
    pub fn header(self) -> &'static str {
        match self {
            Self::Kea => kea::HEADER,
            Self::Isc | Self::Dnsmasq => "",
        }
    }

    /// A lease as the file has it.
    pub fn write(self, lease: &OldLease) -> String {
        match self {
            Self::Isc => isc::write(lease),
            Self::Kea => kea::write(lease),
            Self::Dnsmasq => dnsmasq::write(lease),
        }
    }

    /// The format of the first line that only one of them can have.
    fn of(text: &str) -> Option<Self> {
        text.lines().find_map(|line| match line {
            _ if isc::is_record(line) => Some(Self::Isc),
            _ if kea::is_header(line) => Some(Self::Kea),
            _ if dnsmasq::is_record(line) => Some(Self::Dnsmasq),
            _ => None,
        })
    }
}

/// What a record of a file says.
#[derive(Debug, PartialEq)]
enum LeaseFileRecord {
    /// A client has the address.
    Lease(OldLease),
    /// Nobody has it any more.
    Ended(Ipv4Addr),
    /// Something that is not imported, and that people should know of.
    Remark(&'static str),
}

const DECLINED: &str =
    "addresses that were found in use are not imported; Muster checks for itself";
const IPV6: &str = "leases of IPv6 are not imported";

/// The records of a file with their lines, or what is wrong there.
type Records = Vec<(usize, Result<LeaseFileRecord, String>)>;

/// What some files say together.
#[derive(Debug, Default)]
pub struct Contents {
    /// The files that were read.
    pub files: Vec<String>,
    /// The latest lease of each address. It may have ended since.
    pub leases: BTreeMap<Ipv4Addr, OldLease>,
    /// What could not be read, with file and line.
    pub faults: Vec<String>,
    /// What is not imported, and where that first stands.
    pub remarks: BTreeMap<&'static str, String>,
}

impl Contents {
    /// Reads the files of one server or of several. `now` is in seconds since 1970.
    pub fn read(paths: &[PathBuf], now: u32) -> Result<Self, ImportError> {
        let mut contents = Self::default();
        for path in paths
            .iter()
            .filter(|it| !paths.iter().any(|main| kea::belongs_to(it, main)))
        {
            let mut log = BTreeMap::new();
            let text = file::text_within(path, FILE_MAX)?;
            if Format::of(&text) == Some(Format::Kea) {
                for earlier in kea::earlier_files(path) {
                    contents.replay(
                        &file::name(&earlier),
                        &file::text_within(&earlier, FILE_MAX)?,
                        now,
                        &mut log,
                    )?;
                }
            }
            contents.replay(&file::name(path), &text, now, &mut log)?;
            for (address, lease) in log {
                if contents
                    .leases
                    .get(&address)
                    .is_none_or(|it| it.recency() <= lease.recency())
                {
                    contents.leases.insert(address, lease);
                }
            }
        }
        Ok(contents)
    }

    /// The files of a server are a log: the last record of an address counts.
    fn replay(
        &mut self,
        file: &str,
        text: &str,
        now: u32,
        log: &mut BTreeMap<Ipv4Addr, OldLease>,
    ) -> Result<(), ImportError> {
        let records = match Format::of(text) {
            Some(Format::Isc) => isc::read(text),
            Some(Format::Kea) => kea::read(text),
            Some(Format::Dnsmasq) => dnsmasq::read(text, now),
            None if text.lines().all(is_blank) => Vec::new(),
            None => {
                return Err(ImportError::Usage(format!(
                    "{file}: this is not a lease file; give dhcpd.leases of ISC dhcpd, kea-leases4.csv of Kea with its \
                     header, or dnsmasq.leases"
                )));
            }
        };
        self.files.push(file.to_owned());
        for (line, record) in records {
            match record {
                Ok(LeaseFileRecord::Lease(lease)) => drop(log.insert(lease.address, lease)),
                Ok(LeaseFileRecord::Ended(address)) => drop(log.remove(&address)),
                Ok(LeaseFileRecord::Remark(remark)) => drop(
                    self.remarks
                        .entry(remark)
                        .or_insert_with(|| format!("{file}:{line}")),
                ),
                Err(problem) => self.faults.push(format!("{file}:{line}: {problem}")),
            }
        }
        Ok(())
    }
}

fn is_blank(line: &str) -> bool {
    line.trim_start().chars().next().is_none_or(|it| it == '#')
}

/// A text of the file, as a message can show it.
fn quoted(text: &str) -> String {
    format!(
        "`{}`",
        String::from_iter(text.chars().take(60)).escape_debug()
    )
}

fn address(text: &str) -> Result<Ipv4Addr, String> {
    text.parse()
        .map_err(|_| format!("{} is not an IPv4 address", quoted(text)))
}

/// Reads seconds. More than 32 bits can have stand for never.
fn seconds(text: &str) -> Result<u32, String> {
    let secs: u64 = text
        .parse()
        .map_err(|_| format!("{} is not a number of seconds", quoted(text)))?;
    Ok(u32::try_from(secs).unwrap_or(OldLease::NEVER))
}

/// Reads `01:a:FF`.
fn octets(text: &str) -> Result<Vec<u8>, String> {
    let octets = text
        .split([':', '-'])
        .map(|it| u8::from_str_radix(it, 16).ok());
    let octets: Option<_> = octets.collect();
    octets.ok_or_else(|| format!("{} is not a list of bytes such as 01:52:54", quoted(text)))
}

/// A hardware address of another length is no MAC. Such a client is known by its identifier.
fn mac(text: &str) -> Result<Option<Mac>, String> {
    if is_cut_off(text) {
        return Err(format!("the MAC {} {CUT_OFF}", quoted(text)));
    }
    match octets(text) {
        Ok(octets) => Ok(octets.try_into().ok().map(Mac)),
        Err(_) => text
            .parse()
            .map(Some)
            .map_err(|_| format!("{} is not a MAC", quoted(text))),
    }
}

fn with_colons(Octets(octets): &Octets) -> String {
    Vec::from_iter(octets.iter().map(|it| format!("{it:02x}"))).join(":")
}

/// The host name, if every format can have it as it is. A client chooses it freely, and sends it again when it renews.
fn plain_hostname(lease: &OldLease) -> Option<&str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    lease
        .hostname
        .as_deref()
        .filter(|it| (1..=253).contains(&it.len()) && it.chars().all(is_plain))
}
