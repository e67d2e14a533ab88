//! The command that takes backups off the node: `--backup-command`.
//!
//! It runs once for the newest backup in the directory, whichever node has made it. A note in the directory says for which
//! backup it has succeeded, so one that has failed or was cut off runs again, also after a restart.
//!
//! What it prints can hold a password in any form. So that goes only into a private file on the node.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::AsyncReadExt as _;
use tokio::process::{ChildStderr, Command};

/// The variable with the path of the backup. The command also gets it as `$1`.
const FILE_VARIABLE: &str = "MUSTER_BACKUP_FILE";

/// The `$0` of the shell.
const SHELL_NAME: &str = "muster-backup-command";

/// How much of the end of its error output is kept.
const OUTPUT_KEPT: usize = 4096;

/// The file in the data directory with the end of the error output of the last run that has failed.
pub const OUTPUT_FILE: &str = "backup-command.log";

/// How long its last output may take after its end. A process that it has left behind can keep the pipe open.
const LAST_OUTPUT: Duration = Duration::from_secs(1);

/// A line for `/bin/sh`, and how long it may run.
#[derive(Clone, Debug)]
pub struct BackupCommand {
    pub line: String,
    pub timeout: Duration,
    pub output_file: PathBuf,
}

/// Why the command has not succeeded. No variant has the command or its output, which may contain credentials.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    #[error("cannot run /bin/sh: {0}")]
    Start(#[from] io::Error),
    #[error("it has ended with {status}; its error output is in {} on that node", .output_file.display())]
    Failed {
        status: ExitStatus,
        output_file: PathBuf,
    },
    #[error("it was stopped after {} s; raise --backup-command-timeout if it needs longer", .0.as_secs())]
    TimedOut(Duration),
}

/// Kills all processes of the command when it is dropped.
struct ProcessGroup(Option<Pid>);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if let Some(group) = self.0 {
            // It may have ended.
            let _ = killpg(group, Signal::SIGKILL);
        }
    }
}

impl BackupCommand {
    /// Runs it for one backup. The path is never part of the line, so it needs no escaping.
    pub async fn run(&self, file: &Path) -> Result<(), CommandError> {
        let file = std::path::absolute(file)?;
        let mut child = Command::new("/bin/sh")
            .args(["-c", &self.line, SHELL_NAME])
            .arg(&file)
            .env(FILE_VARIABLE, &file)
            .env_remove("NOTIFY_SOCKET")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .process_group(0)
            .spawn()?;
        let id = child.id().and_then(|id| i32::try_from(id).ok());
        let mut group = ProcessGroup(id.map(Pid::from_raw));
        let mut output = Vec::new();
        let mut reading = Box::pin(read_end(child.stderr.take(), &mut output));
        let ending = async {
            tokio::select! {
                () = &mut reading => child.wait().await,
                status = child.wait() => {
                    let _ = tokio::time::timeout(LAST_OUTPUT, &mut reading).await;
                    status
                }
            }
        };
        let status = tokio::time::timeout(self.timeout, ending).await;
        drop(reading);
        let Ok(status) = status else {
            drop(group);
            self.save_output(Some(output)).await;
            return Err(CommandError::TimedOut(self.timeout));
        };
        let status = status?;
        // Its id is free for other processes now.
        group.0 = None;
        self.save_output((!status.success()).then_some(output))
            .await;
        match status.success() {
            true => Ok(()),
            false => Err(CommandError::Failed {
                status,
                output_file: self.output_file.clone(),
            }),
        }
    }

    /// Replaces the file, or deletes it after a success.
    async fn save_output(&self, output: Option<Vec<u8>>) {
        let file = self.output_file.clone();
        let save = move || match output {
            Some(output) => muster_common::file::replace(&file, &output, 0o600),
            None => std::fs::remove_file(&file),
        };
        // The exit status is reported without it.
        let _ = tokio::task::spawn_blocking(save).await;
    }
}

/// Reads a pipe to its end, and keeps the last bytes.
async fn read_end(pipe: Option<ChildStderr>, kept: &mut Vec<u8>) {
    let Some(mut pipe) = pipe else {
        return;
    };
    kept.reserve(2 * OUTPUT_KEPT);
    while pipe.read_buf(kept).await.is_ok_and(|count| count > 0) {
        kept.drain(..kept.len().saturating_sub(OUTPUT_KEPT));
    }
}
