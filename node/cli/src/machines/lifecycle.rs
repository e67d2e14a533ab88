//! `muster machines maintenance`, `retire`, `passphrases`, `deleted` and `purge-secrets`.

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_types::lifecycle::{
    BULK_MAINTAIN_MACHINES, BULK_RETIRE_MACHINES, LIST_DELETED_SECRETS, LIST_DISK_PASSPHRASES,
    MaintainAll, PURGE_DELETED_SECRETS, RetireAll, SecretPurge,
};

use super::changes::Targets;
use crate::requests::items;
use crate::resource::consent::Consent;
use crate::{CliError, Context, confirm};

/// What `maintenance` does.
#[derive(Debug, Subcommand)]
pub enum MaintenanceVerb {
    /// Take machines out of service. They keep their claims and their disks.
    Start(ServiceOptions),
    /// Put machines back into service.
    // Scripts may give `--reason`, which has no effect here.
    #[command(mut_arg("reason", |flag| flag.hide(true)))]
    End(ServiceOptions),
}

/// The machines of `maintenance` and `retire`.
#[derive(Debug, Args)]
pub struct ServiceOptions {
    /// Why they are taken out of service. Their holders can read it.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    targets: Targets,
}

/// What `retire` takes.
#[derive(Debug, Args)]
pub struct RetireOptions {
    #[command(flatten)]
    service: ServiceOptions,
    /// Put the machines back into service.
    #[arg(long)]
    undo: bool,
}

/// What `purge-secrets` takes.
#[derive(Debug, Args)]
pub struct PurgeOptions {
    /// The names or UUIDs that the deleted machines had.
    #[arg(value_name = "NAME", required = true)]
    deleted: Vec<String>,
    #[command(flatten)]
    consent: Consent,
}

pub async fn maintenance(context: &Context, verb: MaintenanceVerb) -> Result<(), CliError> {
    let (options, verb, end) = match verb {
        MaintenanceVerb::Start(options) => (options, "start the maintenance of", false),
        MaintenanceVerb::End(options) => (options, "end the maintenance of", true),
    };
    let change = MaintainAll {
        reason: options.reason.unwrap_or_default(),
        end,
    };
    options
        .targets
        .many(verb)
        .run(context, ApiCall::to(&BULK_MAINTAIN_MACHINES, &[]), change)
        .await
}

pub async fn retire(
    context: &Context,
    RetireOptions { service, undo }: RetireOptions,
) -> Result<(), CliError> {
    let verb = if undo {
        "undo the retirement of"
    } else {
        "retire"
    };
    let change = RetireAll {
        reason: service.reason.unwrap_or_default(),
        undo,
    };
    service
        .targets
        .many(verb)
        .run(context, ApiCall::to(&BULK_RETIRE_MACHINES, &[]), change)
        .await
}

pub async fn passphrases(context: &Context, machine: &str) -> Result<(), CliError> {
    let call = ApiCall::to(&LIST_DISK_PASSPHRASES, &[machine]);
    let page = context.client.json(call).await?;
    context
        .printer
        .list(items(page), &["passphrase", "disks", "from", "since"])
}

pub async fn deleted(context: &Context) -> Result<(), CliError> {
    let page = context
        .client
        .json(ApiCall::to(&LIST_DELETED_SECRETS, &[]))
        .await?;
    context.printer.list(
        items(page),
        &["machine", "uuid", "secrets", "deleted_at", "kept_until"],
    )
}

pub async fn purge_secrets(
    context: &Context,
    PurgeOptions { deleted, consent }: PurgeOptions,
) -> Result<(), CliError> {
    let effect = format!(
        "this will delete the kept secrets of {} for good; they may be the only keys of a BMC or a disk",
        confirm::some_of(&deleted)
    );
    consent.require(effect)?;
    let mode = consent.mode;
    let call = ApiCall::to(&PURGE_DELETED_SECRETS, &[]).body(&SecretPurge { machines: deleted });
    let page = context.client.json(mode.of(call)).await?;
    context.printer.list(items(page), &["machine", "secrets"])?;
    mode.remind();
    Ok(())
}
