//! `muster context`: the sites that a user has logged in to.

pub mod choice;
pub mod store;

use clap::Subcommand;
use serde_json::json;

use super::login::authority::Authority;
use super::output::Printer;
use super::{Connection, Error};
use store::{LOCAL, Store};

/// `muster context`.
#[derive(Debug, Subcommand)]
pub enum ContextCommand {
    /// List the contexts, and show which one is current.
    List,
    /// Make a context the current one.
    Use {
        /// Name of the context, or `local` for the node on this host.
        name: String,
    },
    /// Remove a context with its token and its authority from this host.
    ///
    /// The token stays valid until it expires. `muster users token NAME --revoke` revokes all
    /// tokens of a user.
    Remove {
        /// Name of the context.
        name: String,
    },
}

/// Lists or changes the contexts. It needs no server.
pub fn run(
    printer: Printer,
    connection: &Connection,
    command: &ContextCommand,
) -> Result<(), Error> {
    let store = Store::of_user()?;
    match command {
        ContextCommand::List => list(printer, &store),
        ContextCommand::Use { name } => {
            store.change(|contexts| {
                contexts.current = match name.as_str() {
                    LOCAL => None,
                    _ => contexts.get(name).map(|_| Some(name.clone()))?,
                };
                Ok(())
            })?;
            choice::warn_if_overridden(connection, name);
            printer.done(&format!("the current context is `{name}`"))
        }
        ContextCommand::Remove { name } => {
            let was_current = store.change(|contexts| {
                contexts.get(name)?;
                contexts.sites.remove(name);
                Ok(contexts
                    .current
                    .take_if(|current| current == name)
                    .is_some())
            })?;
            let now = match was_current {
                true => "; commands now go to the node on this host",
                false => "",
            };
            printer.done(&format!("context `{name}` is removed{now}"))
        }
    }
}

fn list(printer: Printer, store: &Store) -> Result<(), Error> {
    let contexts = store.read()?;
    if contexts.sites.is_empty() && !printer.for_programs() {
        return printer.done("there are no contexts; to add one, run `muster login URL`");
    }
    let rows = contexts.sites.iter().map(|(name, site)| {
        let ca_file = store.ca_file(name);
        json!({
            "name": name,
            "current": contexts.current.as_ref() == Some(name),
            "user": site.user,
            "expires_at": site.expires_at,
            "endpoints": site.endpoints,
            "fingerprint": Authority::read(&ca_file).ok().map(|it| it.fingerprint.to_string()),
            "ca_file": ca_file.display().to_string(),
        })
    });
    printer.list(
        rows.collect(),
        &["name", "current", "user", "expires_at", "endpoints"],
    )
}
