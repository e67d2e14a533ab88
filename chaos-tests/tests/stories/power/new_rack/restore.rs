//! A cluster that is restored from a backup finds the BMC passwords that were generated after it.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};
use muster_bmc_simulated::profiles::Profile::{Idrac9, Supermicro};
use muster_chaos::lab::node::CliAnswer;
use muster_chaos::lab::poll_every;

use super::super::{fails_with, machines};
use super::rack::{Rack, with_rack};
use crate::TIMEOUT;

/// The first poll comes within two minutes, and the second password takes two more pauses of 65 s.
const SEARCH: Duration = Duration::from_secs(420);

impl Rack<'_> {
    /// Runs `backup` or `restore` with the one backup of a story.
    fn with_backup(&self, command: &str) -> Result<CliAnswer> {
        let path = |name: &str| self.cluster.lab().dir().join(name).display().to_string();
        let (file, passphrase) = (path("backup"), path("passphrase"));
        fs::write(&passphrase, "a long passphrase\n")?;
        let words = [command, &file, "--passphrase-file", &passphrase];
        self.cluster.node(0).cli(&words)?.ok()
    }

    pub(super) fn back_up(&self) -> Result<()> {
        let earlier = self.cluster.lab().dir().join("backup");
        if earlier.exists() {
            fs::remove_file(earlier)?;
        }
        self.with_backup("backup").map(drop)
    }

    fn restore(&self) -> Result<()> {
        let node = self.cluster.node(0);
        node.stop(TIMEOUT)?;
        fs::remove_dir_all(node.data_dir())?;
        self.with_backup("restore")?;
        node.start()?;
        node.wait_serving(TIMEOUT)
    }

    fn password_of(&self, server: usize) -> String {
        self.servers[server].bmc().account.password.clone()
    }

    /// Returns the new password.
    fn rotate(&self, server: usize) -> Result<String> {
        let line = format!("bmc rotate-password {}", self.servers[server].name);
        machines(self.cluster, &line)?.ok()?;
        Ok(self.password_of(server))
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_restore_finds_the_passwords_of_one_and_of_two_later_rotations() -> Result<()> {
    with_rack(1, &[Idrac9, Supermicro], |rack| {
        let cluster = rack.cluster;
        rack.run("machines import delivery.csv", &[])?.ok()?;
        let mut used = vec![rack.rotate(1)?];
        rack.back_up()?;
        used.extend([rack.rotate(0)?, rack.rotate(1)?, rack.rotate(1)?]);
        rack.restore()?;
        fails_with(&cluster.cli(&["cluster", "rotate-keys"])?, "present key")?;
        cluster.cli(&["cluster", "resume"])?.ok()?;

        // The first action finds the first password, and polls find the second.
        machines(cluster, "power off r7-01")?.ok()?;
        poll_every(Duration::from_secs(2), "the password", SEARCH, || {
            let kept = machines(cluster, "bmc password r7-02")?.ok()?.stdout;
            Ok(kept.contains(&rack.password_of(1)).then_some(()))
        })?;
        machines(cluster, "power off r7-02")?.ok()?;
        rack.check_unharmed()?;

        used.extend([rack.rotate(0)?, rack.rotate(1)?]);
        ensure!(BTreeSet::from_iter(&used).len() == used.len(), "{used:?}");
        rack.check_unharmed()
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_rotation_right_after_a_restore_repeats_no_password() -> Result<()> {
    with_rack(1, &[Idrac9], |rack| {
        rack.run("machines import delivery.csv", &[])?.ok()?;
        let first = rack.rotate(0)?;
        rack.back_up()?;
        let second = rack.rotate(0)?;
        rack.restore()?;
        rack.cluster.cli(&["cluster", "resume"])?.ok()?;
        let third = rack.rotate(0)?;
        ensure!(third != first && third != second, "{third} has come again");
        rack.check_unharmed()
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_new_key_gives_passwords_that_the_old_one_does_not() -> Result<()> {
    with_rack(1, &[Idrac9], |rack| {
        let cluster = rack.cluster;
        rack.run("machines import delivery.csv", &[])?.ok()?;
        let first = rack.rotate(0)?;
        rack.back_up()?;
        let of_old_key = rack.rotate(0)?;

        // The cluster and the BMC go back, so the same number is due again.
        rack.restore()?;
        rack.servers[0].bmc().account.password = first;
        cluster.cli(&["cluster", "resume"])?.ok()?;
        machines(cluster, "power off r7-01")?.ok()?;
        cluster.cli(&["cluster", "rotate-keys"])?.ok()?;
        let refused = machines(cluster, "bmc rotate-password r7-01")?;
        fails_with(&refused, "muster backup")?;
        rack.back_up()?;
        ensure!(rack.rotate(0)? != of_old_key, "the old key has derived it");
        rack.check_unharmed()
    })
}
