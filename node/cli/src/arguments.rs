//! Reads the arguments of this process, and shows the help or a tip if they ask for it.

use clap::error::ErrorKind::{DisplayHelp, DisplayHelpOnMissingArgumentOrSubcommand};
use clap::{CommandFactory as _, FromArgMatches as _};

use crate::command::{Cli, Command};
use crate::connection::CliConnection;
use crate::guesses::with_tip;
use crate::help;
use crate::hints::Hints;

impl Cli {
    /// Reads the arguments of this process. Ends it if they are wrong or ask for help.
    pub(crate) fn read() -> (Self, Hints) {
        let mut root = Self::command();
        // The whole help is put together only if something has to be shown.
        let matches = root.try_get_matches_from_mut(std::env::args_os());
        let matches = matches.unwrap_or_else(|error| match error.kind() {
            DisplayHelp | DisplayHelpOnMissingArgumentOrSubcommand => {
                let is_short = std::env::args_os().skip(1).all(|word| word == "-h");
                if is_short {
                    help::short_command()
                } else {
                    help::command(None)
                }
                .get_matches()
            }
            _ => with_tip(&root, error).exit(),
        });
        let read = CliConnection::read(&matches).and_then(|connection| {
            let command = Command::from_arg_matches(&matches)?;
            Ok((
                Self {
                    connection,
                    command,
                },
                Hints::of(&root, &matches),
            ))
        });
        read.unwrap_or_else(|error| error.format(&mut Self::command()).exit())
    }
}
