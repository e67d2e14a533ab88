//! `muster machines storage`: the plan for the disks of a machine, as `lsblk` would show it.

use muster_client::ApiCall;
use muster_types::storage::{DiskAction, GET_MACHINE_STORAGE, MachineStorage, StorageDevice};

use crate::output::with_header;
use crate::requests::read;
use crate::resource::{Machines, each};
use crate::{CliError, Context};

const HEADER: [&str; 7] = ["NAME", "TYPE", "SIZE", "FS", "MOUNT", "INSTALL", "DISK"];

pub async fn run(context: &Context, machines: &Machines) -> Result<(), CliError> {
    let ask = async |machine: &str| {
        let call = ApiCall::to(&GET_MACHINE_STORAGE, &[machine]);
        Ok(context.client.json(call).await?)
    };
    each::show(context, machines, ask, |answer| {
        print(context, &read(answer)?)
    })
    .await
}

fn print(context: &Context, storage: &MachineStorage) -> Result<(), CliError> {
    let devices = &storage.devices;
    if !devices.is_empty() {
        let rows = devices
            .iter()
            .zip(branches(devices))
            .map(|(device, branch)| row(device, &branch));
        context.printer.text(&with_header(&HEADER, rows))?;
    }
    for note in &storage.notes {
        eprintln!("muster: {note}");
    }
    for problem in &storage.problems {
        eprintln!(
            "muster: warning: an install of {} would be refused: {problem}",
            storage.machine
        );
    }
    Ok(())
}

fn row(device: &StorageDevice, branch: &str) -> Vec<String> {
    let action = device.action.as_ref().map(|action| match action {
        DiskAction::Erase => "ERASED",
        DiskAction::Keep => "kept",
        DiskAction::Ignore => "untouched",
        other => other.as_str(),
    });
    vec![
        format!("{branch}{}", device.name),
        device.device_type.clone(),
        device.size_mib.map_or_else(|| "?".to_owned(), size),
        device.file_system.clone().unwrap_or_default(),
        device.mount.clone().unwrap_or_default(),
        action.unwrap_or_default().to_owned(),
        device
            .description
            .clone()
            .or(device.about.clone())
            .unwrap_or_default(),
    ]
}

/// The lines that lead to each device. They are found from the end, where it shows which branches go on.
fn branches(devices: &[StorageDevice]) -> Vec<String> {
    let (mut branches, mut goes_on) = (Vec::new(), Vec::new());
    for device in devices.iter().rev() {
        let depth = (device.depth as usize).min(devices.len());
        goes_on.resize(depth, false);
        let lines =
            goes_on
                .iter()
                .zip(1..)
                .map(|(goes_on, level)| match (level == depth, goes_on) {
                    (true, true) => "├─",
                    (true, false) => "└─",
                    (false, true) => "│ ",
                    (false, false) => "  ",
                });
        branches.push(lines.collect());
        if let Some(own) = goes_on.last_mut() {
            *own = true;
        }
    }
    branches.reverse();
    branches
}

/// As `lsblk` writes it.
fn size(mebibytes: u64) -> String {
    let (unit, each) = match mebibytes {
        ..1024 => ("M", 1),
        1024..1_048_576 => ("G", 1024),
        _ => ("T", 1_048_576),
    };
    let tenths = (mebibytes.saturating_mul(10) + each / 2) / each;
    match tenths % 10 {
        0 => format!("{}{unit}", tenths / 10),
        tenth => format!("{}.{tenth}{unit}", tenths / 10),
    }
}
