//! The names of a machine come from params, zones and reservations, which its reader may not be allowed to read.

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{Machine, ObjectKind};
use muster_storage::state::os_host_name;

/// The names of a machine, as far as they may be read.
pub fn machine_names(permissions: &Permissions, state: &State, machine: &Machine) -> Vec<String> {
    let reads_domains = super::field(permissions, &AccessTarget::machine(machine), "params");
    let reads_aliases = super::all(permissions, ObjectKind::Zone)
        && super::all(permissions, ObjectKind::Reservation);
    let host = os_host_name(&machine.name);
    let mut names = state.machine_names(machine, state.time());
    names.retain(|name| {
        if os_host_name(name) != host {
            return reads_aliases;
        }
        reads_domains || !name.contains('.') || name.eq_ignore_ascii_case(&machine.name)
    });
    names
}
