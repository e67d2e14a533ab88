//! The kind of Linux that a node runs on. It decides where iPXE is installed, and by which command.

use serde::{Deserialize, Serialize};

/// Distributions that share their package manager and their package names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OsFamily {
    /// Debian and Ubuntu.
    #[default]
    Debian,
    /// RHEL, its rebuilds, and Fedora.
    Rhel,
    /// Any other.
    #[serde(other)]
    Other,
}

impl OsFamily {
    /// The family of this host.
    pub fn of_host() -> Self {
        let text = std::fs::read_to_string("/etc/os-release")
            .or_else(|_| std::fs::read_to_string("/usr/lib/os-release"));
        Self::from_os_release(&text.unwrap_or_default())
    }

    /// Reads `ID` and `ID_LIKE` of an os-release(5) file.
    pub fn from_os_release(text: &str) -> Self {
        let values = text
            .lines()
            .filter_map(|line| line.strip_prefix("ID=").or(line.strip_prefix("ID_LIKE=")));
        let mut ids = values.flat_map(|value| value.split([' ', '"', '\'']));
        ids.find_map(|id| match id {
            "debian" | "ubuntu" => Some(Self::Debian),
            "rhel" | "centos" | "fedora" => Some(Self::Rhel),
            _ => None,
        })
        .unwrap_or(Self::Other)
    }

    /// What to tell a user whose host lacks iPXE.
    pub fn how_to_install_ipxe(self) -> &'static str {
        match self {
            Self::Debian => "run `apt install ipxe`",
            Self::Rhel => "run `dnf install ipxe-bootimgs-x86`",
            Self::Other => "install iPXE with the package manager of this host",
        }
    }
}
