//! The `muster` program: the command line of `node/cli`, and the commands that need the code of a node.

mod backup;
mod doctor;
mod migrate;
mod offline;
mod recover;
mod reference;

use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use muster_cli::host::{HostCommand, HostProgram};
use muster_cli::{CliError, Printer};
use muster_config::ServeOptions;
use muster_node::{fault_injection, serve};
use serde_json::Value;

/// A write is many small allocations, freed on other threads: with the C library's, a leader under
/// load spends a fifth of its time on them.
/// With mimalloc, a node of a full site needs 1.5 times the memory.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    muster_cli::main(Some(&ThisHost))
}

struct ThisHost;

impl HostProgram for ThisHost {
    fn run(
        &self,
        printer: Printer,
        dir: &Path,
        command: HostCommand,
    ) -> Result<ExitCode, CliError> {
        match command {
            HostCommand::Serve(options) => return Ok(serve::main(dir, &options).into()),
            HostCommand::Restore(options) => backup::restore(printer, dir, &options)?,
            HostCommand::Node(command) => offline::run(printer, dir, &command)?,
            HostCommand::PauseParent { after, length } => {
                let millis = Duration::from_millis;
                fault_injection::pause_parent(millis(after), millis(length))?;
            }
            HostCommand::RenderWorker => muster_render::template::work()?,
            HostCommand::Reference { dir } => reference::write(&dir)?,
        }
        Ok(ExitCode::SUCCESS)
    }

    fn check_backup(&self, file: &Path, passphrase: Option<&str>) -> Result<Value, CliError> {
        Ok(backup::check(file, passphrase)?)
    }

    fn diagnose(&self, dir: &Path, options: &ServeOptions, refusal: Option<String>) -> Value {
        doctor::diagnose(dir, options, refusal)
    }
}

/// Why a command on a data directory or a backup failed.
#[derive(Debug, thiserror::Error)]
enum DataError {
    #[error(transparent)]
    Command(#[from] CliError),
    #[error(transparent)]
    Data(#[from] muster_raft::ClusterError),
    #[error(transparent)]
    Output(#[from] io::Error),
}

impl From<DataError> for CliError {
    fn from(error: DataError) -> Self {
        match error {
            DataError::Command(error) => error,
            DataError::Data(muster_raft::ClusterError::NeedsDecision(what)) => Self::Usage(what),
            DataError::Data(error) => Self::Failed(error.to_string()),
            DataError::Output(error) => Self::Output(error),
        }
    }
}

/// Makes new files readable only by their owner, as `muster serve` does.
fn keep_private() {
    nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o077));
}
