//! `muster completion`: a script for each shell, and the answers to that script.
//!
//! The scripts only hand over the line, so they stay right after an upgrade. Those of `clap_complete` are not
//! used: in bash they split URLs and `--flag=value` and do not quote names, and zsh cannot load them on demand.

pub mod line;
mod names;
mod sources;

use std::ffi::OsString;

use clap::{Args, ValueEnum};
use clap_complete::CompletionCandidate;

use super::output::Printer;
use super::{CliConnection, CliError};
use line::CompletionLine;

/// `muster completion`.
#[derive(Debug, Args)]
pub struct CompletionOptions {
    /// The shell that the script is for.
    shell: Shell,
    /// Print what can complete this command line, instead of the script.
    #[arg(long, hide = true)]
    line: Option<String>,
    /// The end of the line that bash replaces. It begins after a `=` or `:` in a word.
    #[arg(long, hide = true)]
    replace: Option<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Shell {
    Bash,
    Zsh,
    Fish,
}

/// Prints the script, or the candidates that the script asks for. `root` is the whole command line.
pub fn run(
    printer: Printer,
    root: clap::Command,
    options: &CompletionOptions,
) -> Result<(), CliError> {
    let Some(line) = &options.line else {
        return printer.text(match options.shell {
            Shell::Bash => include_str!("completion/muster.bash"),
            Shell::Zsh => include_str!("completion/muster.zsh"),
            Shell::Fish => include_str!("completion/muster.fish"),
        });
    };
    let line = CompletionLine::read(line);
    let rows = candidates(root, &line).into_iter().filter_map(|candidate| {
        let value = candidate
            .get_value()
            .to_str()
            .filter(|value| !value.contains(char::is_control))?;
        let help = candidate
            .get_help()
            .map(ToString::to_string)
            .unwrap_or_default();
        let help = help.lines().next().unwrap_or_default();
        let (value, separator) = match options.shell {
            Shell::Bash => return Some(line.for_bash(value, options.replace.as_deref())? + "\n"),
            Shell::Zsh => (value.replace('\\', r"\\").replace(':', r"\:"), ':'),
            Shell::Fish => (value.to_owned(), '\t'),
        };
        Some(match help {
            "" => format!("{value}\n"),
            _ => format!("{value}{separator}{help}\n"),
        })
    });
    printer.text(&rows.collect::<String>())
}

fn candidates(root: clap::Command, line: &CompletionLine) -> Vec<CompletionCandidate> {
    let mut command = sources::attach(root, None, connection(line).as_ref());
    let words = line
        .before
        .iter()
        .chain([&line.current])
        .map(OsString::from);
    let dir = std::env::current_dir().ok();
    let found = clap_complete::engine::complete(
        &mut command,
        words.collect(),
        line.before.len(),
        dir.as_deref(),
    );
    let mut found = found.unwrap_or_default();
    found.retain(|candidate| {
        // Commands and flags have an id. Flags would bury the names, so they wait for a dash.
        let is_internal = candidate.is_hide_set() && candidate.get_id().is_some();
        let is_flag = candidate.get_value().to_string_lossy().starts_with('-');
        !is_internal && (!is_flag || line.current.starts_with('-'))
    });
    found
}

/// The connection that the flags on the line and the environment describe.
fn connection(line: &CompletionLine) -> Option<CliConnection> {
    // The rest of the line is unfinished, and could not be parsed.
    let flags = CliConnection::augment_args(clap::Command::new("muster")).no_binary_name(true);
    let mut words = line.before.iter();
    let mut given = Vec::new();
    while let Some(word) = words.next() {
        let name = word
            .split('=')
            .next()
            .and_then(|name| name.strip_prefix("--"));
        if flags.get_arguments().any(|flag| flag.get_long() == name) {
            given.push(word);
            if !word.contains('=') {
                given.extend(words.next());
            }
        }
    }
    CliConnection::read(&flags.try_get_matches_from(given).ok()?).ok()
}
