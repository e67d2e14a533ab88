//! Stories about BMCs: what they are sent, and what they are not.

mod changes;
mod diskless;
mod drivers;
mod emulators;
mod health;
mod load;
mod new_rack;
mod passwords;
mod quirks;
mod serial_console;
mod takeover;
mod unlock;
mod virtual_media;

use anyhow::{Result, ensure};
use muster_chaos::lab::bmcs::{LabBmcs, PASSWORD, USER};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::CliAnswer;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use crate::{BOOT, with_logs};

const SSH_KEY: &str =
    "[ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG]";

/// Founds a cluster with the bootenv `installer`. No machine of these stories boots it.
fn found(nodes: u8) -> Result<LabCluster> {
    let cluster = LabCluster::found(nodes)?;
    let kernel = cluster.lab().dir().join("kernel");
    std::fs::write(&kernel, "kernel")?;
    content::upload(&cluster, &kernel, "kernel")?;
    cluster.apply("kind: bootenv\nname: installer\nkernel: kernel\ninstalls: true\n")?;
    Ok(cluster)
}

/// Runs a story with some nodes and some BMCs, which the cluster does not know yet.
fn with_bmcs(
    nodes: u8,
    count: usize,
    story: impl FnOnce(&LabCluster, &LabBmcs) -> Result<()>,
) -> Result<()> {
    let cluster = found(nodes)?;
    let bmcs = LabBmcs::start(cluster.lab(), count)?;
    with_logs(&cluster, || story(&cluster, &bmcs))
}

/// Imports a medium of mock files, with this text in its `about.txt`.
fn import_mock_medium(cluster: &LabCluster, name: &str, files: &[&str], about: &str) -> Result<()> {
    let folder = cluster.lab().dir().join(name);
    std::fs::create_dir(&folder)?;
    for file in ["vmlinuz", "initrd.img", "root.squashfs"]
        .iter()
        .chain(files)
    {
        std::fs::write(folder.join(file), format!("{file} of {name}"))?;
    }
    std::fs::write(folder.join("about.txt"), about)?;
    let folder = folder.display().to_string();
    cluster
        .cli(&["media", "import", &folder, "--name", name])?
        .ok()?;
    cluster
        .cli(&["params", "set", "ssh_authorized_keys", SSH_KEY])?
        .ok()
        .map(drop)
}

/// Runs a command line of `muster machines` whose arguments have no spaces. Its input is the password.
pub fn machines(cluster: &LabCluster, line: &str) -> Result<CliAnswer> {
    let words = Vec::from_iter(["machines"].into_iter().chain(line.split(' ')));
    let node = cluster
        .running()
        .next()
        .ok_or_else(|| anyhow::anyhow!("no node runs"))?;
    node.cli_with(&words, PASSWORD)
}

/// The command line that names the BMC of a machine.
pub fn bmc_set(machine: &str, address: &str) -> String {
    format!("bmc set {machine} --address {address} --user {USER} --password-file -")
}

/// Waits until the order of a machine has ended, and returns it.
fn ended(cluster: &LabCluster, machine: &str) -> Result<Value> {
    wait_until("a power order to end", BOOT, || {
        let power: Value =
            machines(cluster, &format!("power status {machine} --cached"))?.json()?;
        ensure!(power["order"]["ended_at"].is_string(), "{power}");
        Ok(Some(power["order"].clone()))
    })
}

/// Checks that a command has failed, and has said why.
fn fails_with(answer: &CliAnswer, words: &str) -> Result<()> {
    ensure!(
        answer.code != 0 && answer.stderr.contains(words),
        "no failure with {words:?}: {answer:?}"
    );
    Ok(())
}

fn has_done(bmcs: &LabBmcs, number: usize, expected: &[&str]) -> Result<()> {
    let bmc = bmcs.get(number);
    ensure!(bmc.done == expected, "not {expected:?}: {bmc:?}");
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn an_order_before_the_first_poll_does_not_switch_another_machine() -> Result<()> {
    with_bmcs(1, 1, |cluster, bmcs| {
        let serial = bmcs.get(0).serial.clone();
        cluster.apply(&format!("kind: machine\nname: owner\nmacs: ['52:54:00:00:00:01']\nlabels: {{serial: {serial}}}\n"))?;
        bmcs.get(0).hangs_at = Some("read");
        cluster.apply(&bmcs.machines())?;
        wait_until("the first poll to hang", BOOT, || {
            Ok(bmcs.get(0).hangs_at.is_none().then_some(()))
        })?;
        fails_with(&machines(cluster, "power on p0")?, "of another machine")?;
        has_done(bmcs, 0, &[])
    })
}
