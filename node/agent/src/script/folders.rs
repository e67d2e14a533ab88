//! The files that the service and the runner share. They are in memory, so that a script can clean a disk that is full.

use std::fs;
use std::io;
use std::path::PathBuf;

use muster_agent_protocol::messages::ScriptEnding;

use crate::home::{self, Home};

const ENDING: &str = "ending";

pub struct Folders {
    /// Has the ticket, the log and the request to stop.
    pub shared: PathBuf,
    /// That of the script itself.
    pub work: PathBuf,
    /// Has the ending, so that it outlives a reboot.
    on_disk: PathBuf,
}

impl Folders {
    pub fn of(home: &Home) -> Self {
        Self {
            shared: home.passing.join("running"),
            work: home.passing.join("step"),
            on_disk: home.kept.join("step"),
        }
    }

    /// The runner keeps this file locked until it has written the ending.
    pub fn ticket(&self) -> PathBuf {
        self.shared.join("ticket")
    }

    /// The script is stopped when this file exists.
    pub fn stop(&self) -> PathBuf {
        self.shared.join("stop")
    }

    /// Has links to the files that the script sends back.
    pub fn files(&self) -> PathBuf {
        self.shared.join("files")
    }

    /// An ending that the disk does not take stays in memory.
    pub fn keep(&self, ending: &ScriptEnding) -> io::Result<()> {
        home::make_private(&self.on_disk)
            .and_then(|()| home::write(&self.on_disk.join(ENDING), ending))
            .or_else(|_| home::write(&self.shared.join(ENDING), ending))
    }

    pub fn ending(&self) -> Option<ScriptEnding> {
        home::read(&self.shared.join(ENDING))
            .or_else(|_| home::read(&self.on_disk.join(ENDING)))
            .ok()
    }

    /// An ending that stays, on a disk that has become read-only, is only reported again.
    pub fn clear(&self) {
        fs::remove_dir_all(&self.shared).ok();
        fs::remove_dir_all(&self.on_disk).ok();
    }
}
