//! What the last release offered, this program offers too, and it opens what any release has stored. Texts for people may
//! change, and anything may be added.
//!
//! The last version in `deploy/releases` has made all records itself. To record the next one:
//!
//! 1. Add it to `deploy/releases`, and write the calls that are new in it to `VERSION/calls.txt`.
//! 2. Let it store something of each new kind in `store.sh`, and run that script.
//! 3. Run these tests in a checkout of the version, with `RECORD=VERSION`. They write the records and then compare.
//!    Only `commands` needs the checkout; for the others it is enough to set `PROGRAM` to the version's binary.

mod answer;
pub mod calls;
mod commands;
mod openapi;
mod package;
pub mod stored;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::process::{self, free_port, muster, said};

/// The released versions from this one on, oldest first.
fn releases(first: &'static str) -> impl Iterator<Item = &'static str> {
    let lines = include_str!("../../../../deploy/releases").lines();
    lines
        .filter_map(|line| line.split(' ').next())
        .skip_while(move |version| *version != first)
}

fn last_release() -> &'static str {
    releases("0.1.0").last().unwrap()
}

/// A file in the folder of a version.
pub fn kept(version: &str, name: &str) -> PathBuf {
    let offered = Path::new("tests/program/offered");
    offered.join(version).join(name)
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|why| panic!("{}: {why}", path.display()))
}

/// A node that leaves port 53 of the host alone.
pub fn serve(dir: &Path) -> Command {
    let mut command = process::serve(dir);
    command.env("MUSTER_DNS_PORT", free_port());
    command
}

/// Whether the records of this version are to be written. Only the version itself may do that.
fn is_recorded_now(version: &str) -> bool {
    let is_asked = std::env::var("RECORD").is_ok_and(|asked| asked == version);
    if is_asked {
        let program = said(&muster().arg("--version").output().unwrap());
        assert!(program.contains(version), "{program} is not {version}");
    }
    is_asked
}

/// A record keeps only what several runs agree on.
fn three_runs<T: Send>(run: impl Fn() -> T + Sync) -> [T; 3] {
    std::thread::scope(|scope| {
        [(); 3]
            .map(|()| scope.spawn(&run))
            .map(|it| it.join().unwrap())
    })
}
