//! The parts of the param `network` that DHCP, DNS and lists leave out, and why.

use std::fmt;

use crate::Mac;

/// A part of netplan settings that does not count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NetworkOmission {
    /// All of them, because they are past a limit.
    TooLarge {
        /// What they have too many of.
        what: &'static str,
        /// How many of that can be read.
        limit: usize,
    },
    /// A member that is not declared.
    UnknownMember {
        /// The bond, bridge or VLAN.
        interface: String,
        /// The name that it lists.
        member: String,
    },
    /// A member that an earlier bond or bridge has.
    SharedMember {
        /// The later bond or bridge.
        interface: String,
        /// The name that it lists.
        member: String,
    },
    /// A MAC with which an interface asks for a lease, and that is not in the machine's `macs`.
    ForeignMac {
        /// The interface.
        interface: String,
        /// Its `macaddress`.
        mac: Mac,
    },
}

impl fmt::Display for NetworkOmission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooLarge { what, limit } => write!(
                f,
                "it has more than {limit} {what}, so DHCP, DNS and lists ignore all of it, although the OS gets it; \
                 keep its static addresses outside the pools, or make it smaller"
            ),
            Self::UnknownMember { interface, member } => write!(
                f,
                "{interface} is built on {member}, which is not declared and is ignored; declare it, or correct its name"
            ),
            Self::SharedMember { interface, member } => write!(
                f,
                "{member} is ignored as a member of {interface}, because it is already in a bond or bridge; list it once"
            ),
            Self::ForeignMac { interface, mac } => write!(
                f,
                "{interface} asks for its lease with {mac}, so DHCP takes it for another client, and gives it no address \
                 of the machine; add {mac} to the machine's `macs`"
            ),
        }
    }
}
