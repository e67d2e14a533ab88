//! Decides whether a command uses a context. The token of a context goes only to its own endpoints, and only
//! under its own authority.

use clap::parser::ValueSource::{CommandLine, EnvVariable};
use muster_client::ClientError;

use crate::context_store::{LOCAL, Store, StoredContext};
use crate::{CliConnection, CliError, trust};

/// The arguments that name a node without a context.
const TARGETS: [&str; 3] = ["endpoint", "socket", "data_dir"];

/// The context that a connection was filled from.
#[derive(Clone, Debug)]
pub struct Chosen {
    pub name: String,
    /// False if the user gave other credentials.
    uses_token: bool,
}

/// Fills a connection from the context that applies, if one does. Flags win over variables, and among
/// variables a node wins over a context.
pub fn resolve(given: &CliConnection) -> Result<CliConnection, CliError> {
    let mut connection = given.clone();
    let target = TARGETS.iter().filter_map(|id| given.source(id)).max();
    let by_flag = |id| given.source(id) == Some(CommandLine);
    if given.context.as_deref() == Some(LOCAL) && !by_flag("endpoint") {
        if by_flag("context") && !given.is_local() {
            forget_environment(&mut connection);
        }
        return Ok(connection);
    }
    match (target, by_flag("context")) {
        (None, _) => {}
        (Some(_), false) => return Ok(connection),
        (Some(EnvVariable), true) => forget_environment(&mut connection),
        (Some(_), true) => {
            return Err(CliError::Usage(
                "--context cannot be combined with --endpoint, --socket or --data-dir; give only one of them".to_owned(),
            ));
        }
    }
    let store = match Store::of_user() {
        Err(_) if given.context.is_none() => return Ok(connection),
        store => store?,
    };
    let contexts = store.read()?;
    let Some(name) = given.context.as_ref().or(contexts.current.as_ref()) else {
        return Ok(connection);
    };
    let site = contexts.get(name)?;
    let uses_token = connection.token.is_none() && connection.password.is_none();
    if uses_token {
        connection.token = Some(site.token.clone());
    }
    connection.username = given.user_at(Some(site)).to_owned();
    lead_to(&mut connection, &store, name, site);
    connection.chosen = Some(Chosen {
        name: name.clone(),
        uses_token,
    });
    Ok(connection)
}

/// Gives a connection the endpoints and the authority of a context.
pub fn lead_to(connection: &mut CliConnection, store: &Store, name: &str, site: &StoredContext) {
    connection.socket = None;
    connection.endpoint.clone_from(&site.endpoints);
    connection.ca_file = (!site.trusts_host).then(|| store.ca_file(name));
}

/// Drops the node that the environment names, and the credentials that are meant for that node.
fn forget_environment(connection: &mut CliConnection) {
    connection.endpoint.clear();
    connection.socket = None;
    if connection.source("token") == Some(EnvVariable) {
        connection.token = None;
    }
    if connection.source("password") == Some(EnvVariable) {
        connection.password = None;
    }
}

/// Warns if a variable keeps the next commands from using the context that has just become current.
pub fn warn_if_overridden(connection: &CliConnection, current: &str) {
    let targets = TARGETS
        .into_iter()
        .filter(|id| current != LOCAL || *id == "endpoint");
    let other = (connection.context.as_deref() != Some(current)).then_some("context");
    for id in targets.chain(other) {
        if connection.source(id) == Some(EnvVariable) {
            let variable = id.to_uppercase();
            eprintln!(
                "muster: MUSTER_{variable} is set and wins over the current context; unset it to use `{current}`"
            );
        }
    }
}

impl Chosen {
    /// The text of an error whose usual advice is about flags that the user did not give.
    pub fn explain(&self, error: &CliError) -> Option<String> {
        let name = &self.name;
        let CliError::Api(error) = error else {
            return None;
        };
        match error {
            ClientError::Problem {
                status: 401,
                detail,
                ..
            } if self.uses_token => Some(format!(
                "{detail}; run `muster login --context {name}` to log in again"
            )),
            ClientError::Unreachable { .. } if trust::is_foreign(error) => {
                Some(trust::changed(name, ""))
            }
            ClientError::Unreachable { .. } => Some(format!(
                "context `{name}`: {}",
                error.to_string().replace("--endpoint", "the context")
            )),
            _ => None,
        }
    }
}
