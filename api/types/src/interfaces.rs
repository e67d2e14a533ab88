//! The network interfaces of a machine, and their addresses.

use muster_model::access::Verb;

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Endpoint, get};

endpoints! {
    /// The NICs, bonds, bridges and VLANs of a machine, with their addresses.
    pub const GET_MACHINE_INTERFACES: Endpoint<MachineInterfaces> = get("/machines/{key}/interfaces", OfKind(Verb::Read));
}

answers! {
    /// The network interfaces of a machine.
    pub struct MachineInterfaces {
        /// Name of the machine.
        pub machine: String = "m1",
        /// The address at which it is reached.
        pub primary_address: Option<String> = "10.77.0.50",
        /// The interfaces of its param `network`, then its other NICs.
        pub interfaces: Vec<NetworkInterface>,
        /// Its static addresses that something else has too, and other likely mistakes.
        pub warnings: Vec<String> = ["the static address 10.77.0.50 is also that of machine `m2`; change one of them"],
    }

    /// A NIC, a bond, a bridge or a VLAN.
    pub struct NetworkInterface {
        /// Its name in the param `network`, or else during discovery.
        pub name: Option<String> = "bond0",
        /// `nic`, `bond`, `bridge` or `vlan`.
        pub interface_type: String = "bond",
        /// The MAC of a NIC.
        pub mac: Option<String> = "52:54:00:00:00:50",
        /// The interfaces that it is built on.
        pub members: Vec<String> = ["eno1", "eno2"],
        /// Its addresses.
        pub addresses: Vec<InterfaceAddress>,
    }

    /// An address of an interface.
    pub struct InterfaceAddress {
        /// The address.
        pub address: String = "10.77.0.50",
        /// `static`, `lease`, `reservation` if it is not leased now, `external` from another DHCP server, `dhcp6`, or
        /// `unused` for a static one that does not count now.
        pub source: String = "lease",
    }
}
