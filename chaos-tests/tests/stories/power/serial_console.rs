//! Serial consoles: by Serial over LAN against `ipmi_sim`, and by SSH against AsyncSSH.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Stdio};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::controllers::emulators::Emulator;
use muster_chaos::lab::controllers::{PASSWORD, USER};
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, payload, wait_until};
use serde_json::Value;

use super::{bmc_set, fails_with, found, machines};
use crate::{BOOT, MAC, TIMEOUT, curl, with_logs};

const GAP: &str = "[muster: gap";

/// Runs a story in which `ipmi_sim` is the BMC of `m1`.
fn with_bmc(nodes: u8, story: impl FnOnce(&Cluster, &Emulator) -> Result<()>) -> Result<()> {
    let cluster = found(nodes)?;
    let emulator = Emulator::ipmi_sim(cluster.lab())?;
    with_logs(&cluster, || {
        cluster.apply(&format!("kind: machine\nname: m1\nmacs: ['{MAC}']\n"))?;
        machines(&cluster, &bmc_set("m1", &emulator.address))?.ok()?;
        story(&cluster, &emulator)
    })
    .with_context(|| emulator.log())
}

/// Connects through the first node, and types.
fn press(cluster: &Cluster, keys: &str) -> Result<()> {
    cluster
        .node(0)
        .cli_with(&["machines", "console", "m1"], keys)?
        .ok()
        .map(drop)
}

fn wait_for_log(cluster: &Cluster, text: &str) -> Result<String> {
    wait_until(&format!("{text:?} in the console's log"), TIMEOUT, || {
        let console: Value = machines(cluster, "console m1 --log")?.json()?;
        let log = console["log"].as_str().unwrap_or_default();
        ensure!(log.contains(text), "{log} {}", console["problem"]);
        Ok(Some(log.to_owned()))
    })
}

fn record_an_install(cluster: &Cluster) -> Result<()> {
    cluster
        .cli(&[
            "settings",
            "patch",
            "cluster",
            "-p",
            "record_consoles: true",
        ])?
        .ok()?;
    machines(cluster, "install m1 --bootenv installer")?
        .ok()
        .map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn ipmi_sim_is_recorded_and_typed_on_and_the_next_tenant_sees_nothing() -> Result<()> {
    with_bmc(1, |cluster, emulator| {
        record_an_install(cluster)?;
        let mut port = emulator.serial_port()?;
        wait_for_log(cluster, "[muster: connected")?;
        port.write_all(b"\x1b]0;title\x07token=mmt_1_a")?;
        wait_for_log(cluster, "]\ntoken=mmt_***")?;
        port.write_all(b"bc login:")?;
        wait_for_log(cluster, "mmt_***** login:")?;

        press(cluster, &"root\n".repeat(10))?;
        let mut typed = [0; 50];
        port.set_read_timeout(Some(TIMEOUT))?;
        port.read_exact(&mut typed)?;
        ensure!(
            typed.as_slice() == "root\r".repeat(10).as_bytes(),
            "{typed:?}"
        );

        machines(cluster, "cancel m1")?.ok()?;
        cluster.apply("kind: workflow\nname: release\nsteps: [{approve: 'Clean?'}]\n")?;
        machines(cluster, "offer m1 --pool ci --yes")?.ok()?;
        fails_with(&machines(cluster, "console m1 --log")?, "no console output")
    })
}

const REPORTING_INSTALLER: &str = "\
kind: bootenv
name: installer
kernel: kernel
kernel_args: 'url={{ machine.url }} token={{ machine.token }}'
installs: true
---
kind: reservation
address: 10.77.0.50
machine: m1
";

/// Reads the boot script and reports an error, as an installer would.
fn fail_the_install(cluster: &Cluster) -> Result<()> {
    let host = cluster
        .lab()
        .host("m1", Some(Ipv4Addr::new(10, 77, 0, 50)))?;
    let url = format!("{}/boot.ipxe?mac={MAC}", cluster.node(0).boot_url());
    let script = curl(&host, &[&url])?;
    let argument = |name: &str| {
        let mut words = script.split_whitespace();
        let value = words.find_map(|word| word.strip_prefix(name));
        value.with_context(|| format!("no {name} in {script}"))
    };
    let url = format!("{}/report?status=failed", argument("url=")?);
    let bearer = format!("Authorization: Bearer {}", argument("token=")?);
    curl(&host, &["--header", &bearer, "--data", "error", &url]).map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn a_failed_install_shows_its_last_screen_also_after_a_rolling_restart() -> Result<()> {
    with_bmc(3, |cluster, emulator| {
        cluster.transfer(2)?;
        cluster.apply(&format!("{}---\n{REPORTING_INSTALLER}", content::SUBNET))?;
        record_an_install(cluster)?;
        let mut port = emulator.serial_port()?;
        wait_for_log(cluster, "[muster: connected")?;
        port.write_all(b"No root file system")?;
        wait_for_log(cluster, "No root file system")?;
        fail_the_install(cluster)?;
        let shows_the_screen = || {
            wait_until("the last screen in the report", TIMEOUT, || {
                let report = machines(cluster, "report m1 -o table")?;
                ensure!(report.stderr.contains("No root file system"), "{report:?}");
                Ok(Some(()))
            })
        };
        shows_the_screen()?;
        for (index, node) in cluster.nodes().iter().enumerate() {
            node.stop(TIMEOUT)?;
            node.start()?;
            cluster.wait_settled(TIMEOUT)?;
            cluster.transfer(index)?;
            shows_the_screen()?;
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn ipmitool_keeps_the_console_until_a_user_takes_it_over() -> Result<()> {
    with_bmc(1, |cluster, emulator| {
        let output = cluster.lab().dir().join("ipmitool.log");
        let mut command = emulator.host.command("ipmitool");
        command.args(["-I", "lanplus", "-C", "3", "-H", &emulator.address]);
        command.args(["-U", USER, "-P", PASSWORD, "sol", "activate"]);
        command.stdin(Stdio::piped()).stdout(File::create(&output)?);
        let _ipmitool = Process(command.spawn()?);
        let mut port = emulator.serial_port()?;
        wait_until("ipmitool to have the console", TIMEOUT, || {
            port.write_all(b"before\r\n")?;
            Ok(fs::read_to_string(&output)?
                .contains("before")
                .then_some(()))
        })?;

        record_an_install(cluster)?;
        wait_until("the recording to be refused", TIMEOUT, || {
            fails_with(&machines(cluster, "console m1 --log")?, "--take-over").map(Some)
        })?;
        cluster
            .cli(&["machines", "console", "m1", "--take-over"])?
            .ok()?;
        port.write_all(b"taken over")?;
        wait_for_log(cluster, "taken over").map(drop)
    })
}

/// Copies what the machine prints to the BMC's serial port, until the console's log has a text.
fn relay_until(
    cluster: &Cluster,
    output: &mut File,
    port: &mut TcpStream,
    text: &str,
) -> Result<String> {
    wait_until(&format!("{text:?} in the console's log"), BOOT, || {
        std::io::copy(output, port)?;
        press(cluster, "")?;
        let log = wait_for_log(cluster, "[muster:")?;
        Ok(log.contains(text).then_some(log))
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_real_boot_is_shown_while_the_leader_is_killed() -> Result<()> {
    with_bmc(3, |cluster, emulator| {
        content::install(cluster, &[])?;
        cluster.transfer(2)?;
        // Until the cluster knows this NIC, the machine waits in its boot loader.
        let nic = "52:54:00:00:07:07";
        let machine = Machine::boot(cluster.lab(), Firmware::Bios, nic)?;
        let mut output = File::open(
            cluster
                .lab()
                .dir()
                .join(format!("{}-serial.log", machine.port())),
        )?;
        press(cluster, "")?;
        let mut port = emulator.serial_port()?;
        relay_until(cluster, &mut output, &mut port, "waits. MAC")?;

        cluster.node(2).kill()?;
        cluster.wait_leader(TIMEOUT)?;
        press(cluster, "")?;
        cluster.apply(&content::machine("m1", nic, "green"))?;
        let log = relay_until(cluster, &mut output, &mut port, "MUSTER-REPORTED")?;
        let (before, after) = log.split_once(GAP).with_context(|| log.clone())?;
        ensure!(
            before.contains("iPXE") && after.contains("hello m1"),
            "{log}"
        );
        Ok(())
    })
}

/// `ssh_bmc.py` beside `ipmi_sim`.
struct SshServer {
    _process: Process,
    log: PathBuf,
}

impl SshServer {
    fn start(cluster: &Cluster, emulator: &Emulator) -> Result<Self> {
        let log = cluster.lab().dir().join("ssh-bmc.log");
        let child = emulator
            .host
            .command(payload::sushy()?.join("python"))
            .args([
                "-c",
                include_str!("ssh_bmc.py"),
                emulator.address.as_str(),
                "22",
                PASSWORD,
            ])
            .stdout(File::create(&log)?)
            .spawn()?;
        let server = Self {
            _process: Process(child),
            log,
        };
        wait_until("the SSH server", BOOT, || {
            Ok(server.has_printed("ready")?.then_some(()))
        })?;
        Ok(server)
    }

    fn has_printed(&self, word: &str) -> Result<bool> {
        Ok(fs::read_to_string(&self.log)?.contains(word))
    }
}

/// A program that ends with its story.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "needs the lab"]
fn ssh_reaches_neither_the_shell_of_the_bmc_nor_a_server_with_another_key() -> Result<()> {
    with_bmc(1, |cluster, emulator| {
        let server = SshServer::start(cluster, emulator)?;
        let set = "bmc ssh m1 --vendor hpe --password-file -";
        fails_with(&machines(cluster, set)?, "--accept-host-key")?;
        machines(cluster, &format!("{set} --accept-host-key"))?.ok()?;
        record_an_install(cluster)?;
        press(cluster, "one\x1b")?;
        press(cluster, "(two")?;
        let log = wait_for_log(cluster, "ONETWO")?;
        ensure!(
            !log.contains("banner") && server.has_printed("login")?,
            "{log}"
        );
        press(cluster, "\x04")?;
        wait_for_log(cluster, GAP)?;

        drop(server);
        let replaced = SshServer::start(cluster, emulator)?;
        wait_until("the doctor to name the host key", BOOT, || {
            let findings = cluster.cli(&["doctor"])?.stdout;
            Ok(findings.contains("another SSH host key").then_some(()))
        })?;
        ensure!(!replaced.has_printed("login")?);
        Ok(())
    })
}
