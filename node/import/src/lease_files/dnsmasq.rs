//! `dnsmasq.leases`: a line for each lease, with its end, MAC, address, host name and client identifier.

use std::net::{IpAddr, Ipv6Addr};

use muster_model::command::OldLease;
use muster_model::{Mac, Octets};

use super::{
    IPV6, LeaseFileRecord, Records, address, is_blank, mac, octets, plain_hostname, seconds,
    with_colons,
};

/// Builds for routers without a clock store how long a lease lasts. No end is this early, in 1980.
const DURATION_MAX: u32 = 10 * 365 * 24 * 3600;

/// The hardware type of InfiniBand, without an address (RFC 4390).
const NO_MAC: &str = "20-";

/// Stands for a host name or a client identifier that a lease does not have.
const NONE: &str = "*";

/// The end of a lease that never ends.
const ENDLESS: u32 = 0;

pub fn is_record(line: &str) -> bool {
    match Vec::from_iter(line.split_whitespace().take(4))[..] {
        ["duid", _] => true,
        [end, _, address, _] => seconds(end).is_ok() && address.parse::<IpAddr>().is_ok(),
        _ => false,
    }
}

pub fn read(text: &str, now: u32) -> Records {
    let lines = (1..).zip(text.lines()).filter(|(_, line)| !is_blank(line));
    lines
        .filter_map(|(number, line)| Some((number, record(line, now).transpose()?)))
        .collect()
}

/// None for a line that has no lease.
fn record(line: &str, now: u32) -> Result<Option<LeaseFileRecord>, String> {
    match Vec::from_iter(line.split_whitespace())[..] {
        ["duid" | "vendorclass" | "agent-info", ..] => Ok(None),
        [_, _, leased, ..] if leased.parse::<Ipv6Addr>().is_ok() => {
            Ok(Some(LeaseFileRecord::Remark(IPV6)))
        }
        [end, hardware, leased, name, id] => Ok(Some(LeaseFileRecord::Lease(OldLease {
            address: address(leased)?,
            mac: mac_in(hardware)?,
            client_id: present(id).map(octets).transpose()?.map(Octets),
            hostname: present(name).map(str::to_owned),
            renewed_secs: None,
            until_secs: until_secs(seconds(end)?, now),
        }))),
        _ => Err(
            "a lease has five fields: its end, MAC, address, host name and client identifier"
                .to_owned(),
        ),
    }
}

fn present(field: &str) -> Option<&str> {
    (field != NONE).then_some(field)
}

/// Other hardware than Ethernet has its type in front, with one dash.
fn mac_in(hardware: &str) -> Result<Option<Mac>, String> {
    match hardware.split_once('-') {
        Some((_, "")) => Ok(None),
        Some((_, rest)) if !rest.contains('-') => mac(rest),
        _ => mac(hardware),
    }
}

fn until_secs(written: u32, now: u32) -> u32 {
    match written {
        ENDLESS => OldLease::NEVER,
        duration @ ..DURATION_MAX => now.saturating_add(duration),
        end => end,
    }
}

pub fn write(lease: &OldLease) -> String {
    let end = match lease.until_secs {
        OldLease::NEVER => ENDLESS,
        end => end,
    };
    let hardware = lease.mac.map_or(NO_MAC.to_owned(), |mac| mac.to_string());
    let name = plain_hostname(lease).unwrap_or(NONE);
    let id = lease
        .client_id
        .as_ref()
        .map_or(NONE.to_owned(), with_colons);
    format!("{end} {hardware} {} {name} {id}\n", lease.address)
}
