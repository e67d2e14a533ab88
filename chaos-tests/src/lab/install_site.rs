//! A site that installs one machine: a cluster, the machine `web1`, and an operator with an SSH key.
//!
//! `make try-os` and the stories that install Debian share it.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;

use crate::lab::cluster::LabCluster;
use crate::lab::machine::Machine;
use crate::lab::{LabHost, poll_every, run, wait_until};

/// The name of the machine.
pub const MACHINE: &str = "web1";
/// The MAC of its NIC.
pub const MAC: &str = "52:54:00:00:00:50";

/// The time between two questions about a machine. Asking all the time would take a core from it.
pub const PACE: Duration = Duration::from_secs(5);

/// How long a machine may refuse the key after its SSH server has started. Its first boot may still be adding users.
const KEY_DELAY: Duration = Duration::from_secs(120);

/// The exit code of `ssh` when it fails itself, and not the script.
const SSH_ERROR: i32 = 255;

/// A login whose script has succeeded.
pub struct SshLogin {
    /// `USER@ADDRESS`.
    pub target: String,
    /// What the script has printed.
    pub output: String,
}

/// It has no subnet yet.
pub struct InstallSite {
    /// The nodes.
    pub cluster: LabCluster,
    /// The host from which the operator logs in to the machine.
    pub operator: LabHost,
}

impl InstallSite {
    /// Starts a cluster of this size, adds the machine, and makes the operator's key.
    pub fn new(nodes: u8) -> Result<Self> {
        let cluster = LabCluster::found(nodes)?;
        cluster.apply(&format!(
            "kind: machine\nname: {MACHINE}\nmacs: [\"{MAC}\"]\n"
        ))?;
        let operator = cluster.lab().host("admin", Some([10, 77, 0, 3].into()))?;
        let site = Self { cluster, operator };
        run(Command::new("ssh-keygen")
            .args(["-q", "-t", "ed25519", "-N", "", "-f"])
            .arg(site.private_key()))?;
        Ok(site)
    }

    /// A file in the scratch directory of the lab.
    pub fn file(&self, name: &str) -> PathBuf {
        self.cluster.lab().dir().join(name)
    }

    /// The file with the operator's private key.
    pub fn private_key(&self) -> PathBuf {
        self.file("key")
    }

    /// The operator's line for `authorized_keys`.
    pub fn public_key(&self) -> Result<String> {
        let key = std::fs::read_to_string(self.file("key.pub")).context("reading a key")?;
        Ok(key.trim().to_owned())
    }

    /// Runs a command of `muster` that has to succeed, and returns its output.
    pub fn muster(&self, arguments: &[&str]) -> Result<String> {
        Ok(self.cluster.cli(arguments)?.ok()?.stdout)
    }

    /// Sets a param of the site. The value is YAML.
    pub fn set(&self, param: &str, value: &str) -> Result<()> {
        self.muster(&["params", "set", param, value]).map(drop)
    }

    /// The machine, as `muster machines get` prints it.
    pub fn machine(&self) -> Result<Value> {
        self.cluster.cli(&["machines", "get", MACHINE])?.json()
    }

    /// The phase of its install.
    pub fn phase(&self) -> Result<Value> {
        Ok(self.machine()?["install"]["phase"].take())
    }

    /// Its last report.
    pub fn report(&self) -> Result<String> {
        self.muster(&["machines", "report", MACHINE])
    }

    /// Waits until the installer has reported success and has restarted the machine, which ends QEMU.
    pub fn wait_installed(&self, machine: &mut Machine, timeout: Duration) -> Result<()> {
        poll_every(PACE, "the installer to end", timeout, || {
            Ok((!machine.is_on() || self.phase()? == "failed").then_some(()))
        })?;
        let phase = self.phase()?;
        ensure!(phase != "failed", "the installer has reported a failure");
        ensure!(
            phase == "installed",
            "the machine has stopped or restarted while its install was in the phase {phase}"
        );
        Ok(())
    }

    /// The command `ssh` for `USER@ADDRESS`, with the operator's key alone. The host key is left in the file `known`.
    pub fn ssh_command(&self, target: &str) -> Command {
        // A reinstalled machine has another host key.
        let known_hosts = self.file("known");
        let _ = std::fs::remove_file(&known_hosts);
        let mut ssh = self.operator.command("ssh");
        ssh.args(["-F", "none", "-i"]).arg(self.private_key());
        for option in [
            "BatchMode=yes",
            "IdentitiesOnly=yes",
            "StrictHostKeyChecking=no",
            "LogLevel=ERROR",
            "ConnectTimeout=60",
            "ServerAliveInterval=300",
            &format!("UserKnownHostsFile={known_hosts:?}"),
        ] {
            ssh.args(["-o", option]);
        }
        ssh.arg(target);
        ssh
    }

    /// Whether an SSH server answers at this address.
    pub fn has_ssh_server(&self, address: &str) -> bool {
        let keys = self.operator.run("ssh-keyscan", &["-T", "30", address]);
        keys.is_ok_and(|keys| !keys.is_empty())
    }

    /// Runs a script as the first of these users whom the SSH server lets in. The script runs in that very session,
    /// because cloud-init restarts the server during the first boot, which breaks the next connection.
    pub fn log_in(&self, users: &[&str], address: &str, script: &str) -> Result<SshLogin> {
        let mut refusals = Vec::new();
        let accepted = poll_every(PACE, "a login", KEY_DELAY, || {
            refusals.clear();
            for user in users {
                let target = format!("{user}@{address}");
                let login = self.ssh_command(&target).arg(script).output()?;
                if login.status.code() != Some(SSH_ERROR) {
                    return Ok(Some((target, login)));
                }
                refusals.push(String::from_utf8_lossy(&login.stderr).trim().to_owned());
            }
            Ok(None)
        });
        let (target, login) = accepted.map_err(|error| {
            anyhow!(
                "the SSH server of the machine answers, but refuses the key that it should have got from the param \
                 `ssh_authorized_keys` ({error}):\n{}",
                refusals.join("\n")
            )
        })?;
        let [output, errors] =
            [&login.stdout, &login.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
        ensure!(
            login.status.success(),
            "{target}: {script}: {}: {output}{errors}",
            login.status
        );
        Ok(SshLogin { target, output })
    }

    /// Runs a script as this user, as soon as SSH answers at the address.
    pub fn ssh(
        &self,
        user: &str,
        address: &str,
        script: &str,
        timeout: Duration,
    ) -> Result<String> {
        wait_until("SSH to answer", timeout, || {
            Ok(self.has_ssh_server(address).then_some(()))
        })?;
        Ok(self.log_in(&[user], address, script)?.output)
    }
}
