//! Keeps an order from switching another machine than the one that it is for.

use uuid::Uuid;

use crate::state::table::State;
use crate::{BmcIdentity, BmcProblem, Feature, Machine, Power};

impl State {
    /// Why the controller of a machine may be that of another one, which an order would then switch.
    pub fn foreign_controller(&self, machine: &Machine) -> Option<String> {
        self.foreign_controller_as(machine.uuid, &self.power(machine.uuid)?.identity)
    }

    /// As [`State::foreign_controller`], for a controller that has just said who it is.
    pub(super) fn foreign_controller_as(
        &self,
        machine: Uuid,
        identity: &BmcIdentity,
    ) -> Option<String> {
        let machine = self.machine_with_uuid(machine)?;
        let place = machine.bmc.as_ref()?.key()?;
        let mut all = self
            .power
            .places
            .range((place.clone(), Uuid::nil())..=(place, Uuid::max()));
        if all.any(|(_, other)| *other != machine.uuid) {
            return Some(format!(
                "another machine has the same {}; `muster doctor` names them",
                self.wording(
                    "controller, so neither is switched",
                    "BMC, so neither is powered on or off"
                )
            ));
        }
        let serial = identity.serial.as_ref()?;
        if let Some(why) = self.unexpected_serial(machine, serial) {
            return Some(why);
        }
        let serial = self.mark_of_serial(serial)?;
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
            "its {} says the {} of another machine; correct `bmc.address`",
            self.bmc_word(),
            serial.0
        );
        if !self.supports(Feature::SharedMarks) {
            return owners.next().map(|_| why);
        }
        let is_foreign = !self.has_reported_guid(machine.uuid, identity)
            && owners.any(|owner| !self.has_other_controller(owner, identity));
        is_foreign
            .then(|| format!("{why}, or if they share a chassis, put it into their label `serial`"))
    }

    /// Whether a machine has said of itself the UUID that a controller says.
    fn has_reported_guid(&self, machine: Uuid, identity: &BmcIdentity) -> bool {
        self.inventory(machine)
            .is_some_and(|it| identity.has_guid(&it.sighting.hardware.uuid) == Some(true))
    }

    /// Whether the controller of a machine says the same serial and another GUID, as in a chassis with several nodes.
    fn has_other_controller(&self, machine: Uuid, identity: &BmcIdentity) -> bool {
        let Some(Power { identity: own, .. }) = self.power(machine) else {
            return false;
        };
        let is_same_guid = own.guid.as_ref().and_then(|it| identity.has_guid(it));
        own.serial == identity.serial
            && is_same_guid == Some(false)
            && !self.has_reported_guid(machine, identity)
    }

    /// The identity that a node reports for the one that it has found. Before schema 6, the rules would take the
    /// recorded controller for another one if it is spelled otherwise, and never give a turn for it.
    pub fn identity_to_report(&self, machine: Uuid, found: &BmcIdentity) -> BmcIdentity {
        let power = self.power_or_blank(machine);
        let is_mistaken =
            power.check_identity(found).is_ok() && self.check_controller(&power, found).is_err();
        if is_mistaken {
            power.identity
        } else {
            found.clone()
        }
    }

    /// The problem, if a controller with this identity is not the recorded one.
    pub(super) fn check_controller(
        &self,
        power: &Power,
        found: &BmcIdentity,
    ) -> Result<(), BmcProblem> {
        match self.supports(Feature::SharedMarks) {
            true => power.check_identity(found),
            false => power.check_exact_identity(found),
        }
    }
}
