//! `muster machines bmc ssh`.

use std::path::PathBuf;

use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine as _};
use clap::Args;
use muster_client::ApiCall;
use muster_types::consoles::{GET_CONSOLE_HOST_KEY, HostKeyQuery};
use muster_types::objects::{PATCH_OBJECT, PatchBody};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::power::ASK_WAIT;
use crate::resource::Mode;
use crate::{CliError, Context, confirm, files};

#[derive(Debug, Args)]
pub struct SshOptions {
    /// Name, UUID, MAC or IP address of the machine.
    machine: String,
    /// Use the commands of this vendor: dell, hpe, lenovo, supermicro or openbmc.
    #[arg(long, value_name = "NAME", required_unless_present = "off")]
    vendor: Option<String>,
    /// Connect to this port [default: the vendor's].
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Open the console with this command of the BMC's shell; `''` for the vendor's.
    #[arg(long, value_name = "COMMAND", conflicts_with = "off")]
    start_command: Option<String>,
    /// Free the console from another session with this command; `''` for the vendor's.
    #[arg(long, value_name = "COMMAND", conflicts_with = "off")]
    kill_command: Option<String>,
    /// Read the password of the BMC's user from this file; `-` for standard input.
    #[arg(long, value_name = "FILE")]
    password_file: PathBuf,
    /// Accept the host key that it shows now.
    #[arg(long)]
    accept_host_key: bool,
    /// Use IPMI for the console again.
    #[arg(long, conflicts_with_all = ["vendor", "port", "accept_host_key"])]
    off: bool,
    #[command(flatten)]
    mode: Mode,
}

pub async fn run(context: &Context, options: SshOptions) -> Result<(), CliError> {
    let password = files::secret(&options.password_file)?;
    let (ssh, how) = if options.off {
        (Value::Null, "IPMI".to_owned())
    } else {
        let key = accepted_key(context, &options).await?;
        let mut ssh = json!({"vendor": options.vendor, "port": options.port, "host_key": key});
        for (field, command) in [
            ("start_command", &options.start_command),
            ("kill_command", &options.kill_command),
        ] {
            if let Some(command) = command {
                ssh[field] = json!((!command.is_empty()).then_some(command));
            }
        }
        (ssh, format!("SSH, with the host key {}", fingerprint(&key)))
    };
    let machine = options.machine.as_str();
    let patch = PatchBody(json!({"bmc": {"ssh": ssh, "password": password}}));
    let call = ApiCall::to(&PATCH_OBJECT, &["machines", machine]).body(&patch);
    let done = format!("the console of {machine} uses {how}");
    options.mode.write_briefly(context, call, &done).await
}

async fn accepted_key(context: &Context, options: &SshOptions) -> Result<String, CliError> {
    let query = HostKeyQuery {
        vendor: options.vendor.clone(),
        ssh_port: options.port.map(u64::from),
    };
    let call = ApiCall::to(&GET_CONSOLE_HOST_KEY, &[&options.machine]).with(&query);
    let offered = context.client.ask(call.patience(ASK_WAIT)).await?;
    let key = offered.host_key.ok_or_else(|| {
        CliError::Failed("the BMC does not answer SSH; enable it, or give --port".to_owned())
    })?;
    let shown = fingerprint(&key);
    let question = format!("The BMC has the host key {shown}.\nSend it the password?");
    if options.accept_host_key
        || options.mode.dry_run
        || confirm::can_ask() && confirm::ask(&question)?
    {
        return Ok(key);
    }
    Err(CliError::Failed(format!(
        "the BMC has the host key {shown}; if that is right, add --accept-host-key"
    )))
}

/// As OpenSSH prints it.
fn fingerprint(host_key: &str) -> String {
    let (kind, key) = host_key.split_once(' ').unwrap_or_default();
    let digest = Sha256::digest(BASE64_STANDARD.decode(key).unwrap_or_default());
    format!("{kind} SHA256:{}", BASE64_STANDARD_NO_PAD.encode(digest))
}
