//! Who has a name, an address or a serial that the state does not keep unique. The check of permissions asks this.

use std::net::Ipv4Addr;

use uuid::Uuid;

use crate::state::dns::host_names::first_label;
use crate::state::indexes::update;
use crate::state::table::State;
use crate::{Bmc, Expected, Lease, LeaseState, Mac, Machine, Mark, Reservation, is_host_name};

impl State {
    /// Follows an expected machine that comes or goes.
    pub(in crate::state) fn index_expected(&mut self, expected: &Expected, comes: bool) {
        let place = expected.bmc.as_deref().and_then(Bmc::key);
        let hosts = [
            Some(first_label(&expected.name).to_ascii_lowercase()),
            expected.address.map(|it| it.to_string()),
            place.and_then(|it| it.split(' ').next().map(str::to_owned)),
        ];
        let entries = hosts.into_iter().flatten();
        let entries = entries.map(|host| (host, expected.name.clone()));
        update(&mut self.discovery.promised, entries, comes);
    }

    /// The expected machines that have this text as their address, the host of their BMC, or the first part of
    /// their name.
    pub(crate) fn expected_at(&self, host: &str) -> Vec<&Expected> {
        let start = (host.to_owned(), String::new());
        let entries = self.discovery.promised.range(start..);
        entries
            .take_while(|(other, _)| other == host)
            .filter_map(|(_, name)| self.get::<Expected>(name))
            .collect()
    }

    /// The expected machines that DNS would give the same name as a host with this one.
    pub(crate) fn expected_namesakes(&self, name: &str) -> Vec<&Expected> {
        let mut found = self.expected_at(&first_label(name).to_ascii_lowercase());
        found.retain(|it| {
            it.name == name || is_host_name(&it.name) && self.share_a_host_name(name, &it.name)
        });
        found
    }

    /// The lease of the client that has an address now.
    pub(crate) fn bound_lease_at(&self, address: Ipv4Addr) -> Option<&Lease> {
        Some(&self.lease(address)?.object).filter(|it| it.state == LeaseState::Bound)
    }

    /// Whether a subnet or the settings list an address as that of a router or a server.
    pub(crate) fn is_listed_server(&self, address: Ipv4Addr) -> bool {
        self.pools.is_named(address)
    }

    /// The ways to write the host of a BMC: a MAC also stands for its addresses, and an address for its MAC.
    pub(crate) fn spellings_of_host(&self, host: &str) -> Vec<String> {
        let mut spellings = vec![host.to_owned()];
        if let Ok(address) = host.parse::<Ipv4Addr>() {
            let leased = self.bound_lease_at(address).and_then(|it| it.mac);
            let reserved = self.get::<Reservation>(host).and_then(|it| it.mac);
            spellings.extend(leased.into_iter().chain(reserved).map(|it| it.to_string()));
        } else if let Ok(mac) = host.parse::<Mac>() {
            let client = Machine {
                macs: vec![mac],
                ..Machine::default()
            };
            let leased = self.leases_on_nics(&client).map(|it| it.address);
            let addresses = leased.chain(self.reserved_for_mac(mac));
            spellings.extend(addresses.map(|it| it.to_string()));
        }
        spellings
    }

    /// The machines whose BMCs are on a host, and whose [`Bmc::key`] goes on with `rest`.
    pub(crate) fn machines_controlled_at(&self, host: &str, rest: &str) -> Vec<&Machine> {
        let start = format!("{host} {rest}");
        let places = self.power.places.range((start.clone(), Uuid::nil())..);
        places
            .take_while(|(place, _)| place.starts_with(&start))
            .filter_map(|(_, machine)| self.machine_with_uuid(*machine))
            .collect()
    }

    /// The machines that have a serial: by their hardware, their label or their BMC.
    pub(crate) fn machines_with_serial(&self, serial: &Mark) -> Vec<&Machine> {
        let indexes = [
            &self.discovery.marks,
            &self.discovery.labelled,
            &self.power.serials,
        ];
        indexes
            .into_iter()
            .flat_map(|index| index.range(serial.all(Uuid::nil(), Uuid::max())))
            .filter_map(|(_, machine)| self.machine_with_uuid(*machine))
            .collect()
    }
}
