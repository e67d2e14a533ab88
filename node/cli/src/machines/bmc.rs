//! `muster machines bmc`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::{BmcProtocol, Sha256};
use muster_types::bulk::{BULK_PATCH, PatchAll};
use muster_types::objects::{PATCH_OBJECT, PatchBody};
use muster_types::power::{Cause, NewBmc, SET_BMC};
use serde_json::json;

use super::changes::Targets;
use super::power::ASK_WAIT;
use crate::resource::Mode;
use crate::{CliError, Context, confirm, files};

/// What can be done with the BMC of a machine.
#[derive(Debug, Subcommand)]
pub enum BmcVerb {
    /// Set the BMC or the power driver of a machine, and try it.
    ///
    /// It is stored even if it does not answer. By Redfish, the password goes only to a certificate that was accepted.
    Set(SetOptions),
    /// Find out which features BMCs offer. This only reads.
    Check(super::bmc_check::CheckOptions),
    /// Reach the serial console by SSH, for a BMC that has IPMI off.
    ///
    /// The password goes only to the host key that was accepted.
    Ssh(super::bmc_ssh::SshOptions),
    /// Give each BMC a new password of its own, which Muster generates and keeps.
    ///
    /// This needs Redfish. It also passes a BMC's demand to change its factory password.
    RotatePassword(super::power::PowerTargets),
    /// Print the password of a BMC. This is recorded in the audit log.
    Password {
        /// Name, UUID, MAC or IP address of the machine.
        machine: String,
        /// List all passwords that Muster keeps for the machine.
        #[arg(long)]
        all: bool,
    },
    /// Forget the BMCs of machines, and the passwords that you have given.
    Unset(Targets),
}

#[derive(Debug, Args)]
pub struct SetOptions {
    /// Name, UUID, MAC or IP address of the machine.
    machine: String,
    /// With --driver: the machine's outlet, VM or MAC.
    #[arg(requires = "driver", conflicts_with = "address")]
    id: Option<String>,
    /// Use this power driver, because the machine has no BMC.
    #[arg(long, value_name = "NAME", requires = "id")]
    #[arg(conflicts_with_all = ["address", "user", "password_file", "protocol", "accept_certificate", "certificate"])]
    driver: Option<String>,
    /// Where the BMC is: HOST[:PORT], https://HOST, ipmi://HOST, or its MAC if it has a lease.
    #[arg(long, value_name = "URL|HOST", required_unless_present = "driver")]
    address: Option<String>,
    /// Log in to the BMC as this user.
    #[arg(long, value_name = "NAME", required_unless_present = "driver")]
    user: Option<String>,
    /// Read the password of this user from this file; `-` for standard input.
    #[arg(long, value_name = "FILE", required_unless_present = "driver")]
    password_file: Option<PathBuf>,
    /// Talk to it by redfish or ipmi [default: Redfish if its certificate is accepted, else IPMI].
    #[arg(long, value_name = "NAME")]
    protocol: Option<BmcProtocol>,
    /// Accept the certificate that it shows now.
    #[arg(long)]
    accept_certificate: bool,
    /// Accept the certificate with this SHA-256.
    #[arg(long, value_name = "HEX", conflicts_with = "accept_certificate", value_parser = digest)]
    certificate: Option<Sha256>,
    #[command(flatten)]
    mode: Mode,
}

/// Also as browsers and OpenSSL print it.
fn digest(text: &str) -> Result<Sha256, muster_model::BadSha256> {
    text.rsplit('=')
        .next()
        .unwrap_or(text)
        .replace([':', ' '], "")
        .parse()
}

pub async fn run(context: &Context, verb: BmcVerb) -> Result<(), CliError> {
    match verb {
        BmcVerb::Set(options) => set(context, options).await,
        BmcVerb::Check(options) => super::bmc_check::run(context, options).await,
        BmcVerb::Ssh(options) => super::bmc_ssh::run(context, options).await,
        BmcVerb::RotatePassword(targets) => super::bmc_password::rotate(context, &targets).await,
        BmcVerb::Password { machine, all } => {
            super::bmc_password::show(context, &machine, all).await
        }
        BmcVerb::Unset(targets) => unset(context, &targets).await,
    }
}

async fn unset(context: &Context, targets: &Targets) -> Result<(), CliError> {
    let patch = json!({"bmc": null});
    let Some(machine) = targets.machines.only() else {
        return targets
            .many("forget the BMC of")
            .run(
                context,
                ApiCall::to(&BULK_PATCH, &["machines"]),
                PatchAll { patch },
            )
            .await;
    };
    let call = ApiCall::to(&PATCH_OBJECT, &["machines", machine]).body(&PatchBody(patch));
    targets
        .consent
        .mode
        .write_briefly(context, call, &format!("{machine} has no BMC"))
        .await
}

async fn set(context: &Context, options: SetOptions) -> Result<(), CliError> {
    let SetOptions {
        machine,
        id,
        driver,
        address,
        user,
        password_file,
        protocol,
        accept_certificate,
        certificate,
        mode,
    } = options;
    if let Some((id, driver)) = id.zip(driver) {
        return super::bmc_driver::set(context, &machine, &id, &driver, mode).await;
    }
    let mut bmc = NewBmc {
        address: address.unwrap_or_default(),
        user: user.unwrap_or_default(),
        password: files::secret(&password_file.unwrap_or_default())?,
        protocol,
        certificate,
        accept_certificate,
    };
    let call = |bmc: &NewBmc| {
        ApiCall::to(&SET_BMC, &[&machine])
            .body(bmc)
            .patience(2 * ASK_WAIT)
    };
    if mode.dry_run {
        return mode.write(context, call(&bmc), "").await;
    }
    let (mut tried, mut json) = context.client.ask_with_json(call(&bmc)).await?;
    if let Some(offered) = tried
        .offered_certificate
        .clone()
        .filter(|_| tried.power.cause == Some(Cause::Certificate))
        && confirm::can_ask()
        && confirm::ask(&format!(
            "The BMC has a certificate with the SHA-256 {offered}.\nSend it the password?"
        ))?
    {
        bmc.certificate = offered.parse().ok();
        (tried, json) = context.client.ask_with_json(call(&bmc)).await?;
    }
    if let Some(problem) = &tried.power.problem {
        eprintln!("muster: warning: the BMC is stored, but cannot be used yet: {problem}");
    } else if tried.power.uses_earlier_password {
        eprintln!(
            "muster: warning: the BMC refuses this password, so Muster goes on with the one that works"
        );
    }
    if context.printer.for_programs() {
        return context.printer.object(&json);
    }
    let Some(state) = tried.power.state else {
        return Ok(());
    };
    let how = tried
        .certificate
        .filter(|_| protocol != Some(BmcProtocol::Ipmi));
    let how = how.map_or("IPMI".to_owned(), |it| {
        format!("Redfish, with the certificate {it}")
    });
    let serial = tried
        .power
        .serial
        .map(|it| format!(" (serial {it})"))
        .unwrap_or_default();
    context.printer.done(&format!(
        "{}{serial} is {state}; its BMC answers by {how}",
        tried.power.machine
    ))
}
