//! Finds the BMCs of a sheet among the leases. Dell, HPE and Lenovo end the host name of a BMC with its machine's serial.

use std::collections::{BTreeMap, BTreeSet};

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{Lease, LeaseState, Mac};

/// A shorter serial could end any name.
const SERIAL_MIN: usize = 5;

/// The MACs of the clients whose host names end with a serial, by that serial in upper case.
pub struct BmcLeases(BTreeMap<String, BTreeSet<Mac>>);

impl BmcLeases {
    pub fn of<'a>(
        permissions: &Permissions,
        state: &State,
        serials: impl Iterator<Item = &'a str>,
    ) -> Self {
        let serials = serials.filter(|serial| serial.len() >= SERIAL_MIN);
        let mut found =
            BTreeMap::from_iter(serials.map(|serial| (serial.to_uppercase(), BTreeSet::new())));
        if found.is_empty() {
            return Self(found);
        }
        for lease in state.leases_after(None).map(|record| &record.object) {
            let Some((name, mac)) = candidate(state, lease) else {
                continue;
            };
            // A name that is only the serial is that of an OS.
            for end in (1..name.len()).filter_map(|start| name.get(start..)) {
                if let Some(macs) = found.get_mut(end)
                    && permissions.sees(&AccessTarget::lease(state, lease))
                {
                    macs.insert(mac);
                }
            }
        }
        Self(found)
    }

    /// The MAC of the BMC with this serial. The error says why there is not just one.
    pub fn bmc_of(&self, serial: &str) -> Result<Mac, String> {
        let macs = Vec::from_iter(self.0.get(&serial.to_uppercase()).into_iter().flatten());
        match macs.as_slice() {
            [mac] => Ok(**mac),
            [] => Err("no lease has its serial at the end of its host name, so its BMC password was not stored; import again when the BMC has a lease, or add the BMC's MAC or address".to_owned()),
            [first, second, ..] => Err(format!(
                "the host names of {first} and {second} both end with its serial, so its BMC password was not stored; add the BMC's MAC"
            )),
        }
    }
}

/// The first label of the host name in upper case, and the MAC, unless the lease is over or that of a machine.
fn candidate(state: &State, lease: &Lease) -> Option<(String, Mac)> {
    let name = lease
        .hostname
        .as_deref()
        .filter(|_| lease.state == LeaseState::Bound)?;
    let mac = lease
        .mac
        .filter(|mac| state.machine_with_mac(*mac).is_none())?;
    Some((name.split('.').next()?.to_uppercase(), mac))
}
