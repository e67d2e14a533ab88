//! A script, as the service sees it. Another process runs it, so that it outlives a restart of the service.

mod descendants;
mod ending;
mod files;
mod folders;
mod log;
pub mod runner;

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_agent_protocol::messages::{LeftFile, Script, ScriptEnding, ScriptProgress, Ticket};
use nix::fcntl::{Flock, FlockArg};

use crate::AgentError;
use crate::home::{self, Home};
use folders::Folders;

pub struct RunningScript {
    folders: Folders,
    ticket: Ticket,
    /// Is closed when the runner has let go of the ticket.
    ended: Receiver<()>,
}

impl RunningScript {
    /// Starts a runner. It gets the script only when it holds the ticket, so no script runs that a new service would miss.
    pub fn start(home: &Home, script: &Script) -> Result<(), AgentError> {
        let folders = Folders::of(home);
        folders.clear();
        home::make_private(&folders.shared)
            .and_then(|()| home::write(&folders.ticket(), &script.ticket))
            .map_err(|error| format!("{}: {error}", folders.shared.display()))?;
        let mut runner = Command::new("/proc/self/exe");
        runner.arg0("muster-agent").arg("step").process_group(0);
        let mut runner = runner
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let pipes = runner.stdin.take().zip(runner.stdout.take());
        std::thread::spawn(move || runner.wait());
        let (input, mut output) = pipes.ok_or("the runner has no pipes")?;
        output.read_exact(&mut [0])?;
        Ok(serde_json::to_writer(io::BufWriter::new(input), script)?)
    }

    /// The script that was started, and whose ending no node has yet.
    pub fn find(home: &Home) -> Option<Self> {
        let folders = Folders::of(home);
        let (sender, ended) = mpsc::channel();
        let ticket = match File::open(folders.ticket()) {
            Ok(file) => {
                std::thread::spawn(move || {
                    drop((Flock::lock(file, FlockArg::LockShared).map(drop), sender))
                });
                home::read(&folders.ticket()).ok()?
            }
            // After a reboot, only the ending is left.
            Err(_) => folders.ending()?.ticket,
        };
        Some(Self {
            folders,
            ticket,
            ended,
        })
    }

    pub fn ends_within(&self, wait: Duration) -> bool {
        self.ended.recv_timeout(wait) != Err(RecvTimeoutError::Timeout)
    }

    /// The next piece of its log for a node that has this much of it.
    pub fn progress(&self, logged: u64) -> ScriptProgress {
        let (offset, bytes) =
            log::piece(&self.folders.shared, logged).unwrap_or((logged, Vec::new()));
        ScriptProgress {
            ticket: self.ticket,
            offset,
            log: BASE64_STANDARD.encode(bytes),
        }
    }

    pub fn stop(&self) -> io::Result<()> {
        fs::write(self.folders.stop(), "")
    }

    /// None if the runner was killed.
    pub fn ending(&self) -> Option<ScriptEnding> {
        self.folders.ending().filter(|it| it.ticket == self.ticket)
    }

    /// Opens a file of its ending. The error is why that cannot come back.
    pub fn open(&self, file: &LeftFile) -> Result<File, String> {
        files::open(&self.folders.files(), file)
    }

    pub fn forget(self) {
        self.folders.clear();
    }
}
