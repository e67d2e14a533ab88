//! The lines in the plan of a destructive request.

use std::collections::{BTreeMap, BTreeSet};

use muster_storage::State;
use muster_storage::model::{DiskContents, DisklessBoot, GrantedDisks, Machine};
use muster_storage::state::{DiskLoss, DiskPlan, DiskTaking, KnownData, LossKind};
use muster_types::lifecycle::{PlannedEffect, PlannedMachine};
use uuid::Uuid;

const UNKNOWN: &str = "Muster does not know what is on its disk";

/// One line for each machine of a plan.
pub fn planned(state: &State, plan: &DiskPlan) -> Vec<PlannedMachine> {
    let mut by_machine = BTreeMap::<&str, Vec<&DiskTaking>>::new();
    for taking in &plan.takings {
        by_machine.entry(&taking.machine).or_default().push(taking);
    }
    let digest = plan.digest();
    let line = |(machine, takings): (&str, Vec<&DiskTaking>)| {
        let (effect, detail) = effect_of(state, machine, &takings);
        PlannedMachine {
            machine: machine.to_owned(),
            effect,
            detail,
            erases: serials_of(&takings),
            digest: Some(digest.clone()),
        }
    };
    by_machine.into_iter().map(line).collect()
}

fn effect_of(state: &State, name: &str, takings: &[&DiskTaking]) -> (PlannedEffect, String) {
    let takes_os = takings.iter().any(|taking| taking.takes_os);
    let machine = state.get::<Machine>(name).filter(|_| takes_os);
    let (effect, on_disk) = match machine {
        Some(machine) => on_os_disk(state, machine.uuid),
        None if erases_nothing(takings) => {
            (PlannedEffect::KeepsDisks, "no disk is erased".to_owned())
        }
        None => (PlannedEffect::New, UNKNOWN.to_owned()),
    };
    let loses_os = effect == PlannedEffect::LosesOs;
    if loses_os && erases_nothing(takings) {
        return (
            effect,
            format!("{on_disk}; no disk is erased, so the next holder can read it"),
        );
    }
    let others = takings.iter().flat_map(|taking| {
        let losses = taking.losses.iter();
        let losses = losses.filter(move |loss| !(loses_os && loss.is_data()));
        losses.map(|loss| lost(state, taking, loss))
    });
    let others = Vec::from_iter(BTreeSet::from_iter(others)).join("; ");
    match (loses_os, others.is_empty()) {
        (_, true) => (effect, on_disk),
        (true, false) => (effect, format!("{on_disk}; {others}")),
        (false, false) => (PlannedEffect::LosesData, others),
    }
}

/// None if only an installer can tell, or the machine has no inventory.
fn serials_of(takings: &[&DiskTaking]) -> Option<Vec<String>> {
    let mut all = BTreeSet::new();
    for taking in takings {
        match &taking.disks {
            GrantedDisks::Serials(serials) => all.extend(serials.iter().cloned()),
            GrantedDisks::ChosenByInstaller(_) | GrantedDisks::ChosenAtStep => return None,
        }
    }
    (!all.is_empty() || erases_nothing(takings)).then(|| Vec::from_iter(all))
}

fn erases_nothing(takings: &[&DiskTaking]) -> bool {
    takings.iter().all(|taking| taking.erases_nothing())
}

/// Completes the sentence "The machine would lose …".
pub fn lost(state: &State, taking: &DiskTaking, loss: &DiskLoss) -> String {
    let owner = &loss.machine;
    let disk = match &loss.disk {
        Some(serial) => format!("disk {serial}"),
        None => "its disks".to_owned(),
    };
    match &loss.kind {
        LossKind::Data(KnownData::Written(_) | KnownData::Diskless) if loss.disk.is_none() => {
            lost_with_os(state, taking)
        }
        LossKind::Data(KnownData::Written(_) | KnownData::Diskless) => {
            format!("the data of an earlier install on {disk}")
        }
        LossKind::Data(KnownData::Found) => format!("the data that discovery has found on {disk}"),
        LossKind::Data(KnownData::FormerOwnerOfMac) => {
            format!("the OS of machine `{owner}`, whose MAC it has taken")
        }
        LossKind::Kept => format!("the data that a storage layout keeps on {disk}"),
        LossKind::Claimed => format!("the data of another user's claim on {disk}"),
        LossKind::OtherMachine => {
            format!("the data of machine `{owner}`, which has the same hardware, on {disk}")
        }
        LossKind::LockedMachine => {
            format!("the data of machine `{owner}`, which has the same hardware and is locked")
        }
    }
}

fn lost_with_os(state: &State, taking: &DiskTaking) -> String {
    let machine = state.get::<Machine>(&taking.machine);
    match machine.map(|machine| on_os_disk(state, machine.uuid)) {
        _ if !taking.takes_os => "what its OS has written to these disks".to_owned(),
        Some((PlannedEffect::LosesOs, os)) => format!("its OS ({os})"),
        _ => "what an earlier install has written".to_owned(),
    }
}

/// A machine whose OS disk a rebuild overwrites.
pub fn overwritten(state: &State, machine: Uuid) -> PlannedMachine {
    let (effect, detail) = on_os_disk(state, machine);
    line_without_disks(state, machine, effect, detail)
}

/// A machine that a request leaves as it is.
pub fn spared(state: &State, machine: Uuid, why: &str) -> PlannedMachine {
    line_without_disks(state, machine, PlannedEffect::Skipped, why.to_owned())
}

fn line_without_disks(
    state: &State,
    machine: Uuid,
    effect: PlannedEffect,
    detail: String,
) -> PlannedMachine {
    PlannedMachine {
        machine: super::machine_name(state, machine),
        effect,
        detail,
        erases: None,
        digest: None,
    }
}

fn on_os_disk(state: &State, machine: Uuid) -> (PlannedEffect, String) {
    let disk = state.disk_summary(machine);
    let day = disk.since.unwrap_or_default().date();
    let running = state.last_diskless_os(machine).map(DisklessBoot::os_title);
    match disk.contents {
        _ if let Some(running) = running => {
            let on_disk = disk.os_title().map(|os| format!(", and {os} on its disk"));
            let detail = format!(
                "{running}, which it has booted from memory{}",
                on_disk.unwrap_or_default()
            );
            (PlannedEffect::LosesOs, detail)
        }
        DiskContents::Os => (
            PlannedEffect::LosesOs,
            format!(
                "{}, installed on {day}",
                disk.os_title().unwrap_or_default()
            ),
        ),
        DiskContents::PartlyWritten => match &disk.former_os {
            Some(os) => (
                PlannedEffect::LosesOs,
                format!("its disk is partly written, and may still have {os}"),
            ),
            None => (PlannedEffect::New, "its disk is partly written".to_owned()),
        },
        DiskContents::Erased => (PlannedEffect::New, "its disk is erased".to_owned()),
        DiskContents::Cleared => (PlannedEffect::New, "its disk is cleared".to_owned()),
        DiskContents::Unknown | DiskContents::Data => (PlannedEffect::New, UNKNOWN.to_owned()),
    }
}
