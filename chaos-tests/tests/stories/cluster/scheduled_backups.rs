//! Three nodes share a backup directory. Backups go on when nodes die, and one of them restores.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{run, wait_until};

use super::operator::write_profile;
use crate::guide::Guide;
use crate::{TIMEOUT, with_logs};

const GUIDE: Guide = Guide(include_str!("../../../../docs/operate/backup.md"));

const KEEP: usize = 2;
/// Files of somebody else in the same directory.
const FOREIGN: [&str; 2] = ["muster-by-hand.tar", "notes.txt"];

#[test]
#[ignore = "needs the lab"]
fn backups_go_on_without_the_leader_and_only_their_own_files_are_deleted() -> Result<()> {
    let cluster = LabCluster::found(3)?;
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
    let cluster = LabCluster::found(1)?;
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

#[test]
#[ignore = "needs the lab"]
fn a_site_is_restored_from_the_copy_that_rclone_has_made() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let (node, lab) = (cluster.node(0), cluster.lab().dir());
        let (dir, offsite) = (lab.join("back ups"), lab.join("offsite"));
        let [passphrase, config] =
            ["passphrase", "rclone.conf"].map(|name| lab.join(name).display().to_string());
        fs::create_dir(&dir)?;
        fs::write(&passphrase, "a long passphrase\n")?;
        fs::write(&config, "")?;
        write_profile(node, "precious", 10)?;
        let with_config = |line: &str| line.replace("/etc/muster/rclone.conf", &config);
        let command = with_config(GUIDE.setting("MUSTER_BACKUP_COMMAND")?);
        let dir_text = dir.display().to_string();
        let files = [
            "--backup-dir",
            &dir_text,
            "--backup-passphrase-file",
            &passphrase,
        ];
        let flags = [&files[..], &["--backup-command", &command]].concat();
        let wait_failing = |wanted: f64| {
            wait_until("the command to end", TIMEOUT, || {
                Ok((node.metric("muster_backup_command_failing")? == wanted).then_some(()))
            })
        };

        node.stop(TIMEOUT)?;
        node.start_with(&flags)?;
        wait_failing(1.0)?;
        let doctor = node.cli(&["doctor"])?.stdout;
        ensure!(doctor.contains("the backup command fails"), "{doctor}");
        // What rclone prints stands for a password.
        let output = node.data_dir().join("backup-command.log");
        ensure!(fs::read_to_string(&output)?.contains("didn't find section"));
        ensure!(fs::metadata(&output)?.permissions().mode() & 0o077 == 0);
        let bundle = lab.join("bundle.tar.gz").display().to_string();
        node.cli(&["support", "bundle", &bundle])?.ok()?;
        let bundled = run(Command::new("tar").args(["-xzOf", &bundle]))?;
        for shown in [doctor, node.log(), bundled] {
            ensure!(shown.contains("backup command") && !shown.contains("didn't find section"));
        }
        let facts = node.get("/api/v1/nodes/n1/facts")?.1;
        ensure!(
            facts.contains("backup_dir") && !facts.contains("--config"),
            "{facts}"
        );

        // The same backup is still to be copied after a restart.
        node.stop(TIMEOUT)?;
        fs::write(
            &config,
            format!("[offsite]\ntype = alias\nremote = {}\n", offsite.display()),
        )?;
        node.start_with(&flags)?;
        wait_until("the copy", TIMEOUT, || {
            Ok(node
                .log()
                .contains("the backup command has succeeded")
                .then_some(()))
        })?;
        wait_failing(0.0)?;

        node.stop(TIMEOUT)?;
        fs::remove_dir_all(&dir)?;
        fs::remove_dir_all(node.data_dir())?;
        let fetch = with_config(GUIDE.line("rclone")?);
        run(node
            .host()
            .command("sh")
            .args(["-c", &fetch])
            .current_dir(lab))?;
        let fetched = lab.join("fetched");
        let file = fetched.join(backups_in(&fetched)?.pop_last().context("no copy")?);
        node.cli(&[
            "restore",
            &file.display().to_string(),
            "--passphrase-file",
            &passphrase,
        ])?
        .ok()?;
        node.start()?;
        node.wait_serving(TIMEOUT)?;
        node.cli(&["profiles", "get", "precious"])?.ok().map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_backup_command_that_hangs_is_stopped_and_delays_no_backup() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let (node, dir) = (cluster.node(0), cluster.lab().dir().join("backups"));
        let [passphrase, pids] =
            ["passphrase", "pids"].map(|name| cluster.lab().dir().join(name).display().to_string());
        fs::create_dir(&dir)?;
        fs::write(&passphrase, "a long passphrase\n")?;
        let (dir_text, command) = (
            dir.display().to_string(),
            format!("sleep 600 & echo $! >>{pids}; wait"),
        );
        let files = [
            "--backup-dir",
            &dir_text,
            "--backup-passphrase-file",
            &passphrase,
        ];
        let hanging = [
            "--backup-command",
            &command,
            "--backup-command-timeout",
            "8s",
        ];
        node.stop(TIMEOUT)?;
        node.start_with(&[&files[..], &hanging, &["--backup-every", "2s"]].concat())?;
        wait_until("doctor to name the time-out", TIMEOUT, || {
            Ok(node
                .cli(&["doctor"])?
                .stdout
                .contains("was stopped after 8 s")
                .then_some(()))
        })?;
        let started = fs::read_to_string(&pids)?;
        ensure!(backups_in(&dir)?.len() > started.lines().count());
        let first = started.lines().next().context("no process")?;
        wait_until("its child to end", TIMEOUT, || {
            let command_line = fs::read(format!("/proc/{first}/cmdline")).unwrap_or_default();
            Ok(command_line.is_empty().then_some(()))
        })?;
        node.stop(TIMEOUT).map(drop)
    })
}

/// Restarts each node with a backup every three seconds.
fn schedule(cluster: &LabCluster, dir: &Path, passphrase: &str) -> Result<()> {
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
