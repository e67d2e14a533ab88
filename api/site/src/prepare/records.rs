//! Warnings about fixed records of zones that do something else than people expect.

use std::collections::BTreeSet;

use muster_storage::State;
use muster_storage::model::{Machine, Object, RecordType, Zone, ZoneRecord};
use muster_storage::state::{NameOwner, NameSource};

pub(super) fn warnings(state: &State, object: &Object) -> Vec<String> {
    match object {
        Object::Zone(zone) => {
            let names =
                BTreeSet::from_iter(zone.records.iter().map(|it| it.name.to_ascii_lowercase()));
            let named = state
                .all::<Machine>()
                .filter(|it| names.contains(&name_within(zone, it)));
            let lost = named.filter_map(|it| lost_address(state, zone, it));
            let misplaced = zone.records.iter().filter_map(|it| misplaced_ptr(zone, it));
            lost.chain(misplaced)
                .map(|text| format!("records: {text}"))
                .collect()
        }
        Object::Machine(machine) => {
            let lost = state
                .all::<Zone>()
                .filter_map(|zone| lost_address(state, zone, machine));
            lost.map(|text| format!("name: {text}")).collect()
        }
        _ => Vec::new(),
    }
}

/// The name of a machine, as a record of the zone would have it.
fn name_within(zone: &Zone, machine: &Machine) -> String {
    let name = machine.name.to_ascii_lowercase();
    let within = name.strip_suffix(&format!(".{}", zone.name));
    within
        .or(name.split('.').next())
        .unwrap_or_default()
        .to_owned()
}

/// A name with a fixed record is no longer that of a machine. With an address or an alias, that is what people want.
fn lost_address(state: &State, zone: &Zone, machine: &Machine) -> Option<String> {
    let name = name_within(zone, machine);
    let records = || {
        zone.records
            .iter()
            .filter(|it| it.name.eq_ignore_ascii_case(&name))
    };
    let first = records().next()?;
    if records().any(|it| matches!(it.record_type, RecordType::A | RecordType::Cname)) {
        return None;
    }
    let owner = NameOwner {
        source: NameSource::Machine,
        key: machine.name.clone(),
    };
    // The machine may have nothing to do with this zone.
    state.listed_name(zone, &owner, state.time())?;
    Some(format!(
        "{} has a fixed record, so it no longer has the address of machine `{}`; add an A record, or rename the record",
        first.name_in(&zone.name),
        machine.name
    ))
}

/// The name of a record is always below its zone, also if it ends with `in-addr.arpa`.
fn misplaced_ptr(zone: &Zone, record: &ZoneRecord) -> Option<String> {
    let name = record.name.to_ascii_lowercase();
    let reversed = name
        .strip_suffix(".in-addr.arpa")
        .filter(|_| record.record_type == RecordType::Ptr)?;
    let address = Vec::from_iter(reversed.rsplit('.')).join(".");
    Some(format!(
        "nobody asks for {}; give the PTR record the name `{address}`",
        record.name_in(&zone.name)
    ))
}
