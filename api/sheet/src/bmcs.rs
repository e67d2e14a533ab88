//! How other tools name a BMC, and how Muster does.

use muster_model::{BmcAddress, BmcHost};

/// Drivers of Metal3 and Ironic for BMCs that speak Redfish, although the name does not say so.
const REDFISH_DRIVERS: [&str; 8] = [
    "idrac",
    "idrac-virtualmedia",
    "ilo",
    "ilo4",
    "ilo4-virtualmedia",
    "ilo5",
    "ilo5-virtualmedia",
    "irmc",
];

/// What the NIC of a BMC is called in a sheet with a row for each NIC.
const NICS: [&str; 7] = ["ipmi", "bmc", "idrac", "ilo", "cimc", "irmc", "xcc"];

/// Those of Redfish and IPMI. Tools write one of them whatever the protocol is, so it must not be kept.
const USUAL_PORTS: [u16; 2] = [443, 623];

/// Whether a NIC, named in lower case, is that of the BMC.
pub fn is_nic(name: &str) -> bool {
    NICS.contains(&name)
}

/// The name of a driver as that of its protocol.
pub fn protocol(driver: &str) -> &str {
    let lower = driver.to_ascii_lowercase();
    match lower.trim_end_matches("+https") {
        "libvirt" => "ipmi",
        name if REDFISH_DRIVERS.contains(&name) => "redfish",
        _ => driver,
    }
}

/// An address whose URL names a protocol in place of a driver.
pub fn with_protocol(address: &str) -> String {
    match address.split_once("://") {
        Some((driver, rest)) => format!("{}://{rest}", protocol(driver)),
        None => address.to_owned(),
    }
}

/// An address with the port from another column.
pub fn with_port(address: &str, port: u16) -> Result<String, String> {
    let place: BmcAddress = address.parse()?;
    if port == 0 || USUAL_PORTS.contains(&port) || place.port == Some(port) {
        return Ok(address.to_owned());
    }
    let (BmcHost::Name(host), None) = (place.host, place.port) else {
        return Err(format!(
            "its BMC is named by a MAC or has a port already, so it cannot have the port {port}; remove one"
        ));
    };
    let (scheme, rest) = match address.split_once("://") {
        Some((scheme, rest)) => (format!("{scheme}://"), rest),
        None => (String::new(), address),
    };
    let path = rest.trim_start_matches(|c: char| c != '/');
    Ok(match host.contains(':') {
        true => format!("{scheme}[{host}]:{port}{path}"),
        false => format!("{scheme}{host}:{port}{path}"),
    })
}
