//! A script, as the service sees it. Another process runs it, so that it outlives a restart of the service. The two
//! share a folder.

mod log;
mod mask;
pub mod runner;

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_types::agent::{Ending, Progress, Script, Ticket};
use nix::fcntl::{Flock, FlockArg};

use crate::Error;
use crate::home::{self, Home};

/// The folder, and the files in it. The runner keeps the ticket locked until it has written the ending.
const FOLDER: &str = "step";
const TICKET: &str = "ticket";
const ENDING: &str = "ending";
const STOP: &str = "stop";

pub struct Running {
    dir: PathBuf,
    ticket: Ticket,
    /// Is closed when the runner has let go of the ticket.
    ended: Receiver<()>,
}

impl Running {
    /// Starts a runner. It gets the script only when it holds the ticket, so no script runs that a new service would miss.
    pub fn start(home: &Home, script: &Script) -> Result<(), Error> {
        let dir = home.kept.join(FOLDER);
        fs::remove_dir_all(&dir).ok();
        home::make_private(&dir)?;
        home::write(&dir.join(TICKET), &script.ticket)?;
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
        let dir = home.kept.join(FOLDER);
        let (ticket, file) = (
            home::read(&dir.join(TICKET)).ok()?,
            File::open(dir.join(TICKET)).ok()?,
        );
        let (sender, ended) = mpsc::channel();
        std::thread::spawn(move || {
            drop((Flock::lock(file, FlockArg::LockShared).map(drop), sender))
        });
        Some(Self { dir, ticket, ended })
    }

    pub fn ends_within(&self, wait: Duration) -> bool {
        self.ended.recv_timeout(wait) != Err(RecvTimeoutError::Timeout)
    }

    /// The next piece of its log for a node that has this much of it.
    pub fn progress(&self, logged: u64) -> Progress {
        let (offset, bytes) = log::piece(&self.dir, logged).unwrap_or((logged, Vec::new()));
        Progress {
            ticket: self.ticket,
            offset,
            log: BASE64_STANDARD.encode(bytes),
        }
    }

    pub fn stop(&self) -> io::Result<()> {
        fs::write(self.dir.join(STOP), "")
    }

    /// None if the runner was killed, or the machine has lost power.
    pub fn ending(&self) -> Option<Ending> {
        let (bytes, left_out) = log::bounded(&self.dir).unwrap_or_default();
        Some(Ending {
            log: BASE64_STANDARD.encode(bytes),
            left_out,
            ..home::read(&self.dir.join(ENDING)).ok()?
        })
    }

    pub fn forget(self) -> io::Result<()> {
        fs::remove_dir_all(self.dir)
    }
}
