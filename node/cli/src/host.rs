//! The commands that need the code of a node. Their flags are here, so that both programs have the same help. Only
//! the full program can run them, through [`HostProgram`].

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Args, Subcommand};
use muster_config::ServeOptions;
use serde_json::Value;

use crate::{CliError, Printer};

/// What the full program adds to the client.
pub trait HostProgram {
    /// Runs a command on the data directory of this host.
    fn run(&self, printer: Printer, dir: &Path, command: HostCommand)
    -> Result<ExitCode, CliError>;

    /// Checks as much of a backup as can be read, and describes it.
    fn check_backup(&self, file: &Path, passphrase: Option<&str>) -> Result<Value, CliError>;

    /// The diagnosis of this host, whose node does not serve. A node that runs gives a `refusal`.
    fn diagnose(&self, dir: &Path, options: &ServeOptions, refusal: Option<String>) -> Value;
}

/// The error of the client alone.
pub(crate) fn missing() -> CliError {
    CliError::Usage(
        "this command needs the full program `muster`, and this is only its client; run it on a node"
            .to_owned(),
    )
}

/// A command that only the full program can run.
#[derive(Debug, Subcommand)]
pub enum HostCommand {
    /// Run a node.
    Serve(Box<ServeOptions>),
    /// Create a new cluster from a backup, in an empty data directory.
    Restore(RestoreOptions),
    /// Check, print, recover or migrate the data of a stopped node.
    #[command(subcommand)]
    Node(NodeCommand),
    /// Pause the parent process for a while.
    #[command(hide = true)]
    PauseParent {
        /// Time before the pause, in milliseconds.
        after: u64,
        /// Length of the pause, in milliseconds.
        length: u64,
    },
    /// Render the templates that arrive on standard input.
    #[command(hide = true)]
    RenderWorker,
    /// Write the reference pages: commands, metrics, problems and the API.
    #[command(hide = true)]
    Reference {
        /// Write the pages to this directory.
        #[arg(long)]
        dir: PathBuf,
    },
}

/// `muster restore`.
#[derive(Clone, Debug, Args)]
pub struct RestoreOptions {
    /// Backup to restore.
    pub file: PathBuf,
    /// Read the passphrase of the backup from this file; `-` for standard input.
    #[arg(long, value_name = "FILE")]
    passphrase_file: PathBuf,
    /// Delete the webhooks and the syslog server in the restored copy, and pause its DNS updates. Use this to test a backup.
    #[arg(long)]
    pub without_receivers: bool,
}

impl RestoreOptions {
    /// Reads the passphrase.
    pub fn passphrase(&self) -> Result<String, CliError> {
        crate::file_text::passphrase(&self.passphrase_file)
    }
}

/// `muster node`. It works on a stopped or copied data directory, and only `recover`, `migrate` and `reinstate` write to it.
#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    /// Check all data of the node for damage.
    Check,
    /// Print the data of the node, one JSON object per line.
    Dump,
    /// Turn this node into a new cluster, after a majority of the nodes is lost for good.
    ///
    /// This is the last resort. The new cluster has only the data of this node. Without
    /// `--i-know-writes-may-be-lost` the command says what would be lost, and changes nothing.
    Recover {
        /// Recover the node, although writes that the lost nodes acknowledged may be lost.
        #[arg(long)]
        i_know_writes_may_be_lost: bool,
    },
    /// Migrate data that is too old for this version.
    ///
    /// A cluster of one node does this by itself when it starts. Of a larger cluster, only the furthest node
    /// migrates, and the others join it again. The old stores stay in the data directory.
    Migrate {
        /// Confirm that all nodes are stopped, and that none has a later log entry than this one.
        #[arg(long)]
        furthest: bool,
        /// Go on without what the command lists: refused writes, files that this node lacks, and running installs.
        #[arg(long)]
        force: bool,
    },
    /// Let a node start again that has stopped because another member was recovered.
    ///
    /// Use this to go on with the old cluster after all. First stop all nodes of the recovered
    /// cluster: otherwise both lease the same addresses and install the same machines.
    Reinstate,
}
