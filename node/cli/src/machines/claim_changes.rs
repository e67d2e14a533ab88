//! `muster machines extend` and `transfer`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use muster_client::ApiCall;
use muster_types::claims::{ClaimExtension, ClaimTransfer, EXTEND_CLAIM, TRANSFER_CLAIMS};

use super::pools;
use crate::duration::duration;
use crate::requests::warn;
use crate::resource::Mode;
use crate::resource::consent::{Consent, Review};
use crate::{CliError, Context};

/// What `extend` takes.
#[derive(Debug, Args)]
pub struct ExtendOptions {
    /// The pool of the claim.
    #[arg(long, value_name = "POOL")]
    pool: String,
    /// The holder of the claim.
    #[arg(long, value_name = "NAME")]
    holder: String,
    /// Let the claim expire this long from now, such as 8h or 7d.
    #[arg(long, value_name = "TIME", value_parser = duration, required_unless_present = "never")]
    ttl: Option<Duration>,
    /// Remove the expiry.
    #[arg(long, conflicts_with = "ttl")]
    never: bool,
    /// Let the claim end sooner than before, or give an end to one that has none. Its machines are erased then.
    #[arg(long, conflicts_with = "never")]
    shorten: bool,
    #[command(flatten)]
    mode: Mode,
}

/// What `transfer` takes.
#[derive(Debug, Args)]
pub struct TransferOptions {
    /// Transfer all claims of this holder.
    #[arg(long, value_name = "NAME")]
    holder: String,
    /// Give them to this user.
    #[arg(long, value_name = "USER")]
    to: String,
    /// Use the public SSH keys in this file for later installs, instead of the claim's. Repeat the flag for several.
    #[arg(long = "ssh-key-file", value_name = "FILE")]
    ssh_key_files: Vec<PathBuf>,
    #[command(flatten)]
    consent: Consent,
}

pub async fn extend(context: &Context, options: ExtendOptions) -> Result<(), CliError> {
    let extension = ClaimExtension {
        pool: options.pool,
        holder: options.holder,
        ttl_secs: options.ttl.map(|ttl| ttl.as_secs()),
        never: options.never,
        shorten: options.shorten,
        claim: None,
    };
    let call = ApiCall::to(&EXTEND_CLAIM, &[]).body(&extension);
    let (extended, answer) = context.client.ask_with_json(options.mode.of(call)).await?;
    warn(&extended.warnings);
    pools::print(context, answer, options.mode)
}

pub async fn transfer(context: &Context, options: TransferOptions) -> Result<(), CliError> {
    let transfer = ClaimTransfer {
        holder: options.holder,
        user: options.to,
        ssh_keys: super::os_inputs::keys_in(&options.ssh_key_files)?,
    };
    let call = ApiCall::to(&TRANSFER_CLAIMS, &[]).body(&transfer);
    let effect = format!(
        "this will give the claims of {} to {}",
        transfer.holder, transfer.user
    );
    options
        .consent
        .review(context, call.clone().dry_run(), |foreseen| Review {
            warnings: foreseen.warnings.clone(),
            ..Review::of(effect)
        })
        .await?;
    let mode = options.consent.mode;
    let (transferred, answer) = context.client.ask_with_json(mode.of(call)).await?;
    warn(&transferred.warnings);
    pools::print(context, answer, mode)
}
