//! Keeps an order from switching another machine than the one that it is for.

use uuid::Uuid;

use crate::state::table::State;
use crate::{BmcIdentity, Machine, Mark, Power};

impl State {
    /// Why the BMC of a machine may be that of another one, which an order would then switch.
    pub fn foreign_bmc(&self, machine: &Machine) -> Option<String> {
        self.foreign_bmc_as(machine.uuid, &self.power(machine.uuid)?.identity)
    }

    /// As [`State::foreign_bmc`], for a BMC that has just said who it is.
    pub(super) fn foreign_bmc_as(&self, machine: Uuid, identity: &BmcIdentity) -> Option<String> {
        let machine = self.machine_with_uuid(machine)?;
        let place = machine.bmc.as_ref()?.key()?;
        let mut all = self
            .power
            .places
            .range((place.clone(), Uuid::nil())..=(place, Uuid::max()));
        if all.any(|(_, other)| *other != machine.uuid) {
            return Some("another machine has the same BMC, so neither is powered on or off; `muster doctor` names them".to_owned());
        }
        let serial = identity.serial.as_ref()?;
        if let Some(why) = self.unexpected_serial(machine, serial) {
            return Some(why);
        }
        let serial = Mark::of_real_serial(serial)?;
        let tables = [&self.discovery.marks, &self.discovery.labelled];
        if tables
            .iter()
            .any(|it| it.contains(&(serial.clone(), machine.uuid)))
        {
            return None;
        }
        let mut owners = tables
            .into_iter()
            .flat_map(|it| it.range(serial.all(Uuid::nil(), Uuid::max())))
            .map(|(_, owner)| *owner);
        let why = format!(
            "its BMC says the {} of another machine; correct `bmc.address`",
            serial.0
        );
        let is_foreign = !self.has_reported_guid(machine.uuid, identity)
            && owners.any(|owner| !self.has_other_bmc(owner, identity));
        is_foreign
            .then(|| format!("{why}, or if they share a chassis, put it into their label `serial`"))
    }

    /// Whether a machine has said of itself the UUID that a BMC says.
    fn has_reported_guid(&self, machine: Uuid, identity: &BmcIdentity) -> bool {
        self.inventory(machine)
            .is_some_and(|it| identity.has_guid(&it.sighting.hardware.uuid) == Some(true))
    }

    /// Whether the BMC of a machine says the same serial and another GUID, as in a chassis with several nodes.
    fn has_other_bmc(&self, machine: Uuid, identity: &BmcIdentity) -> bool {
        let Some(Power { identity: own, .. }) = self.power(machine) else {
            return false;
        };
        let is_same_guid = own.guid.as_ref().and_then(|it| identity.has_guid(it));
        own.serial == identity.serial
            && is_same_guid == Some(false)
            && !self.has_reported_guid(machine, identity)
    }
}
