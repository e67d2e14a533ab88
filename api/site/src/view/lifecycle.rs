//! The JSON form of the lifecycle of a machine.

use muster_input::secrets::hidden_text;
use muster_storage::model::{
    DiskState, DisklessBoot, InstalledMedium, LOCAL, Lifecycle, Machine, ServiceNote,
};
use muster_storage::{State, Timestamp};
use muster_types::fields::{
    DISK, DISKLESS, DISKS, HOST_KEYS, MAINTENANCE, RETIRED, STATUS, STATUS_REASON,
};
use muster_types::lifecycle as api;
use muster_types::values::to_json;
use serde_json::{Value, json};
use uuid::Uuid;

/// What people have set, as events have it.
pub fn lifecycle(state: &State, lifecycle: &Lifecycle) -> Value {
    json!({
        "machine": super::machine_name(state, lifecycle.machine),
        "uuid": lifecycle.machine,
        MAINTENANCE: lifecycle.maintenance.as_ref().map(note),
        RETIRED: lifecycle.retired.as_ref().map(note),
    })
}

/// A derived field of a machine. None if it is not about its lifecycle.
pub fn lifecycle_field(state: &State, machine: &Machine, name: &str) -> Option<Value> {
    Some(match name {
        STATUS => state.machine_status(machine).0.word().into(),
        STATUS_REASON => hidden_text(&status_reason(state, machine)).into(),
        MAINTENANCE => to_json(&state.maintenance(machine.uuid).map(note)),
        RETIRED => to_json(&state.retirement(machine.uuid).map(note)),
        DISK => {
            let disk = state.disk_summary(machine.uuid);
            let medium = installed_medium(&disk).cloned();
            to_json(&api::DiskState {
                title: medium.as_ref().and_then(|medium| medium.title.clone()),
                medium_version: medium.as_ref().and_then(|medium| medium.version.clone()),
                medium: medium.map(|medium| medium.name),
                contents: api::SingleDiskContents::from(disk.contents).as_str().into(),
                unlock: disk.unlock.map(Into::into),
                bootenv: disk.bootenv,
                since: disk.since.map(Into::into),
            })
        }
        DISKS => to_json(&Vec::from_iter(
            state.lifecycle(machine.uuid).disks.iter().map(single_disk),
        )),
        DISKLESS => to_json(
            &state
                .diskless_boot(machine.uuid)
                .filter(|_| state.bootenv_of(machine) != LOCAL)
                .map(|boot| diskless_os(state, machine, boot)),
        ),
        HOST_KEYS => to_json(&state.host_keys(machine.uuid)),
        _ => return None,
    })
}

fn status_reason(state: &State, machine: &Machine) -> String {
    let (_, reason) = state.machine_status(machine);
    let pooled = state.pooled_in_status(machine);
    let unerased = pooled.and_then(|pooled| pooled.unerased.as_deref());
    format!("{reason}{}", super::release_failure("", unerased))
}

fn diskless_os(state: &State, machine: &Machine, boot: &DisklessBoot) -> api::DisklessOs {
    api::DisklessOs {
        bootenv: boot.report.bootenv.clone(),
        title: boot.os_title(),
        medium: boot.report.medium.clone(),
        medium_version: boot
            .medium
            .as_ref()
            .and_then(|medium| medium.version.clone()),
        current: state.is_current_boot(machine, boot),
        since: boot.at.into(),
        failure: boot_failure(boot),
    }
}

/// Why a diskless OS has not started, without secrets.
pub fn boot_failure(boot: &DisklessBoot) -> Option<String> {
    boot.report.failure.as_deref().map(hidden_text)
}

fn installed_medium(disk: &DiskState) -> Option<&InstalledMedium> {
    disk.medium.as_deref().filter(|_| disk.os().is_some())
}

fn single_disk((serial, disk): (&String, &DiskState)) -> api::SingleDisk {
    api::SingleDisk {
        serial: serial.clone(),
        contents: disk.contents.into(),
        bootenv: disk.bootenv.clone(),
        title: installed_medium(disk).and_then(|medium| medium.title.clone()),
        since: disk.since.map(Into::into),
        os: disk.is_for_os,
        kept: disk.is_kept,
    }
}

/// As [`State::reported_reason`], without secrets.
pub fn reported_reason(state: &State, machine: Uuid, at: Timestamp) -> Option<String> {
    Some(hidden_text(&state.reported_reason(machine, at)?))
}

fn note(note: &ServiceNote) -> api::ServiceNote {
    api::ServiceNote {
        reason: note.reason.clone(),
        at: note.at.into(),
        by: note.by.0.clone(),
    }
}
