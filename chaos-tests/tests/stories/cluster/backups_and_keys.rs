//! Backups on the disk of the data directory, and how a rotation ends.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::faults::disk::LoopDisk;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{Lab, content, wait_until};

use crate::{TIMEOUT, wait_finding, with_logs};

const RESERVED: &str = "are reserved for the node";

fn passphrase_file(cluster: &LabCluster) -> Result<String> {
    let file = cluster.lab().dir().join("passphrase");
    fs::write(&file, "a long passphrase\n")?;
    Ok(file.display().to_string())
}

#[test]
#[ignore = "needs the lab"]
fn a_backup_fails_before_it_fills_the_disk_of_its_node() -> Result<()> {
    let lab = Lab::new()?;
    let disk = LoopDisk::of_size(&lab, "n1", 768 << 20)?;
    let cluster = LabCluster::found_in(lab, 1)?;
    with_logs(&cluster, || {
        let (node, image) = (cluster.node(0), cluster.lab().dir().join("image"));
        cluster.apply(content::SUBNET)?;
        fs::write(&image, vec![7; 16 << 20])?;
        let image = image.display().to_string();
        node.cli(&["artifacts", "upload", &image, "--path", "image"])?
            .ok()?;
        let dir = node.data_dir().join("backups");
        fs::create_dir(&dir)?;
        // RocksDB allocates room for its log while it runs, so that must be taken when the disk is filled.
        let filled = disk.fill_but(265 << 20)?;
        node.stop(TIMEOUT)?;

        let (dir_text, passphrase) = (dir.display().to_string(), passphrase_file(&cluster)?);
        let files = [
            "--backup-dir",
            &dir_text,
            "--backup-passphrase-file",
            &passphrase,
        ];
        node.start_with(&[&files[..], &["--backup-artifacts", "--backup-every", "2s"]].concat())?;
        wait_finding(&cluster, RESERVED)?;
        let by_hand = format!("{dir_text}/by-hand.tar");
        let refused = node.cli(&[
            "backup",
            &by_hand,
            "--artifacts",
            "--passphrase-file",
            &passphrase,
        ])?;
        ensure!(refused.stderr.contains(RESERVED), "{refused:?}");
        Port::direct(&cluster.lab().host("clients", None)?)?
            .bind(&LabDhcpClient::numbered(1, 1))?;

        drop(filled);
        wait_until("a backup", TIMEOUT, || {
            Ok(node
                .metric("muster_backup_age_seconds")?
                .is_finite()
                .then_some(()))
        })
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_rotation_ends_with_a_finding_or_with_a_scheduled_backup() -> Result<()> {
    const FINDING: &str = "no backup was made since the keys";
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let (node, dir) = (cluster.node(0), cluster.lab().dir().join("backups"));
        let rotate = || -> Result<String> {
            let rotated = node.cli(&["cluster", "rotate-ca", "--yes", "-o", "table"])?;
            Ok(format!("{:?}", rotated.ok()?))
        };
        ensure!(rotate()?.contains("make a backup now"));
        wait_finding(&cluster, FINDING)?;

        fs::create_dir(&dir)?;
        let (dir_text, passphrase) = (dir.display().to_string(), passphrase_file(&cluster)?);
        node.stop(TIMEOUT)?;
        node.start_with(&[
            "--backup-dir",
            &dir_text,
            "--backup-passphrase-file",
            &passphrase,
        ])?;
        node.wait_serving(TIMEOUT)?;
        wait_until("the finding to go", TIMEOUT, || {
            Ok((!node.cli(&["doctor"])?.stdout.contains(FINDING)).then_some(()))
        })?;

        ensure!(rotate()?.contains("a scheduled backup has them"));
        let files = fs::read_dir(&dir)?.flatten().map(|entry| entry.path());
        let newest = files.max().unwrap_or_default().display().to_string();
        let ca = fs::read_to_string(node.data_dir().join("ca.pem"))?;
        node.stop(TIMEOUT)?;
        fs::remove_dir_all(node.data_dir())?;
        node.cli(&["restore", &newest, "--passphrase-file", &passphrase])?
            .ok()?;
        ensure!(fs::read_to_string(node.data_dir().join("ca.pem"))? == ca);
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_rotation_is_not_finished_with_a_ca_that_a_removed_node_has() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let (node, lost) = (cluster.node(0), cluster.node(2));
        let rotate = |flag: &str| node.cli(&["cluster", "rotate-ca", "--wait", "0s", flag]);
        rotate("--prepare")?.ok()?;
        lost.kill()?;
        node.cli(&["cluster", "remove", "n3"])?.ok()?;
        let refused = rotate("--yes")?;
        ensure!(
            refused.code != 0 && refused.stderr.contains("--cancel"),
            "{refused:?}"
        );
        rotate("--cancel")?.ok()?;
        rotate("--yes")?.ok()?;

        lost.start()?;
        wait_until("doctor to name only the removal", TIMEOUT, || {
            let doctor = lost.cli(&["doctor"])?.stdout;
            Ok(
                (doctor.contains("was removed") && !doctor.contains("cluster replace"))
                    .then_some(()),
            )
        })
    })
}
