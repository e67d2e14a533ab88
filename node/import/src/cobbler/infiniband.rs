//! Which interfaces of a system are IPoIB, and how Muster knows their ports.

use std::collections::BTreeMap;

use muster_model::Mac;
use serde_json::{Map, Value, json};

use super::blend::is_on;
use super::nics::Nic;
use crate::report::MigrationReport;

const RENAMED: &str = "In the installed OS, the InfiniBand port `ib0` is called `ibport0`, and so on, because the kernel \
    may number the ports in another order. Change scripts that use the old name.";
const WITHOUT_ADDRESS: &str = "Cobbler lacks the 20-byte address of this InfiniBand port, so the param `network` matches \
    it by name. Most OSes give it another name, such as `ibp1s0`, and it then stays down. Put that name, or the address \
    that `ip link` shows, into its `match`.";
const AS_ETHERNET: &str = "This interface has a name of InfiniBand, but is set up as Ethernet because it has a MAC. If it \
    is InfiniBand, match it in the param `network` by the 20 bytes that `ip link` shows.";
const ODD_PARTITION: &str = "This partition of InfiniBand will not work. In the param `network`, name it after a port, \
    which cannot be a bond, and a P_Key from 8001 to ffff, as in `ib0.8001`.";

/// The address of an IPoIB interface (RFC 4391 §9.1.1). Cobbler takes it in place of a MAC.
pub struct PortAddress([u8; 20]);

impl PortAddress {
    pub fn of(nic: &Nic) -> Option<Self> {
        let digits = nic.text("mac_address").replace(':', "");
        hex::decode(digits).ok()?.try_into().ok().map(Self)
    }

    /// The only part that does not change.
    pub fn guid(&self) -> &[u8] {
        &self.0[12..]
    }

    /// The MAC by which DHCP knows the port: its GUID without the fourth and the fifth byte.
    pub fn mac(&self) -> Mac {
        let [.., a, b, c, _, _, d, e, f] = self.0;
        Mac([a, b, c, d, e, f])
    }

    pub fn with_colons(&self) -> String {
        self.0.map(|byte| format!("{byte:02x}")).join(":")
    }
}

/// Marks the ports, and their partitions such as `ib0.8001`.
pub fn mark(nics: &mut [Nic]) {
    let ports = nics.iter().filter(|nic| is_port(nic));
    let ports: Vec<String> = ports.map(|nic| nic.name.clone()).collect();
    for nic in nics {
        let parent = port_name(nic);
        nic.is_infiniband = ports.iter().any(|port| *port == nic.name || port == parent);
    }
}

/// A port or a partition in the param `network`, before [`match_ports`].
pub fn link(nic: &Nic) -> Map<String, Value> {
    let mode = match is_on(&nic.text("connected_mode")) {
        true => "connected",
        false => "datagram",
    };
    Map::from_iter([("infiniband-mode".into(), mode.into())])
}

/// Matches each port in `network` by its address, and reports what will not work as it did.
///
/// A partition has the GUID of its port, and needs that port in the param even if Cobbler does not have it. No port gets
/// `set-name`: a rename to a name of the kernel fails while another port has it, and that one would get the addresses.
pub fn match_ports(system: &str, nics: &[&Nic], network: &mut Value, report: &mut MigrationReport) {
    let mut by_port: BTreeMap<&str, Vec<&Nic>> = BTreeMap::new();
    for nic in nics.iter().filter(|nic| !nic.name.contains(':')) {
        let subject = format!("{system} {}", nic.name);
        if nic.is_infiniband && is_odd_partition(nic, nics) {
            report.check(&nic.record.place, &subject, ODD_PARTITION);
        } else if nic.is_infiniband {
            by_port.entry(port_name(nic)).or_default().push(nic);
        } else if nic.section() == "ethernets" && is_port_name(&nic.name) {
            report.check(&nic.record.place, &subject, AS_ETHERNET);
        }
    }
    for (name, mut interfaces) in by_port {
        // The port comes before its partitions.
        interfaces.sort_by_key(|nic| &nic.name);
        let Some(first) = interfaces.first() else {
            continue;
        };
        let (place, subject) = (&first.record.place, format!("{system} {name}"));
        let port = &mut network["ethernets"][name];
        if port.is_null() {
            *port = link(first).into();
        }
        if let Some(address) = interfaces.iter().find_map(|nic| PortAddress::of(nic)) {
            port["match"] = json!({"macaddress": address.with_colons()});
            if is_kernel_name(name) {
                report.differs(place, &subject, RENAMED);
            }
        } else if is_kernel_name(name) || !is_port_name(name) {
            report.check(place, &subject, WITHOUT_ADDRESS);
        }
    }
}

/// The name of a port, or of the port of a partition.
fn port_name(nic: &Nic) -> &str {
    nic.name.split('.').next().unwrap_or_default()
}

/// Whether it is a partition without a valid P_Key, or on something else than a port.
fn is_odd_partition(nic: &Nic, nics: &[&Nic]) -> bool {
    nic.name.split_once('.').is_some_and(|(port, pkey)| {
        let is_no_port = |other: &&Nic| other.name == port && !other.is_infiniband;
        let is_valid = pkey.len() == 4 && matches!(u16::from_str_radix(pkey, 16), Ok(0x8001..));
        !is_valid || nics.iter().any(is_no_port)
    })
}

/// A name such as `ib0`, which depends on the order in which the kernel finds the ports.
fn is_kernel_name(name: &str) -> bool {
    name.strip_prefix("ib")
        .is_some_and(|number| number.parse::<u32>().is_ok())
}

/// An interface has only one type, so the members of a bond are known by their addresses or their names.
fn is_port(nic: &Nic) -> bool {
    match nic.kind().as_str() {
        "infiniband" => true,
        "" | "na" | "slave" | "bond_slave" if nic.text("mac_address").is_empty() => {
            is_port_name(&nic.name)
        }
        "" | "na" | "slave" | "bond_slave" => PortAddress::of(nic).is_some(),
        _ => false,
    }
}

/// A name from the kernel or from systemd, such as `ib0` or `ibp1s0`. `ibft0` is Ethernet.
fn is_port_name(name: &str) -> bool {
    name.strip_prefix("ib").is_some_and(|rest| {
        let number = rest.strip_prefix(['o', 'p', 'P', 's']).unwrap_or(rest);
        number.starts_with(|sign: char| sign.is_ascii_digit())
    })
}
