//! No file is lost unseen with a node that is removed.

use std::fs;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use muster_chaos::faults::slow_link::SlowLink;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};
use serde_json::{Value, json};

use crate::{TIMEOUT, curl, wait_finding, with_logs};

const PATH: &str = "images/base.img";

fn image() -> String {
    "an image".repeat(4 << 20)
}

/// Old nodes that have the image, and links on which copying it takes minutes.
fn old_nodes(count: u8) -> Result<(LabCluster, Vec<SlowLink>)> {
    let cluster = LabCluster::found(count)?;
    let file = cluster.lab().dir().join("image");
    fs::write(&file, image())?;
    content::upload(&cluster, &file, PATH)?;
    for node in cluster.nodes() {
        curl(
            node.host(),
            &[&format!("{}/artifacts/{PATH}", node.boot_url())],
        )?;
    }
    let links = cluster
        .running()
        .map(|node| SlowLink::new(node.host(), Duration::ZERO, 3));
    let links = links.collect::<Result<_>>()?;
    Ok((cluster, links))
}

fn join(cluster: &mut LabCluster) -> Result<()> {
    cluster.add_joiner()?;
    with_logs(cluster, || cluster.wait_settled(TIMEOUT))
}

#[test]
#[ignore = "needs the lab"]
fn replacing_all_nodes_one_by_one_loses_no_image() -> Result<()> {
    let (mut cluster, links) = old_nodes(3)?;
    for old in 0..2 {
        join(&mut cluster)?;
        cluster
            .node(3)
            .cli(&["cluster", "remove", cluster.node(old).name()])?
            .ok()?;
        cluster.node(old).kill()?;
    }
    join(&mut cluster)?;
    with_logs(&cluster, || {
        let new = cluster.node(3);
        let warning = format!("only node `n3` has `{PATH}`");
        for command in [
            &["cluster", "drain", "n3"][..],
            &["cluster", "upgrade", "check", "--to", "9.0.0"],
        ] {
            let answer = new.cli(command)?;
            ensure!(answer.stderr.contains(&warning), "{answer:?}");
        }
        let refused = new.cli(&["cluster", "remove", "n3", "--wait", "1s"])?;
        println!("{}", refused.stderr);
        ensure!(
            refused.code == 4 && refused.stderr.contains(&warning),
            "{refused:?}"
        );
        ensure!(
            refused.stderr.contains("of 32.00 MiB copied"),
            "{refused:?}"
        );

        drop(links);
        new.cli(&["cluster", "remove", "n3"])?.ok()?;
        cluster.node(2).kill()?;
        let served = curl(
            new.host(),
            &[&format!("{}/artifacts/{PATH}", new.boot_url())],
        )?;
        ensure!(served == image(), "the image has changed");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_download_goes_on_from_a_node_that_has_joined_since_the_copying_began() -> Result<()> {
    let (mut cluster, _links) = old_nodes(1)?;
    join(&mut cluster)?;
    let url = format!("{}/artifacts/{PATH}", cluster.node(1).boot_url());
    // The copying begins at the latest with this request.
    curl(cluster.node(1).host(), &["--range", "0-0", &url])?;
    join(&mut cluster)?;
    with_logs(&cluster, || {
        let in_lab = |name| cluster.lab().dir().join(name).display().to_string();
        let (file, received) = (in_lab("image"), in_lab("received"));
        let upload = ["artifacts", "upload", &file, "--path", "images/copy.img"];
        cluster.node(2).cli(&upload)?.ok()?;

        let copying = cluster.node(1);
        std::thread::scope(|scope| {
            let download = scope.spawn(|| curl(copying.host(), &["--output", &received, &url]));
            wait_until("the download to begin", TIMEOUT, || {
                Ok(fs::metadata(&received).ok().filter(|file| file.len() > 0))
            })?;
            cluster.node(0).kill()?;
            download
                .join()
                .map_err(|_| anyhow!("the download has panicked"))?
        })?;
        ensure!(
            fs::read_to_string(&received)? == image(),
            "the image has changed"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn what_is_lost_with_a_dead_node_is_named_and_backups_go_on() -> Result<()> {
    let (mut cluster, _links) = old_nodes(1)?;
    join(&mut cluster)?;
    join(&mut cluster)?;
    with_logs(&cluster, || {
        cluster.node(0).kill()?;
        cluster.wait_leader(TIMEOUT)?;
        let refused = cluster.cli(&["cluster", "replace", "n1", "n3"])?;
        ensure!(
            refused.code == 4 && refused.stderr.contains(PATH),
            "{refused:?}"
        );
        let removed = cluster.cli(&["cluster", "remove", "n1"])?.ok()?;
        ensure!(
            removed
                .stderr
                .contains(&format!("no live node has `{PATH}`")),
            "{removed:?}"
        );
        wait_finding(&cluster, &format!("no live node has `{PATH}`"))?;

        let file = cluster.lab().dir().join("backup.tar").display().to_string();
        let backup = ["backup", &file, "--artifacts", "--passphrase-file", "-"];
        let made: Value = cluster
            .node(1)
            .cli_with(&backup, "a passphrase that is long")?
            .json()?;
        ensure!(made["artifacts_missing"] == json!([PATH]), "{made}");
        Ok(())
    })
}
