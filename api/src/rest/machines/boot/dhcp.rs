//! What `boot explain` says about DHCP, on which the rest of a plan depends.

use muster_site::dhcp_notes::Redirect;
use muster_site::{dhcp_notes, visible};
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::model::{ClientKey, Mac};
use muster_types::dhcp::{DhcpNote, DhcpNoteCode};
use muster_types::machines::BootPlan;

/// Adds the notes about a NIC. `heard` are those that the nodes have made about its requests.
pub fn add_notes(
    permissions: &Permissions,
    state: &State,
    mac: Mac,
    heard: Vec<DhcpNote>,
    plan: &mut BootPlan,
) {
    let leases = state.leases_of(&ClientKey::Mac(mac));
    let leases = leases
        .map(|record| &record.object)
        .chain(state.identified_lease(mac));
    let reserved = leases.filter_map(|lease| dhcp_notes::reserved_address(state, lease));
    plan.dhcp_notes = dhcp_notes::shown(permissions, state, heard, reserved);
    let has_other_firmware = |note: &DhcpNote| note.code == DhcpNoteCode::NoBootFile;
    if plan.dhcp_notes.iter().any(has_other_firmware) {
        return;
    }
    let machine = state.machine_with_mac(mac);
    let macs = machine.map_or(std::slice::from_ref(&mac), |machine| &machine.macs);
    for redirect in dhcp_notes::redirects(state, macs, None) {
        plan.dhcp_notes.push(redirect.note(permissions));
        if visible::site(permissions) {
            correct_uefi_loader(&redirect, plan);
        }
    }
}

fn correct_uefi_loader(redirect: &Redirect, plan: &mut BootPlan) {
    (plan.uefi_loader, plan.uefi_loader_reason) = match (&redirect.uefi_loader, redirect.server()) {
        (None, _) => return,
        (Some(file), Some(server)) => (
            file.clone(),
            format!("DHCP sends it to {server} for this file"),
        ),
        (Some(_), None) => ("none".to_owned(), "DHCP gives it no boot file".to_owned()),
    };
}
