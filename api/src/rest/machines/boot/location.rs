//! Where an unknown MAC would boot. That matters if a subnet has discovery.

use std::net::IpAddr;

use muster_raft::Cluster;
use muster_site::unknown_machines;
use muster_storage::State;
use muster_storage::model::{ClientKey, Mac};
use muster_storage::state::BootSubnet;

/// What is known about the subnet of a MAC.
#[derive(Clone, Copy)]
pub enum Location {
    /// The state knows all that its plan needs.
    Stored,
    /// It has asked from the subnet with this address.
    Seen(IpAddr),
    /// It could be in any subnet.
    Anywhere,
}

impl Location {
    /// Asks the other nodes only if their answer can change the plan.
    pub async fn of(cluster: &Cluster, mac: Mac) -> Self {
        let is_in_doubt = cluster.read(|state| {
            state.machine_with_mac(mac).is_none()
                && state.leases_of(&ClientKey::Mac(mac)).next().is_none()
                && state.identified_lease(mac).is_none()
                && with_discovery(state).is_some()
        });
        if !is_in_doubt {
            return Self::Stored;
        }
        if let Some(address) = cluster.read(|state| Some(state.discovered(mac)?.sighting.source()))
        {
            return Self::Seen(address);
        }
        let sightings = unknown_machines::gather(cluster).await;
        let own = sightings
            .iter()
            .find(|sighting| sighting.request.mac == mac);
        own.map_or(Self::Anywhere, |sighting| {
            Self::Seen(sighting.request.network)
        })
    }

    /// The subnet to plan for.
    pub fn subnet(self, state: &State) -> Option<BootSubnet<'_>> {
        match self {
            Self::Stored => None,
            Self::Seen(address) => state.boot_subnet(address),
            Self::Anywhere => with_discovery(state)
                .filter(|_| state.boot_subnets().all(|subnet| subnet.discovery)),
        }
    }

    /// What to add to the summary if the plan is true only of some subnets.
    pub fn caveat(self, state: &State) -> Option<String> {
        let (Self::Anywhere, None) = (self, self.subnet(state)) else {
            return None;
        };
        let name = with_discovery(state)?.name;
        Some(format!(
            ". In a subnet with discovery, such as `{name}`, it gets the discovery system instead"
        ))
    }
}

fn with_discovery(state: &State) -> Option<BootSubnet<'_>> {
    state.boot_subnets().find(|subnet| subnet.discovery)
}
