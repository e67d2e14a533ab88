//! `muster media`: brings ISOs and boot files into the cluster. All that it knows of OSes is data in their content.

mod add;
mod agent_file;
mod apt;
mod archive;
mod build;
mod cache;
mod check;
mod host;
mod import;
mod keys;
mod list;
mod listed;
mod mirror;
mod signature;
mod site;
mod store;
mod sums;

use std::path::Path;

use clap::Subcommand;
use muster_client::{ApiCall, ClientError};
use muster_content::media::{recognise, rules, source, unpack, versions};
use muster_types::endpoint::Endpoint;
use muster_types::objects::GET_OBJECT;

use super::resource::{ListOptions, Mode};
use super::{CliError, Context};

pub use agent_file::AgentFile;
pub use check::before_install;
pub use rules::built_in_oses;

/// Each file of a folder is an artifact, and all are listed in the medium.
const FILES_MAX: usize = 1000;

/// What can be done with media.
#[derive(Debug, Subcommand)]
pub enum MediaVerb {
    /// Fetch the installer of an OS from a mirror, check its signature, and upload it.
    ///
    /// Only this host talks to the mirror. An interrupted download continues where it stopped.
    Add(Box<add::AddOptions>),
    /// Upload an ISO, a folder or a tar archive. Every node then serves the files in it.
    ///
    /// The command recognises the OS and installs its content pack. If the upload is interrupted,
    /// run the command again: it continues where it stopped.
    Import(import::ImportOptions),
    /// List the media: for which OS, how large, how old, and on which nodes.
    List(ListOptions),
    /// Show one.
    Get {
        /// Name of the installer image.
        #[arg(value_name = "NAME")]
        key: String,
    },
    /// Remove an installer image and its files. This is refused while something needs it.
    #[command(visible_alias = "delete")]
    Remove {
        /// Name of the installer image.
        #[arg(value_name = "NAME")]
        key: String,
        #[command(flatten)]
        mode: Mode,
    },
    /// Set the site's mirror for an OS, or list the mirrors.
    Mirror(site::MirrorOptions),
    /// Check that installers still fit their mirrors.
    ///
    /// Installs from an outdated image are refused. The exit code is 1 if an image is outdated, or
    /// if its mirror cannot be read.
    Check(check::CheckOptions),
}

/// A verb on media.
pub async fn run(context: &Context, verb: MediaVerb) -> Result<(), CliError> {
    match verb {
        MediaVerb::Add(options) => add::run(context, &options).await,
        MediaVerb::Import(options) => import::run(context, &options).await,
        MediaVerb::List(options) => list::run(context, options).await,
        MediaVerb::Get { key } => {
            let medium = context.client.json(call(&GET_OBJECT, &key)).await?;
            context.printer.object(&medium)
        }
        MediaVerb::Remove { key, mode } => store::remove(context, &key, mode).await,
        MediaVerb::Mirror(options) => site::run_mirror(context, &options).await,
        MediaVerb::Check(options) => check::run(context, &options).await,
    }
}

/// A request about one medium.
fn call<A, B>(endpoint: &Endpoint<A, B>, name: &str) -> ApiCall<A, B> {
    ApiCall::to(endpoint, &["media", name])
}

/// The OSes of the cluster, and those of this program.
async fn oses(context: &Context) -> Result<rules::Oses, CliError> {
    let installed = crate::content::installed(context).await?;
    Ok(rules::Oses::with_built_in(installed)?)
}

/// The files of an ISO or a folder.
fn open(path: &Path) -> Result<source::MediumSource, CliError> {
    if !path.metadata().map_err(unreadable(path))?.is_dir() {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let iso = source::Image::open(path.to_owned(), name.into_owned())?;
        return Ok(source::MediumSource::new(Some(iso), Default::default()));
    }
    let files = crate::resource::upload::files_in(path)?;
    match files.len() {
        1..=FILES_MAX => Ok(source::MediumSource::new(None, files)),
        count => Err(CliError::Usage(format!(
            "{} has {count} files, but a folder must have 1 to {FILES_MAX}; import an ISO instead",
            path.display()
        ))),
    }
}

/// Tells of something that does not stop the command.
fn warn(what: impl std::fmt::Display) {
    eprintln!("muster: {what}");
}

fn unreadable(path: &Path) -> impl Fn(std::io::Error) -> CliError {
    move |source| {
        let path = path.display().to_string();
        ClientError::File { path, source }.into()
    }
}

fn unwritable(path: &Path) -> impl Fn(std::io::Error) -> CliError {
    move |error| CliError::Failed(format!("cannot write {}: {error}", path.display()))
}
