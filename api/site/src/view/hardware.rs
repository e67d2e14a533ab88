//! The JSON form of the power and the hardware of machines, and of discovered machines.

use muster_storage::model::{Discovered, Inventory, Power, PowerAction, PowerPhase, TimelineStep};
use muster_storage::{State, Timestamp};
use muster_types::{discovery, power};

/// The power of a machine.
pub fn power(state: &State, power: &Power) -> power::Power {
    let order = power.order.as_ref().map(|order| {
        let mut facts = state
            .timeline(power.machine)
            .into_iter()
            .flat_map(|it| &it.facts);
        let asked = || {
            facts.any(|it| {
                it.node.is_some()
                    && it.step != TimelineStep::Reported
                    && it.until.unwrap_or(it.at) >= order.ordered_at
            })
        };
        power::PowerOrder {
            id: order.order.0,
            action: order.action.into(),
            change: order.change.as_ref().map(ToString::to_string),
            phase: order.phase.into(),
            batch: order.batch.as_ref().map(|it| it.name.clone()),
            ordered_at: order.ordered_at.into(),
            ordered_by: order.ordered_by.0.clone(),
            ended_at: order.ended.as_ref().map(|it| it.at.into()),
            why: order.ended.as_ref().map(|it| it.why.clone()),
            booted: ((order.action, order.phase) == (PowerAction::Netboot, PowerPhase::Done))
                .then(asked),
        }
    });
    let bmc = state
        .machine_with_uuid(power.machine)
        .and_then(|machine| machine.bmc.as_deref());
    let password = bmc.and_then(|bmc| power.passwords_for(bmc).next());
    let generated = password.filter(|kept| kept.is_generated && kept.has_worked);
    power::Power {
        password_generated_at: generated.map(|kept| kept.since.into()),
        is_password_in_doubt: password.is_some_and(|kept| kept.is_unconfirmed()),
        uses_earlier_password: password.is_some_and(|kept| kept.has_worked)
            && power.passwords.iter().any(|kept| kept.is_untried()),
        machine: super::machine_name(state, power.machine),
        uuid: power.machine.to_string(),
        state: power.state.map(Into::into),
        may_flash: power.may_flash,
        cleaning_up: power.is_cleaning_up(),
        has_unwanted_bios: power
            .cleanup
            .as_ref()
            .is_some_and(|cleanup| cleanup.has_failed && !cleanup.bios.is_empty()),
        seen_at: power.seen_at.map(Into::into),
        serial: power.identity.serial.clone(),
        guid: power.identity.guid.clone(),
        cause: power.problem.as_ref().map(|it| it.cause.into()),
        problem: power.problem.as_ref().map(|it| it.detail.clone()),
        order,
        warnings: Vec::new(),
    }
}

/// The hardware of a machine.
pub fn inventory(inventory: &Inventory) -> discovery::Inventory {
    let changes = inventory
        .changes
        .iter()
        .map(|it| discovery::HardwareChange {
            at: it.at.into(),
            change: if it.added { "added" } else { "removed" }.to_owned(),
            part: it.part.kind.clone(),
            id: it.part.id.clone(),
            about: it.part.about.clone(),
        });
    discovery::Inventory {
        hardware: inventory.sighting.hardware.clone(),
        seen_at: inventory.seen_at.into(),
        disk_notes: Vec::new(),
        changed_at: inventory.changes.last().map(|it| it.at.into()),
        changes: changes.collect(),
    }
}

/// As [`inventory`], with what is known now of the data on its disks.
pub fn inventory_with_notes(
    state: &State,
    found: &Inventory,
    now: Timestamp,
) -> discovery::Inventory {
    let disks = found.sighting.hardware.disks.iter();
    discovery::Inventory {
        disk_notes: disks
            .map(|disk| super::disk_words::data_on(state, found, disk, now))
            .collect(),
        ..inventory(found)
    }
}

/// A discovered machine, with what the rules say about it now.
pub fn discovered(state: &State, found: &Discovered, now: Timestamp) -> discovery::Discovered {
    let sighting = &found.sighting;
    discovery::Discovered {
        mac: sighting.mac.to_string(),
        address: match sighting.address6 {
            Some(_) => String::new(),
            None => sighting.address.to_string(),
        },
        address6: sighting.address6.map(|address| address.to_string()),
        name: state.plain_machine(sighting).name,
        ignored: found.ignored,
        why: state.judge(found, now).to_string(),
        resembles: state
            .likeness(sighting)
            .filter(|it| !it.is_former && !it.is_tie)
            .map(|it| it.machine),
        found_at: found.found_at.into(),
        seen_at: found.seen_at.into(),
        hardware: sighting.hardware.clone(),
    }
}
