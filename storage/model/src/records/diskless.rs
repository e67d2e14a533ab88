//! The OS that a machine runs from memory.

use serde::{Deserialize, Serialize};

use crate::{InstalledMedium, Sha256, Timestamp};

/// The secure param with the private SSH host key of a diskless machine.
pub const DISKLESS_HOST_KEY: &str = "diskless-host-key";

/// What a diskless OS says about its boot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DisklessReport {
    /// The end of its token. That of a later boot ends later, so a report counts once.
    pub token_end: Timestamp,
    /// The bootenv that it has booted.
    pub bootenv: String,
    /// The name of its medium.
    pub medium: Option<String>,
    /// The digest of its image.
    pub sha256: Option<Sha256>,
    /// Its public SSH host keys, each as its type and its data.
    pub host_keys: Vec<String>,
    /// Why it has not started, on one line.
    pub failure: Option<String>,
}

/// The last diskless boot of a machine. It is kept until the machine boots something else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DisklessBoot {
    /// What the OS has said.
    pub report: DisklessReport,
    /// When.
    pub at: Timestamp,
    /// Its medium as it was then. None if that had been replaced already.
    pub medium: Option<InstalledMedium>,
    /// Whether it has got static addresses from the param `network`.
    pub has_static_addresses: bool,
    /// Whether a claim or a rebuild has asked for a new boot since.
    pub is_outdated: bool,
}

impl DisklessBoot {
    /// What people call this OS, with its version.
    pub fn os_title(&self) -> String {
        let medium = self.medium.as_ref();
        let parts = medium.map(|medium| [&medium.title, &medium.version]);
        let parts = Vec::from_iter(parts.into_iter().flatten().flatten().map(String::as_str));
        match parts.is_empty() {
            true => self
                .report
                .medium
                .as_ref()
                .unwrap_or(&self.report.bootenv)
                .clone(),
            false => parts.join(" "),
        }
    }
}
