//! The interfaces of one device: how they are stacked, and which of them belong to its BMC.

use std::collections::BTreeSet;

use muster_model::Mac;

use super::inventory::NetboxReference;
use super::last_import::LastImport;
use super::{Address, Device, Interface, place_of};
use crate::report::MigrationReport;
use crate::site;

/// The type of a bond.
const BOND_TYPE: &str = "lag";

/// The types of interfaces that are no ports.
const VIRTUAL_TYPES: [&str; 3] = ["virtual", BOND_TYPE, "bridge"];

/// How many interfaces may be stacked, such as a VLAN on a bridge on a bond. NetBox does not forbid loops.
const STACK_MAX: usize = 4;

/// An interface with its valid MACs, the primary one first.
pub struct Nic<'a> {
    pub interface: &'a Interface,
    pub macs: Vec<Mac>,
    pub addresses: Vec<&'a Address>,
    /// Whether it is for management only, as the port of a BMC is.
    pub is_management: bool,
}

impl<'a> Nic<'a> {
    pub fn new(
        interface: &'a Interface,
        addresses: Vec<&'a Address>,
        report: &mut MigrationReport,
    ) -> Self {
        let others = interface.mac_addresses.iter().flatten();
        let texts = others.map(|other| &other.mac_address);
        let mut macs = Vec::new();
        for text in interface.mac_address.iter().chain(texts) {
            let mac = site::mac(text, &place_of(interface), report);
            macs.extend(mac.filter(|mac| !macs.contains(mac)));
        }
        Self {
            interface,
            macs,
            addresses,
            is_management: interface.mgmt_only,
        }
    }

    pub fn has(&self, address: Option<NetboxReference>) -> bool {
        address.is_some_and(|wanted| self.addresses.iter().any(|own| own.id == wanted.id))
    }

    fn is_port(&self) -> bool {
        !VIRTUAL_TYPES.contains(&self.interface.kind.value.as_str())
    }

    fn is_on_top_of(&self, lower: &Self) -> bool {
        let link = |nic: &Self| {
            Some(NetboxReference {
                id: nic.interface.id,
            })
        };
        self.interface.parent == link(lower)
            || [lower.interface.lag, lower.interface.bridge].contains(&link(self))
    }
}

/// Corrects `mgmt_only` by the addresses of the device. Sites also set it on the port by which they log in to the OS.
/// So if the BMC has its address on another port, the one with the primary address belongs to the machine.
///
/// A device that the last import had without a machine does not become one by this: it may be a switch, or the site may
/// have its own machine with that MAC, and the apply would be refused. Returns whether the correction is withheld.
pub fn mark_management(device: &Device, nics: &mut [Nic<'_>], last: &LastImport) -> bool {
    let primary = primary_stack(device, nics);
    let has_own_bmc_port =
        device.oob_ip.is_some() && !primary.iter().any(|nic| nic.has(device.oob_ip));
    let macs: Vec<Mac> = nics.iter().flat_map(|nic| &nic.macs).copied().collect();
    let is_withheld = has_own_bmc_port
        && !macs_of(&primary).is_empty()
        && last.had_without_machine(device, &macs);
    let primary: BTreeSet<usize> = primary.iter().map(|nic| nic.interface.id).collect();
    for nic in nics {
        if has_own_bmc_port && !is_withheld && primary.contains(&nic.interface.id) {
            nic.is_management = false;
        } else if nic.has(device.oob_ip) && !nic.has(device.primary_ip4) {
            nic.is_management = true;
        }
    }
    is_withheld
}

/// The MACs of the machine. Those below the primary address come first, because templates take the first MAC.
///
/// Bonds and VLANs repeat the MACs of the ports, or have made-up ones. They count only if no port has a MAC, or if the
/// machine had their MAC `before`. The bond with the primary address also counts if its own members have none.
pub fn machine_macs(device: &Device, nics: &[Nic<'_>], before: &[Mac]) -> Vec<Mac> {
    let has_port = |nics: &[&Nic<'_>]| nics.iter().any(|nic| nic.is_port() && !nic.macs.is_empty());
    let all: Vec<&Nic<'_>> = nics.iter().filter(|nic| !nic.is_management).collect();
    let mut primary = primary_stack(device, nics);
    primary.retain(|nic| !nic.is_management);

    let mut counted = all.clone();
    if has_port(&all) {
        counted.retain(|nic| nic.is_port());
    }
    if !has_port(&primary) {
        counted.extend(
            primary
                .iter()
                .filter(|nic| nic.interface.kind.value == BOND_TYPE),
        );
    }
    let mut macs = macs_of(&counted);
    let primary_macs = macs_of(&primary);
    macs.sort_by_key(|mac| {
        let position = primary_macs.iter().position(|first| first == mac);
        position.unwrap_or(usize::MAX)
    });
    let mut former = macs_of(&all);
    former.retain(|mac| before.contains(mac) && !macs.contains(mac));
    [macs, former].concat()
}

/// The MACs of an interface and of those below it.
pub fn stacked_macs<'a>(nics: &[Nic<'a>], top: &Nic<'a>) -> Vec<Mac> {
    macs_of(&stack(nics, top))
}

/// Each MAC once.
fn macs_of(nics: &[&Nic<'_>]) -> Vec<Mac> {
    let mut seen = BTreeSet::new();
    let macs = nics.iter().flat_map(|nic| &nic.macs).copied();
    macs.filter(|mac| seen.insert(*mac)).collect()
}

/// The interface with the primary address, and those below it.
fn primary_stack<'n, 'a>(device: &Device, nics: &'n [Nic<'a>]) -> Vec<&'n Nic<'a>> {
    let top = nics.iter().find(|nic| nic.has(device.primary_ip4));
    top.map(|top| stack(nics, top)).unwrap_or_default()
}

/// An interface and those below it: the members of a bond or a bridge, and the parent of a VLAN.
fn stack<'n, 'a>(nics: &'n [Nic<'a>], top: &'n Nic<'a>) -> Vec<&'n Nic<'a>> {
    let mut stack = Vec::new();
    let mut layer = vec![top];
    for _ in 0..STACK_MAX {
        stack.extend(&layer);
        layer.retain(|nic| !nic.is_port());
        if layer.is_empty() {
            break;
        }
        let is_below = |lower: &&Nic<'a>| layer.iter().any(|upper| upper.is_on_top_of(lower));
        layer = nics.iter().filter(is_below).collect();
    }
    stack
}
