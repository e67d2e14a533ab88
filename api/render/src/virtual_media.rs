//! The iPXE ISO that a BMC mounts as virtual media.
//!
//! It is one artifact, the template, in which placeholders are replaced with the script of a machine. That script only
//! sets up a NIC and asks for `boot.ipxe`, so the ISO has no token and starts no install by itself (invariant 10).
//! It depends on nothing but the state, because a BMC may read its parts from different nodes.

mod script;
mod template;

use std::net::Ipv4Addr;

use muster_storage::State;
use muster_storage::model::{Arch, LeaseState, Machine};

use crate::addressee;
pub use script::script;
pub use template::{ARTIFACT, artifact, placeholders};

const MAKE: &str = "run `/usr/share/muster/virtual-media.sh IPXE_ISO` and upload the result";

/// Why a machine cannot boot from virtual media.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VirtualMediaError {
    /// Nobody has uploaded the template.
    #[error("there is no artifact `{}`; {}", ARTIFACT, MAKE)]
    NoTemplate,
    /// The artifact is some other file.
    #[error("the artifact `{}` was not made for virtual media; {}", ARTIFACT, MAKE)]
    BadTemplate,
    /// The script could not find a NIC.
    #[error("the machine has no MAC; add that of its boot NIC to `macs`")]
    NoMac,
    /// The firmware would refuse iPXE.
    #[error("the ISO is not signed; turn Secure Boot off and set param `secure-boot` to false")]
    SecureBoot,
    /// The ISO has no loader for the machine.
    #[error("the ISO boots only x86-64 machines; boot this one from the network")]
    Architecture,
    /// Two hosts would have the same address.
    #[error(
        "the reserved address {0} is leased to another client; see `muster leases get {0}`, or reserve another one"
    )]
    AddressTaken(Ipv4Addr),
}

/// Everything in the state that keeps a machine from booting its ISO.
pub fn errors(state: &State, machine: &Machine) -> Vec<VirtualMediaError> {
    let mut errors = Vec::from_iter(artifact(state).err());
    if machine.macs.is_empty() {
        errors.push(VirtualMediaError::NoMac);
    }
    if state.wants_secure_boot(Some(machine)) {
        errors.push(VirtualMediaError::SecureBoot);
    }
    if state.arch_of(Some(machine)) == Some(Arch::Arm64) {
        errors.push(VirtualMediaError::Architecture);
    }
    let is_taken = |address: &Ipv4Addr| {
        let is_bound = state
            .lease(*address)
            .is_some_and(|lease| lease.object.state == LeaseState::Bound);
        is_bound && !addressee::is_of(state, machine, (*address).into())
    };
    let taken = state.kept_for(machine).find(is_taken);
    errors.extend(taken.map(VirtualMediaError::AddressTaken));
    errors
}
