//! All nodes lose power at once, and only synced data is left. Without syncing leases are lost, which shows that this
//! story can fail.
//!
//! Every round starts from the same state, and is cut at another moment.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::PathBuf;

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::clients::writers::{self, Acknowledged};
use muster_chaos::faults::disk::LoopDisk;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{Lab, content};
use nix::sys::signal::Signal;

use crate::{TIMEOUT, with_logs};

/// Writes before the failure.
const LEASES: usize = 200;
const OBJECTS: usize = 1;
/// The power is cut after at most this number of further leases.
const LEASES_MORE: u64 = 400;

cases! {
    nothing_acknowledged_is_lost_by_a_power_cut_of_all: loses_nothing(1);
    without_syncing_a_power_cut_loses: loses_without_syncing(1);
}

fn loses_nothing(rounds: u8) -> Result<()> {
    let mut site = PowerCutSite::found()?;
    for round in 0..rounds {
        let acknowledged = site.cut_power(round, &[])?;
        with_logs(&site.cluster, || {
            acknowledged.find_everywhere(&site.cluster)?;
            invariant::same_everywhere(&site.cluster)
        })?;
        println!("round {round}: {acknowledged}, all found");
    }
    Ok(())
}

fn loses_without_syncing(rounds: u8) -> Result<()> {
    let mut site = PowerCutSite::found()?;
    let mut losing = 0;
    for round in 0..rounds {
        let acknowledged = site.cut_power(round, &["--unsafe-no-sync"])?;
        let lost = with_logs(&site.cluster, || acknowledged.lost(&site.cluster))?;
        println!("round {round}: {acknowledged}, {} lost", lost.len());
        losing += u32::from(!lost.is_empty());
    }
    ensure!(
        losing * 10 >= u32::from(rounds) * 9,
        "only {losing} of {} rounds lose anything: these cuts cut nothing",
        rounds
    );
    Ok(())
}

/// Three nodes on disks of their own.
struct PowerCutSite {
    cluster: LabCluster,
    disks: Vec<LoopDisk>,
    /// The disks as every round finds them.
    founded: Vec<PathBuf>,
}

impl PowerCutSite {
    /// A cluster that was founded long ago, at rest.
    fn found() -> Result<Self> {
        let lab = Lab::new()?;
        let disks = ["n1", "n2", "n3"]
            .map(|name| LoopDisk::for_node(&lab, name))
            .into_iter()
            .collect::<Result<Vec<_>>>()?;
        let cluster = LabCluster::found_in(lab, 3)?;
        cluster.apply(content::WIDE_SUBNET)?;
        for node in cluster.nodes() {
            node.stop(TIMEOUT)?;
        }
        for disk in &disks {
            disk.settle()?;
        }
        let founded = disks.iter().map(|disk| disk.snapshot("founded"));
        Ok(Self {
            founded: founded.collect::<Result<_>>()?,
            cluster,
            disks,
        })
    }

    /// Starts the site with `flags`, cuts its power under load, and starts it without them from what
    /// is left.
    fn cut_power(&mut self, round: u8, flags: &[&str]) -> Result<Acknowledged> {
        self.go_back_to(&self.founded.clone())?;
        for node in self.cluster.nodes() {
            node.start_with(flags)?;
        }
        self.cluster.wait_settled(TIMEOUT)?;
        let leases = LEASES + usize::try_from(random() % LEASES_MORE)?;
        let (acknowledged, left) = writers::during(&self.cluster, round, |load| {
            load.wait(leases, OBJECTS, TIMEOUT)?;
            self.freeze()
        })?;
        ensure!(
            acknowledged.leases.len() >= LEASES,
            "only {acknowledged} before the cut"
        );
        self.go_back_to(&left)?;
        for node in self.cluster.nodes() {
            node.start()?;
        }
        self.cluster.wait_settled(TIMEOUT)?;
        Ok(acknowledged)
    }

    /// Stops all processes and takes the images: nothing is acknowledged after the first copy begins.
    fn freeze(&self) -> Result<Vec<PathBuf>> {
        for node in self.cluster.nodes() {
            node.signal(Signal::SIGSTOP)?;
        }
        self.disks.iter().map(|disk| disk.snapshot("cut")).collect()
    }

    /// Kills what runs, and puts images in the place of the disks.
    fn go_back_to(&mut self, images: &[PathBuf]) -> Result<()> {
        for node in self.cluster.nodes().iter().filter(|node| node.is_running()) {
            node.kill()?;
        }
        self.disks = std::mem::take(&mut self.disks)
            .into_iter()
            .zip(images)
            .map(|(disk, image)| disk.restore(image))
            .collect::<Result<_>>()?;
        Ok(())
    }
}

fn random() -> u64 {
    RandomState::new().build_hasher().finish()
}

mod long {
    use super::*;

    cases! {
        a_hundred_power_cuts_lose_nothing: loses_nothing(100);
        without_syncing_most_power_cuts_lose: loses_without_syncing(100);
    }
}
