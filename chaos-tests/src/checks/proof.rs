//! Records how far an OS is tested. `make proof` makes the table in `docs/start/support-matrix.md` from this.

use std::fs::{self, File};
use std::io::Write as _;

use anyhow::{Context as _, Result};
use muster_model::Arch;

use crate::lab::machine::Firmware;
use crate::project;

/// What an emulated machine did. The lower degrees need no machine, and `node/tests/content` finds them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Degree {
    /// The real OS booted, took its answers and reported.
    Started,
    /// The machine restarted from the disk that was written, and was reached.
    Installed,
}

/// Records a proof on a machine with this firmware, and returns its line. Call it after the last assertion of a test.
pub fn record(os: &str, firmware: Firmware, degree: Degree) -> Result<String> {
    let arch = match firmware {
        Firmware::Arm64 => Arch::Arm64,
        _ => Arch::X86_64,
    };
    let degree = match degree {
        Degree::Started => "started",
        Degree::Installed => "installed",
    };
    let line = format!("{os} {arch} {} {degree}", firmware.boot_method());
    // The file has the records until `make proof` takes them.
    let path = project::file("target/proof.txt");
    fs::create_dir_all(project::file("target"))
        .and_then(|()| File::options().create(true).append(true).open(&path))
        // One write, so that tests which run at the same time do not mix their lines.
        .and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(line)
}
