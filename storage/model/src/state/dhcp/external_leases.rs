//! The addresses of machines in subnets in proxy mode. Another DHCP server grants them, and nodes learn them from the
//! REQUESTs that clients broadcast. They are stored with the timeline of each machine.

use std::net::Ipv4Addr;
use std::sync::Arc;

use uuid::Uuid;

use crate::command::{Command, Effect};
use crate::state::boot::timeline::empty;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{ExternalLease, Mac, Machine, NodeId, SubnetMode, TimelineStep};

impl State {
    /// Whether an address is in a subnet in proxy mode. Any lease of this cluster there is from an earlier mode.
    pub fn is_proxied(&self, address: Ipv4Addr) -> bool {
        self.subnet_with(&[address], address)
            .is_some_and(|subnet| subnet.mode == SubnetMode::Proxy)
    }

    /// The addresses that a machine has from other DHCP servers, in the order of its NICs.
    pub fn external_leases<'a>(
        &'a self,
        machine: &'a Machine,
    ) -> impl Iterator<Item = ExternalLease> + 'a {
        let timeline = self.timeline(machine.uuid);
        let of_nic = move |mac: &Mac| {
            timeline?
                .external_leases
                .iter()
                .find(|lease| lease.mac == *mac)
        };
        let leases = machine.macs.iter().filter_map(of_nic).copied();
        leases.filter(|lease| self.is_proxied(lease.address))
    }

    /// The NIC of a machine that has this address from another DHCP server.
    pub fn external_client(&self, address: Ipv4Addr) -> Option<Mac> {
        let machine = self.machine_with_uuid(*self.external_leases.get(&address)?)?;
        let lease = self
            .external_leases(machine)
            .find(|lease| lease.address == address)?;
        Some(lease.mac)
    }

    /// The write for an address that a client has requested, if a machine gains or loses an address by it.
    pub fn external_lease_update(&self, node: NodeId, lease: ExternalLease) -> Option<Command> {
        let is_needed = self.changes_external_leases(lease);
        is_needed.then_some(Command::SawExternalLease { node, lease })
    }

    fn changes_external_leases(&self, lease: ExternalLease) -> bool {
        let registered = Some(lease.mac).filter(|mac| self.machines_by_mac.contains_key(mac));
        self.external_client(lease.address) != registered && self.is_proxied(lease.address)
    }

    pub(in crate::state) fn saw_external_lease(
        &mut self,
        context: Context<'_>,
        node: NodeId,
        lease: ExternalLease,
    ) -> Effect {
        // Every node on the link sees the request, and may propose this.
        if !self.changes_external_leases(lease) {
            return Effect::Done;
        }
        let address = lease.address;
        if let Some(former) = self.external_leases.get(&address).copied() {
            self.change_external_leases(former, |leases| {
                leases.retain(|old| old.address != address)
            });
        }
        if let Some(Machine { uuid, macs, .. }) = self.machine_with_mac(lease.mac).cloned() {
            self.change_external_leases(uuid, |leases| {
                leases.retain(|old| old.mac != lease.mac && macs.contains(&old.mac));
                leases.push(lease);
            });
            self.note(
                context,
                uuid,
                Some(node),
                TimelineStep::ExternallyBound { address },
            );
        }
        Effect::Done
    }

    fn change_external_leases(
        &mut self,
        machine: Uuid,
        change: impl FnOnce(&mut Vec<ExternalLease>),
    ) {
        let mut timeline = self
            .timeline(machine)
            .cloned()
            .unwrap_or_else(|| empty(machine));
        change(&mut timeline.external_leases);
        self.put(
            RowKey::Timeline(machine),
            Some(StateRow::Timeline(Arc::new(timeline))),
        );
    }
}
