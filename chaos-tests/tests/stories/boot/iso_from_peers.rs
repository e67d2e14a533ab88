//! A node that has not got an ISO serves the files in it from its peers, and later from its own disk.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use muster_chaos::faults::disk::LoopDisk;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::{Lab, LabHost, run, wait_until};

use crate::{TIMEOUT, curl, wait_alone, with_logs};

/// Enough packages that reading their folder takes several requests to a peer.
const PACKAGES: usize = 1200;

#[test]
#[ignore = "needs the lab"]
fn a_node_without_the_iso_serves_its_files() -> Result<()> {
    let lab = Lab::new()?;
    let disk = LoopDisk::of_size(&lab, "n3", 768 << 20)?;
    let cluster = LabCluster::found_in(lab, 3)?;
    with_logs(&cluster, || {
        let host = cluster.lab().host("client", Some([10, 77, 0, 20].into()))?;
        let node = cluster.node(2);
        // That is enough for the log, but not for artifacts.
        let filled = disk.fill_but(150 << 20)?;
        let iso = make_iso(cluster.lab().dir())?.display().to_string();
        cluster
            .node(0)
            .cli(&["artifacts", "upload", &iso, "--path", "dvd.iso"])?
            .ok()?;
        cluster.apply("kind: medium\nname: dvd\niso: dvd.iso\n")?;
        serves(&host, node)?;
        let pulled = || {
            node.metric("muster_raft_artifact_pulled_bytes_total")
                .unwrap_or(0.0)
                > 0.0
        };
        ensure!(!pulled(), "the node has the ISO");

        cluster.node(0).kill()?;
        serves(&host, node)?;

        drop(filled);
        wait_until("the node to have the ISO", TIMEOUT, || {
            Ok(pulled().then_some(()))
        })?;
        cluster.node(1).kill()?;
        wait_alone(&cluster, 2)?;
        serves(&host, node)
    })
}

/// All packages in a row, many times.
fn stage() -> String {
    let packages: String = (1..=PACKAGES).map(|number| format!("{number},")).collect();
    packages.repeat(300)
}

fn make_iso(dir: &Path) -> Result<PathBuf> {
    let (files, iso) = (dir.join("files"), dir.join("dvd.iso"));
    fs::create_dir(&files)?;
    fs::write(files.join("stage"), stage())?;
    fs::write(files.join("empty"), "")?;
    for number in 1..=PACKAGES {
        fs::write(files.join(format!("{number}.rpm")), format!("{number},"))?;
    }
    run(Command::new("xorriso")
        .args(["-as", "mkisofs", "-r", "-o"])
        .args([&iso, &files]))?;
    Ok(iso)
}

fn serves(host: &LabHost, node: &LabNode) -> Result<()> {
    let url = |path: &str| format!("http://{}:8091/media/dvd/{path}", node.address());
    ensure!(
        curl(host, &[&url("stage")])? == stage(),
        "the large file differs"
    );
    ensure!(curl(host, &["--range", "2-5", &url("stage")])? == "2,3,");
    ensure!(curl(host, &[&url("empty")])?.is_empty());
    let packages = curl(host, &[&url("[1-200].rpm")])?;
    ensure!(
        packages.ends_with(",200,") && stage().starts_with(&packages),
        "{packages}"
    );
    let by_tftp = format!("tftp://{}/media/dvd/999.rpm", node.address());
    ensure!(curl(host, &[&by_tftp])? == "999,");
    let missing = curl(host, &["--no-fail", "--head", &url("updates.img")])?;
    ensure!(missing.starts_with("HTTP/1.1 404"), "{missing}");
    Ok(())
}
