//! `muster terraform`, and the login of the provider.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use clap::{Command, Subcommand};
use muster_client::ApiClient;
use muster_terraform::{Login, PATIENCE};

use crate::connection::{CliConnection, choice};
use crate::error::CliError;
use crate::output::Printer;

/// The hosts that OpenTofu and Terraform put before `muster/muster`. They only name directories here.
pub const HOSTS: [&str; 2] = ["registry.opentofu.org", "registry.terraform.io"];

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// `muster terraform`.
#[derive(Debug, Subcommand)]
pub enum TerraformVerb {
    /// Copy this program to where OpenTofu and Terraform find it as the provider `muster/muster`.
    ///
    /// They then need no network for it. After an upgrade, run this again, and then `tofu init -upgrade`.
    Install {
        /// Copy it into this file system mirror [default: ~/.terraform.d/plugins].
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
}

/// Runs `muster terraform`.
pub fn run(printer: Printer, verb: TerraformVerb) -> Result<(), CliError> {
    let TerraformVerb::Install { dir } = verb;
    let next = match &dir {
        Some(dir) => format!("tofu init -plugin-dir={}", dir.display()),
        None => "tofu init".to_owned(),
    };
    let dir = dir.map_or_else(default_dir, Ok)?;
    let installed = std::env::current_exe().and_then(|program| install(&program, &dir));
    installed.map_err(|error| {
        CliError::Failed(format!(
            "cannot copy the provider into {}: {error}; choose another directory with --dir",
            dir.display()
        ))
    })?;
    printer.done(&format!(
        "Installed the provider {VERSION} in {}.\nWrite `muster = {{ source = \"muster/muster\" }}` into \
         `required_providers`, and run `{next}`.",
        dir.display()
    ))
}

fn default_dir() -> Result<PathBuf, CliError> {
    let home = std::env::var_os("HOME").filter(|home| !home.is_empty());
    let home = home.ok_or_else(|| CliError::Usage("HOME is not set; give --dir".to_owned()))?;
    Ok(Path::new(&home).join(".terraform.d/plugins"))
}

/// It is a copy, because lock files have its checksum: behind a link, an upgrade of the package would change it.
pub fn install(program: &Path, mirror: &Path) -> io::Result<()> {
    for host in HOSTS {
        let dir = mirror.join(format!("{host}/muster/muster/{VERSION}/{}", platform()));
        fs::create_dir_all(&dir)?;
        // The former copy may be running, so it is replaced in one step.
        let copy = tempfile::NamedTempFile::new_in(&dir)?;
        fs::copy(program, copy.path())?;
        copy.persist(dir.join(format!("terraform-provider-muster_v{VERSION}")))?;
    }
    Ok(())
}

/// This system in the words of Go.
pub fn platform() -> String {
    let os = match std::env::consts::OS {
        "macos" => "darwin",
        other => other,
    };
    let processor = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    format!("{os}_{processor}")
}

/// The client of the provider. Its attributes count as flags, so variables and contexts work as for any command.
pub fn connect(root: Command, login: &Login) -> Result<ApiClient, String> {
    let matches = root.try_get_matches_from(arguments(login));
    let given = matches.and_then(|matches| CliConnection::read(&matches));
    let given = given.map_err(|error| error.to_string())?;
    let mut connection = choice::resolve(&given).map_err(|error| error.to_string())?;
    if given.source("timeout").is_none() {
        connection.timeout = PATIENCE;
    }
    connection.client().map_err(|error| error.to_string())
}

/// A command line with the flags that a login stands for. It is read, and never run.
pub fn arguments(login: &Login) -> Vec<String> {
    let endpoints = login.endpoints.as_ref().map(|all| all.join(","));
    let flags = [
        ("context", &login.context),
        ("endpoint", &endpoints),
        ("socket", &login.socket),
        ("ca-file", &login.ca_file),
        ("token", &login.token),
        ("username", &login.username),
        ("password", &login.password),
    ];
    let mut words = vec!["muster".to_owned(), "whoami".to_owned()];
    for (name, value) in flags {
        if let Some(value) = value.as_deref().filter(|value| !value.is_empty()) {
            words.push(format!("--{name}={value}"));
        }
    }
    words
}
