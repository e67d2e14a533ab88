//! The verbs of resources.

mod applied;
mod apply;
pub mod bulk;
pub mod consent;
pub mod diff;
pub mod disk_flags;
pub mod each;
pub mod edit;
mod export;
pub mod impact;
pub mod kinds;
pub mod list;
pub mod node_removal;
mod omissions;
pub mod outcomes;
pub mod plan;
mod poll;
mod secrets;
pub mod select;
pub mod selection;
pub mod stored;
mod tables;
pub mod upload;
mod wait;
pub mod watch;
pub mod write;

use clap::Subcommand;
use muster_client::ApiCall;
use muster_model::ObjectKind;
use muster_types::objects::GET_OBJECT;

use super::files::FileArgument;
use super::requests::{get, singular};
use super::{CliError, Context};
use crate::requests::pages;

pub use apply::{ApplyOptions, SiteOptions, apply_bundle, compare};
use edit::EditOptions;
pub use export::{document, export};
pub use list::{ListOptions, search};
pub use poll::until;
pub use select::Selector;
pub use selection::{Machines, MachinesOrAll, Selection};
use wait::WaitOptions;
use watch::WatchOptions;
pub use write::Mode;
use write::{PatchOptions, WriteTarget};

/// What can be done with every resource.
#[derive(Debug, Subcommand)]
pub enum Look {
    /// List all, or those that meet a condition.
    List(ListOptions),
    /// Show all fields of one or several.
    Get(Selection),
    /// Delete some, or all that meet a condition.
    Delete(WriteTarget),
    /// Print changes as they happen, until you interrupt the command.
    Watch(WatchOptions),
    /// Wait until they meet a condition, for 30 minutes or for --timeout.
    ///
    /// The command goes on when a node fails. The exit code is 7 if the time runs out.
    Wait(WaitOptions),
}

/// What can be done with objects.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// List, get, delete, watch, wait.
    #[command(flatten)]
    Look(Look),
    /// Create new objects from a file.
    Create {
        #[command(flatten)]
        file: FileArgument,
        #[command(flatten)]
        mode: Mode,
    },
    /// Create or update objects from a file, in one step.
    ///
    /// If one object is refused, none is written.
    Apply {
        #[command(flatten)]
        file: FileArgument,
        /// Do not ask on a terminal.
        #[arg(short, long)]
        yes: bool,
        #[command(flatten)]
        mode: Mode,
    },
    /// Change some fields of one object, or of all that meet a condition.
    ///
    /// Give the fields to set, with null for those to remove (RFC 7396). For one object you can
    /// also give a list of operations (RFC 6902).
    Patch(PatchOptions),
    /// Change one object in your editor ($VISUAL or $EDITOR).
    Edit(EditOptions),
}

/// A verb that every resource has.
pub async fn look(context: &Context, resource: &str, verb: Look) -> Result<(), CliError> {
    match verb {
        Look::List(options) => list::run(context, resource, &options).await,
        Look::Get(selection) => get_selected(context, resource, &selection).await,
        Look::Delete(target) => write::delete(context, resource, target).await,
        Look::Watch(options) => watch::run(context, Some(singular(resource)), options).await,
        Look::Wait(options) => wait::run(context, resource, options).await,
    }
}

async fn get_selected(
    context: &Context,
    resource: &str,
    selection: &Selection,
) -> Result<(), CliError> {
    if context.printer.is_names() {
        let keys = selection.resolve(context, resource).await?;
        return context
            .printer
            .table(["KEY"], keys.into_iter().map(|key| vec![key]));
    }
    if let Some(key) = selection.only() {
        return get(context, resource, key).await;
    }
    let mut objects = match selection.selector.condition()? {
        Some(condition) => pages(context, search(resource, Some(&condition)), None).await?,
        None => Vec::new(),
    };
    for key in &selection.keys {
        objects.push(
            context
                .client
                .json(ApiCall::to(&GET_OBJECT, &[resource, key]))
                .await?,
        );
    }
    context.printer.object(&objects.into())
}

/// A verb on objects.
pub async fn run(context: &Context, kind: ObjectKind, verb: Verb) -> Result<(), CliError> {
    let resource = kind.plural();
    match verb {
        Verb::Look(verb) => look(context, resource, verb).await,
        Verb::Create { file, mode } => write::create(context, resource, &file, mode).await,
        Verb::Apply { file, yes, mode } => {
            apply::apply_kind(context, resource, file, mode, yes).await
        }
        Verb::Patch(options) => write::patch(context, resource, options).await,
        Verb::Edit(options) => edit::run(context, kind, options).await,
    }
}
