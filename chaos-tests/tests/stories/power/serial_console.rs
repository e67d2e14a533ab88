//! Serial consoles: by Serial over LAN against `ipmi_sim`, and by SSH against AsyncSSH.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, Stdio};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::bmcs::emulators::{Emulator, GUID, MAC as BMC_MAC};
use muster_chaos::lab::bmcs::{LabBmcs, Make, PASSWORD, USER};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, payload, wait_until};
use serde_json::Value;

use super::{bmc_set, fails_with, found, machines};
use crate::{BOOT, MAC, TIMEOUT, reporting_installer, with_logs};

const GAP: &str = "[muster: gap";

/// Runs a story in which `ipmi_sim` is the BMC of `m1`.
fn with_bmc(nodes: u8, story: impl FnOnce(&LabCluster, &Emulator) -> Result<()>) -> Result<()> {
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
fn press(cluster: &LabCluster, keys: &str) -> Result<()> {
    cluster
        .node(0)
        .cli_with(&["machines", "console", "m1"], keys)?
        .ok()
        .map(drop)
}

fn wait_for_log(cluster: &LabCluster, text: &str) -> Result<String> {
    wait_until(&format!("{text:?} in the console's log"), TIMEOUT, || {
        let console: Value = machines(cluster, "console m1 --log")?.json()?;
        let log = console["log"].as_str().unwrap_or_default();
        ensure!(log.contains(text), "{log} {}", console["problem"]);
        Ok(Some(log.to_owned()))
    })
}

/// Also checks that the console has never been open.
fn wait_for_refusal(cluster: &LabCluster, words: &str) -> Result<()> {
    wait_until("the recording to be refused", BOOT, || {
        fails_with(&machines(cluster, "console m1 --log")?, words).map(Some)
    })
}

fn take_over(cluster: &LabCluster) -> Result<()> {
    cluster
        .cli(&["machines", "console", "m1", "--take-over"])?
        .ok()
        .map(drop)
}

fn record_an_install(cluster: &LabCluster) -> Result<()> {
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
        cluster.apply("kind: pool\nname: ci\nallow_unerased_disks: true\n")?;
        machines(cluster, "offer m1 --pool ci --yes")?.ok()?;
        fails_with(&machines(cluster, "console m1 --log")?, "no console output")
    })
}

const OTHER_UUID: Option<&str> = Some("4c4c4544-0058-4b10-8032-b7c04f513533");
const OTHER_MAC: &str = "52:54:00:00:01:09";

cases! {
    sol_refuses_another_machine_at_port_623: beside_redfish(&[":444"], OTHER_UUID, (OTHER_MAC, 443), Some("reports the GUID"));
    sol_refuses_another_machine_on_a_shared_host: beside_redfish(&["", ":444"], OTHER_UUID, (OTHER_MAC, 443), Some("reports the GUID"));
    sol_refuses_another_bmc_without_a_uuid: beside_redfish(&[":444"], None, (OTHER_MAC, 443), Some("report the MAC"));
    sol_refuses_a_second_system_without_a_uuid: beside_redfish(&["/redfish/v1/Systems/HGX_Baseboard_0"], None, (BMC_MAC, 443), Some("no UUID"));
    sol_accepts_the_same_guid_beside_another_port: beside_redfish(&[":444"], Some(GUID), (OTHER_MAC, 443), None);
    sol_accepts_the_same_bmc_behind_a_forwarded_port: beside_redfish(&[":444"], OTHER_UUID, (BMC_MAC, 443), None);
    sol_accepts_the_same_bmc_on_a_shared_host: beside_redfish(&["", ":444"], None, (BMC_MAC, 443), None);
    sol_accepts_a_bmc_at_its_own_port: beside_redfish(&[":444"], OTHER_UUID, (OTHER_MAC, 444), None);
    sol_accepts_the_only_system_of_an_ordinary_bmc: beside_redfish(&["/redfish/v1/Systems/1"], OTHER_UUID, (OTHER_MAC, 443), None);
}

/// The host of `ipmi_sim` has Redfish at the ports 443 and 444. `url_ends` are those of the BMCs of `m1`, `m2` ….
fn beside_redfish(
    url_ends: &[&str],
    uuid: Option<&'static str>,
    manager: (&'static str, u16),
    refusal: Option<&str>,
) -> Result<()> {
    let cluster = found(1)?;
    let emulator = Emulator::ipmi_sim(cluster.lab())?;
    let host = &emulator.address;
    let bmcs = LabBmcs::start_on(emulator.host.clone(), format!("{host}:443").parse()?, 2)?;
    for number in 0..2 {
        let mut bmc = bmcs.get(number);
        (bmc.make, bmc.uuid) = (Make::Hgx, uuid);
        bmc.manager = Some(manager);
    }
    with_logs(&cluster, || {
        for (number, end) in (1..).zip(url_ends) {
            cluster.apply(&format!(
                "kind: machine\nname: m{number}\nmacs: ['52:54:00:00:07:0{number}']\n"
            ))?;
            let set = bmc_set(&format!("m{number}"), &format!("https://{host}{end}"));
            machines(&cluster, &format!("{set} --accept-certificate"))?.ok()?;
        }
        record_an_install(&cluster)?;
        if let Some(words) = refusal {
            wait_for_refusal(&cluster, words)?;
            cluster.apply("{kind: settings, name: cluster, bmc_quirks: [{vendor: '', ignore_ipmi_guid: true}]}")?;
            return wait_until("the console to open", BOOT, || {
                press(&cluster, "").map(Some)
            });
        }
        press(&cluster, "")
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_failed_install_shows_its_last_screen_also_after_a_rolling_restart() -> Result<()> {
    with_bmc(3, |cluster, emulator| {
        cluster.transfer(2)?;
        cluster.apply(&[content::SUBNET, &reporting_installer::objects("m1")].join("---\n"))?;
        record_an_install(cluster)?;
        let mut port = emulator.serial_port()?;
        wait_for_log(cluster, "[muster: connected")?;
        port.write_all(b"No root file system")?;
        wait_for_log(cluster, "No root file system")?;
        reporting_installer::boot(cluster, "m1", "failed")?;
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
        wait_for_refusal(cluster, "--take-over")?;
        take_over(cluster)?;
        port.write_all(b"taken over")?;
        wait_for_log(cluster, "taken over").map(drop)
    })
}

/// Copies what the machine prints to the BMC's serial port, until the console's log has a text.
fn relay_until(
    cluster: &LabCluster,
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
    fn start(cluster: &LabCluster, emulator: &Emulator, model: &str, state: &str) -> Result<Self> {
        let log = cluster.lab().dir().join("ssh-bmc.log");
        let child = emulator
            .host
            .command(payload::sushy()?.join("python"))
            .args([
                "-c",
                include_str!("ssh_bmc.py"),
                emulator.address.as_str(),
                PASSWORD,
                model,
                state,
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
        let server = SshServer::start(cluster, emulator, "ilo", "free")?;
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
        let replaced = SshServer::start(cluster, emulator, "ilo", "free")?;
        wait_until("the doctor to name the host key", BOOT, || {
            let findings = cluster.cli(&["doctor"])?.stdout;
            Ok(findings.contains("another SSH host key").then_some(()))
        })?;
        ensure!(!replaced.has_printed("login")?);
        Ok(())
    })
}

cases! {
    ssh_opens_the_console_of_dell: opens("idrac", "dell");
    ssh_opens_the_console_of_supermicro: opens("supermicro", "supermicro");
    ssh_opens_the_console_of_openbmc: opens("openbmc", "openbmc");
    ssh_takes_over_the_console_of_hpe: takes_over("ilo", "hpe");
    ssh_takes_over_the_console_of_xcc2: takes_over("xcc2", "lenovo");
    ssh_takes_over_the_console_of_xcc3: takes_over("xcc3", "lenovo");
    ssh_takes_over_with_the_commands_of_the_site: takes_over("unknown", "lenovo --start-command attach --kill-command detach");
}

/// Further flags can follow the vendor.
fn use_ssh(cluster: &LabCluster, vendor: &str) -> Result<()> {
    let line = format!("bmc ssh m1 --password-file - --accept-host-key --vendor {vendor}");
    machines(cluster, &line)?.ok().map(drop)
}

/// The machine answers, and nothing of the BMC's shell is shown.
fn echoes(cluster: &LabCluster, word: &str) -> Result<()> {
    press(cluster, word)?;
    let log = wait_for_log(cluster, &word.to_uppercase())?;
    ensure!(!log.contains("of the BMC"), "{log}");
    Ok(())
}

fn opens(model: &str, vendor: &str) -> Result<()> {
    with_bmc(1, |cluster, emulator| {
        let _server = SshServer::start(cluster, emulator, model, "free")?;
        use_ssh(cluster, vendor)?;
        echoes(cluster, "hello")
    })
}

fn takes_over(model: &str, vendor: &str) -> Result<()> {
    with_bmc(1, |cluster, emulator| {
        let server = SshServer::start(cluster, emulator, model, "held")?;
        use_ssh(cluster, vendor)?;
        record_an_install(cluster)?;
        wait_for_refusal(cluster, "--take-over")?;
        ensure!(!server.has_printed("killed")?, "nobody has asked for that");
        take_over(cluster)?;
        echoes(cluster, "hello")
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_new_leader_frees_the_ssh_console_of_the_dead_one() -> Result<()> {
    with_bmc(3, |cluster, emulator| {
        let server = SshServer::start(cluster, emulator, "xcc3", "free")?;
        use_ssh(cluster, "lenovo")?;
        cluster.transfer(2)?;
        // Each takes longer than the followers need for a copy.
        for word in ["one", "two", "three"] {
            echoes(cluster, word)?;
        }
        ensure!(!server.has_printed("killed")?, "the console was free");
        cluster.node(2).kill()?;
        wait_until("the kill command", BOOT, || {
            Ok(server.has_printed("killed")?.then_some(()))
        })?;
        echoes(cluster, "after")
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_command_for_the_bmc_is_one_line_and_needs_the_password() -> Result<()> {
    with_bmc(1, |cluster, emulator| {
        let _server = SshServer::start(cluster, emulator, "xcc2", "free")?;
        use_ssh(cluster, "lenovo")?;
        for (bmc, words) in [
            ("{ssh: {start_command: attach}}", "password"),
            (
                r#"{password: secret, ssh: {kill_command: "a\rb"}}"#,
                "one line",
            ),
        ] {
            let patch = format!("bmc: {bmc}");
            fails_with(
                &cluster.cli(&["machines", "patch", "m1", "-p", &patch])?,
                words,
            )?;
        }
        Ok(())
    })
}
