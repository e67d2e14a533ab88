//! What `skip_protected` leaves out of a bundle: the machines that are in use and would be harmed, the machines that
//! would take their MACs, and the changes to the reservations of both.

use std::collections::{BTreeMap, VecDeque};

use muster_storage::command::PutMode;
use muster_storage::model::{Listed as _, Mac, Machine, Object, Reservation};
use muster_storage::{Command, State};
use uuid::Uuid;

use crate::rest::write::Caller;
use crate::rest::write::in_use::Assessment;

/// The machines that are left out.
#[derive(Default)]
pub struct Skipped {
    /// Why, by name.
    pub reasons: BTreeMap<String, String>,
    /// Their names, by their stored MACs and by those in the bundle.
    by_mac: BTreeMap<Mac, String>,
    by_uuid: BTreeMap<Uuid, String>,
}

impl Skipped {
    pub fn find(caller: &Caller, state: &State, objects: &[Object]) -> Self {
        let machines = || objects.iter().filter_map(Machine::of);
        let takers = BTreeMap::from_iter(
            machines().flat_map(|machine| machine.macs.iter().map(move |mac| (mac, machine))),
        );
        let mut open = VecDeque::from_iter(
            machines()
                .filter_map(|machine| Some((machine, why_protected(caller, state, machine)?))),
        );
        let mut skipped = Self::default();
        while let Some((machine, reason)) = open.pop_front() {
            let name = &machine.name;
            if skipped.reasons.contains_key(name) {
                continue;
            }
            let stored_macs = state
                .get::<Machine>(name)
                .map_or(&[][..], |stored| &stored.macs);
            for taker in stored_macs.iter().filter_map(|mac| takers.get(mac)) {
                open.push_back((
                    *taker,
                    format!("it needs a MAC of the skipped machine `{name}`"),
                ));
            }
            let macs = stored_macs.iter().chain(&machine.macs);
            skipped.by_mac.extend(macs.map(|mac| (*mac, name.clone())));
            skipped.by_uuid.insert(machine.uuid, name.clone());
            skipped.reasons.insert(name.clone(), reason);
        }
        skipped
    }

    /// Why an object of the bundle is left out, if it is.
    pub fn reason(&self, state: &State, object: &Object) -> Option<String> {
        if let Object::Machine(machine) = object {
            return self.reasons.get(&machine.name).cloned();
        }
        let new = Reservation::of(object)?;
        let stored = state.get::<Reservation>(&object.key());
        let name = self.owner(new).or_else(|| self.owner(stored?))?;
        (stored != Some(new)).then(|| format!("it depends on the skipped machine `{name}`"))
    }

    fn owner(&self, reservation: &Reservation) -> Option<&String> {
        let mut macs = reservation.mac.iter().chain(&reservation.other_macs);
        macs.find_map(|mac| self.by_mac.get(mac))
            .or_else(|| self.by_uuid.get(&reservation.machine?))
    }
}

fn why_protected(caller: &Caller, state: &State, machine: &Machine) -> Option<String> {
    state
        .get::<Machine>(&machine.name)
        .filter(|stored| *stored != machine)?;
    let write = Command::Put {
        object: Object::Machine(machine.clone()),
        mode: PutMode::Apply,
    };
    let assessment = Assessment::of(caller, caller.permissions(), state, &write);
    assessment.refusal.map(|_| assessment.warnings.join(". "))
}
