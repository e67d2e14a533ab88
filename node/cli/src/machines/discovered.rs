//! The commands for discovered machines, and for the hardware of all.

mod marks;
mod unknown;

use clap::Subcommand;
use muster_client::{ApiCall, ClientError};
use muster_model::Hardware;
use muster_types::cluster::Nothing;
use muster_types::discovery::{
    ACCEPT_DISCOVERED, Acceptance, Discovered, FORGET_DISCOVERED, GET_DISCOVERED, GET_HARDWARE,
    IGNORE_DISCOVERED, Inventory, LIST_DISCOVERED,
};
use muster_types::values::to_json;
use serde_json::Value;

use crate::output::{aligned, counted, shown, table};
use crate::requests::{Sent, pages, read};
use crate::resource::{Machines, Mode, each};
use crate::{CliError, Context};

/// What can be done with machines that nobody knows.
#[derive(Debug, Subcommand)]
pub enum DiscoveryVerb {
    /// List the unknown MACs that have recently asked to boot.
    Unknown,
    /// List the machines that were discovered and not accepted, each with why it waits.
    Discovered,
    /// Make discovered machines known ones. They go on waiting until you install them.
    Accept {
        #[command(flatten)]
        machines: DiscoveredMachines,
        /// Give it this name [default: the suggested one].
        #[arg(long)]
        name: Option<String>,
        /// It is this known machine, with a new NIC or board. That one gets its MACs.
        #[arg(long, value_name = "MACHINE", conflicts_with = "name")]
        same_as: Option<String>,
    },
    /// Leave discovered machines alone: they boot their disks from now on.
    Ignore(DiscoveredMachines),
    /// Take discovered or ignored machines off the list, until they next report.
    Forget(DiscoveredMachines),
    /// Count the MACs and serials that machines once had, by machine and by the user who removed them.
    Marks,
    /// Forget MACs and serials that machines once had, to make room in the budget `marks`.
    ///
    /// Discovery rules may then install a machine that has them.
    ForgetMarks(marks::ForgetOptions),
    /// Print the hardware of known or discovered machines, and what has changed.
    Hardware {
        #[command(flatten)]
        machines: Machines,
        /// Print only the changes since this time, as in `7d` or `2026-03-01`.
        #[arg(long, value_name = "TIME", value_parser = crate::moment::parse)]
        since: Option<String>,
    },
}

/// Discovered machines have no labels, so they are always named.
#[derive(Debug, clap::Args)]
pub struct DiscoveredMachines {
    /// MACs, serials, IP addresses or suggested names of the discovered machines.
    #[arg(value_name = "MACHINE", required = true)]
    keys: Vec<String>,
    #[command(flatten)]
    mode: Mode,
}

impl DiscoveredMachines {
    /// `done` follows the key in the answer for one machine.
    async fn write(
        &self,
        context: &Context,
        call: impl Fn(&str) -> ApiCall,
        done: &str,
    ) -> Result<(), CliError> {
        match self.keys.as_slice() {
            [key] => {
                self.mode
                    .write(context, call(key), &format!("{key} {done}"))
                    .await
            }
            keys => each::send(context, keys, self.mode, &async |key: &str| Ok(call(key)))
                .await?
                .report(context, self.mode),
        }
    }
}

pub async fn run(context: &Context, verb: DiscoveryVerb) -> Result<(), CliError> {
    match verb {
        DiscoveryVerb::Unknown => unknown::list(context).await,
        DiscoveryVerb::Discovered => list(context).await,
        DiscoveryVerb::Accept {
            machines,
            name,
            same_as,
        } => accept(context, &machines, &Acceptance { name, same_as }).await,
        DiscoveryVerb::Ignore(machines) => {
            let call = |key: &str| {
                ApiCall::to(&IGNORE_DISCOVERED, &[key])
                    .body(&Nothing {})
                    .cast()
            };
            machines
                .write(context, call, "is ignored, and boots its disk")
                .await
        }
        DiscoveryVerb::Forget(machines) => {
            let call = |key: &str| ApiCall::to(&FORGET_DISCOVERED, &[key]).cast();
            machines.write(context, call, "is forgotten").await
        }
        DiscoveryVerb::Marks => marks::count(context).await,
        DiscoveryVerb::ForgetMarks(options) => marks::forget(context, options).await,
        DiscoveryVerb::Hardware { machines, since } => {
            hardware(context, &machines, since.as_deref()).await
        }
    }
}

async fn accept(
    context: &Context,
    machines: &DiscoveredMachines,
    acceptance: &Acceptance,
) -> Result<(), CliError> {
    if machines.keys.len() > 1 && (acceptance.name.is_some() || acceptance.same_as.is_some()) {
        return Err(CliError::Usage(
            "--name and --same-as are for one machine; give only one".to_owned(),
        ));
    }
    let call = |key: &str| ApiCall::to(&ACCEPT_DISCOVERED, &[key]).body(acceptance);
    if let [key] = machines.keys.as_slice()
        && !machines.mode.dry_run
        && !context.printer.for_programs()
    {
        let accepted = context.client.ask(call(key)).await?;
        crate::requests::warn(&accepted.warnings);
        return context.printer.done(&format!(
            "it is machine {} now, with the MACs {}",
            accepted.machine,
            accepted.macs.join(", ")
        ));
    }
    machines
        .write(context, |key| call(key).cast(), "is accepted")
        .await
}

async fn list(context: &Context) -> Result<(), CliError> {
    let items = pages(context, ApiCall::to(&LIST_DISCOVERED, &[]), None).await?;
    if !context.printer.is_table() {
        return context.printer.list(
            items,
            &[
                "mac",
                "name",
                "address",
                "hardware.vendor",
                "hardware.model",
                "hardware.serial",
                "why",
            ],
        );
    }
    let rows = Sent::<Discovered>::all(items)?.into_iter().map(|it| {
        vec![
            it.mac.clone(),
            it.name.clone(),
            it.address6.as_ref().unwrap_or(&it.address).clone(),
            shown("", &model(&it.hardware)),
            size(&it.hardware),
            it.why.clone(),
        ]
    });
    let header = ["MAC", "NAME", "ADDRESS", "MODEL", "SIZE", "WHY IT WAITS"];
    context.printer.table(header, rows)?;
    unknown::mention(context).await;
    Ok(())
}

pub fn model(hardware: &Hardware) -> String {
    format!("{} {}", hardware.vendor, hardware.model)
        .trim()
        .to_owned()
}

pub fn size(hardware: &Hardware) -> String {
    format!(
        "{}, {} GiB, {}",
        counted(hardware.cores as usize, "core"),
        hardware.memory_gb,
        counted(hardware.disks.len(), "disk")
    )
}

/// The hardware of a known or a discovered machine.
async fn inventory(context: &Context, machine: &str) -> Result<Value, CliError> {
    let json = match context
        .client
        .json(ApiCall::to(&GET_HARDWARE, &[machine]))
        .await
    {
        Err(error @ ClientError::Problem { status: 404, .. }) => {
            let found = context
                .client
                .ask(ApiCall::to(&GET_DISCOVERED, &[machine]))
                .await
                .map_err(|_| error)?;
            to_json(&Inventory {
                hardware: found.hardware,
                seen_at: found.seen_at,
                ..Inventory::default()
            })
        }
        answer => answer?,
    };
    Ok(json)
}

async fn hardware(
    context: &Context,
    machines: &Machines,
    since: Option<&str>,
) -> Result<(), CliError> {
    let columns = ["at", "change", "part", "id", "about"];
    if let Some(since) = since {
        let time = |text: &str| text.parse::<jiff::Timestamp>().ok();
        let changes = async |machine: &str| {
            let Inventory { changes, .. } = read(&inventory(context, machine).await?)?;
            Ok(changes
                .iter()
                .filter(|change| time(&change.at.0) >= time(since))
                .map(to_json)
                .collect())
        };
        return each::list(context, machines, &columns, changes).await;
    }
    let show = |json: &Value| {
        let inventory: Inventory = read(json)?;
        let mut text = summary(
            &inventory.hardware,
            &shown("seen_at", &inventory.seen_at),
            &inventory.disk_notes,
        );
        if !inventory.changes.is_empty() {
            text += &format!("\n{}", table(&inventory.changes, &columns));
        }
        context.printer.text(&text)
    };
    each::show(
        context,
        machines,
        async |machine| inventory(context, machine).await,
        show,
    )
    .await
}

/// `notes` say what is known of the data on each disk. Without them, only the inventory tells.
fn disk_table(hardware: &Hardware, notes: &[String]) -> String {
    let rows = hardware.disks.iter().enumerate().map(|(position, disk)| {
        let found = if disk.blank {
            "no data found"
        } else {
            "may have data"
        };
        let mut row = to_json(disk);
        row["contents"] = notes.get(position).map_or(found, String::as_str).into();
        row
    });
    table(
        &Vec::from_iter(rows),
        &[
            "name",
            "size_mb",
            "model",
            "serial",
            "wwn",
            "removable",
            "contents",
        ],
    )
}

fn summary(hardware: &Hardware, seen: &str, disk_notes: &[String]) -> String {
    let secure = if hardware.secure_boot {
        ", Secure Boot"
    } else {
        ""
    };
    let facts = [
        ("model", model(hardware)),
        ("serial", hardware.serial.clone()),
        ("UUID", hardware.uuid.clone()),
        (
            "processors",
            format!(
                "{} x {}, {} cores, {} threads",
                hardware.sockets, hardware.processor, hardware.cores, hardware.threads
            ),
        ),
        (
            "memory",
            format!(
                "{} GiB in {} modules",
                hardware.memory_gb,
                hardware.modules.len()
            ),
        ),
        (
            "firmware",
            format!(
                "{} {}{secure}",
                hardware.firmware, hardware.firmware_version
            ),
        ),
        (
            "BMC",
            format!("{} {}", hardware.bmc_address, hardware.bmc_mac),
        ),
        ("TPM", hardware.tpm.clone()),
        ("no driver for", hardware.driverless.join(", ")),
        ("seen at", seen.to_owned()),
    ];
    let facts = facts.into_iter().filter(|(_, it)| !it.trim().is_empty());
    format!(
        "{}\n{}\n{}",
        aligned(
            facts
                .map(|(name, it)| vec![name.to_owned(), it.trim().to_owned()])
                .collect()
        ),
        disk_table(hardware, disk_notes),
        table(
            &hardware.nics,
            &["name", "mac", "driver", "speed_mbps", "switch", "port"]
        ),
    )
}
