//! Names the right command when somebody types one that other programs have.

use clap::Command;
use clap::error::{ContextKind, ContextValue};

/// Adds a tip to an error about an unknown command or flag.
pub fn with_tip(root: &Command, mut error: clap::Error) -> clap::Error {
    if let Some(tip) = error
        .get(ContextKind::InvalidValue)
        .and_then(|value| for_file(&error, &value.to_string()))
    {
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
        return error;
    }
    let typed = error
        .get(ContextKind::InvalidSubcommand)
        .or(error.get(ContextKind::InvalidArg));
    let Some(typed) = typed.map(|word| word.to_string().to_lowercase()) else {
        return error;
    };
    if let Some(tip) = synonym(&typed)
        .map(str::to_owned)
        .or_else(|| elsewhere(root, &typed))
    {
        // Clap suggests commands with similar letters, which would mislead here.
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    }
    error
}

/// The tip for a file in the place where `muster import` takes the kind of a server.
fn for_file(error: &clap::Error, file: &str) -> Option<String> {
    error
        .get(ContextKind::InvalidArg)
        .filter(|argument| argument.to_string() == "<SOURCE>")?;
    let (_, extension) = file.rsplit_once('.')?;
    let file = crate::terminal::one_line(file);
    Some(match extension.to_lowercase().as_str() {
        "csv" | "tsv" | "xlsx" | "xls" | "ods" => {
            format!("`muster machines import {file}` adds the machines of a spreadsheet")
        }
        "yaml" | "yml" => format!("`muster apply -f {file}` applies a site file"),
        "iso" | "tar" => format!("`muster media import {file}` adds install media"),
        "leases" => format!("`muster leases import {file}` takes over leases"),
        _ => format!("name the kind of server first, as in `muster import KIND {file} --out DIR`"),
    })
}

fn synonym(typed: &str) -> Option<&'static str> {
    Some(match typed {
        "--format" | "--json" => "`-o` chooses the format, as in `-o json`",
        "add" | "new" | "register" => {
            "`muster machines add NAME --mac MAC` adds a machine; other objects are made from files, by `create -f FILE` \
             or `muster apply -f FILE`"
        }
        "show" | "describe" | "info" | "inspect" => {
            "`muster machines describe NAME` sums up a machine, and `get` shows all fields of any object"
        }
        "ls" => "`list` lists objects, as in `muster machines list`",
        "rm" | "remove" | "destroy" => {
            "`delete` deletes an object, as in `muster machines delete NAME`"
        }
        "deploy" | "provision" | "reinstall" => {
            "`muster machines install NAME --bootenv OS` installs a machine"
        }
        "machine" | "host" | "hosts" | "servers" | "system" | "systems" => {
            "`muster machines list` lists the machines"
        }
        "reboot" | "restart" => "`muster machines power cycle NAME` power-cycles a machine",
        "ipmi" | "redfish" => "`muster machines bmc set` configures the BMC of a machine",
        "images" | "iso" | "distro" | "distros" | "os" => {
            "`muster media` manages installers and images"
        }
        "network" | "networks" => "`muster subnets list` lists the networks",
        "setup" | "configure" => "`muster init` sets up a new site",
        "version" => "`muster --version` prints the version",
        "ui" | "dashboard" => "`muster status` prints the URL of the web console",
        _ => return None,
    })
}

/// The tip for a command that exists at another level, as `power` does below `machines`.
fn elsewhere(root: &Command, typed: &str) -> Option<String> {
    if root
        .find_subcommand(typed)
        .is_some_and(|command| !command.is_hide_set())
    {
        return Some(format!("did you mean `muster {typed}`?"));
    }
    ["machines", "cluster", "jobs"]
        .into_iter()
        .find_map(|parent| {
            root.find_subcommand(parent)?.find_subcommand(typed)?;
            Some(format!("did you mean `muster {parent} {typed}`?"))
        })
}
