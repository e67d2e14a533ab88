//! Where the agent keeps its files, and what it remembers there.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use muster_agent_protocol::messages::{Authorities, Login};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Moves all files into one folder, and leaves systemd out. That is for hosts whose root is read-only.
const ELSEWHERE: &str = "MUSTER_AGENT_DIR";

pub struct Home {
    /// Outlives a reboot.
    pub kept: PathBuf,
    /// In memory. Scripts are here, because they have secrets.
    pub passing: PathBuf,
    pub program: PathBuf,
    pub is_usual: bool,
}

/// Who the agent is, and whom it calls.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    pub nodes: Vec<String>,
    #[serde(flatten)]
    pub authorities: Authorities,
    pub login: Login,
    /// Set until a node has accepted the login.
    pub token: Option<String>,
}

impl Home {
    pub fn open() -> io::Result<Self> {
        let home = match std::env::var_os(ELSEWHERE).map(PathBuf::from) {
            Some(dir) => Self {
                passing: dir.join("run"),
                program: dir.join("muster-agent"),
                kept: dir,
                is_usual: false,
            },
            None => Self {
                kept: "/var/lib/muster-agent".into(),
                passing: "/run/muster-agent".into(),
                program: "/usr/local/sbin/muster-agent".into(),
                is_usual: true,
            },
        };
        make_private(&home.kept)
            .and(make_private(&home.passing))
            .map(|()| home)
    }

    pub fn settings(&self) -> PathBuf {
        self.kept.join("settings.json")
    }

    /// The id of this boot. A container has the kernel's id of its host, but memory of its own.
    pub fn boot_id(&self) -> io::Result<String> {
        let kernel = crate::hardware::text("/proc/sys/kernel/random/boot_id");
        let file = self.passing.join(format!("boot-{kernel}"));
        read(&file).or_else(|_| {
            let id = hex::encode(rand::random::<[u8; 16]>());
            write(&file, &id).map(|()| id)
        })
    }
}

pub fn make_private(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

pub fn read<T: DeserializeOwned>(file: &Path) -> io::Result<T> {
    Ok(serde_json::from_slice(&fs::read(file)?)?)
}

pub fn write(file: &Path, value: &impl Serialize) -> io::Result<()> {
    muster_agent_protocol::file::replace(file, &serde_json::to_vec(value)?, 0o600)
}
