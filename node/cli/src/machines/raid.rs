//! `muster machines raid`: reads RAID volumes, compares them with the wanted ones, and applies these.

use clap::Subcommand;
use muster_client::ApiCall;
use muster_model::RAID_PARAM;
use muster_types::bulk::{BULK_RAID_MACHINES, RaidAll};
use muster_types::power::{APPLY_RAID, GET_RAID, Raid, RaidRequest, RaidVolume, VolumeChange};
use muster_types::values::to_json;
use serde_json::Value;

use super::power::{ASK_WAIT, PowerTargets, with_bmc};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{Machines, MachinesOrAll, each};
use crate::{CliError, Context};

const VOLUME_COLUMNS: [&str; 5] = ["controller", "name", "level", "drives", "wwn"];
const DRIVE_COLUMNS: [&str; 7] = [
    "controller",
    "controller_model",
    "id",
    "serial",
    "size_gb",
    "media",
    "volume",
];
const DIFF_COLUMNS: [&str; 7] = [
    "machine",
    "change",
    "controller",
    "name",
    "level",
    "drives",
    "erases",
];

/// What can be done with hardware RAID.
#[derive(Debug, Subcommand)]
pub enum RaidCommand {
    /// List the volumes of RAID controllers.
    Get {
        #[command(flatten)]
        machines: Machines,
        /// List their drives instead.
        #[arg(long)]
        drives: bool,
    },
    /// List the volumes that differ from the param `raid-volumes`.
    ///
    /// The exit code is 1 if any differ.
    Diff(MachinesOrAll),
    /// Give machines the volumes of their param `raid-volumes`.
    ///
    /// Volumes that match stay. A machine is powered on, and restarted if its controller needs that.
    #[command(mut_arg("reinstall", |flag| flag.hide(true)))]
    Apply {
        #[command(flatten)]
        targets: PowerTargets,
        /// Also delete volumes that do not match, and take drives that may have data. This destroys that data.
        #[arg(long)]
        erase: bool,
        #[command(flatten)]
        disks: DiskFlags,
    },
}

pub async fn run(context: &Context, command: RaidCommand) -> Result<(), CliError> {
    match command {
        RaidCommand::Get {
            machines,
            drives: true,
        } => {
            let drives = async |machine: &str| {
                Ok(read(context, machine)
                    .await?
                    .drives
                    .iter()
                    .map(to_json)
                    .collect())
            };
            each::list(context, &machines, &DRIVE_COLUMNS, drives).await
        }
        RaidCommand::Get { machines, .. } => {
            let volumes = async |machine: &str| {
                let mut volumes = read(context, machine).await?.volumes;
                volumes.retain(|volume| volume.change != VolumeChange::Create);
                Ok(volumes.iter().map(to_json).collect())
            };
            each::list(context, &machines, &VOLUME_COLUMNS, volumes).await
        }
        RaidCommand::Diff(selection) => {
            diff(context, &with_bmc(context, selection.machines).await?).await
        }
        RaidCommand::Apply {
            targets,
            erase,
            disks,
        } => apply(context, &targets.erasing(disks), erase).await,
    }
}

async fn read(context: &Context, machine: &str) -> Result<Raid, CliError> {
    let call = ApiCall::to(&GET_RAID, &[machine]).patience(ASK_WAIT);
    Ok(context.client.ask(call).await?)
}

async fn diff(context: &Context, machines: &[String]) -> Result<(), CliError> {
    let answers = each::read_all(machines, async |machine| read(context, machine).await).await?;
    let (mut rows, mut has_problem) = (Vec::new(), false);
    for (_, raid) in &answers {
        match &raid.problem {
            Some(problem) => eprintln!("muster: {}: {problem}", raid.machine),
            None if !raid.is_declared => {
                eprintln!("muster: {} has no param `{RAID_PARAM}`", raid.machine)
            }
            None => {}
        }
        has_problem |= raid.problem.is_some();
        let changed = raid
            .volumes
            .iter()
            .filter(|volume| volume.change != VolumeChange::Keep);
        rows.extend(changed.map(|volume| row(&raid.machine, volume)));
    }
    let differs = !rows.is_empty();
    if differs || context.printer.for_programs() {
        context.printer.list(rows, &DIFF_COLUMNS)?;
    }
    each::check_all_read(machines, answers.len())?;
    if differs || has_problem {
        Err(CliError::Differs)
    } else {
        Ok(())
    }
}

fn row(machine: &str, volume: &RaidVolume) -> Value {
    let mut row = to_json(volume);
    row["machine"] = machine.into();
    row
}

async fn apply(context: &Context, targets: &PowerTargets, erase: bool) -> Result<(), CliError> {
    let for_one = |machine: &str| ApiCall::to(&APPLY_RAID, &[machine]).body(&RaidRequest { erase });
    let for_all = |at_once, batch| {
        (
            ApiCall::to(&BULK_RAID_MACHINES, &[]),
            RaidAll {
                erase,
                at_once,
                batch,
            },
        )
    };
    let verb = match erase {
        true => "delete the volumes that `muster machines raid diff` lists, with their data, on",
        false => "create volumes on, and possibly restart",
    };
    if erase {
        targets.require_yes(verb)?;
    }
    targets.request(context, verb, for_one, for_all).await
}
