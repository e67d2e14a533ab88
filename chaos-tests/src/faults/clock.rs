//! A settable wall clock for each node: a preloaded library shifts `CLOCK_REALTIME` by an offset in a file.
//! Monotonic clocks and the host's clock stay as they are, and so do the times with which the kernel stamps packets.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/libwall_clock.so"));

/// The wall clock of one node.
#[derive(Clone, Debug)]
pub struct WallClock {
    library: PathBuf,
    file: PathBuf,
}

impl WallClock {
    /// Creates a clock whose offset is kept in a file. The offset starts at zero.
    pub fn at(file: PathBuf) -> Result<Self> {
        let library = file.with_extension("clock.so");
        fs::write(&library, LIBRARY).context("writing the library for clocks")?;
        let clock = Self { library, file };
        clock.set(0)?;
        Ok(clock)
    }

    /// The environment variables that the node's process needs.
    pub fn environment(&self) -> Vec<(String, String)> {
        [
            ("LD_PRELOAD", &self.library),
            ("WALL_CLOCK_FILE", &self.file),
        ]
        .map(|(name, path)| (name.to_owned(), path.display().to_string()))
        .to_vec()
    }

    /// Sets the clock to differ from the real time by `offset` milliseconds. The node sees it within a second.
    pub fn set(&self, offset: i64) -> Result<()> {
        let part = self.file.with_extension("part");
        fs::write(&part, offset.to_string()).context("writing the setting of a clock")?;
        fs::rename(&part, &self.file).context("setting a clock")
    }
}
