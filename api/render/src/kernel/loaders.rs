//! Whether the boot loaders that a machine may get can pass a command line on.

use std::net::IpAddr;

use muster_storage::State;
use muster_storage::model::{Bootenv, Machine, Sha256, Subnet, Subnet6};

use super::{KernelLine, Language, loaded};
use crate::machine_token::as_long;
use muster_input::options;

/// What decides whether a machine is held because of its kernel arguments.
#[derive(Debug)]
pub struct Loaders {
    node: IpAddr,
    files: Vec<(String, Sha256)>,
    is_only_ipxe: bool,
}

impl Loaders {
    /// For a machine that boots this bootenv from a node.
    pub fn of(state: &State, bootenv: &Bootenv, machine: &Machine, node: IpAddr) -> Self {
        let medium = state.medium_of(&bootenv.name, Some(machine));
        Self {
            node,
            files: loaded(state, bootenv, medium, false),
            is_only_ipxe: !may_have_another_loader(state, machine),
        }
    }

    /// Why the machine would be held with these rendered arguments, whichever loader it gets.
    pub fn problem(&self, arguments: &str) -> Option<String> {
        let line = match KernelLine::read(&as_long(arguments)) {
            Ok(line) => line,
            Err(problem) => return Some(problem),
        };
        let held = line.held_by(self.node, &self.files);
        let is_held = self.is_only_ipxe || held.len() == Language::ALL.len();
        let mut of_ipxe = held.into_iter().filter(|(it, _)| *it == Language::Ipxe);
        Some(of_ipxe.next().filter(|_| is_held)?.1)
    }
}

/// Whether the machine may get a loader other than iPXE, because somebody chose one: for the machine, or on the
/// subnets where it has been. If it was on none, all subnets count.
fn may_have_another_loader(state: &State, machine: &Machine) -> bool {
    let sends = |subnet: &Subnet| {
        !subnet.loaders.is_empty()
            || !machine.boots_from_muster() && options::subnet_names_boot_file(state, subnet)
    };
    let mut macs = machine.macs.iter();
    let leased = state.leases_on_nics(machine).map(|lease| lease.address);
    let own = leased.chain(state.kept_for(machine));
    let mut own = own.filter_map(|it| state.subnet_with(&[it], it)).peekable();
    let sends6 = |subnet: &Subnet6| !subnet.loaders.is_empty();
    let addresses6 = state.taken_addresses6(machine);
    let mut own6 = addresses6
        .iter()
        .filter_map(|address| state.subnet6_with(*address));
    let by_subnet = if own.peek().is_some() || !addresses6.is_empty() {
        own.any(sends) || own6.any(sends6)
    } else {
        state.all::<Subnet>().any(sends) || state.all::<Subnet6>().any(sends6)
    };
    options::machine_names_boot_file(state, machine)
        || macs.any(|mac| !state.chosen_loaders(*mac, None).is_empty())
        || by_subnet
}
