//! `muster context`: the sites that a user has logged in to.

use clap::Subcommand;
use muster_client::ClientError;
use muster_types::bearer::token_id;
use serde_json::json;

use super::output::Printer;
use super::{CliConnection, CliError, tokens};
use crate::connection::choice;
use crate::context_store::{LOCAL, Store};
use crate::trust::authority::Authority;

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
    /// Remove a context with its token and its CA from this host.
    ///
    /// This logs you out: the token that `muster login` made is revoked. A token that you gave with
    /// `--token` stays valid.
    Remove {
        /// Name of the context.
        name: String,
    },
}

/// Lists or changes the contexts. It works without a server.
pub fn run(
    printer: Printer,
    connection: &CliConnection,
    command: &ContextCommand,
) -> Result<(), CliError> {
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
            log_out(connection, &store, name)?;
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

/// Revokes the token that the login made. If the cluster does not do that, the user gets a warning.
fn log_out(given: &CliConnection, store: &Store, name: &str) -> Result<(), CliError> {
    let contexts = store.read()?;
    let site = contexts.get(name)?;
    // Others may use a token that was given.
    let Some(end) = &site.expires_at else {
        return Ok(());
    };
    let mut connection = given.clone();
    connection.token = Some(site.token.clone());
    choice::lead_to(&mut connection, store, name, site);
    let id = token_id(&site.token);
    let revoke = async {
        Ok(connection
            .client()?
            .send(tokens::revocation(&id).once())
            .await?)
    };
    match super::runtime()?.block_on(revoke) {
        Ok(_) | Err(CliError::Api(ClientError::Problem { status: 401, .. })) => {}
        Err(error) => {
            eprintln!("muster: token {id} is not revoked, and stays valid until {end}: {error}")
        }
    }
    Ok(())
}

fn list(printer: Printer, store: &Store) -> Result<(), CliError> {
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
            "ca_file": (!site.trusts_host).then(|| ca_file.display().to_string()),
        })
    });
    printer.list(
        rows.collect(),
        &["name", "current", "user", "expires_at", "endpoints"],
    )
}
