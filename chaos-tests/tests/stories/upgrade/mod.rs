//! The last released version beside the present one.

mod rolling;
mod versions;

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{node, run, wait_until};
use muster_chaos::project;

use crate::TIMEOUT;

/// The binaries of both versions.
pub struct Binaries {
    /// The last released version, which `make previous` has built.
    pub old: PathBuf,
    /// The present one.
    pub new: PathBuf,
}

impl Binaries {
    pub fn both() -> Result<Self> {
        let script = project::file("deploy/build/previous.sh");
        let old = run(Command::new(script).arg("--kept")).context("finding the last release")?;
        Ok(Self {
            old: old.trim().into(),
            new: node::binary()?,
        })
    }
}

/// A node that has just started announces its version a moment later. Any other refusal is a failure.
pub fn finalize(cluster: &LabCluster) -> Result<()> {
    let answer = wait_until("all nodes to announce their version", TIMEOUT, || {
        let answer = cluster.cli(&["cluster", "finalize"])?;
        Ok((!answer.stderr.contains("do not support schema")).then_some(answer))
    })?;
    answer.ok().map(drop)
}
