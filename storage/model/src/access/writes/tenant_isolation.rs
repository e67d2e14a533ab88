//! Keeps teams apart: nobody takes a name, an address, a BMC or a serial from a thing that he may not write.
//!
//! Only what is new in a write is checked. A refusal does not say whose it is.

use std::net::Ipv4Addr;

use super::{Check, Denied};
use crate::access::{AccessTarget, Scope, Verb};
use crate::{
    Bmc, Expected, Listed as _, Mac, Machine, Mark, Object, ObjectKind, Reservation, Zone,
};

impl Check<'_> {
    pub(super) fn neighbours(&self, old: Option<&Object>, new: &Object) -> Result<(), Denied> {
        let taken = if let Some(machine) = Machine::of(new) {
            self.taken_by_machine(old.and_then(Machine::of), machine)
        } else if let Some(reservation) = Reservation::of(new) {
            self.taken_by_reservation(old.and_then(Reservation::of), reservation)
        } else if let Some(expected) = Expected::of(new) {
            self.taken_by_expected(old.and_then(Expected::of), expected)
        } else {
            None
        };
        let Some(taken) = taken else {
            return Ok(());
        };
        let why = format!(
            "{taken} belongs to something on which user `{}` lacks the permission `write`; choose another one, or ask an \
             administrator",
            self.permissions.user()
        );
        Err(Denied::because(Verb::Write, &self.target(new), why))
    }

    fn taken_by_machine(&self, old: Option<&Machine>, new: &Machine) -> Option<String> {
        if self.writes_all(Scope::MACHINES) {
            return None;
        }
        if old.is_none_or(|old| old.name != new.name) && self.is_foreign_name(&new.name, &new.macs)
        {
            return Some(format!("the host name of `{}`", new.name));
        }
        if let Some(serial) = new.labels.get(Mark::SERIAL_LABEL)
            && old.and_then(Mark::of_label) != Mark::of_label(new)
            && self.is_foreign_serial(serial)
        {
            return Some(format!("the serial {serial}"));
        }
        if let Some(bmc) = &new.bmc
            && let Some(place) = place_of(bmc)
            && old.and_then(|it| place_of(it.bmc.as_deref()?)).as_ref() != Some(&place)
            && self.is_foreign_bmc(&place.host, Some(place.rest.as_str()))
        {
            return Some(match &bmc.driver {
                Some(driver) => format!("the id `{}` of driver `{driver}`", bmc.address),
                None => format!("the BMC {}", bmc.address),
            });
        }
        // The writer would decide which address that BMC gets.
        new.macs
            .iter()
            .filter(|mac| old.is_none_or(|old| !old.macs.contains(mac)))
            .find(|mac| self.is_foreign_bmc(&mac.to_string(), None))
            .map(|mac| format!("the MAC {mac}"))
    }

    fn taken_by_reservation(&self, old: Option<&Reservation>, new: &Reservation) -> Option<String> {
        if let Some(name) = &new.name
            && old.is_none_or(|old| old.name != new.name)
            && self.is_foreign_name(name, &[])
        {
            return Some(format!("the host name `{name}`"));
        }
        (old.is_none() && self.is_foreign_address(new.address, &[]))
            .then(|| format!("the address {}", new.address))
    }

    /// The machine that it becomes is checked as any other.
    fn taken_by_expected(&self, old: Option<&Expected>, new: &Expected) -> Option<String> {
        if old.is_none_or(|old| old.serial != new.serial) && self.is_foreign_serial(&new.serial) {
            return Some(format!("the serial {}", new.serial));
        }
        let address = new.address?;
        (old.is_none_or(|old| old.address != new.address) && self.is_foreign_address(address, &[]))
            .then(|| format!("the address {address}"))
    }

    /// `nics` are the MACs of the machine that is written.
    fn is_foreign_name(&self, name: &str, nics: &[Mac]) -> bool {
        // Commands take a name for a name, even if it looks like an address.
        if let Ok(address) = name.parse() {
            return self.is_foreign_address(address, nics);
        }
        if Zone::is_withheld(name) && !self.writes_all(Scope::MACHINES) {
            return true;
        }
        let state = self.state;
        let is_foreign = |namesake: &Object| match Reservation::of(namesake) {
            Some(reservation) => !self.is_own_reservation(reservation, nics),
            None => !self.permissions.may(Verb::Write, &self.target(namesake)),
        };
        let expected = state.expected_namesakes(name);
        state.namesakes(name).into_iter().any(is_foreign)
            || expected.into_iter().any(|it| !self.writes_expected(it))
    }

    /// Who writes all reservations hands out the addresses of the site.
    fn is_foreign_address(&self, address: Ipv4Addr, nics: &[Mac]) -> bool {
        if self.writes_all(ObjectKind::Reservation.into()) {
            return false;
        }
        let text = address.to_string();
        let is_used = match self.state.bound_lease_at(address) {
            Some(lease) => !lease.mac.is_some_and(|mac| self.is_own_nic(mac, nics)),
            None => self.state.is_listed_server(address),
        };
        let reservation = self.state.get::<Reservation>(&text);
        let mut expected = self.state.expected_at(&text).into_iter();
        let mut with_static = self.state.machines_assigned(address.into());
        is_used
            || with_static.any(|machine| !self.writes(machine))
            || reservation.is_some_and(|it| !self.is_own_reservation(it, nics))
            || self.is_foreign_bmc(&text, None)
            || expected.any(|it| it.address == Some(address) && !self.writes_expected(it))
    }

    /// Without `rest`, any BMC on the host counts.
    fn is_foreign_bmc(&self, host: &str, rest: Option<&str>) -> bool {
        let hosts = self.state.spellings_of_host(host);
        let is_there = |bmc: &Bmc| {
            place_of(bmc).is_some_and(|place| {
                hosts.contains(&place.host) && rest.is_none_or(|rest| place.rest == rest)
            })
        };
        let of_machines = hosts
            .iter()
            .flat_map(|host| {
                self.state
                    .machines_controlled_at(host, rest.unwrap_or_default())
            })
            .filter(|machine| !self.writes(machine))
            .filter_map(|machine| machine.bmc.as_deref());
        let of_expected = hosts
            .iter()
            .flat_map(|host| self.state.expected_at(host))
            .filter(|expected| !self.writes_expected(expected))
            .filter_map(|expected| expected.bmc.as_deref());
        of_machines.chain(of_expected).any(is_there)
    }

    /// A machine is not switched while another one has the serial that its BMC says.
    fn is_foreign_serial(&self, serial: &str) -> bool {
        let machines = Mark::of_real_serial(serial).map(|it| self.state.machines_with_serial(&it));
        let expected = self.state.expected(serial);
        machines.into_iter().flatten().any(|it| !self.writes(it))
            || expected.is_some_and(|it| !self.writes_expected(it))
    }

    fn is_own_reservation(&self, reservation: &Reservation, nics: &[Mac]) -> bool {
        let named = AccessTarget::named(ObjectKind::Reservation, reservation.address.to_string());
        let machine = reservation.machine.and_then(|it| self.known_machine(it));
        let labels = machine.map(|it| &it.labels);
        self.permissions.may(Verb::Write, &named.labelled(labels))
            || machine.is_some_and(|it| self.writes(it))
            || reservation.mac.is_some_and(|it| self.is_own_nic(it, nics))
    }

    fn is_own_nic(&self, mac: Mac, nics: &[Mac]) -> bool {
        match self.state.machine_with_mac(mac) {
            Some(machine) => self.writes(machine),
            None => nics.contains(&mac) || self.new_nics.contains(&mac),
        }
    }

    fn writes_expected(&self, expected: &Expected) -> bool {
        let machine = AccessTarget::named(Scope::MACHINES, expected.name.as_str());
        self.permissions
            .may(Verb::Write, &machine.labelled(Some(&expected.labels)))
    }

    fn writes(&self, machine: &Machine) -> bool {
        self.permissions
            .may(Verb::Write, &AccessTarget::machine(machine))
    }

    fn writes_all(&self, scope: Scope) -> bool {
        self.permissions.may(Verb::Write, &AccessTarget::all(scope))
    }
}

/// The parts of [`Bmc::key`].
#[derive(PartialEq)]
struct BmcPlace {
    host: String,
    /// The port and the system. One host can have the BMCs of several teams.
    rest: String,
}

fn place_of(bmc: &Bmc) -> Option<BmcPlace> {
    let key = bmc.key()?;
    let (host, rest) = key.split_once(' ')?;
    Some(BmcPlace {
        host: host.to_owned(),
        rest: rest.to_owned(),
    })
}
