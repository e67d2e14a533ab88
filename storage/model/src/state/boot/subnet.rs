//! What a subnet of either family says about the boot of its clients.

use std::net::IpAddr;

use crate::state::table::State;
use crate::{Loaders, ObjectKind, Subnet, Subnet6};

/// The settings of a subnet that decide what its clients boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BootSubnet<'a> {
    /// `subnet` or `subnet6`.
    pub kind: ObjectKind,
    /// Its name.
    pub name: &'a str,
    /// Whether unknown machines boot the discovery system.
    pub discovery: bool,
    /// The loaders that it has chosen.
    pub loaders: &'a Loaders,
}

impl<'a> From<&'a Subnet> for BootSubnet<'a> {
    fn from(subnet: &'a Subnet) -> Self {
        Self {
            kind: ObjectKind::Subnet,
            name: &subnet.name,
            discovery: subnet.discovery,
            loaders: &subnet.loaders,
        }
    }
}

impl<'a> From<&'a Subnet6> for BootSubnet<'a> {
    fn from(subnet: &'a Subnet6) -> Self {
        Self {
            kind: ObjectKind::Subnet6,
            name: &subnet.name,
            discovery: subnet.discovery,
            loaders: &subnet.loaders,
        }
    }
}

impl State {
    /// The subnet of a client with this address.
    pub fn boot_subnet(&self, address: IpAddr) -> Option<BootSubnet<'_>> {
        match address.to_canonical() {
            IpAddr::V4(address) => self.subnet_with(&[address], address).map(Into::into),
            IpAddr::V6(address) => self.served_subnet6(address).map(Into::into),
        }
    }

    /// The subnets of both families.
    pub fn boot_subnets(&self) -> impl Iterator<Item = BootSubnet<'_>> {
        let ipv4 = self.all::<Subnet>().map(BootSubnet::from);
        ipv4.chain(self.all::<Subnet6>().map(BootSubnet::from))
    }
}
