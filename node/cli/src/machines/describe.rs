//! `muster machines describe`: one machine on one screen.

use futures::{StreamExt as _, TryStreamExt as _};
use muster_model::Hardware;
use muster_types::health::{MachineFirmware, MachineHealth};
use muster_types::lifecycle::{
    DiskContents, DiskState, DiskUnlock, SingleDisk, SingleDiskContents,
};
use muster_types::machines::BootStep;
use muster_types::power::Power;
use muster_types::values::to_json;
use serde::Deserialize;
use serde_json::Value;

use super::{discovered, timeline};
use crate::output::{ago, aligned, shown, table};
use crate::overview::{self, Overview};
use crate::requests::{if_allowed, read};
use crate::resource::Machines;
use crate::resource::selection::REQUESTS_AT_ONCE;
use crate::{CliError, Context};

/// The fields that a [`Description`] has beside those of its overview.
const FIELDS: &[&str] = &[
    "description",
    "profiles",
    "problems",
    "disks",
    "hardware",
    "firmware",
    "bmc",
];

const LAST_STEPS: usize = 5;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Description {
    #[serde(flatten)]
    machine: Overview,
    description: String,
    profiles: Vec<String>,
    problems: Vec<String>,
    disks: Vec<SingleDisk>,
    hardware: Option<Hardware>,
    firmware: Option<MachineFirmware>,
    bmc: Option<BmcLocation>,
    last_steps: Vec<BootStep>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct BmcLocation {
    address: String,
    driver: Option<String>,
}

pub async fn run(context: &Context, machines: &Machines) -> Result<(), CliError> {
    let names = machines.resolve(context, "machines").await?;
    let found = overview::fields_by(context, "name", &names, FIELDS).await?;
    let found: Vec<Value> = futures::stream::iter(found)
        .map(|machine| with_last_steps(context, machine))
        .buffered(REQUESTS_AT_ONCE)
        .try_collect()
        .await?;
    match (found.as_slice(), context.printer.for_programs()) {
        ([], _) => Err(CliError::NotFound("no machine matches".to_owned())),
        ([one], true) if machines.only().is_some() => context.printer.object(one),
        (_, true) => context.printer.object(&found.into()),
        (_, false) => {
            let descriptions: Vec<Description> = read(&found.into())?;
            context.printer.text(
                &descriptions
                    .iter()
                    .map(Description::text)
                    .collect::<Vec<_>>()
                    .join("\n"),
            )
        }
    }
}

async fn with_last_steps(context: &Context, mut machine: Value) -> Result<Value, CliError> {
    let name = machine["name"].as_str().unwrap_or_default();
    let steps = if_allowed(timeline::steps(context, name).await)?.unwrap_or_default();
    machine["last_steps"] = to_json(&steps.rchunks(LAST_STEPS).next().unwrap_or_default());
    Ok(machine)
}

impl Description {
    fn text(&self) -> String {
        let lines = self
            .lines()
            .into_iter()
            .filter(|(_, text)| !text.is_empty());
        let mut text = aligned(
            lines
                .map(|(title, text)| vec![format!("{title}:"), text])
                .collect(),
        );
        if !self.last_steps.is_empty() {
            let rows: Vec<_> = self.last_steps.iter().map(timeline::row).collect();
            text += &format!("\nLast steps:\n{}", table(&rows, timeline::COLUMNS));
        }
        text
    }

    /// Lines without a text are not shown.
    fn lines(&self) -> Vec<(&'static str, String)> {
        let machine = &self.machine;
        let addresses: Vec<String> = machine.addresses().cloned().collect();
        let lock = machine.locked.as_ref().map(|lock| {
            sentence([
                format!("by {}, {}", lock.by, ago(&lock.at)),
                lock.reason.clone(),
            ])
        });
        let next_boot = if machine.bootenv == muster_model::LOCAL {
            "its disk"
        } else {
            &machine.bootenv
        };
        let or = |text: String, otherwise: &str| {
            if text.is_empty() && !machine.is_partial() {
                otherwise.to_owned()
            } else {
                text
            }
        };
        let is_worth_a_line =
            |disk: &&DiskState| machine.running_diskless().is_none() || disk.since.is_some();
        let disk = machine.disk.as_ref().filter(is_worth_a_line);
        vec![
            ("Name", machine.name.clone()),
            ("Description", self.description.clone()),
            ("Status", machine.status_with_reason()),
            ("Problems", self.problems.join("; ")),
            (
                "Diskless OS",
                machine
                    .running_diskless()
                    .map(|os| format!("{}, booted {}", os.title, ago(&os.since)))
                    .unwrap_or_default(),
            ),
            ("OS", disk.map(os).unwrap_or_default()),
            ("Encrypted", disk.map_or("", encryption).to_owned()),
            (
                "Disks",
                Vec::from_iter(self.disks.iter().map(single_disk)).join("; "),
            ),
            ("Next boot", next_boot.to_owned()),
            ("Addresses", or(addresses.join(", "), "none")),
            ("MACs", machine.macs.join(", ")),
            (
                "Hardware",
                or(
                    self.hardware(),
                    "unknown until it boots the discovery system",
                ),
            ),
            ("Power", or(self.power(), "unknown; it has no BMC")),
            (
                "Health",
                or(
                    machine.health.as_ref().map(health).unwrap_or_default(),
                    "unknown",
                ),
            ),
            (
                "In use",
                or(
                    machine.in_use.as_deref().unwrap_or_default().join("; "),
                    "no",
                ),
            ),
            ("Locked", lock.unwrap_or_default()),
            ("Labels", machine.label_list().join(", ")),
            ("Profiles", self.profiles.join(", ")),
            (
                "Last seen",
                or(
                    machine.last_seen.as_ref().map(ago).unwrap_or_default(),
                    "never",
                ),
            ),
        ]
    }

    /// From discovery, or else from the BMC.
    fn hardware(&self) -> String {
        let serial = |serial: &str| {
            if serial.is_empty() {
                String::new()
            } else {
                format!("serial {serial}")
            }
        };
        if let Some(hardware) = &self.hardware {
            return sentence([
                discovered::model(hardware),
                discovered::size(hardware),
                serial(&hardware.serial),
            ]);
        }
        let model = self
            .firmware
            .as_ref()
            .and_then(|firmware| firmware.model.clone());
        let reported = self
            .machine
            .power
            .as_ref()
            .and_then(|power| power.serial.as_deref());
        sentence([
            model.unwrap_or_default(),
            serial(reported.unwrap_or_default()),
        ])
    }

    fn power(&self) -> String {
        let place = self.bmc.as_ref().map(|bmc| match &bmc.driver {
            Some(driver) => format!("driver {driver}, id {}", bmc.address),
            None => format!("BMC at {}", bmc.address),
        });
        sentence([
            self.machine.power.as_ref().map(power).unwrap_or_default(),
            place.unwrap_or_default(),
        ])
    }
}

fn os(disk: &DiskState) -> String {
    let (title, when) = (
        shown("", &disk.title.as_ref().or(disk.bootenv.as_ref())),
        disk.since.as_ref().map(ago).unwrap_or_default(),
    );
    let medium = disk
        .medium
        .as_ref()
        .map(|medium| format!(" from medium {medium}"));
    let version = disk
        .medium_version
        .as_ref()
        .map(|version| format!(", version {version}"));
    match disk.contents {
        DiskContents::Os => format!(
            "{title}, installed {when}{}{}",
            medium.unwrap_or_default(),
            version.unwrap_or_default()
        ),
        DiskContents::Erased => format!("none, erased {when}"),
        DiskContents::Cleared => format!("none, cleared {when}; its former data may be readable"),
        DiskContents::PartlyWritten => "its disk may be partly written".to_owned(),
        _ => "unknown".to_owned(),
    }
}

fn encryption(disk: &DiskState) -> &'static str {
    match disk.unlock {
        Some(DiskUnlock::Passphrase) => "yes; somebody has to type the passphrase at each boot",
        Some(DiskUnlock::Automatic) => "yes; it unlocks by Tang or its TPM",
        _ => "",
    }
}

fn single_disk(disk: &SingleDisk) -> String {
    let (writer, when) = (
        shown("", &disk.title.as_ref().or(disk.bootenv.as_ref())),
        disk.since.as_ref().map(ago).unwrap_or_default(),
    );
    let contents = match disk.contents {
        SingleDiskContents::Os => format!("{writer}, installed {when}"),
        SingleDiskContents::Data if disk.kept => format!("kept data, first used {when}"),
        SingleDiskContents::Data => format!("data, formatted {when}"),
        SingleDiskContents::Erased => format!("erased {when}"),
        SingleDiskContents::Cleared => format!("cleared {when}; its former data may be readable"),
        SingleDiskContents::PartlyWritten => format!("may be partly written, begun {when}"),
        _ => "may have data of an earlier install".to_owned(),
    };
    format!("{}: {contents}", disk.serial)
}

fn power(power: &Power) -> String {
    let state = power
        .state
        .as_ref()
        .map_or("unknown", |state| state.as_str());
    let state = power
        .problem
        .as_ref()
        .map_or(state.to_owned(), |problem| format!("unknown: {problem}"));
    let action = power.order.as_ref().map(|order| {
        format!(
            "last action: {} ({}, {})",
            order.action,
            order.phase,
            ago(&order.ordered_at)
        )
    });
    let bios = power
        .has_unwanted_bios
        .then(|| super::power::UNWANTED_BIOS.to_owned());
    let password = match &power.password_generated_at {
        _ if power.is_password_in_doubt => {
            Some("its BMC may have the old or the new password".to_owned())
        }
        Some(at) => Some(format!("BMC password generated {}", ago(at))),
        None => None,
    };
    sentence([Some(state), action, bios, password].into_iter().flatten())
}

fn health(health: &MachineHealth) -> String {
    sentence([
        health
            .status
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default(),
        health.faults.join(", "),
    ])
}

fn sentence(parts: impl IntoIterator<Item = String>) -> String {
    parts
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join("; ")
}
