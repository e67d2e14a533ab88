//! A disk whose syncs take long: a preloaded library sleeps in `fsync` and `fdatasync`.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::lab::cluster::LabCluster;
use crate::lab::node::binary;
use crate::lab::{Lab, LabHost};

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/libslow_sync.so"));

const TIMEOUT: Duration = Duration::from_secs(60);

/// The sync time of one node.
#[derive(Debug)]
pub struct SlowDisk {
    library: PathBuf,
    setting: PathBuf,
}

impl SlowDisk {
    /// A disk that is not slow yet.
    pub fn of(host: &LabHost) -> Result<Self> {
        let setting = host.lab().dir().join(format!("{}-slow-sync", host.name()));
        let library = setting.with_extension("so");
        fs::write(&library, LIBRARY).context("writing the library for slow disks")?;
        Ok(Self { library, setting })
    }

    /// Adds what the node's process needs to its environment variables.
    pub fn environment(&self, mut variables: Vec<(String, String)>) -> Vec<(String, String)> {
        let library = self.library.display().to_string();
        match variables.iter_mut().find(|(name, _)| name == "LD_PRELOAD") {
            Some((_, preloaded)) => *preloaded = format!("{preloaded}:{library}"),
            None => variables.push(("LD_PRELOAD".to_owned(), library)),
        }
        variables.push((
            "SLOW_SYNC_FILE".to_owned(),
            self.setting.display().to_string(),
        ));
        variables
    }

    /// From now on each sync takes this much longer.
    pub fn set(&self, sync: Duration) -> Result<()> {
        fs::write(&self.setting, sync.as_millis().to_string()).context("setting a sync time")
    }
}

/// Starts three nodes, and then makes each of their syncs take this much longer.
pub fn found_cluster(lab: Lab, sync: Duration) -> Result<LabCluster> {
    let mut cluster = LabCluster::empty(lab);
    let mut disks = Vec::new();
    for number in 0..3 {
        let index = match number {
            0 => cluster.prepare_founder()?,
            _ => cluster.prepare_joiner()?,
        };
        let node = cluster.node_mut(index);
        let disk = SlowDisk::of(node.host())?;
        node.set_program(&binary()?, &disk.environment(Vec::new()));
        node.start()?;
        node.wait_serving(TIMEOUT)?;
        disks.push(disk);
    }
    cluster.wait_settled(TIMEOUT)?;
    disks.iter().try_for_each(|disk| disk.set(sync))?;
    Ok(cluster)
}
