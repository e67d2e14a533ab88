//! `--skip-unavailable` of `run` and `exec`: reports the machines that a job goes without.

use clap::Args;
use muster_types::jobs::SkippedMachine;

use crate::{CliError, confirm};

#[derive(Clone, Copy, Debug, Args)]
pub struct SkipFlag {
    /// Run without the machines that are locked, busy, in maintenance or have no live agent, and list them. The exit code is then 8,
    /// unless something fails.
    #[arg(long)]
    pub skip_unavailable: bool,
}

/// Lists them on standard error, which cron mails.
pub fn tell(skipped: &[SkippedMachine]) {
    for SkippedMachine {
        machine, detail, ..
    } in skipped
    {
        eprintln!("muster: skipping {machine}: {detail}");
    }
}

/// The result of a command in which nothing has failed. Without the flag, only a selector has skipped machines.
pub fn verdict(flag: SkipFlag, skipped: &[SkippedMachine]) -> Result<(), CliError> {
    if !flag.skip_unavailable || skipped.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(skipped.iter().map(|entry| entry.machine.clone()));
    Err(CliError::Skipped(format!(
        "skipped as unavailable: {}",
        confirm::some_of(&names)
    )))
}
