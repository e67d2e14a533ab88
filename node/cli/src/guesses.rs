//! Names the right command when somebody types one that other programs have.

use clap::Command;
use clap::error::{ContextKind, ContextValue};

/// Adds a tip to an error about an unknown command or flag.
pub fn with_tip(root: &Command, mut error: clap::Error) -> clap::Error {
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

fn synonym(typed: &str) -> Option<&'static str> {
    Some(match typed {
        "version" => "`muster --version` prints the version",
        "--format" | "--json" => "`-o` chooses the format, as in `-o json`",
        "add" | "new" | "register" => {
            "`muster machines add NAME --mac MAC` adds a machine; other objects are made from files, by `create -f FILE` \
             or `muster apply -f FILE`"
        }
        "show" | "describe" | "info" | "inspect" => {
            "`get` shows an object, as in `muster machines get NAME`"
        }
        "ls" => "`list` lists objects, as in `muster machines list`",
        "rm" | "remove" | "destroy" => {
            "`delete` deletes an object, as in `muster machines delete NAME`"
        }
        "deploy" | "provision" | "reinstall" => {
            "`muster machines install NAME --bootenv OS` installs a machine"
        }
        "host" | "hosts" | "servers" | "system" | "systems" => {
            "`muster machines list` lists the machines"
        }
        "reboot" | "restart" => "`muster machines power cycle NAME` power-cycles a machine",
        "ipmi" | "redfish" => "`muster machines bmc set` configures the BMC of a machine",
        "images" | "iso" | "distro" | "distros" | "os" => {
            "`muster media` manages installers and images"
        }
        "network" | "networks" => "`muster subnets list` lists the networks",
        "setup" | "configure" => "`muster init` sets up a new site",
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
