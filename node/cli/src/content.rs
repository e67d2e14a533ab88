//! `muster content`: the params, templates and bootenvs that install OSes.

mod clashes;
mod copy;
mod install;
mod show;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::Content;
use muster_types::objects::{DELETE_OBJECT, LIST_OBJECTS};

use super::resource::{Mode, stored};
use super::{CliError, Context};
use crate::requests::forced;
use install::{InstallOptions, UpgradeOptions};
pub use install::{ensure, ensure_in, installed_version, offer_upgrade};
use muster_content::{Catalog, Catalogs, ContentRefusal};

/// What can be done with content packs.
#[derive(Debug, Subcommand)]
pub enum ContentVerb {
    /// List the content packs that are installed, and those that can be.
    List(PackSource),
    /// Show what a content pack does, which params it takes, and which objects it has.
    #[command(visible_alias = "get")]
    Show {
        /// Name of the content pack.
        name: String,
        #[command(flatten)]
        source: PackSource,
    },
    /// Install a content pack, with all packs that it requires.
    ///
    /// A content pack never replaces an object of the site. If names clash, the command offers others.
    Install(InstallOptions),
    /// Replace installed content packs with newer versions.
    ///
    /// The command shows what machines would get that differs, and asks. It changes nothing that a
    /// running install uses.
    Upgrade(UpgradeOptions),
    /// Remove a content pack with all its objects. This is refused while something needs it.
    #[command(visible_alias = "delete")]
    Remove {
        /// Name of the content pack.
        name: String,
        /// Remove it even if templates no longer render for some machines.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        mode: Mode,
    },
    /// Copy a content pack into a new folder, to change it and install it as your own.
    Copy {
        /// Name of the content pack.
        name: String,
        /// The new folder. Its name becomes the name of the copy and of its bootenv.
        dir: PathBuf,
    },
}

/// Where content packs come from.
#[derive(Debug, Default, Args)]
pub struct PackSource {
    /// Take content packs from this folder, folder of folders, or tar archive [default: the built-in ones].
    #[arg(short, long, value_name = "PATH")]
    file: Option<PathBuf>,
}

impl PackSource {
    /// The user's own content. Empty if no path is given.
    fn own(&self) -> Result<Catalog, CliError> {
        Ok(self
            .file
            .as_deref()
            .map(Catalog::read)
            .transpose()?
            .unwrap_or_default())
    }
}

impl From<muster_content::ContentError> for CliError {
    fn from(error: muster_content::ContentError) -> Self {
        Self::Usage(error.to_string())
    }
}

impl From<ContentRefusal> for CliError {
    fn from(refusal: ContentRefusal) -> Self {
        match refusal {
            ContentRefusal::Usage(why) => Self::Usage(why),
            ContentRefusal::NotFound(why) => Self::NotFound(why),
            ContentRefusal::Conflict(why) => Self::Conflict(why),
            ContentRefusal::Failed(why) => Self::Failed(why),
            ContentRefusal::Unreadable { path, source } => {
                muster_client::ClientError::File { path, source }.into()
            }
        }
    }
}

/// A verb on content.
pub async fn run(context: &Context, verb: ContentVerb) -> Result<(), CliError> {
    match verb {
        ContentVerb::List(source) => show::list(context, &source).await,
        ContentVerb::Show { name, source } => show::one(context, &name, &source).await,
        ContentVerb::Install(options) => install::install(context, &options).await,
        ContentVerb::Upgrade(options) => install::upgrade(context, &options).await,
        ContentVerb::Copy { name, dir } => copy::run(context, &name, &dir).await,
        ContentVerb::Remove { name, force, mode } => {
            let call = ApiCall::to(&DELETE_OBJECT, &["content", &name]);
            mode.delete(
                context,
                forced(call, force).cast(),
                &format!("content pack {name} is removed"),
            )
            .await
        }
    }
}

/// The content that the cluster has.
pub async fn installed(context: &Context) -> Result<Vec<Content>, CliError> {
    stored::all(context, ApiCall::to(&LIST_OBJECTS, &["content"])).await
}

/// Content from all places.
async fn catalogs(context: &Context, source: &PackSource) -> Result<Catalogs, CliError> {
    Ok(Catalogs {
        own: source.own()?,
        built_in: Catalog::built_in()?,
        installed: installed(context).await?.into_iter().collect(),
    })
}

/// Refuses to replace content that somebody has changed since it was read, for example while the user was asked.
async fn check_unchanged(
    context: &Context,
    read: &Catalogs,
    new: &[Content],
) -> Result<(), CliError> {
    let present: Catalog = installed(context).await?.into_iter().collect();
    let is_changed = |it: &&Content| present.get(&it.name) != read.installed.get(&it.name);
    match new.iter().find(is_changed) {
        Some(Content { name, .. }) => Err(CliError::Conflict(format!(
            "somebody has changed content pack `{name}` in the meantime; run the command again to see the new difference"
        ))),
        None => Ok(()),
    }
}
