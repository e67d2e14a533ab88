//! `muster machines`: objects, installs, locks, labels, params, secrets and timelines.

mod add;
mod bios;
mod bmc;
mod bmc_check;
mod bmc_driver;
mod bmc_password;
mod bmc_ssh;
mod boot;
mod changes;
mod claim;
mod claim_changes;
mod console;
mod describe;
mod discovered;
mod firmware;
mod firmware_update;
mod health;
mod import;
mod install;
mod interfaces;
mod known_hosts;
mod lifecycle;
mod offer;
mod os_inputs;
mod pools;
mod power;
mod raid;
mod rebuild;
mod release;
mod storage;
mod timeline;

use clap::Subcommand;
use muster_client::ApiCall;
use muster_model::ObjectKind;
use muster_types::machines::{
    GET_MACHINE_PARAMS, GET_MACHINE_SECRETS, LastReport, NewName, RENAME_MACHINE, SecretQuery,
};
use muster_types::objects::LIST_OBJECTS;

use super::secret_params;
use crate::resource::consent::Consent;
use crate::resource::{Machines, Selection, Selector, Verb, each, list};
use crate::{CliError, Context, requests};
pub use boot::explain as explain_boot;
use changes::Targets;

/// What can be done with machines.
#[derive(Debug, Subcommand)]
pub enum MachineVerb {
    /// What can be done with objects.
    #[command(flatten)]
    Object(Verb),
    /// Sum up machines: status, OS, addresses, hardware, power, health, use and last steps.
    Describe(Machines),
    /// Print the SSH host keys that machines have reported, as lines for `known_hosts`.
    ///
    /// An OS reports its public keys at its first boot after an install. Without names, it prints those of all machines.
    KnownHosts(known_hosts::KnownHostsOptions),
    /// Add a machine by its name and MAC. It boots from its disk until you install it.
    Add(add::AddOptions),
    /// Rename a machine. It keeps its UUID, secrets, claim, agent, reservations and history.
    ///
    /// An installed OS keeps its host name. If a site file has the machine, change the name there too.
    Rename {
        /// Name, UUID, MAC or IP address of the machine.
        #[arg(value_name = "OLD")]
        machine: String,
        /// Its new name.
        #[arg(value_name = "NEW")]
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Install an OS on machines.
    ///
    /// The machine boots a bootenv with `installs: true` until it reports that it is installed. One that has an OS or
    /// other known data is erased only with --reinstall, or if you agree on a terminal.
    Install(Box<install::InstallOptions>),
    /// Power machines on and off through their BMCs, or ask for their state.
    #[command(subcommand)]
    Power(power::PowerVerb),
    /// Ask BMCs for the hardware health of their machines, or for their event logs.
    Health(health::HealthOptions),
    /// Turn on the locator LED of a machine, to find it in its rack.
    Locate(health::LocateOptions),
    /// List and update the firmware of machines.
    #[command(subcommand)]
    Firmware(firmware::FirmwareVerb),
    /// Read, compare and apply BIOS settings.
    #[command(subcommand)]
    Bios(bios::BiosCommand),
    /// Read, compare and apply hardware RAID volumes.
    #[command(subcommand)]
    Raid(raid::RaidCommand),
    /// Set the BMC of a machine, and change its password.
    #[command(subcommand)]
    Bmc(bmc::BmcVerb),
    /// Open the serial console of a machine, or print its recorded output.
    ///
    /// Ctrl-] quits. Input from a pipe is typed, and then the screen is printed.
    Console(console::ConsoleOptions),
    /// Create and update machines from a spreadsheet.
    ///
    /// The command says how it has read each column. An empty cell changes nothing. If a row is wrong, nothing is
    /// written.
    Import(import::ImportOptions),
    /// Print the shell command that installs the agent on a running machine.
    ///
    /// Its token works once, for a day. The machine can be a virtual one.
    Enroll(crate::jobs::agent::AgentTargets),
    /// What can be done with machines that nobody knows.
    #[command(flatten)]
    Discovery(discovered::DiscoveryVerb),
    /// Put machines into a pool, from which they can be claimed.
    ///
    /// A machine that may have data is first erased by the pool's release workflow, and loses its own keys and user data.
    /// A pool that does not exist is created.
    Offer(offer::OfferOptions),
    /// Take machines that nobody has claimed out of their pools.
    Withdraw(Targets),
    /// Take free machines from a pool: all that are asked for, or none.
    ///
    /// The same command again gives the same machines, and installs nothing. A higher count adds machines. The keys,
    /// the user data and the params belong to the claim, and end with it.
    Claim(Box<claim::ClaimOptions>),
    /// Set when a claim expires, counted from now.
    Extend(claim_changes::ExtendOptions),
    /// Give the claims of a holder to another user, without erasing the machines.
    ///
    /// The former user's pending installs and power actions are cancelled. Logins on the machines stay as they are.
    Transfer(claim_changes::TransferOptions),
    /// Install the machines of a claim again, with a new OS, keys, user data or params.
    ///
    /// This erases their OS disks, and all others that a storage layout does not keep. They keep their claim, their
    /// addresses and their other disks. Inputs that you do not give stay as they are.
    Rebuild(Box<rebuild::RebuildOptions>),
    /// Take machines out of service for a repair, or put them back.
    ///
    /// A machine in maintenance gets no new claim, is skipped by commands with -l or --where, and raises no hardware
    /// alert. All commands still work if they name it.
    #[command(subcommand)]
    Maintenance(lifecycle::MaintenanceVerb),
    /// Never hand machines out again. They finish their claims, and their releases erase them.
    ///
    /// This command erases nothing. Once a retired machine has no claim, commands with -l or --where skip it. All
    /// commands still work if they name it.
    Retire(lifecycle::RetireOptions),
    /// List the deleted machines whose secrets `muster undelete --with-secrets` can still bring back.
    Deleted,
    /// Delete the kept secrets of deleted machines now.
    PurgeSecrets(lifecycle::PurgeOptions),
    /// Give claimed machines back to their pools.
    ///
    /// This runs the workflow of the pool, which by default erases all disks. A machine is free again when that has
    /// succeeded. If it has failed, release the machine again by its name.
    Release(release::ReleaseOptions),
    /// List the machines of pools: who has claimed them, and since when.
    Claims(pools::ClaimsOptions),
    /// List the pools, each with how many of its machines are free.
    Pools,
    /// Set what machines boot from now on, such as `rescue` or `diskless`; `local` is the disk.
    Boot(boot::BootOptions),
    /// Cancel the installs of machines. They then boot from their disks.
    Cancel(Targets),
    /// Lock machines, so that they cannot be changed, installed or deleted.
    Lock {
        #[command(flatten)]
        targets: Targets,
        /// Store this reason with the lock.
        #[arg(long, value_name = "TEXT", default_value = "")]
        reason: String,
    },
    /// Unlock machines, so that they can be changed again.
    Unlock(Targets),
    /// Set or remove labels of machines.
    Label(changes::LabelOptions),
    /// List the machines that have a label.
    Labelled {
        /// NAME or NAME=VALUE.
        label: String,
    },
    /// Print the params of a machine, with their values and where these come from.
    Params(Machines),
    /// Show the NICs, bonds, bridges and VLANs of a machine, with their addresses.
    Interfaces(Machines),
    /// Show what the next install does with the disks of a machine: what it erases, keeps and builds.
    Storage(Machines),
    /// Print the secure params of a machine with their values. The audit log notes who read them.
    Secrets {
        /// Name, UUID, MAC or IP address of the machine. Leave it out with -l or --where.
        #[arg(required_unless_present = "selector")]
        machine: Option<String>,
        /// Print only the value of this param.
        #[arg(conflicts_with = "selector")]
        param: Option<String>,
        #[command(flatten)]
        selector: Selector,
    },
    /// Print the passphrases that may open the disks of a machine. The audit log notes who read them.
    ///
    /// Muster keeps the passphrase of each install until its disks are erased or overwritten, also if the param changes.
    Passphrases {
        /// Name, UUID, MAC or IP address of the machine, or the name of a deleted one.
        machine: String,
    },
    /// Print the last report of a machine, for example why its install failed.
    Report(Machines),
    /// Print the last boot steps of a machine, as the nodes saw them.
    Timeline(Machines),
    /// List the machines that are booting or have booted in the last hour, each with its last step.
    Boots,
}

/// What a table shows of params.
const PARAMS: &[&str] = &["name", "value", "from", "problem"];

/// A verb on machines.
pub async fn run(context: &Context, verb: MachineVerb) -> Result<(), CliError> {
    match verb {
        MachineVerb::Object(verb) => crate::resource::run(context, ObjectKind::Machine, verb).await,
        MachineVerb::Add(options) => add::run(context, options).await,
        MachineVerb::Rename {
            machine,
            name,
            consent,
        } => {
            let done = format!("{machine} is renamed to {name}");
            let call = ApiCall::to(&RENAME_MACHINE, &[&machine]).body(&NewName { name });
            consent
                .review_write(context, call.clone(), Vec::new())
                .await?;
            consent.mode.write_briefly(context, call, &done).await
        }
        MachineVerb::Install(options) => install::run(context, *options).await,
        MachineVerb::Power(verb) => power::run(context, verb).await,
        MachineVerb::Enroll(options) => crate::jobs::agent::enroll(context, options).await,
        MachineVerb::Health(options) => health::run(context, options).await,
        MachineVerb::Locate(options) => health::locate(context, options).await,
        MachineVerb::Firmware(verb) => firmware::run(context, verb).await,
        MachineVerb::Raid(command) => raid::run(context, command).await,
        MachineVerb::Bios(command) => bios::run(context, command).await,
        MachineVerb::Console(options) => console::run(context, options).await,
        MachineVerb::Bmc(verb) => bmc::run(context, verb).await,
        MachineVerb::Import(options) => import::run(context, options).await,
        MachineVerb::Discovery(verb) => discovered::run(context, verb).await,
        MachineVerb::Offer(options) => offer::run(context, options).await,
        MachineVerb::Withdraw(options) => pools::withdraw(context, options).await,
        MachineVerb::Claim(options) => claim::run(context, *options).await,
        MachineVerb::Extend(options) => claim_changes::extend(context, options).await,
        MachineVerb::Transfer(options) => claim_changes::transfer(context, options).await,
        MachineVerb::Rebuild(options) => rebuild::run(context, *options).await,
        MachineVerb::Maintenance(verb) => lifecycle::maintenance(context, verb).await,
        MachineVerb::Retire(options) => lifecycle::retire(context, options).await,
        MachineVerb::Deleted => lifecycle::deleted(context).await,
        MachineVerb::PurgeSecrets(options) => lifecycle::purge_secrets(context, options).await,
        MachineVerb::Release(options) => release::run(context, options).await,
        MachineVerb::Claims(options) => pools::claims(context, options).await,
        MachineVerb::Pools => pools::usage(context).await,
        MachineVerb::KnownHosts(options) => known_hosts::run(context, options).await,
        MachineVerb::Describe(machines) => describe::run(context, &machines).await,
        MachineVerb::Interfaces(machines) => interfaces::run(context, &machines).await,
        MachineVerb::Storage(machines) => storage::run(context, &machines).await,
        MachineVerb::Boot(options) => boot::run(context, &options).await,
        MachineVerb::Cancel(targets) => changes::cancel(context, targets).await,
        MachineVerb::Lock { targets, reason } => changes::lock(context, targets, reason).await,
        MachineVerb::Unlock(targets) => changes::unlock(context, targets).await,
        MachineVerb::Label(options) => changes::set_labels(context, options).await,
        MachineVerb::Labelled { label } => {
            let plain = ApiCall::to(&LIST_OBJECTS, &["machines"])
                .query("label", &label)
                .cast();
            let search = list::search("machines", None).query("label", label);
            // If this fails, the list says why.
            if let Ok(first) = context.client.ask(search.clone().query("limit", "1")).await {
                requests::warn(&first.warnings);
            }
            list::print_usual(context, "machines", search, Some(plain)).await
        }
        MachineVerb::Params(machines) => {
            let params = async |machine: &str| {
                Ok(requests::items(
                    context
                        .client
                        .json(ApiCall::to(&GET_MACHINE_PARAMS, &[machine]))
                        .await?,
                ))
            };
            each::list(context, &machines, PARAMS, params).await
        }
        MachineVerb::Secrets {
            machine: Some(machine),
            param,
            selector,
        } if selector.is_empty() => {
            secret_params::print(context, &GET_MACHINE_SECRETS, &machine, param).await
        }
        // There is no machine, so the first word is the param.
        MachineVerb::Secrets {
            machine: param,
            selector,
            ..
        } => print_secrets(context, selector, param).await,
        MachineVerb::Passphrases { machine } => lifecycle::passphrases(context, &machine).await,
        MachineVerb::Report(machines) => {
            let report = async |machine: &str| console::report(context, machine).await;
            each::show(context, &machines, report, |report| {
                print_report(context, report)
            })
            .await
        }
        MachineVerb::Timeline(machines) => timeline::print(context, &machines).await,
        MachineVerb::Boots => timeline::print_boots(context).await,
    }
}

async fn print_secrets(
    context: &Context,
    selector: Selector,
    param: Option<String>,
) -> Result<(), CliError> {
    let selection = Selection {
        keys: Vec::new(),
        selector,
    };
    let query = SecretQuery { param };
    let secrets = async |machine: &str| {
        let call = ApiCall::to(&GET_MACHINE_SECRETS, &[machine]).with(&query);
        Ok(requests::items(context.client.json(call).await?))
    };
    each::list(
        context,
        &Machines { selection },
        secret_params::COLUMNS,
        secrets,
    )
    .await
}

fn print_report(context: &Context, json: &serde_json::Value) -> Result<(), CliError> {
    if !context.printer.is_brief() {
        return context.printer.object(json);
    }
    let LastReport { at, body } = requests::read(json)?;
    context.printer.done(&format!(
        "Reported {}:\n{}",
        crate::output::ago(&at),
        body.trim_end()
    ))
}
