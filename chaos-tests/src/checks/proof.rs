//! Records how far a system is tested. `make proof` makes the table in `docs/start/support-matrix.md` from this.

use std::fs::{self, File};
use std::io::Write as _;

use anyhow::{Context as _, Result};
pub use muster_model::Arch;

use crate::project;

/// How the machine has booted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firmware {
    /// By BIOS.
    Bios,
    /// By UEFI, which checked no signatures.
    Uefi,
    /// By UEFI with Secure Boot.
    SecureBoot,
}

/// What an emulated machine did. The lower degrees need no machine, and `node/tests/content` finds them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Degree {
    /// The real system booted, took its answers and reported.
    Started,
    /// The machine restarted from the disk that was written, and was reached.
    Installed,
}

/// Records a proof. Call it after the last assertion of a test.
pub fn record(system: &str, arch: Arch, firmware: Firmware, degree: Degree) -> Result<()> {
    let firmware = match firmware {
        Firmware::Bios => "bios",
        Firmware::Uefi => "uefi",
        Firmware::SecureBoot => "secure-boot",
    };
    let degree = match degree {
        Degree::Started => "started",
        Degree::Installed => "installed",
    };
    // One write, so that tests which run at the same time do not mix their lines.
    let line = format!("{system} {arch} {firmware} {degree}\n");
    // The file has the records until `make proof` takes them.
    let path = project::file("target/proof.txt");
    fs::create_dir_all(project::file("target"))
        .and_then(|()| File::options().create(true).append(true).open(&path))
        .and_then(|mut file| file.write_all(line.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))
}
