//! The command that takes backups off the node: `--backup-command`.
//!
//! It runs once for the newest backup in the directory, whichever node has made it. A note in the directory says for which
//! backup it has succeeded, so one that has failed or was cut off runs again, also after a restart.

use std::io;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use muster_input::secrets::scrub;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::AsyncReadExt as _;
use tokio::process::{ChildStderr, Command};

/// The variable with the path of the backup. The command also gets it as `$1`.
const FILE_VARIABLE: &str = "MUSTER_BACKUP_FILE";

/// With this name the shell begins its own messages, which quote the command.
const SHELL_NAME: &str = "muster-backup-command";

/// How much of the end of its error output is kept.
const OUTPUT_KEPT: usize = 4096;

/// How many characters of its last line are shown.
const LINE_MAX: usize = 300;

/// How long its last output may take after its end. A process that it has left behind can keep the pipe open.
const LAST_OUTPUT: Duration = Duration::from_secs(1);

/// A line for `/bin/sh`, and how long it may run.
#[derive(Clone, Debug)]
pub struct BackupCommand {
    pub line: String,
    pub timeout: Duration,
}

/// Why the command has not succeeded. No variant has the command itself, which may contain credentials.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    #[error("cannot run /bin/sh: {0}")]
    Start(#[from] io::Error),
    #[error("it has ended with {status}{}", last_line(.output))]
    Failed { status: ExitStatus, output: Vec<u8> },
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
        let status = status.map_err(|_| CommandError::TimedOut(self.timeout))??;
        // Its id is free for other processes now.
        group.0 = None;
        drop(reading);
        match status.success() {
            true => Ok(()),
            false => Err(CommandError::Failed { status, output }),
        }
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

/// The last line of the output after a colon, without the secrets that can be recognised.
fn last_line(output: &[u8]) -> String {
    let text = scrub::text(&String::from_utf8_lossy(output));
    let last = text.lines().map(str::trim).rfind(|line| !line.is_empty());
    last.map_or_else(String::new, |line| {
        if line.starts_with(SHELL_NAME) {
            return ": the shell finds a syntax error in it, or no such program or file".to_owned();
        }
        // The cause is usually at the end.
        let skipped = line.chars().count().saturating_sub(LINE_MAX);
        let end = line
            .chars()
            .skip(skipped)
            .filter(|letter| !letter.is_control());
        let cut = if skipped > 0 { "…" } else { "" };
        format!(": {cut}{}", String::from_iter(end))
    })
}
