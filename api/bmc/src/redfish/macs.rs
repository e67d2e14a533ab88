//! Finds the MACs of a machine: on the NICs of its system, or else on the adapters of its chassis.

use muster_model::{BmcProblem, Mac, Nic};
use serde_json::Value;

use super::client::MEMBERS_MAX;
use super::{Redfish, linked, links, nonsense};

/// The collections of an adapter that have MACs. `NetworkPorts` is the older form of `Ports`.
const PARTS: [&str; 3] = ["NetworkDeviceFunctions", "Ports", "NetworkPorts"];

/// Where a NIC, a function or a port has a MAC or a list of them. The one in use comes first.
const PLACES: [&str; 6] = [
    "/MACAddress",
    "/PermanentMACAddress",
    "/Ethernet/MACAddress",
    "/Ethernet/PermanentMACAddress",
    "/Ethernet/AssociatedMACAddresses",
    "/AssociatedNetworkAddresses",
];

/// The MACs of one NIC.
type NicMacs = Vec<Mac>;

fn nic_of(resource: &Value) -> NicMacs {
    let values = PLACES.iter().filter_map(|place| resource.pointer(place));
    let values = values.flat_map(|value| match value {
        Value::Array(items) => items.as_slice(),
        one => std::slice::from_ref(one),
    });
    values
        .filter_map(|value| value.as_str()?.parse::<Mac>().ok())
        .filter(|mac| mac.0 != [0; 6] && mac.0[0] & 1 == 0)
        .collect()
}

/// Whether a NIC has a MAC from its maker. The USB link to the BMC has only one that is made up.
fn is_from_maker(nic: &[Mac]) -> bool {
    nic.iter().any(|mac| mac.0[0] & 2 == 0)
}

/// Whether a MAC that no maker has given stays, as those of hypervisors do.
fn stays(mac: &Mac) -> bool {
    let nic = Nic {
        mac: mac.to_string(),
        ..Nic::default()
    };
    nic.own_mac().is_some()
}

impl Redfish {
    /// The MACs of the system that was read last.
    pub(super) async fn read_macs(&mut self) -> Result<Vec<Mac>, BmcProblem> {
        let mut nics = self
            .nics_in(linked(&self.system["EthernetInterfaces"]))
            .await?;
        if !nics.iter().any(|nic| is_from_maker(nic)) {
            nics.extend(self.nics_of_adapters().await?);
        }
        match nics.iter().any(|nic| is_from_maker(nic)) {
            true => nics.retain(|nic| is_from_maker(nic)),
            false => nics.iter_mut().for_each(|nic| nic.retain(stays)),
        }
        let mut macs = Vec::new();
        for mac in nics.into_iter().flatten() {
            if !macs.contains(&mac) {
                macs.push(mac);
            }
        }
        match macs.is_empty() {
            true => Err(nonsense(
                "it lists no NICs; some do only after the machine was on once",
            )),
            false => Ok(macs),
        }
    }

    /// The MACs of the BMC itself.
    pub async fn own_macs(&mut self) -> Result<Vec<Mac>, BmcProblem> {
        let manager = self.manager().await?;
        let nics = self.nics_in(linked(&manager["EthernetInterfaces"])).await?;
        Ok(nics.concat())
    }

    async fn nics_in(&mut self, collection: Option<String>) -> Result<Vec<NicMacs>, BmcProblem> {
        let mut nics = Vec::new();
        for path in self.client.members(collection).await? {
            // This is the USB link to the BMC, which has the same MAC in many machines.
            let is_internal = path.contains("ToManager") || path.to_lowercase().contains("usb");
            if !is_internal {
                nics.push(nic_of(&self.client.content(Some(path)).await?));
            }
        }
        Ok(nics)
    }

    async fn nics_of_adapters(&mut self) -> Result<Vec<NicMacs>, BmcProblem> {
        let mut nics = Vec::new();
        for path in self.chassis().await? {
            let chassis = self.client.content(Some(path)).await?;
            // Nothing says which adapter of a shared chassis belongs to which machine.
            if links(&chassis["Links"]["ComputerSystems"]).len() > 1 {
                continue;
            }
            let adapters = self
                .client
                .members(linked(&chassis["NetworkAdapters"]))
                .await?;
            for path in adapters {
                let adapter = self.client.content(Some(path)).await?;
                for part in PARTS {
                    nics.extend(self.nics_in(linked(&adapter[part])).await?);
                }
            }
        }
        Ok(nics)
    }

    /// The chassis that the system names, or else the only one of the BMC.
    pub(super) async fn chassis(&mut self) -> Result<Vec<String>, BmcProblem> {
        let mut named = links(&self.system["Links"]["Chassis"]);
        named.truncate(MEMBERS_MAX);
        if !named.is_empty() {
            return Ok(named);
        }
        let root = self.root().await?;
        let all = self.client.members(linked(&root["Chassis"])).await?;
        Ok(if all.len() == 1 { all } else { Vec::new() })
    }
}
