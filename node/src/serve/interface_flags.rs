//! Refuses an interface that a flag names, if `--listen` leaves nothing to serve on it.

use muster_config::ServeOptions;
use muster_raft::ListenAddresses;

use super::services::{dns_interfaces, interfaces};
use super::{ServeError, system};
use crate::dhcp::Interfaces;
use crate::dhcp::interfaces::has_no_link;
use crate::ethernet::{InterfaceEntry, interface_entries};

/// Checks `--dhcp-interfaces` and `--dns-interfaces`, once the host has the addresses of `--listen`.
pub(super) fn check(options: &ServeOptions) -> Result<(), ServeError> {
    let (dhcp, dns) = (
        interfaces(&options.dhcp_interfaces)?,
        dns_interfaces(options)?,
    );
    if options.witness || options.listen.is_empty() {
        return Ok(());
    }
    let listen = ListenAddresses::new(&options.listen);
    let entries = interface_entries().map_err(std::io::Error::from);
    let mut host = Vec::from_iter(entries.map_err(system("cannot list the network interfaces"))?);
    check_flag("--dns-interfaces", &dns, &listen, &host)?;
    // In a routed network, the flag names the NICs by which relays reach an address that is on none of them.
    let is_routed = host.iter().any(|entry| {
        let address = entry.routable().filter(|it| !it.is_loopback());
        has_no_link(entry.flags) && address.is_some_and(|it| listen.includes(it))
    });
    if is_routed {
        return Ok(());
    }
    // There, `lo` stands for all NICs.
    host.retain(|entry| !has_no_link(entry.flags));
    check_flag("--dhcp-interfaces", &dhcp, &listen, &host)
}

/// An interface without addresses may still get one.
fn check_flag(
    flag: &str,
    wanted: &Interfaces,
    listen: &ListenAddresses,
    host: &[InterfaceEntry],
) -> Result<(), ServeError> {
    let Interfaces::Named(names) = wanted else {
        return Ok(());
    };
    for name in names {
        let entries = host.iter().filter(|entry| entry.name == *name);
        let addresses = Vec::from_iter(entries.filter_map(InterfaceEntry::routable));
        if let Some(first) = addresses.first()
            && !addresses.iter().any(|it| listen.includes(*it))
        {
            return Err(ServeError::Usage(format!(
                "{flag} names {name}, but --listen has none of its addresses; add {first} to --listen (MUSTER_LISTEN), \
                 or remove {name} from {flag}"
            )));
        }
    }
    Ok(())
}
