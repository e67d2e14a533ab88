//! Three nodes share a backup directory. Backups go on when nodes die, and one of them restores.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::wait_until;

use super::operator::write_profile;
use crate::{TIMEOUT, with_logs};

const KEEP: usize = 2;
/// Files of somebody else in the same directory.
const FOREIGN: [&str; 2] = ["muster-by-hand.tar", "notes.txt"];

#[test]
#[ignore = "needs the lab"]
fn backups_go_on_without_the_leader_and_only_their_own_files_are_deleted() -> Result<()> {
    let cluster = Cluster::found(3)?;
    with_logs(&cluster, || {
        let doctor = cluster.cli(&["doctor"])?;
        ensure!(
            doctor.code == 0 && doctor.stdout.contains("MUSTER_BACKUP_DIR"),
            "{doctor:?}"
        );
        let dir = cluster.lab().dir().join("backups");
        let passphrase = cluster.lab().dir().join("passphrase").display().to_string();
        fs::create_dir(&dir)?;
        fs::write(&passphrase, "a long passphrase\n")?;
        for name in FOREIGN {
            fs::write(dir.join(name), "mine")?;
        }
        schedule(&cluster, &dir, &passphrase)?;
        wait_new_backup(&dir)?;

        let leader = cluster.wait_leader(TIMEOUT)?;
        cluster.node(leader).kill()?;
        let survivor = cluster.node((leader + 1) % 3);
        write_profile(survivor, "written-meanwhile", 10)?;
        for _ in 0..=KEEP {
            wait_new_backup(&dir)?;
        }
        wait_until("old backups to be deleted", TIMEOUT, || {
            Ok((backups_in(&dir)?.len() == KEEP).then_some(()))
        })?;
        ensure!(FOREIGN.iter().all(|name| dir.join(name).exists()));
        ensure!(survivor.metric("muster_backup_age_seconds")?.is_finite());
        ensure!(
            !survivor
                .cli(&["doctor"])?
                .stdout
                .contains("MUSTER_BACKUP_DIR")
        );

        for node in cluster.running() {
            node.stop(TIMEOUT)?;
        }
        let newest = dir.join(backups_in(&dir)?.pop_last().context("no backup")?);
        fs::remove_dir_all(survivor.data_dir())?;
        fs::create_dir_all(survivor.data_dir().join("lost+found"))?;
        let file = newest.display().to_string();
        survivor
            .cli(&["restore", &file, "--passphrase-file", &passphrase])?
            .ok()?;
        survivor.start()?;
        survivor.wait_serving(TIMEOUT)?;
        survivor
            .cli(&["profiles", "get", "written-meanwhile"])?
            .ok()
            .map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn doctor_names_a_lost_passphrase_file_before_the_next_backup_is_due() -> Result<()> {
    let cluster = Cluster::found(1)?;
    with_logs(&cluster, || {
        let dir = cluster.lab().dir().join("backups");
        let passphrase = cluster.lab().dir().join("passphrase").display().to_string();
        fs::create_dir(&dir)?;
        fs::write(&passphrase, "a long passphrase\n")?;
        let (node, dir_text) = (cluster.node(0), dir.display().to_string());
        let flags = [
            "--backup-dir",
            &dir_text,
            "--backup-passphrase-file",
            &passphrase,
        ];
        node.stop(TIMEOUT)?;
        node.start_with(&flags)?;
        wait_until("a backup", TIMEOUT, || Ok(backups_in(&dir)?.pop_last()))?;

        node.stop(TIMEOUT)?;
        fs::remove_file(&passphrase)?;
        node.start_with(&flags)?;
        wait_until("doctor to name the passphrase", TIMEOUT, || {
            let findings = node.cli(&["doctor"])?.stdout;
            Ok(findings.contains("cannot use the passphrase").then_some(()))
        })
    })
}

/// Restarts each node with a backup every three seconds.
fn schedule(cluster: &Cluster, dir: &Path, passphrase: &str) -> Result<()> {
    let (dir, keep) = (dir.display().to_string(), KEEP.to_string());
    let files = ["--backup-dir", &dir, "--backup-passphrase-file", passphrase];
    let times = ["--backup-every", "3s", "--backup-keep", &keep];
    for node in cluster.nodes() {
        node.stop(TIMEOUT)?;
        node.start_with(&[files, times].concat())?;
        cluster.wait_settled(TIMEOUT)?;
    }
    Ok(())
}

/// The names of the scheduled backups, the oldest first.
fn backups_in(dir: &Path) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for entry in fs::read_dir(dir)? {
        names.insert(entry?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| name.ends_with(".tar") && !FOREIGN.contains(&name.as_str()));
    Ok(names)
}

fn wait_new_backup(dir: &Path) -> Result<()> {
    let before = backups_in(dir)?;
    wait_until("a new backup", TIMEOUT, || {
        Ok((!backups_in(dir)?.is_subset(&before)).then_some(()))
    })
}
