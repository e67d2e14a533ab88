//! The files with the contexts of a user. Only the user can read them, and nobody sees half a change.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use muster_input::read::{self, Content, InputNode};
use muster_input::yaml::yaml;
use muster_types::nearest::advice;
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::CliError;

/// Stands for the node on this host where a context is expected.
pub const LOCAL: &str = "local";

/// Longest name of a context. It has to fit into the name of a file.
const NAME_MAX: usize = 200;

/// All contexts of a user.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Contexts {
    /// The context of commands that name none. Absent: the node on this host.
    pub current: Option<String>,
    /// By the name of the context.
    #[serde(rename = "contexts")]
    pub sites: BTreeMap<String, StoredContext>,
}

/// How to reach one cluster and log in. Its authority is in [`Store::ca_file`].
#[derive(Clone, Serialize, Deserialize)]
pub struct StoredContext {
    /// The URL of the login, then those of the other nodes.
    pub endpoints: Vec<String>,
    /// The bearer token.
    pub token: String,
    /// Whose token it is. Unknown after a login with a token.
    pub user: Option<String>,
    /// When the token expires. Unknown after a login with a token.
    pub expires_at: Option<String>,
    /// The provider of the last sign-on, if it had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<String>,
    /// Whether that sign-on was on another device.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub device: bool,
    /// Whether the authorities of this host verify the site. Then it has no file with an authority.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub trusts_host: bool,
}

impl Contexts {
    /// The site of a context that has to exist.
    pub fn get(&self, name: &str) -> Result<&StoredContext, CliError> {
        self.sites.get(name).ok_or_else(|| {
            let known: Vec<&String> = self.sites.keys().collect();
            let next = match known.is_empty() {
                true => "to add one, run `muster login URL`".to_owned(),
                false => advice(name, &known),
            };
            CliError::Usage(format!("there is no context `{name}`; {next}"))
        })
    }

    /// The name of a context that has this endpoint. The current context comes first.
    pub fn with_endpoint(&self, endpoint: &String) -> Option<&String> {
        let mut names = self.current.iter().chain(self.sites.keys());
        names.find(|name| {
            self.sites
                .get(*name)
                .is_some_and(|site| site.endpoints.contains(endpoint))
        })
    }
}

/// Refuses a name that a stored context cannot have.
pub fn check_name(name: &str) -> Result<(), CliError> {
    let is_plain = name.len() <= NAME_MAX
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.@".contains(c));
    match name {
        LOCAL => Err(CliError::Usage(format!(
            "`{LOCAL}` stands for the node on this host; choose another name with --context"
        ))),
        _ if is_plain => Ok(()),
        _ => Err(CliError::Usage(format!(
            "`{name}` is not a valid name for a context; use up to {NAME_MAX} letters, digits and `-_.@`, \
             and begin with a letter or digit"
        ))),
    }
}

/// Reads the text of `contexts.yaml`.
pub fn parse(text: &str) -> Result<Contexts, String> {
    let (documents, faults) = read::all(text.as_bytes());
    match (
        faults.first(),
        documents.into_iter().find(|it| !it.is_nothing()),
    ) {
        (Some(fault), _) => Err(fault.to_string()),
        (None, None) => Ok(Contexts::default()),
        (None, Some(node)) => {
            serde_json::from_value(as_typed(node)).map_err(|error| error.to_string())
        }
    }
}

/// The file has no numbers, so a name such as `1_000` is a text also without quotes.
fn as_typed(node: InputNode) -> Value {
    match node.content {
        Content::Plain {
            typed: Some(text),
            value,
        } if !value.is_null() && text != "true" && text != "false" => text.into(),
        Content::Map(fields) => fields
            .into_iter()
            .map(|it| (it.name, as_typed(it.value)))
            .collect(),
        _ => node.into(),
    }
}

/// The directory with the contexts.
pub struct Store(PathBuf);

impl Store {
    /// The store of the user who runs the command, by the XDG Base Directory Specification.
    pub fn of_user() -> Result<Self, CliError> {
        let set = |name| {
            std::env::var_os(name)
                .filter(|value| !value.is_empty())
                .map(PathBuf::from)
        };
        let base = set("XDG_CONFIG_HOME")
            .filter(|dir| dir.is_absolute())
            .or_else(|| Some(set("HOME")?.join(".config")));
        let dir = set("MUSTER_CONFIG_DIR").or_else(|| Some(base?.join("muster")));
        dir.map(Self).ok_or_else(|| {
            CliError::Usage(
                "there is no directory for contexts; set HOME or MUSTER_CONFIG_DIR".to_owned(),
            )
        })
    }

    fn file(&self) -> PathBuf {
        self.0.join("contexts.yaml")
    }

    /// The file with the authority of a context. Other programs, such as curl, can use it too.
    pub fn ca_file(&self, name: &str) -> PathBuf {
        self.0.join(format!("{name}.ca.pem"))
    }

    /// The contexts as they are now.
    pub fn read(&self) -> Result<Contexts, CliError> {
        let file = self.file();
        // Also if HOME is the closed directory of another user, as it can be after `su`.
        if !file.exists() {
            return Ok(Contexts::default());
        }
        let failed = |error: &dyn std::fmt::Display| {
            CliError::Usage(format!(
                "cannot read the contexts in {}: {error}; correct the file, or delete it and run `muster login URL`",
                file.display()
            ))
        };
        let text = fs::read_to_string(&file).map_err(|error| failed(&error))?;
        let contexts = parse(&text).map_err(|error| failed(&error))?;
        for (name, site) in &contexts.sites {
            check_name(name).map_err(|error| failed(&error))?;
            // Without an endpoint, the token would go to the node on this host.
            if site.endpoints.is_empty() {
                return Err(failed(&format!("`{name}` has no endpoints")));
            }
        }
        Ok(contexts)
    }

    /// Changes the contexts. Other processes that do so wait for their turn.
    pub fn change<T>(
        &self,
        change: impl FnOnce(&mut Contexts) -> Result<T, CliError>,
    ) -> Result<T, CliError> {
        let _lock = self.lock().map_err(|error| self.unwritable(&error))?;
        let mut contexts = self.read()?;
        let before: Vec<String> = contexts.sites.keys().cloned().collect();
        let result = change(&mut contexts)?;
        self.write(&self.file(), &yaml(&json!(contexts)))?;
        for removed in before
            .iter()
            .filter(|name| !contexts.sites.contains_key(*name))
        {
            // A certificate that stays behind does no harm: nothing trusts it without its context.
            let _ = fs::remove_file(self.ca_file(removed));
        }
        Ok(result)
    }

    /// Replaces a file of the store in one step, with mode 0600. Call it within [`Store::change`].
    pub fn write(&self, path: &Path, text: &str) -> Result<(), CliError> {
        muster_common::file::replace(path, text.as_bytes(), 0o600)
            .map_err(|error| self.unwritable(&error))
    }

    fn lock(&self) -> io::Result<File> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.0)?;
        let file = File::options()
            .create(true)
            .append(true)
            .mode(0o600)
            .open(self.0.join("contexts.lock"))?;
        flock(&file, FlockOperation::LockExclusive)?;
        Ok(file)
    }

    fn unwritable(&self, error: &dyn std::fmt::Display) -> CliError {
        CliError::Failed(format!(
            "cannot write to {}: {error}; check its owner and free space, or set MUSTER_CONFIG_DIR",
            self.0.display()
        ))
    }
}
