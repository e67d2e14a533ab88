//! How commands reach a node and log in.

pub mod choice;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, FromArgMatches as _};
use muster_client::{ApiClient, ClientError, ClientTarget, Credentials};

use super::CliError;
use super::duration::duration;
use super::output::Format;
use crate::context_store::StoredContext;
use choice::Chosen;

/// How to reach a node and log in, and how to print answers.
#[derive(Clone, Debug, Args)]
pub struct CliConnection {
    /// Use this context of `muster login`, or `local` for the node on this host [default: the current
    /// context, unless an endpoint, a socket or a data directory is given].
    #[arg(long, global = true, value_name = "NAME", env = "MUSTER_CONTEXT")]
    pub context: Option<String>,
    /// Use this data directory. `serve` keeps the node's data in it, and other commands reach the
    /// node on this host through a socket in it.
    #[arg(
        long,
        global = true,
        value_name = "DIR",
        env = "MUSTER_DATA_DIR",
        default_value = "/var/lib/muster"
    )]
    pub data_dir: PathBuf,
    /// Connect to the node on this host through this Unix socket [default: muster.sock in the data
    /// directory].
    #[arg(long, global = true, value_name = "PATH", env = "MUSTER_SOCKET", value_parser = maybe_empty())]
    pub socket: Option<PathBuf>,
    /// Connect to one of these nodes instead of the node on this host: `https://HOST:8092`,
    /// separated by commas.
    #[arg(
        long,
        global = true,
        value_name = "URL",
        value_delimiter = ',',
        env = "MUSTER_ENDPOINT"
    )]
    pub endpoint: Vec<String>,
    /// Verify the nodes with the CA certificate in this file. Every node has this certificate in its
    /// data directory, as ca.pem.
    #[arg(long, global = true, value_name = "FILE", env = "MUSTER_CA_FILE", value_parser = maybe_empty())]
    pub ca_file: Option<PathBuf>,
    /// Log in with this bearer token.
    #[arg(
        long,
        global = true,
        value_name = "TOKEN",
        env = "MUSTER_TOKEN",
        hide_env_values = true
    )]
    pub token: Option<String>,
    /// Log in as this user when `--password` is given.
    #[arg(
        long,
        global = true,
        value_name = "NAME",
        env = "MUSTER_USERNAME",
        default_value = "admin"
    )]
    pub username: String,
    /// Log in with this password.
    #[arg(
        long,
        global = true,
        value_name = "PASSWORD",
        env = "MUSTER_PASSWORD",
        hide_env_values = true
    )]
    pub password: Option<String>,
    /// If no node answers, keep trying for this long.
    #[arg(long, global = true, value_name = "TIME", env = "MUSTER_TIMEOUT", default_value = "10s", value_parser = duration)]
    pub timeout: Duration,
    /// Erase, delete or hand on these machines although they are in use: their names, separated by commas, or '*' for all.
    #[arg(long, global = true, value_name = "MACHINES", value_delimiter = ',')]
    pub override_in_use: Vec<String>,
    /// Upload files although only one node or one room can store them now.
    #[arg(long, global = true)]
    pub accept_single_copy: bool,
    /// Print answers in this format.
    #[arg(
        short,
        long,
        global = true,
        value_name = "FORMAT",
        env = "MUSTER_OUTPUT",
        default_value = "table"
    )]
    pub output: Format,
    /// Print tables without their headers.
    #[arg(long, global = true)]
    pub no_headers: bool,
    /// The context that the fields were filled from.
    #[arg(skip)]
    pub(super) chosen: Option<Chosen>,
    /// How the arguments were given, by their ids.
    #[arg(skip)]
    sources: BTreeMap<String, ValueSource>,
}

impl CliConnection {
    /// The heading of these flags in the help. All commands take them.
    pub const HEADING: &str = "Connection and output";

    /// Reads the flags and variables, and notes which of them were given.
    pub(super) fn read(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let sources = matches.ids().filter_map(|id| {
            let source = matches.value_source(id.as_str())?;
            let mut values = matches.try_get_raw(id.as_str()).ok()??;
            let has_value = values.any(|value| !value.to_string_lossy().trim().is_empty());
            (has_value && source != ValueSource::DefaultValue).then(|| (id.to_string(), source))
        });
        Ok(Self {
            sources: sources.collect(),
            ..Self::from_arg_matches(matches)?.without_empty_values()
        })
    }

    /// Whether an argument was given by its flag or by its variable, if at all.
    pub(super) fn source(&self, id: &str) -> Option<ValueSource> {
        self.sources.get(id).copied()
    }

    /// Whose password is meant: the user that is given, or else the last one at this site.
    pub(super) fn user_at<'a>(&'a self, site: Option<&'a StoredContext>) -> &'a str {
        let last = site
            .filter(|site| site.provider.is_none())
            .and_then(|site| site.user.as_deref());
        last.filter(|_| self.source("username").is_none())
            .unwrap_or(&self.username)
    }

    /// The same without empty values: an environment variable that is set but empty counts as not set.
    fn without_empty_values(&self) -> Self {
        let text = |text: &Option<String>| text.clone().filter(|text| !text.trim().is_empty());
        let path =
            |path: &Option<PathBuf>| path.clone().filter(|path| !path.as_os_str().is_empty());
        let endpoint = self.endpoint.iter().map(|endpoint| endpoint.trim());
        let endpoint = endpoint.filter(|endpoint| !endpoint.is_empty());
        Self {
            context: text(&self.context),
            socket: path(&self.socket),
            endpoint: endpoint.map(str::to_owned).collect(),
            ca_file: path(&self.ca_file),
            token: text(&self.token),
            password: text(&self.password),
            ..self.clone()
        }
    }

    /// Whether it leads to the node on this host, by its socket.
    pub(super) fn is_local(&self) -> bool {
        self.endpoint.is_empty() || self.socket.is_some()
    }

    /// A client for the API.
    pub(super) fn client(&self) -> Result<ApiClient, CliError> {
        let target = if self.is_local() {
            let default = || self.data_dir.join("muster.sock");
            ClientTarget::Socket(self.socket.clone().unwrap_or_else(default))
        } else {
            let read = |path: &PathBuf| {
                std::fs::read(path).map_err(|source| ClientError::File {
                    path: path.display().to_string(),
                    source,
                })
            };
            ClientTarget::Https {
                endpoints: self.endpoint.clone(),
                ca_pem: self.ca_file.as_ref().map(read).transpose()?,
            }
        };
        let client = ApiClient::new(target, self.credentials(), self.timeout)?;
        Ok(client
            .overriding(&self.override_in_use)
            .accepting_single_copy(self.accept_single_copy))
    }

    /// The token, or else the password.
    pub(super) fn credentials(&self) -> Option<Credentials> {
        match (&self.token, &self.password) {
            (Some(token), _) => Some(Credentials::Token(token.clone())),
            (None, Some(password)) => Some(Credentials::Password {
                username: self.username.clone(),
                password: password.clone(),
            }),
            (None, None) => None,
        }
    }
}

/// Reads a path that may be empty: an empty environment variable counts as not set, and is no
/// error.
fn maybe_empty() -> impl TypedValueParser<Value = PathBuf> {
    OsStringValueParser::new().map(PathBuf::from)
}
