//! Times on the command line, such as `10s`.

use std::time::Duration;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
pub use muster_types::duration::duration;

use crate::CliError;

/// `--timeout` of a command that waits, if it was typed. The global flag with this name hands down its default and its
/// variable, which are meant for short commands.
#[derive(Clone, Copy, Debug)]
pub struct Timeout(pub Option<Duration>);

impl Timeout {
    /// The help text of the flag.
    pub const HELP: &str = "Give up after this time, such as 2h";

    /// The flag, for a command that shows it as its own.
    pub fn flag() -> Arg {
        let flag = Arg::new("timeout").long("timeout").value_name("TIME");
        flag.value_parser(duration).help(Self::HELP)
    }

    /// Waits for `work` until the time is up. `advice` says how it goes on then.
    pub async fn limit<T>(
        self,
        work: impl Future<Output = Result<T, CliError>>,
        advice: &str,
    ) -> Result<T, CliError> {
        let Some(limit) = self.0 else {
            return work.await;
        };
        let in_time = tokio::time::timeout(limit, work).await;
        in_time.map_err(|_| CliError::TimedOut(format!("the time is up; {advice}")))?
    }
}

impl FromArgMatches for Timeout {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_typed = matches.value_source("timeout") == Some(ValueSource::CommandLine);
        Ok(Self(
            matches.get_one("timeout").copied().filter(|_| is_typed),
        ))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|read| *self = read)
    }
}

impl Args for Timeout {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}
